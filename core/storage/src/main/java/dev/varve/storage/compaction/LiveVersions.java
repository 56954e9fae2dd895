package dev.varve.storage.compaction;

import dev.varve.storage.index.FragmentCursor;
import dev.varve.storage.index.FragmentSource;
import dev.varve.storage.index.RangeTombstones;
import java.io.IOException;
import java.util.Arrays;

/**
 * Decides which entries are live, for entries that arrive in index order. These are live:
 *
 * <ul>
 * <li>entries that are not visible yet, or that belong to the kept history;
 * <li>for each registered revision the newest entry of a key that it sees, unless it sees a range tombstone that hides
 * the entry.
 * </ul>
 *
 * <p>Decides the same for range tombstones. Not thread-safe.
 */
public final class LiveVersions {

    private final long visible;
    private final long historyFrom;
    private final long[] registered;
    private final FragmentSource ranges;
    private final FragmentCursor cover;
    private final Depths depths;
    private byte[] lastKey = new byte[64];
    private int lastKeyLength;
    private long lastRevision;
    private boolean first = true;

    /** True if the newest reader does not see the last entry. */
    private boolean old;

    /** Index of the next lower registered revision that has no version of the current key yet. */
    private int next;

    /** Tells where a key may have versions older than those in the merge. */
    @FunctionalInterface
    public interface Depths {
        /** False only if there is certainly no older version of the key. */
        boolean mayHold(byte[] key, int keyLength);

        /**
         * False only if there is certainly no older version of any key in a range.
         *
         * @param start first index key
         * @param end end of the range, exclusive
         */
        default boolean mayHoldWithin(byte[] start, byte[] end) {
            return true;
        }
    }

    /**
     * @param visible a revision that was visible before {@code registered} was determined, so that nobody can register
     *     an older one any more
     * @param registered the registered revisions and the visible one, ascending; at least one
     * @param ranges the range tombstones of the merged tables
     * @param depths tells where older versions may be that a tombstone must still hide
     */
    public LiveVersions(long visible, long[] registered, FragmentSource ranges, Depths depths) {
        this(visible, visible, registered, ranges, depths);
    }

    /** @param historyFrom a registered revision, not above {@code visible}, from which every revision stays readable */
    public LiveVersions(long visible, long historyFrom, long[] registered, FragmentSource ranges, Depths depths) {
        this.visible = visible;
        this.historyFrom = historyFrom;
        this.registered = registered;
        this.ranges = ranges;
        this.cover = ranges.cursor();
        this.depths = depths;
    }

    /** The registered revisions and the visible one, ascending. */
    long[] registered() {
        return registered;
    }

    /** All entries of later revisions must stay. */
    long historyFrom() {
        return historyFrom;
    }

    /** A cursor over the range tombstones of the merged tables, which follows the entries. */
    FragmentCursor cover() {
        return cover;
    }

    private void remember(byte[] key, int keyLength) {
        if (lastKey.length < keyLength) {
            lastKey = new byte[2 * keyLength];
        }
        System.arraycopy(key, 0, lastKey, 0, keyLength);
        lastKeyLength = keyLength;
    }

    /** True if the entry must be kept. */
    public boolean keep(byte[] key, int keyLength, long revision, boolean tombstone) throws IOException {
        if (first || !Arrays.equals(lastKey, 0, lastKeyLength, key, 0, keyLength)) {
            first = false;
            remember(key, keyLength);
            next = registered.length - 1;
        } else if (revision == lastRevision) {
            return false; // One write changed the key twice, or the entry is in two sources. The first one counts.
        }
        lastRevision = revision;
        boolean needed = revision > historyFrom;
        old = revision <= visible;
        while (next >= 0 && revision <= registered[next]) {
            boolean seen = cover.covering(key, keyLength, registered[next]) <= revision;
            needed |= seen;
            old &= !seen || next < registered.length - 1;
            next--;
        }
        boolean hidesNothing = tombstone && revision <= historyFrom && next < 0 && !depths.mayHold(key, keyLength);
        return needed && !hidesNothing;
    }

    /** True if the last entry is needed only by readers of older revisions. Meaningful only if the entry is kept. */
    public boolean isOld() {
        return old;
    }

    /** The range tombstones that must be kept. */
    public FragmentSource rangeTombstones() {
        return rangeTombstones(ranges);
    }

    /**
     * The range tombstones among {@code some} that must be kept, for a merge that does not write all of its sources'
     * range tombstones.
     */
    public FragmentSource rangeTombstones(FragmentSource some) {
        return some.select(this::needed);
    }

    private long[] needed(RangeTombstones.Fragment fragment) {
        long[] kept = new long[fragment.revisions().length];
        int n = 0;
        int unserved = registered.length - 1;
        for (long revision : fragment.revisions()) {
            boolean needed = revision > historyFrom;
            while (unserved >= 0 && revision <= registered[unserved]) {
                needed = true;
                unserved--;
            }
            boolean hidesNothing =
                    revision <= historyFrom && unserved < 0 && !depths.mayHoldWithin(fragment.start(), fragment.end());
            if (needed && !hidesNothing) {
                kept[n++] = revision;
            }
        }
        return Arrays.copyOf(kept, n);
    }
}
