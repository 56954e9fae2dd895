package dev.varve.sharding.balance;

import static java.util.Comparator.comparingLong;

import dev.varve.sharding.balance.ClusterPicture.Shard;
import dev.varve.sharding.balance.Plan.Cause;
import dev.varve.sharding.balance.Trends.End;
import dev.varve.sharding.balance.Trends.SplitPrefix;
import dev.varve.storage.io.ByteSizes;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The rule {@link Rule#KEEP}. It takes one step at a time for each prefix. First it splits off the larger parts outside
 * the prefix. Then the largest piece copies its neighbours, so no key is copied twice.
 */
final class KeepRule {

    private KeepRule() {}

    static void plan(Draft draft) {
        draft.trends.prefixes().forEach(prefix -> join(draft, prefix));
    }

    private static void join(Draft draft, SplitPrefix prefix) {
        List<Shard> pieces =
                new ArrayList<>(prefix.shards().stream().map(draft::shard).toList());
        if (pieces.stream().anyMatch(draft::isBusy)
                || !pieces.stream().allMatch(piece -> isReady(draft, piece))
                || prefix.ends().stream().anyMatch(end -> end.outsideBytes() < 0)) {
            return;
        }
        List<End> toSplit = prefix.ends().stream()
                .filter(end -> end.outsideBytes() > draft.splitBytes / Observer.MERGE_PARTS)
                .toList();
        for (End end : toSplit) {
            Shard shard = draft.shard(end.shard());
            if (lackingNode(draft, end) == null) {
                String reason = ByteSizes.show(end.outsideBytes()) + " of its keys lie outside a kept prefix, which is"
                        + " being joined";
                draft.splitUnlessBusy(
                        new Plan.Split(Rule.KEEP, shard.id(), smallerBytes(draft, end), end.upper(), reason));
                return;
            }
            pieces.remove(shard);
        }
        if (pieces.size() < 2) {
            toSplit.forEach(end -> cannotSplit(draft, end));
            return;
        }
        // The merges of the other pieces free places for a split that lacks one.
        int largest = pieces.indexOf(Collections.max(pieces, comparingLong(Shard::ownBytes)));
        MergeRule.merge(
                draft,
                Rule.KEEP,
                pieces.get(largest),
                pieces.get(largest == 0 ? 1 : largest - 1),
                "a kept prefix lies in " + prefix.shards().size() + " shards");
    }

    /** Notes an obstacle unless a piece without a job is ready, or only waits for its size. */
    private static boolean isReady(Draft draft, Shard piece) {
        if (draft.isSound(piece) && !piece.past().splitRests()) {
            return piece.ownBytes() >= 0;
        }
        draft.obstacle(
                Rule.KEEP,
                Cause.NOT_READY,
                piece.id(),
                null,
                () -> "A kept prefix cannot be joined now: shard " + piece.id()
                        + (piece.past().splitRests()
                                ? " rests after a cancelled job. Wait for the end of its rest (--rest)."
                                : " lacks a leader, or a replica lags or is missing. The merges go on when its"
                                        + " replicas run and have caught up."));
        return false;
    }

    private static long smallerBytes(Draft draft, End end) {
        return Math.clamp(draft.shard(end.shard()).ownBytes() - end.outsideBytes(), 0, end.outsideBytes());
    }

    /** Returns a node that has no place or no room for the split at an end, or null. */
    private static @Nullable Host lackingNode(Draft draft, End end) {
        return draft.voters(draft.shard(end.shard())).stream()
                .filter(host -> host.held >= host.capacity.splitLimit() || !host.hasRoomFor(smallerBytes(draft, end)))
                .findFirst()
                .orElse(null);
    }

    private static void cannotSplit(Draft draft, End end) {
        Host host = lackingNode(draft, end);
        if (host != null && host.leaving == 0) {
            boolean hasPlace = host.held < host.capacity.splitLimit();
            draft.obstacle(
                    Rule.KEEP,
                    hasPlace ? Cause.NO_ROOM : Cause.REPLICA_LIMIT,
                    end.shard(),
                    host,
                    () -> "Shard " + end.shard() + " cannot be split at the end of a kept prefix: "
                            + (hasPlace
                                    ? "the disk of '" + host.name + "' is too full. Free some space there"
                                    : "'" + host.name + "' has " + host.held + " replicas, and splits stop at "
                                            + host.capacity.splitLimit() + ". Raise --max-shard-size")
                            + ", or add a node.");
        }
    }
}
