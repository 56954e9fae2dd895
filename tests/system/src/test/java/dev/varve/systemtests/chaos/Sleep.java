package dev.varve.systemtests.chaos;

import dev.varve.storage.format.FileName;
import dev.varve.systemtests.ClusterProcesses;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.random.RandomGenerator;

/**
 * Pauses a node until two shards have been merged and are gone. The node then has a map, feeds and replicas of shards
 * that no other node knows any more. For one thread.
 */
final class Sleep implements Fault {

    private final Chaos chaos;
    private final ClusterProcesses cluster;
    private final ShardOperator operator;
    private final Path directory;
    private List<Integer> gone = List.of();

    /** @param directory in which each node has its own */
    Sleep(Chaos chaos, ClusterProcesses cluster, ShardOperator operator, Path directory) {
        this.chaos = chaos;
        this.cluster = cluster;
        this.operator = operator;
        this.directory = directory;
    }

    @Override
    public String strike(String target, long holdNanos, RandomGenerator random) throws Exception {
        operator.avoid(cluster.node(target).url());
        cluster.signal(target, "STOP");
        long lastJob = operator.lastJob();
        try {
            var _ = chaos.await("no two shards are merged and deleted while " + target + " sleeps", () -> {
                gone = operator.completeMerges().stream()
                        .filter(merge -> merge.number() > lastJob)
                        .map(ShardOperator::partners)
                        .flatMap(List::stream)
                        .toList();
                return !gone.isEmpty();
            });
        } finally {
            cluster.signal(target, "CONT");
            operator.avoid(null);
        }
        chaos.say(target + " wakes up, and the shards " + gone + " are gone");
        return "until the shards " + gone + " were gone";
    }

    /** Waits until no node has a directory of these shards. */
    void awaitDeletion() throws IOException, InterruptedException {
        for (String node : cluster.names()) {
            Path shards = MemberFaults.data(directory, node).resolve(FileName.SHARDS);
            var _ = chaos.awaitInPeace(
                    cluster,
                    node + " keeps a replica of the gone shards " + gone,
                    () -> gone.stream().noneMatch(shard -> Files.exists(shards.resolve(shard.toString()))));
        }
    }
}
