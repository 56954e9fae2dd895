package dev.varve.sharding.balance;

import dev.varve.sharding.balance.ClusterPicture.Shard;
import dev.varve.sharding.balance.Plan.Cause;
import dev.varve.sharding.balance.Trends.Hot;

/** The rule {@link Rule#LOAD}. It leaves half of each node's places to the data, since any client can cause load. */
final class LoadRule {

    private LoadRule() {}

    static void plan(Draft draft) {
        for (Hot hot : draft.trends.load().hot()) {
            Shard shard = draft.shard(hot.shard());
            long childBytes = shard.ownBytes() / 2;
            if (draft.isSound(shard)
                    && shard.ownBytes() >= 0
                    && !shard.past().splitRests()
                    && draft.voters(shard).stream().allMatch(host -> canSplit(draft, hot, host, childBytes))) {
                String reason = "it gets " + Figures.rate(hot.rate()) + ", which is " + Math.round(100 * hot.share())
                        + " % of all, and the limit is "
                        + Figures.rate(draft.trends.load().busyRate());
                draft.splitUnlessBusy(new Plan.Split(Rule.LOAD, shard.id(), childBytes, hot.upper(), reason));
            }
        }
    }

    private static boolean canSplit(Draft draft, Hot hot, Host host, long childBytes) {
        int limit = host.capacity.replicaLimit() / 2;
        boolean hasPlace = host.held < limit;
        if (hasPlace && host.hasRoomFor(childBytes)) {
            return true;
        } else if (host.leaving == 0 && !host.splits) {
            draft.obstacle(
                    Rule.LOAD,
                    hasPlace ? Cause.NO_ROOM : Cause.REPLICA_LIMIT,
                    hot.shard(),
                    host,
                    () -> "Shard " + hot.shard() + " gets " + Figures.rate(hot.rate()) + ", and is not split: "
                            + (hasPlace
                                    ? "the disk of '" + host.name + "' is too full. Free some space there"
                                    : "'" + host.name + "' has " + host.held + " replicas, and splits for load stop at "
                                            + limit + ". Split it by hand")
                            + ", or add a node.");
        }
        return false;
    }
}
