package dev.varve.replication.messages;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Encodes the body of a message between nodes, little-endian. Not thread-safe. */
public final class BodyWriter {

    private static final int GROWTH_BYTES_MAX = 1 << 20;

    private ByteBuffer out;

    public BodyWriter(int expectedBytes) {
        out = ByteBuffer.allocate(expectedBytes).order(ByteOrder.LITTLE_ENDIAN);
    }

    public BodyWriter u8(int value) {
        room(1).put((byte) value);
        return this;
    }

    BodyWriter u16(int value) {
        if (value < 0 || value > 0xffff) {
            throw new IllegalArgumentException("the number " + value + " is too large for its field of a message");
        }
        room(2).putShort((short) value);
        return this;
    }

    public BodyWriter i32(int value) {
        room(4).putInt(value);
        return this;
    }

    public BodyWriter i64(long value) {
        room(8).putLong(value);
        return this;
    }

    public BodyWriter shortBytes(byte[] bytes) {
        if (bytes.length > 0xffff) {
            throw new IllegalArgumentException("a key or text of " + bytes.length + " bytes is too long for a message");
        }
        u16(bytes.length);
        room(bytes.length).put(bytes);
        return this;
    }

    public BodyWriter longBytes(byte[] bytes) {
        i32(bytes.length);
        room(bytes.length).put(bytes);
        return this;
    }

    public BodyWriter text(String text) {
        return shortBytes(text.getBytes(StandardCharsets.UTF_8));
    }

    /** Writes how many texts there are, and then each one. */
    public BodyWriter texts(List<String> texts) {
        i32(texts.size());
        texts.forEach(this::text);
        return this;
    }

    /** Writes 0 for null, and otherwise 1 and the text. */
    public BodyWriter optionalText(@Nullable String text) {
        return text == null ? u8(0) : u8(1).text(text);
    }

    /** Like {@link #optionalText}, for {@link #longBytes}. */
    public BodyWriter optionalBytes(byte @Nullable [] bytes) {
        return bytes == null ? u8(0) : u8(1).longBytes(bytes);
    }

    /** Returns the body. The caller owns the array and must not use this writer afterwards. */
    public byte[] bytes() {
        return out.hasRemaining() ? Arrays.copyOf(out.array(), out.position()) : out.array();
    }

    private ByteBuffer room(int more) {
        if (out.remaining() < more) {
            int capacity = Math.addExact(out.position(), more) + Math.min(out.capacity(), GROWTH_BYTES_MAX);
            out = ByteBuffer.allocate(capacity).order(ByteOrder.LITTLE_ENDIAN).put(out.flip());
        }
        return out;
    }
}
