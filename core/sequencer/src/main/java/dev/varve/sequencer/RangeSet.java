package dev.varve.sequencer;

import dev.varve.storage.KeyRange;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The union of some ranges of keys. A lookup is a binary search, since one command may have thousands. Thread-safe as
 * long as nobody adds a range.
 */
public final class RangeSet {

    private static final Comparator<KeyRange> BY_START = Comparator.comparing(RangeSet::start, Arrays::compareUnsigned);

    private static final byte[] FIRST_KEY = {};

    /** In order, not empty, and with gaps between them. */
    private final List<KeyRange> ranges = new ArrayList<>();

    public RangeSet(List<KeyRange> parts) {
        List<KeyRange> sorted = new ArrayList<>(parts);
        sorted.sort(BY_START);
        sorted.forEach(this::add);
    }

    /** Adds a range, and joins it with those that it touches. */
    void add(KeyRange range) {
        if (range.isEmpty()) {
            return;
        }
        int from = firstEndingAfter(start(range));
        from -= from > 0 && reaches(ranges.get(from - 1), start(range)) ? 1 : 0;
        int to = from;
        while (to < ranges.size() && reaches(range, start(ranges.get(to)))) {
            to++;
        }
        KeyRange first = to > from && BY_START.compare(ranges.get(from), range) <= 0 ? ranges.get(from) : range;
        KeyRange last = to > from && reaches(ranges.get(to - 1), range.end()) ? ranges.get(to - 1) : range;
        ranges.subList(from, to).clear();
        ranges.add(from, new KeyRange(first.start(), last.end()));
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
