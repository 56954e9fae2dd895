package dev.varve.http.checks;

import dev.varve.protocol.ClusterStatus;
import dev.varve.protocol.ClusterStatus.Member;
import java.util.List;

/** The remedy for a cluster, or its root, without a leader. The findings and {@code /readyz} share it. */
public final class RootOutage {

    /** The root gets only learners once it has so many voters. */
    private static final int ROOT_VOTERS = 5;

    private RootOutage() {}

    /**
     * Returns whether too few voters work to elect a leader. A node that has never answered, or has an empty
     * disk, may be a missing voter. A node that knows no member cannot tell, since it is still joining.
     */
    public static boolean lacksMajority(ClusterStatus status) {
        List<Member> voters = status.members().stream().filter(Member::voter).toList();
        long possible =
                status.members().stream().filter(member -> !member.learner()).count();
        long all = status.sharded() ? Math.max(voters.size(), Math.min(possible, ROOT_VOTERS)) : possible;
        long working = voters.stream()
                .filter(member -> member.reachable() && !member.role().equals("failed"))
                .count();
        // Just after its start, a node has neither an answer nor a failure from its peers.
        long unasked = status.members().stream()
                .filter(member -> member.role().equals("unknown") && member.trouble() == null)
                .count();
        return status.leader() == null && hasMember(status) && 2 * (working + unasked) <= all;
    }

    private static boolean hasMember(ClusterStatus status) {
        return status.members().stream().anyMatch(member -> member.voter() || member.learner());
    }

    /** Names the nodes to start. Names the recovery only if the cluster {@link #lacksMajority}. */
    public static String remedy(ClusterStatus status) {
        List<String> silent = silent(status);
        String start = silent.isEmpty()
                ? "Check the network between the --raft addresses of the nodes."
                : FindingText.start(silent);
        return lacksMajority(status)
                ? "Too few voters work to elect a leader. " + start + " " + recovery(status)
                : "An election takes a few seconds, and needs most voters; 'varve cluster status' shows them. " + start;
    }

    public static String recovery(ClusterStatus status) {
        return "If most voters are lost for good, "
                + (status.sharded()
                        ? "run 'varve shards recover --all' on the machine of a remaining node, with its admin secret;"
                                + " see docs/manual/troubles.md#recover-shards."
                        : "see --force-new-cluster in 'varve help server'.");
    }

    /** Returns the nodes that do not answer. */
    public static List<String> silent(ClusterStatus status) {
        return status.members().stream()
                .filter(member -> !member.reachable())
                .map(Member::name)
                .toList();
    }
}
