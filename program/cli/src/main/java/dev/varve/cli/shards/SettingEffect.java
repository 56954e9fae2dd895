package dev.varve.cli.shards;

import dev.varve.cli.Printable;
import dev.varve.cli.insight.Figures;
import dev.varve.protocol.ShardStatus;
import dev.varve.protocol.ShardStatus.Node;
import dev.varve.protocol.ShardStatus.Shard;
import dev.varve.storage.io.ByteSizes;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.function.ToLongFunction;
import org.jspecify.annotations.Nullable;

/**
 * What new settings of the balancer would do to the present data. The numbers are estimates.
 *
 * @param splitBytes the size limit that would be in force
 * @param freePlaces how many more splits the nodes have places for
 * @param merges how many merges would follow if the shards are idle
 * @param replaced the silent nodes whose replicas would be replaced at once
 * @param needsConfirmation true if the settings add splits, and all splits would take over half of the free places
 */
record SettingEffect(
        long splitBytes, long splits, long freePlaces, int merges, List<String> replaced, boolean needsConfirmation) {

    /** The size limit is at most this fraction (1/8) of the smallest disk. */
    private static final int DISK_PARTS = 8;

    /** A merged shard has less than this fraction (1/4) of the size limit. */
    private static final int MERGE_PARTS = 4;

    /** Returns the effect on a cluster with shards. */
    static SettingEffect of(ShardStatus status, ShardClient.Settings wanted) {
        return of(status, wanted, shard -> Objects.requireNonNullElse(shard.dataBytes(), shard.liveBytes()));
    }

    /** Returns whether writes that are not measured yet could make a confirmation necessary. */
    static boolean mayNeedConfirmation(ShardStatus status, ShardClient.Settings wanted) {
        return of(status, wanted, Shard::liveBytes).needsConfirmation;
    }

    private static SettingEffect of(ShardStatus status, ShardClient.Settings wanted, ToLongFunction<Shard> bytes) {
        ShardStatus.Balancer now = Objects.requireNonNull(status.balancer());
        List<Node> usable =
                status.nodes().stream().filter(node -> !node.draining()).toList();
        long splitBytes = usable.stream()
                .mapToLong(node -> node.diskBytes() / DISK_PARTS)
                .filter(limit -> limit > 0)
                .reduce(Objects.requireNonNullElse(wanted.maxShardBytes(), now.maxShardBytes()), Math::min);
        long[] sizes = status.shards().stream().mapToLong(bytes).toArray();
        long splits = splits(sizes, splitBytes);
        long freePlaces = usable.stream()
                        .mapToLong(node -> Math.max(0, node.replicaLimit() * 3 / 4 - node.replicas()))
                        .sum()
                / Math.max(1, status.replicas());
        return new SettingEffect(
                splitBytes,
                splits,
                freePlaces,
                merges(status.shards(), sizes, splitBytes),
                replaced(status, wanted.replaceAfterSeconds()),
                splits > splits(sizes, now.splitBytes()) && 2 * splits > freePlaces);
    }

    /** A shard gives up parts of half the limit, until one last split divides the rest. */
    private static long splits(long[] sizes, long limit) {
        long splits = 0;
        for (long size : sizes) {
            splits += size <= limit ? 0 : 1 + Math.ceilDiv(Math.max(0, size - 2 * limit), Math.max(1, limit / 2));
        }
        return splits;
    }

    private static int merges(List<Shard> shards, long[] sizes, long limit) {
        int merges = 0;
        long joined = 0;
        for (int i = 0; i < sizes.length; i++) {
            boolean joins = i > 0 && !shards.get(i).pinned() && joined + sizes[i] < limit / MERGE_PARTS;
            merges += joins ? 1 : 0;
            joined = sizes[i] + (joins ? joined : 0);
        }
        return merges;
    }

    private static List<String> replaced(ShardStatus status, @Nullable Long afterSeconds) {
        return status.nodes().stream()
                .filter(node -> afterSeconds != null && !node.answers() && node.silentSeconds() >= afterSeconds)
                .filter(node -> node.replicas() > 0)
                .map(Node::name)
                .toList();
    }

    /** Returns the sentences about the settings that were given. */
    List<String> lines(ShardClient.Settings wanted) {
        List<String> lines = new ArrayList<>();
        if (wanted.maxShardBytes() != null) {
            lines.add("With a limit of " + ByteSizes.show(splitBytes) + ", the present data need "
                    + (splits == 0 ? "no split" : "about " + Figures.counted(splits, "split"))
                    + ". The nodes have places for " + Figures.counted(freePlaces, "split") + ".");
            if (merges > 0) {
                lines.add("Small shards that stay idle are merged, which leaves about " + merges + " fewer.");
            }
        }
        replaced.forEach(node ->
                lines.add(Printable.of(node) + " has been silent for that long, so its replicas are replaced now."));
        return lines;
    }

    /** Adds the field {@code effect} to a JSON object. */
    String addTo(String object) {
        return object.substring(0, object.lastIndexOf('}'))
                + String.format(
                        Locale.ROOT,
                        ",\"effect\":{\"splitBytes\":%d,\"splits\":%d,\"freePlaces\":%d,\"merges\":%d,"
                                + "\"replacedNodes\":%d,\"needsConfirmation\":%b}}",
                        splitBytes,
                        splits,
                        freePlaces,
                        merges,
                        replaced.size(),
                        needsConfirmation);
    }
}
