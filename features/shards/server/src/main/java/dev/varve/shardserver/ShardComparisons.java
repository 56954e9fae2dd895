package dev.varve.shardserver;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.protocol.ReplicaComparison;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.node.ServedStore;
import dev.varve.replication.node.ShardReplica;
import dev.varve.replication.repair.ReplicaDigests;
import dev.varve.replication.rpc.Codec;
import dev.varve.replication.rpc.Deadline;
import dev.varve.replication.rpc.Empty;
import dev.varve.replication.rpc.Peers;
import dev.varve.replication.rpc.Rpc;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.service.ServiceException;
import dev.varve.service.admin.ClusterAdmin;
import dev.varve.service.admin.Statuses;
import dev.varve.sharding.Shards;
import dev.varve.sharding.catalogue.ShardMap;
import dev.varve.sharding.replicas.ShardHost;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/**
 * Compares the replicas of all shards, one shard after the other. Only a replica can compare its group, so this node
 * asks another one for each shard that it lacks. Thread-safe.
 */
public final class ShardComparisons implements ClusterAdmin.FurtherComparisons {

    static final Rpc<Empty, ReplicaComparison> COMPARE = Rpc.of(
                    MessageIds.SHARD_COMPARE,
                    Codec.EMPTY,
                    new Codec<>(ShardComparisons::encode, ShardComparisons::decode, failure -> encode(of("", failure))))
            .repeatable()
            .retryingIf(_ -> true);

    private final Shards shards;
    private final Map<Integer, Result> results = new ConcurrentHashMap<>();

    /** @param own the last comparison of this node's replica at that time. A scrub is followed by a newer one */
    private record Result(
            ReplicaComparison comparison, @Nullable ReplicaDigests own) {}

    /** A replica could not compare its group. */
    private static final class NotMade extends RuntimeException {
        private static final long serialVersionUID = 1L;

        /** Has the reason. */
        private final transient ReplicaComparison comparison;

        NotMade(ReplicaComparison comparison) {
            super(null, null, false, false);
            this.comparison = comparison;
        }
    }

    /** Starts to answer the other nodes. */
    public ShardComparisons(ServedStore served) {
        this.shards = Shards.of(served);
        ShardHost host = ShardHost.of(served);
        if (host != null) {
            host.nodeHost().serveShards(COMPARE, (replica, _) -> compareHere(host.node(), replica));
        }
    }

    @Override
    public CompletableFuture<Empty> compareAll(Tenant tenant, long deadlineNanos) {
        if (!shards.isSharded()) {
            return CompletableFuture.completedFuture(Empty.EMPTY);
        }
        Peers peers = shards.host().peers();
        return peers.start(tenant, () -> {
            results.keySet().removeIf(shards.map().catalogue()::isGone);
            for (ShardMap.Shard shard : shards.map().shards()) {
                results.put(
                        shard.id(), new Result(compare(peers, shard.id(), peers.at(deadlineNanos)), own(shard.id())));
            }
            return Empty.EMPTY;
        });
    }

    private static ReplicaComparison compare(Peers peers, int shard, Deadline deadline) {
        if (deadline.hasPassed()) { // An old result must not pass for a new one.
            throw new ServiceException(
                    ServiceException.Kind.OVERLOADED,
                    "the timeout has ended the comparison before shard " + shard + "; give a longer one");
        }
        Peers.Answers<ReplicaComparison> round = peers.inTurn(shard, COMPARE, Empty.EMPTY, deadline, Long.MAX_VALUE);
        List<ReplicaComparison.Replica> failed = new ArrayList<>();
        round.failures()
                .forEach((node, failure) -> failed.addAll(of(node, failure).replicas()));
        return round.values().values().stream().findAny().orElse(new ReplicaComparison(false, 0L, failed, List.of()));
    }

    private static CompletableFuture<ReplicaComparison> compareHere(String node, ShardReplica replica) {
        if (!replica.isServing()) {
            throw new NotMade(notMade(node, "its replica knows no leader, or is not ready"));
        }
        CompletableFuture<ReplicaComparison> result = new CompletableFuture<>();
        replica.compare((digests, failure) -> result.complete(
                digests != null
                        ? Statuses.of(digests)
                        : notMade(node, String.valueOf(failure == null ? null : failure.getMessage()))));
        return result.thenApply(ShardComparisons::made);
    }

    private static ReplicaComparison made(ReplicaComparison result) {
        if (result.replicas().stream().allMatch(replica -> replica.trouble() != null)) {
            throw new NotMade(result);
        }
        return result;
    }

    private static byte[] encode(ReplicaComparison result) {
        return result.toJson().getBytes(UTF_8);
    }

    private static ReplicaComparison decode(byte[] body) {
        return made(ReplicaComparison.parse(new String(body, UTF_8)));
    }

    private static ReplicaComparison of(String node, RuntimeException failure) {
        return failure instanceof NotMade known
                ? known.comparison
                : notMade(node, String.valueOf(failure.getMessage()));
    }

    private static ReplicaComparison notMade(String node, String why) {
        return new ReplicaComparison(
                false, 0L, List.of(new ReplicaComparison.Replica(node, 0, "0".repeat(16), why)), List.of());
    }

    private @Nullable ReplicaDigests own(int shard) {
        ShardReplica replica = shards.host().replica(shard);
        return replica == null ? null : replica.lastCompared();
    }

    @Override
    @SuppressWarnings("ReferenceEquality") // Each comparison is a new object.
    public List<ReplicaComparison.Shard> last() {
        List<ReplicaComparison.Shard> last = new ArrayList<>();
        for (ShardMap.Shard shard : shards.map().shards()) {
            Result asked = results.get(shard.id());
            ReplicaDigests own = own(shard.id());
            if (own != null && (asked == null || asked.own != own)) {
                last.add(new ReplicaComparison.Shard(shard.id(), Statuses.of(own)));
            } else if (asked != null) {
                last.add(new ReplicaComparison.Shard(shard.id(), asked.comparison));
            }
        }
        return last;
    }
}
