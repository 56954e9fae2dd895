package dev.varve.sequencer.collections;

import dev.varve.storage.KeyRange;
import dev.varve.storage.format.RowKeys;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Objects;

/**
 * The keys of the rows of one collection. They all begin with its escaped key and its generation, and no later
 * collection has the same beginning. Immutable.
 */
public final class Generation {

    private final byte[] prefix;

    public Generation(byte[] key, long number) {
        byte[] ofKey = RowKeys.prefix(key);
        this.prefix = ByteBuffer.allocate(ofKey.length + Long.BYTES)
                .put(ofKey)
                .putLong(number)
                .array();
    }

    /** Returns the generation to which a row belongs. */
    public static Generation ofRow(byte[] rowKey) {
        return new Generation(RowKeys.key(rowKey), ByteBuffer.wrap(rowKey).getLong(RowKeys.prefixLength(rowKey)));
    }

    /** Returns the key of the collection. */
    public byte[] key() {
        return RowKeys.key(prefix);
    }

    public long number() {
        return ByteBuffer.wrap(prefix).getLong(prefix.length - Long.BYTES);
    }

    /** Returns the key that is not above any row. */
    public byte[] start() {
        return prefix;
    }

    /** Returns the first key above all rows. */
    public byte[] end() {
        return Objects.requireNonNull(KeyRange.prefix(prefix).end());
    }

    /** Returns whether a row belongs to this generation. */
    public boolean has(byte[] rowKey) {
        return rowKey.length >= prefix.length && Arrays.equals(rowKey, 0, prefix.length, prefix, 0, prefix.length);
    }

    public byte[] rowKey(byte[] suffix) {
        byte[] rowKey = Arrays.copyOf(prefix, prefix.length + suffix.length);
        System.arraycopy(suffix, 0, rowKey, prefix.length, suffix.length);
        return rowKey;
    }

    /** Like {@link #suffix}, for the bound of a range. For {@link #end} it is above all suffixes that are counted. */
    byte[] bound(byte[] rowKey) {
        return Arrays.equals(rowKey, end()) ? new byte[] {(byte) 0xff} : suffix(rowKey);
    }

    byte[] suffix(byte[] rowKey) {
        return Arrays.copyOfRange(rowKey, prefix.length, rowKey.length);
    }
}
