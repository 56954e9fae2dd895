package dev.varve.commands;

import dev.varve.storage.KeyRange;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;

/** The union of some ranges of keys. A lookup is a binary search, since one command may have thousands. Immutable. */
final class RangeSet {

    private static final Comparator<KeyRange> BY_START = Comparator.comparing(RangeSet::start, Arrays::compareUnsigned);

    private static final byte[] FIRST_KEY = {};

    /** In order, disjoint, and not empty. */
    private final List<KeyRange> ranges = new ArrayList<>();

    RangeSet(List<KeyRange> parts) {
        List<KeyRange> sorted = new ArrayList<>(parts);
        sorted.removeIf(KeyRange::isEmpty);
        sorted.sort(BY_START);
        for (KeyRange range : sorted) {
            if (ranges.isEmpty() || !endsAfter(ranges.getLast(), start(range))) {
                ranges.add(range);
            } else if (range.end() == null || !endsAfter(ranges.getLast(), range.end())) {
                ranges.add(new KeyRange(ranges.removeLast().start(), range.end()));
            }
        }
    }

    boolean contains(byte[] key) {
        int index = firstEndingAfter(key);
        return index < ranges.size() && ranges.get(index).contains(key);
    }

    boolean overlaps(KeyRange range) {
        int index = firstEndingAfter(start(range));
        return index < ranges.size() && ranges.get(index).overlaps(range);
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

    private static byte[] start(KeyRange range) {
        return range.start() == null ? FIRST_KEY : range.start();
    }
}
