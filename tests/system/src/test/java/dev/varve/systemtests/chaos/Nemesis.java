package dev.varve.systemtests.chaos;

import dev.varve.systemtests.ClusterProcesses;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/**
 * Lets faults happen, in rounds: one, or one to a process and one to the network at once, then peace until writing goes
 * on, and now and then until all nodes have caught up. If they do not, that is a finding as well. With shards, some
 * rounds are {@linkplain JobAim aimed at a job}. For one thread.
 */
final class Nemesis {

    private static final long HOLD_NANOS_MIN = TimeUnit.MILLISECONDS.toNanos(200);
    private static final long HOLD_NANOS_MAX = TimeUnit.SECONDS.toNanos(4);
    private static final long PEACE_NANOS_MAX = TimeUnit.SECONDS.toNanos(1);
    private static final int ROUNDS_BETWEEN_COMPARISONS = 6;

    /** The first round is aimed, since shards are enabled only once. */
    private static final int ROUNDS_BETWEEN_AIMS = 3;

    /** The faults that take effect at once, and can break a step. */
    private static final Set<String> AIMED =
            Set.of("kill", "kill-all", "pause", "isolate", "partition", "partition-reset");

    private final Chaos chaos;
    private final ClusterProcesses cluster;
    private final Leaders leaders;
    private final @Nullable ShardChaos shards;
    private final SplittableRandom random;
    private final Map<String, Fault> ofProcesses;
    private final Map<String, Fault> ofNetwork;
    private final Map<String, Fault> ofJobs = new TreeMap<>();
    private final Map<String, Integer> counts = new TreeMap<>();
    private final List<String> order = new ArrayList<>();
    private final List<String> aimedOrder = new ArrayList<>();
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
        ofJobs.putAll(ofProcesses);
        ofJobs.putAll(ofNetwork);
        ofJobs.keySet().retainAll(AIMED);
    }

    /**
     * Goes on until the run is {@linkplain Chaos#isLate late} or {@linkplain Chaos#isOver over}. A {@link Sleep} may
     * follow.
     */
    void run() {
        long begin = chaos.recorder().nanos();
        chaos.throughput().recovered(begin);
        while (!chaos.isLate() && !chaos.isOver()) {
            chaos.attempt(Check.HARNESS, this::round);
        }
        lastedNanos = chaos.recorder().nanos() - begin;
        Sleep sleep = shards == null ? null : shards.sleep();
        if (sleep != null && !chaos.isOver()) {
            strike(draw(Map.of("sleep", sleep), new ArrayList<>()));
            chaos.attempt(Check.HARNESS, () -> {
                if (chaos.awaitReady(cluster) && awaitWrites()) {
                    sleep.awaitDeletion();
                }
            });
        }
    }

    private void round() throws IOException, InterruptedException {
        if (shards != null && !ofJobs.isEmpty() && rounds % ROUNDS_BETWEEN_AIMS == 0) {
            strikeJob(shards.aim());
        } else {
            LockSupport.parkNanos(random.nextLong(PEACE_NANOS_MAX));
            strikeAny();
        }
        rounds++;
        if (chaos.awaitReady(cluster) && awaitWrites() && rounds % ROUNDS_BETWEEN_COMPARISONS == 0 && !chaos.isLate()) {
            if (shards != null) {
                shards.awaitWhole();
            }
            chaos.awaitCaughtUp(cluster);
        }
    }

    private void strikeJob(JobAim aim) throws IOException {
        Strike drawn = draw(ofJobs, aimedOrder);
        JobAim.Hit hit = aim.await(random);
        if (hit != null) {
            strike(new Strike(drawn.kind, drawn.fault, hit.node(), hit.words() + " ", drawn.holdNanos, drawn.random));
        } else if (!chaos.isLate()) {
            strike(drawn);
        }
    }

    private void strikeAny() throws InterruptedException {
        int kind = random.nextInt(5);
        boolean both = !ofProcesses.isEmpty() && !ofNetwork.isEmpty();
        Thread second = null;
        if (both && kind == 0) {
            Strike beside = draw(ofNetwork, order);
            second = Thread.startVirtualThread(() -> strike(beside));
        }
        strike(draw((both ? kind <= 2 : ofNetwork.isEmpty()) ? ofProcesses : ofNetwork, order));
        if (second != null) {
            second.join();
        }
    }

    /** The next fault, the node that it affects, and words for what it is aimed at. */
    private record Strike(
            String kind, Fault fault, String target, String aim, long holdNanos, SplittableRandom random) {}

    /**
     * All kinds are equally likely. Half of the faults affect a leader.
     *
     * @param due the kinds that come before any kind is repeated
     */
    private Strike draw(Map<String, Fault> faults, List<String> due) {
        if (due.stream().noneMatch(faults::containsKey)) {
            due.addAll(faults.keySet());
        }
        List<String> left = due.stream().filter(faults::containsKey).toList();
        String kind = left.get(random.nextInt(left.size()));
        due.remove(kind);
        Fault fault = faults.get(kind);
        List<String> nodes = cluster.names();
        String leader = shards == null ? leaders.leader() : shards.anyLeader(leaders.leader(), random);
        String target = random.nextBoolean() ? leader : nodes.get(random.nextInt(nodes.size()));
        long hold = random.nextLong(HOLD_NANOS_MIN, HOLD_NANOS_MAX);
        return new Strike(kind, Objects.requireNonNull(fault), target, "", hold, random.split());
    }

    private void strike(Strike strike) {
        long begin = chaos.recorder().nanos();
        chaos.throughput().faultBegins(begin);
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
                        strike.target() + " " + strike.aim() + said,
                        begin,
                        chaos.recorder().nanos());
        synchronized (counts) {
            counts.merge(strike.kind(), 1, Integer::sum);
        }
    }

    /** Waits for a write in each place, since the writes of one healthy shard would hide a stuck one. */
    private boolean awaitWrites() throws IOException, InterruptedException {
        long begin = chaos.recorder().nanos();
        chaos.throughput().recovered(begin);
        return chaos.awaitInPeace(
                        cluster,
                        "some keys cannot be written although nothing is done to the nodes",
                        () -> chaos.timeline().placesWrittenSince(begin) == chaos.places())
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
