package dev.varve.storage.index;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.storage.io.ScanGuard;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.NavigableSet;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Remembers where cursors have passed many deleted keys, so that later cursors can seek past them. A sorted set that
 * is trimmed after each addition has such a stretch below its lowest member, and each trim would pass it. So would each
 * scan of a client that deletes its first page, and begins again.
 *
 * <p>A stretch describes all memtables and tables as of one revision. It belongs to the memtable that gets the later
 * entries. So the next reader brings it up to date from that memtable's list of arrivals, and writers pay nothing.
 * A reader of an earlier revision finds in the same list which keys it must not skip. Thread-safe.
 */
public final class DeletedStretches {

    /** A cursor reports again each time that it has passed so many further deleted keys in a row. */
    public static final int STEP_KEYS = 32;

    private static final int STRETCHES_MAX = 16;

    /** A stretch is forgotten if the keys that were put into it take more memory. */
    private static final int PUT_BYTES_MAX = 32 << 10;

    private static final int KEY_OVERHEAD_BYTES = 64;

    /** Looking at so many arrivals takes about as long as passing one deleted key. */
    private static final int ARRIVALS_FOR_EACH_KEY = 8;

    private final Memtable memtable;
    private final Nodes nodes;

    /** The most recently used come first. Invariant: they do not overlap. */
    @GuardedBy("this")
    private final List<Stretch> stretches = new ArrayList<>();

    /** Invariant: as of the revision, only the listed keys may exist from the low to the high key, both inclusive. */
    private final class Stretch {
        final NavigableSet<byte[]> listed = new TreeSet<>(Arrays::compareUnsigned);
        byte[] low;
        byte[] high;
        long revision;

        /** The number of the memtable's entries up to the revision. */
        int arrivals;

        long deletedKeys;
        int listedBytes;

        Stretch(byte[] low, byte[] high, long revision, int arrivals) {
            this.low = low;
            this.high = high;
            this.revision = revision;
            this.arrivals = arrivals;
        }

        boolean overlaps(byte[] from, byte[] to) {
            return Arrays.compareUnsigned(low, to) <= 0 && Arrays.compareUnsigned(from, high) <= 0;
        }

        boolean isWorthAdvancing(int laterArrivals) {
            return laterArrivals - arrivals <= ARRIVALS_FOR_EACH_KEY * deletedKeys;
        }

        /** Moves to a later revision. Returns false if the stretch is not worth that. */
        boolean advance(long laterRevision, int laterArrivals) {
            if (!isWorthAdvancing(laterArrivals)) {
                return false;
            }
            for (; arrivals < laterArrivals && listedBytes <= PUT_BYTES_MAX; arrivals++) {
                int node = Nodes.address(nodes.arrival(arrivals));
                if (nodes.compareKey(node, low, low.length) >= 0 && nodes.compareKey(node, high, high.length) <= 0) {
                    byte[] key = nodes.key(node);
                    int bytes = KEY_OVERHEAD_BYTES + key.length;
                    if (nodes.entry(node, false).isTombstone()) {
                        deletedKeys++;
                        listedBytes -= listed.remove(key) ? bytes : 0;
                    } else {
                        listedBytes += listed.add(key) ? bytes : 0;
                    }
                }
            }
            revision = laterRevision;
            return listedBytes <= PUT_BYTES_MAX;
        }

        /** Takes over a stretch of the same revision that touches this one. */
        void absorb(Stretch other) {
            low = Arrays.compareUnsigned(other.low, low) < 0 ? other.low : low;
            high = Arrays.compareUnsigned(other.high, high) > 0 ? other.high : high;
            listed.addAll(other.listed);
            listedBytes += other.listedBytes;
            deletedKeys += other.deletedKeys;
        }

        byte @Nullable [] borderAfter(byte[] key, boolean ascending) {
            if (Arrays.equals(key, ascending ? high : low)) {
                return null;
            }
            byte[] next = ascending ? listed.higher(key) : listed.lower(key);
            if (ascending) {
                return next == null ? KeyStretch.behind(high) : next;
            }
            return next == null ? low : KeyStretch.behind(next);
        }

        /** Returns the border for a reader of an earlier revision. It also stops at keys that were deleted since. */
        byte @Nullable [] borderAfter(byte[] key, boolean ascending, int earlierArrivals) {
            byte[] border = borderAfter(key, ascending);
            for (int i = earlierArrivals; i < arrivals && border != null; i++) {
                int node = Nodes.address(nodes.arrival(i));
                int toKey = nodes.compareKey(node, key, key.length);
                int toBorder = nodes.compareKey(node, border, border.length);
                if ((ascending ? toKey > 0 && toBorder < 0 : toKey < 0 && toBorder >= 0)
                        && nodes.entry(node, false).isTombstone()) {
                    border = ascending ? nodes.key(node) : KeyStretch.behind(nodes.key(node));
                }
            }
            return border;
        }
    }

    DeletedStretches(Memtable memtable, Nodes nodes) {
        this.memtable = memtable;
        this.nodes = nodes;
    }

    /**
     * Notes that a cursor has passed deleted keys, and tells it how far it may skip.
     *
     * @param earlier the key of the cursor's last report, {@link #STEP_KEYS} deleted keys ago; null if a key exists
     *     since then
     * @param key the last deleted key
     * @param revision the visible revision that the cursor reads
     * @param reports the number of the cursor's reports, this one included
     * @param guard is told of the work before anything changes
     * @return the new start of an ascending range, or the new exclusive end of a descending one; null to go on
     */
    public synchronized byte @Nullable [] skip(
            byte @Nullable [] earlier, byte[] key, boolean ascending, long revision, long reports, ScanGuard guard) {
        Stretch around = stretchWith(key);
        if (earlier == null && around == null) {
            return null;
        }
        byte[] from = earlier == null ? key : earlier;
        byte[] low = ascending ? from : key;
        byte[] high = ascending ? key : from;
        int arrivals = arrivalsUpTo(revision);
        if (arrivals == 0) { // Later entries may lie in an earlier memtable.
            return null;
        } else if (around != null && around.revision > revision) {
            // Each report looks at the later arrivals again. Together they must cost less than passing the stretch.
            boolean pays = (around.arrivals - arrivals) * reports <= ARRIVALS_FOR_EACH_KEY * around.deletedKeys;
            if (!pays || !memtable.hasEachChangeAfter(revision)) {
                return null;
            }
            guard.spend((around.arrivals - arrivals) / ARRIVALS_FOR_EACH_KEY);
            return around.borderAfter(key, ascending, arrivals);
        } else if (hasNewer(low, high, revision)) {
            return null;
        }
        for (Stretch known : stretches) {
            if (known.overlaps(low, high) && known.isWorthAdvancing(arrivals)) {
                guard.spend((arrivals - known.arrivals) / ARRIVALS_FOR_EACH_KEY);
            }
        }
        Stretch joined = earlier == null ? null : new Stretch(low, high, revision, arrivals);
        for (int i = stretches.size() - 1; i >= 0; i--) {
            Stretch known = stretches.get(i);
            if (known.overlaps(low, high) && stretches.remove(i).advance(revision, arrivals)) {
                if (joined != null) {
                    known.absorb(joined);
                }
                joined = known;
            }
        }
        if (joined == null) {
            return null;
        }
        joined.deletedKeys += earlier == null ? 0 : STEP_KEYS;
        stretches.addFirst(joined);
        if (stretches.size() > STRETCHES_MAX) {
            stretches.removeLast();
        }
        return joined.borderAfter(key, ascending);
    }

    @GuardedBy("this")
    private @Nullable Stretch stretchWith(byte[] key) {
        for (Stretch known : stretches) {
            if (known.overlaps(key, key)) {
                return known;
            }
        }
        return null;
    }

    @GuardedBy("this")
    private boolean hasNewer(byte[] low, byte[] high, long revision) {
        for (Stretch known : stretches) {
            if (known.revision > revision && known.overlaps(low, high)) {
                return true;
            }
        }
        return false;
    }

    private int arrivalsUpTo(long revision) {
        int low = 0;
        int high = memtable.entries();
        while (low < high) {
            int middle = (low + high) >>> 1;
            if (nodes.revision(Nodes.address(nodes.arrival(middle))) <= revision) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        return low;
    }
}
