package dev.varve.replication.members;

import dev.varve.sequencer.Sender;
import dev.varve.storage.KeyRange;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Learns what only the node that leads knows. It is called on any thread, and must be quick and not throw. */
public interface NodeObserver {

    NodeObserver NONE = new NodeObserver() {};

    /** What a new leader knows about the leader before it. */
    enum Predecessor {
        /** It asked this node to take over. */
        HANDED_OVER,
        /** It does not answer. */
        GONE,
        /** Its messages stopped, but it may be sound. */
        UNHEARD
    }

    /** A change of the members. */
    enum MemberEvent {
        JOINED_AS_VOTER,
        JOINED_AS_LEARNER,
        PROMOTED,
        REMOVED,
        /** The node was removed before it had joined. */
        WITHDRAWN
    }

    /**
     * This node has committed a change of the members.
     *
     * @param user who has asked for it; null if nobody has, or that is unknown
     */
    default void memberChanged(MemberEvent event, String node, @Nullable String user) {}

    /**
     * This node has become the leader. Called once for a term.
     *
     * @param previous the last leader that this process knew, perhaps this node; null if it knew none
     */
    default void elected(long term, @Nullable String previous, Predecessor fate) {}

    /**
     * A transfer of leadership that this node has begun has ended.
     *
     * @param shard 0 for the root
     * @param successor the node that was to lead; null if any other one would do
     * @param reason completes "because"
     * @param leader the node that leads now, perhaps this one
     */
    default void transferred(int shard, @Nullable String successor, String reason, String leader, boolean succeeded) {}

    /** A write that this node has decided is committed, and has deleted ranges of keys. */
    default void deleted(Sender sender, List<KeyRange> ranges) {}
}
