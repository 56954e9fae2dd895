package dev.varve.service.admin;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.protocol.ReplicaComparison;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.node.ServedStore;
import dev.varve.replication.node.ShardHost;
import dev.varve.replication.node.ShardReplica;
import dev.varve.replication.repair.ReplicaDigests;
import dev.varve.replication.transport.CallFuture;
import dev.varve.service.ServiceException;
import dev.varve.sharding.Shards;
import dev.varve.sharding.catalogue.ShardMap;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Compares the replicas of all shards, one shard after the other. Only a replica can compare its group, so this node
 * asks another one for each shard that it lacks. Nothing blocks. Thread-safe.
 */
final class ShardComparisons {

    private final ServedStore served;
    private final Shards shards;
    private final Map<Integer, Result> results = new ConcurrentHashMap<>();

    /** @param own the last comparison of this node's replica at that time. A scrub is followed by a newer one */
    private record Result(
            ReplicaComparison comparison, @Nullable ReplicaDigests own) {}

    /** Starts to answer the other nodes. */
    ShardComparisons(ServedStore served, Shards shards) {
        this.served = served;
        this.shards = shards;
        ShardHost host = served.shards();
        if (host != null) {
            host.listen(new Answers());
        }
    }

    private static final class Answers implements ShardHost.Listener {

        @Override
        public void started(ShardReplica replica) {
            if (replica.shard() != 0) {
                replica.transport().handle(MessageIds.SHARD_COMPARE, (from, body, reply) -> {
                    var _ = compareHere(replica)
                            .thenAccept(result -> reply.answer(result.toJson().getBytes(UTF_8)));
                });
            }
        }

        @Override
        public void ended(ShardReplica replica) {}
    }

    /** Compares each shard. One that cannot be compared counts as not equal. Fails only at the deadline. */
    CompletableFuture<?> compareAll(long deadlineNanos) {
        CompletableFuture<?> all = CompletableFuture.completedFuture(null);
        for (ShardMap.Shard shard : shards.map().shards()) {
            all = all.thenCompose(_ -> compare(shard.id(), deadlineNanos));
        }
        return all;
    }

    private CompletableFuture<?> compare(int shard, long deadlineNanos) {
        if (deadlineNanos - served.nanos() <= 0) { // An old result must not pass for a new one.
            return CompletableFuture.failedFuture(new ServiceException(
                    ServiceException.Kind.OVERLOADED,
                    "the timeout has ended the comparison before shard " + shard + "; give a longer one"));
        }
        String self = shards.host().node();
        List<String> nodes = shards.map().nodes(shard).stream()
                .sorted(Comparator.comparing(node -> !node.equals(self)))
                .toList();
        return askInTurn(shard, nodes, List.of(), deadlineNanos)
                .thenAccept(comparison -> results.put(shard, new Result(comparison, own(shard))));
    }

    /** @param failed the nodes that could not compare, each with its reason */
    private CompletableFuture<ReplicaComparison> askInTurn(
            int shard, List<String> nodes, List<ReplicaComparison.Replica> failed, long deadlineNanos) {
        if (nodes.isEmpty()) {
            return CompletableFuture.completedFuture(new ReplicaComparison(false, 0L, failed, List.of()));
        }
        return ask(shard, nodes.getFirst(), deadlineNanos)
                .thenCompose(result -> wasMade(result)
                        ? CompletableFuture.completedFuture(result)
                        : askInTurn(
                                shard,
                                nodes.subList(1, nodes.size()),
                                Stream.concat(failed.stream(), result.replicas().stream())
                                        .toList(),
                                deadlineNanos));
    }

    private static boolean wasMade(ReplicaComparison result) {
        return result.replicas().stream().anyMatch(replica -> replica.trouble() == null);
    }

    private CompletableFuture<ReplicaComparison> ask(int shard, String node, long deadlineNanos) {
        ShardHost host = shards.host();
        if (node.equals(host.node())) {
            ShardReplica replica = host.replica(shard);
            return replica == null
                    ? CompletableFuture.completedFuture(notMade(node, "it runs no replica of the shard"))
                    : compareHere(replica);
        }
        CallFuture call = new CallFuture();
        long millis = Math.max(1, TimeUnit.NANOSECONDS.toMillis(deadlineNanos - served.nanos()));
        host.transport(shard).call(node, MessageIds.SHARD_COMPARE, new byte[0], millis, call);
        return call.handle((body, failure) -> body == null
                        ? notMade(node, String.valueOf(failure.getMessage()))
                        : ReplicaComparison.parse(new String(body, UTF_8)))
                .exceptionally(unreadable -> notMade(node, "its answer cannot be read"));
    }

    private static CompletableFuture<ReplicaComparison> compareHere(ShardReplica replica) {
        String node = replica.transport().identity().node();
        if (!replica.isServing()) {
            return CompletableFuture.completedFuture(notMade(node, "its replica knows no leader, or is not ready"));
        }
        CompletableFuture<ReplicaComparison> result = new CompletableFuture<>();
        replica.compare((digests, failure) -> result.complete(
                digests != null
                        ? Statuses.of(digests)
                        : notMade(node, String.valueOf(failure == null ? null : failure.getMessage()))));
        return result;
    }

    private static ReplicaComparison notMade(String node, String why) {
        return new ReplicaComparison(
                false, 0L, List.of(new ReplicaComparison.Replica(node, 0, "0".repeat(16), why)), List.of());
    }

    private @Nullable ReplicaDigests own(int shard) {
        ShardReplica replica = shards.host().replica(shard);
        return replica == null ? null : replica.lastCompared();
    }

    /** Returns the last comparison of each shard that this node has made or asked for, in the order of the keys. */
    @SuppressWarnings("ReferenceEquality") // Each comparison is a new object.
    List<ReplicaComparison.Shard> last() {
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
