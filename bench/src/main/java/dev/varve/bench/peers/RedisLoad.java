package dev.varve.bench.peers;

import dev.varve.bench.harness.ProcessMemory;
import dev.varve.bench.harness.Processes;
import dev.varve.bench.harness.Series;
import dev.varve.cli.Failure;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Runs {@code redis-benchmark} or BullMQ on one server. */
final class RedisLoad {

    /** The processor time of the server for each request, in microseconds. */
    static final String CPU_MICROS = "cpuMicros";

    /** The anonymous memory of the server after a workload, in bytes. */
    static final String MEMORY_BYTES = "memoryBytes";

    private static final int FIRST_REQUESTS = 2_000;
    private static final long SECONDS_MAX = 600;
    private static final String LINE_END = "\",?\"?";

    private final Processes processes;
    private final Process server;
    private final int port;
    private final List<String> bullMq;

    /** The last rates by workload, from which the number of requests follows. */
    private final Map<RedisWorkload, Double> rates = new HashMap<>();

    /**
     * @param server the process whose time is measured
     * @param bullMq the command that runs BullMQ, without its port and number of jobs
     */
    RedisLoad(Processes processes, Process server, int port, List<String> bullMq) {
        this.processes = processes;
        this.server = server;
        this.port = port;
        this.bullMq = bullMq;
    }

    /** Writes the keys that the workloads of strings read. */
    void fillStrings() {
        fill(RedisWorkload.KEYS, "redis.call('SET', 's:' .. n, string.rep('v', " + KeySpace.VALUE_BYTES + "))");
    }

    /** Writes the hashes that workloads read, and the large sorted set. */
    void fillCollections() {
        String fields = IntStream.range(0, 10)
                .mapToObj(field -> ", 'f" + field + "', n")
                .collect(Collectors.joining());
        fill(RedisWorkload.KEYS, "redis.call('HSET', 'user:' .. n" + fields + ")");
        fill(RedisWorkload.MEMBERS, "redis.call('ZADD', 'board', n, 'm:' .. n)");
    }

    /** Runs a Lua statement for each number {@code n} below a count, with the digits of {@code redis-benchmark}. */
    private void fill(int count, String statement) {
        String script =
                "local last = redis.call('INCRBY', KEYS[1], 500) for i = last - 500, last - 1 do local n = string.format('%012d', i) "
                        + statement + " end";
        String counter = "filled:" + statement.hashCode();
        var _ = processes.run(
                "redis-benchmark",
                List.of(
                        "redis-benchmark",
                        "-p",
                        "" + port,
                        "-c",
                        "1",
                        "-n",
                        "" + count / 500,
                        "EVAL",
                        script,
                        "1",
                        counter),
                SECONDS_MAX);
    }

    /** Runs a workload for about the given time, as far as its former rate tells. Returns the figures by name. */
    Map<String, Double> run(RedisWorkload workload, double seconds) {
        int parts = Math.max(1, workload.commands().size());
        int requests = (int) Math.max(FIRST_REQUESTS, rates.getOrDefault(workload, 0.0) * seconds / parts);
        Duration before = cpuTime();
        Map<String, Double> figures = new HashMap<>();
        double secondsOfRequest = 0;
        for (int part = 0; part < parts; part++) {
            Map<String, Double> measured = parse(processes.run("load", command(workload, part, requests), SECONDS_MAX));
            secondsOfRequest += 1 / measured.getOrDefault(Series.PER_SECOND, 0.0) / parts;
            measured.forEach((name, value) -> figures.merge(name, value, Math::max));
        }
        figures.put(Series.PER_SECOND, 1 / secondsOfRequest);
        figures.put(CPU_MICROS, cpuTime().minus(before).toNanos() / 1e3 / requests / parts);
        figures.put(MEMORY_BYTES, (double) ProcessMemory.anonymousBytes(Long.toString(server.pid())));
        rates.put(workload, 1 / secondsOfRequest);
        return figures;
    }

    private Duration cpuTime() {
        return server.info().totalCpuDuration().orElse(Duration.ZERO);
    }

    private List<String> command(RedisWorkload workload, int part, int requests) {
        if (workload.isBullMq()) {
            return Stream.concat(bullMq.stream(), Stream.of("" + port, "" + requests))
                    .toList();
        }
        String words = workload.commands()
                .get(part)
                .replace("#", "__rand_int__")
                .replace("VALUE", "v".repeat(KeySpace.VALUE_BYTES));
        return List.of(("redis-benchmark --csv -p " + port + " -c " + workload.clients() + " -P " + workload.pipeline()
                        + " -r " + workload.keys() + " -n " + requests + " " + words)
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
            return figures;
        } catch (ArrayIndexOutOfBoundsException | NumberFormatException e) {
            throw new Failure("redis-benchmark gave no result: " + String.join(" | ", lines), e);
        }
    }
}
