package dev.varve.storage.versions;

import dev.varve.storage.io.Ticker;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;

/**
 * Keeps the revisions readable at which chunked strings were edited. The log has only the changed chunks, so a reader
 * of changes takes the whole value from a snapshot of that past revision.
 *
 * <p>Flushes and merges keep every version from the oldest kept edit on. Each replica keeps an edit for a short time
 * without being asked, so a reader may come from any node. A reader that is behind {@linkplain #hold holds} its
 * position. A store without such edits keeps nothing. Thread-safe.
 */
public final class EditHistory {

    /** An edit stays for this time, and so does a hold. */
    private static final long KEPT_NANOS = TimeUnit.SECONDS.toNanos(10);

    /** An edit that nobody holds goes when this much log follows it. */
    private static final long USUAL_BYTES = 64L << 20;

    /** Any edit goes when this much log follows it. */
    private static final long HELD_BYTES = 1L << 30;

    /** Edits or holds within this time share one note, which limits the number of notes. */
    private static final long NOTE_NANOS = TimeUnit.SECONDS.toNanos(1);

    private static final long NOTE_BYTES = 1 << 20;

    private final Ticker ticker;
    private final SnapshotRegistry snapshots;

    /** The size of all applied writes. Only the thread that applies entries changes it. */
    private final AtomicLong logBytes = new AtomicLong();

    /** Oldest first. Guarded by this, like the following fields. */
    private final Deque<Edits> edits = new ArrayDeque<>();

    private final Deque<Hold> holds = new ArrayDeque<>();

    /** Invariant: no flush, merge or repair has dropped a version that this revision or a later one sees. */
    private long completeFrom;

    /** Consecutive edits, with the time and the size of the log at the first one. */
    private static final class Edits {
        private final long first;
        private final long nanos;
        private final long logBytes;
        private long last;

        Edits(long first, long nanos, long logBytes) {
            this.first = first;
            this.nanos = nanos;
            this.logBytes = logBytes;
        }
    }

    private record Hold(long revision, long nanos) {}

    /** @param completeFrom a revision that no entry of a table exceeds */
    public EditHistory(Ticker ticker, SnapshotRegistry snapshots, long completeFrom) {
        this.ticker = ticker;
        this.snapshots = snapshots;
        this.completeFrom = completeFrom;
    }

    /** Counts an applied record. */
    void applied(int bytes) {
        logBytes.setRelease(logBytes.getPlain() + bytes);
    }

    /** Notes an edit before it is visible. */
    synchronized void edited(long revision) {
        long now = ticker.nanos();
        Edits newest = edits.peekLast();
        if (newest == null || now - newest.nanos > NOTE_NANOS || logBytes.get() - newest.logBytes > NOTE_BYTES) {
            trim();
            newest = new Edits(revision, now, logBytes.get());
            edits.add(newest);
        }
        newest.last = revision;
    }

    /** Keeps the edits from a revision on for ten more seconds, unless they are gone already. */
    public synchronized void hold(long revision) {
        long now = ticker.nanos();
        Hold newest = holds.peekLast();
        if (newest == null || now - newest.nanos > NOTE_NANOS) {
            holds.add(new Hold(revision, now));
            trim();
        } else if (revision < newest.revision) {
            holds.removeLast();
            holds.add(new Hold(revision, newest.nanos));
        }
    }

    /** Registers a revision that has been visible. Returns false if some of its versions may be gone. */
    public synchronized boolean register(long revision) {
        return revision >= completeFrom && snapshots.registerAhead(revision, () -> revision);
    }

    /** Drops all edits if the disk is filling up. The file system is asked only while edits are kept. */
    public void look(BooleanSupplier diskIsFillingUp) {
        if (oldest() != Long.MAX_VALUE && diskIsFillingUp.getAsBoolean()) {
            synchronized (this) {
                edits.clear();
            }
        }
    }

    /** Returns the revision from which all versions are wanted, or {@link Long#MAX_VALUE}. */
    synchronized long oldest() {
        trim();
        Edits oldest = edits.peekFirst();
        if (oldest == null) {
            return Long.MAX_VALUE;
        }
        return Math.max(completeFrom, isRecent(oldest) ? oldest.first : Math.max(oldest.first, held()));
    }

    /**
     * Returns the revision from which a flush or merge must keep all versions. Earlier revisions can no longer be
     * registered.
     *
     * @param visible a revision that was visible before this call
     */
    synchronized long beginMerge(long visible) {
        giveUpBefore(Math.min(visible, oldest()));
        return Math.min(visible, completeFrom);
    }

    /** Refuses earlier revisions from now on. */
    public synchronized void giveUpBefore(long revision) {
        completeFrom = Math.max(completeFrom, revision);
    }

    private void trim() {
        while (!holds.isEmpty() && isOver(holds.getFirst().nanos)) {
            holds.removeFirst();
        }
        while (!edits.isEmpty() && !isWanted(edits.getFirst())) {
            edits.removeFirst();
        }
    }

    private boolean isOver(long noteNanos) {
        return ticker.nanos() - noteNanos > NOTE_NANOS + KEPT_NANOS;
    }

    private boolean isWanted(Edits some) {
        return isRecent(some) || (some.last >= held() && bytesAfter(some) <= HELD_BYTES);
    }

    private boolean isRecent(Edits some) {
        return !isOver(some.nanos) && bytesAfter(some) <= USUAL_BYTES;
    }

    private long bytesAfter(Edits some) {
        return logBytes.get() - some.logBytes - NOTE_BYTES;
    }

    private long held() {
        return holds.stream().mapToLong(Hold::revision).min().orElse(Long.MAX_VALUE);
    }
}
