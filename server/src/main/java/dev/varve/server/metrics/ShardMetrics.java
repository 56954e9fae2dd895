package dev.varve.server.metrics;

import dev.varve.commands.ShardLeader;
import dev.varve.replication.node.ReplicaReport;
import dev.varve.replication.node.ShardHost;
import dev.varve.replication.node.ShardReplica;
import dev.varve.storage.engine.NodeResources;
import io.prometheus.metrics.model.snapshots.MetricSnapshot;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Stream;

/** The metrics of the shards on this node. A cluster without shards has none. */
final class ShardMetrics {

    private ShardMetrics() {}

    /** @param shards the number of shards in the cluster */
    static List<MetricSnapshot> collect(int shards, ShardHost host, NodeResources resources) {
        List<ReplicaReport> reports = host.reports();
        List<ShardReplica> running = host.replicas();
        return List.of(
                Snapshots.gauge("varve_shards", "Shards of the cluster, as far as this node knows.", shards),
                Snapshots.gauge("varve_shard_replicas", "Replicas of shards on this node.", reports.size()),
                Snapshots.gauge(
                        "varve_shard_replica_limit",
                        "Replicas of shards that the memory of this node allows.",
                        resources.replicaLimit()),
                Snapshots.gauge(
                        "varve_shard_leaders",
                        "Shards that this node leads.",
                        running.stream()
                                .filter(replica -> replica.leadingTerm() != 0)
                                .count()),
                Snapshots.gauge(
                        "varve_shard_replicas_without_leader",
                        "Replicas on this node that are members of their shard, and know no leader.",
                        count(reports, report -> report.isMember() && report.leader() == null)),
                Snapshots.gauge(
                        "varve_shard_replicas_failed",
                        "Replicas on this node that cannot be opened, or have failed.",
                        count(reports, report -> report.state() == ReplicaReport.State.FAILED)),
                Snapshots.gauge(
                        "varve_prepared_rows",
                        "Parts of spanning writes that wait for their outcome in the replicas on this node.",
                        running.stream()
                                .mapToLong(replica ->
                                        replica.shardView().prepared().count())
                                .sum()),
                Snapshots.gauge(
                        "varve_spanning_commands",
                        "Writes over several shards that this node coordinates now.",
                        running.stream()
                                .flatMap(replica ->
                                        Stream.ofNullable(replica.requests().shardLeader()))
                                .mapToLong(ShardLeader::spanningCommands)
                                .sum()),
                Snapshots.gauge(
                        "varve_background_work_waiting",
                        "Flushes, merges, collections and scrubs that wait for those of other replicas.",
                        resources.waitingWork()));
    }

    private static long count(List<ReplicaReport> reports, Predicate<ReplicaReport> test) {
        return reports.stream().filter(test).count();
    }
}
