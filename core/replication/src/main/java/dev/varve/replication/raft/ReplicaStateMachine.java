package dev.varve.replication.raft;

import com.alipay.sofa.jraft.Closure;
import com.alipay.sofa.jraft.Iterator;
import com.alipay.sofa.jraft.Status;
import com.alipay.sofa.jraft.core.StateMachineAdapter;
import com.alipay.sofa.jraft.entity.LeaderChangeContext;
import com.alipay.sofa.jraft.entity.LogId;
import com.alipay.sofa.jraft.entity.RaftOutter.SnapshotMeta;
import com.alipay.sofa.jraft.error.RaftError;
import com.alipay.sofa.jraft.error.RaftException;
import com.alipay.sofa.jraft.storage.snapshot.SnapshotReader;
import com.alipay.sofa.jraft.storage.snapshot.SnapshotWriter;
import dev.varve.storage.Store;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.RevisionFrame;
import dev.varve.storage.format.SplitMark;
import dev.varve.storage.io.IoErrors;
import dev.varve.storage.log.Log;
import dev.varve.storage.log.LogEntry;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/**
 * Applies committed entries. Called by JRaft on one thread.
 *
 * <p>JRaft may commit an entry through two followers before the leader's own disk has it. The entry is applied only
 * when this node's disk has it, too. So a checkpoint never contains entries that the local log might lose, and no table
 * points to missing data.
 */
public final class ReplicaStateMachine extends StateMachineAdapter {

    private static final Logger logger = LoggerFactory.getLogger(ReplicaStateMachine.class);

    private final Store store;
    private final StateMachine state;
    private final Log log;
    private final VarveLogStorage storage;
    private final LogMembers members;
    private final KnownLeader leader;
    private final Listener listener;

    /** The size of the applied entries that the listener does not know yet. */
    private long unreportedBytes;

    private volatile boolean waitsForSpace;

    /** Receives changes of the node's role in the group. Called on the state machine's thread. */
    public interface Listener {

        /** The node leads in this term, and has applied all entries of earlier terms. */
        void leading(long term);

        /** The node no longer leads. */
        void following();

        /** Another node leads. */
        void leader(String node);

        /** A committed entry is applied next. */
        void applies(LogEntry entry);

        /** Entries with this many bytes were applied. */
        void applied(long bytes);

        /** The store is halted at a split. Links the child; after a failure for lack of space it is called again. */
        void split() throws IOException;

        /** The node has failed and must be reopened. */
        void failed(Throwable cause);
    }

    /** A closure that receives the revisions of its writes. */
    public interface Proposal extends Closure {

        /** The writes were applied, the first one with this revision. {@link #run} follows. */
        void applied(long index, long firstRevision);
    }

    /**
     * @param storage the adapter to the log of the store
     * @param members receives the members in the checkpoint
     * @param leader receives the leader if that is another node
     */
    ReplicaStateMachine(
            Store store, VarveLogStorage storage, LogMembers members, KnownLeader leader, Listener listener) {
        this.store = store;
        this.state = store.state();
        this.log = state.log();
        this.storage = storage;
        this.members = members;
        this.leader = leader;
        this.listener = listener;
    }

    @Override
    public void onApply(Iterator committed) {
        try {
            for (; committed.hasNext(); committed.next()) {
                long index = committed.getIndex();
                storage.awaitDurable(index, committed.getTerm());
                applyThrough(index - 1);
                int writes;
                StandIn standIn = StandIn.in(committed.getData());
                if (standIn != null) {
                    try (LargeEntries.Data large =
                            storage.loadCommitted(new LogId(index, committed.getTerm()), standIn)) {
                        writes = apply(index, committed.getTerm(), large.data());
                    }
                } else {
                    writes = apply(index, committed.getTerm(), committed.getData());
                }
                if (committed.done() instanceof Proposal proposal) {
                    proposal.applied(index, state.visibleRevision() + 1 - writes);
                }
                if (committed.done() != null) {
                    committed.done().run(Status.OK());
                }
                passSplit();
            }
            // The bytes may cause a checkpoint, which is not possible within a large write.
            long bytes = state.isWithinWrite() ? 0 : unreportedBytes;
            unreportedBytes -= bytes;
            listener.applied(bytes);
        } catch (IOException e) {
            throw new ApplyException(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new ApplyException(e);
        }
    }

    /** Applies an entry with client writes, and returns their number. */
    private int apply(long index, long term, ByteBuffer data) throws IOException {
        LogEntry entry = RaftEntries.writes(index, term, state.visibleRevision() + 1, data);
        listener.applies(entry);
        long position = storage.position(index);
        if (SplitMark.isIn(entry.payload())) {
            onceThereIsSpace(() -> state.apply(entry, position));
        } else {
            state.apply(entry, position);
        }
        state.publish();
        unreportedBytes += entry.payload().limit();
        return count(entry.payload());
    }

    /** Adds an entry to the figures of the store, and returns the number of its writes. */
    private int count(ByteBuffer frames) {
        int writes = 0;
        long changes = 0;
        int from = RevisionFrame.begins(frames) ? (int) Frames.length(frames, 0) : 0; // A raise is no use of the store.
        for (int at = from; at < frames.limit(); at += (int) Frames.length(frames, at)) {
            writes += Frames.isFirst(frames, at) ? 1 : 0;
            changes++;
        }
        store.writer().countApplied(writes, changes, frames.limit() - from - changes * Frames.HEADER_BYTES);
        return writes;
    }

    /** Waits until the child is linked, if the last applied entry is a split. */
    private void passSplit() throws IOException {
        if (state.pendingSplit() != null) {
            onceThereIsSpace(listener::split);
        }
    }

    /** Returns whether a split waits for disk space. No entry is applied meanwhile. */
    boolean waitsForSpace() {
        return waitsForSpace;
    }

    /** A step that can be repeated. */
    private interface Step {
        void run() throws IOException;
    }

    private void onceThereIsSpace(Step step) throws IOException {
        for (boolean logged = false; ; logged = true) {
            try {
                step.run();
                waitsForSpace = false;
                return;
            } catch (IOException e) {
                if (!IoErrors.isDiskFull(e)) {
                    throw e;
                }
                if (!logged) {
                    logger.warn("the disk is full; the next entry is applied when there is space: {}", e.getMessage());
                }
                waitsForSpace = true;
                storage.awaitSpace(e);
            }
        }
    }

    /** Applies the entries that JRaft does not pass to a state machine: its own, without client writes. */
    private void applyThrough(long index) throws IOException {
        passSplit(); // The store may have been opened at a split.
        for (long next = state.appliedIndex() + 1; next <= index; next++) {
            LogEntry entry = log.entry(next);
            if (entry == null) {
                throw new IOException("entry " + next + " is committed but not in the log");
            }
            listener.applies(entry);
            state.apply(entry, storage.position(next));
            state.publish();
        }
    }

    @Override
    public void onSnapshotSave(SnapshotWriter writer, Closure done) {
        long index = writer.getCurrentMeta().getLastIncludedIndex();
        try {
            storage.awaitDurable(index, writer.getCurrentMeta().getLastIncludedTerm());
            applyThrough(index);
            if (state.isWithinWrite()) {
                done.run(new Status(RaftError.EAGAIN, "a large write is being committed; try again"));
                return;
            }
            state.flush();
            if (state.lastCheckpoint().appliedIndex() < index) {
                throw new IllegalStateException("the checkpoint at "
                        + state.lastCheckpoint().appliedIndex() + " does not cover entry " + index);
            }
            done.run(Status.OK());
        } catch (IOException e) {
            logger.error("cannot write a checkpoint at entry {}", index, e);
            // JRaft stops the node for EIO. A full disk is no reason for that: the next checkpoint may find space.
            RaftError error = IoErrors.isDiskFull(e) ? RaftError.EAGAIN : RaftError.EIO;
            done.run(new Status(error, "cannot write a checkpoint: %s", e.getMessage()));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            done.run(new Status(RaftError.EINTR, "interrupted"));
        }
    }

    /** Loads nothing, since the store was opened at its last checkpoint. */
    @Override
    public boolean onSnapshotLoad(SnapshotReader reader) {
        SnapshotMeta meta = reader.load();
        members.add(meta.getLastIncludedIndex(), Configurations.of(meta));
        return meta.getLastIncludedIndex() <= state.appliedIndex();
    }

    @Override
    public void onLeaderStart(long term) {
        listener.leading(term);
    }

    @Override
    public void onLeaderStop(Status status) {
        logger.atLevel(isOrderly(status) ? Level.INFO : Level.WARN)
                .log(
                        "this node stops leading{}, because {}",
                        state.shard() == 0 ? "" : " shard " + state.shard(),
                        whyStopped(status));
        listener.following();
        leader.set(null);
    }

    private static boolean isOrderly(Status status) {
        return Set.of(RaftError.ETRANSFERLEADERSHIP, RaftError.ESHUTDOWN, RaftError.ELEADERREMOVED)
                .contains(status.getRaftError());
    }

    /** Returns the cause for which a leader has stepped down. */
    static String whyStopped(Status status) {
        return switch (status.getRaftError()) {
            case ETRANSFERLEADERSHIP -> "it transfers leadership";
            case ESHUTDOWN -> "its replica stops";
            case ELEADERREMOVED -> "it is no longer a voter";
            case ERAFTTIMEDOUT -> "a majority of the voters has not answered in time";
            case EHIGHERTERMREQUEST, EHIGHERTERMRESPONSE, ENEWLEADER -> "another node has begun an election";
            case EBADNODE -> "its replica has failed";
            default -> "JRaft says: " + status.getErrorMsg();
        };
    }

    @Override
    public void onStartFollowing(LeaderChangeContext context) {
        String node = context.getLeaderId().getIp();
        leader.set(node);
        listener.leader(node);
    }

    @Override
    public void onStopFollowing(LeaderChangeContext context) {
        if (context.getStatus().getRaftError() == RaftError.EVOTEFORCANDIDATE) {
            leader.votedLate();
        } else {
            leader.set(null);
        }
    }

    @Override
    public void onError(RaftException error) {
        logger.error("the node has failed: {}", error.getStatus());
        listener.following();
        listener.failed(error);
    }

    @Override
    public void onShutdown() {
        listener.following();
    }

    /** Committed entries could not be applied. JRaft then stops the node. */
    private static final class ApplyException extends RuntimeException {

        private static final long serialVersionUID = 1L;

        ApplyException(Throwable cause) {
            super("committed entries cannot be applied: " + cause.getMessage(), cause);
        }
    }
}
