package dev.varve.shardserver;

import dev.varve.http.metrics.Snapshots;
import dev.varve.protocol.TopLoad;
import dev.varve.replication.members.ClusterView;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.node.ServedStore;
import dev.varve.replication.node.ShardReplica;
import dev.varve.sequencer.shards.Intake;
import dev.varve.sequencer.shards.Merge;
import dev.varve.sharding.Shards;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.catalogue.Gap;
import dev.varve.sharding.catalogue.Job;
import dev.varve.sharding.catalogue.ShardMap;
import dev.varve.sharding.leader.ShardLeader;
import dev.varve.sharding.protocol.PreparedKeys;
import dev.varve.sharding.replicas.ReplicaReport;
import dev.varve.sharding.replicas.ShardHost;
import dev.varve.sharding.replicas.ShardParts;
import dev.varve.storage.engine.NodeResources;
import io.prometheus.metrics.model.snapshots.Labels;
import io.prometheus.metrics.model.snapshots.MetricSnapshot;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The metrics of the shards on this node. A cluster without shards has none. */
public final class ShardMetrics {

    private ShardMetrics() {}

    /**
     * Returns the metrics, or none without shards.
     *
     * @param busiest returns the load of this node
     */
    public static List<MetricSnapshot> collect(ServedStore served, Supplier<TopLoad> busiest) {
        ShardHost host = ShardHost.of(served);
        if (host == null || !host.isSharded()) {
            return List.of();
        }
        Shards shards = Shards.of(served);
        NodeResources resources = served.replica().store().state().resources();
        List<ReplicaReport> reports = shards.host().reports();
        return Stream.of(
                        state(shards.map().shards().size(), shards.host(), reports, resources),
                        troubles(shards, served.view(), reports),
                        jobs(
                                shards.map().catalogue().runningJobs(),
                                shards.environment().wallClock().instant()),
                        merges(shards),
                        load(busiest.get().windows().getFirst(), shards.map()))
                .flatMap(List::stream)
                .toList();
    }

    private static List<MetricSnapshot> state(
            int shards, ShardHost host, List<ReplicaReport> reports, NodeResources resources) {
        List<ShardReplica> running = host.replicas();
        return List.of(
                Snapshots.gauge("varve_shards", "Shards of the cluster, as far as this node knows.", shards),
                Snapshots.gauge("varve_shard_replicas", "Replicas of shards on this node.", reports.size()),
                Snapshots.gauge(
                        "varve_shard_replica_limit",
                        "Replicas of shards that the memory of this node allows.",
                        resources.replicaLimit()),
                Snapshots.gauge(
                        "varve_shard_split_limit",
                        "With this many replicas on this node, none of its shards can be split.",
                        resources.splitLimit()),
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
                                        ShardParts.view(replica).prepared().count())
                                .sum()),
                Snapshots.gauge(
                        "varve_spanning_commands",
                        "Writes over several shards that this node coordinates now.",
                        running.stream()
                                .flatMap(replica -> Stream.ofNullable(ShardParts.leader(replica)))
                                .mapToLong(ShardLeader::spanningCommands)
                                .sum()),
                Snapshots.gauge(
                        "varve_background_work_waiting",
                        "Flushes, merges, collections and scrubs that wait for those of other replicas.",
                        resources.waitingWork()));
    }

    private static List<MetricSnapshot> troubles(Shards shards, ClusterView view, List<ReplicaReport> reports) {
        Catalogue catalogue = shards.map().catalogue();
        Set<String> reachable = view.members().stream()
                .filter(ClusterView.MemberView::reachable)
                .map(ClusterView.MemberView::name)
                .collect(Collectors.toSet());
        Predicate<ReplicaReport> lacksReplicas = report -> report.voters().stream()
                        .map(MessageIds::node)
                        .filter(reachable::contains)
                        .count()
                < catalogue.replicas();
        Set<String> running = reports.stream()
                .filter(report -> report.state() == ReplicaReport.State.RUNNING)
                .map(report -> report.shard() + " " + report.member())
                .collect(Collectors.toSet());
        long missing = catalogue.rows().stream()
                .filter(shard -> shard.voters().stream()
                        .anyMatch(voter -> MessageIds.node(voter).equals(view.node())
                                && !running.contains(shard.id() + " " + voter)))
                .count();
        return List.of(
                Snapshots.gauge(
                        "varve_shard_gaps",
                        "Ranges of keys that have no shard, as far as this node knows.",
                        gaps(shards)),
                Snapshots.gauge(
                        "varve_shards_lacking_replicas",
                        "Shards that this node leads, and that have too few voters on reachable nodes.",
                        count(reports, report -> view.node().equals(report.leader()) && lacksReplicas.test(report))),
                Snapshots.gauge(
                        "varve_shard_replicas_missing",
                        "Replicas that this node should have, and that are absent, have failed, or are fetched again.",
                        missing),
                Snapshots.gauge(
                        "varve_prepared_row_age_seconds",
                        "Age of the oldest prepared row in the shards that this node leads; 0 if there is none.",
                        longestSeconds(
                                shards.host().oldestPrepared().values().stream().map(PreparedKeys.Waiting::age))));
    }

    /** A leader knows before the catalogue that its shard is retired into one that is gone. */
    private static int gaps(Shards shards) {
        ShardMap map = shards.map();
        Set<Integer> retired = new HashSet<>();
        for (ShardReplica replica : shards.host().replicas()) {
            if (replica.leadingTerm() != 0 && ShardParts.view(replica).trouble() == null) {
                Merge merge = ShardParts.view(replica).descriptor().mergedInto();
                if (merge != null && map.catalogue().isGone(merge.merged())) {
                    retired.add(replica.shard());
                }
            }
        }
        return Gap.in(map, retired).size();
    }

    private static List<MetricSnapshot> jobs(List<Job> running, Instant now) {
        return List.of(
                Snapshots.gauge(
                        "varve_shard_jobs", "Splits, merges and moves that run in the cluster.", running.size()),
                Snapshots.gauge(
                        "varve_shard_job_age_seconds",
                        "Age of the oldest split, merge or move that runs; 0 if there is none.",
                        longestSeconds(running.stream()
                                .map(job -> Duration.between(
                                        Instant.EPOCH.plus(job.startedMicros(), ChronoUnit.MICROS), now)))));
    }

    private static List<MetricSnapshot> merges(Shards shards) {
        Catalogue catalogue = shards.map().catalogue();
        return List.of(
                Snapshots.gauge(
                        "varve_shard_merges",
                        "Merges of shards that run in the cluster.",
                        catalogue.runningJobs().stream()
                                .filter(job -> job.kind() == Job.Kind.MERGE)
                                .count()),
                Snapshots.gauge(
                        "varve_shard_merge_copied_bytes",
                        "Bytes that the running merges have copied into the shards that this node leads.",
                        shards.host().replicas().stream()
                                .filter(replica -> replica.leadingTerm() != 0)
                                .flatMap(replica -> Stream.ofNullable(
                                        ShardParts.view(replica).intake()))
                                .mapToLong(Intake::copiedBytes)
                                .sum()),
                Snapshots.gauge(
                        "varve_shards_retired",
                        "Shards that a merge has retired, and that are not deleted yet.",
                        catalogue.retired().size()));
    }

    /** Only the busiest shard has a series, so their number does not grow with the shards. */
    private static List<MetricSnapshot> load(TopLoad.Window load, ShardMap map) {
        TopLoad.Shard busiest = load.shards().isEmpty()
                ? new TopLoad.Shard(map.shardWith(new byte[0]).id(), TopLoad.Load.NONE, null)
                : load.shards().getFirst();
        String estimated = " a second that clients send to this node, estimated over 10 seconds.";
        return List.of(
                Snapshots.gauge(
                        "varve_shard_request_rate",
                        "Requests" + estimated,
                        load.perSecond(load.total().requests())),
                Snapshots.gauge(
                        "varve_busiest_shard_request_rate",
                        "Requests for the busiest shard" + estimated,
                        load.perSecond(busiest.load().requests()),
                        Labels.of("shard", Integer.toString(busiest.id()))),
                Snapshots.gauge(
                        "varve_spanning_request_rate",
                        "Requests with keys in several shards" + estimated,
                        load.perSecond(Objects.requireNonNullElse(load.spanning(), TopLoad.Load.NONE)
                                .requests())));
    }

    private static double longestSeconds(Stream<Duration> times) {
        return times.mapToLong(Duration::toMillis).reduce(0, Math::max) / 1e3;
    }

    private static long count(List<ReplicaReport> reports, Predicate<ReplicaReport> test) {
        return reports.stream().filter(test).count();
    }
}
