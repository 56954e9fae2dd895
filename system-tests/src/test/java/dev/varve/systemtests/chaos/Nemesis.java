package dev.varve.systemtests.chaos;

import dev.varve.systemtests.ClusterProcesses;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * Lets faults happen, in rounds: one, or one to a process and one to the network at once, then peace until writing goes
 * on, and now and then until all nodes have caught up. If they do not, that is a finding as well. For one thread.
 */
final class Nemesis {

    private static final long HOLD_NANOS_MIN = TimeUnit.MILLISECONDS.toNanos(200);
    private static final long HOLD_NANOS_MAX = TimeUnit.SECONDS.toNanos(4);
    private static final long PEACE_NANOS_MAX = TimeUnit.SECONDS.toNanos(1);
    private static final int WRITES_OF_RECOVERY = 20;

    /** A run that has done too little with its shards goes on for so long at most. */
    private static final long OVERTIME_NANOS = TimeUnit.MINUTES.toNanos(3);

    private static final int ROUNDS_BETWEEN_COMPARISONS = 6;

    private final Chaos chaos;
    private final ClusterProcesses cluster;
    private final Leaders leaders;
    private final @Nullable ShardChaos shards;
    private final SplittableRandom random;
    private final Map<String, Fault> ofProcesses;
    private final Map<String, Fault> ofNetwork;
    private final Map<String, Integer> counts = new TreeMap<>();
    private final List<String> order = new ArrayList<>();
    private int rounds;
    private long lastedNanos;

    Nemesis(
            Chaos chaos,
            ClusterProcesses cluster,
            Leaders leaders,
            @Nullable ShardChaos shards,
            Map<String, Fault> ofProcesses,
            Map<String, Fault> ofNetwork,
            SplittableRandom random) {
        this.chaos = chaos;
        this.cluster = cluster;
        this.leaders = leaders;
        this.shards = shards;
        this.ofProcesses = ofProcesses;
        this.ofNetwork = ofNetwork;
        this.random = random;
    }

    /** Goes on until the time is over, or the run {@linkplain Chaos#isOver is}. */
    void run(long nanos) {
        long begin = chaos.recorder().nanos();
        long end = begin + nanos;
        while (chaos.recorder().nanos() < end + overtimeNanos() && !chaos.isOver()) {
            LockSupport.parkNanos(random.nextLong(PEACE_NANOS_MAX));
            chaos.attempt(Check.HARNESS, this::round);
        }
        lastedNanos = chaos.recorder().nanos() - begin;
    }

    private long overtimeNanos() {
        return shards != null && shards.lack() != null ? OVERTIME_NANOS : 0;
    }

    private void round() throws IOException, InterruptedException {
        int kind = random.nextInt(5);
        boolean both = !ofProcesses.isEmpty() && !ofNetwork.isEmpty();
        Thread second = null;
        if (both && kind == 0) {
            Strike beside = draw(ofNetwork);
            second = Thread.startVirtualThread(() -> strike(beside));
        }
        strike(draw((both ? kind <= 2 : ofNetwork.isEmpty()) ? ofProcesses : ofNetwork));
        if (second != null) {
            second.join();
        }
        if (chaos.awaitReady(cluster) && awaitWrites() && ++rounds % ROUNDS_BETWEEN_COMPARISONS == 0) {
            if (shards != null) {
                shards.awaitWhole();
            }
            chaos.awaitCaughtUp(cluster);
        }
    }

    /** The next fault, and the node that it affects. */
    private record Strike(String kind, Fault fault, String target, long holdNanos, SplittableRandom random) {}

    /** All kinds are equally likely. Half of the faults affect a leader. */
    private Strike draw(Map<String, Fault> faults) {
        if (order.stream().noneMatch(faults::containsKey)) {
            order.addAll(faults.keySet());
        }
        List<String> left = order.stream().filter(faults::containsKey).toList();
        String kind = left.get(random.nextInt(left.size()));
        order.remove(kind);
        Fault fault = faults.get(kind);
        List<String> nodes = cluster.names();
        String leader = shards == null ? leaders.leader() : shards.anyLeader(leaders.leader(), random);
        String target = random.nextBoolean() ? leader : nodes.get(random.nextInt(nodes.size()));
        long hold = random.nextLong(HOLD_NANOS_MIN, HOLD_NANOS_MAX);
        return new Strike(kind, Objects.requireNonNull(fault), target, hold, random.split());
    }

    private void strike(Strike strike) {
        long begin = chaos.recorder().nanos();
        String said = "";
        try {
            said = strike.fault().strike(strike.target(), strike.holdNanos(), strike.random());
        } catch (Exception | AssertionError e) {
            // The faults throw this if a node does not stop cleanly, or does not repair its damage.
            Check check = e instanceof IllegalStateException ? Check.LIVENESS : Check.HARNESS;
            chaos.violation(check, strike.kind() + " of " + strike.target() + " failed: " + e);
        }
        chaos.timeline()
                .fault(
                        strike.kind(),
                        strike.target() + " " + said,
                        begin,
                        chaos.recorder().nanos());
        synchronized (counts) {
            counts.merge(strike.kind(), 1, Integer::sum);
        }
    }

    private boolean awaitWrites() throws IOException, InterruptedException {
        long goal = chaos.timeline().writes() + WRITES_OF_RECOVERY;
        return chaos.awaitInPeace(
                        cluster,
                        "nobody can write although nothing is done to the nodes",
                        () -> chaos.timeline().writes() >= goal)
                && (shards == null || shards.awaitSpanningWrites());
    }

    /** Returns for how long the faults went on. */
    long seconds() {
        return TimeUnit.NANOSECONDS.toSeconds(lastedNanos);
    }

    int total() {
        return counts().values().stream().mapToInt(Integer::intValue).sum();
    }

    /** How often what happened. */
    Map<String, Integer> counts() {
        synchronized (counts) {
            return new TreeMap<>(counts);
        }
    }
}
