package dev.varve.replication.node;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Notifies each {@link NodeHost.Listener} once of the start of each replica, and once of its end. Thread-safe. */
final class ReplicaListeners {

    private static final Logger logger = LoggerFactory.getLogger(ReplicaListeners.class);

    @GuardedBy("this")
    private final List<NodeHost.Listener> listeners = new ArrayList<>();

    @GuardedBy("this")
    private final Set<ShardReplica> running = new LinkedHashSet<>();

    synchronized void add(NodeHost.Listener listener) {
        listeners.add(listener);
        running.forEach(listener::started);
    }

    /** If a listener throws, the replica does not start. The caller then reports its end. */
    synchronized void started(ShardReplica replica) {
        running.add(replica);
        listeners.forEach(listener -> listener.started(replica));
    }

    synchronized void ended(ShardReplica replica) {
        if (!running.remove(replica)) {
            return;
        }
        for (NodeHost.Listener listener : listeners) {
            try {
                listener.ended(replica);
            } catch (RuntimeException e) { // The next replica must start all the same.
                logger.error("unexpected error after the end of the replica of shard {}", replica.shard(), e);
            }
        }
    }
}
