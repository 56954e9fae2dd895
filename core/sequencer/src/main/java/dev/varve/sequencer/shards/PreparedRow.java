package dev.varve.sequencer.shards;

import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The row by which a participant promises to keep the locks of an attempt until it learns the outcome, and then to
 * write the slice: {@code docs/formats/shards.md}. Immutable.
 *
 * @param keys all keys that the attempt has locked in this shard, also those that it only reads; sorted
 * @param retired null unless the row freezes the source of a merge. Its finish then writes this descriptor, with the
 *     revision of the decision
 */
public record PreparedRow(
        AttemptId attempt,
        List<byte[]> keys,
        List<KeyRange> ranges,
        Slice slice,
        @Nullable Descriptor retired) {

    /** The first byte of the keys of these rows. */
    public static final byte KIND = 10;

    private static final String WHAT = "a prepared row";

    public PreparedRow {
        keys = keys.stream().sorted(Arrays::compareUnsigned).toList();
    }

    public PreparedRow(AttemptId attempt, List<byte[]> keys, List<KeyRange> ranges, Slice slice) {
        this(attempt, keys, ranges, slice, null);
    }

    public static byte[] key(AttemptId attempt) {
        return attempt.key(KIND);
    }

    /** Returns the value of the row. */
    public byte[] encode() {
        RowWriter out = new RowWriter(retired != null);
        if (retired != null) {
            out.bytes(retired.encode());
        }
        out.list(keys, out::bytes).list(ranges, out::range);
        return out.u8(slice.shrinks() ? 1 : 0).bytes(slice.frames()).finish();
    }

    /**
     * Decodes a row.
     *
     * @throws StoreException of kind {@code CORRUPTION} if the bytes are no such row
     */
    public static PreparedRow decode(byte[] key, byte[] value) {
        return RowReader.decodeWithMerges(WHAT, ByteBuffer.wrap(value), in -> read(key, in, true));
    }

    private static PreparedRow read(byte[] key, RowReader in, boolean withSlice) {
        Descriptor retired = in.hasMerges() ? Descriptor.decode(in.bytes()) : null;
        return new PreparedRow(
                AttemptId.ofKey(key),
                in.list(in::bytes),
                in.list(in::range),
                withSlice ? slice(in) : Slice.EMPTY,
                retired);
    }

    private static Slice slice(RowReader in) {
        boolean shrinks = in.u8() != 0;
        return new Slice(in.bytes(), shrinks);
    }

    /** Like {@link #decode}, but leaves out the slice. */
    public static PreparedRow decodeLocks(byte[] key, ByteBuffer value) {
        return RowReader.decodeWithMerges(WHAT, value, in -> read(key, in, false));
    }

    /** Returns whether the row has a key of a range. */
    public boolean overlaps(KeyRange range) {
        int found = Collections.binarySearch(keys, Descriptor.start(range), Arrays::compareUnsigned);
        int first = found < 0 ? -found - 1 : found;
        return (first < keys.size() && range.contains(keys.get(first)))
                || ranges.stream().anyMatch(range::overlaps);
    }
}
