package dev.varve.protocol;

import java.time.Instant;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The cluster as one node sees it: the answer of {@value Routes#CLUSTER}.
 *
 * @param cluster its name; null for a single server
 * @param node the name of the node that answers
 * @param leader the name of the leader; null if the node knows none
 * @param term the newest term that the node knows; 0 for a single server
 * @param level the level of the cluster, which says which formats its nodes may write; null if the server is too old to
 *     report it
 * @param oldestVersion the oldest version of Varve that can open the data; null without a level
 * @param members all nodes, by name
 * @param certificates the certificates of the members, as they last reported them
 * @param sharded true if the cluster has {@linkplain ShardStatus shards}. The other fields then describe its root
 * @param awaited the nodes that were added and have not joined, by name; null if the server is too old to report them.
 *     Such a node is also among the {@code members} if it runs, or is named in {@code --peers}
 */
public record ClusterStatus(
        @Nullable String cluster,
        String node,
        @Nullable String leader,
        long term,
        @Nullable Integer level,
        @Nullable String oldestVersion,
        List<Member> members,
        List<Certificate> certificates,
        boolean sharded,
        @Nullable List<Awaited> awaited) {

    public ClusterStatus {
        members = List.copyOf(members);
        certificates = List.copyOf(certificates);
        awaited = awaited == null ? null : List.copyOf(awaited);
    }

    /** Creates a status that does not report awaited nodes. */
    public ClusterStatus(
            @Nullable String cluster,
            String node,
            @Nullable String leader,
            long term,
            @Nullable Integer level,
            @Nullable String oldestVersion,
            List<Member> members,
            List<Certificate> certificates,
            boolean sharded) {
        this(cluster, node, leader, term, level, oldestVersion, members, certificates, sharded, null);
    }

    /** Creates the status of a cluster without shards. */
    public ClusterStatus(
            @Nullable String cluster,
            String node,
            @Nullable String leader,
            long term,
            @Nullable Integer level,
            @Nullable String oldestVersion,
            List<Member> members,
            List<Certificate> certificates) {
        this(cluster, node, leader, term, level, oldestVersion, members, certificates, false);
    }

    /**
     * One node of the cluster.
     *
     * @param name its name
     * @param http the address of its HTTP port; null if it is unknown
     * @param role leader, follower, candidate or failed, as the member reports; unknown if it never reported
     * @param voter true for a member that votes
     * @param learner true for a member that does not vote
     * @param reachable true if it answered recently
     * @param commitIndex the last log entry that it knows to be committed
     * @param appliedIndex the last log entry that it has applied
     * @param lag how many committed entries it has not applied
     * @param trouble why it is not reachable or not fully in service; null if it is fine
     * @param version the version of Varve that it runs; null if it does not report one
     * @param maxLevel the level to which its operator limits the cluster; null if there is no such limit
     */
    public record Member(
            String name,
            @Nullable String http,
            String role,
            boolean voter,
            boolean learner,
            boolean reachable,
            long commitIndex,
            long appliedIndex,
            long lag,
            @Nullable String trouble,
            @Nullable String version,
            @Nullable Integer maxLevel) {

        private void write(JsonWriter json) {
            json.text("id", name);
            json.text("http", http);
            json.text("role", role);
            json.flag("voter", voter);
            json.flag("learner", learner);
            json.flag("reachable", reachable);
            json.number("commitIndex", commitIndex);
            json.number("appliedIndex", appliedIndex);
            json.number("lag", lag);
            json.text("trouble", trouble);
            json.text("version", version);
            json.number("maxLevel", maxLevel);
        }

        private static Member read(JsonFields json) {
            return new Member(
                    json.text("id"),
                    json.optionalText("http"),
                    json.text("role"),
                    json.flag("voter"),
                    json.flag("learner"),
                    json.flag("reachable"),
                    json.number("commitIndex"),
                    json.number("appliedIndex"),
                    json.number("lag"),
                    json.optionalText("trouble"),
                    json.optionalText("version"),
                    json.optionalInt("maxLevel"));
        }
    }

    /**
     * A node that was added, and has not joined yet.
     *
     * @param learner true if it will not vote
     */
    public record Awaited(String name, boolean learner) {

        private void write(JsonWriter json) {
            json.text("id", name);
            json.flag("learner", learner);
        }

        private static Awaited read(JsonFields json) {
            return new Awaited(json.text("id"), json.flag("learner"));
        }
    }

    /** Returns whether a node is known to be awaited. */
    public boolean awaits(String name) {
        return awaited != null && awaited.stream().anyMatch(each -> each.name.equals(name));
    }

    /** Returns the members, and the other nodes that answer. With {@link #absent}, these are all nodes. */
    public List<Member> present() {
        return members.stream()
                .filter(member -> member.reachable || !awaits(member.name))
                .toList();
    }

    /** Returns the awaited nodes that do not answer. */
    public List<Awaited> absent() {
        return Objects.requireNonNullElse(awaited, List.<Awaited>of()).stream()
                .filter(each -> members.stream().noneMatch(member -> member.reachable && member.name.equals(each.name)))
                .toList();
    }

    /**
     * A certificate of a node.
     *
     * @param node the name of the node
     * @param port {@code http} for the ports for clients, or {@code raft}
     * @param expires the end of its validity
     * @param expired true if it has expired by the clock of the node that answers
     */
    public record Certificate(String node, String port, Instant expires, boolean expired) {

        private void write(JsonWriter json) {
            json.text("id", node);
            json.text("port", port);
            json.time("expires", expires);
            json.flag("expired", expired);
        }

        private static Certificate read(JsonFields json) {
            return new Certificate(json.text("id"), json.text("port"), json.time("expires"), json.flag("expired"));
        }
    }

    public String toJson() {
        return JsonWriter.line(json -> {
            json.text("cluster", cluster);
            json.text("node", node);
            json.text("leader", leader);
            json.number("term", term);
            json.number("level", level);
            json.text("oldestVersion", oldestVersion);
            json.objects("members", members, Member::write);
            json.objects("certificates", certificates, Certificate::write);
            if (awaited != null) {
                json.objects("awaited", awaited, Awaited::write);
            }
            if (sharded) {
                json.flag("sharded", true);
            }
        });
    }

    /** Reads the answer of a server of any version. */
    public static ClusterStatus parse(String text) {
        JsonFields json = JsonFields.parse(text);
        return new ClusterStatus(
                json.optionalText("cluster"),
                json.text("node"),
                json.optionalText("leader"),
                json.number("term"),
                json.optionalInt("level"),
                json.optionalText("oldestVersion"),
                json.objects("members", Member::read),
                json.objects("certificates", Certificate::read),
                json.flag("sharded"),
                json.has("awaited") ? json.objects("awaited", Awaited::read) : null);
    }
}
