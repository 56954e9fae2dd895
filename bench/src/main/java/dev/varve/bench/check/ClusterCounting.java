package dev.varve.bench.check;

import dev.varve.bench.harness.Processes;
import dev.varve.bench.harness.Report;
import dev.varve.bench.harness.Results;
import dev.varve.bench.harness.Steps;
import dev.varve.bench.harness.VarveCluster;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Counts all the work of a cluster with default settings, including its polls, wake-ups, heartbeats and commit notices.
 * A count is the median of some short windows. It is the sum over the nodes for one request, or the mean of the nodes
 * for one idle second.
 *
 * <p>The nodes run without the optimizing compiler. On a small machine it would compete with them for a minute, and so
 * change their timing.
 */
final class ClusterCounting implements Part {

    private static final String JAVA_OPTIONS = "-XX:TieredStopAtLevel=1";
    private static final int KEYS = 20_000;
    private static final int VALUE_BYTES = 256;

    private static final Duration WARM_UP = Duration.ofSeconds(2);

    /** A store flushes its memtable a few seconds after its last write. That is a cost of the workload before. */
    private static final Duration SETTLING = Duration.ofSeconds(6);

    private static final Duration WINDOW = Duration.ofSeconds(1);
    private static final int WINDOWS = 3;

    /** The requests of each client between two looks at the clock. All clients wait for the last of these. */
    private static final int STRETCH = 25;

    private final Processes processes;
    private final Steps steps;

    /** @param leaseMissing whether the workload ran without its lease, because the build lacks the option */
    record Counts(Map<Figure, Double> figures, boolean leaseMissing) {}

    ClusterCounting(Processes processes, Steps steps) {
        this.processes = processes;
        this.steps = steps;
    }

    @Override
    public List<Comparison> compare(List<Workload> workloads, Build other, Build ours, Starter starter)
            throws IOException {
        Map<Workload, Counts> before = count(workloads, other, starter);
        Map<Workload, Counts> after = count(workloads, ours, starter);
        List<Comparison> comparisons = new ArrayList<>();
        before.forEach((workload, theirs) -> {
            Counts mine = after.getOrDefault(workload, new Counts(Map.of(), false));
            theirs.figures().forEach((figure, count) -> {
                Comparison.Pair pair = new Comparison.Pair(count, mine.figures().getOrDefault(figure, Double.NaN));
                comparisons.add(new Comparison(workload, figure, List.of(pair), remark(theirs, mine)));
            });
        });
        return comparisons;
    }

    static String remark(Counts other, Counts ours) {
        if (other.leaseMissing() && ours.leaseMissing()) {
            return "no lease in both builds";
        }
        return other.leaseMissing()
                ? "no lease in the other build"
                : ours.leaseMissing() ? "no lease in this build" : "";
    }

    /** Counts the workloads with a lease on one cluster, and the others on a second one. */
    Map<Workload, Counts> count(List<Workload> workloads, Build build, Starter starter) throws IOException {
        Map<Workload, Counts> counts = new EnumMap<>(Workload.class);
        for (boolean lease : List.of(false, true)) {
            List<Workload> group = workloads.stream()
                    .filter(workload -> workload.setting.lease() == lease)
                    .toList();
            if (group.isEmpty()) {
                continue;
            }
            boolean leased = lease && VarveCluster.hasLease(processes, build.launcher());
            List<String> options = leased ? List.of(VarveCluster.LEASE) : List.of();
            try (Deployment cluster = starter.start(build, JAVA_OPTIONS, options, new Requests(KEYS, VALUE_BYTES))) {
                for (Workload workload : group) {
                    counts.put(workload, new Counts(count(cluster, workload), lease && !leased));
                }
            }
        }
        return counts;
    }

    private Map<Figure, Double> count(Deployment cluster, Workload workload) throws IOException {
        if (workload.setting.shards() > 0) {
            cluster.shard(workload.setting.shards());
        }
        List<Map<Figure, Double>> windows = new ArrayList<>();
        try (Clients clients = cluster.connect(workload, workload.setting.clients())) {
            run(cluster, clients, workload, workload.setting.clients() == 0 ? SETTLING : WARM_UP);
            for (int i = 0; i < WINDOWS; i++) {
                windows.add(cluster.counters().count(() -> run(cluster, clients, workload, WINDOW)));
            }
        }
        cluster.requireSameLeader();
        Map<Figure, Double> medians = new EnumMap<>(Figure.class);
        for (Figure figure : windows.getFirst().keySet()) {
            medians.put(
                    figure,
                    Results.median(
                            values(windows, figure).mapToDouble(count -> count).toArray()));
        }
        steps.say(workload.title() + ", " + cluster.build().name() + " build: system calls in the windows "
                + values(windows, Figure.ALL_CALLS).map(Report::decimal).collect(Collectors.joining(", ")));
        return medians;
    }

    private static Stream<Double> values(List<Map<Figure, Double>> windows, Figure figure) {
        return windows.stream().map(window -> window.getOrDefault(figure, Double.NaN));
    }

    /** Runs a workload for some time. Returns the requests, or the seconds of all idle nodes together. */
    private static double run(Deployment cluster, Clients clients, Workload workload, Duration time) {
        int stretch = STRETCH * workload.setting.clients();
        long begin = System.nanoTime();
        long requests = 0;
        for (long left = time.toNanos(); left > 0; left = time.toNanos() - (System.nanoTime() - begin)) {
            if (stretch == 0) {
                LockSupport.parkNanos(left);
            } else {
                cluster.send(clients, workload, stretch);
                requests += stretch;
            }
        }
        return stretch == 0 ? workload.nodes * (System.nanoTime() - begin) / 1e9 : (double) requests;
    }
}
