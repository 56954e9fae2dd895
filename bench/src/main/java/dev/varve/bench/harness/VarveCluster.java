package dev.varve.bench.harness;

import dev.varve.cli.Failure;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** Makes a cluster of new Varve servers. */
public final class VarveCluster {

    /** The option that lets a node answer reads by its lease. */
    public static final String LEASE = "--reads=lease";

    private static final long HELP_SECONDS = 120;
    private static final Pattern VOTER = Pattern.compile("\\{[^{}]*\"voter\":true[^{}]*\"reachable\":true");
    private static final Pattern JOB = Pattern.compile("\"number\":(\\d+),\"kind\":\"\\w+\",\"step\":\"([^\"]+)\"");
    private static final Pattern REPLICA_STATE = Pattern.compile("\"state\":\"(\\w+)\"");

    private VarveCluster() {}

    /**
     * Returns the options that make a server a node. Node 0 creates the cluster.
     *
     * @param raft the Raft addresses of all nodes
     */
    public static List<String> options(List<String> raft, int node) {
        String peers = IntStream.range(0, raft.size())
                .mapToObj(peer -> "n" + peer + "=" + raft.get(peer))
                .collect(Collectors.joining(","));
        List<String> options =
                new ArrayList<>(List.of("--node-id", "n" + node, "--raft", raft.get(node), "--peers", peers));
        if (node == 0) {
            options.add("--bootstrap");
        }
        return options;
    }

    /** Returns whether the server of a build has the option {@link #LEASE}. */
    public static boolean hasLease(Processes processes, Path launcher) {
        return processes.run("help", List.of(launcher.toString(), "server", "--help"), HELP_SECONDS).stream()
                .anyMatch(line -> line.contains("--reads="));
    }

    /**
     * Waits until all nodes vote, and returns the HTTP address of the leader.
     *
     * @param name the server whose output explains a failure
     * @param http the HTTP addresses of all nodes
     */
    public static String awaitLeader(ServerStarter starter, String name, List<String> http) {
        String first = "http://" + http.getFirst();
        starter.await(
                name,
                () -> starter.answers(first + "/readyz")
                        && voters(starter.get(first + "/v1/cluster").body()) == http.size());
        HttpResponse<String> answer = starter.get(first + "/v1/cluster");
        String leader = answer.headers()
                .firstValue("Varve-Leader")
                .orElseThrow(() -> new Failure("the cluster has no leader: " + answer.body()));
        return leader.substring(leader.indexOf('=') + 1);
    }

    /**
     * Enables shards if need be, and splits them until one begins at each of some keys. The balancer stays paused.
     *
     * @param name the server whose output explains a failure
     * @param http the HTTP address of a node
     * @param boundaries keys that need no escaping in a URL
     */
    public static void shard(ServerStarter starter, String name, String http, List<String> boundaries) {
        String shards = "http://" + http + "/v1/shards";
        if (!starter.answers(shards)
                || !REPLICA_STATE.matcher(starter.get(shards).body()).find()) {
            runJob(starter, name, shards, "/enable?confirm=true&paused=true");
        }
        String before = starter.get(shards).body();
        for (String key : boundaries) {
            if (!before.contains('"' + key + '"')) {
                runJob(starter, name, shards, "/split?key=" + key);
            }
        }
    }

    private static void runJob(ServerStarter starter, String name, String shards, String order) {
        String answer = starter.post(shards + order, "");
        String number = JOB.matcher(answer)
                .results()
                .findFirst()
                .orElseThrow(() -> new Failure("A node has not begun a job of the shards: " + answer))
                .group(1);
        starter.await(
                name,
                () -> starter.answers(shards) && isDone(starter.get(shards).body(), number));
    }

    /** Returns whether a job is done and all replicas serve, according to the status of the shards. */
    static boolean isDone(String status, String jobNumber) {
        List<String> steps = JOB.matcher(status)
                .results()
                .filter(job -> job.group(1).equals(jobNumber))
                .map(job -> job.group(2))
                .toList();
        if (steps.contains("cancelled")) {
            throw new Failure("Job " + jobNumber + " of the shards was cancelled: " + status);
        }
        return steps.contains("done")
                && REPLICA_STATE
                        .matcher(status)
                        .results()
                        .allMatch(state -> state.group(1).matches("leader|follower"));
    }

    /** Returns how many members vote and can be reached. */
    public static long voters(String clusterPage) {
        return VOTER.matcher(clusterPage).results().count();
    }
}
