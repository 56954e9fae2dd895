package dev.varve.replication.raft;

import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongSupplier;

/**
 * Divides a node's memory for Raft's entries among its replicas. The limits are those of a lone replica. Replicas that
 * have lately appended or read many entries are <em>busy</em>, and get equal parts; the others need hardly any.
 * Thread-safe.
 */
public final class EntryMemory {

    /** A replica is busy when it has seen so many bytes of entries since its last look. */
    private static final long BUSY_BYTES = 128 << 10;

    /** It stays busy for so many looks. By then its messages have been answered, or have timed out. */
    static final int BUSY_LOOKS = 8;

    /** The recent entries of each idle replica take this fraction of the limit, so those of 64 take a quarter. */
    private static final int IDLE_DIVISOR = 256;

    /** A replica may always hold so many bytes of unapplied entries, so a stalled one does not stop the others. */
    private static final long UNAPPLIED_BYTES_MIN = 256 << 10;

    private final List<Part> parts = new CopyOnWriteArrayList<>();
    private final AtomicInteger busy = new AtomicInteger();

    /** Adds a replica. */
    Part join() {
        Part part = new Part();
        parts.add(part);
        return part;
    }

    /** Returns the size of the entries that all replicas hold until they are durable and applied. */
    long unappliedBytes() {
        long all = 0;
        for (Part part : parts) {
            all += part.unappliedBytes.getAsLong();
        }
        return all;
    }

    /** The part of one replica. */
    public final class Part {

        private final AtomicLong seenBytes = new AtomicLong();
        private volatile LongSupplier unappliedBytes = () -> 0;

        /** Positive while the replica is busy. Written under the monitor. */
        private volatile int busyLooks;

        /** Guarded by this. */
        private boolean closed;

        private Part() {}

        private boolean isAlone() {
            return parts.size() <= 1;
        }

        /**
         * Notes an entry that was appended, or read for a follower.
         *
         * @return the number of replicas among which the messages in flight are divided
         */
        int saw(int entryBytes) {
            if (isAlone()) {
                return 1;
            }
            if (seenBytes.addAndGet(entryBytes) >= BUSY_BYTES && busyLooks < BUSY_LOOKS) {
                setBusyLooks(BUSY_LOOKS);
            }
            return Math.max(1, busy.get() + (busyLooks > 0 ? 0 : 1));
        }

        private synchronized void setBusyLooks(int looks) {
            int next = closed ? 0 : looks;
            busy.addAndGet(Integer.signum(next) - Integer.signum(busyLooks));
            busyLooks = next;
        }

        /** Must be called twice a second. */
        synchronized void look() {
            seenBytes.set(0);
            setBusyLooks(Math.max(0, busyLooks - 1));
        }

        /** Returns the replica's part of the node's memory for {@link RecentEntries}. */
        long recentBytes(long nodeBytes) {
            if (isAlone()) {
                return nodeBytes;
            }
            return busyLooks > 0 ? nodeBytes / 4 * 3 / Math.max(1, busy.get()) : nodeBytes / IDLE_DIVISOR;
        }

        /** Sets the supplier for the size of the entries that the replica holds until they are durable and applied. */
        void countUnapplied(LongSupplier bytes) {
            unappliedBytes = bytes;
        }

        /** Returns whether such entries exceed the limit of the node, and this replica has more than a few. */
        boolean exceeds(long nodeBytes) {
            return !isAlone() && unappliedBytes.getAsLong() > UNAPPLIED_BYTES_MIN && unappliedBytes() > nodeBytes;
        }

        /** Removes the replica. */
        synchronized void close() {
            closed = true;
            setBusyLooks(0);
            parts.remove(this);
        }
    }
}
