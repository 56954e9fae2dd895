package dev.varve.sharding.balance;

import static java.util.Comparator.comparingDouble;
import static java.util.Comparator.comparingInt;

import dev.varve.sharding.balance.ClusterPicture.Shard;
import dev.varve.sharding.balance.Plan.Cause;
import java.util.Comparator;
import java.util.List;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * The rule {@link Rule#LEADERS}, and the transfers of a drain. A transfer by load leaves its source the busier node,
 * and a transfer by count overloads no node. So neither undoes the other.
 */
final class LeaderRule {

    /** A node is overloaded above so many times the mean. */
    private static final double MEAN_FACTOR = 1.25;

    /** A shard with a smaller part of its leader's load is not worth an election. */
    private static final double PART_MIN = 0.02;

    private final Draft draft;
    private final Trends.Load load;
    private final double meanRate;

    /** A shard with a node that could lead it. */
    private record Heir(Shard shard, Host host) {}

    LeaderRule(Draft draft) {
        this.draft = draft;
        this.load = draft.trends.load();
        this.meanRate = draft.hosts.stream().mapToDouble(host -> host.ledRate).sum() / Math.max(1, draft.usable.size());
    }

    /** Transfers one shard of a drained node. */
    void drain(Host from) {
        handOver(Rule.DRAIN, from, _ -> true);
    }

    void plan() {
        for (Host from : usable(comparingDouble(host -> -host.ledRate))) {
            if (load.isSettled() && isOverload(from.ledRate)) {
                relieve(from);
            }
        }
        for (Host from : usable(comparingInt(host -> -host.leads))) {
            handOver(
                    Rule.LEADERS,
                    from,
                    heir -> heir.host.leads + 2 <= from.leads
                            && mayChange(heir)
                            && (rate(heir) == 0 || !isOverload(heir.host.ledRate + rate(heir))));
        }
        for (Host to : draft.usable) {
            if (!to.staysBelow(Host.FULL, 0) && to.shards.stream().anyMatch(shard -> isLedByBusier(shard, to))) {
                draft.obstacle(
                        Rule.LEADERS,
                        Cause.NO_TARGET,
                        0,
                        to,
                        () -> "'" + to.name + "' leads fewer shards than other nodes, and gets no more, because its"
                                + " disk is too full. Free some space there, or add a node.");
            }
        }
    }

    private List<Host> usable(Comparator<Host> order) {
        return draft.usable.stream().sorted(order).toList();
    }

    private boolean isOverload(double rate) {
        return rate > load.busyRate() && rate > MEAN_FACTOR * meanRate;
    }

    private double rate(Heir heir) {
        return load.rate(heir.shard.id());
    }

    /** Transfers the busiest shard that has at most half the difference between two nodes. */
    private void relieve(Host from) {
        heirs(from)
                .filter(heir -> mayChange(heir) && rate(heir) >= PART_MIN * from.ledRate)
                .filter(heir -> 2 * rate(heir) <= from.ledRate - heir.host.ledRate)
                .max(comparingDouble(this::rate).thenComparingDouble(heir -> -heir.host.ledRate))
                .ifPresent(heir -> draft.lead(
                        Rule.LEADERS,
                        heir.shard,
                        from,
                        heir.host,
                        from.name + " leads " + Figures.rate(from.ledRate) + ", the mean is " + Figures.rate(meanRate)
                                + ", and the shard gets " + Figures.rate(rate(heir))));
    }

    /** Transfers one shard of a leader, to the node that leads the fewest. */
    private void handOver(Rule rule, Host from, Predicate<Heir> filter) {
        heirs(from)
                .filter(filter)
                .min(comparingInt(heir -> heir.host.leads))
                .ifPresent(heir -> draft.lead(rule, heir.shard, from, heir.host, ""));
    }

    private Stream<Heir> heirs(Host from) {
        return from.shards.stream()
                .filter(shard -> !from.transfers && from.name.equals(shard.leader()) && draft.isIdle(shard))
                .flatMap(shard -> draft.voters(shard).stream()
                        .filter(to -> to.isUsable() && !to.transfers && !to.equals(from))
                        .filter(to -> shard.current().contains(to.name))
                        .map(to -> new Heir(shard, to)));
    }

    /** A leader with a full disk hands over by itself, so such a node gets none. */
    private static boolean mayChange(Heir heir) {
        Shard shard = heir.shard;
        return shard.isWhole() && !shard.retires() && !shard.past().leaderRests() && heir.host.staysBelow(Host.FULL, 0);
    }

    private boolean isLedByBusier(Shard shard, Host than) {
        String leader = shard.leader();
        return leader != null && !shard.retires() && draft.host(leader).leads >= than.leads + 2;
    }
}
