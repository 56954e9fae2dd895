package dev.varve.bench.peers;

import dev.varve.bench.harness.Bound;
import dev.varve.bench.harness.ProcessMemory;
import dev.varve.bench.harness.Report;
import dev.varve.bench.harness.Series;
import dev.varve.bench.harness.Target;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/** The parts of {@code bench/redis} whose data fit into memory. Each part has new servers. */
final class RedisParts {

    private static final double MIB = 1 << 20;
    private static final String MEBIBYTES = "mebibytes";
    private static final String LOADED = "memory-after-load";
    private static final String IDLE = "memory-after-idle";
    private static final String HEAP = "heap";
    private static final int LOADED_MEBIBYTES_MAX = 300;
    private static final int IDLE_MEBIBYTES_MAX = 200;

    /** Two JVMs never have exactly the same heap. One more byte for each key would exceed this ratio. */
    private static final double SAME_HEAP_RATIO_MAX = 1.05;

    private final RedisRun run;
    private final int keys;

    RedisParts(RedisRun run, int keys) {
        this.run = run;
        this.keys = keys;
    }

    /**
     * Measures strings. The servers then get no requests for the given time, while other parts may run.
     *
     * @return completes when the memory of the idle servers is known
     */
    CompletableFuture<RedisSection> strings(List<RedisWorkload> workloads, Duration idle) throws IOException {
        RedisRounds rounds = new RedisRounds(run, "strings", workloads);
        measureAll(rounds, workloads);
        rounds.sample(LOADED, MEBIBYTES, process -> process.anonymousBytes() / MIB);
        return CompletableFuture.supplyAsync(
                () -> afterIdle(rounds, workloads, idle),
                CompletableFuture.delayedExecutor(idle.toSeconds(), TimeUnit.SECONDS));
    }

    /** Leaves the servers running until the process ends, since removing their data would disturb another part. */
    private static RedisSection afterIdle(RedisRounds rounds, List<RedisWorkload> workloads, Duration idle) {
        List<String> table = rounds.table();
        List<Target> targets = new ArrayList<>(targets(workloads));
        String loaded = "anonymous memory afterwards, MiB";
        table.add(rounds.row(loaded, LOADED, MEBIBYTES));
        targets.add(memoryTarget(loaded, LOADED, LOADED_MEBIBYTES_MAX));
        if (idle.isPositive()) {
            String later = "anonymous memory after " + idle.toSeconds() + " idle seconds, MiB";
            rounds.sample(IDLE, MEBIBYTES, process -> process.anonymousBytes() / MIB);
            table.add(rounds.row(later, IDLE, MEBIBYTES));
            targets.add(memoryTarget(later, IDLE, IDLE_MEBIBYTES_MAX));
        }
        return new RedisSection(new Report(Map.of(), rounds.results(), targets), table, rounds.chart());
    }

    private static Target memoryTarget(String title, String subject, int most) {
        return new Target(title, new Series(subject, Contender.VARVE, MEBIBYTES), List.of(), Bound.AT_MOST, most);
    }

    RedisSection collections(List<RedisWorkload> workloads) throws IOException {
        try (RedisRounds rounds = new RedisRounds(run, "collections", workloads)) {
            measureAll(rounds, workloads);
            return new RedisSection(
                    new Report(Map.of(), rounds.results(), targets(workloads)), rounds.table(), rounds.chart());
        }
    }

    private void measureAll(RedisRounds rounds, List<RedisWorkload> workloads) throws IOException {
        for (RedisServer server : run.servers()) {
            if (workloads.stream().anyMatch(server::runs)) {
                rounds.enter(server.title, server, keys);
            }
        }
        rounds.measure();
    }

    /** Compares two Varve servers, of which one has ten times the keys. */
    RedisSection tenfold(List<RedisWorkload> workloads) throws IOException {
        String few = Report.count(keys) + " keys";
        String many = Report.count(10.0 * keys) + " keys";
        try (RedisRounds rounds = new RedisRounds(run, "tenfold", workloads)) {
            rounds.enter(few, RedisServer.VARVE, keys);
            rounds.enter(many, RedisServer.VARVE, 10 * keys);
            rounds.measure();
            rounds.sample(LOADED, MEBIBYTES, process -> process.anonymousBytes() / MIB);
            rounds.sample(
                    HEAP,
                    MEBIBYTES,
                    service -> ProcessMemory.liveHeapBytes(
                                    run.processes(), service.servers().getFirst())
                            / MIB);
            List<String> table = rounds.table();
            table.add(rounds.row("heap after a collection, MiB", HEAP, MEBIBYTES));
            table.add(rounds.row("anonymous memory, MiB", LOADED, MEBIBYTES));
            List<Target> targets = new ArrayList<>();
            for (RedisWorkload workload : workloads) {
                targets.add(new Target(
                        workload.title() + ": time with ten times the keys",
                        new Series(workload.id(), few, Series.PER_SECOND),
                        List.of(new Series(workload.id(), many, Series.PER_SECOND)),
                        Bound.AT_MOST,
                        2));
            }
            targets.add(new Target(
                    "heap with ten times the keys",
                    new Series(HEAP, many, MEBIBYTES),
                    List.of(new Series(HEAP, few, MEBIBYTES)),
                    Bound.AT_MOST,
                    SAME_HEAP_RATIO_MAX));
            return new RedisSection(new Report(Map.of(), rounds.results(), targets), table, List.of());
        }
    }

    private static List<Target> targets(List<RedisWorkload> workloads) {
        return workloads.stream()
                .flatMap(workload -> Stream.of(
                        target(workload, RedisServer.VALKEY, workload.timesValkey()),
                        target(workload, RedisServer.KVROCKS, workload.timesKvrocks()),
                        target(workload, RedisServer.OLDER, 1)))
                .filter(target -> target.limit() > 0)
                .toList();
    }

    /** Returns the target that Varve's rate is at least a multiple of a peer's. */
    static Target target(RedisWorkload workload, RedisServer peer, double least) {
        return new Target(
                workload.title() + " / " + peer.title,
                new Series(workload.id(), RedisServer.VARVE.title, Series.PER_SECOND),
                List.of(new Series(workload.id(), peer.title, Series.PER_SECOND)),
                Bound.AT_LEAST,
                least);
    }
}
