package dev.varve.replication.node;

import dev.varve.commands.Command;
import dev.varve.commands.Consistency;
import dev.varve.commands.Outcome;
import dev.varve.commands.OverdueKeys;
import dev.varve.commands.Sender;
import dev.varve.commands.SequencerStats;
import dev.varve.commands.operations.Times;
import dev.varve.replication.group.GroupWaits;
import dev.varve.replication.members.ClientQuestions;
import dev.varve.replication.members.ClusterView;
import dev.varve.replication.members.MemberChange;
import dev.varve.replication.repair.ReplicaDigests;
import dev.varve.replication.scans.ScanCursors;
import dev.varve.replication.users.ServedUsers;
import dev.varve.storage.Durability;
import dev.varve.storage.Lookup;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreListener;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/**
 * A store as a server serves it: standalone, or as a node of a cluster. Reads use the {@link #store} once it is
 * {@linkplain #isCurrent current}. Writes go through {@link #submit}. Thread-safe.
 */
public interface ServedStore extends AutoCloseable {

    /** Returns the current store for reads. It may be replaced later, so callers must not keep it. */
    Store store();

    /** Registers a listener for measurements of the store, until this is closed. */
    void addListener(StoreListener listener);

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

    /** Returns what hides overdue keys in the current store. It may be replaced later, so callers must not keep it. */
    OverdueKeys overdue();

    /**
     * Waits until the store says that the deadlines have passed which are due now by the leader's clock.
     *
     * @param callback receives null once it does, or why it did not before the deadline; must not block
     */
    void awaitTime(long deadlineNanos, Consumer<@Nullable StoreException> callback);

    /**
     * Changes the members or the leader of the cluster, whichever node decides that. Never blocks.
     *
     * @param node the name of the node; null for any node, where the change allows it
     * @param sender the user who asks for it, and needs the right to administer the cluster
     * @param callback receives null once the change is made, or why it is not
     */
    void change(
            MemberChange change,
            @Nullable String node,
            Sender sender,
            long deadlineNanos,
            Consumer<@Nullable StoreException> callback);

    /** Returns the level of the data, as far as this node has applied its log. */
    default int level() {
        return store().state().clusterLevel();
    }

    /** Returns the highest {@linkplain Command#level level of a command} that does not raise the level of the data. */
    default int freeLevel() {
        return level();
    }

    /**
     * Ensures that the cluster may write the formats of a level. Call it before submitting a command that needs them.
     * Never blocks.
     *
     * @param level a {@link dev.varve.storage.format.ClusterLevel}
     * @param callback receives null once the cluster has this level or a higher one, or why it does not: some node
     *     cannot read the level, or does not answer; must not block
     */
    void requireLevel(int level, long deadlineNanos, Consumer<@Nullable StoreException> callback);

    /**
     * Returns the time of this node now, in microseconds since 1970, with which deadlines are compared. It is cluster
     * time and not the wall clock, so it may be behind. On a node that does not lead it may go back a little.
     */
    default long timeMicros() {
        return store().state().log().clock().micros();
    }

    /** Returns the time of this node by both of its clocks. */
    default Times times() {
        return new Times(timeMicros(), store().state().environment().wallMicros());
    }

    /** Returns the time on the ticker, by which deadlines are measured. */
    default long nanos() {
        return store().state().environment().ticker().nanos();
    }

    /** Returns the cluster time of the last write in the last checkpoint, in microseconds since 1970. */
    default long checkpointMicros() {
        return store().state().lastCheckpoint().timeMicros();
    }

    /**
     * Reads a key from another replica, because this node's copy is damaged. Blocks for some seconds at most.
     *
     * @param leastRevision the revision that the other replica must have reached
     * @param damage why this node's copy cannot be read
     * @return the entry with its deadline, or {@link Lookup#ABSENT}
     * @throws StoreException the damage, if no other replica answers
     */
    Lookup readElsewhere(byte[] key, long leastRevision, StoreException damage);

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
     * Transfers leadership away from this node if it leads, and returns when it follows the new leader. Returns without
     * one if none takes over within some seconds.
     */
    void stepAside();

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
    default void countApplied(long revision, int wanted, long deadlineNanos, IntConsumer callback) {
        callback.accept(0);
    }

    /** Returns the positions of unfinished scans. It may be replaced later, so callers must not keep it. */
    ScanCursors cursors();

    /** Sets who answers the other members' questions about this node's clients. */
    default void answerBy(ClientQuestions.Answerer answerer) {}

    /** Asks the other members about their clients; see {@link ClientQuestions#ask}. Never blocks. */
    default CompletableFuture<Map<String, byte[]>> askOthers(byte[] question) {
        return CompletableFuture.completedFuture(Map.of());
    }

    /** Returns the users of the store. */
    ServedUsers users();

    /** Returns how many log entries this node is behind, as far as it knows; -1 for a standalone store. */
    long lag();

    /** Returns how durable an answered write is, given the requested durability. Never less than requested. */
    Durability durability(Durability asked);

    /** Returns the leader's name and HTTP address, {@code a=127.0.0.1:8080}; null if unknown. */
    @Nullable
    String leader();

    /** Reports this node's address for clients to the other nodes. Must be called once, before clients connect. */
    void advertise(String httpAddress);

    /** Returns why requests should go to another node; null if this node is ready. */
    @Nullable
    String unready();

    /** Returns the statistics of this node's sequencer. */
    SequencerStats sequencerStats();

    /** Returns when this node waited for others within a period, on the ticker; null for a standalone store. */
    default @Nullable GroupWaits groupWaits(long fromNanos, long toNanos) {
        return null;
    }

    /** Returns the members of the cluster and their status. */
    ClusterView view();

    /** Stops the node, and closes the store. */
    @Override
    void close();
}
