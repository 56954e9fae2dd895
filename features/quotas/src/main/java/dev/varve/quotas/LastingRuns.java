package dev.varve.quotas;

import dev.varve.storage.KeyRange;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.PriorityQueue;
import org.jspecify.annotations.Nullable;

/**
 * Finds the longest runs of keys without a deadline in the sample of a count, so that an eviction can jump over them.
 * A run may have keys with a deadline that the sample has skipped.
 */
final class LastingRuns {

    private static final int RUNS_MAX = 128;

    /** A run with fewer sampled keys is passed as quickly as it is jumped over. */
    private static final int SAMPLED_MIN = 256;

    /** A longer key is no bound of a run. */
    private static final int BOUND_BYTES = 512;

    private record Run(KeyRange range, long keys) {}

    private final PriorityQueue<Run> longest = new PriorityQueue<>(Comparator.comparingLong(Run::keys));
    private byte @Nullable [] first;
    private byte[] last = {};
    private long sampled;
    private long keys;

    /** Adds a key without a deadline, which stands for so many. */
    void extend(byte[] key, int weight) {
        if (key.length <= BOUND_BYTES) {
            first = first == null ? key : first;
            last = key;
        }
        sampled++;
        keys += weight;
    }

    /** Ends the present run, at a key with a deadline. */
    void end() {
        if (first != null && sampled >= SAMPLED_MIN) {
            longest.add(new Run(new KeyRange(first, KeyRange.successor(last)), keys));
            if (longest.size() > RUNS_MAX) {
                longest.remove();
            }
        }
        first = null;
        sampled = 0;
        keys = 0;
    }

    /** Returns the runs in the order of their keys, after the last key of the sample. */
    List<KeyRange> ranges() {
        end();
        List<KeyRange> ranges = new ArrayList<>(longest.stream().map(Run::range).toList());
        ranges.sort(Comparator.comparing(KeyRange::start, Arrays::compareUnsigned));
        return ranges;
    }
}
