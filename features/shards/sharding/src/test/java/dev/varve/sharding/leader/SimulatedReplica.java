package dev.varve.sharding.leader;

import dev.varve.sequencer.Command;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.Proposer;
import dev.varve.sequencer.SequencerLimits;
import dev.varve.sequencer.SequencerMemory;
import dev.varve.sequencer.SystemRows;
import dev.varve.sequencer.WriteSequencer;
import dev.varve.sequencer.shards.DecisionRow;
import dev.varve.sequencer.shards.Slice;
import dev.varve.sequencer.sharing.ThreadShare;
import dev.varve.sharding.leader.SimulatedGroup.LogEntry;
import dev.varve.sharding.leader.SimulatedShards.Bug;
import dev.varve.storage.Durability;
import dev.varve.storage.PreparedWrite;
import dev.varve.storage.StoreException;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.WriteCallback;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.SpaceClaim;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * One member of a {@link SimulatedGroup}, with a real sequencer. A deposed leader goes on deciding for a while. Then
 * its writes in flight get an unknown outcome, and only later is its sequencer suspended.
 */
final class SimulatedReplica implements ShardLeader.Group {

    final SimulatedStore store;
    final WriteSequencer sequencer;
    final ShardLeader leader;
    final SimulatedShards.Node node;

    /** Whether the sequencer is resumed. */
    boolean decides;

    long reservedBytes;

    private final SimulatedGroup group;
    private final SimulatedShards cluster;

    /** The term in which Raft on this node believes that it leads, or 0. */
    private long leadingTerm;

    /** The term of the last epoch. */
    private long lastTerm;

    private boolean follows = true;
    private TermLog log = new TermLog();

    SimulatedReplica(SimulatedGroup group) {
        this.group = group;
        this.cluster = group.cluster;
        this.store = new SimulatedStore(group);
        SequencerMemory memory =
                cluster.memory == null ? new SequencerMemory(store, SequencerLimits.defaults()) : cluster.memory;
        this.sequencer = new WriteSequencer(store, log, cluster::soon, memory);
        sequencer.suspend(notLeading());
        this.node = cluster.new Node();
        LockBudgets budgets = cluster.lockBudgets.computeIfAbsent(memory, LockBudgets::new);
        this.leader = ShardLeader.of(sequencer, group.id, node, this, new ThreadShare(2), budgets);
        equip();
    }

    /** Gives the leader the pages of merges. */
    void equip() {
        if (cluster.mergeHost != null) {
            leader.mergeThrough(cluster.mergeHost);
        }
    }

    static StoreException notLeading() {
        return new StoreException(StoreException.Kind.NO_LEADER, "this node is not the leader");
    }

    boolean isFollower() {
        return follows;
    }

    void lead(long term) {
        follows = false;
        leadingTerm = term;
        lastTerm = term;
        store.catchUp();
        log = new TermLog();
        decides = true;
        sequencer.resume(log, term);
    }

    /** Some of the writes in flight are in the log of the next leader. */
    void depose() {
        TermLog former = log;
        former.inFlight.stream()
                .limit(cluster.random.nextInt(former.inFlight.size() + 1))
                .forEach(write -> group.commit(write.entry));
        cluster.after(lag(), () -> {
            leadingTerm = 0;
            former.failAll();
            cluster.after(lag(), () -> {
                suspend();
                follows = true;
            });
        });
    }

    private double lag() {
        return cluster.random.nextDouble(cluster.random.nextInt(8) == 0 ? 1500 : 50);
    }

    private void suspend() {
        decides = false;
        sequencer.suspend(notLeading());
    }

    /** Begins a transfer of leadership that fails. The term goes on when the writes in flight have ended. */
    void failTransfer() {
        if (decides) {
            suspend();
            log.isClosed = true;
            resumeWhenIdle(log);
        }
    }

    private void resumeWhenIdle(TermLog former) {
        long term = group.term;
        cluster.after(cluster.random.nextDouble(20), () -> {
            if (group.leader != this || group.term != term) {
                return;
            } else if (former.inFlight.isEmpty()) {
                lead(term);
            } else {
                resumeWhenIdle(former);
            }
        });
    }

    /** Decides a command as {@code LeaderSequencer} does: an answer without a write needs a ReadIndex round. */
    void decide(Command command, long deadlineNanos, Consumer<Outcome> callback) {
        long term = leadingTerm;
        sequencer.submit(command, Durability.MAJORITY, deadlineNanos, outcome -> {
            if (outcome instanceof Outcome.Failed
                    || (outcome instanceof Outcome.Committed done && done.revision() > 0)) {
                callback.accept(outcome);
            } else {
                readIndex(succeeded -> callback.accept(
                        succeeded && term != 0 && term == leadingTerm ? outcome : new Outcome.Failed(notLeading())));
            }
        });
    }

    @Override
    public boolean isSharded() {
        return store.descriptor().isSharded();
    }

    @Override
    public long term() {
        return cluster.bug == Bug.DEPOSED_PARTICIPANT_CONFIRMS ? lastTerm : leadingTerm;
    }

    /** A deposed leader learns of the next term, and then asks that leader. */
    @Override
    public void readIndex(Consumer<Boolean> succeeded) {
        cluster.soon(() -> {
            boolean hasLeader = group.leader != null;
            if (hasLeader) {
                leadingTerm = group.leader == this ? leadingTerm : 0;
                store.catchUp();
            }
            cluster.soon(() -> succeeded.accept(hasLeader));
        });
    }

    @Override
    public void handOver(StoreException reason) {
        cluster.soon(group::elect);
    }

    private record InFlight(LogEntry entry, WriteCallback callback) {}

    /** The log of one epoch. */
    private final class TermLog implements Proposer {
        final Deque<InFlight> inFlight = new ArrayDeque<>();
        boolean isClosed;
        private long floor;
        private LongSupplier oldestPrepare = () -> Long.MAX_VALUE;

        @Override
        public FrameEncoder encode(WriteBatch batch) {
            return SimulatedShards.ENCODER.apply(batch);
        }

        @Override
        public PreparedWrite prepare(
                WriteBatch batch, @Nullable SystemRows rows, Durability durability, WriteCallback callback) {
            FrameEncoder frames = batch.isEmpty() ? new FrameEncoder(0) : encode(batch);
            if (rows != null) {
                rows.addTo(frames);
            }
            return () -> submit(frames.payload(), callback);
        }

        @Override
        public PreparedWrite raise(long least, WriteCallback callback) {
            return () -> {
                exceed(least);
                submit(ByteBuffer.allocate(0), callback);
            };
        }

        @Override
        public void exceed(long least) {
            floor = Math.max(floor, least);
        }

        @Override
        public void settleUpTo(LongSupplier prepare) {
            oldestPrepare = cluster.bug == Bug.SETTLED_REVISION_PASSES_A_PREPARE ? oldestPrepare : prepare;
        }

        @Override
        public void reserve(SpaceClaim claim, long bytes) {
            if (group.isFull && claim == SpaceClaim.DATA) {
                throw new StoreException(StoreException.Kind.DISK_FULL, "the disk of shard " + group.id + " is full");
            }
            reservedBytes += bytes;
        }

        @Override
        public void release(long bytes) {
            reservedBytes -= bytes;
        }

        private void submit(ByteBuffer frames, WriteCallback callback) {
            if (isClosed) {
                callback.completed(-1, notLeading());
                return;
            }
            if ((cluster.bug == Bug.DECISION_HAS_NO_FLOOR && isDecision(frames))
                    || (cluster.bug == Bug.FINISH_HAS_NO_FLOOR && isFinish(frames))) {
                floor = 0;
            }
            long last = inFlight.isEmpty()
                    ? store.revision()
                    : inFlight.getLast().entry.revision();
            long revision = Math.max(Math.max(last, floor) + 1, store.clusterMicros() + group.revisionSkew);
            inFlight.add(new InFlight(new LogEntry(revision, frames, oldestPrepare.getAsLong()), callback));
            cluster.soon(this::commitNext);
            if (group.leader == SimulatedReplica.this && isDecision(frames) && cluster.strikes()) {
                cluster.after(0, group::upset);
            }
        }

        private void commitNext() {
            if (group.leader == SimulatedReplica.this && !inFlight.isEmpty()) {
                InFlight write = inFlight.remove();
                group.commit(write.entry);
                store.catchUp();
                write.callback.completed(write.entry.revision(), null);
            }
        }

        void failAll() {
            isClosed = true;
            while (!inFlight.isEmpty()) {
                InFlight write = inFlight.remove();
                boolean lies =
                        cluster.bug == Bug.HOME_ABORTS_AFTER_AN_UNKNOWN_OUTCOME && isDecision(write.entry.frames());
                write.callback.completed(
                        -1,
                        lies
                                ? notLeading()
                                : new StoreException(StoreException.Kind.OUTCOME_UNKNOWN, "the leader has changed"));
            }
        }
    }

    private static boolean isDecision(ByteBuffer frames) {
        boolean[] found = {false};
        Slice.forEach(
                frames,
                frame -> found[0] |= frame.kind() == FrameKind.PUT
                        && frame.keyspace() == Frames.SYSTEM
                        && frame.key()[0] == DecisionRow.KIND);
        return found[0];
    }

    private static boolean isFinish(ByteBuffer frames) {
        boolean[] found = {false};
        Slice.forEach(frames, frame -> found[0] |= frame.kind() == FrameKind.COMMIT_REVISION);
        return found[0];
    }
}
