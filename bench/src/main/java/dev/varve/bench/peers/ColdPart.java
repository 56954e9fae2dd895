package dev.varve.bench.peers;

import dev.varve.bench.engines.MemoryLimit;
import dev.varve.bench.harness.BlockDevice;
import dev.varve.bench.harness.Bound;
import dev.varve.bench.harness.Machine;
import dev.varve.bench.harness.Report;
import dev.varve.bench.harness.Results;
import dev.varve.bench.harness.Series;
import dev.varve.bench.harness.Target;
import dev.varve.bench.harness.Turns;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.OptionalLong;

/**
 * The part of {@code bench/redis} whose data exceed the memory. Each server runs alone in a control group that limits
 * its memory and its page cache. Valkey cannot hold such data.
 */
final class ColdPart {

    private static final RedisWorkload LOAD = workload("random load by MSET of 50", 1.9);
    private static final RedisWorkload OVERWRITE = workload("overwriting half of the keys", 2.7);
    private static final RedisWorkload FIRST_GETS = workload("GET, first run", 1.2, "GET c:#");
    private static final List<RedisWorkload> REQUESTS = List.of(
            FIRST_GETS,
            workload("GET, second run", 1.5, "GET c:#"),
            workload("SET NX of keys that exist", 1.5, "SET c:# VALUE NX"),
            workload("APPEND", 1.4, "APPEND c:# 0123456789"));

    private static final String STORE = "store";
    private static final String SLOWEST_SECOND = "slowestSecond";
    private static final String DEVICE_BYTES = "deviceBytesPerByte";
    private static final String DISK_BYTES = "diskBytesPerByte";
    private static final String FIRST_READ_MILLIS = "firstReadMillis";

    /** Each workload of requests has one request for so many keys, so that it finds few of them in memory. */
    private static final int KEYS_PER_REQUEST = 40;

    private static final int SLOWEST_GET_MICROS_MAX = 60_000;
    private static final double FIRST_READ_RATIO_MAX = 0.6;
    private static final int ENTRY_BYTES = ("c:" + RedisFill.digits(0)).length() + RedisFill.COLD_VALUE_BYTES;

    private final RedisRun run;
    private final int keys;
    private final int mebibytes;
    private final Results results = new Results();

    /** @param mebibytes the memory of each server */
    ColdPart(RedisRun run, int keys, int mebibytes) {
        this.run = run;
        this.keys = keys;
        this.mebibytes = mebibytes;
    }

    private static RedisWorkload workload(String title, double timesKvrocks, String... commands) {
        return new RedisWorkload(title, 64, 1, 1, List.of(commands), 0, timesKvrocks);
    }

    /** Runs all rounds. Another server is first in each round. */
    RedisSection measure() throws IOException {
        List<RedisServer> servers = run.servers().stream()
                .filter(server -> server != RedisServer.VALKEY)
                .toList();
        for (int number = 0; number < run.rounds(); number++) {
            List<RedisServer> order = Turns.order(servers, number);
            measure(order);
        }
        List<String> titles = servers.stream().map(server -> server.title).toList();
        return new RedisSection(new Report(Map.of(), results, targets()), table(titles), List.of());
    }

    private void measure(List<RedisServer> servers) throws IOException {
        run.processes().settle();
        Results.Round round = new Results.Round(Machine.busyShare());
        results.add(round);
        for (RedisServer server : servers) {
            try (MemoryLimit limit = MemoryLimit.of((long) mebibytes << 20);
                    RedisProcess process = new RedisProcess(
                            run.processes(),
                            "cold-" + server.program,
                            (directory, port) -> limit.inside(
                                    server.limitedCommand(run.launcher(server), directory, port, mebibytes)))) {
                write(server, process, round);
                request(server, process, round);
            }
        }
    }

    private void write(RedisServer server, RedisProcess process, Results.Round round) throws IOException {
        BlockDevice device = new BlockDevice(process.directory());
        RedisFill fill = new RedisFill(process.port());
        run.processes().settle();
        OptionalLong before = device.bytesWritten();
        say(server, LOAD.title());
        round.add(LOAD.id(), server.title, figures(fill.cold(keys, keys)));
        say(server, OVERWRITE.title());
        round.add(OVERWRITE.id(), server.title, figures(fill.cold(keys, keys / 2)));
        run.processes().settle();
        double liveBytes = (double) keys * ENTRY_BYTES;
        round.add(STORE, server.title, Map.of(DISK_BYTES, BlockDevice.allocatedBytes(process.directory()) / liveBytes));
        if (before.isPresent()) {
            long written = device.bytesWritten().orElseThrow() - before.getAsLong();
            round.add(STORE, server.title, Map.of(DEVICE_BYTES, written / (1.5 * liveBytes)));
        }
    }

    /** A fill of less than a second has no slowest second. */
    static Map<String, Double> figures(RedisFill.Speed speed) {
        double median = Results.median(speed.bySecond());
        double slowest = Arrays.stream(speed.bySecond()).min().orElse(0);
        return median > 0
                ? Map.of(Series.PER_SECOND, speed.perSecond(), SLOWEST_SECOND, slowest / median)
                : Map.of(Series.PER_SECOND, speed.perSecond());
    }

    private void request(RedisServer server, RedisProcess process, Results.Round round) {
        RedisLoad load = new RedisLoad(run.processes(), process, keys, List.of());
        for (RedisWorkload workload : REQUESTS) {
            say(server, workload.title());
            round.add(workload.id(), server.title, load.send(workload, keys / KEYS_PER_REQUEST));
        }
        say(server, "kill -9");
        round.add(
                STORE, server.title, Map.of(FIRST_READ_MILLIS, process.millisToFirstRead("c:" + RedisFill.digits(0))));
    }

    private void say(RedisServer server, String step) {
        run.steps()
                .say("cold: round %d of %d, %s, %s"
                        .formatted(results.rounds().size(), run.rounds(), server.title, step));
    }

    private static List<Target> targets() {
        List<Target> targets = new ArrayList<>();
        for (List<RedisWorkload> workloads : List.of(List.of(LOAD, OVERWRITE), REQUESTS)) {
            for (RedisWorkload workload : workloads) {
                targets.add(RedisParts.target(workload, RedisServer.KVROCKS, workload.timesKvrocks()));
                targets.add(RedisParts.target(workload, RedisServer.OLDER, 1));
            }
        }
        targets.add(new Target(
                FIRST_GETS.title() + ": slowest request in µs",
                new Series(FIRST_GETS.id(), Contender.VARVE, RedisLoad.SLOWEST_MICROS),
                List.of(),
                Bound.AT_MOST,
                SLOWEST_GET_MICROS_MAX));
        targets.add(new Target(
                "first read after kill -9 / " + RedisServer.OLDER.title,
                new Series(STORE, Contender.VARVE, FIRST_READ_MILLIS),
                List.of(new Series(STORE, RedisServer.OLDER.title, FIRST_READ_MILLIS)),
                Bound.AT_MOST,
                FIRST_READ_RATIO_MAX));
        return targets;
    }

    private List<String> table(List<String> servers) {
        List<String> lines = RedisSection.head(
                String.format(
                        Locale.ROOT,
                        "cold: %,d values of 1 KiB, %.1f times the memory of %,d MiB",
                        keys,
                        (double) keys * ENTRY_BYTES / mebibytes / (1 << 20),
                        mebibytes),
                servers);
        for (RedisWorkload workload : List.of(LOAD, OVERWRITE)) {
            lines.add(RedisSection.row(
                    workload.title() + ", keys/s (slowest second against the median)",
                    servers,
                    server -> cell("%,.0f", workload.id(), server, Series.PER_SECOND, 1)
                            + cell(" (%.2f)", workload.id(), server, SLOWEST_SECOND, 1)));
        }
        lines.add(storeRow("bytes to the device for each byte written", "%.2f", DEVICE_BYTES, servers));
        lines.add(storeRow("bytes on the disk for each live byte", "%.2f", DISK_BYTES, servers));
        for (RedisWorkload workload : REQUESTS) {
            lines.add(RedisSection.row(
                    workload.title() + ", requests/s (p99 and slowest in ms; processor time in µs)",
                    servers,
                    server -> cell("%,.0f", workload.id(), server, Series.PER_SECOND, 1)
                            + cell(" (%.1f", workload.id(), server, Series.P99_MICROS, 1e3)
                            + cell(" and %.0f", workload.id(), server, RedisLoad.SLOWEST_MICROS, 1e3)
                            + cell("; %.0f", workload.id(), server, RedisLoad.CPU_MICROS, 1)
                            + cell("; %.1f %% missed", workload.id(), server, CacheLookups.MISS_PERCENT, 1)
                            + ")"));
        }
        lines.add(storeRow("first read after kill -9, ms", "%,.0f", FIRST_READ_MILLIS, servers));
        return lines;
    }

    private String storeRow(String title, String format, String figure, List<String> servers) {
        return RedisSection.row(title, servers, server -> cell(format, STORE, server, figure, 1));
    }

    /** Formats a figure in a unit. Returns "" if it was not measured. */
    private String cell(String format, String subject, String server, String figure, double unit) {
        double value = results.median(new Series(subject, server, figure));
        return Double.isNaN(value) ? "" : String.format(Locale.ROOT, format, value / unit);
    }
}
