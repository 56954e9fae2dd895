package dev.varve.bench.peers;

import dev.varve.bench.harness.Processes;
import dev.varve.bench.harness.Series;
import dev.varve.cli.Failure;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/** Runs {@code redis-benchmark} or BullMQ on one server. */
final class RedisLoad {

    /** The processor time of the server for each request, in microseconds. */
    static final String CPU_MICROS = "cpuMicros";

    /** The latency of the slowest request. */
    static final String SLOWEST_MICROS = "slowestMicros";

    private static final int FIRST_REQUESTS = 2_000;
    private static final long SECONDS_MAX = 600;
    private static final String LINE_END = "\",?\"?";

    private final Processes processes;
    private final RedisProcess server;
    private final int keys;
    private final List<String> bullMq;

    /** The last rates by workload, from which the number of requests follows. */
    private final Map<RedisWorkload, Double> rates = new HashMap<>();

    /**
     * @param keys the number of keys
     * @param bullMq the command that runs BullMQ, without its port and number of jobs
     */
    RedisLoad(Processes processes, RedisProcess server, int keys, List<String> bullMq) {
        this.processes = processes;
        this.server = server;
        this.keys = keys;
        this.bullMq = bullMq;
    }

    /** Runs a workload for about the given time, as far as its former rate tells. Returns the figures by name. */
    Map<String, Double> run(RedisWorkload workload, double seconds) {
        int parts = Math.max(1, workload.commands().size());
        return send(workload, (int) Math.max(FIRST_REQUESTS, rates.getOrDefault(workload, 0.0) * seconds / parts));
    }

    /** Sends each command of a workload so many times. Returns the figures by name. */
    Map<String, Double> send(RedisWorkload workload, int requests) {
        int parts = Math.max(1, workload.commands().size());
        double before = server.cpuMicros();
        Map<String, Double> figures = new HashMap<>();
        double secondsOfRequest = 0;
        for (int part = 0; part < parts; part++) {
            Map<String, Double> measured = parse(processes.run("load", command(workload, part, requests), SECONDS_MAX));
            secondsOfRequest += 1 / measured.getOrDefault(Series.PER_SECOND, 0.0) / parts;
            measured.forEach((name, value) -> figures.merge(name, value, Math::max));
        }
        figures.put(Series.PER_SECOND, 1 / secondsOfRequest);
        figures.put(CPU_MICROS, (server.cpuMicros() - before) / requests / parts);
        rates.put(workload, 1 / secondsOfRequest);
        return figures;
    }

    private List<String> command(RedisWorkload workload, int part, int requests) {
        if (workload.isBullMq()) {
            return Stream.concat(bullMq.stream(), Stream.of("" + server.port(), "" + requests))
                    .toList();
        }
        String words = workload.commands()
                .get(part)
                .replace("#", "__rand_int__")
                .replace("VALUE", "v".repeat(KeySpace.VALUE_BYTES));
        return List.of(("redis-benchmark --csv -h 127.0.0.1 -p " + server.port() + " -c " + workload.clients() + " -P "
                        + workload.pipeline() + " -r " + keys * workload.spread() + " -n " + requests + " " + words)
                .split(" ", -1));
    }

    /** Parses the last line: test, requests a second, then the mean, minimum, p50, p95, p99 and maximum in ms. */
    static Map<String, Double> parse(List<String> lines) {
        String[] fields = lines.isEmpty() ? new String[0] : lines.getLast().split(LINE_END, -1);
        try {
            Map<String, Double> figures = new HashMap<>();
            figures.put(Series.PER_SECOND, Double.valueOf(fields[2]));
            figures.put(Series.P50_MICROS, 1e3 * Double.parseDouble(fields[5]));
            figures.put(Series.P99_MICROS, 1e3 * Double.parseDouble(fields[7]));
            figures.put(SLOWEST_MICROS, 1e3 * Double.parseDouble(fields[8]));
            return figures;
        } catch (ArrayIndexOutOfBoundsException | NumberFormatException e) {
            throw new Failure("redis-benchmark gave no result: " + String.join(" | ", lines), e);
        }
    }
}
