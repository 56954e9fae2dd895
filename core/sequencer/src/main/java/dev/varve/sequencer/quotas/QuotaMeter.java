package dev.varve.sequencer.quotas;

import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * One quota, as the requests of one node see it. The meter adds up what this node's sequencers write under the prefix.
 * A keeper, which counts the real size now and then, {@linkplain #allow allows} that sum to reach a ceiling. Beyond the
 * ceiling, writers wait. Thread-safe.
 */
public final class QuotaMeter {

    /** Commands that take items off a queue may add so much more, as {@code XREADGROUP} does for its receipts. */
    private static final long TAKERS_BYTES = 4 << 20;

    /** One write may exceed the limit by this, and by a twentieth of the limit. */
    private static final long WRITE_BYTES = 16 << 20;

    /** What happens to a write. */
    public enum Verdict {
        PASSES,
        WAITS,
        FULL,
        TOO_LARGE
    }

    /**
     * What a node has done under the prefix since its start.
     *
     * @param writtenBytes the most that its ended writes have added. Deletes do not lower it
     * @param pendingBytes the same for the writes in flight
     * @param changes the number of its ended writes, deletes included
     */
    public record Tally(
            long writtenBytes,
            long pendingBytes,
            long changes,
            long evictedKeys,
            long refusedWrites,
            long slowedWrites) {

        public static final Tally NONE = new Tally(0, 0, 0, 0, 0, 0);

        /** Returns the sum that the ceiling limits. */
        public long admittedBytes() {
            return writtenBytes + pendingBytes;
        }

        public Tally plus(Tally other) {
            return new Tally(
                    writtenBytes + other.writtenBytes,
                    pendingBytes + other.pendingBytes,
                    changes + other.changes,
                    evictedKeys + other.evictedKeys,
                    refusedWrites + other.refusedWrites,
                    slowedWrites + other.slowedWrites);
        }
    }

    private final Runnable keeper;
    private volatile Quota quota;
    private volatile @Nullable LastReads reads;

    // The monitor guards the other fields.
    private long writtenBytes;
    private long pendingBytes;
    private long changes;
    private long evictedKeys;
    private long refusedWrites;
    private long slowedWrites;
    private long usedBytes;
    private long lastingBytes;
    private long ceilingBytes;

    /** The keeper is woken when {@link #writtenBytes} reaches this. */
    private long alarmBytes;

    /** Writes that were submitted until then do not wait; null if there is no such time. */
    private @Nullable Long hurriedNanos;

    private final UnfinishedUploads uploads = new UnfinishedUploads();
    private boolean isClosed;
    private List<Runnable> waiters = new ArrayList<>();

    /** @param keeper wakes the keeper. It must be quick */
    public QuotaMeter(Quota quota, Runnable keeper) {
        this.quota = quota;
        this.keeper = keeper;
        // A quota that never refuses need not wait for its first count.
        this.ceilingBytes = quota.whenFull() == WhenFull.EVICT ? quota.maxBytes() / 20 : 0;
    }

    public Quota quota() {
        return quota;
    }

    void redefine(Quota changed) {
        quota = changed;
    }

    // ---- For requests ----

    void noteRead(byte[] key, long revision) {
        LastReads table = reads;
        if (table != null) {
            table.note(key, revision);
        }
    }

    /**
     * Judges a write. One that passes must {@link #end} or be {@linkplain #cancel cancelled}.
     *
     * @param bytes the most that it adds; 0 always passes
     * @param takes whether it only takes items, as a consumer of a queue does
     * @param retry is run once, by the keeper, if the write waits
     */
    public synchronized Verdict admit(long bytes, boolean takes, long submittedNanos, Runnable retry) {
        Verdict verdict = bytes == 0 || isClosed
                ? Verdict.PASSES
                : judge(bytes, uploads.addedBytes(submittedNanos), takes, submittedNanos);
        switch (verdict) {
            case PASSES -> pendingBytes += bytes;
            case WAITS -> {
                waiters.add(retry);
                keeper.run();
            }
            case FULL, TOO_LARGE -> refusedWrites++;
        }
        return verdict;
    }

    /** Refuses a part of a write that will add at least this much, if the whole would be refused. Charges nothing. */
    public synchronized void requireRoom(long bytes) {
        requireRoom(bytes, 0);
    }

    /**
     * Counts an unfinished upload until {@link #endUpload}, or refuses it if its value would be refused.
     *
     * @param bytes the size that the upload has reached, or has announced
     * @param replacedBytes the size of the key's present value
     */
    public synchronized void admitUpload(long generation, byte[] key, long bytes, long replacedBytes, long nowNanos) {
        long size = Math.max(bytes, uploads.remove(generation)); // Pieces may come in any order.
        long others = uploads.addedBytes(nowNanos);
        uploads.put(generation, key, size, replacedBytes, nowNanos);
        try {
            requireRoom(uploads.addedBytes(nowNanos) - others, others);
        } catch (StoreException refusal) { // The other uploads can go on in its room.
            endUpload(generation);
            throw refusal;
        }
    }

    /** Stops counting an upload, because it is discarded, or is about to be admitted as a write. */
    public synchronized void endUpload(long generation) {
        var _ = uploads.remove(generation);
    }

    /** Stops counting the uploads of keys that this node no longer leads. Their new leader counts them. */
    public synchronized void forgetUploads(KeyRange range) {
        uploads.removeAll(range);
    }

    private void requireRoom(long bytes, long uploadedBytes) {
        Verdict verdict = bytes <= 0 || isClosed ? Verdict.PASSES : judge(bytes, uploadedBytes, false, 0);
        if (verdict == Verdict.FULL || verdict == Verdict.TOO_LARGE) {
            refusedWrites++;
            throw verdict == Verdict.FULL ? QuotaExceeded.full(quota) : QuotaExceeded.partTooLarge(quota, bytes);
        }
    }

    /** @param uploadedBytes what the unfinished uploads of others add */
    private Verdict judge(long bytes, long uploadedBytes, boolean takes, long submittedNanos) {
        long used = usedBytes + (takes ? 0 : uploadedBytes); // An upload must not stop the consumers of a queue.
        Quota now = quota;
        long reserve = takes ? TAKERS_BYTES : 0;
        if (now.keptBytes(used, lastingBytes) >= (takes ? now.waitBytes() + reserve : now.maxBytes())) {
            return Verdict.FULL;
        } else if (bytes > Math.max(0, now.maxBytes() - used) + now.maxBytes() / 20 + WRITE_BYTES) {
            return Verdict.TOO_LARGE;
        }
        boolean isHurried = hurriedNanos != null && submittedNanos - hurriedNanos <= 0;
        return isHurried || writtenBytes + pendingBytes < ceilingBytes + reserve ? Verdict.PASSES : Verdict.WAITS;
    }

    /** Counts a write that has begun to wait. */
    public synchronized void slowed() {
        slowedWrites++;
    }

    /** Takes back a write that has passed, and is not made. */
    public synchronized void cancel(long bytes) {
        pendingBytes -= bytes;
    }

    /** Notes that a write is visible, or has failed. */
    public synchronized void end(long bytes) {
        pendingBytes -= bytes;
        writtenBytes += bytes;
        changes++;
        if (writtenBytes >= alarmBytes) {
            alarmBytes = Long.MAX_VALUE;
            keeper.run();
        }
    }

    // ---- For the keeper ----

    public synchronized Tally tally() {
        return new Tally(writtenBytes, pendingBytes, changes, evictedKeys, refusedWrites, slowedWrites);
    }

    public synchronized boolean hasWaiters() {
        return !waiters.isEmpty();
    }

    public synchronized void evicted(long keys) {
        evictedKeys += keys;
    }

    /**
     * Sets what writes are judged by, and lets those that wait try again if they pass or fail now.
     *
     * @param used the size of the prefix in the whole cluster, as it was last counted
     * @param lasting the part of that size without a deadline, if the quota evicts only keys with one
     * @param ceiling see {@link Tally#admittedBytes}
     * @param stepBytes the keeper is woken when so much more has been written
     */
    public void allow(long used, long lasting, long ceiling, long stepBytes) {
        boolean endsWaits;
        synchronized (this) {
            Quota now = quota;
            boolean becomesFull = now.keptBytes(usedBytes, lastingBytes) < now.maxBytes()
                    && now.keptBytes(used, lasting) >= now.maxBytes();
            usedBytes = used;
            lastingBytes = lasting;
            ceilingBytes = ceiling;
            alarmBytes = writtenBytes + stepBytes;
            endsWaits = becomesFull || writtenBytes + pendingBytes < ceiling;
        }
        if (endsWaits) {
            retryWaiters();
        }
    }

    /** Lets all writes pass that were submitted until a time. They hold keys for which an eviction waits. */
    public void hurry(long nowNanos) {
        synchronized (this) {
            hurriedNanos = nowNanos;
        }
        retryWaiters();
    }

    /** Lets the waiting writes be judged again. Those whose deadline has passed fail then. */
    public void retryWaiters() {
        List<Runnable> due;
        synchronized (this) {
            if (waiters.isEmpty()) {
                return;
            }
            due = waiters;
            waiters = new ArrayList<>();
        }
        due.forEach(Runnable::run);
    }

    /** Returns the table in which reads are noted, or null. */
    public @Nullable LastReads reads() {
        return reads;
    }

    public void noteReadsIn(@Nullable LastReads table) {
        reads = table;
    }

    /** From now on all writes pass, and no key is evicted. The writes that wait must be retried. */
    synchronized void close() {
        isClosed = true;
        reads = null;
    }

    /** Returns whether this is still the quota of the prefix. */
    public synchronized boolean isFor(Quota expected) {
        return !isClosed && quota.equals(expected);
    }
}
