package dev.varve.bench.peers;

import dev.varve.bench.harness.Processes;
import dev.varve.cli.Failure;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;

/** Generates load over HTTP/1.1 with {@code wrk}: random keys, and values of random letters. */
final class Wrk implements Contender.Load {

    private static final List<String> SCRIPTS = List.of("requests.lua", "varve.lua", "etcd.lua");
    private static final String RESULT = "RESULT ";
    private static final int FIELDS = 6;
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
        return parse(generate(workload, seconds), workload.operation());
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

    /** Parses the line that the script printed. */
    static Sample parse(List<String> lines, Operation operation) {
        String[] fields = fields(lines, operation);
        double seconds = Double.parseDouble(fields[1]) / 1e6;
        return new Sample(
                Long.parseLong(fields[0]) / seconds, Double.parseDouble(fields[4]), Double.parseDouble(fields[5]));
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
