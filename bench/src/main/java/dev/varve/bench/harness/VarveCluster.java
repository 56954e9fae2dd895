package dev.varve.bench.harness;

import dev.varve.cli.Failure;
import java.net.http.HttpResponse;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** Makes a cluster of new Varve servers. */
public final class VarveCluster {

    private static final Pattern VOTER = Pattern.compile("\\{[^{}]*\"voter\":true[^{}]*\"reachable\":true");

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

    /** Returns how many members vote and can be reached. */
    public static long voters(String clusterPage) {
        return VOTER.matcher(clusterPage).results().count();
    }
}
