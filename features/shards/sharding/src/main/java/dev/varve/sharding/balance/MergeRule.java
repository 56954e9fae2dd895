package dev.varve.sharding.balance;

import static java.util.Comparator.comparingLong;

import dev.varve.sharding.balance.ClusterPicture.Shard;
import dev.varve.sharding.balance.Plan.Cause;
import dev.varve.sharding.balance.Trends.Pair;
import dev.varve.storage.io.ByteSizes;
import java.util.List;
import java.util.stream.Stream;

/** The rule {@link Rule#MERGE}, and the limits of all merges. */
final class MergeRule {

    private MergeRule() {}

    static void plan(Draft draft) {
        List<Pair> smallestFirst = draft.trends.quiet().stream()
                .sorted(comparingLong(pair -> bytes(draft, pair)))
                .toList();
        for (Pair pair : smallestFirst) {
            Shard lower = draft.shard(pair.lower());
            Shard upper = draft.shard(pair.upper());
            if (mayMerge(draft, lower) && mayMerge(draft, upper)) {
                Trends.Load load = draft.trends.load();
                String reason = "together they have " + ByteSizes.show(bytes(draft, pair)) + " and "
                        + Figures.rate(load.rate(lower.id()) + load.rate(upper.id())) + ", and have stayed below "
                        + ByteSizes.show(draft.splitBytes / Observer.MERGE_PARTS) + " and "
                        + Figures.rate(load.busyRate() / Observer.MERGE_PARTS) + " for three rests";
                merge(draft, Rule.MERGE, lower, upper, reason);
            }
        }
    }

    private static long bytes(Draft draft, Pair pair) {
        return draft.shard(pair.lower()).ownBytes() + draft.shard(pair.upper()).ownBytes();
    }

    /** A merge would undo a recent move, and would give a drained node a further replica. */
    private static boolean mayMerge(Draft draft, Shard shard) {
        return draft.isSound(shard)
                && !shard.past().splitRests()
                && shard.past().resting().isEmpty()
                && draft.voters(shard).stream().allMatch(Host::isUsable);
    }

    /** Merges two {@linkplain Draft#isSound sound} neighbours of known sizes, unless one of their nodes cannot. */
    static void merge(Draft draft, Rule rule, Shard one, Shard other, String reason) {
        String oldArchiver = draft.trends.oldArchiver();
        if (oldArchiver != null) {
            draft.obstacle(
                    rule,
                    Cause.NOT_READY,
                    0,
                    null,
                    () -> "The balancer merges no shards, since " + oldArchiver + ". Upgrade that command.");
            return;
        }
        boolean oneCopies =
                one.ownBytes() == other.ownBytes() ? one.id() < other.id() : one.ownBytes() > other.ownBytes();
        Shard target = oneCopies ? one : other;
        Shard source = oneCopies ? other : one;
        if (draft.repairWaits
                || Stream.of(one, other)
                        .flatMap(shard -> draft.voters(shard).stream())
                        .anyMatch(host -> host.merges)) {
            return;
        }
        for (Host host : draft.voters(target)) {
            boolean hasPlace = host.hasPlaceForMerge();
            if (!hasPlace || !host.mayCopy(source.ownBytes())) {
                if (host.leaving == 0) { // Otherwise it will soon have a place, and more room.
                    draft.obstacle(
                            rule,
                            hasPlace ? Cause.NO_ROOM : Cause.REPLICA_LIMIT,
                            target.id(),
                            host,
                            () -> "Shard " + target.id() + " cannot be merged with shard " + source.id() + ": "
                                    + (hasPlace
                                            ? "the copy would fill the disk of '" + host.name + "' beyond 80 %"
                                            : "'" + host.name + "' has as many replicas as its memory allows")
                                    + ". Move shard " + target.id() + " with 'varve shards move', or add a node.");
                }
                return;
            }
        }
        draft.merge(rule, target, source, reason);
    }
}
