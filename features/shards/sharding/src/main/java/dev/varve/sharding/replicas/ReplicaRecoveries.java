package dev.varve.sharding.replicas;

import dev.varve.replication.node.NodeParts;
import dev.varve.replication.node.ReplicaCopy;
import dev.varve.replication.node.ReplicaLoop;
import dev.varve.replication.node.ReplicatedStore;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreException.Kind;
import dev.varve.storage.engine.NewEpoch;
import dev.varve.storage.files.StagedDirectories;
import java.io.IOException;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The part of one node in a recovery: it reports its replicas, saves copies of them, and moves them into a new epoch.
 * Each change is an order of the {@link ShardHost}, so none runs beside a create or delete. Thread-safe.
 */
public final class ReplicaRecoveries {

    private static final Logger logger = LoggerFactory.getLogger(ReplicaRecoveries.class);

    private final NodeParts node;
    private final ShardHost host;

    ReplicaRecoveries(NodeParts node, ShardHost host) {
        this.node = node;
        this.host = host;
    }

    /**
     * Saves a copy of this node's replica of a group, with its whole log, unless that copy exists. The store may be
     * open, closed or damaged. A failure is logged and returned. Waits for the disk.
     *
     * @return null if this node has no replica, or an empty one
     */
    public @Nullable ReplicaCopy saveCopy(int shard) {
        return ReplicaCopy.of(node, shard, host.lastReplica(shard), true);
    }

    /** Like {@link #saveCopy}, but only checks that the copy fits. */
    public @Nullable ReplicaCopy planCopy(int shard) {
        return ReplicaCopy.of(node, shard, host.lastReplica(shard), false);
    }

    /**
     * Saves a copy of a closed replica that is about to be deleted, if it may be from before a recovery. If that fails,
     * as on a full disk, the replica's own directory becomes the copy.
     */
    void saveIfOutdated(int shard) throws IOException {
        ReplicaCopy copy = mayPrecedeRecovery(shard) ? saveCopy(shard) : null;
        if (copy != null && copy.trouble() != null) {
            Path kept = node.directories().setAside(shard, ReplicaCopy.end(host.lastReplica(shard)));
            logger.info("kept the replica of shard {} from before its recovery by renaming it to {}", shard, kept);
        }
    }

    private boolean mayPrecedeRecovery(int shard) {
        ShardPlaces places = host.places();
        ReplicatedStore last = host.lastReplica(shard);
        // A recovery may have given up a shard that is not listed, unless its own log has retired it.
        boolean isGivenUp = !places.shards().contains(shard)
                && (last == null
                        || ShardParts.view(last).trouble() != null
                        || !ShardParts.view(last).descriptor().isRetired());
        int epoch = isGivenUp
                ? places.shards().stream().mapToInt(places::epoch).max().orElse(0)
                : places.epoch(shard);
        return last == null ? epoch > 0 : last.raft().isOutdatedBy(epoch);
    }

    /**
     * Returns this node's replica of a group for a recovery; null if it has none, or an empty or failed one. Waits for
     * the disk.
     *
     * @throws StoreException of kind {@code OVERLOADED} while the replica is being opened
     */
    public @Nullable Survivor survivor(int shard) throws IOException {
        HostedShard hosted = host.hosted(shard);
        ReplicatedStore last = host.lastReplica(shard);
        boolean cannotOpen = hosted != null && hosted.cannotOpen();
        if (hosted != null && last == null && !cannotOpen) {
            throw new StoreException(Kind.OVERLOADED, "it is starting or stopping");
        }
        if (last == null || cannotOpen) {
            return null;
        } else if (last instanceof HostedReplica outdated && outdated.hasLeftEpoch()) {
            return outdated.remains();
        } else if (last.retirement() != null || last.isClosed()) {
            throw new StoreException(Kind.OVERLOADED, "its replica is being closed or opened");
        }
        return last.raft().failure() != null
                        || last.isEmpty()
                        || last.store().state().log().lastIndex() == 0
                ? null
                : Survivor.of(last, true);
    }

    /**
     * Makes a replica the only voter of its group, in a higher epoch; see {@link NewEpoch}. Saves a copy first.
     * May be repeated. Never blocks.
     *
     * @param shard 0 for the root. The node then also closes its connections and its shards for a moment
     * @param member the member that the caller means
     * @param newMember the id that the replica gets
     * @param callback receives null once the order is durable, or why it may not be. The replica then restarts
     */
    public void recover(
            int shard, int epoch, String member, String newMember, Consumer<@Nullable StoreException> callback) {
        host.order(shard, ShardHost.RECOVER, callback, view -> {
            ReplicatedStore last = host.lastReplica(shard);
            if (last == null) {
                throw new StoreException(Kind.OVERLOADED, "node '" + host.node() + "' has not opened its replica");
            }
            recover(last, epoch, member, newMember);
        });
    }

    /** @param replica may be closed */
    private void recover(ReplicatedStore replica, int epoch, String member, String newMember) throws IOException {
        if (replica.raft().epoch() >= epoch) {
            return;
        } else if (!replica.store().nodeId().equals(member) || !replica.raft().isOutdatedBy(epoch)) {
            throw new StoreException(
                    Kind.INVALID_ARGUMENT,
                    "node '" + node.options().node() + "' no longer has the replica that was chosen");
        }
        replica.saveCopy();
        NewEpoch.announce(node.environment().files(), replica.store().directory(), epoch, member, newMember);
        replica.loop().end(replica, ReplicaLoop.Sequel.REOPEN, "the replica is being recovered, which takes a moment");
    }

    /** Returns the store that a restore has staged here for a lost shard, or null. Waits for the disk. */
    public LostShards.@Nullable Archive staged(int shard) {
        AtomicReference<LostShards.@Nullable Archive> found = new AtomicReference<>();
        StoreException failure =
                host.carryOut(shard, "restore", _ -> found.set(lostShards().archive(shard)));
        if (failure != null) {
            throw failure;
        }
        return found.get();
    }

    /**
     * Gives a shard that has lost all replicas a new one, as the only voter of a higher epoch. This node's old replica
     * is deleted, after a copy is saved. May be repeated. Never blocks.
     *
     * @param hasDonor true if the order names a replica on this node, and no staged store
     * @param callback receives null once the replica is durable, or why it may not be
     */
    public void rebirth(LostShards.Rebirth rebirth, boolean hasDonor, Consumer<@Nullable StoreException> callback) {
        int shard = rebirth.shard().id();
        host.order(shard, "restore", callback, view -> {
            HostedShard hosted = host.hosted(shard);
            ReplicatedStore last = host.lastReplica(shard);
            if (hosted != null && last == null && !hosted.cannotOpen()) {
                throw new StoreException(Kind.OVERLOADED, "node '" + host.node() + "' has not opened its replica");
            } else if (last != null && last.raft().epoch() >= rebirth.epoch()) {
                return;
            }
            try {
                if (hosted != null) {
                    hosted.close();
                }
                ReplicaCopy.require(node, shard, host.lastReplica(shard));
                lostShards().enter(hasDonor ? stage(rebirth) : rebirth, LostShards.Root.of(host.node(), view));
            } finally {
                host.restart(shard, true);
            }
        });
    }

    /** Closes the {@link Donor} of an order for a moment. Returns the order for the store that was staged from it. */
    private LostShards.Rebirth stage(LostShards.Rebirth order) throws IOException {
        int donor = order.archive();
        HostedShard hosted = host.hosted(donor);
        if (hosted == null) {
            throw new StoreException(
                    Kind.INVALID_ARGUMENT, "node '" + host.node() + "' no longer has a replica of shard " + donor);
        }
        hosted.close();
        try (Store store = hosted.openStore()) {
            Donor.stage(
                    store,
                    order.shard(),
                    new StagedDirectories(node.environment(), node.directories().data()));
        } finally {
            if (donor != order.shard().id()) {
                host.restart(donor, false);
            }
        }
        return new LostShards.Rebirth(
                order.shard(), order.parent(), order.epoch(), order.shard().id());
    }

    private LostShards lostShards() {
        return new LostShards(node.environment(), node.directories());
    }
}
