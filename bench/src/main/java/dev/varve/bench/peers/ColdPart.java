package dev.varve.bench.peers;

import static dev.varve.bench.peers.ColdTurn.ABSENT;
import static dev.varve.bench.peers.ColdTurn.COLLECTING;
import static dev.varve.bench.peers.ColdTurn.FIRST_GETS;
import static dev.varve.bench.peers.ColdTurn.FIRST_READ_MILLIS;
import static dev.varve.bench.peers.ColdTurn.GETS;
import static dev.varve.bench.peers.ColdTurn.LAST_THIRD;
import static dev.varve.bench.peers.ColdTurn.LOAD;
import static dev.varve.bench.peers.ColdTurn.OVERWRITE;
import static dev.varve.bench.peers.ColdTurn.REQUESTS;
import static dev.varve.bench.peers.ColdTurn.STEADY;
import static dev.varve.bench.peers.ColdTurn.STORE;

import dev.varve.bench.engines.MemoryLimit;
import dev.varve.bench.harness.Bound;
import dev.varve.bench.harness.Latencies;
import dev.varve.bench.harness.Machine;
import dev.varve.bench.harness.Report;
import dev.varve.bench.harness.Results;
import dev.varve.bench.harness.Series;
import dev.varve.bench.harness.Target;
import dev.varve.bench.harness.Turns;
import dev.varve.cli.Failure;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * The part of {@code bench/redis} whose data exceed the memory. Each server runs alone in a control group that limits
 * its memory and its page cache, and its store is removed before the next one starts. Valkey cannot hold such data.
 */
final class ColdPart {

    private static final int SLOWEST_GET_MICROS_MAX = 60_000;
    private static final double FIRST_READ_RATIO_MAX = 0.6;
    private static final double SLOWEST_SECOND_MIN = 0.5;
    private static final double READS_OF_A_GET_MAX = 2.5;
    private static final double READS_OF_AN_ABSENT_KEY_MAX = 1.2;
    private static final double FILES_MAX = 2;
    private static final double FILES_OF_A_NODE_MAX = 2.2;
    private static final int FIRST_READ_MILLIS_MAX = 3_000;

    /** The limit for the rate of a load, divided by that of the smallest store with the same values. */
    private static final double LARGER_RATE_MIN = 0.8;

    private final RedisRun run;
    private final Settings settings;
    private final List<RedisServer> servers;
    private final Results results = new Results();

    /**
     * The options of the part.
     *
     * @param sizes ascending by their keys
     * @param steps the steps after the load
     * @param cluster whether Varve runs on three nodes
     * @param mebibytes the memory of each server
     * @param limit the time for one server at one size
     * @param window how long overwrites go on after garbage collection has begun
     * @param perSecond the rate of the steady writes
     * @param logs the directory that keeps the output of the servers
     */
    record Settings(
            List<ColdSize> sizes,
            Set<ColdTurn.Step> steps,
            boolean cluster,
            int mebibytes,
            Duration limit,
            Duration window,
            int perSecond,
            int steadySeconds,
            Path logs) {}

    ColdPart(RedisRun run, Settings settings) {
        this.run = run;
        this.settings = settings;
        this.servers = run.servers().stream()
                .filter(server -> server != RedisServer.VALKEY)
                .toList();
    }

    /** Runs all rounds. Another server is first in each round. */
    RedisSection measure() throws IOException {
        for (int number = 0; number < run.rounds(); number++) {
            run.steps().say("cold: round " + (number + 1) + " of " + run.rounds());
            run.processes().settle();
            Results.Round round = new Results.Round(Machine.busyShare());
            results.add(round);
            for (ColdSize size : settings.sizes()) {
                for (RedisServer server : Turns.order(servers, number)) {
                    measure(server, size, round);
                }
            }
        }
        Map<String, String> facts = new LinkedHashMap<>();
        facts.put("percentiles", Latencies.PLAIN_RULE);
        facts.put("percentiles at a fixed rate", Latencies.DUE_RULE);
        return new RedisSection(new Report(facts, results, targets()), table(), List.of());
    }

    /** A turn that fails keeps its figures so far, and the other turns still run. */
    private void measure(RedisServer server, ColdSize size, Results.Round round) throws IOException {
        String name = "cold-" + server.program + "-" + size.keys() + "x" + size.valueBytes() + "-"
                + results.rounds().size();
        List<MemoryLimit> limits = new ArrayList<>();
        try {
            while (limits.size() < (settings.cluster() && server.isVarve() ? Replicas.COUNT : 1)) {
                limits.add(MemoryLimit.of((long) settings.mebibytes() << 20));
            }
            try (RedisService service = start(server, name, limits)) {
                try {
                    new ColdTurn(run, server, service, size, settings, round).measure();
                } finally {
                    service.copyLogs(settings.logs());
                }
            }
        } catch (Failure | UncheckedIOException e) {
            run.failIf("cold, " + size.column(server), String.valueOf(e.getMessage()));
        } finally {
            for (MemoryLimit limit : limits) {
                limit.close();
            }
        }
    }

    /** Starts one server in each control group. */
    private RedisService start(RedisServer server, String name, List<MemoryLimit> limits) throws IOException {
        Path launcher = run.launcher(server);
        int mebibytes = settings.mebibytes();
        return limits.size() == 1
                ? new RedisProcess(
                        run.processes(),
                        name,
                        (directory, port) ->
                                limits.getFirst().inside(server.limitedCommand(launcher, directory, port, mebibytes)))
                : Replicas.ofVarve(
                        run.processes(),
                        name,
                        launcher,
                        server.memoryOptions(mebibytes),
                        (node, command) -> limits.get(node).inside(command));
    }

    private List<Target> targets() {
        List<Target> targets = new ArrayList<>();
        for (ColdSize size : settings.sizes()) {
            addTargets(targets, size);
            ColdSize smallest = settings.sizes().stream()
                    .filter(other -> other.valueBytes() == size.valueBytes())
                    .findFirst()
                    .orElseThrow();
            if (!smallest.equals(size)) {
                String column = smallest.column(RedisServer.VARVE);
                targets.add(ratio(LOAD.title(), rate(LOAD, size), column, Bound.AT_LEAST, LARGER_RATE_MIN));
            }
        }
        return targets;
    }

    private void addTargets(List<Target> targets, ColdSize size) {
        String older = size.column(RedisServer.OLDER);
        List<RedisWorkload> writes = List.of(LOAD, LAST_THIRD, COLLECTING);
        for (RedisWorkload step :
                Stream.concat(writes.stream(), REQUESTS.stream()).toList()) {
            if (step.timesKvrocks() > 0 && size.needsGarbageCollection() && !settings.cluster()) {
                String peer = size.column(RedisServer.KVROCKS);
                targets.add(ratio(step.title(), rate(step, size), peer, Bound.AT_LEAST, step.timesKvrocks()));
            }
            targets.add(ratio(step.title(), rate(step, size), older, Bound.AT_LEAST, 1));
        }
        for (RedisWorkload step : writes) {
            targets.add(limit(step, "slowest second", size, Series.SLOWEST_SECOND, Bound.AT_LEAST, SLOWEST_SECOND_MIN));
        }
        Series files = new Series(STORE, size.column(RedisServer.VARVE), ColdTurn.DISK_BYTES_MAX);
        targets.add(limit(
                "files at most, times the data",
                files,
                Bound.AT_MOST,
                settings.cluster() ? FILES_OF_A_NODE_MAX : FILES_MAX));
        targets.add(limit("first read after kill -9, ms", start(size), Bound.AT_MOST, FIRST_READ_MILLIS_MAX));
        targets.add(ratio("first read after kill -9", start(size), older, Bound.AT_MOST, FIRST_READ_RATIO_MAX));
        targets.add(limit(
                FIRST_GETS, "slowest in µs", size, Latencies.SLOWEST_MICROS, Bound.AT_MOST, SLOWEST_GET_MICROS_MAX));
        targets.add(limit(GETS, "device reads", size, ColdTurn.DEVICE_READS, Bound.AT_MOST, READS_OF_A_GET_MAX));
        targets.add(
                limit(ABSENT, "device reads", size, ColdTurn.DEVICE_READS, Bound.AT_MOST, READS_OF_AN_ABSENT_KEY_MAX));
    }

    private static Series rate(RedisWorkload step, ColdSize size) {
        return new Series(step.id(), size.column(RedisServer.VARVE), Series.PER_SECOND);
    }

    private static Series start(ColdSize size) {
        return new Series(STORE, size.column(RedisServer.VARVE), FIRST_READ_MILLIS);
    }

    /** Returns a target for a figure divided by the same figure in another column. */
    private static Target ratio(String title, Series ours, String column, Bound bound, double limit) {
        return new Target(
                title + ": " + ours.contender() + " / " + column,
                ours,
                List.of(new Series(ours.workload(), column, ours.figure())),
                bound,
                limit);
    }

    private static Target limit(
            RedisWorkload step, String title, ColdSize size, String figure, Bound bound, double limit) {
        Series series = new Series(step.id(), size.column(RedisServer.VARVE), figure);
        return limit(step.title() + ", " + title, series, bound, limit);
    }

    private static Target limit(String title, Series ours, Bound bound, double limit) {
        return new Target(title + ": " + ours.contender(), ours, List.of(), bound, limit);
    }

    private List<String> table() {
        FigureTable table = new FigureTable(
                String.format(
                        Locale.ROOT,
                        "cold: random values, %,d MiB of memory for each server%s",
                        settings.mebibytes(),
                        settings.cluster() ? ", Varve on three nodes" : ""),
                settings.sizes().stream()
                        .flatMap(size -> servers.stream().map(size::column))
                        .toList(),
                results);
        addWrites(table, LOAD);
        for (RedisWorkload workload : REQUESTS) {
            String title = workload.title();
            table.row(title + ": requests/s", workload.id(), "%,.0f", 1, Series.PER_SECOND);
            table.latencies(title, workload.id());
            table.row(title + ": device reads for each", workload.id(), "%.2f", 1, ColdTurn.DEVICE_READS);
            table.row(title + ": bytes from the device", workload.id(), "%,.0f", 1, ColdTurn.DEVICE_READ_BYTES);
            table.row(title + ": processor time, µs", workload.id(), "%.0f", 1, RedisLoad.CPU_MICROS);
            if (workload.isRead()) {
                table.row(title + ": missed the hot keys, %", workload.id(), "%.1f", 1, CacheLookups.MISS_PERCENT);
            }
        }
        String steady = "SET at " + Report.count(settings.perSecond()) + " a second";
        table.latencies(steady, STEADY);
        addWaits(table, steady, STEADY);
        addWrites(table, OVERWRITE);
        table.row(OVERWRITE.title() + ": times the data", OVERWRITE.id(), "%.2f", 1, Series.TIMES_OVERWRITTEN);
        for (RedisWorkload window : List.of(LAST_THIRD, COLLECTING)) {
            table.row(
                    window.title() + ": began at times the data",
                    window.id(),
                    "%.2f",
                    1,
                    OverwriteTimeline.TIMES_BEFORE);
            table.row(window.title() + ": seconds", window.id(), "%,.0f", 1, OverwriteTimeline.SECONDS);
            addRate(table, window);
        }
        table.row(
                "files, times the data: at the end / at most",
                STORE,
                "%.2f",
                1,
                ColdTurn.DISK_BYTES,
                ColdTurn.DISK_BYTES_MAX);
        if (settings.cluster()) {
            String[] nodes = IntStream.range(0, Replicas.COUNT)
                    .mapToObj(ColdTurn::diskBytesMaxOf)
                    .toArray(String[]::new);
            table.row("files of each node at most, times the data", STORE, "%.2f", 1, nodes);
        }
        table.row("anonymous memory of all servers at most, MiB", STORE, "%,.0f", 1 << 20, ColdTurn.MEMORY_BYTES_MAX);
        table.row("heap after the reads and a collection, MiB", STORE, "%,.1f", 1 << 20, ColdTurn.HEAP_BYTES);
        table.row("first read after kill -9, ms", STORE, "%,.0f", 1, FIRST_READ_MILLIS);
        return table.lines();
    }

    private static void addWrites(FigureTable table, RedisWorkload step) {
        String title = step.title();
        table.row(title + ": keys written within the time limit", step.id(), "%,.0f", 1, ColdTurn.KEYS);
        addRate(table, step);
        table.row(
                title + ": processor time for a key, of the servers / the clients, µs",
                step.id(),
                "%.1f",
                1,
                RedisLoad.CPU_MICROS,
                ClosedLoop.CLIENT_MICROS);
        table.row(title + ": entries that a follower lacks at the end", step.id(), "%,.0f", 1, ColdTurn.LAG_ENTRIES);
        addWaits(table, title, step.id());
    }

    private static void addRate(FigureTable table, RedisWorkload step) {
        String title = step.title();
        table.row(title + ": keys/s", step.id(), "%,.0f", 1, Series.PER_SECOND);
        table.row(title + ": slowest second against the median", step.id(), "%.2f", 1, Series.SLOWEST_SECOND);
        table.row(title + ": bytes to the device for each byte", step.id(), "%.2f", 1, ColdTurn.DEVICE_BYTES);
    }

    private static void addWaits(FigureTable table, String title, String id) {
        table.row(title + ": failed writes", id, "%,.0f", 1, Writers.FAILED);
        table.row(
                title + ": throttled for flush / merge / space, s",
                id,
                "%.1f",
                1,
                "delay-flush",
                "delay-merge",
                "delay-space");
        table.row(
                title + ": stalled for flush / segment / disk, s",
                id,
                "%.1f",
                1,
                "stall-flush",
                "stall-segment",
                "stall-disk");
    }
}
