package dev.varve.sequencer.collections;

import dev.varve.storage.KeyRange;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Asks for the {@link Buckets} that fill a gap in the counts of one command.
 *
 * @param from the first suffix of the part of the gap that the command needs
 * @param to the exclusive end of that part
 * @param descending whether the command needs the end of the part first
 * @param rowsWanted about how many rows of the part it needs; 0 asks only for the counts that exist
 * @param bucketRows the least size of new buckets
 * @param collectionRows the size of the collection, from which the memory of its counts is estimated
 */
@SuppressWarnings("ArrayRecordComponent") // Never compared.
public record CountRequest(
        Generation generation,
        Buckets gap,
        byte[] from,
        byte[] to,
        boolean descending,
        long rowsWanted,
        int bucketRows,
        long collectionRows,
        long collectionBytes) {

    /** One step counts at most so many buckets. Its result serves others, even if the command then runs out of time. */
    private static final int STEP_BUCKETS = 128;

    /** Returns the bucket or gap that the command needs first. */
    Buckets firstIn(Buckets buckets) {
        return buckets.first(from, to, descending);
    }

    /** Counts the first rows of the needed part, as far as it lies within a gap. */
    Buckets count(RowSource rows, Buckets within, int rowsOfBucket, ReadCosts costs) {
        byte[] low = Buckets.max(from, within.from);
        byte[] high = Buckets.min(to, within.to);
        long rowsMax = Math.min(rowsWanted, (long) STEP_BUCKETS * rowsOfBucket);
        var step = new Object() {
            byte[] border = descending ? high : low;
            long seen;

            @Nullable
            Buckets counted;

            void endBucket(byte[] end, long count) {
                Buckets bucket =
                        Buckets.bucket(descending ? end : border, descending ? border : end, count, rowsOfBucket);
                Buckets before = counted;
                counted = before == null
                        ? bucket
                        : Buckets.concat(descending ? bucket : before, descending ? before : bucket);
                border = end;
            }
        };
        boolean complete = rows.scan(generation.rowKey(low), generation.rowKey(high), descending, (rowKey, _, _) -> {
            costs.spend(1, 0);
            if (++step.seen % rowsOfBucket != 0) {
                return true;
            }
            byte[] suffix = generation.suffix(rowKey);
            step.endBucket(descending ? suffix : KeyRange.successor(suffix), rowsOfBucket);
            return step.seen < rowsMax;
        });
        if (complete && (descending ? Buckets.isBelow(low, step.border) : Buckets.isBelow(step.border, high))) {
            step.endBucket(descending ? low : high, step.seen % rowsOfBucket);
        }
        return Objects.requireNonNull(step.counted);
    }
}
