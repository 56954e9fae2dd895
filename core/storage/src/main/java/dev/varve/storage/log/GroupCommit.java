package dev.varve.storage.log;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.RevisionFrame;
import dev.varve.storage.format.WriteParts;
import dev.varve.storage.io.OwnedThread;
import dev.varve.storage.memory.Allocator;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.LockSupport;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Lets many writers share one fsync of the log (group commit), on a node that is not part of a Raft group.
 *
 * <p>A writer encodes its changes without a lock, and appends them under a short lock. Its write then belongs to the
 * pending <em>group</em>. A group is committed as a whole, in this order: it is written, fsynced if one of its writes
 * requires it, applied, and answered. While one group is being committed, the next one gathers. So groups grow with the
 * load (DeWitt et al., "Implementation techniques for main memory database systems", 1984, section 5.2).
 *
 * <p>These threads commit:
 *
 * <ul>
 * <li>The syncer thread commits writes that need an fsync. If instead the first waiting writer that gets the lock did
 *     the fsync for all, no large groups would form: waiting writers wake one by one, and each would fsync for the few
 *     writes that arrived meanwhile.
 * <li>A blocking writer commits by itself if no commit is running and no write is pending before its own. With a single
 *     client this saves two thread switches. A virtual thread never does this, since it would block its carrier during
 *     the fsync.
 * <li>Writes that need no fsync are committed by their writer, since handing over a system call of a microsecond costs
 *     more than making it. The forcer thread fsyncs them in the background before many gather. So an fsync that is
 *     needed anyway, at the end of a segment or before a flush, has little to write.
 * </ul>
 *
 * <p>Thread-safe. After a failure every write fails.
 */
public final class GroupCommit implements AutoCloseable {

    private static final Logger logger = LoggerFactory.getLogger(GroupCommit.class);

    /**
     * How often a writer checks whether the previous commit is over. This takes some microseconds, as long as a commit
     * without an fsync.
     */
    private static final int SPINS = 1000;

    private final Log log;
    private final Sink sink;
    private final long maxPendingBytes;
    private final ReentrantLock commitLock;
    private final ReentrantLock appendLock;
    private final Condition drained;
    private final OwnedThread syncer;
    private final OwnedThread forcer;

    /** The group that gathers writes. */
    @GuardedBy("appendLock")
    private Group pending = new Group();

    /** Committed groups whose completions have not all been called, in the order of the log. */
    @GuardedBy("commitLock")
    private final Queue<Group> unreported = new ArrayDeque<>();

    /** Number of writes in {@link #pending}. Written under the append lock; the syncer reads it before it parks. */
    private volatile int pendingWrites;

    private volatile boolean parked;
    private volatile boolean forceDue;
    private volatile boolean closed;

    /** Applies committed writes. */
    @FunctionalInterface
    public interface Sink {
        /**
         * Receives the writes of a committed group, which are as durable as they require. Called in the order of the
         * log, by one thread at a time.
         */
        void committed(List<Write> writes) throws IOException;
    }

    /** A client write that is being committed. */
    public static final class Write {

        private final FrameEncoder frames;
        private final @Nullable WriteParts parts;
        private final FrameEncoder lastRecord;
        private final boolean force;
        private final @Nullable Completion completion;
        private long position;
        private long index;
        private long revision;
        private long timeMicros;
        private long partsMicros;

        /**
         * @param frames its changes; the caller must no longer modify them
         * @param force true if the write must be on the device before it is answered
         * @param completion called when the write has ended, or null
         */
        public Write(FrameEncoder frames, boolean force, @Nullable Completion completion) {
            this(frames, null, force, completion);
        }

        /** @param stamp begins the record that takes the revision; null for none */
        public Write(
                FrameEncoder frames, @Nullable RevisionFrame stamp, boolean force, @Nullable Completion completion) {
            this.frames = frames;
            this.parts = frames.parts();
            FrameEncoder last = parts == null ? frames : parts.commit();
            this.lastRecord = stamp == null ? last : last.behind(stamp);
            this.force = force;
            this.completion = completion;
        }

        void placed(long position, long index, long revision, long timeMicros) {
            this.position = position;
            this.index = index;
            this.revision = revision;
            this.timeMicros = timeMicros;
        }

        void partsPlaced(long timeMicros) {
            this.partsMicros = timeMicros;
        }

        /** Returns the parts that directly precede the write's record, in the same segment; null if it has none. */
        public @Nullable WriteParts parts() {
            return parts;
        }

        /** Returns the cluster time of the parts. */
        public long partsMicros() {
            return partsMicros;
        }

        /** Returns the frames of the record that takes the revision. */
        public FrameEncoder lastRecord() {
            return lastRecord;
        }

        /** True if no thread waits for the write, and a completion is called instead. */
        public boolean submitted() {
            return completion != null;
        }

        /** Returns the changes. */
        public FrameEncoder frames() {
            return frames;
        }

        /** Returns the {@link LogPosition} of the record. */
        public long position() {
            return position;
        }

        /** Returns the index of the entry. */
        public long index() {
            return index;
        }

        /** Returns the first revision of the record. */
        public long revision() {
            return revision;
        }

        /** Returns its last revision, which is higher if the record has several client writes. */
        public long lastRevision() {
            return revision + Math.max(0, lastRecord.writes() - 1);
        }

        /** Returns the cluster time at which the write was logged. */
        public long timeMicros() {
            return timeMicros;
        }
    }

    /** Receives the outcome of a write, once. */
    @FunctionalInterface
    public interface Completion {
        /**
         * The write was applied, or failed: see {@link #commit} for the kinds of failure. Called by the committing
         * thread, in the order of the log. It may {@link #commit} writes of its own. It must not wait for a submitted
         * write, nor close the log.
         */
        void completed(long revision, @Nullable IOException failure);
    }

    /** Writes that are committed together. */
    private static final class Group {
        private final List<Write> writes = new ArrayList<>();

        /** Completed with the reason of the failure, or with null. */
        private final CompletableFuture<@Nullable IOException> done = new CompletableFuture<>();

        private boolean force;

        /** The size of the largest record. */
        private long largestBytes;

        /** The size of all small records. */
        private long smallBytes;
    }

    GroupCommit(Log log, Sink sink, long maxPendingBytes) {
        this.log = log;
        this.sink = sink;
        this.maxPendingBytes = maxPendingBytes;
        this.commitLock = log.commitLock();
        this.appendLock = log.appendLock();
        this.drained = appendLock.newCondition();
        this.syncer = new OwnedThread("varve-syncer", this::syncLoop);
        this.forcer = new OwnedThread("varve-forcer", this::forceLoop);
        try {
            syncer.start();
            forcer.start();
        } catch (Error e) { // The system may refuse to start a thread.
            close();
            throw e;
        }
    }

    /**
     * Appends a write, and waits until it has been committed and applied. Also waits while too many bytes are pending.
     *
     * @throws OutcomeUnknownException if the write may or may not have been written
     * @throws IOException if the write was certainly not written
     */
    public void commit(Write write) throws IOException {
        Group group;
        boolean alone;
        boolean completing = commitLock.isHeldByCurrentThread(); // No other thread can commit then.
        appendLock.lock();
        try {
            while (log.writer().pendingBytes() > maxPendingBytes && !completing) {
                drained.awaitUninterruptibly();
            }
            group = append(write);
            alone = group.writes.size() == 1;
        } finally {
            appendLock.unlock();
        }
        boolean mayForce = completing || (alone && !Thread.currentThread().isVirtual());
        if (write.force ? lockOrWakeSyncer(mayForce) : lockUnlessCommitted(group)) {
            commitAndUnlock(group);
        }
        await(group);
    }

    /**
     * Appends a write and returns. Its completion receives the outcome.
     *
     * @return false, with nothing done, if too many bytes are pending
     * @throws IOException if the write was not and will not be written; then the completion is not called
     */
    public boolean submit(Write write) throws IOException {
        appendLock.lock();
        try {
            if (!hasRoomFor(write.frames.sizeBytes())) {
                return false;
            }
            append(write);
        } finally {
            appendLock.unlock();
        }
        wakeSyncer();
        return true;
    }

    /**
     * The largest write of a group may exceed the limit, also if it is not the last one. Small writes always have a
     * quarter of the limit, so that large ones cannot keep them out.
     */
    @GuardedBy("appendLock")
    private boolean hasRoomFor(long bytes) {
        return log.writer().pendingBytes() - Math.max(0, pending.largestBytes - bytes) <= maxPendingBytes
                || (bytes < Allocator.LARGE_BYTES && pending.smallBytes < maxPendingBytes / 4);
    }

    @GuardedBy("appendLock")
    private Group append(Write write) throws IOException {
        if (closed) {
            throw new IOException("the log is closed");
        }
        log.append(write);
        Group group = pending;
        group.writes.add(write);
        group.force |= write.force;
        long bytes = write.lastRecord.sizeBytes();
        group.largestBytes = Math.max(group.largestBytes, bytes);
        group.smallBytes += bytes < Allocator.LARGE_BYTES ? bytes : 0;
        pendingWrites = group.writes.size();
        return group;
    }

    /** An action that must not run while a group is being committed. */
    @FunctionalInterface
    public interface Exclusive {
        void run() throws IOException;
    }

    /** Runs an action while no group is being committed. */
    public void exclusively(Exclusive action) throws IOException {
        commitLock.lock();
        try {
            action.run();
        } finally {
            commitLock.unlock();
        }
        if (pendingWrites > 0) {
            wakeSyncer();
        }
    }

    /** Returns the number and size of the writes that wait for their commit. */
    public PendingSize pendingSize() {
        appendLock.lock();
        try {
            return new PendingSize(pending.writes.size(), log.writer().pendingBytes());
        } finally {
            appendLock.unlock();
        }
    }

    /** The number and size of writes that wait for their commit. */
    public record PendingSize(int writes, long bytes) {}

    /** Returns true if the writer has got the commit lock. Otherwise the syncer commits its write. */
    private boolean lockOrWakeSyncer(boolean mayCommit) {
        if (mayCommit && commitLock.tryLock()) {
            return true;
        }
        wakeSyncer();
        return false;
    }

    /**
     * Takes the commit lock, or returns false if another thread commits the group first. The commit must stay outside
     * of this loop: the JVM would compile the whole write path into it, and again after each wrong guess.
     */
    private boolean lockUnlessCommitted(Group group) {
        for (int spins = 0; !group.done.isDone(); spins++) {
            if (commitLock.tryLock()) {
                return true;
            } else if (spins == SPINS) {
                commitLock.lock();
                return true;
            }
            Thread.onSpinWait();
        }
        return false;
    }

    /**
     * Commits the group unless it is already committed. The caller holds the commit lock, which this method releases.
     * Later writes need no help: each writer commits its own group or wakes the syncer.
     */
    @SuppressWarnings("GuardedBy") // The checker cannot follow a lock from one method into the next.
    private void commitAndUnlock(Group group) {
        try {
            if (!group.done.isDone()) {
                commitPending();
            }
        } finally {
            commitLock.unlock();
        }
    }

    /** Commits the pending group. */
    @GuardedBy("commitLock")
    private void commitPending() {
        Group group;
        LogWriter.Batch batch;
        Group next = new Group(); // Allocated first, so that a lack of memory changes nothing.
        appendLock.lock();
        try {
            group = pending;
            batch = log.writer().take();
            pending = next;
            pendingWrites = 0;
            drained.signalAll();
        } finally {
            appendLock.unlock();
        }
        if (group.writes.isEmpty()) {
            return;
        }
        complete(group, commit(group, batch));
    }

    /**
     * Writes and applies a group. Returns the reason of a failure, or null. A write that was written but could not be
     * applied may be found when the log is reopened.
     */
    private @Nullable IOException commit(Group group, LogWriter.Batch batch) {
        try {
            log.write(batch, group.force, group.writes);
            if (!forceDue && log.isForceDue()) {
                forceDue = true;
                forcer.wake();
            }
        } catch (IOException e) {
            return e;
        } catch (RuntimeException | Error e) {
            return log.writer().fail(e);
        }
        try {
            sink.committed(group.writes);
            return null;
        } catch (IOException | RuntimeException | Error e) {
            return log.writer().fail(e);
        }
    }

    /**
     * Calls the completions of a group. They are called in the order of the log, and never inside each other. If a
     * completion commits a group by a write of its own, the completions of that group are called after all earlier
     * ones.
     */
    @GuardedBy("commitLock")
    private void complete(Group group, @Nullable IOException failure) {
        group.done.complete(failure);
        unreported.add(group);
        if (unreported.size() > 1) {
            return;
        }
        for (Group next = group; next != null; next = unreported.peek()) {
            for (Write write : next.writes) {
                if (write.completion != null) {
                    report(write.completion, write.lastRevision(), next.done.join());
                }
            }
            unreported.remove();
        }
    }

    /** Calls a completion. If it throws, the others must still be called, and the committing thread must go on. */
    private static void report(Completion completion, long revision, @Nullable IOException failure) {
        try {
            completion.completed(revision, failure);
        } catch (RuntimeException | Error e) {
            logger.error("the callback of a write threw an exception", e);
        }
    }

    private static void await(Group group) throws IOException {
        IOException failure = group.done.join();
        if (failure != null) {
            throw failure;
        }
    }

    private void wakeSyncer() {
        if (parked) {
            syncer.wake();
        }
    }

    private void syncLoop() {
        while (true) {
            if (pendingWrites == 0) {
                if (closed) {
                    return; // Closing commits what is left.
                }
                sleep();
                continue;
            }
            commitLock.lock();
            try {
                commitPending();
            } catch (OutOfMemoryError e) {
                LockSupport.parkNanos(1_000_000); // Nothing was taken. There may be memory at the next attempt.
            } finally {
                commitLock.unlock();
            }
        }
    }

    private void sleep() {
        parked = true;
        if (pendingWrites == 0 && !closed) {
            LockSupport.park(this);
        }
        parked = false;
    }

    private void forceLoop() {
        while (!closed) {
            if (!forceDue) {
                LockSupport.park(this);
                continue;
            }
            try {
                log.force();
            } catch (IOException e) {
                return; // The log has reported this and failed. All later writes fail, too.
            }
            forceDue = false;
        }
    }

    /** Accepts no more writes, and commits the pending ones. When this returns, no commit is running. */
    @Override
    public void close() {
        log.waitNoLonger();
        appendLock.lock();
        try {
            closed = true;
        } finally {
            appendLock.unlock();
        }
        commitLock.lock(); // Also waits for a writer that is committing its own group.
        try {
            commitPending();
        } finally {
            commitLock.unlock();
        }
        syncer.wake();
        syncer.join();
        forcer.wake();
        forcer.join();
    }
}
