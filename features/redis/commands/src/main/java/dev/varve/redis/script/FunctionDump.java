package dev.varve.redis.script;

import dev.varve.redis.CommandException;
import dev.varve.redis.rdb.Payload;
import dev.varve.redis.rdb.RdbException;
import dev.varve.redis.rdb.RdbInput;
import dev.varve.redis.rdb.RdbOutput;
import dev.varve.sequencer.functions.Libraries;
import dev.varve.sequencer.functions.Library;
import dev.varve.sequencer.functions.LibraryChange;
import java.util.ArrayList;
import java.util.List;

/** The {@link Payload} of {@code FUNCTION DUMP} and {@code RESTORE}. Each library is a marker and a string. */
public final class FunctionDump {

    private static final int LIBRARY = 0xf5;

    /** That of Redis 7.0, so that every Redis with functions accepts a dump. */
    private static final int VERSION = 10;

    private FunctionDump() {}

    public static byte[] encode(List<byte[]> codes) {
        RdbOutput out = new RdbOutput(_ -> {});
        for (byte[] code : codes) {
            out.unsignedByte(LIBRARY);
            out.string(code);
        }
        return Payload.seal(out, VERSION);
    }

    /**
     * Returns the code of each library.
     *
     * @throws CommandException if the payload is damaged, or has more than all libraries may have
     */
    public static List<byte[]> decode(byte[] payload) {
        if (!Payload.isIntact(payload)) {
            throw new CommandException("ERR DUMP payload version or checksum are wrong");
        }
        List<byte[]> codes = new ArrayList<>();
        try {
            RdbInput in = Payload.open(payload, FunctionDump::requireSize);
            for (long bytes = 0; in.hasRemaining(); ) {
                if (in.unsignedByte() != LIBRARY) {
                    throw new CommandException("ERR given type is not a function");
                }
                codes.add(in.string());
                bytes += Library.OBJECT_BYTES + codes.getLast().length;
                requireSize(bytes);
            }
        } catch (RdbException e) {
            throw new CommandException("ERR the payload cannot be read: " + e.getMessage());
        }
        return codes;
    }

    private static void requireSize(long bytes) {
        if (bytes > Libraries.BYTES_MAX) {
            throw new CommandException("ERR " + LibraryChange.tooLarge(bytes));
        }
    }
}
