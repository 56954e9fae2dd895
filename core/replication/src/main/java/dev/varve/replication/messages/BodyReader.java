package dev.varve.replication.messages;

import dev.varve.storage.KeyRange;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Decodes the body of a message between nodes. Throws an {@link IllegalArgumentException} if the body is invalid. */
public final class BodyReader {

    private final ByteBuffer in;

    public BodyReader(byte[] body) {
        this.in = ByteBuffer.wrap(body).order(ByteOrder.LITTLE_ENDIAN);
    }

    /** Reads the remaining bytes of a buffer, and leaves its position as it is. */
    public BodyReader(ByteBuffer body) {
        this.in = body.slice().order(ByteOrder.LITTLE_ENDIAN);
    }

    public int u8() {
        try {
            return Byte.toUnsignedInt(in.get());
        } catch (BufferUnderflowException e) {
            throw tooShort(e);
        }
    }

    public boolean flag() {
        return u8() != 0;
    }

    int u16() {
        try {
            return Short.toUnsignedInt(in.getShort());
        } catch (BufferUnderflowException e) {
            throw tooShort(e);
        }
    }

    public int i32() {
        try {
            return in.getInt();
        } catch (BufferUnderflowException e) {
            throw tooShort(e);
        }
    }

    public long i64() {
        try {
            return in.getLong();
        } catch (BufferUnderflowException e) {
            throw tooShort(e);
        }
    }

    /** Returns whether the message goes on. */
    public boolean hasMore() {
        return in.hasRemaining();
    }

    /**
     * Returns a number at the end of a message, or {@code missing} if the message ends before it. Older versions do not
     * send it.
     */
    public int i32Or(int missing) {
        return in.hasRemaining() ? i32() : missing;
    }

    /** Like {@link #i32Or}, for 64 bits. */
    public long i64Or(long missing) {
        return in.hasRemaining() ? i64() : missing;
    }

    /** Like {@link #i32Or}, for text. */
    public String textOr(String missing) {
        return in.hasRemaining() ? text() : missing;
    }

    /** Like {@link #i32Or}, for a byte. */
    public int u8Or(int missing) {
        return in.hasRemaining() ? u8() : missing;
    }

    /** Like {@link #i32Or}, for numbers of 64 bits preceded by how many there are. */
    long[] i64sOr(long[] missing) {
        if (!in.hasRemaining()) {
            return missing;
        }
        long[] numbers = new long[checked(Math.multiplyExact(checked(i32()), Long.BYTES)) / Long.BYTES];
        for (int i = 0; i < numbers.length; i++) {
            numbers[i] = i64();
        }
        return numbers;
    }

    /** Returns bytes preceded by their length in 16 bits. */
    public byte[] shortBytes() {
        return bytes(u16());
    }

    /** Returns bytes preceded by their length in 32 bits. */
    public byte[] longBytes() {
        return bytes(i32());
    }

    /** Returns bytes preceded by their length in 32 bits, without a copy: the buffer shares memory with the message. */
    public ByteBuffer longSlice() {
        int length = checked(i32());
        ByteBuffer slice = in.slice(in.position(), length);
        in.position(in.position() + length);
        return slice;
    }

    public String text() {
        return new String(shortBytes(), StandardCharsets.UTF_8);
    }

    /** See {@link BodyWriter#list}. It grows with the elements that are there, so a damaged count takes no memory. */
    public <T extends @Nullable Object> List<T> list(Supplier<T> element) {
        List<T> elements = new ArrayList<>();
        for (int left = checked(i32()); left > 0; left--) {
            elements.add(element.get());
        }
        return elements;
    }

    public List<String> texts() {
        return list(this::text);
    }

    /** See {@link BodyWriter#optionalText}. */
    public @Nullable String optionalText() {
        return u8() == 0 ? null : text();
    }

    /** See {@link BodyWriter#optionalBytes}. */
    public byte @Nullable [] optionalBytes() {
        return u8() == 0 ? null : longBytes();
    }

    public KeyRange range() {
        return new KeyRange(optionalBytes(), optionalBytes());
    }

    private int checked(int length) {
        if (length < 0 || length > in.remaining()) {
            throw new IllegalArgumentException("a message is shorter than the length in one of its fields");
        }
        return length;
    }

    private byte[] bytes(int length) {
        byte[] bytes = new byte[checked(length)];
        in.get(bytes);
        return bytes;
    }

    private static IllegalArgumentException tooShort(BufferUnderflowException cause) {
        return new IllegalArgumentException("a message is too short", cause);
    }
}
