package dev.varve.systemtests.steps;

import dev.varve.testkit.SimulatedFileSystem;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.Collectors;

/**
 * The disks from which trials start. Each node has another role, so each partition differs from the others.
 *
 * <pre>
 *                        a       b       c       d
 * root                   leader  voter   voter   learner
 * shard 1, keys below m  voter   leader  voter
 * shard 2, the others            voter   leader  voter
 * </pre>
 *
 * @param directory has the data directories of the nodes
 * @param secret that of the user "app"
 */
record Layout(
        Path directory,
        Map<String, SimulatedFileSystem> plain,
        Map<String, SimulatedFileSystem> sharded,
        String secret) {

    /** The leaders, by group. */
    static final List<String> LEADERS = List.of("a", "b", "c");

    /** The voters, by group. */
    static final List<List<String>> VOTERS =
            List.of(List.of("a", "b", "c"), List.of("a", "b", "c"), List.of("b", "c", "d"));

    /** Founds a cluster. Only one trial at a time may use it, since JRaft allows a member only once in a process. */
    static Layout build(Path directory) throws IOException {
        Map<String, SimulatedFileSystem> plain;
        String secret;
        try (Cluster cluster = new Cluster(Map.of(), directory, 0)) {
            cluster.found(VOTERS.getFirst());
            awaitThreeVoters(cluster);
            cluster.kill(VOTERS.getFirst());
            cluster.start(VOTERS.getFirst()); // Now they get the address of d.
            awaitThreeVoters(cluster);
            cluster.administer("a", "POST /v1/cluster/members?id=d&learner=true", "");
            cluster.start(Cluster.NODES);
            for (String user : List.of("app", "other")) { // A cluster without users would ignore secrets.
                cluster.administer("a", "PUT /v1/users/" + user, "{\"rights\":[{\"write\":\"\"}]}");
            }
            secret = cluster.administer("a", "POST /v1/users/app/secrets", "")
                    .replaceAll("(?s).*\"secret\":\"([^\"]*).*", "$1");
            plain = disks(cluster);
        }
        try (Cluster cluster = new Cluster(plain, directory, 0)) {
            cluster.start(Cluster.NODES);
            cluster.until("the cluster is whole", cluster::isWhole);
            job(cluster, "enable?confirm=true&paused=true");
            for (String node : VOTERS.get(1)) { // The first shard keeps the replicas that have started first.
                if (cluster.votesOf(node).isEmpty()) {
                    job(cluster, "move?shard=1&from=d&to=" + node);
                }
            }
            job(cluster, "split?key=m");
            cluster.administer("a", "PUT /v1/key?key=ballast", "x".repeat(100_000)); // Shard 1 is the larger one.
            job(cluster, "move?shard=2&from=a&to=d");
            cluster.administer("a", "POST /v1/shards/balancer?paused=false", "");
            return new Layout(directory, plain, disks(cluster), secret);
        }
    }

    private static void awaitThreeVoters(Cluster cluster) {
        cluster.until(
                "three nodes vote",
                () -> cluster.reports()
                                .filter(root -> root.voters().size() == 3 && !root.joint())
                                .count()
                        == 3);
    }

    private static void job(Cluster cluster, String request) {
        long number = cluster.catalogue().nextJobNumber();
        cluster.administer("a", "POST /v1/shards/" + request, "");
        cluster.until(
                request + " is done",
                () -> cluster.catalogue().job(number) != null && cluster.isWhole() && cluster.isInStep());
    }

    /** Cuts the power of a cluster at rest, and returns its disks. */
    static Map<String, SimulatedFileSystem> disks(Cluster cluster) {
        cluster.until("the cluster is whole", () -> cluster.isWhole() && cluster.isInStep());
        cluster.kill(Cluster.NODES);
        return Cluster.NODES.stream()
                .collect(Collectors.toMap(
                        Function.identity(), node -> cluster.node(node).disk()));
    }

    /** Starts a cluster, and gives each node its role. */
    void start(Cluster cluster) {
        cluster.start(Cluster.NODES);
        cluster.until("the cluster is whole", cluster::isWhole);
        int groups = 1 + cluster.catalogue().listed().size();
        cluster.until("the leaders are in their places", () -> {
            boolean placed = true;
            for (int group = 0; group < groups; group++) {
                placed &= cluster.handOver(group, LEADERS.get(group));
            }
            return placed;
        });
    }
}
