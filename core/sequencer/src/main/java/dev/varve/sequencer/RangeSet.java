package dev.varve.sequencer;

import dev.varve.storage.KeyRange;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** The union of some ranges of keys. A lookup is a binary search, since one command may have thousands. Immutable. */
public final class RangeSet {

    private static final Comparator<KeyRange> BY_START = Comparator.comparing(RangeSet::start, Arrays::compareUnsigned);

    private static final byte[] FIRST_KEY = {};

    /** In order, not empty, and with gaps between them. */
    private final List<KeyRange> ranges = new ArrayList<>();

    public RangeSet(List<KeyRange> parts) {
        List<KeyRange> sorted = new ArrayList<>(parts);
        sorted.removeIf(KeyRange::isEmpty);
        sorted.sort(BY_START);
        for (KeyRange range : sorted) {
            if (ranges.isEmpty() || !reaches(ranges.getLast(), start(range))) {
                ranges.add(range);
            } else if (!reaches(ranges.getLast(), range.end())) {
                ranges.add(new KeyRange(ranges.removeLast().start(), range.end()));
            }
        }
    }

    /** Returns the ranges of the union, in order. */
    public List<KeyRange> ranges() {
        return List.copyOf(ranges);
    }

    /** Returns whether all keys of a range belong to the union. */
    public boolean encloses(KeyRange range) {
        return range.isEmpty()
                || (contains(start(range)) && reaches(ranges.get(firstEndingAfter(start(range))), range.end()));
    }

    public boolean contains(byte[] key) {
        int index = firstEndingAfter(key);
        return index < ranges.size() && ranges.get(index).contains(key);
    }

    boolean overlaps(KeyRange range) {
        int index = firstEndingAfter(start(range));
        return index < ranges.size() && ranges.get(index).overlaps(range);
    }

    /** Looks up each range of the smaller set in the larger one. */
    boolean overlaps(RangeSet other) {
        return ranges.size() > other.ranges.size()
                ? other.overlaps(this)
                : ranges.stream().anyMatch(other::overlaps);
    }

    private int firstEndingAfter(byte[] key) {
        int low = 0;
        int high = ranges.size();
        while (low < high) {
            int middle = (low + high) >>> 1;
            if (endsAfter(ranges.get(middle), key)) {
                high = middle;
            } else {
                low = middle + 1;
            }
        }
        return low;
    }

    private static boolean endsAfter(KeyRange range, byte[] key) {
        return range.end() == null || Arrays.compareUnsigned(range.end(), key) > 0;
    }

    /** @param end null for the end of all keys */
    private static boolean reaches(KeyRange range, byte @Nullable [] end) {
        return range.end() == null || (end != null && Arrays.compareUnsigned(range.end(), end) >= 0);
    }

    private static byte[] start(KeyRange range) {
        return range.start() == null ? FIRST_KEY : range.start();
    }
}
