package dev.varve.transfer.importer;

import java.util.Map;
import java.util.TreeMap;

/**
 * A set of numbers, kept as ranges: small while they come nearly in order. Each number comes with a mark, and each
 * range knows the sum of its marks. Not thread-safe.
 */
final class Ordinals {

    /** All numbers from first to last, both inclusive, and the sum of their marks. */
    record Range(long first, long last, long marks) {}

    /** By their first numbers. Invariant: ranges neither touch nor overlap. */
    private final TreeMap<Long, Range> ranges = new TreeMap<>();

    private long count;

    /** Adds all numbers from first to last, none of which is in the set, with the sum of their marks. */
    void add(long first, long last, long marks) {
        Range added = new Range(first, last, marks);
        Map.Entry<Long, Range> before = ranges.lowerEntry(first);
        if (before != null && before.getValue().last() == first - 1) {
            added = join(before.getValue(), added);
        }
        Range after = ranges.remove(last + 1);
        if (after != null) {
            added = join(added, after);
        }
        ranges.put(added.first(), added);
        count += last - first + 1;
    }

    private static Range join(Range left, Range right) {
        return new Range(left.first(), right.last(), left.marks() + right.marks());
    }

    boolean contains(long ordinal) {
        Map.Entry<Long, Range> range = ranges.floorEntry(ordinal);
        return range != null && range.getValue().last() >= ordinal;
    }

    /** How many numbers there are. */
    long count() {
        return count;
    }

    /** The ranges in ascending order. */
    Iterable<Range> ranges() {
        return ranges.values();
    }

    /** The range of 0 and all that follow it; an empty one if 0 is not in the set. */
    Range beginning() {
        Range first = ranges.get(0L);
        return first == null ? new Range(0, -1, 0) : first;
    }

    void clear() {
        ranges.clear();
        count = 0;
    }
}
