package dev.varve.replication.node;

import dev.varve.replication.group.GroupRequests;
import dev.varve.replication.raft.Transfers;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.sequencer.SystemRows;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.storage.StoreException;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** The replica of one Raft group on a node of a cluster: of a shard, or of the root. Thread-safe. */
public interface ShardReplica extends Replica {

    /** Returns the id of the shard; 0 for the root. */
    int shard();

    /** Returns the transport that handles the calls for this replica, and calls the same group on other nodes. */
    RaftTransport transport();

    /** Returns the writes and reads of the group. */
    GroupRequests requests();

    /** Returns what {@link HostedGroups#follow} has added to this replica. */
    HostedGroups.Follower follower();

    @Override
    default Descriptor descriptor() {
        return follower().descriptor();
    }

    /** Returns the name of the node that leads the group; null if it is unknown. */
    @Nullable
    String leader();

    /** Returns the term in which this replica leads; 0 if it does not lead. */
    long leadingTerm();

    /**
     * Lets the group catch up with a level that another group has already. Never blocks.
     *
     * @param callback receives null once the group has this level or a higher one, or why it does not; must not block
     */
    void requireLevel(int level, long deadlineNanos, Consumer<@Nullable StoreException> callback);

    /**
     * Returns whether reads should go to this replica. They should not while it is being fetched, is no member, knows
     * no leader, lacks its users or a gap, or is about to be deleted.
     */
    boolean isServing();

    /** Returns false while the replica may have yet to apply the gap of a recovery, or of a start. */
    boolean knowsGaps();

    /**
     * Delays the deletion of this replica for a read that cannot go on in another one.
     *
     * @return what ends the hold, or null if the replica is about to be deleted
     */
    @Nullable
    Runnable tryHold();

    /** Returns the revision that a node's root must have before a client sees what is visible here now. */
    long usersRevision();

    /** Returns whether this node's root has {@link #usersRevision}. A read checks this after it has read. */
    boolean hasUsers();

    /**
     * Writes rows of the system that no command reads, past the sequencer. They commit only in the given term.
     *
     * @param callback receives null once they are applied, or why they are not. An unknown outcome ends the term
     */
    void writeRows(long term, SystemRows rows, Consumer<@Nullable StoreException> callback);

    /** Flushes the store. Never blocks. The callback receives null, or why that failed. */
    void flush(Consumer<@Nullable StoreException> callback);

    /**
     * Begins to transfer leadership. If the successor does not take over within an election timeout, this replica
     * continues to lead. May wait for the lock of the Raft node, and for up to 250 ms.
     *
     * @param node the successor; null for the most up-to-date one
     * @param reason completes "because", in the log and in the event
     * @return why the transfer cannot begin, or null
     */
    @Nullable
    StoreException transferLeadership(@Nullable String node, String reason);

    /** Like the other method, for an administrator's request. */
    default @Nullable StoreException transferLeadership(@Nullable String node) {
        return transferLeadership(node, Transfers.REQUESTED);
    }

    /**
     * Changes the voters of a shard by one joint consensus, and removes its learners. Only the leader can do this. A
     * leader that is not among the wanted voters hands over instead. May wait for the lock of the Raft node.
     *
     * @param expected the ids of the present voters
     * @param wanted the ids of the new voters. Those that are no voters yet should have fetched a checkpoint
     * @param callback receives null once the wanted voters are committed, also if they were before. A failure of kind
     *     {@code INVALID_ARGUMENT} means that the order is invalid, or that the voters are other ones. After any other
     *     failure the order may be repeated, on the node that leads then
     */
    void changeMembers(List<String> expected, List<String> wanted, Consumer<@Nullable StoreException> callback);
}
