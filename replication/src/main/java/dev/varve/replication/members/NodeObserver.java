package dev.varve.replication.members;

import dev.varve.commands.Sender;
import dev.varve.storage.KeyRange;
import java.util.List;
import org.jspecify.annotations.Nullable;

/** Learns what only the node that leads knows. It is called on any thread, and must be quick and not throw. */
public interface NodeObserver {

    NodeObserver NONE = new NodeObserver() {};

    /**
     * This node has become the leader. Called once for a term.
     *
     * @param previous the last leader that this process knew, perhaps this node; null if it knew none
     * @param handedOver true if that leader asked this node to take over
     */
    default void elected(long term, @Nullable String previous, boolean handedOver) {}

    /** A write that this node has decided is committed, and has deleted ranges of keys. */
    default void deleted(Sender sender, List<KeyRange> ranges) {}
}
