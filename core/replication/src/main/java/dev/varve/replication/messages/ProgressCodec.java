package dev.varve.replication.messages;

import dev.varve.sequencer.RequestId;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;

/** Encodes and decodes the message {@link MessageIds#PROGRESS}: {@code docs/formats/raft-messages.md}. */
public final class ProgressCodec {

    /** The age of the progress of a command that has made none, or that the leader does not have. */
    public static final int NEVER = Integer.MAX_VALUE;

    /**
     * A forwarded command that has no answer yet.
     *
     * @param name see {@link #name}
     * @param timeoutMillis how long the command may wait from now on
     */
    public record Awaited(String name, int timeoutMillis) {}

    private ProgressCodec() {}

    /** Returns the bytes by which both nodes know a command, as a key for maps. */
    public static String name(RequestId id) {
        return text(new BodyWriter(32)
                .u8(id.origin().number())
                .shortBytes(id.name())
                .shortBytes(id.mark())
                .bytes());
    }

    private static String text(byte[] bytes) {
        return new String(bytes, StandardCharsets.ISO_8859_1);
    }

    public static byte[] encodeQuestion(List<Awaited> commands) {
        BodyWriter out = new BodyWriter(32 * commands.size()).i32(commands.size());
        commands.forEach(command -> out.shortBytes(command.name.getBytes(StandardCharsets.ISO_8859_1))
                .i32(command.timeoutMillis));
        return out.bytes();
    }

    /**
     * Decodes a question.
     *
     * @throws IllegalArgumentException if the bytes are not a question
     */
    public static List<Awaited> decodeQuestion(byte[] body) {
        BodyReader in = new BodyReader(body);
        List<Awaited> commands = new ArrayList<>();
        for (int left = in.i32(); left > 0; left--) {
            commands.add(new Awaited(text(in.shortBytes()), in.i32()));
        }
        return commands;
    }

    /** Encodes, for each command of the question, the time since it last advanced. */
    public static byte[] encodeAnswer(int[] ageMillis) {
        BodyWriter out = new BodyWriter(Integer.BYTES * ageMillis.length);
        for (int age : ageMillis) {
            out.i32(age);
        }
        return out.bytes();
    }

    /** Returns the ages for so many commands. Those that the answer lacks are {@link #NEVER}. */
    public static int[] decodeAnswer(byte[] body, int commands) {
        BodyReader in = new BodyReader(body);
        int[] ageMillis = new int[commands];
        for (int i = 0; i < commands; i++) {
            ageMillis[i] = i < body.length / Integer.BYTES ? in.i32() : NEVER;
        }
        return ageMillis;
    }
}
