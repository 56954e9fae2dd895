package dev.varve.cli.shards;

import dev.varve.protocol.ShardJob;
import dev.varve.protocol.ShardStatus;
import dev.varve.protocol.ShardStatus.Shard;
import dev.varve.protocol.ShownKey;
import java.io.IOException;
import java.util.Comparator;
import java.util.List;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/** Gives the cluster of {@code varve dev-cluster} its shards. Most keys begin with a small letter, so these are cut. */
public final class TrialShards {

    public static final int REPLICAS = 3;
    public static final int SHARDS_MAX = 12;

    private static final int LETTERS = 26;

    record Move(int shard, String from, String to) {}

    private TrialShards() {}

    /**
     * Enables, splits and spreads shards, with a paused balancer. A cluster that has enough shards stays as it is.
     *
     * @return a line for each shard
     */
    public static List<String> arrange(ShardClient shards, int count) throws IOException {
        ShardStatus status = shards.await("The nodes do not list their shards", list -> true);
        for (ShardJob job : status.jobs()) {
            if (job.isRunning()) { // The job is from an earlier start.
                shards.follow(job);
            }
        }
        status = whole(shards);
        if (status.shards().size() < count) {
            status = status.shards().isEmpty() ? shards.enable(REPLICAS, true).status() : status;
            for (ShownKey key : boundaries(count)) {
                if (status.shards().size() < count
                        && status.shards().stream().noneMatch(shard -> key.equals(shard.start()))) {
                    status = shards.splitAt(key.bytes()).status();
                }
            }
            for (Move move = nextMove(status); move != null; move = nextMove(status)) {
                status = shards.move(move.shard, move.from, move.to).status();
            }
        }
        return status.shards().stream()
                .map(shard -> "%-7s %s: keys %s"
                        .formatted("shard " + shard.id(), ShardText.nodes(shard), ShardText.keys(shard)))
                .toList();
    }

    private static ShardStatus whole(ShardClient shards) throws IOException {
        return shards.await(
                "A shard has no leader", list -> list.shards().stream().allMatch(shard -> shard.leader() != null));
    }

    /** Returns the first keys of all shards but the first. Four shards are cut at g, n and t. */
    static List<ShownKey> boundaries(int count) {
        return IntStream.range(1, count)
                .mapToObj(i -> ShownKey.of(Character.toString('a' + LETTERS * i / count)))
                .toList();
    }

    /** Returns a move from the fullest node to the emptiest one, or null if they differ by one replica at most. */
    static @Nullable Move nextMove(ShardStatus status) {
        List<String> nodes = status.nodes().stream()
                .filter(ShardStatus.Node::answers)
                .map(ShardStatus.Node::name)
                .sorted(Comparator.comparingInt(node -> on(status, node).size()))
                .toList();
        if (nodes.isEmpty()) {
            return null;
        }
        String from = nodes.getLast();
        String to = nodes.getFirst();
        if (on(status, from).size() - on(status, to).size() <= 1) {
            return null;
        }
        // A shard that has moved least goes first, and a leader that moves spreads the leaders too.
        return on(status, from).stream()
                .filter(shard -> shard.on(to) == null)
                .min(Comparator.comparingLong((Shard shard) -> moves(status, shard))
                        .thenComparing(shard -> !from.equals(shard.leader())))
                .map(shard -> new Move(shard.id(), from, to))
                .orElse(null);
    }

    private static long moves(ShardStatus status, Shard shard) {
        return status.jobs().stream()
                .filter(job -> job.shard() == shard.id() && job.to() != null)
                .count();
    }

    private static List<Shard> on(ShardStatus status, String node) {
        return status.shards().stream()
                .filter(shard -> shard.replicas().stream()
                        .anyMatch(replica ->
                                replica.node().equals(node) && !replica.state().equals("leaving")))
                .toList();
    }
}
