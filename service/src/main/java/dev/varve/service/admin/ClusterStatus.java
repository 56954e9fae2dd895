package dev.varve.service.admin;

import dev.varve.replication.members.ClusterView;
import dev.varve.storage.format.ClusterLevel;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The cluster as one node sees it.
 *
 * @param cluster its name; null for a single server
 * @param node the name of the node that answers
 * @param leader the name of the leader; null if the node knows none
 * @param term the newest term that the node knows; 0 for a single server
 * @param level the level of the cluster, which says which formats its nodes may write
 * @param members all nodes, by name
 */
public record ClusterStatus(
        @Nullable String cluster, String node, @Nullable String leader, long term, int level, List<Member> members) {

    public ClusterStatus {
        members = List.copyOf(members);
    }

    /** The oldest version of Varve that can join the cluster, or open its data. */
    public String oldestVersion() {
        return ClusterLevel.oldestVersion(level);
    }

    /**
     * A certificate of a node.
     *
     * @param port {@code http} for the ports for clients, or {@code raft}
     * @param expired true if it has expired by the clock of the node that answers
     */
    public record Certificate(String port, Instant expires, boolean expired) {}

    /**
     * One node of the cluster.
     *
     * @param name its name
     * @param http the address of its HTTP port; null if it is unknown
     * @param voter true for a member that votes
     * @param learner true for a member that does not vote
     * @param reachable true if it answered lately
     * @param role leader, follower, candidate or failed, as the member says; unknown if it never said
     * @param commitIndex the last log entry that it knows to be committed
     * @param appliedIndex the last log entry that it has applied
     * @param lag how many committed entries it has not applied
     * @param trouble why it is not reachable, or what keeps it from its full part; null if there is nothing
     * @param version the version of Varve that it runs; null if it does not say
     * @param maxLevel the level to which its operator limits the cluster; null if there is no such limit
     * @param certificates its certificates, as it last reported them
     */
    public record Member(
            String name,
            @Nullable String http,
            boolean voter,
            boolean learner,
            boolean reachable,
            String role,
            long commitIndex,
            long appliedIndex,
            long lag,
            @Nullable String trouble,
            @Nullable String version,
            @Nullable Integer maxLevel,
            List<Certificate> certificates) {

        static Member of(ClusterView.MemberView member) {
            return new Member(
                    member.name(),
                    member.http(),
                    member.voter(),
                    member.learner(),
                    member.reachable(),
                    member.role(),
                    member.commitIndex(),
                    member.appliedIndex(),
                    member.lag(),
                    member.trouble().isEmpty() ? null : member.trouble(),
                    member.build().isEmpty() ? null : member.build(),
                    member.maxLevel(),
                    member.certificates().stream()
                            .map(each -> new Certificate(each.port(), each.expires(), each.expired()))
                            .toList());
        }
    }

    static ClusterStatus of(ClusterView view) {
        return new ClusterStatus(
                view.cluster(),
                view.node(),
                view.leader(),
                view.term(),
                view.level(),
                view.members().stream().map(Member::of).toList());
    }
}
