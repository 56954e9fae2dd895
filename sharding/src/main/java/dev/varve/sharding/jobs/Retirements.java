package dev.varve.sharding.jobs;

import dev.varve.commands.shards.Descriptor;
import dev.varve.commands.shards.Merge;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.catalogue.Job;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Decides when a retired shard is gone, and deletes the replicas of gone shards. It does so also while the balancer is
 * paused. Used by the thread of {@link ShardJobs}.
 */
final class Retirements {

    /** Since when each shard is known to be retired, in cluster time. The row of its job may be forgotten. */
    private final Map<Integer, Long> sinceMicros = new HashMap<>();

    /** Returns the key of a retired shard among the {@linkplain NodeReport#waits waits} of the jobs. */
    static long waitKey(int shard) {
        return -shard;
    }

    /** Returns the next action for a retired shard without a job. */
    Action next(Catalogue.Listed row, Catalogue catalogue, Picture picture) {
        sinceMicros.keySet().removeIf(shard -> !catalogue.isRetired(shard));
        long since = sinceMicros.computeIfAbsent(row.id(), _ -> retiredMicros(row.descriptor(), catalogue, picture));
        if (picture.nowMicros() - since
                < TimeUnit.MICROSECONDS.convert(catalogue.balancing().rest())) {
            return new Action.Wait("the balancer's rest has not passed");
        }
        for (Catalogue.Listed heir : catalogue.listed()) {
            if (heir.descriptor().range().overlaps(row.descriptor().lastRange())
                    && !isWhole(heir, catalogue, picture)) {
                return new Action.Wait("shard " + heir.id() + " lacks a replica");
            }
        }
        NodeReport.Replica leader = picture.leader(row.id());
        if (leader == null) {
            return JobSteps.leaderless(row.id());
        }
        List<Order> orders = new ArrayList<>();
        for (NodeReport.Replica replica : picture.replicas(row.id())) {
            if (replica.runs()) {
                orders.add(new Order.Release(replica.node(), row.id(), replica.equals(leader)));
            }
        }
        return orders.stream().anyMatch(order -> order.node().equals(leader.node()))
                ? new Action.Send(orders, new Action.Write(catalogue.markingGone(List.of(row.id()))), false)
                : JobSteps.leaderless(row.id());
    }

    private static long retiredMicros(Descriptor shard, Catalogue catalogue, Picture picture) {
        Merge merge = Objects.requireNonNull(shard.mergedInto());
        return catalogue.jobs().stream()
                .filter(job -> job.child() == merge.merged() && !job.isRunning())
                .mapToLong(Job::endedMicros)
                .findFirst()
                .orElse(picture.nowMicros());
    }

    private static boolean isWhole(Catalogue.Listed shard, Catalogue catalogue, Picture picture) {
        return picture.leader(shard.id()) != null
                && shard.voters().stream()
                                .filter(voter -> picture.runs(shard.id(), voter))
                                .count()
                        >= catalogue.replicas();
    }

    /** Returns the orders that delete the replicas of a gone shard, or null if no node reports one. */
    static @Nullable Action delete(int shard, Picture picture) {
        List<Order> orders = picture.replicas(shard).stream()
                .<Order>map(replica -> new Order.Delete(replica.node(), shard, replica.member()))
                .toList();
        return orders.isEmpty() ? null : new Action.Send(orders, new Action.Wait("its replicas are deleted"), false);
    }
}
