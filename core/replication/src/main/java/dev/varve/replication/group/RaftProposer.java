package dev.varve.replication.group;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.replication.raft.ProposalException;
import dev.varve.replication.raft.ReplicaNode;
import dev.varve.sequencer.Proposer;
import dev.varve.sequencer.SystemRows;
import dev.varve.storage.Durability;
import dev.varve.storage.PreparedWrite;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreException.Kind;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.WriteCallback;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.RecordHeader;
import dev.varve.storage.format.RevisionFrame;
import dev.varve.storage.format.SpaceClaim;
import dev.varve.storage.format.WriteParts;
import dev.varve.storage.io.Periods;
import dev.varve.storage.io.Ticker;
import dev.varve.storage.io.WaitLog;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Function;
import java.util.function.IntConsumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Proposes writes to the log in one term of this node's leadership.
 *
 * <p>Many client writes share one log entry. A lone write is proposed at once. While an entry is in flight, further
 * writes gather. They are proposed as one entry when the previous one is committed, or earlier if there are enough of
 * them to be worth a further entry. At most {@value #ENTRIES_IN_FLIGHT} entries are in flight. So entries grow with the
 * load, without an additional thread or timer.
 *
 * <p>Each of the {@linkplain WriteParts parts} of a large write is an entry of its own. The commit is proposed when all
 * of them are applied. So a write that fails before that has certainly no effect. Later writes gather behind it.
 *
 * <p>JRaft reports failures from several threads and in no order, but {@link Proposer} promises an order. So this class
 * keeps the entries in the order of the log and reports each only after all entries before it. After the first failure
 * it accepts no more writes; a new term has a new proposer. If Raft only had no room, it accepts writes again once all
 * entries have been reported.
 *
 * <p>In a sharded cluster each entry begins with a {@link RevisionFrame}. An entry takes the highest floor so far, and
 * the limit for the settled revision that held when its last write was submitted. So a finish that still gathers
 * settles nothing.
 *
 * <p>Thread-safe.
 */
public final class RaftProposer implements Proposer {

    /** One entry on the disks, one on the network, and two for the threads in between. */
    public static final int ENTRIES_IN_FLIGHT = 4;

    /**
     * While n entries are in flight, a further one needs n times this many writes, or n times
     * {@link #BYTES_BESIDE_OTHERS}. For three nodes, an entry costs as much as this many writes.
     */
    static final int WRITES_BESIDE_OTHERS = 32;

    private static final int BYTES_BESIDE_OTHERS = 32 << 10;

    /** No further write is added to an entry of this size. */
    private static final int ENTRY_BYTES_MAX = 512 << 10;

    private static final int ENTRY_WRITES_MAX = 4096;

    private final Function<WriteBatch, FrameEncoder> encoder;
    private final Admission admission;
    private final Log log;
    private final Ticker ticker;
    private final Watch watch;
    private final IntConsumer charge;
    private final WaitLog waits = new WaitLog();
    private final AtomicLong floor = new AtomicLong();
    private volatile LongSupplier oldestPrepare = () -> RevisionFrame.SETTLES_ALL;
    private final ReentrantLock lock = new ReentrantLock();

    @GuardedBy("lock")
    private final Deque<Write> gathered = new ArrayDeque<>();

    @GuardedBy("lock")
    private long gatheredBytes;

    /** Entries that have not been reported, in the order of the log. */
    @GuardedBy("lock")
    private final Deque<Entry> entries = new ArrayDeque<>();

    /** The number of entries that have not ended. */
    @GuardedBy("lock")
    private int inFlight;

    /** The failure for new writes, or null if writes are accepted. */
    @GuardedBy("lock")
    private @Nullable StoreException closed;

    /** Whether writes are accepted again once all entries have been reported. */
    @GuardedBy("lock")
    private boolean reopens;

    /**
     * True once an entry has been applied since writes are accepted. Until then only one entry is in flight at a time.
     * Otherwise Raft could reject an entry for lack of room and accept the next one, whose writes were decided on the
     * basis of the rejected ones. Raft lacks room when a node becomes leader with many entries still to apply.
     */
    @GuardedBy("lock")
    private boolean hasRoom;

    /** True while a thread reports outcomes. */
    @GuardedBy("lock")
    private boolean reporting;

    /** The Raft log; see {@link ReplicaNode#propose}, bound to the term. */
    @FunctionalInterface
    public interface Log {
        void propose(List<ByteBuffer> writes, ReplicaNode.EntryCallback callback);
    }

    /** Observes how long entries take. Must not block. */
    public interface Watch {

        /** An entry was proposed. */
        void proposed();

        /** A proposed entry was applied or has failed, after the given time. */
        void ended(long nanos);
    }

    /** Decides whether writes can be accepted now. Must not block. */
    public interface Admission {

        /** Called when this node starts to propose. The log may have entries of a former leader. */
        default void started() {}

        /**
         * Admits a write that is about to be proposed.
         *
         * @param logBytes the size of the write in the log
         * @throws StoreException if the write cannot be accepted now
         */
        void admit(WriteBatch batch, int logBytes);

        /** Releases the log space of admitted writes that have ended, with or without success. */
        void ended(long logBytes);

        /** See {@link Proposer#reserve}. */
        default void reserve(SpaceClaim claim, long logBytes) {}

        /** See {@link Proposer#release}. */
        default void release(long logBytes) {}

        /** See {@link Proposer#othersLackSpace}. */
        default boolean lacksSpace() {
            return false;
        }
    }

    private static final class Write {
        private static final ByteBuffer PROPOSED = ByteBuffer.allocate(0);

        private final WriteCallback callback;
        private final int logBytes;

        /** The number of its client writes. Its callback gets the revision of the last one. */
        private final int revisions;

        /** The frames of the write, or of its commit. */
        private ByteBuffer frames;

        /** Null for a write of one record, and once the commit is proposed. */
        private @Nullable WriteParts parts;

        private int proposedParts;

        /** The limit for the settled revision after this write. */
        private long settledLimit;

        /** Whether this is a raise to a floor. */
        private boolean stopsAtFloor;

        /** Creates a write without frames. */
        Write(WriteCallback callback) {
            this(ByteBuffer.allocate(0), null, 0, callback);
        }

        Write(ByteBuffer frames, @Nullable WriteParts parts, int revisions, WriteCallback callback) {
            this.revisions = revisions;
            this.frames = frames;
            this.parts = parts;
            this.callback = callback;
            this.logBytes = (frames.hasRemaining() ? RecordHeader.BYTES + frames.limit() : 0)
                    + (parts == null ? 0 : parts.logBytes());
        }

        WriteCallback callback() {
            return callback;
        }

        /** Returns the size of the write in the log if it had an entry of its own. */
        int logBytes() {
            return logBytes;
        }

        /** Returns whether this has no frames, and so takes no revision of its own. */
        boolean isRaise() {
            return logBytes == 0;
        }

        ByteBuffer frames() {
            return frames;
        }

        /** Returns the frames for the last time. The entry of the log has a copy, and they can be large. */
        ByteBuffer takeFrames() {
            ByteBuffer taken = frames;
            frames = PROPOSED;
            parts = null;
            return taken;
        }
    }

    /**
     * Creates the proposer for one term.
     *
     * @param encoder checks and encodes a write: {@link dev.varve.storage.StoreWriter#encode}
     * @param charge gets the size in the log of each admitted write: {@link WriteThrottle#charge}
     */
    public RaftProposer(
            Function<WriteBatch, FrameEncoder> encoder,
            Admission admission,
            Log log,
            Ticker ticker,
            Watch watch,
            IntConsumer charge) {
        this.encoder = encoder;
        this.admission = admission;
        this.log = log;
        this.ticker = ticker;
        this.watch = watch;
        this.charge = charge;
        admission.started();
    }

    @Override
    public PreparedWrite prepare(
            WriteBatch batch, @Nullable SystemRows rows, Durability durability, WriteCallback callback) {
        FrameEncoder frames = batch.isEmpty() ? new FrameEncoder(0) : encoder.apply(batch);
        if (rows != null) {
            rows.addTo(frames);
        }
        WriteParts parts = frames.parts();
        Write write = new Write((parts == null ? frames : parts.commit()).payload(), parts, frames.writes(), callback);
        return () -> {
            // Checked only now: a repetition that was answered before gets its answer even if there is no space.
            try {
                admission.admit(batch, write.logBytes());
            } catch (StoreException e) {
                callback.completed(-1, e);
                return;
            }
            charge.accept(write.logBytes());
            submit(write);
        };
    }

    @Override
    public FrameEncoder encode(WriteBatch batch) {
        return encoder.apply(batch);
    }

    @Override
    public void reserve(SpaceClaim claim, long bytes) {
        admission.reserve(claim, bytes);
    }

    @Override
    public void release(long bytes) {
        admission.release(bytes);
    }

    @Override
    public void exceed(long newFloor) {
        if (newFloor > floor.get()) {
            floor.accumulateAndGet(newFloor, Math::max);
        }
    }

    @Override
    public void settleUpTo(LongSupplier prepare) {
        oldestPrepare = prepare;
    }

    @Override
    public PreparedWrite raise(long newFloor, WriteCallback callback) {
        return () -> {
            exceed(newFloor);
            Write raise = new Write(callback);
            raise.stopsAtFloor = newFloor > 0;
            submit(raise);
        };
    }

    private void submit(Write write) {
        write.settledLimit = oldestPrepare.getAsLong();
        StoreException refusal;
        lock.lock();
        try {
            refusal = closed;
            if (refusal == null) {
                gathered.add(write);
                gatheredBytes += write.frames().limit();
                propose();
            }
        } finally {
            lock.unlock();
        }
        if (refusal != null) {
            admission.ended(write.logBytes());
            write.callback().completed(-1, refusal);
        }
    }

    /**
     * Proposes the gathered writes if there is room. Holds the lock, so that entries are proposed in the order of the
     * writes.
     */
    @GuardedBy("lock")
    private void propose() {
        while (isWorthAnEntry()) {
            Entry entry = new Entry();
            Write first = gathered.getFirst();
            WriteParts parts = first.parts;
            List<ByteBuffer> frames = parts != null && first.proposedParts < parts.count()
                    ? List.of(parts.part(first.proposedParts++))
                    : takeWrites(entry);
            entries.add(entry);
            inFlight++;
            watch.proposed();
            log.propose(frames, entry);
        }
    }

    /** Moves the first gathered writes into an entry, and returns their frames. A commit stays alone. */
    @GuardedBy("lock")
    private List<ByteBuffer> takeWrites(Entry entry) {
        long bytes = 0;
        Write next;
        do {
            next = gathered.remove();
            bytes += next.frames().limit();
            entry.writes.add(next);
        } while (!gathered.isEmpty()
                && next.parts == null
                && gathered.peek().parts == null
                && entry.writes.size() < ENTRY_WRITES_MAX
                && bytes + gathered.peek().frames().limit() <= ENTRY_BYTES_MAX);
        gatheredBytes -= bytes;
        List<ByteBuffer> frames = new ArrayList<>(entry.writes.size());
        for (int i = 0; i < entry.writes.size(); i++) {
            if (!entry.writes.get(i).isRaise()) {
                frames.add(entry.writes.get(i).takeFrames());
            }
        }
        return frames;
    }

    @GuardedBy("lock")
    private boolean isWorthAnEntry() {
        Write first = gathered.peek();
        if (first == null || inFlight >= (hasRoom ? ENTRIES_IN_FLIGHT : 1)) {
            return false;
        } else if (first.parts != null) {
            return first.proposedParts < first.parts.count() || inFlight == 0;
        }
        return gathered.size() >= inFlight * WRITES_BESIDE_OTHERS
                || gatheredBytes >= (long) inFlight * BYTES_BESIDE_OTHERS;
    }

    /** Writes that share a log entry. The lock guards the outcome until it is reported. */
    private final class Entry implements ReplicaNode.EntryCallback {

        private final List<Write> writes = new ArrayList<>();
        private final long begin = ticker.nanos();
        private boolean ended;
        private long firstRevision;
        private @Nullable StoreException failure;

        @Override
        public long floor() {
            return floor.get();
        }

        @Override
        public boolean followsClock() {
            for (int i = 0; i < writes.size(); i++) {
                if (!writes.get(i).stopsAtFloor) {
                    return true;
                }
            }
            return writes.isEmpty();
        }

        @Override
        public long settledLimit() {
            return writes.isEmpty() ? RevisionFrame.SETTLES_NOTHING : writes.getLast().settledLimit;
        }

        @Override
        public void applied(long revision) {
            end(this, revision, null);
        }

        @Override
        public void failed(ProposalException cause) {
            end(this, 0, cause);
        }

        void report() {
            admission.ended(writes.stream().mapToLong(Write::logBytes).sum());
            long revision = firstRevision - 1;
            for (int i = 0; i < writes.size(); i++) {
                revision += writes.get(i).revisions;
                writes.get(i).callback().completed(failure == null ? revision : -1, failure);
            }
        }
    }

    private static StoreException failure(ProposalException cause) {
        return switch (cause.outcome()) {
            case UNKNOWN ->
                new StoreException(
                        Kind.OUTCOME_UNKNOWN,
                        "the leader changed while the write was in flight: " + cause.getMessage(),
                        cause);
            case NOT_LEADER, OVERLOADED ->
                new StoreException(Kind.NO_LEADER, "Raft did not accept the write: " + cause.getMessage(), cause);
        };
    }

    private void end(Entry entry, long firstRevision, @Nullable ProposalException cause) {
        StoreException failure = cause == null ? null : failure(cause);
        long now = ticker.nanos();
        watch.ended(now - entry.begin);
        waits.add(entry.begin, now);
        lock.lock();
        try {
            entry.ended = true;
            entry.firstRevision = firstRevision;
            entry.failure = failure;
            inFlight--;
            hasRoom |= cause == null;
            if (cause != null) {
                boolean passes = cause.outcome() == ProposalException.Outcome.OVERLOADED;
                reopens = passes && (closed == null || reopens);
                if (closed == null) {
                    closed =
                            new StoreException(Kind.NO_LEADER, "an earlier write failed; nothing was written", failure);
                }
            }
            if (closed == null) {
                propose();
            } else {
                giveUpGathered(closed);
            }
            if (reporting) {
                return;
            }
            reporting = true;
        } finally {
            lock.unlock();
        }
        report();
    }

    /**
     * Accepts no more writes, and fails those that have gathered.
     *
     * @param told run once the outcomes of all writes have been reported
     */
    void close(Runnable told) {
        lock.lock();
        try {
            if (closed == null) {
                closed = new StoreException(Kind.NO_LEADER, "this node is giving up leadership; nothing was written");
            }
            reopens = false;
            gathered.add(new Write((revision, failure) -> told.run()));
            giveUpGathered(closed);
            if (reporting) {
                return;
            }
            reporting = true;
        } finally {
            lock.unlock();
        }
        report();
    }

    /** Fails the gathered writes, which Raft never received. They are reported after the proposed entries. */
    @GuardedBy("lock")
    private void giveUpGathered(StoreException reason) {
        if (!gathered.isEmpty()) {
            Entry never = new Entry();
            never.writes.addAll(gathered);
            never.ended = true;
            never.failure = reason;
            gathered.clear();
            gatheredBytes = 0;
            entries.add(never);
        }
    }

    /**
     * Reports the entries that have ended, in order. Once all are reported, accepts writes again if the failure was
     * temporary.
     */
    private void report() {
        while (true) {
            Entry next;
            lock.lock();
            try {
                next = entries.peek();
                if (next == null || !next.ended) {
                    reporting = false;
                    if (next == null && reopens) {
                        reopens = false;
                        hasRoom = false;
                        closed = null;
                    }
                    return;
                }
                entries.remove();
            } finally {
                lock.unlock();
            }
            next.report();
        }
    }

    /** Returns when entries were in flight, within a period. */
    Periods waits(long fromNanos, long toNanos) {
        Periods open;
        lock.lock();
        try {
            Entry oldest = entries.peek();
            open = oldest == null ? Periods.NONE : Periods.of(oldest.begin, toNanos);
        } finally {
            lock.unlock();
        }
        return waits.during(fromNanos, toNanos).or(open.and(Periods.of(fromNanos, toNanos)));
    }

    @Override
    public boolean othersLackSpace() {
        return admission.lacksSpace();
    }
}
