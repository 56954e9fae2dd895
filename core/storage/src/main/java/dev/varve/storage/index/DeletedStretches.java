package dev.varve.storage.index;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.storage.io.ScanGuard;
import dev.varve.storage.memory.Account;
import dev.varve.storage.memory.Allocator;
import dev.varve.storage.memory.Purpose;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Remembers where cursors have passed many deleted keys, so that later cursors can seek past them. Each queue has such
 * a stretch before its first key, and so has a sorted set that is trimmed after each addition.
 *
 * <p>A stretch describes all memtables and tables. It belongs to the memtable that gets the later entries. So the next
 * reader brings all stretches up to date from that memtable's list of arrivals, and writers pay nothing. Each arrival
 * costs one search among the stretches, however many there are. A reader of an earlier revision finds in the same list
 * which keys it must not skip.
 *
 * <p>When the stretches lack memory, the shorter half is forgotten. Forgetting the least recently used one would leave
 * nothing to a client that visits too many queues in turn. Thread-safe.
 */
public final class DeletedStretches implements AutoCloseable {

    /** A cursor reports again each time that it has passed this many further deleted keys in a row. */
    public static final int STEP_KEYS = 32;

    /** Memory is charged in steps of this size. Less than one step counts among the small objects of the store. */
    private static final int CHARGED_BYTES = 64 << 10;

    /** The memory of a stretch, besides the bytes of its keys. */
    private static final int STRETCH_BYTES = 192;

    /** A stretch is forgotten if the keys that were put into it take more memory. */
    private static final int LISTED_BYTES_MAX = 32 << 10;

    private static final int KEY_OVERHEAD_BYTES = 64;

    /** Looking at this many arrivals takes about as long as passing one deleted key. */
    private static final int ARRIVALS_FOR_EACH_KEY = 8;

    private static final Comparator<byte[]> KEY_ORDER = Arrays::compareUnsigned;

    private final Memtable memtable;
    private final Nodes nodes;
    private final Memory memory;
    private final Account account;

    /** By their low keys. Invariant: they do not overlap. */
    @GuardedBy("this")
    private final NavigableMap<byte[], Stretch> stretches = new TreeMap<>(KEY_ORDER);

    /** The number of the memtable's entries that the stretches have seen. They end with a whole revision. */
    @GuardedBy("this")
    private int arrivals;

    /** The sum for all stretches. */
    @GuardedBy("this")
    private long deletedKeys;

    @GuardedBy("this")
    private long sizeBytes;

    /**
     * The memory for the stretches of a store.
     *
     * @param bytesMax returns the limit, which may change
     */
    public record Memory(Allocator allocator, LongSupplier bytesMax) {}

    /**
     * Invariant: only the listed keys may exist from the low to the high key, both inclusive. That holds from the
     * revision on, and up to the last arrival that the stretch has seen.
     */
    private final class Stretch {
        final NavigableSet<byte[]> listed = new TreeSet<>(KEY_ORDER);
        byte[] low;
        byte[] high;
        long revision;
        long deletedKeys = STEP_KEYS;
        int listedBytes;

        Stretch(byte[] low, byte[] high, long revision) {
            this.low = low;
            this.high = high;
            this.revision = revision;
        }

        long sizeBytes() {
            return (long) STRETCH_BYTES + low.length + high.length + listedBytes;
        }

        boolean contains(int node) {
            return nodes.compareKey(node, low, low.length) >= 0 && nodes.compareKey(node, high, high.length) <= 0;
        }

        /** Takes note of the next arrival within the stretch. */
        void see(int node, byte[] key) {
            if (!nodes.entry(node, false).isTombstone()) {
                listedBytes += listed.add(key) ? KEY_OVERHEAD_BYTES + key.length : 0;
            } else if (listed.remove(key)) {
                listedBytes -= KEY_OVERHEAD_BYTES + key.length;
                deletedKeys++;
                revision = Math.max(revision, nodes.revision(node));
            }
        }

        /** Takes over a stretch that overlaps this one, and has seen the same arrivals. */
        void absorb(Stretch other) {
            low = Arrays.compareUnsigned(other.low, low) < 0 ? other.low : low;
            high = Arrays.compareUnsigned(other.high, high) > 0 ? other.high : high;
            revision = Math.max(revision, other.revision);
            deletedKeys += other.deletedKeys;
            other.listed.forEach(key -> listedBytes += listed.add(key) ? KEY_OVERHEAD_BYTES + key.length : 0);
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

        /** Returns the border for a reader of an earlier revision. It also stops at keys that some arrivals delete. */
        byte @Nullable [] borderAfter(byte[] key, boolean ascending, int fromArrival, int toArrival) {
            byte[] border = borderAfter(key, ascending);
            for (int i = fromArrival; i < toArrival && border != null; i++) {
                int node = node(i);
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

    /** Creates no stretches yet for an active memtable. */
    public DeletedStretches(Memtable memtable, Memory memory) {
        this.memtable = memtable;
        this.nodes = memtable.nodes();
        this.memory = memory;
        this.account = memory.allocator().open(Purpose.OBJECT);
    }

    /** Returns whether these are the stretches of a memtable. Only a reader that holds it may call {@link #skip}. */
    public boolean belongTo(Memtable active) {
        return memtable.equals(active);
    }

    /**
     * Notes that a cursor has passed deleted keys, and tells it how far it may skip.
     *
     * @param earlier the key of the cursor's last report, {@link #STEP_KEYS} deleted keys ago; null if a key exists
     *     since then
     * @param key the last deleted key
     * @param revision the visible revision that the cursor reads
     * @param reports the number of the cursor's reports, this one included
     * @param guard is called before the work is done
     * @return the new start of an ascending range, or the new exclusive end of a descending one; null to go on
     */
    public synchronized byte @Nullable [] skip(
            byte @Nullable [] earlier, byte[] key, boolean ascending, long revision, long reports, ScanGuard guard) {
        if (earlier == null && stretchWith(key) == null) {
            return null;
        }
        int visible = arrivalsUpTo(revision);
        if (visible == 0 && !memtable.hasEachChangeAfter(revision)) { // Later ones may lie in an earlier memtable.
            return null;
        }
        catchUp(visible, guard);
        if (earlier != null && arrivals - visible <= ARRIVALS_FOR_EACH_KEY * STEP_KEYS) {
            guard.spend((arrivals - visible) / ARRIVALS_FOR_EACH_KEY);
            add(new Stretch(ascending ? earlier : key, ascending ? key : earlier, revision), visible);
        }
        Stretch around = stretchWith(key);
        if (around == null) {
            return null;
        } else if (around.revision <= revision) {
            return around.borderAfter(key, ascending);
        }
        // Each report looks at the later arrivals again. Together they must cost less than passing the stretch.
        int known = arrivalsUpTo(around.revision);
        boolean pays = (known - visible) * reports <= ARRIVALS_FOR_EACH_KEY * around.deletedKeys;
        if (!pays || !memtable.hasEachChangeAfter(revision)) {
            return null;
        }
        guard.spend((known - visible) / ARRIVALS_FOR_EACH_KEY);
        return around.borderAfter(key, ascending, visible, known);
    }

    /** Shows the stretches a number of arrivals, or forgets them if passing their keys again costs less. */
    @GuardedBy("this")
    private void catchUp(int visible, ScanGuard guard) {
        if (visible - arrivals > ARRIVALS_FOR_EACH_KEY * deletedKeys) {
            forgetAll();
        } else if (visible > arrivals) {
            guard.spend((visible - arrivals) / ARRIVALS_FOR_EACH_KEY);
        }
        for (; arrivals < visible && !stretches.isEmpty(); arrivals++) {
            int node = node(arrivals);
            byte[] key = nodes.key(node);
            Stretch around = stretchWith(key);
            if (around != null) {
                remove(around);
                around.see(node, key);
                keep(around);
            }
        }
        arrivals = Math.max(arrivals, visible);
    }

    /** Adds a stretch that has seen a number of arrivals, and joins it with those that it overlaps. */
    @GuardedBy("this")
    private void add(Stretch passed, int seenArrivals) {
        for (int i = seenArrivals; i < arrivals; i++) {
            int node = node(i);
            if (passed.contains(node)) {
                passed.see(node, nodes.key(node));
            }
        }
        Stretch joined = passed;
        for (Stretch known = lastIn(passed.low, passed.high); known != null; known = lastIn(passed.low, passed.high)) {
            remove(known);
            known.absorb(joined);
            joined = known;
        }
        keep(joined);
    }

    @GuardedBy("this")
    private @Nullable Stretch stretchWith(byte[] key) {
        return lastIn(key, key);
    }

    /** Returns the last stretch that has a key from a low to a high one, both inclusive. */
    @GuardedBy("this")
    private @Nullable Stretch lastIn(byte[] low, byte[] high) {
        Map.Entry<byte[], Stretch> floor = stretches.floorEntry(high);
        return floor != null && Arrays.compareUnsigned(low, floor.getValue().high) <= 0 ? floor.getValue() : null;
    }

    private int node(int arrival) {
        return Nodes.address(nodes.arrival(arrival));
    }

    private int arrivalsUpTo(long revision) {
        int low = 0;
        int high = memtable.entries();
        while (low < high) {
            int middle = (low + high) >>> 1;
            if (nodes.revision(node(middle)) <= revision) {
                low = middle + 1;
            } else {
                high = middle;
            }
        }
        return low;
    }

    // ---- Memory ----

    /** Stores a stretch, as far as there is memory. It must not change until it is removed. */
    @GuardedBy("this")
    private void keep(Stretch stretch) {
        if (stretch.listedBytes <= LISTED_BYTES_MAX) {
            stretches.put(stretch.low, stretch);
            deletedKeys += stretch.deletedKeys;
            sizeBytes += stretch.sizeBytes();
        }
        while (!tryCharge()) {
            List<Stretch> all = new ArrayList<>(stretches.values());
            all.sort(Comparator.comparingLong(each -> each.deletedKeys));
            all.subList(0, Math.ceilDiv(all.size(), 2)).forEach(this::remove);
        }
    }

    @GuardedBy("this")
    private void remove(Stretch stretch) {
        stretches.remove(stretch.low);
        deletedKeys -= stretch.deletedKeys;
        sizeBytes -= stretch.sizeBytes();
    }

    /** Lets the account follow the size of the stretches. Returns false if they are too large. */
    @GuardedBy("this")
    private boolean tryCharge() {
        long moreBytes = sizeBytes - sizeBytes % CHARGED_BYTES - account.heldBytes();
        account.release(Math.max(0, -moreBytes));
        return sizeBytes < CHARGED_BYTES
                || (sizeBytes <= memory.bytesMax().getAsLong() && account.tryCharge(Math.max(0, moreBytes)));
    }

    @GuardedBy("this")
    private void forgetAll() {
        stretches.clear();
        deletedKeys = 0;
        sizeBytes = 0;
        account.release(account.heldBytes());
    }

    /** Forgets the stretches if they hold memory while other work waits for some. To be called about once a second. */
    public void giveWay() {
        if (account.heldBytes() > 0 && memory.allocator().waiting() > 0) {
            synchronized (this) {
                forgetAll();
            }
        }
    }

    /** Releases the memory, without waiting for readers. Called when the memtable is no longer the active one. */
    @Override
    public void close() {
        account.close();
    }
}
