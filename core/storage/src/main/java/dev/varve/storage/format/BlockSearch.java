package dev.varve.storage.format;

import java.lang.invoke.MethodHandles;
import java.lang.invoke.VarHandle;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;

/**
 * Finds one key in a block built by {@link BlockBuilder}, without copying or assembling keys. The search tracks how
 * many leading bytes the previous key has in common with the target. A key that shares more bytes than that with the
 * previous key compares to the target as the previous key does.
 *
 * <p>The bytes may change during the search (see {@code BlockCache}). So no length is trusted: invalid bytes lead to an
 * {@link IllegalArgumentException} or {@link IndexOutOfBoundsException}, never to an endless loop or unbounded memory.
 * A result counts only if the caller finds afterwards that the bytes did not change. Reusable; not thread-safe.
 */
public final class BlockSearch {

    private static final VarHandle LONG = MethodHandles.byteArrayViewVarHandle(long[].class, ByteOrder.LITTLE_ENDIAN);

    private final byte[] none = new byte[0];
    private ByteBuffer block = ByteBuffer.allocate(0).order(ByteOrder.LITTLE_ENDIAN);
    private int base;
    private int end;
    private byte[] target = none;
    private int targetLength;

    /** The index of the next entry. */
    private int next;

    /** The index where {@link #varint} stopped. */
    private int at;

    private int shared;
    private int unshared;
    private int payloadStart;
    private int payloadLength;
    private boolean exact;

    /**
     * Moves to the first entry whose key is at least the target.
     *
     * @param bytes little-endian; {@link #payload} changes its position and limit
     * @param from index of the block in {@code bytes}
     * @param length length of the block
     * @param key the target, from index 0 to {@code keyLength}; must not change until the search is over
     * @return false if there is none
     */
    public boolean seek(ByteBuffer bytes, int from, int length, byte[] key, int keyLength) {
        block = bytes.clear();
        base = from;
        target = key;
        targetLength = keyLength;
        int restarts = length < 4 ? -1 : bytes.getInt(from + length - 4);
        if (restarts < 0 || restarts > (length - 4) / 4) {
            throw new IllegalArgumentException("the restarts do not fit");
        }
        end = from + length - 4 - 4 * restarts;
        if (restarts == 0) {
            next = end;
            return false;
        }
        int low = 0;
        int high = restarts - 1;
        while (low < high) {
            int middle = (low + high + 1) >>> 1;
            toRestart(middle);
            parse();
            int common = common(at, unshared, 0);
            if (isBelow(common, common, unshared)) {
                low = middle;
            } else {
                high = middle - 1;
            }
        }
        toRestart(low);
        return walk();
    }

    private void toRestart(int i) {
        int offset = block.getInt(end + 4 * i);
        if (offset < 0 || offset > end - base) {
            throw new IllegalArgumentException("a restart points outside the block");
        }
        next = base + offset;
    }

    private boolean walk() {
        int matched = 0;
        int length = 0;
        while (next < end) {
            parse();
            if (shared > length) {
                throw new IllegalArgumentException("a key shares more bytes than the previous key has");
            }
            length = shared + unshared;
            exact = false;
            if (shared <= matched) { // Fewer if the key is greater than the target or a restart.
                int common = common(at, unshared, shared);
                matched = shared + common;
                if (!isBelow(matched, common, unshared)) {
                    exact = matched == targetLength && common == unshared;
                    return true;
                }
            }
        }
        return false;
    }

    /**
     * True if the key is less than the target. Both agree in {@code matched} bytes, {@code common} of them unshared
     * ones.
     */
    private boolean isBelow(int matched, int common, int keyRest) {
        if (matched == targetLength) {
            return false;
        }
        return common == keyRest || Byte.compareUnsigned(block.get(at + common), target[matched]) < 0;
    }

    /**
     * Number of bytes, at most {@code length}, in which the block from {@code from} agrees with the target from
     * {@code skip}.
     */
    private int common(int from, int length, int skip) {
        int most = Math.min(length, targetLength - skip);
        int i = 0;
        for (; i + Long.BYTES <= most; i += Long.BYTES) {
            long difference = block.getLong(from + i) ^ (long) LONG.get(target, skip + i);
            if (difference != 0) {
                return i + (Long.numberOfTrailingZeros(difference) >>> 3);
            }
        }
        while (i < most && block.get(from + i) == target[skip + i]) {
            i++;
        }
        return i;
    }

    /** Reads the lengths of the entry at {@link #next}. {@link #at} is then the index of the key's unshared bytes. */
    private void parse() {
        at = next;
        shared = varint();
        unshared = varint();
        payloadLength = varint();
        if (unshared > end - at || payloadLength > end - at - unshared) {
            throw new IllegalArgumentException("an entry reaches beyond the end of the block");
        }
        payloadStart = at + unshared;
        next = payloadStart + payloadLength;
    }

    private int varint() {
        int b = block.get(at++);
        if (b >= 0) {
            return b;
        }
        int value = b & 0x7f;
        for (int weight = 1 << 7; weight != 0; weight <<= 7) { // As in VarInt. The fifth byte may overflow.
            b = block.get(at++);
            value |= (b & 0x7f) * weight;
            if (b >= 0 && value >= 0) {
                return value;
            }
        }
        throw new IllegalArgumentException("a length is invalid");
    }

    /** Moves to the next entry if it has the target's key; else false. The current entry must have that key. */
    public boolean nextVersion() {
        if (next >= end) {
            return false;
        }
        block.clear();
        parse();
        exact = shared <= targetLength && unshared == targetLength - shared && common(at, unshared, shared) == unshared;
        return exact;
    }

    /** True if the key is the target. */
    public boolean isExact() {
        return exact;
    }

    /** True if this is the last entry of the block. */
    public boolean isLast() {
        return next >= end;
    }

    /** The payload, from position to limit of the buffer that is searched; valid until the next call. */
    public ByteBuffer payload() {
        return block.clear().limit(payloadStart + payloadLength).position(payloadStart);
    }
}
