package dev.varve.sharding.jobs;

import dev.varve.replication.messages.MessageIds;
import dev.varve.sequencer.shards.Intake;
import dev.varve.sharding.catalogue.Job;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The reports of all nodes. They are from different moments, and may be out of date. So a picture only chooses an
 * order, and the node that gets the order checks it.
 *
 * @param nodes the nodes of the cluster, which are the members of the root
 * @param reports of the nodes that have answered
 * @param nowMicros the cluster time
 */
record Picture(List<String> nodes, Map<String, NodeReport> reports, long nowMicros) {

    boolean answers(String node) {
        return reports.containsKey(node);
    }

    /** Returns null if the node has no replica of the shard, or has not answered. */
    NodeReport.@Nullable Replica replica(String node, int shard) {
        NodeReport report = reports.get(node);
        return report == null ? null : report.replicas().get(shard);
    }

    /** Returns the replicas of a shard, members or not, by the names of their nodes. */
    List<NodeReport.Replica> replicas(int shard) {
        return reports.values().stream()
                .map(report -> report.replicas().get(shard))
                .filter(Objects::nonNull)
                .sorted(Comparator.comparing(NodeReport.Replica::node))
                .toList();
    }

    /** Returns the replica that leads in the highest term, or null. */
    NodeReport.@Nullable Replica leader(int shard) {
        return replicas(shard).stream()
                .filter(replica -> replica.leads() && replica.descriptor() != null)
                .max(Comparator.comparingLong(replica -> replica.report().term()))
                .orElse(null);
    }

    /** Returns the size of a shard's own keys, or -1 unless its leader has measured that. */
    long ownBytes(int shard) {
        NodeReport.Replica leader = leader(shard);
        NodeReport report = leader == null ? null : reports.get(leader.node());
        return report == null ? -1 : report.ownBytes().getOrDefault(shard, -1L);
    }

    /** Returns the {@link #ownBytes}, or else the size of the leader's store; 0 without a leader. */
    long dataBytes(int shard) {
        NodeReport.Replica leader = leader(shard);
        long own = ownBytes(shard);
        return own >= 0 || leader == null
                ? Math.max(0, own)
                : Math.min(leader.report().liveBytes(), leader.report().sizeBytes());
    }

    /** Returns how much the target of a merge has copied, as far as its leader reports that. */
    long copiedBytes(Job merge) {
        NodeReport.Replica leader = leader(merge.shard());
        Intake intake = leader == null ? null : leader.intake();
        return intake == null || intake.plan().job() != merge.number() ? 0 : intake.copiedBytes();
    }

    /** Returns the groups of which some node reports a replica, with the root. */
    List<Integer> groups() {
        return reports.values().stream()
                .flatMap(report -> report.replicas().keySet().stream())
                .distinct()
                .toList();
    }

    /** Returns whether a member of a shard runs. */
    boolean runs(int shard, String member) {
        NodeReport.Replica replica = replica(MessageIds.node(member), shard);
        return replica != null && replica.runs() && replica.member().equals(member);
    }

    /** Returns whether most of some voters run. A change to other voters would halt their group. */
    boolean mostRun(int shard, Collection<String> voters) {
        return voters.stream().filter(member -> runs(shard, member)).count() > voters.size() / 2;
    }

    /** Returns the one of some members that belongs to a node, or null. */
    static @Nullable String memberOn(@Nullable String node, Collection<String> members) {
        return members.stream()
                .filter(member -> MessageIds.node(member).equals(node))
                .findFirst()
                .orElse(null);
    }
}
