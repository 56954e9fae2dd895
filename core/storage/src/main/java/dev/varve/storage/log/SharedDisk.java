package dev.varve.storage.log;

import dev.varve.storage.io.BufferPool;
import java.util.ArrayList;
import java.util.List;
import java.util.function.IntSupplier;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Divides the free space of a disk among the stores of a node. The root alone needs no division: see {@link DiskShare}.
 *
 * <ol>
 * <li>Tables and collection get their space once for the node, since its stores take turns at that work.
 * <li>Each store <em>claims</em> the part of its reserve for deletes that its own segments do not have yet. The root
 * has a further reserve for its own rows. No store allocates what another one claims.
 * <li>The rest is <em>common</em>. A store may allocate all of it, but promises others only an equal part.
 * </ol>
 *
 * <p>While nothing is common, a store's growth is taken off its claim. So a store that goes on deleting uses up its
 * own reserve, and no other. If the claims exceed the free space, all are cut in proportion.
 *
 * <p>The file system measures the free space, so files that a parent and its child share count once. Thread-safe.
 */
public final class SharedDisk {

    /** A cluster takes no puts below 16 MiB of log, so the root can write 24 MiB after the shards have stopped. */
    private static final long ROOT_BYTES_MAX = 32 << 20;

    /** All reserves for deletes together take at most this fraction of the disk, and so does the root's. */
    private static final int RESERVE_PARTS = 16;

    /**
     * A store's segments are sized as if its part of the disk were so many times smaller. Each store has two segments
     * that are allocated and not yet full. All of these then take at most a 32nd of the disk.
     */
    private static final int SEGMENT_DIVISOR = 8;

    private static final int LOG_BUFFER_BYTES = 256 << 10;

    private final BufferPool logBuffers = new BufferPool(LOG_BUFFER_BYTES);
    private final BufferPool valueBuffers = new BufferPool(ValueSegments.BUFFER_BYTES);

    /** Guarded by this. */
    private final List<Seat> seats = new ArrayList<>();

    private volatile boolean shared;

    /** The last division; null while the disk is not shared. */
    private volatile @Nullable Division last;

    /**
     * A store's limits on a shared disk.
     *
     * @param workBytes space that all logs leave for tables and collection
     * @param deleteBytes the reserve for deletes of each store
     * @param largestBytes largest usual size of a segment
     * @param ownBytes the store's claim
     * @param commonBytes the free space that no store claims
     * @param stores the number of stores, with the root
     * @param diskBytes the space that all stores could have
     */
    record Division(
            long workBytes,
            long deleteBytes,
            int largestBytes,
            long ownBytes,
            long commonBytes,
            int stores,
            long diskBytes) {

        /** Returns how much the store can allocate. */
        long roomBytes() {
            return ownBytes + commonBytes;
        }

        /** Returns how much it can allocate even if all others take their parts. */
        long partBytes() {
            return ownBytes + commonBytes / stores;
        }
    }

    /** The place of one open store on the disk. */
    public final class Seat {

        private final boolean root;

        /** Guarded by the disk, like the following fields. */
        private IntSupplier remainingBytes = () -> 0;

        private LongSupplier allocatedBytes = () -> 0;
        private long storedBytes;
        private long collectedBytes;

        /** The store's size when the disk last had common space; negative until the store is measured. */
        private long usedBeforeBytes = -1;

        private Seat(boolean root) {
            this.root = root;
        }

        boolean isRoot() {
            return root;
        }

        boolean isShared() {
            return shared;
        }

        /** Returns the last division that any store has asked for, or null if the disk is not shared. */
        @Nullable
        Division last() {
            return last;
        }

        BufferPool logBuffers() {
            return logBuffers;
        }

        /** Returns the buffers for writing value segments. */
        public BufferPool valueBuffers() {
            return valueBuffers;
        }

        /**
         * Connects the store's log. Neither supplier may take a lock.
         *
         * @param remaining returns how many more bytes fit in the last segment
         * @param allocated returns the space for log that is certain
         */
        void watch(IntSupplier remaining, LongSupplier allocated) {
            synchronized (SharedDisk.this) {
                remainingBytes = remaining;
                allocatedBytes = allocated;
            }
        }

        /** Reports the size of the store's segments. */
        void stores(long bytes) {
            synchronized (SharedDisk.this) {
                storedBytes = bytes;
                usedBeforeBytes = usedBeforeBytes < 0 || !shared ? usedBytes() : usedBeforeBytes;
            }
        }

        /** Reports the store's {@link DiskShare#collectedBytes()}. */
        void collects(long bytes) {
            synchronized (SharedDisk.this) {
                collectedBytes = bytes;
            }
        }

        /** See {@link SharedDisk#commonBytes} for the parameters. */
        Division divide(long freeBytes, long totalBytes, int segmentBytes) {
            return SharedDisk.this.divide(this, freeBytes, totalBytes, segmentBytes);
        }

        private long usedBytes() {
            return Math.max(0, storedBytes - remainingBytes.getAsInt());
        }

        private long lackingBytes(long deleteBytes, long rootBytes) {
            return Math.max(0, deleteBytes + (root ? rootBytes : 0) - allocatedBytes.getAsLong());
        }

        /** Gives up the store's claim. */
        public void leave() {
            synchronized (SharedDisk.this) {
                seats.remove(this);
                seatsChanged();
            }
        }
    }

    /** Adds a store. */
    public synchronized Seat join(boolean root) {
        Seat seat = new Seat(root);
        seats.add(seat);
        seatsChanged();
        return seat;
    }

    private void seatsChanged() {
        shared = seats.stream().anyMatch(seat -> !seat.root);
        if (!shared) {
            last = null;
        }
    }

    /**
     * Returns the free space that no store claims.
     *
     * @param freeBytes free space of the disk
     * @param totalBytes size of the disk, or 0 if it is unknown
     * @param segmentBytes largest usual size of a segment
     */
    public long commonBytes(long freeBytes, long totalBytes, int segmentBytes) {
        return divide(null, freeBytes, totalBytes, segmentBytes).commonBytes;
    }

    private synchronized Division divide(@Nullable Seat own, long freeBytes, long totalBytes, int segmentBytes) {
        long diskBytes = freeBytes;
        long collectedBytes = 0;
        boolean hasRoot = false;
        for (Seat seat : seats) {
            diskBytes += seat.storedBytes;
            collectedBytes = Math.max(collectedBytes, seat.collectedBytes);
            hasRoot |= seat.root;
        }
        if (totalBytes > 0) { // The sum has linked files several times.
            diskBytes = Math.min(diskBytes, totalBytes);
        }
        int stores = seats.size() + (hasRoot ? 0 : 1); // The root is closed while it is being replaced.
        DiskShare whole = new DiskShare(0, diskBytes, segmentBytes, collectedBytes, null);
        DiskShare part = new DiskShare(0, diskBytes / stores, segmentBytes);
        long deleteBytes = part.deleteBytes();
        long rootBytes = Math.min(ROOT_BYTES_MAX, diskBytes / RESERVE_PARTS);
        long spareBytes = Math.max(0, freeBytes - whole.workBytes());

        long claimed = hasRoot ? 0 : deleteBytes + rootBytes;
        long lacking = claimed;
        for (Seat seat : seats) {
            lacking += seat.lackingBytes(deleteBytes, rootBytes);
        }
        long ownBytes = 0;
        for (Seat seat : seats) {
            long used = seat.usedBytes();
            if (spareBytes > lacking && seat.usedBeforeBytes >= 0) {
                seat.usedBeforeBytes = used;
            }
            long grown = Math.max(0, used - Math.max(0, seat.usedBeforeBytes));
            long claim = Math.max(0, seat.lackingBytes(deleteBytes, rootBytes) - grown);
            claimed += claim;
            ownBytes = seat.equals(own) ? claim : ownBytes;
        }
        Division division = new Division(
                whole.workBytes(),
                deleteBytes,
                new DiskShare(0, diskBytes / stores / SEGMENT_DIVISOR, segmentBytes).largest(),
                claimed <= spareBytes ? ownBytes : ownBytes * spareBytes / claimed,
                Math.max(0, spareBytes - claimed),
                stores,
                diskBytes);
        last = shared ? division : null;
        return division;
    }
}
