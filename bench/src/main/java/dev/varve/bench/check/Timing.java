package dev.varve.bench.check;

import dev.varve.bench.harness.Report;
import dev.varve.bench.harness.Steps;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/**
 * Measures the processor time for each request of 64 clients. The builds take short turns, so that changes in the speed
 * of the machine affect both. A turn has a fixed number of requests, so that both flush and merge in the same turns.
 * Its time counts until the servers are idle.
 *
 * <p>The time of the JVM's compiler is left out. It would take minutes of warm-up to become negligible.
 */
final class Timing implements Part {

    private static final int CLIENTS = 64;
    private static final int KEYS = 100_000;
    private static final int VALUE_BYTES = 256;

    private static final long IDLE_LOOK_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
    private static final int IDLE_LOOKS_MAX = 50;

    /** One tick of the system's clock for processor time. */
    private static final long IDLE_MICROS_MAX = 10_000;

    private final Steps steps;
    private final int warmUps;
    private final int pairs;

    /** @param warmUps the turns of each workload that do not count, for each node of a deployment */
    Timing(Steps steps, int warmUps, int pairs) {
        this.steps = steps;
        this.warmUps = warmUps;
        this.pairs = pairs;
    }

    @Override
    public List<Comparison> compare(List<Workload> workloads, Build other, Build ours, Starter starter)
            throws IOException {
        try (Deployment theirs = starter.start(other, "", new Requests(KEYS, VALUE_BYTES));
                Deployment mine = starter.start(ours, "", new Requests(KEYS, VALUE_BYTES))) {
            warmUp(workloads, List.of(theirs, mine));
            List<Comparison> comparisons = new ArrayList<>();
            for (Workload workload : workloads) {
                comparisons.add(compare(workload, theirs, mine));
            }
            theirs.requireSameLeader();
            mine.requireSameLeader();
            return comparisons;
        }
    }

    private Comparison compare(Workload workload, Deployment other, Deployment ours) throws IOException {
        List<Comparison.Pair> measured = new ArrayList<>();
        for (int i = 0; i < pairs; i++) {
            boolean otherFirst = i % 2 == 0;
            double first = cpuMicros(otherFirst ? other : ours, workload);
            double second = cpuMicros(otherFirst ? ours : other, workload);
            Comparison.Pair pair = otherFirst ? new Comparison.Pair(first, second) : new Comparison.Pair(second, first);
            steps.say("%s, pair %d of %d: other build %s µs, this build %s µs"
                    .formatted(
                            workload.title(), i + 1, pairs, Report.decimal(pair.other()), Report.decimal(pair.ours())));
            measured.add(pair);
        }
        return new Comparison(workload, Figure.TIME, measured);
    }

    /** All workloads run before any is measured, since a new workload makes the JVM discard compiled code. */
    private void warmUp(List<Workload> workloads, List<Deployment> deployments) throws IOException {
        int rounds = warmUps * workloads.getFirst().nodes;
        for (int round = 0; round < rounds; round++) {
            steps.say("warm-up, round " + (round + 1) + " of " + rounds);
            for (Workload workload : workloads) {
                for (Deployment deployment : round % 2 == 0 ? deployments : deployments.reversed()) {
                    try (Clients clients = deployment.connect(workload, CLIENTS)) {
                        deployment.send(clients, workload, workload.turnRequests);
                    }
                }
            }
        }
        for (Deployment deployment : deployments) {
            awaitIdle(deployment);
        }
    }

    /** Runs a turn, and returns the processor time for each request. */
    private static double cpuMicros(Deployment deployment, Workload workload) throws IOException {
        try (Clients clients = deployment.connect(workload, CLIENTS)) {
            deployment.send(clients, workload, CLIENTS);
            long before = workMicros(deployment);
            deployment.send(clients, workload, workload.turnRequests);
            awaitIdle(deployment);
            return (double) (workMicros(deployment) - before) / workload.turnRequests;
        }
    }

    private static long workMicros(Deployment deployment) throws IOException {
        return allMicros(deployment) - deployment.sum(server -> new ProcessFiles(server.pid()).compilerMicros());
    }

    private static long allMicros(Deployment deployment) throws IOException {
        return deployment.sum(server -> new ProcessFiles(server.pid()).cpuMicros());
    }

    /** Waits until the servers have finished their flushes, merges and compilations, or for five seconds. */
    private static void awaitIdle(Deployment deployment) throws IOException {
        for (int i = 0; i < IDLE_LOOKS_MAX; i++) {
            long before = allMicros(deployment);
            LockSupport.parkNanos(IDLE_LOOK_NANOS);
            if (allMicros(deployment) - before
                    <= IDLE_MICROS_MAX * deployment.servers().size()) {
                return;
            }
        }
    }
}
