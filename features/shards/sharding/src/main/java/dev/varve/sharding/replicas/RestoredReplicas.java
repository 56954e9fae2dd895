package dev.varve.sharding.replicas;

import dev.varve.replication.node.NodeParts;
import dev.varve.replication.node.RootReplica;
import dev.varve.replication.transport.RaftTransport;
import java.io.IOException;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Starts the shards that were restored onto this node, if the cluster awaits them. A restored store is the only member
 * of its group, and elects itself. So it is deleted instead if its shard has run before: the node was then restored a
 * second time, and gets its replicas like a node that has lost its disk. One step runs at a time.
 */
final class RestoredReplicas {

    private static final Logger logger = LoggerFactory.getLogger(RestoredReplicas.class);
    private static final long ROUND_NANOS = TimeUnit.MINUTES.toNanos(1);
    private static final long WAIT_MILLIS = 100;
    private static final long RETRY_MILLIS = 5000;

    /** A smaller difference between the clocks is not worth a warning. */
    private static final long CLOCK_SECONDS = 10;

    private final Set<Integer> left;
    private final NodeParts node;
    private final ShardHost host;
    private final RootView root;
    private final RaftTransport transport;

    /** @param transport the work ends when it is closed */
    RestoredReplicas(List<Integer> shards, NodeParts node, ShardHost host, RootView root, RaftTransport transport) {
        this.left = new ConcurrentSkipListSet<>(shards);
        this.node = node;
        this.host = host;
        this.root = root;
        this.transport = transport;
    }

    void start() {
        continueIn(0);
    }

    private void continueIn(long millis) {
        if (!left.isEmpty()) {
            transport.scheduleOnWorker(this::awaitCatalogue, millis);
        }
    }

    /** The entry of a second round is applied after the catalogue has got all changes up to that of the first. */
    private void awaitCatalogue() {
        RootReplica replica = root.replica();
        if (!root.hasTime() || !replica.peers().known().isMember()) {
            continueIn(WAIT_MILLIS);
            return;
        }
        replica.awaitTime(node.environment().ticker().nanos() + ROUND_NANOS, failure -> {
            if (failure != null) {
                continueIn(WAIT_MILLIS);
                return;
            }
            try {
                node.blocking().execute(this::decide);
            } catch (RejectedExecutionException e) {
                continueIn(WAIT_MILLIS);
            }
        });
    }

    private void decide() {
        for (int shard : List.copyOf(left)) {
            try {
                if (!transport.isClosed() && decide(shard)) {
                    left.remove(shard);
                }
            } catch (IOException e) {
                logger.error("cannot start or delete the restored store of shard {}; trying again soon", shard, e);
            }
        }
        continueIn(RETRY_MILLIS);
    }

    /** Returns false if the catalogue cannot tell yet. */
    private boolean decide(int shard) throws IOException {
        ShardPlaces.Restored verdict = host.places().restored(shard);
        if (verdict == ShardPlaces.Restored.AWAITED) {
            node.directories().adopt(shard);
            logger.info("starting the restored replica of shard {}", shard);
            String clock = clockWarning(shard, node.environment().wallMicros() - root.micros());
            if (clock != null) {
                logger.warn("{}", clock);
            }
            host.split(shard, false);
        } else if (verdict == ShardPlaces.Restored.OUTDATED) {
            logger.warn(
                    "deleting the restored store of shard {}: the shard has run since this restore was first made. The"
                            + " node fetches its replicas from the others",
                    shard);
            node.directories().discard(shard);
        }
        return verdict != ShardPlaces.Restored.UNKNOWN;
    }

    /** Returns the warning for a machine whose wall clock is so far ahead of the cluster time, or null. */
    static @Nullable String clockWarning(int shard, long aheadMicros) {
        long seconds = TimeUnit.MICROSECONDS.toSeconds(Math.abs(aheadMicros));
        return seconds < CLOCK_SECONDS
                ? null
                : "the clock of this machine is " + seconds + " s " + (aheadMicros > 0 ? "ahead of" : "behind")
                        + " the cluster's time. The restored shard " + shard
                        + " goes by the cluster's time, but deadlines"
                        + " from --deadlines extend are off by that much. Check the clocks with 'varve doctor'";
    }
}
