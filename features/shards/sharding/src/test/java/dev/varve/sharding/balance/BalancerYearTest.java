package dev.varve.sharding.balance;

import static dev.varve.sharding.balance.ModelCluster.GIB;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sharding.balance.ModelCluster.Node;
import dev.varve.sharding.balance.Plan.Cause;
import dev.varve.testkit.Seeds;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.PriorityQueue;
import java.util.Queue;
import java.util.TreeMap;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * A model of a cluster that grows from 60 to 100 nodes of 1 TiB in three zones. Evenly spread keys grow by 16 GiB a
 * day, and ascending keys expire after 30 days. A node restarts each day, and each week one is lost or drained. The
 * real balancer runs, but no server, and a move copies 32 MiB a second. The cluster exceeds the limit of 30 nodes on
 * purpose: the model tests the balancer's rules, and says nothing about servers of that number.
 *
 * <p>With {@code -Dvarve.balancer.year=true} the tests take some minutes, and print these figures. Otherwise 15 nodes
 * run for two months. New ascending keys all arrive on three nodes, so about each of their replicas is moved once.
 *
 * <pre>
 * ascending keys a day                     10 GiB                 60 GiB
 * data at the end                          6.0 TiB                7.5 TiB
 * shards, and empty ones among them        585, 1                 734, 1
 * moved by replace, drain and spread       2.6, 2.5, 24.9 TiB     3.9, 3.7, 91.2 TiB
 * some shard lacks a replica               28 h (18 by restarts)  29 h (18 by restarts)
 * the longest such time                    39 minutes             66 minutes
 * </pre>
 */
@Tag("proof")
class BalancerYearTest {

    private static final boolean FULL = Boolean.getBoolean("varve.balancer.year");
    private static final int DAYS = FULL ? 365 : 60;
    private static final int NODES = FULL ? 100 : 15;

    /** The short run fills its nodes as far as the long one. */
    private static final double SCALE = NODES / 100.0 * 365 / DAYS;

    private static final long HOUR = 3600;
    private static final long DAY = 24 * HOUR;
    private static final long LIFETIME = 30 * DAY * DAYS / 365;
    private static final long RESTART = 180;
    private static final double TIB = 1L << 40;

    private final ModelCluster cluster = new ModelCluster(3);
    private final RandomGenerator random = Seeds.random(Seeds.first());
    private final Queue<Event> events = new PriorityQueue<>(Comparator.comparingLong(Event::time));

    private long degradedSeconds;
    private long longestDegradedSeconds;
    private long splitsStopDay = -1;
    private double fullest;

    private record Event(long time, Runnable action) {}

    @Test
    void aFewAscendingKeysLeaveRoomForAllSplits() {
        run((long) (10 * GIB * SCALE));

        assertThat(splitsStopDay).isNegative();
        // These only explain why a node has less than its share.
        assertThat(cluster.plan.obstacles())
                .allMatch(obstacle -> obstacle.rule() == Rule.SPREAD)
                .allMatch(obstacle -> obstacle.text().contains("has a replica in its zone already"));
        assertThat(cluster.shards).allMatch(shard -> shard.bytes() <= 16 * GIB && Limits.pairs(shard.voters) == 0);
        assertThat(longestDegradedSeconds).isLessThan(6 * HOUR);
    }

    @Test
    void mergesRemoveTheEmptyShardsOfManyAscendingKeys() {
        run((long) (60 * GIB * SCALE));

        assertThat(splitsStopDay).isNegative();
        assertThat(cluster.shards).hasSizeLessThan(11 * NODES).allMatch(shard -> shard.bytes() <= 16 * GIB);
        assertThat(cluster.picture().emptyShards()).hasSizeLessThan(2);
    }

    private void run(long ascendingBytesPerDay) {
        for (int i = 0; i < NODES * 3 / 5; i++) {
            cluster.addNode("z" + i % 3, 1024 * GIB);
        }
        List<Node> first = List.copyOf(cluster.nodes.values()).subList(0, 3);
        cluster.addShard(first, false, 0, 1);
        cluster.addShard(first, true, 0, Double.MAX_VALUE);
        schedule();
        long degradedFor = 0;
        while (cluster.now < DAYS * DAY && splitsStopDay < 0) {
            cluster.density = 16 * GIB * SCALE * (cluster.now + 1) / DAY;
            cluster.ascendedBytes = (double) ascendingBytesPerDay / DAY * cluster.now;
            cluster.expiredBytes = (double) ascendingBytesPerDay / DAY * Math.max(0, cluster.now - LIFETIME);
            while (!events.isEmpty() && events.element().time <= cluster.now) {
                events.remove().action.run();
            }
            cluster.step();
            observe();
            long next = cluster.nextChange(
                    Math.min(cluster.now + 2 * HOUR, events.isEmpty() ? Long.MAX_VALUE : events.element().time));
            boolean isDegraded = cluster.shards.stream().anyMatch(shard -> shard.running() < 3);
            degradedFor = isDegraded ? degradedFor + next - cluster.now : 0;
            degradedSeconds += isDegraded ? next - cluster.now : 0;
            longestDegradedSeconds = Math.max(longestDegradedSeconds, degradedFor);
            cluster.now = next;
        }
        BalancerSimulationTest.settle(cluster);
        new Limits(cluster).checkStable();
        report(ascendingBytesPerDay);
    }

    /** Restarts and losses lie twelve hours apart, as an operator would keep them. */
    private void schedule() {
        for (int i = 0; i < NODES * 2 / 5; i++) {
            String zone = "z" + i % 3;
            events.add(new Event((i + 1L) * DAYS * DAY * 5 / 4 / NODES, () -> cluster.addNode(zone, 1024 * GIB)));
        }
        for (int day = 0; day < DAYS; day++) {
            events.add(new Event(day * DAY + 6 * HOUR, this::restart));
            if (day % 7 == 3) {
                boolean drains = day % 14 == 3;
                events.add(new Event(day * DAY + 18 * HOUR, () -> leave(drains)));
            }
        }
    }

    private Node anyNode() {
        List<Node> usable =
                cluster.nodes.values().stream().filter(Node::isUsable).toList();
        return usable.get(random.nextInt(usable.size()));
    }

    private void restart() {
        Node node = anyNode();
        node.silentSince = cluster.now;
        events.add(new Event(cluster.now + RESTART, () -> node.silentSince = -1));
    }

    /** The operator replaces the machine a day later. */
    private void leave(boolean drains) {
        Node node = anyNode();
        node.draining = drains;
        node.silentSince = drains ? -1 : cluster.now;
        events.add(new Event(cluster.now + DAY, () -> {
            cluster.addNode(node.zone, node.diskBytes);
            if (node.held == 0 && !node.votes) {
                cluster.nodes.remove(node.name);
            }
        }));
    }

    private void observe() {
        if (splitsStopDay < 0
                && cluster.plan.obstacles().stream().anyMatch(obstacle -> obstacle.cause() == Cause.EMPTY_SHARDS)) {
            splitsStopDay = cluster.now / DAY;
        }
        cluster.nodes.values().forEach(node -> fullest = Math.max(fullest, node.fullness(0)));
    }

    private void report(long ascendingBytesPerDay) {
        System.out.printf(
                Locale.ROOT,
                "%d days with %d GiB of ascending keys a day: %d nodes hold %.1f TiB in %d shards, of which %d are"
                        + " empty, and the largest has %d GiB. Empty shards stop splits: %s. The fullest disk had %.0f %%.%n"
                        + "  %d moves copied %.1f TiB: %s.%n"
                        + "  Some shard lacked a replica for %.1f hours in all, and for %d minutes at a time.%n",
                cluster.now / DAY,
                ascendingBytesPerDay / GIB,
                cluster.nodes.size(),
                cluster.shards.stream().mapToLong(ModelCluster.Shard::bytes).sum() / TIB,
                cluster.shards.size(),
                cluster.picture().emptyShards().size(),
                cluster.shards.stream()
                                .mapToLong(ModelCluster.Shard::bytes)
                                .max()
                                .orElse(0)
                        / GIB,
                splitsStopDay < 0 ? "never" : "from day " + splitsStopDay,
                100 * fullest,
                cluster.moves,
                cluster.movedBytes.values().stream().mapToLong(bytes -> bytes).sum() / TIB,
                new TreeMap<>(cluster.movedBytes)
                        .entrySet().stream()
                                .map(moved -> String.format(
                                        Locale.ROOT, "%s %.1f", moved.getKey().label(), moved.getValue() / TIB))
                                .collect(Collectors.joining(", ")),
                (double) degradedSeconds / HOUR,
                longestDegradedSeconds / 60);
    }
}
