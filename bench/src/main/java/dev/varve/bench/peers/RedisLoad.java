package dev.varve.bench.peers;

import dev.varve.bench.harness.Latencies;
import dev.varve.bench.harness.Processes;
import dev.varve.bench.harness.Series;
import dev.varve.bench.harness.StealTime;
import dev.varve.cli.Failure;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.IntUnaryOperator;
import java.util.stream.Stream;

/** Runs a {@link ClosedLoop} or BullMQ on one server. */
final class RedisLoad {

    /** The processor time of the server for each request, in microseconds. */
    static final String CPU_MICROS = "cpuMicros";

    private static final int FIRST_JOBS = 2_000;
    private static final long SECONDS_MAX = 600;
    private static final String LINE_END = "\",?\"?";

    private final Processes processes;
    private final RedisService server;
    private final int keys;
    private final IntUnaryOperator numbering;
    private final List<String> bullMq;

    /** The last rate of BullMQ, from which the number of its jobs follows. */
    private double jobsPerSecond;

    /**
     * @param keys the number of keys
     * @param bullMq the command that runs BullMQ, without its port and number of jobs
     */
    RedisLoad(Processes processes, RedisService server, int keys, List<String> bullMq) {
        this(processes, server, keys, IntUnaryOperator.identity(), bullMq);
    }

    /** @param numbering turns a number below {@code keys} into the number of a key */
    RedisLoad(Processes processes, RedisService server, int keys, IntUnaryOperator numbering, List<String> bullMq) {
        this.numbering = numbering;
        this.processes = processes;
        this.server = server;
        this.keys = keys;
        this.bullMq = bullMq;
    }

    /** Runs a workload for about the given time. Returns the figures by name. */
    Map<String, Double> run(RedisWorkload workload, double seconds) {
        if (!workload.isBullMq()) {
            return send(workload, Long.MAX_VALUE, seconds / workload.commands().size());
        }
        int jobs = (int) Math.max(FIRST_JOBS, jobsPerSecond * seconds);
        List<String> command = Stream.concat(bullMq.stream(), Stream.of("" + server.port(), "" + jobs))
                .toList();
        double before = server.cpuMicros();
        Map<String, Double> figures = parse(processes.run("load", command, SECONDS_MAX));
        figures.put(CPU_MICROS, (server.cpuMicros() - before) / jobs);
        jobsPerSecond = figures.getOrDefault(Series.PER_SECOND, 0.0);
        return figures;
    }

    /** Returns the figures by name. The limits hold for the first command. The others are sent as often. */
    Map<String, Double> send(RedisWorkload workload, long requestsMax, double secondsMax) {
        CacheLookups lookups = workload.isRead() ? CacheLookups.of(processes, server) : null;
        double before = server.cpuMicros();
        StealTime steal = new StealTime();
        Map<String, Double> figures = new HashMap<>();
        long requests = requestsMax;
        double seconds = 0;
        for (String command : workload.commands()) {
            Map<String, Double> measured =
                    send(workload, command, requests, figures.isEmpty() ? secondsMax : SECONDS_MAX);
            requests = measured.getOrDefault(ClosedLoop.REQUESTS, 0.0).longValue();
            seconds += requests / measured.getOrDefault(Series.PER_SECOND, 0.0);
            measured.forEach((name, value) -> figures.merge(name, value, Math::max));
        }
        double all = (double) requests * workload.commands().size();
        figures.put(Series.PER_SECOND, all / seconds);
        figures.put(CPU_MICROS, (server.cpuMicros() - before) / all);
        figures.putAll(steal.figures());
        if (lookups != null) {
            figures.putAll(CacheLookups.of(processes, server).since(lookups));
        }
        return figures;
    }

    private Map<String, Double> send(RedisWorkload workload, String command, long requests, double seconds) {
        List<String> words = List.of(
                command.replace("VALUE", "v".repeat(KeySpace.VALUE_BYTES)).split(" ", -1));
        try {
            List<List<String>> after = workload.isRead() ? List.of() : server.afterWrite();
            return new ClosedLoop(words, after, workload.pipeline(), keys * workload.spread(), numbering)
                    .run(server.port(), workload.clients(), requests, seconds);
        } catch (IOException | UncheckedIOException e) {
            throw new Failure("Cannot run '" + workload.title() + "': " + e.getMessage(), e);
        }
    }

    /** Parses BullMQ's last line: name, requests a second, then mean, minimum, p50, p99, p99.9 and maximum in ms. */
    static Map<String, Double> parse(List<String> lines) {
        String[] fields = lines.isEmpty() ? new String[0] : lines.getLast().split(LINE_END, -1);
        try {
            Map<String, Double> figures = new HashMap<>();
            figures.put(Series.PER_SECOND, Double.valueOf(fields[2]));
            figures.put(Series.P50_MICROS, 1e3 * Double.parseDouble(fields[5]));
            figures.put(Series.P99_MICROS, 1e3 * Double.parseDouble(fields[6]));
            figures.put(Series.P999_MICROS, 1e3 * Double.parseDouble(fields[7]));
            figures.put(Latencies.SLOWEST_MICROS, 1e3 * Double.parseDouble(fields[8]));
            return figures;
        } catch (ArrayIndexOutOfBoundsException | NumberFormatException e) {
            throw new Failure("BullMQ gave no result: " + String.join(" | ", lines), e);
        }
    }
}
