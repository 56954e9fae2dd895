package dev.varve.bench.peers;

import dev.varve.bench.harness.BarChart;
import dev.varve.bench.harness.Machine;
import dev.varve.bench.harness.Results;
import dev.varve.bench.harness.Series;
import dev.varve.bench.harness.Turns;
import java.io.IOException;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.ToDoubleFunction;

/** Runs workloads on several servers in turns, with data that fit into memory. Closing ends the servers. */
final class RedisRounds implements AutoCloseable {

    private static final int WARM_UP_SECONDS_PER_WORKLOAD_MAX = 15;

    private final RedisRun run;
    private final String part;
    private final List<RedisWorkload> workloads;
    private final Map<String, Entrant> entrants = new LinkedHashMap<>();
    private final Results results = new Results();

    private record Entrant(RedisServer server, RedisService process, RedisLoad load, int keys) {}

    /** Starts the servers of a column. */
    interface Start {

        /** Returns when they are ready. The name is for their directories and logs. */
        RedisService start(String name) throws IOException;
    }

    /** @param part the name of the part, for the progress and for directories */
    RedisRounds(RedisRun run, String part, List<RedisWorkload> workloads) {
        this.run = run;
        this.part = part;
        this.workloads = workloads;
    }

    /**
     * Starts a server, fills it, and warms it up.
     *
     * @param title the title of its column
     */
    void enter(String title, RedisServer server, int keys) throws IOException {
        RedisProcess.Launch launch = (directory, port) -> server.command(run.launcher(server), directory, port);
        enter(title, server, keys, name -> new RedisProcess(run.processes(), name, launch));
    }

    /** Does the same with servers that the caller starts. */
    void enter(String title, RedisServer server, int keys, Start start) throws IOException {
        run.steps().say(part + ": filling " + title);
        RedisService process = start.start(part + "-" + entrants.size());
        RedisLoad load = new RedisLoad(run.processes(), process, keys, run.bullMq());
        entrants.put(title, new Entrant(server, process, load, keys));
        if (!Collections.disjoint(workloads, RedisWorkload.STRINGS)) {
            new RedisFill(process.port()).strings(keys, workloads);
        }
        if (!Collections.disjoint(workloads, RedisWorkload.COLLECTIONS)) {
            new RedisFill(process.port()).collections(keys);
        }
        run.steps().say(part + ": warming up " + title);
        int seconds = Math.min(run.warmUpSeconds(), WARM_UP_SECONDS_PER_WORKLOAD_MAX * workloads.size());
        long end = System.nanoTime() + (server.isVarve() ? TimeUnit.SECONDS.toNanos(seconds) : 0);
        // Every workload runs at least once. Later passes end when the time is over.
        for (int i = 0; i < workloads.size() || System.nanoTime() - end < 0; i++) {
            RedisWorkload workload = workloads.get(i % workloads.size());
            if (server.runs(workload)) {
                var _ = load.run(workload, 0.5);
            }
        }
        process.awaitIdle();
    }

    /** Runs all rounds. Another server is first in each round. */
    void measure() throws IOException {
        for (int number = 0; number < run.rounds(); number++) {
            // A server that has had no turn for some seconds may have begun to compress its log.
            entrants.values().forEach(entrant -> entrant.process().awaitIdle());
            Results.Round round = new Results.Round(Machine.busyShare());
            List<Map.Entry<String, Entrant>> order = Turns.order(List.copyOf(entrants.entrySet()), number);
            for (RedisWorkload workload : workloads) {
                run.steps().say(part + ": round " + (number + 1) + " of " + run.rounds() + ", " + workload.title());
                for (Map.Entry<String, Entrant> each : order) {
                    Entrant entrant = each.getValue();
                    if (entrant.server().runs(workload)) {
                        round.add(workload.id(), each.getKey(), turn(each.getKey(), entrant, workload));
                        entrant.process().awaitIdle(); // Its background work would slow the next server.
                    }
                }
            }
            results.add(round);
        }
    }

    private Map<String, Double> turn(String title, Entrant entrant, RedisWorkload workload) {
        if (workload.isRead()) { // Random reads alone would fill the cache too slowly.
            new RedisFill(entrant.process().port()).readAll(entrant.keys(), workload);
        }
        Map<String, Double> figures = entrant.load().run(workload, run.seconds());
        if (entrant.server() == RedisServer.VARVE && RedisWorkload.STRINGS.contains(workload)) {
            run.failIf(part + ", " + title + ", " + workload.title(), CacheLookups.problemInMemory(figures));
        }
        return figures;
    }

    /** Takes a figure of each server once, and adds it to the last round. */
    void sample(String subject, String figure, ToDoubleFunction<RedisService> measure) {
        Results.Round last = results.rounds().getLast();
        entrants.forEach(
                (title, entrant) -> last.add(subject, title, Map.of(figure, measure.applyAsDouble(entrant.process()))));
    }

    Results results() {
        return results;
    }

    List<String> titles() {
        return List.copyOf(entrants.keySet());
    }

    /** Returns the medians of all workloads, line by line. */
    List<String> table() {
        List<String> lines =
                RedisSection.head(part + ": requests/s (p99 / p99.9 in ms; processor time in µs)", titles());
        workloads.forEach(
                workload -> lines.add(RedisSection.row(workload.title(), titles(), title -> cell(workload, title))));
        return lines;
    }

    private String cell(RedisWorkload workload, String title) {
        ToDoubleFunction<String> median = figure -> results.median(new Series(workload.id(), title, figure));
        if (Double.isNaN(median.applyAsDouble(Series.PER_SECOND))) {
            return "does not run";
        }
        double missed = median.applyAsDouble(CacheLookups.MISS_PERCENT);
        return String.format(
                Locale.ROOT,
                "%,.0f (%.1f / %.1f; %.1f%s)",
                median.applyAsDouble(Series.PER_SECOND),
                median.applyAsDouble(Series.P99_MICROS) / 1e3,
                median.applyAsDouble(Series.P999_MICROS) / 1e3,
                median.applyAsDouble(RedisLoad.CPU_MICROS),
                Double.isNaN(missed) ? "" : String.format(Locale.ROOT, "; %.1f %% missed", missed));
    }

    /** Returns a line of the table for a figure that {@link #sample} took. */
    String row(String title, String subject, String figure) {
        return RedisSection.row(
                title,
                titles(),
                column -> String.format(Locale.ROOT, "%,.1f", results.median(new Series(subject, column, figure))));
    }

    /** Returns Varve's rate divided by Valkey's for each workload, as the table of targets has it. */
    List<BarChart.Bar> chart() {
        return workloads.stream()
                .map(workload -> new BarChart.Bar(
                        workload.title(),
                        Results.median(results.values(RedisParts.target(workload, RedisServer.VALKEY, 1)))))
                .filter(bar -> !Double.isNaN(bar.value()))
                .toList();
    }

    @Override
    public void close() throws IOException {
        for (Entrant entrant : entrants.values()) {
            entrant.process().close();
        }
    }
}
