package dev.varve.replication.messages;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.sequencer.Command;
import dev.varve.sequencer.Write;
import dev.varve.storage.KeyRange;

/** A command with each kind of condition and change. */
public final class SampleCommand {

    public static final byte[] KEY = "key".getBytes(UTF_8);
    private static final byte[] VALUE = "value".getBytes(UTF_8);

    public static final Command ALL = Commands.of(new Write()
            .ifExists(KEY)
            .ifAbsent(VALUE)
            .ifRevision(KEY, -7)
            .ifValue(KEY, VALUE)
            .put(KEY, VALUE)
            .delete(VALUE)
            .deleteRange(KeyRange.closedOpen(KEY, VALUE))
            .deleteRange(KeyRange.all())
            .put(VALUE, new byte[0]));

    private SampleCommand() {}
}
