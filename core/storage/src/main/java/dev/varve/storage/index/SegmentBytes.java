package dev.varve.storage.index;

import java.util.AbstractMap;
import java.util.AbstractSet;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Iterator;
import java.util.List;
import java.util.Map;
import java.util.NoSuchElementException;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.function.LongBinaryOperator;
import org.jspecify.annotations.Nullable;

/** A map from segment ids to numbers of bytes, in the order of the ids. An entry takes 16 bytes. Immutable. */
public final class SegmentBytes extends AbstractMap<Long, Long> {

    /** The empty map. */
    public static final SegmentBytes NONE = new SegmentBytes(new long[0]);

    /** Ids, ascending, each followed by its number of bytes. */
    private final long[] pairs;

    private SegmentBytes(long[] pairs) {
        this.pairs = pairs;
    }

    /**
     * Creates a map from ids, ascending, each followed by its number of bytes.
     *
     * @param pairs must not change afterwards
     * @throws IllegalArgumentException if the ids do not ascend, or the last one has no number
     */
    public static SegmentBytes of(long[] pairs) {
        if (pairs.length % 2 != 0) {
            throw new IllegalArgumentException("the last segment has no bytes");
        }
        for (int i = 2; i < pairs.length; i += 2) {
            if (pairs[i] <= pairs[i - 2]) {
                throw new IllegalArgumentException("the segments are not in the order of their ids");
            }
        }
        return new SegmentBytes(pairs);
    }

    /** A copy of a map. */
    public static SegmentBytes copyOf(Map<Long, Long> map) {
        if (map instanceof SegmentBytes same) {
            return same;
        }
        long[] ids = map.keySet().stream().mapToLong(Long::longValue).sorted().toArray();
        long[] pairs = new long[2 * ids.length];
        for (int i = 0; i < ids.length; i++) {
            pairs[2 * i] = ids[i];
            pairs[2 * i + 1] = map.getOrDefault(ids[i], 0L);
        }
        return new SegmentBytes(pairs);
    }

    /** A copy of the ids, ascending, each followed by its number of bytes. */
    public long[] pairs() {
        return pairs.clone();
    }

    /** The number of bytes in all segments. */
    public long total() {
        long sum = 0;
        for (int i = 1; i < pairs.length; i += 2) {
            sum += pairs[i];
        }
        return sum;
    }

    /** The number of bytes in a segment; 0 if it is not in the map. */
    public long bytesIn(long segment) {
        int found = find(segment);
        return found < 0 ? 0 : pairs[2 * found + 1];
    }

    /** The number of bytes in the given segments. */
    public long bytesIn(Set<Long> segments) {
        return segments.stream().mapToLong(this::bytesIn).sum();
    }

    /** The sums of the numbers of both maps. Like the following methods, it leaves out each result of 0. */
    public SegmentBytes plus(SegmentBytes other) {
        return combine(other, 0, Long::sum);
    }

    /** The differences of the numbers of both maps, which may be negative. */
    public SegmentBytes minus(SegmentBytes other) {
        return combine(other, 0, (own, others) -> own - others);
    }

    /** This map, with the numbers of another map in place of its own. */
    public SegmentBytes with(SegmentBytes other) {
        return other.isEmpty() ? this : combine(other, -1, (own, others) -> others < 0 ? own : others);
    }

    /** The entries whose number is above 0. */
    public SegmentBytes positive() {
        return combine(NONE, 0, Math::max);
    }

    /** @param absent stands for the number of a segment that the other map lacks */
    private SegmentBytes combine(SegmentBytes other, long absent, LongBinaryOperator operator) {
        long[] others = other.pairs;
        long[] result = new long[pairs.length + others.length];
        int length = 0;
        for (int i = 0, j = 0; i < pairs.length || j < others.length; ) {
            boolean hasOwn = j == others.length || (i < pairs.length && pairs[i] <= others[j]);
            boolean hasOther = i == pairs.length || (j < others.length && others[j] <= pairs[i]);
            result[length] = hasOwn ? pairs[i] : others[j];
            result[length + 1] = operator.applyAsLong(hasOwn ? pairs[i + 1] : 0, hasOther ? others[j + 1] : absent);
            length += result[length + 1] == 0 ? 0 : 2;
            i += hasOwn ? 2 : 0;
            j += hasOther ? 2 : 0;
        }
        return new SegmentBytes(Arrays.copyOf(result, length));
    }

    /** This map in parts of at most so many entries. */
    public List<SegmentBytes> parts(int entries) {
        List<SegmentBytes> parts = new ArrayList<>();
        for (int from = 0; from < pairs.length; from += 2 * entries) {
            parts.add(new SegmentBytes(Arrays.copyOfRange(pairs, from, Math.min(pairs.length, from + 2 * entries))));
        }
        return parts;
    }

    /** Index of an id; -1 if it is not in the map. */
    private int find(long wanted) {
        int low = 0;
        int high = size() - 1;
        while (low <= high) {
            int middle = (low + high) >>> 1;
            if (pairs[2 * middle] == wanted) {
                return middle;
            } else if (pairs[2 * middle] < wanted) {
                low = middle + 1;
            } else {
                high = middle - 1;
            }
        }
        return -1;
    }

    @Override
    public int size() {
        return pairs.length / 2;
    }

    @Override
    public boolean containsKey(@Nullable Object id) {
        return id instanceof Long wanted && find(wanted) >= 0;
    }

    @Override
    public @Nullable Long get(@Nullable Object id) {
        int found = id instanceof Long wanted ? find(wanted) : -1;
        return found < 0 ? null : (Long) pairs[2 * found + 1];
    }

    @Override
    public void forEach(BiConsumer<? super Long, ? super Long> action) {
        for (int i = 0; i < pairs.length; i += 2) {
            action.accept(pairs[i], pairs[i + 1]);
        }
    }

    @Override
    public Set<Entry<Long, Long>> entrySet() {
        return new AbstractSet<>() {
            @Override
            public int size() {
                return pairs.length / 2;
            }

            @Override
            public Iterator<Entry<Long, Long>> iterator() {
                return new Walk();
            }
        };
    }

    private final class Walk implements Iterator<Map.Entry<Long, Long>> {

        private int next;

        @Override
        public boolean hasNext() {
            return next < pairs.length;
        }

        @Override
        public Map.Entry<Long, Long> next() {
            if (!hasNext()) {
                throw new NoSuchElementException();
            }
            next += 2;
            return Map.entry(pairs[next - 2], pairs[next - 1]);
        }
    }
}
