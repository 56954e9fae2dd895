package dev.varve.redis.rdb;

import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.function.LongConsumer;

/** Writes what {@link RdbInput} reads, into memory. It does not compress. */
public final class RdbOutput {

    private final LongConsumer memory;
    private byte[] bytes = {};
    private int size;

    /** @param memory receives by how many bytes the output is about to grow, and may throw */
    public RdbOutput(LongConsumer memory) {
        this.memory = memory;
    }

    public void unsignedByte(int value) {
        reserve(1);
        bytes[size++] = (byte) value;
    }

    void littleEndian(long number, int length) {
        for (int i = 0; i < length; i++) {
            unsignedByte((int) (number >>> (Byte.SIZE * i)));
        }
    }

    void bigEndian(long number, int length) {
        for (int i = length - 1; i >= 0; i--) {
            unsignedByte((int) (number >>> (Byte.SIZE * i)));
        }
    }

    /** Writes a number without a sign. */
    void length(long number) {
        if (number >>> 6 == 0) {
            unsignedByte((int) number);
        } else if (number >>> 14 == 0) {
            bigEndian(0x4000 | number, Short.BYTES);
        } else {
            boolean isLong = number >>> Integer.SIZE != 0;
            unsignedByte(isLong ? 0x81 : 0x80);
            bigEndian(number, isLong ? Long.BYTES : Integer.BYTES);
        }
    }

    /** Writes a count of 0, and returns its place for {@link #increment}. */
    int counter() {
        unsignedByte(0x80);
        bigEndian(0, Integer.BYTES);
        return size - Integer.BYTES;
    }

    void increment(int counter) {
        ByteBuffer numbers = ByteBuffer.wrap(bytes);
        numbers.putInt(counter, numbers.getInt(counter) + 1);
    }

    public void string(byte[] string) {
        length(string.length);
        bytes(string);
    }

    void bytes(byte[] more) {
        reserve(more.length);
        System.arraycopy(more, 0, bytes, size, more.length);
        size += more.length;
    }

    private void reserve(int more) {
        if (more > bytes.length - size) {
            long capacity = Math.max(64L + size + more, size + size / 2L);
            memory.accept(capacity - bytes.length);
            bytes = Arrays.copyOf(bytes, Math.toIntExact(capacity));
        }
    }

    int size() {
        return size;
    }

    /** Returns what was written. */
    byte[] toArray() {
        return Arrays.copyOf(bytes, size);
    }

    /** Appends what was written to another output, and begins again. */
    void moveTo(RdbOutput target) {
        target.bytes(toArray());
        size = 0;
    }
}
