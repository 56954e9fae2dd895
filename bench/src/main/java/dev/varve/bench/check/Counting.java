package dev.varve.bench.check;

import dev.varve.bench.harness.Processes;
import dev.varve.bench.harness.Results;
import dev.varve.bench.harness.Steps;
import dev.varve.cli.Failure;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;

/**
 * Counts the system calls, fsyncs, written and allocated bytes, and wake-ups of the read pool for each request of one
 * client. For a cluster it also counts the bytes that stay on the heap. Three measures keep the counts independent of
 * the load of the machine:
 *
 * <ul>
 *   <li>The servers run without the optimizing compiler. Its escape analysis removes allocations, but which ones
 *       depends on when it compiles a method. So the count includes the objects that it could remove.
 *   <li>The requests go in short batches, and {@link Batch#usual} ignores the batches with background work.
 *   <li>{@link Patch}es make a cluster do the same work for each put, however late a node or the client is.
 * </ul>
 */
final class Counting implements Part {

    private static final int KEYS = 1_000;

    /** One more copy of a value of this size exceeds a tenth of what a write allocates. */
    private static final int VALUE_BYTES = 1024;

    private static final int WARM_UP_REQUESTS = 300;
    private static final int BATCHES = 30;
    private static final int BATCH_REQUESTS = 20;

    /** Under strace a put on three nodes is so slow that several in a row would always meet background work. */
    private static final int TRACED_CLUSTER_BATCHES = 150;

    /** Hardly two keys of a cold {@code MGET} share a page. */
    private static final int COLD_KEYS = 4_000;

    private static final int COLD_VALUE_BYTES = 3_000;

    private final Processes processes;
    private final Steps steps;

    Counting(Processes processes, Steps steps) throws IOException {
        this.processes = processes;
        this.steps = steps;
        Agent.install(processes.directory());
    }

    @Override
    public List<Comparison> compare(List<Workload> workloads, Build other, Build ours, Starter starter)
            throws IOException {
        Map<Workload, Map<Figure, Double>> before = count(workloads, other, starter);
        Map<Workload, Map<Figure, Double>> after = count(workloads, ours, starter);
        List<Comparison> comparisons = new ArrayList<>();
        before.forEach((workload, counts) -> counts.forEach((figure, count) -> {
            double now = after.getOrDefault(workload, Map.of()).getOrDefault(figure, Double.NaN);
            comparisons.add(new Comparison(workload, figure, List.of(new Comparison.Pair(count, now))));
        }));
        return comparisons;
    }

    private Map<Workload, Map<Figure, Double>> count(List<Workload> workloads, Build build, Starter starter)
            throws IOException {
        List<Workload> warm =
                workloads.stream().filter(each -> each != Workload.COLD_MGET).toList();
        Map<Workload, Map<Figure, Double>> counts =
                warm.isEmpty() ? new EnumMap<>(Workload.class) : countWarm(warm, build, starter);
        if (warm.size() < workloads.size()) {
            counts.put(Workload.COLD_MGET, Map.of(Figure.SLEEPS, countColdSleeps(build, starter)));
        }
        return counts;
    }

    private static double countColdSleeps(Build build, Starter starter) throws IOException {
        String options = "-XX:TieredStopAtLevel=1 " + Agent.option(List.of(Patch.NO_MAPPINGS));
        try (Deployment deployment = starter.start(build, options, new Requests(COLD_KEYS, COLD_VALUE_BYTES));
                Clients client = deployment.connect(Workload.COLD_MGET, 1)) {
            Deployment.Meter meter = server -> new ProcessFiles(server.pid()).readPoolSleeps();
            double[] sleeps = new double[BATCHES];
            for (int i = 0; i < BATCHES; i++) {
                deployment.dropLogPages();
                long before = deployment.sum(meter);
                deployment.send(client, Workload.COLD_MGET, 1);
                sleeps[i] = (double) Math.max(0, deployment.sum(meter) - before);
            }
            return Results.median(sleeps);
        }
    }

    private Map<Workload, Map<Figure, Double>> countWarm(List<Workload> workloads, Build build, Starter starter)
            throws IOException {
        boolean cluster = workloads.getFirst().nodes > 1;
        List<Patch> patches = new ArrayList<>(build.faults());
        if (cluster) {
            patches.add(Patch.RARE_HEARTBEATS);
        }
        String options = "-XX:TieredStopAtLevel=1 " + Agent.option(patches);
        Map<Workload, Map<Figure, Double>> counts = new EnumMap<>(Workload.class);
        try (Deployment deployment = starter.start(build, options, new Requests(KEYS, VALUE_BYTES))) {
            if (cluster) { // With these patches the cluster could not have formed.
                deployment.patch(List.of(Patch.UNANIMOUS_COMMITS, Patch.NO_COMMIT_NOTICES));
            }
            for (Workload workload : workloads) {
                Map<Figure, Double> figures = new EnumMap<>(Figure.class);
                try (Clients client = deployment.connect(workload, 1)) {
                    deployment.send(client, workload, WARM_UP_REQUESTS);
                    long liveBefore = cluster ? deployment.sum(Agent::liveBytes) : 0;
                    figures.putAll(countWork(deployment, client, workload));
                    if (cluster) { // The collector would copy and promote these bytes, and so pause for longer.
                        long keptBytes = Math.max(0, deployment.sum(Agent::liveBytes) - liveBefore);
                        figures.put(Figure.KEPT, (double) keptBytes / (BATCHES * BATCH_REQUESTS));
                    }
                    figures.putAll(countCalls(deployment, client, workload));
                }
                counts.put(workload, figures);
            }
        }
        return counts;
    }

    private static Map<Figure, Double> countWork(Deployment deployment, Clients client, Workload workload)
            throws IOException {
        double[] written = new double[BATCHES];
        double[] allocated = new double[BATCHES];
        double[] wakeUps = new double[BATCHES];
        for (int i = 0; i < BATCHES; i++) {
            long wakeUpsBefore = readPoolWakeUps(deployment);
            long allocatedBefore = deployment.sum(Agent::allocatedBytes);
            long writtenBefore = writtenBytes(deployment);
            deployment.send(client, workload, BATCH_REQUESTS);
            written[i] = (double) (writtenBytes(deployment) - writtenBefore) / BATCH_REQUESTS;
            allocated[i] = (double) (deployment.sum(Agent::allocatedBytes) - allocatedBefore) / BATCH_REQUESTS;
            wakeUps[i] = (double) Math.max(0, readPoolWakeUps(deployment) - wakeUpsBefore) / BATCH_REQUESTS;
        }
        return Map.of(
                Figure.WRITTEN,
                Batch.usual(written),
                Figure.ALLOCATED,
                Batch.usual(allocated),
                Figure.READ_POOL,
                Batch.usual(wakeUps));
    }

    /** The sum falls when an idle thread ends. */
    private static long readPoolWakeUps(Deployment deployment) throws IOException {
        return deployment.sum(server -> new ProcessFiles(server.pid()).readPoolWakeUps());
    }

    private static long writtenBytes(Deployment deployment) throws IOException {
        return deployment.sum(server -> new ProcessFiles(server.pid()).writtenBytes());
    }

    private Map<Figure, Double> countCalls(Deployment deployment, Clients client, Workload workload)
            throws IOException {
        List<Trace> traces = new ArrayList<>();
        for (Process server : deployment.servers()) {
            traces.add(new Trace(processes, server));
        }
        int requests = workload.nodes == 1 ? BATCH_REQUESTS : 1;
        List<Batch> batches = new ArrayList<>();
        for (int i = 0; i < (workload.nodes == 1 ? BATCHES : TRACED_CLUSTER_BATCHES); i++) {
            Instant begin = Instant.now();
            deployment.send(client, workload, requests);
            batches.add(new Batch(requests, begin, Instant.now()));
        }
        List<Trace.Call> calls = new ArrayList<>();
        for (Trace trace : traces) {
            calls.addAll(trace.stop());
        }
        double all = Batch.usual(batches, calls, _ -> true);
        if (all == 0) {
            throw new Failure("strace saw no system calls. A launcher must start the JVM with 'exec'.");
        }
        steps.say(workload.title() + ", " + deployment.build().name() + " build: " + Batch.describe(batches, calls));
        return Map.of(Figure.CALLS, all, Figure.FSYNCS, Batch.usual(batches, calls, Trace.Call::isFsync));
    }
}
