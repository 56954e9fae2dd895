package dev.varve.sequencer.functions;

import static java.nio.charset.StandardCharsets.ISO_8859_1;

import dev.varve.storage.format.UserRows;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A library: its code, and the functions that the code registers. {@code docs/formats/requests.md} has its row. Each
 * character of a text stands for one byte. Immutable.
 */
public final class Library {

    /** The memory of a library or a function besides its texts. */
    public static final int OBJECT_BYTES = 256;

    private static final byte VERSION = 1;

    /** A function. Its flags have one bit for each flag of Redis. */
    public record Function(String name, @Nullable String description, int flags) {}

    private final String name;
    private final byte[] code;
    private final List<Function> functions;
    private final String digest;

    /** @param code is kept, and must not be modified */
    public Library(String name, byte[] code, List<Function> functions) {
        this.name = name;
        this.code = code;
        this.functions = List.copyOf(functions);
        try {
            this.digest = HexFormat.of()
                    .formatHex(MessageDigest.getInstance("SHA-256").digest(code));
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException("every Java has SHA-256", e);
        }
    }

    public String name() {
        return name;
    }

    /** The text, with its first line. Nobody may modify the array. */
    public byte[] code() {
        return code;
    }

    public List<Function> functions() {
        return functions;
    }

    /** The SHA-256 of the code, in hexadecimal digits. */
    public String digest() {
        return digest;
    }

    /** The memory of the library. Its row is smaller. */
    public long sizeBytes() {
        long bytes = (long) OBJECT_BYTES + name.length() + code.length;
        for (Function function : functions) {
            String description = function.description;
            bytes += OBJECT_BYTES + function.name.length() + (description == null ? 0 : description.length());
        }
        return bytes;
    }

    static byte[] key(String name) {
        return ((char) UserRows.LIBRARIES + name).getBytes(ISO_8859_1);
    }

    /** Returns the value of the row. */
    public byte[] encode() {
        ByteBuffer out = ByteBuffer.allocate(Math.toIntExact(sizeBytes())).put(VERSION);
        put(out, name);
        out.putInt(code.length).put(code).putInt(functions.size());
        for (Function function : functions) {
            put(out, function.name);
            out.put((byte) function.flags).put((byte) (function.description == null ? 0 : 1));
            if (function.description != null) {
                put(out, function.description);
            }
        }
        return Arrays.copyOf(out.array(), out.position());
    }

    private static void put(ByteBuffer out, String text) {
        out.putInt(text.length()).put(text.getBytes(ISO_8859_1));
    }

    /** Reads the value of a row, or throws an {@link IllegalArgumentException}. */
    public static Library decode(byte[] value) {
        ByteBuffer in = ByteBuffer.wrap(value);
        try {
            if (in.get() != VERSION) {
                throw new IllegalArgumentException("a library has version " + value[0]);
            }
            String name = text(in);
            byte[] code = bytes(in);
            List<Function> functions = new ArrayList<>();
            for (int left = in.getInt(); left > 0; left--) {
                String function = text(in);
                int flags = Byte.toUnsignedInt(in.get());
                functions.add(new Function(function, in.get() == 0 ? null : text(in), flags));
            }
            return new Library(name, code, functions);
        } catch (BufferUnderflowException e) {
            throw new IllegalArgumentException("a library ends too early", e);
        }
    }

    private static String text(ByteBuffer in) {
        return new String(bytes(in), ISO_8859_1);
    }

    private static byte[] bytes(ByteBuffer in) {
        int length = in.getInt();
        if (length < 0 || length > in.remaining()) {
            throw new BufferUnderflowException();
        }
        byte[] bytes = new byte[length];
        in.get(bytes);
        return bytes;
    }
}
