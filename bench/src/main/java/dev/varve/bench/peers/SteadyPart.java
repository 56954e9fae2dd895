package dev.varve.bench.peers;

import dev.varve.bench.harness.Bound;
import dev.varve.bench.harness.Latencies;
import dev.varve.bench.harness.Machine;
import dev.varve.bench.harness.Report;
import dev.varve.bench.harness.Results;
import dev.varve.bench.harness.Series;
import dev.varve.bench.harness.StealTime;
import dev.varve.bench.harness.Target;
import dev.varve.bench.harness.Turns;
import dev.varve.storage.StoreOptions;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The part of {@code bench/redis} with writes at a fixed rate, whose latencies show the pauses of a server. */
final class SteadyPart {

    private static final int PER_SECOND = 32_000;
    private static final int SEGMENTS = 3;

    /** Long enough to fill one more segment of Varve's log than must be deleted. */
    static final int SECONDS = (int) Math.ceilDiv(
            (SEGMENTS + 1L) * StoreOptions.defaults().segmentBytes(), (long) PER_SECOND * KeySpace.VALUE_BYTES);

    private static final String NAME = "steady";
    private static final String DELETED = "deletedSegments";
    private static final String VALUE = "v".repeat(KeySpace.VALUE_BYTES);

    private static final RedisWorkload SATURATING =
            new RedisWorkload("SET", 64, FixedRate.PIPELINE, 1, List.of("SET s:# VALUE"), 0, 0);

    private static final int TOP_RATE_SECONDS = 5;
    private static final int WARM_UP_SECONDS_MAX = 15;

    private final RedisRun run;
    private final int keys;
    private final int seconds;
    private final Results results = new Results();

    SteadyPart(RedisRun run, int keys, int seconds) {
        this.run = run;
        this.keys = keys;
        this.seconds = seconds;
    }

    /** Runs all rounds. Each turn has a new server, so that no other one works in the background. */
    RedisSection measure() throws IOException {
        for (int number = 0; number < run.rounds(); number++) {
            run.processes().settle();
            Results.Round round = new Results.Round(Machine.busyShare());
            results.add(round);
            for (RedisServer server : Turns.order(run.servers(), number)) {
                run.steps().say("%s: round %d of %d, %s".formatted(NAME, number + 1, run.rounds(), server.title));
                try (RedisProcess process = new RedisProcess(
                        run.processes(),
                        NAME + "-" + server.program,
                        (directory, port) -> server.command(run.launcher(server), directory, port))) {
                    measure(server, process, round);
                }
            }
        }
        return new RedisSection(
                new Report(Map.of("percentiles", Latencies.DUE_RULE), results, targets()), table(), List.of());
    }

    private void measure(RedisServer server, RedisProcess process, Results.Round round) {
        new RedisFill(process.port()).strings(keys, List.of(SATURATING));
        double perSecond = PER_SECOND;
        if (server == RedisServer.KVROCKS) { // It may not reach the common rate at all.
            Map<String, Double> top =
                    new RedisLoad(run.processes(), process, keys, List.of()).run(SATURATING, TOP_RATE_SECONDS);
            perSecond = top.getOrDefault(Series.PER_SECOND, 0.0) / 2;
        }
        Writers warmUp = new Writers(process.port());
        var _ = load(perSecond, server.isVarve() ? Math.min(run.warmUpSeconds(), WARM_UP_SECONDS_MAX) : 1)
                .run(warmUp, () -> {});
        process.awaitIdle();
        run.processes().settle();
        Set<Path> seen = new HashSet<>();
        Runnable look = () -> seen.addAll(server.isVarve() ? segments(process) : Set.of());
        look.run();
        Writers writers = new Writers(process.port());
        round.add(NAME, server.title, load(perSecond, seconds).run(writers, look));
        if (server.isVarve()) {
            seen.removeAll(segments(process));
            round.add(NAME, server.title, Map.of(DELETED, (double) seen.size()));
        }
        run.failIf(NAME + ", warm-up of " + server.title, warmUp.problem());
        run.failIf(NAME + ", " + server.title, writers.problem());
    }

    private FixedRate load(double perSecond, int forSeconds) {
        return new FixedRate(
                perSecond,
                forSeconds,
                () -> List.of(
                        "SET",
                        "s:" + RedisFill.digits(ThreadLocalRandom.current().nextInt(keys)),
                        VALUE));
    }

    private static Set<Path> segments(RedisProcess process) {
        try (Stream<Path> files = Files.list(process.directories().getFirst())) {
            return files.filter(file -> file.toString().endsWith(".log")).collect(Collectors.toSet());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static List<Target> targets() {
        return List.of(
                slowest(RedisServer.VALKEY),
                slowest(RedisServer.KVROCKS),
                slowest(RedisServer.OLDER),
                new Target(
                        "segments of the log deleted during a turn",
                        new Series(NAME, Contender.VARVE, DELETED),
                        List.of(),
                        Bound.AT_LEAST,
                        SEGMENTS));
    }

    private static Target slowest(RedisServer peer) {
        return new Target(
                "p99.9 at a fixed rate / " + peer.title,
                new Series(NAME, Contender.VARVE, Series.P999_MICROS),
                List.of(new Series(NAME, peer.title, Series.P999_MICROS)),
                Bound.AT_MOST,
                1);
    }

    private List<String> table() {
        FigureTable table = new FigureTable(
                "%s: SET at a fixed rate for %d s, in pipelines of %d".formatted(NAME, seconds, FixedRate.PIPELINE),
                run.servers().stream().map(server -> server.title).toList(),
                results);
        table.row("requests/s; for Kvrocks half of its top rate", NAME, "%,.0f", 1, Series.PER_SECOND);
        table.latencies("SET", NAME);
        table.row("steal time, %", NAME, "%.1f", 1, StealTime.PERCENT);
        table.row("segments of the log deleted", NAME, "%.0f", 1, DELETED);
        table.row("failed writes", NAME, "%.0f", 1, Writers.FAILED);
        return table.lines();
    }
}
