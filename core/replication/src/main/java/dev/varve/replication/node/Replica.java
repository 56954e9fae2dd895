package dev.varve.replication.node;

import dev.varve.replication.group.GroupWaits;
import dev.varve.replication.members.ClusterView;
import dev.varve.replication.repair.ReplicaDigests;
import dev.varve.sequencer.Command;
import dev.varve.sequencer.Consistency;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.OverdueKeys;
import dev.varve.sequencer.SequencerStats;
import dev.varve.sequencer.collections.StoredCounts;
import dev.varve.sequencer.operations.Times;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.storage.Durability;
import dev.varve.storage.Snapshot;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoredKeys;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/**
 * One store with its Raft group, or a store without a cluster. Reads use the {@link #store} once it is
 * {@linkplain #isCurrent current}. Writes go through {@link #submit}. Thread-safe.
 */
public interface Replica {

    /** Returns the store for reads. */
    Store store();

    /**
     * Submits a command, whichever node decides it. Never blocks. Commands of one thread that name a common key take
     * effect in the order of their submission, as long as the leader stays the same.
     *
     * @param deadlineNanos the time, on the ticker, by which a leader must have received the command; otherwise the
     *     command fails as {@link StoreException.Kind#NO_LEADER}, and nothing was written
     * @param callback receives the outcome once, perhaps before this call returns; must not block
     */
    void submit(Command command, Durability durability, long deadlineNanos, Consumer<Outcome> callback);

    /** Returns whether the store is new enough already, so that no other node must be asked. */
    boolean isCurrent(Consistency consistency);

    /**
     * Waits until the store is new enough.
     *
     * @param callback receives null once it is, or why it was not before the deadline; must not block
     */
    void awaitCurrent(Consistency consistency, long deadlineNanos, Consumer<@Nullable StoreException> callback);

    /** Returns the time that linearizable reads have spent in their rounds, summed over all reads so far. */
    default long roundNanos() {
        return 0;
    }

    /**
     * Returns the keys that the store has now. A reader checks this <em>after</em> it has read.
     *
     * @throws StoreException if the row with the descriptor cannot be read
     */
    default Descriptor descriptor() {
        return Descriptor.UNSHARDED;
    }

    /** Returns what hides overdue keys in the store. */
    OverdueKeys overdue();

    /** Returns the counts for ranks in the store. */
    StoredCounts counts();

    /**
     * Waits until the store says that the deadlines have passed which are due now by the leader's clock.
     *
     * @param callback receives null once it does, or why it did not before the deadline; must not block
     */
    void awaitTime(long deadlineNanos, Consumer<@Nullable StoreException> callback);

    /**
     * Returns the {@link dev.varve.storage.format.ClusterLevel} whose formats may be written, as far as this node has
     * applied its log. It rises by itself.
     */
    default int level() {
        return store().state().clusterLevel();
    }

    /**
     * Returns the time of this node now, in microseconds since 1970, with which deadlines are compared. It is cluster
     * time and not the wall clock, so it may be behind. On a node that does not lead it may go back a little.
     */
    default long timeMicros() {
        return store().state().log().clock().micros();
    }

    /** Returns the time of this node by both of its clocks. */
    Times times();

    /** Returns the cluster time of the last write in the last checkpoint, in microseconds since 1970. */
    default long checkpointMicros() {
        return store().state().lastCheckpoint().timeMicros();
    }

    /**
     * Returns the keys of a snapshot of the store. In a cluster, an entry that is damaged here comes from another
     * replica, which blocks for some seconds at most. The read fails as {@code CORRUPTION} if none answers, and as
     * {@code SNAPSHOT_EXPIRED} if the entry has changed there since the snapshot.
     */
    StoredKeys keys(Snapshot snapshot);

    /** Receives the result of a comparison, or why there is none. Must not block. */
    interface Comparing {
        void compared(@Nullable ReplicaDigests digests, @Nullable StoreException trouble);
    }

    /** Compares the contents of all replicas at one revision. Never blocks. */
    void compare(Comparing callback);

    /** Returns the result of the last comparison; null if there was none. */
    @Nullable
    ReplicaDigests lastCompared();

    /**
     * Waits until the store has reached a revision, whichever node leads.
     *
     * @param callback receives null once it has, or why it had not before the deadline; must not block
     */
    void awaitRevision(long revision, long deadlineNanos, Consumer<@Nullable StoreException> callback);

    /**
     * Counts the other nodes that have applied a revision. Never blocks.
     *
     * @param callback receives the count once it is at least {@code wanted}, else at the deadline; must not block
     */
    default void countApplied(Tenant tenant, long revision, int wanted, long deadlineNanos, IntConsumer callback) {
        callback.accept(0);
    }

    /** Returns how many log entries this node is behind, as far as it knows; -1 for a standalone store. */
    long lag();

    /** Returns whether this is a replica of a shard that a merge has retired. It keeps its files, but has no keys. */
    default boolean isRetired() {
        return false;
    }

    /** Returns how durable an answered write is, given the requested durability. Never less than requested. */
    Durability durability(Durability asked);

    /** Returns the statistics of this node's sequencer. */
    SequencerStats sequencerStats();

    /** Returns the {@link SequencerStats#bytesInFlight} of all sequencers of this node, which share that memory. */
    default long nodeBytesInFlight() {
        return sequencerStats().bytesInFlight();
    }

    /** Returns the transfers of checkpoints. The fetched bytes are those of the whole node. */
    default ClusterView.CatchUp catchUp() {
        return ClusterView.CatchUp.NONE;
    }

    /** Returns the nodes that have recently fetched several checkpoints from this replica. */
    default List<ClusterView.RepeatedCopy> repeatedCopies() {
        return List.of();
    }

    /** Returns how long this replica has delayed writers as their leader, because other replicas were behind. */
    default long replicaDelayNanos() {
        return 0;
    }

    /** Returns when this node waited for others within a period, on the ticker; null for a standalone store. */
    default @Nullable GroupWaits groupWaits(long fromNanos, long toNanos) {
        return null;
    }
}
