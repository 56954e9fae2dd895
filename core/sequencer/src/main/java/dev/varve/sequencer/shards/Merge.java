package dev.varve.sequencer.shards;

import dev.varve.storage.KeyRange;
import java.util.Arrays;
import java.util.List;

/**
 * A merge of two neighbours, as the {@link Descriptor}s of all three shards name it. Immutable.
 *
 * @param merged the new shard. It is a child of the target
 * @param target the partner that has copied the other one
 * @param targetRange the range of the target before the merge
 * @param revision the revision of the decision. It is 0 except in the descriptor of the retired source. In the other
 *     two stores it is the revision of a row: {@code ShardView.mergeRevision}
 */
public record Merge(int merged, int target, KeyRange targetRange, int source, KeyRange sourceRange, long revision) {

    /** Returns whether one range ends where the other one starts. */
    public static boolean areNeighbours(KeyRange one, KeyRange other) {
        return !one.isEmpty() && !other.isEmpty() && (precedes(one, other) || precedes(other, one));
    }

    private static boolean precedes(KeyRange lower, KeyRange upper) {
        return lower.end() != null && Arrays.equals(lower.end(), upper.start());
    }

    /** Returns the first range of the merged shard. */
    public KeyRange range() {
        return precedes(targetRange, sourceRange)
                ? new KeyRange(targetRange.start(), sourceRange.end())
                : new KeyRange(sourceRange.start(), targetRange.end());
    }

    /** Returns the range that the target or the source had before the merge. */
    public KeyRange formerRange(int shard) {
        return shard == target ? targetRange : sourceRange;
    }

    /** Returns this merge with another revision. */
    public Merge at(long decided) {
        return new Merge(merged, target, targetRange, source, sourceRange, decided);
    }

    /** Returns the first descriptor of the merged shard. */
    public Descriptor first() {
        return new Descriptor(merged, 1, range(), target, List.of(), at(0), null);
    }

    void write(RowWriter out) {
        out.i32(merged).i32(target).range(targetRange);
        out.i32(source).range(sourceRange).i64(revision);
    }

    static Merge read(RowReader in) {
        return new Merge(in.i32(), in.i32(), in.range(), in.i32(), in.range(), in.i64());
    }
}
