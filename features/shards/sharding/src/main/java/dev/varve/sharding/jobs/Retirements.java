package dev.varve.sharding.jobs;

import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.Merge;
import dev.varve.sharding.balance.Places;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.catalogue.Job;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Decides when a retired shard is gone, and deletes the replicas of gone shards. It does so also while the balancer is
 * paused. Used by the thread of {@link ShardJobs}.
 *
 * <p>A retired shard is gone when each running replica has confirmed that no backup needs it, and its leader has
 * confirmed that it has no prepared row and no decision row.
 */
final class Retirements {

    /** Since when each shard is known to be retired, in cluster time. The row of its job may be forgotten. */
    private final Map<Integer, Long> sinceMicros = new HashMap<>();

    /** The shards that were seen on a crowded node. The deletion of one must not prolong the rest of its partner. */
    private final Set<Integer> crowding = new HashSet<>();

    private Set<Integer> inTheWay = Set.of();

    /** Returns the key of a retired shard among the {@linkplain NodeReport#waits waits} of the jobs. */
    static long waitKey(int shard) {
        return -shard;
    }

    /** Notes the shards that are {@linkplain Places#inTheWay in the way}. Returns the rows that cancel their moves. */
    List<Catalogue.Change> giveWay(Set<Integer> shards, Catalogue catalogue) {
        inTheWay = shards;
        return catalogue.runningJobs().stream()
                .filter(job -> job.kind() == Job.Kind.MOVE && job.step() == Job.Step.FETCH && !job.isCancelling())
                .filter(job -> shards.contains(job.shard()) && catalogue.isRetired(job.shard()))
                .<Catalogue.Change>map(job -> job.cancelling("the shard is retired, and gives way to a repair"))
                .toList();
    }

    /** Returns the next action for a retired shard without a job. */
    Action next(Catalogue.Listed row, Catalogue catalogue, Picture picture) {
        sinceMicros.keySet().removeIf(shard -> !catalogue.isRetired(shard));
        long since = sinceMicros.computeIfAbsent(
                row.id(), _ -> retiredMicros(row.descriptor(), catalogue).orElse(picture.nowMicros()));
        crowding.retainAll(sinceMicros.keySet());
        if (crowds(row, catalogue, picture)) {
            crowding.add(row.id());
        }
        boolean givesWay = inTheWay.contains(row.id());
        if (restLeft(since, givesWay || crowding.contains(row.id()), catalogue, picture)
                .isPositive()) {
            return new Action.Wait("the balancer's rest has not passed");
        }
        for (Catalogue.Listed heir : catalogue.listed()) {
            if (heir.descriptor().range().overlaps(row.descriptor().lastRange())
                    && (givesWay ? picture.leader(heir.id()) == null : !isWhole(heir, catalogue, picture))) {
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

    /** Returns for how long a retired shard still rests, as far as the catalogue shows that. May be negative. */
    static Duration restLeft(Catalogue.Listed row, Catalogue catalogue, Picture picture) {
        long since = retiredMicros(row.descriptor(), catalogue)
                .orElse(Repairs.isReshaped(row.id(), catalogue) ? picture.nowMicros() : 0);
        return restLeft(since, crowds(row, catalogue, picture), catalogue, picture);
    }

    private static Duration restLeft(long sinceMicros, boolean isShort, Catalogue catalogue, Picture picture) {
        Duration usual = catalogue.balancing().rest();
        Duration rest = isShort && usual.compareTo(Places.SHORT_REST) > 0 ? Places.SHORT_REST : usual;
        return rest.minus(picture.nowMicros() - sinceMicros, ChronoUnit.MICROS);
    }

    /** Returns whether a node of a shard uses places that are meant for repairs. */
    private static boolean crowds(Catalogue.Listed row, Catalogue catalogue, Picture picture) {
        return catalogue.nodes(row.id()).stream().anyMatch(node -> {
            NodeReport report = picture.reports().get(node);
            return report != null && catalogue.replicasOn(node) > report.splitLimit();
        });
    }

    private static OptionalLong retiredMicros(Descriptor shard, Catalogue catalogue) {
        Merge merge = Objects.requireNonNull(shard.mergedInto());
        return catalogue.jobs().stream()
                .filter(job -> job.child() == merge.merged() && !job.isRunning())
                .mapToLong(Job::endedMicros)
                .findFirst();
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
