package dev.varve.replication.messages;

import dev.varve.storage.KeyRange;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.function.Consumer;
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

    /** Writes 1 for true, and 0 for false. */
    public BodyWriter flag(boolean value) {
        return u8(value ? 1 : 0);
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

    /** Writes how many elements there are, and then lets {@code element} write each one. */
    public <T> BodyWriter list(List<T> elements, Consumer<T> element) {
        i32(elements.size());
        elements.forEach(element);
        return this;
    }

    public BodyWriter texts(List<String> texts) {
        return list(texts, this::text);
    }

    /** Writes 0 for null, and otherwise 1 and the text. */
    public BodyWriter optionalText(@Nullable String text) {
        return text == null ? u8(0) : u8(1).text(text);
    }

    /** Like {@link #optionalText}, for {@link #longBytes}. */
    public BodyWriter optionalBytes(byte @Nullable [] bytes) {
        return bytes == null ? u8(0) : u8(1).longBytes(bytes);
    }

    public BodyWriter range(KeyRange range) {
        return optionalBytes(range.start()).optionalBytes(range.end());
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
