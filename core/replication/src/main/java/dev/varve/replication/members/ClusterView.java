package dev.varve.replication.members;

import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * A cluster as one node sees it, the observer.
 *
 * @param cluster the name of the cluster; null for a standalone store
 * @param node the name of the observer
 * @param leader the name of the leader, if known
 * @param term the newest term that the observer knows; 0 for a standalone store
 * @param level the {@link dev.varve.storage.format.ClusterLevel}, as far as the observer has applied its log
 * @param members all nodes, by name
 * @param awaited the nodes that were added and have not joined, by name
 * @param catchUp the observer's part in transfers of checkpoints
 */
public record ClusterView(
        @Nullable String cluster,
        String node,
        @Nullable String leader,
        long term,
        int level,
        List<MemberView> members,
        List<Awaited> awaited,
        CatchUp catchUp) {

    /** The version of Varve that this node runs. */
    public static final String BUILD =
            Objects.requireNonNullElse(ClusterView.class.getPackage().getImplementationVersion(), "unpackaged");

    public ClusterView {
        members = List.copyOf(members);
        awaited = List.copyOf(awaited);
    }

    /**
     * A node that may join.
     *
     * @param learner true if it will not vote
     */
    public record Awaited(String name, boolean learner) {}

    /**
     * Transfers of checkpoints, which bring nodes up to date that need more than the log has.
     *
     * @param running true while this node fetches a checkpoint
     * @param fetchedBytes the bytes that it has fetched
     * @param sentBytes the bytes that it has sent
     */
    public record CatchUp(boolean running, long fetchedBytes, long sentBytes) {

        /** Nothing is or was transferred. */
        public static final CatchUp NONE = new CatchUp(false, 0, 0);
    }

    /**
     * A node that has begun several copies of a checkpoint of this one, each within an hour after the one before.
     *
     * @param shard 0 for the root, and without shards
     * @param running true until it has caught up after the last copy, or was given up
     */
    public record RepeatedCopy(String node, int shard, int copies, boolean running) {}

    /**
     * One node.
     *
     * @param name the name of the node
     * @param http the address of its HTTP port, if known
     * @param voter true if it is a voting member
     * @param learner true if it is a member that does not vote
     * @param reachable true if it has answered recently
     * @param role leader, follower, candidate or failed, as the node reports; unknown if it has never reported
     * @param commitIndex the last log entry that it knows to be committed
     * @param appliedIndex the last log entry that it has applied
     * @param lag the number of committed entries that it has not applied, as far as the observer knows
     * @param trouble why it is unreachable, or what keeps it from taking its full part; or empty
     * @param build the version of Varve that it runs; empty if it does not report one
     * @param maxLevel the level to which its operator limits the cluster; null if there is no such limit
     * @param certificates its certificates, as it last reported them
     */
    public record MemberView(
            String name,
            @Nullable String http,
            boolean voter,
            boolean learner,
            boolean reachable,
            String role,
            long commitIndex,
            long appliedIndex,
            long lag,
            String trouble,
            String build,
            @Nullable Integer maxLevel,
            List<CertificateView> certificates) {}

    /**
     * A certificate of a node; see {@link NodeProfile.Certificate}.
     *
     * @param expired true if it has expired by the clock of the observer
     */
    public record CertificateView(String port, Instant expires, boolean expired) {

        /** Compares certificates with the wall clock of the observer. */
        public static List<CertificateView> of(List<NodeProfile.Certificate> certificates, long nowMicros) {
            Instant now = Instant.EPOCH.plus(nowMicros, ChronoUnit.MICROS);
            return certificates.stream()
                    .map(each -> new CertificateView(each.port(), each.expires(), now.isAfter(each.expires())))
                    .toList();
        }
    }
}
