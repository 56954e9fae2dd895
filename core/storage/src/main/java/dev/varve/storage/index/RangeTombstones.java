package dev.varve.storage.index;

import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HexFormat;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A set of range tombstones: ranges of keys, and the revisions that deleted them.
 *
 * <p>Ranges may overlap. So they are stored as fragments, as in RocksDB and Pebble: disjoint ranges in key order, each
 * with the revisions of all writes that deleted the whole range, newest first. Binary search then finds the tombstones
 * of a key. A tombstone hides an entry if its revision is higher than the entry's. So within one write, range deletes
 * take effect before puts and deletes.
 *
 * <p>Bounds are index keys. The set lies in the heap; {@link TableRanges} reads those of a table. Immutable;
 * adding makes a copy.
 */
public final class RangeTombstones implements FragmentSource {

    /** The empty set. */
    public static final RangeTombstones NONE = new RangeTombstones(new Fragment[0], 0);

    private final Fragment[] fragments;
    private final int count;

    /**
     * A range in which all keys have the same tombstones.
     *
     * @param start first index key
     * @param end end of the range, exclusive
     * @param revisions revisions of the writes that deleted the range, descending; at least one
     */
    public record Fragment(byte[] start, byte[] end, long[] revisions) {

        /** The newest revision up to {@code maxRevision}; 0 if there is none. */
        long newest(long maxRevision) {
            for (long revision : revisions) {
                if (revision <= maxRevision) {
                    return revision;
                }
            }
            return 0;
        }

        /** This fragment without its part before a key, which must be below its end. */
        Fragment from(byte[] key) {
            return Arrays.compareUnsigned(start, key) >= 0 ? this : new Fragment(key, end, revisions);
        }

        /** The first fragment of the union of two. */
        static Fragment firstOf(Fragment a, Fragment b) {
            int order = Arrays.compareUnsigned(a.start, b.start);
            if (order == 0) {
                return new Fragment(a.start, earlier(a.end, b.end), merged(a.revisions, b.revisions));
            }
            return order < 0 ? new Fragment(a.start, earlier(a.end, b.start), a.revisions) : firstOf(b, a);
        }
    }

    private RangeTombstones(Fragment[] fragments, int count) {
        this.fragments = fragments;
        this.count = count;
    }

    private static int count(Fragment[] fragments, int from, int to) {
        int count = 0;
        for (int i = from; i < to; i++) {
            count += fragments[i].revisions.length;
        }
        return count;
    }

    /**
     * Creates a set from fragments.
     *
     * @throws IllegalArgumentException if the fragments are not disjoint, in order, and with descending revisions
     */
    public static RangeTombstones of(List<Fragment> fragments) {
        Gathering gathering = new Gathering(fragments.size());
        byte[] last = new byte[0];
        for (Fragment fragment : fragments) {
            if (Arrays.compareUnsigned(fragment.start, last) < 0
                    || Arrays.compareUnsigned(fragment.end, fragment.start) <= 0
                    || !descending(fragment.revisions)) {
                throw new IllegalArgumentException("the fragments of range tombstones are not disjoint and in order");
            }
            gathering.add(fragment.start, fragment.end, fragment.revisions);
            last = fragment.end;
        }
        return gathering.finish();
    }

    /** Creates a set from the ranges of one write. They have the same revision, and may overlap or be in any order. */
    public static RangeTombstones ofWrite(List<Fragment> ranges) {
        List<Fragment> sorted = new ArrayList<>(ranges);
        sorted.sort(Comparator.comparing(Fragment::start, Arrays::compareUnsigned));
        Gathering all = new Gathering(sorted.size());
        byte[] at = new byte[0]; // All keys below this one are done.
        for (Fragment range : sorted) {
            if (Arrays.compareUnsigned(range.end, at) > 0) {
                all.add(later(range.start, at), range.end, range.revisions);
                at = range.end;
            }
        }
        return all.finish();
    }

    private static boolean descending(long[] revisions) {
        for (int i = 1; i < revisions.length; i++) {
            if (revisions[i] >= revisions[i - 1]) {
                return false;
            }
        }
        return revisions.length > 0;
    }

    /** Collects fragments in order, and joins neighbours that have the same revisions. */
    private static final class Gathering {

        private final List<Fragment> fragments;

        Gathering(int expected) {
            fragments = new ArrayList<>(expected);
        }

        void add(byte[] start, byte[] end, long[] revisions) {
            Fragment last = fragments.isEmpty() ? null : fragments.getLast();
            if (last != null && Arrays.equals(last.end, start) && Arrays.equals(last.revisions, revisions)) {
                fragments.set(fragments.size() - 1, new Fragment(last.start, end, revisions));
            } else {
                fragments.add(new Fragment(start, end, revisions));
            }
        }

        RangeTombstones finish() {
            Fragment[] all = fragments.toArray(Fragment[]::new);
            return all.length == 0 ? NONE : new RangeTombstones(all, count(all, 0, all.length));
        }
    }

    /**
     * A copy of this set with another tombstone.
     *
     * @param start first deleted index key
     * @param end end of the range, exclusive, greater than {@code start}
     * @param revision revision of the write that deleted the range
     */
    public RangeTombstones with(byte[] start, byte[] end, long revision) {
        return with(ofWrite(List.of(new Fragment(start, end, new long[] {revision}))));
    }

    /** The fragments that replace those from one index to another, exclusive. */
    private record Splice(int from, int to, Fragment[] fragments) {}

    /** A copy of this set with the tombstones of another one. Fragments that meet none of these are only copied. */
    public RangeTombstones with(RangeTombstones other) {
        return with(other, Integer.MAX_VALUE);
    }

    /** Like {@link #with(RangeTombstones)}, but keeps only the newest tombstone where the sets overlap. */
    RangeTombstones withNewest(RangeTombstones other) {
        return with(other, 1);
    }

    private RangeTombstones with(RangeTombstones other, int revisionsMax) {
        Fragment[] added = other.fragments;
        List<Splice> splices = new ArrayList<>(added.length);
        int length = fragments.length;
        int total = count;
        for (int next = 0; next < added.length; ) {
            int first = next;
            int from = firstEndingBehind(added[first].start);
            int to = from;
            do { // Added fragments that meet the same old one belong to one splice.
                while (to < fragments.length && Arrays.compareUnsigned(fragments[to].start, added[next].end) < 0) {
                    to++;
                }
                next++;
            } while (next < added.length
                    && to > from
                    && Arrays.compareUnsigned(added[next].start, fragments[to - 1].end) < 0);
            RangeTombstones middle = union(
                    Arrays.copyOfRange(fragments, from, to), Arrays.copyOfRange(added, first, next), revisionsMax);
            splices.add(new Splice(from, to, middle.fragments));
            length += middle.fragments.length - (to - from);
            total += middle.count - count(fragments, from, to);
        }
        return new RangeTombstones(spliced(splices, length), total);
    }

    private Fragment[] spliced(List<Splice> splices, int length) {
        Fragment[] all = new Fragment[length];
        int read = 0;
        int written = 0;
        for (Splice splice : splices) {
            System.arraycopy(fragments, read, all, written, splice.from - read);
            written += splice.from - read;
            System.arraycopy(splice.fragments, 0, all, written, splice.fragments.length);
            written += splice.fragments.length;
            read = splice.to;
        }
        System.arraycopy(fragments, read, all, written, fragments.length - read);
        return all;
    }

    private static RangeTombstones union(Fragment[] left, Fragment[] right, int revisionsMax) {
        Gathering all = new Gathering(left.length + right.length);
        byte[] at = new byte[0]; // All keys below this one are done.
        int i = 0;
        int j = 0;
        while (i < left.length && j < right.length) {
            Fragment first = Fragment.firstOf(left[i].from(at), right[j].from(at));
            long[] revisions = first.revisions;
            all.add(
                    first.start,
                    first.end,
                    revisions.length > revisionsMax ? Arrays.copyOf(revisions, revisionsMax) : revisions);
            at = first.end;
            i += Arrays.compareUnsigned(left[i].end, at) <= 0 ? 1 : 0;
            j += Arrays.compareUnsigned(right[j].end, at) <= 0 ? 1 : 0;
        }
        for (; i < left.length; i++) {
            all.add(later(left[i].start, at), left[i].end, left[i].revisions);
        }
        for (; j < right.length; j++) {
            all.add(later(right[j].start, at), right[j].end, right[j].revisions);
        }
        return all.finish();
    }

    static byte[] later(byte[] a, byte[] b) {
        return Arrays.compareUnsigned(a, b) >= 0 ? a : b;
    }

    static byte[] earlier(byte[] a, byte[] b) {
        return Arrays.compareUnsigned(a, b) <= 0 ? a : b;
    }

    private static long[] merged(long[] a, long[] b) {
        long[] all = new long[a.length + b.length];
        int n = 0;
        int i = 0;
        int j = 0;
        while (i < a.length || j < b.length) {
            long next = j == b.length || (i < a.length && a[i] >= b[j]) ? a[i++] : b[j++];
            if (n == 0 || all[n - 1] != next) {
                all[n++] = next;
            }
        }
        return Arrays.copyOf(all, n);
    }

    /**
     * Reads the range tombstones of a range into the heap.
     *
     * @param start first index key, or null for no bound
     * @param end end of the range, exclusive, or null for no bound
     */
    public static RangeTombstones copyOf(FragmentSource source, byte @Nullable [] start, byte @Nullable [] end)
            throws IOException {
        FragmentCursor cursor = source.cursor();
        List<Fragment> part = new ArrayList<>();
        Fragment each = cursor.first(start == null ? new byte[0] : start, end);
        for (; each != null; each = cursor.first(each.end, end)) {
            part.add(each);
        }
        return of(part);
    }

    @Override
    public FragmentCursor cursor() {
        return new FragmentCursor() {
            @Override
            @Nullable
            Fragment find(byte[] key) {
                return RangeTombstones.this.from(key);
            }
        };
    }

    /** The first fragment that ends after a key, or null. */
    @Nullable
    Fragment from(byte[] key) {
        int at = firstEndingBehind(key);
        return at < fragments.length ? fragments[at] : null;
    }

    /** True if the set is empty. */
    public boolean isEmpty() {
        return fragments.length == 0;
    }

    /** The fragments in order. */
    public List<Fragment> fragments() {
        return List.of(fragments);
    }

    /** The number of tombstones: the sum of the fragments' revisions. */
    public int count() {
        return count;
    }

    /**
     * The newest tombstone of a key.
     *
     * @param maxRevision ignores newer tombstones
     * @return its revision; 0 if there is none
     */
    public long covering(byte[] indexKey, int length, long maxRevision) {
        int at = firstStartingBehind(indexKey, length) - 1;
        if (at < 0) {
            return 0;
        }
        Fragment fragment = fragments[at];
        return Arrays.compareUnsigned(indexKey, 0, length, fragment.end, 0, fragment.end.length) < 0
                ? fragment.newest(maxRevision)
                : 0;
    }

    /**
     * Narrows a stretch around a key to the fragment or gap that contains the key, and records its newest tombstone.
     */
    public void narrow(Stretch stretch, byte[] indexKey, int length, long maxRevision) {
        int behind = firstStartingBehind(indexKey, length);
        byte[] from = null;
        byte[] to = behind < fragments.length ? fragments[behind].start : null;
        if (behind > 0) {
            Fragment fragment = fragments[behind - 1];
            if (Arrays.compareUnsigned(indexKey, 0, length, fragment.end, 0, fragment.end.length) < 0) {
                from = fragment.start;
                to = fragment.end;
                stretch.cover(fragment.newest(maxRevision));
            } else {
                from = fragment.end;
            }
        }
        stretch.narrow(from, to);
    }

    @Override
    public String toString() {
        StringBuilder text = new StringBuilder();
        for (Fragment fragment : fragments) {
            text.append('[')
                    .append(HexFormat.of().formatHex(fragment.start))
                    .append(", ")
                    .append(HexFormat.of().formatHex(fragment.end))
                    .append(")@")
                    .append(Arrays.toString(fragment.revisions));
        }
        return text.toString();
    }

    /** Index of the first fragment whose end is greater than the key. */
    private int firstEndingBehind(byte[] indexKey) {
        int low = 0;
        int high = fragments.length;
        while (low < high) {
            int middle = (low + high) >>> 1;
            if (Arrays.compareUnsigned(fragments[middle].end, indexKey) <= 0) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        return low;
    }

    /** Index of the first fragment whose start is greater than the key. */
    private int firstStartingBehind(byte[] indexKey, int length) {
        int low = 0;
        int high = fragments.length;
        while (low < high) {
            int middle = (low + high) >>> 1;
            byte[] start = fragments[middle].start;
            if (Arrays.compareUnsigned(start, 0, start.length, indexKey, 0, length) <= 0) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        return low;
    }
}
