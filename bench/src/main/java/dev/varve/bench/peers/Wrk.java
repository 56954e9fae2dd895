package dev.varve.bench.peers;

import dev.varve.bench.harness.Latencies;
import dev.varve.bench.harness.Processes;
import dev.varve.cli.Failure;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;

/** Generates load over HTTP/1.1 with {@code wrk}: random keys, and values of random letters. */
final class Wrk implements Contender.Load {

    private static final List<String> SCRIPTS = List.of("requests.lua", "varve.lua", "etcd.lua");
    private static final String RESULT = "RESULT ";
    private static final String LATENCY = "LATENCY ";
    private static final int FIELDS = 4;
    private static final int GRACE_SECONDS = 30;

    private final Processes processes;
    private final Path script;
    private final String url;
    private int seed;

    /**
     * Creates a generator.
     *
     * @param script creates the requests and prints the line that {@link #parse} reads
     * @param url the URL of the server
     */
    Wrk(Processes processes, Path script, String url) {
        this.processes = processes;
        this.script = script;
        this.url = url;
    }

    /** Copies the scripts for all servers into a directory. */
    static void copyScripts(Path directory) {
        SCRIPTS.forEach(script -> copy(script, directory));
    }

    private static void copy(String script, Path directory) {
        try (InputStream in = Objects.requireNonNull(Wrk.class.getResourceAsStream(script), script)) {
            Files.write(directory.resolve(script), in.readAllBytes());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public Sample run(Workload workload, int seconds) {
        return parse(generate(workload, seconds), workload);
    }

    private List<String> generate(Workload workload, int seconds) {
        int threads = Math.min(Programs.generatorThreads(), workload.clients());
        List<String> command = List.of(
                "wrk",
                "--threads=" + threads,
                "--connections=" + workload.clients(),
                "--duration=" + seconds + "s",
                "--timeout=10s",
                "--script=" + script,
                url,
                "--",
                workload.operation().toString(),
                Integer.toString(KeySpace.KEYS),
                Integer.toString(workload.valueBytes()),
                Integer.toString(++seed));
        return processes.run("wrk", command, seconds + GRACE_SECONDS);
    }

    /** Parses the lines that the script printed. */
    static Sample parse(List<String> lines, Workload workload) {
        String[] fields = fields(lines, workload.operation());
        long requests = Long.parseLong(fields[0]);
        long micros = Long.parseLong(fields[1]);
        long connections = workload.clients();
        Latencies latencies =
                measured(lines, requests < connections ? Long.MAX_VALUE : micros / (requests / connections));
        if (latencies.count() != requests) {
            throw new Failure("wrk has " + latencies.count() + " latencies for " + requests + " requests. This version"
                    + " of wrk may correct latencies in another way than version 4.1 does.");
        }
        return Sample.of(latencies, micros / 1e6);
    }

    /**
     * Removes the latencies that wrk has added for requests that a waiting client did not send. For each latency, wrk
     * adds those that are shorter by a multiple of the interval, as long as they exceed the interval. So the added
     * count of a latency is the reported count of the latency that is one interval longer.
     *
     * @param intervalMicros the mean time between two requests of a connection
     */
    private static Latencies measured(List<String> lines, long intervalMicros) {
        Map<Long, Long> reported = lines.stream()
                .filter(line -> line.startsWith(LATENCY))
                .map(line -> line.split(" ", -1))
                .collect(Collectors.toMap(words -> Long.valueOf(words[1]), words -> Long.valueOf(words[2])));
        Latencies latencies = new Latencies();
        reported.forEach((micros, count) -> {
            long added = micros > intervalMicros ? reported.getOrDefault(micros + intervalMicros, 0L) : 0;
            if (count > added) {
                latencies.add(micros, count - added);
            }
        });
        return latencies;
    }

    /** Returns the fields of the line that the script printed, if all requests succeeded. */
    private static String[] fields(List<String> lines, Operation operation) {
        String line = lines.stream()
                .filter(l -> l.startsWith(RESULT))
                .findFirst()
                .orElseThrow(() -> new Failure("wrk gave no result: " + String.join(" | ", lines)));
        String[] fields = line.substring(RESULT.length()).split(" ", -1);
        if (fields.length != FIELDS) {
            throw new Failure("wrk gave a result of " + fields.length + " fields, not " + FIELDS + ": " + line);
        }
        long requests = Long.parseLong(fields[0]);
        long bytes = Long.parseLong(fields[2]);
        long failures = Long.parseLong(fields[3]);
        if (failures > 0 || requests == 0 || bytes / requests < operation.answerBytesMin()) {
            throw new Failure("wrk, %s: %d of %d requests failed, %d bytes of answers"
                    .formatted(operation, failures, requests, bytes));
        }
        return fields;
    }
}
