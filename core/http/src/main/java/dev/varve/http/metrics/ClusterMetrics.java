package dev.varve.http.metrics;

import dev.varve.protocol.ReplicaComparison;
import dev.varve.replication.members.ClusterView;
import dev.varve.replication.members.ClusterView.MemberView;
import io.prometheus.metrics.model.snapshots.GaugeSnapshot;
import io.prometheus.metrics.model.snapshots.GaugeSnapshot.GaugeDataPointSnapshot;
import io.prometheus.metrics.model.snapshots.Labels;
import io.prometheus.metrics.model.snapshots.MetricSnapshot;
import java.util.List;
import java.util.function.ToDoubleFunction;

/** The metrics of the cluster, as this node sees it. Those of Raft are the root's. A single server has none. */
final class ClusterMetrics {

    private ClusterMetrics() {}

    static List<MetricSnapshot> collect(
            ClusterView view, ReplicaSums<ReplicaFigures> sums, ReplicaComparison compared) {
        if (view.cluster() == null) {
            return List.of();
        }
        boolean leads = view.node().equals(view.leader());
        MemberView self = view.members().stream()
                .filter(member -> member.name().equals(view.node()))
                .findFirst()
                .orElseThrow();
        return List.of(
                Snapshots.gauge("varve_raft_term", "The latest Raft term that this node knows.", view.term()),
                Snapshots.gauge("varve_raft_leader", "1 if this node is the leader, else 0.", leads ? 1L : 0L),
                Snapshots.gauge(
                        "varve_raft_leader_known",
                        "1 if this node knows the leader, else 0.",
                        view.leader() == null ? 0L : 1L),
                Snapshots.gauge(
                        "varve_raft_commit_index",
                        "Index of the last log entry that this node knows to be committed.",
                        self.commitIndex()),
                Snapshots.gauge(
                        "varve_raft_applied_index",
                        "Index of the last log entry that this node has applied.",
                        self.appliedIndex()),
                Snapshots.gauge(
                        "varve_catch_up_running",
                        "1 while this node fetches a checkpoint from another node, else 0.",
                        sums.max(each -> each.catchUp().running() ? 1 : 0)),
                Snapshots.counter(
                        "varve_catch_up_fetched_bytes",
                        "Bytes of checkpoints fetched from other nodes.",
                        view.catchUp().fetchedBytes()),
                Snapshots.counter(
                        "varve_catch_up_sent_bytes",
                        "Bytes of checkpoints sent to other nodes.",
                        sums,
                        each -> each.catchUp().sentBytes()),
                Snapshots.gauge(
                        "varve_replicas_differ",
                        "1 if this node's last comparison of the replicas found a difference, else 0.",
                        compared.groups().allMatch(group -> group.differences().isEmpty()) ? 0L : 1L),
                ofPeers(
                        "varve_peer_reachable",
                        "1 if the node has answered recently, else 0.",
                        view,
                        member -> member.reachable() ? 1 : 0),
                ofPeers(
                        "varve_peer_lag_entries",
                        "Committed log entries that the node has not applied, as far as this node knows.",
                        view,
                        MemberView::lag));
    }

    private static MetricSnapshot ofPeers(
            String name, String help, ClusterView view, ToDoubleFunction<MemberView> value) {
        GaugeSnapshot.Builder gauge = GaugeSnapshot.builder().name(name).help(help);
        for (MemberView member : view.members()) {
            gauge.dataPoint(
                    new GaugeDataPointSnapshot(value.applyAsDouble(member), Labels.of("peer", member.name()), null));
        }
        return gauge.build();
    }
}
