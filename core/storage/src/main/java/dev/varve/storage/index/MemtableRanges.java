package dev.varve.storage.index;

import static dev.varve.storage.index.RangeTombstones.later;

import dev.varve.storage.index.RangeTombstones.Fragment;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;

/**
 * The range tombstones of a memtable, which lie in the heap.
 *
 * <p>A client that trims a log deletes from its start again and again. Each such delete would add a revision to all
 * earlier fragments, so their size would grow with the square of their number. But a part of a range is <em>empty</em>
 * if it has got no entry since its last tombstone. A further tombstone changes nothing there for any reader, so it is
 * stored without its empty parts. A cursor would then have to pass the fragments one by one. So a second set has the
 * overlapping tombstones whole, but only the newest one for each key.
 *
 * <p>Thread safety: one thread adds, any number of threads read.
 */
public final class MemtableRanges {

    /** A memtable with this many range tombstones takes no more, since each addition copies all of them. */
    private static final int COUNT_MAX = 8192;

    /** Range tombstones may take the memtable's size divided by this. */
    private static final int MEMTABLE_DIVISOR = 4;

    /** The heap that a range tombstone takes besides its keys. */
    private static final int OVERHEAD_BYTES = 128;

    /** If more entries have arrived, the empty parts are forgotten, since checking them would delay the write. */
    private static final int CHECKED_ENTRIES_MAX = 1 << 14;

    private final Memtable memtable;
    private final Nodes nodes;
    private final long bytesMax;

    /** Gives every reader the right answer by itself. */
    private volatile RangeTombstones all = RangeTombstones.NONE;

    /** Invariant: each fragment has one revision, which is that of the last range delete of its keys. */
    private volatile RangeTombstones overlapping = RangeTombstones.NONE;

    private volatile long keyBytes;

    /** The end of each empty part by its start, as of {@link #arrivals}. Invariant: the parts do not touch. */
    private final NavigableMap<byte[], byte[]> empty = new TreeMap<>(Arrays::compareUnsigned);

    /** The number of the memtable's entries that {@link #empty} reflects. */
    private int arrivals;

    /** The revision of the first range delete. It leaves nothing empty: its entries may be in an earlier memtable. */
    private long firstRevision;

    MemtableRanges(Memtable memtable, Nodes nodes, long memtableBytes) {
        this.memtable = memtable;
        this.nodes = nodes;
        this.bytesMax = memtableBytes / MEMTABLE_DIVISOR;
    }

    /** See {@link Memtable#addRangeTombstones}. */
    RangeTombstones add(RangeTombstones write) {
        List<Fragment> ranges = write.fragments();
        List<Fragment> parts = new ArrayList<>();
        List<Fragment> whole = new ArrayList<>();
        int taken = 0;
        for (; taken < ranges.size() && hasRoom(ranges.get(taken), taken); taken++) {
            Fragment range = ranges.get(taken);
            long revision = range.revisions()[0];
            keyBytes = keyBytes + range.start().length + range.end().length;
            firstRevision = firstRevision == 0 ? revision : firstRevision;
            Fragment met = all.from(range.start());
            if (met != null && Arrays.compareUnsigned(met.start(), range.end()) < 0) {
                whole.add(range);
                noteEntriesBefore(revision);
            }
        }
        for (Fragment range : ranges.subList(0, taken)) {
            if (range.revisions()[0] == firstRevision) {
                parts.add(range);
            } else {
                makeEmpty(range, parts);
            }
        }
        all = parts.isEmpty() ? all : all.with(RangeTombstones.of(parts));
        overlapping = whole.isEmpty() ? overlapping : overlapping.withNewest(RangeTombstones.of(whole));
        return RangeTombstones.of(ranges.subList(taken, ranges.size()));
    }

    private boolean hasRoom(Fragment range, int taken) {
        long bytes = heapBytes() + (taken + 1L) * OVERHEAD_BYTES + range.start().length + range.end().length;
        return (all.isEmpty() && taken == 0) || (bytes <= bytesMax && all.count() + taken < COUNT_MAX);
    }

    /** Takes the fragments that have got an entry out of the empty parts. */
    private void noteEntriesBefore(long revision) {
        if (memtable.entries() - arrivals > CHECKED_ENTRIES_MAX) {
            empty.clear();
        }
        for (; arrivals < memtable.entries(); arrivals++) {
            int node = Nodes.address(nodes.arrival(arrivals));
            if (nodes.revision(node) >= revision) {
                return;
            }
            if (empty.isEmpty()) {
                continue;
            }
            byte[] key = nodes.key(node);
            Fragment fragment = all.from(key);
            if (fragment != null
                    && Arrays.compareUnsigned(fragment.start(), key) <= 0
                    && fragment.revisions()[0] <= nodes.revision(node)) {
                makeFilled(key, fragment);
            }
        }
    }

    /** Takes a fragment out of the empty part that has a key, if there is such a part. */
    private void makeFilled(byte[] key, Fragment fragment) {
        Map.Entry<byte[], byte[]> part = empty.floorEntry(key);
        if (part == null || Arrays.compareUnsigned(key, part.getValue()) >= 0) {
            return;
        }
        empty.remove(part.getKey());
        if (Arrays.compareUnsigned(part.getKey(), fragment.start()) < 0) {
            empty.put(part.getKey(), fragment.start());
        }
        if (Arrays.compareUnsigned(fragment.end(), part.getValue()) < 0) {
            empty.put(fragment.end(), part.getValue());
        }
    }

    /** Notes that a range is empty, and adds those of its parts to a list that were not. */
    private void makeEmpty(Fragment range, List<Fragment> parts) {
        Map.Entry<byte[], byte[]> part = empty.floorEntry(range.start());
        boolean joins = part != null && Arrays.compareUnsigned(part.getValue(), range.start()) >= 0;
        byte[] start = part != null && joins ? part.getKey() : range.start();
        byte[] done = range.start();
        while ((part = empty.ceilingEntry(start)) != null && Arrays.compareUnsigned(part.getKey(), range.end()) <= 0) {
            if (Arrays.compareUnsigned(done, part.getKey()) < 0) {
                parts.add(new Fragment(done, part.getKey(), range.revisions()));
            }
            done = part.getValue();
            empty.remove(part.getKey());
        }
        if (Arrays.compareUnsigned(done, range.end()) < 0) {
            parts.add(new Fragment(done, range.end(), range.revisions()));
        }
        empty.put(start, later(done, range.end()));
    }

    /** See {@link Memtable#rangeTombstones}. */
    RangeTombstones all() {
        return all;
    }

    /** The range tombstones for a flush. If nobody reads an earlier revision, the trims of a log leave a single one. */
    public FragmentSource forFlush() {
        return FragmentSource.union(List.of(all, overlapping));
    }

    /** Like {@link RangeTombstones#narrow}. */
    public void narrow(Stretch stretch, byte[] key, int length, long maxRevision) {
        RangeTombstones newest = overlapping;
        (newest.covering(key, length, maxRevision) > 0 ? newest : all).narrow(stretch, key, length, maxRevision);
    }

    private long heapBytes() {
        return keyBytes + (long) OVERHEAD_BYTES * (all.count() + overlapping.count());
    }

    /** The part of their share of the heap that the range tombstones take: 0 to about 1. */
    public double fill() {
        return (double) heapBytes() / bytesMax;
    }
}
