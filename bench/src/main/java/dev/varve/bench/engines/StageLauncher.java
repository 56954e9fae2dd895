package dev.varve.bench.engines;

import dev.varve.bench.harness.Figures;
import dev.varve.bench.harness.Processes;
import dev.varve.cli.Failure;
import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Starts a process for each stage, with a new directory that is removed afterwards. */
final class StageLauncher {

    /** JVM options that the native libraries and LMDB need. */
    private static final List<String> OPENED = List.of(
            "--enable-native-access=ALL-UNNAMED",
            "--sun-misc-unsafe-memory-access=allow",
            "--add-opens=java.base/java.nio=ALL-UNNAMED",
            "--add-opens=java.base/sun.nio.ch=ALL-UNNAMED");

    private static final long TIMEOUT_SECONDS = 3600;
    private static final long POLL_MILLIS = 50;
    private static final long KILL_AFTER_MILLIS = 2000;
    private static final String DATA = "store";

    private final Processes processes;
    private final Options options;

    /**
     * The settings for all stages.
     *
     * @param keys the base number of keys, which each stage multiplies
     * @param seconds the time for each measurement of reads
     * @param writeSeconds the time limit for each measurement of writes
     * @param recordings the directory for a flight recording of each process, or null
     * @param older the jar of an older engine, or null
     */
    record Options(
            long keys,
            double seconds,
            double writeSeconds,
            @Nullable Path recordings,
            @Nullable Path older) {}

    StageLauncher(Processes processes, Options options) {
        this.processes = processes;
        this.options = options;
    }

    /**
     * Runs some workloads of a stage.
     *
     * @throws Failure if the process cannot be started, or ends before it has reported all results
     */
    List<Figures> run(Stage stage, Contender contender, List<Workload> workloads) throws IOException {
        try {
            processes.settle();
            return switch (stage) {
                case REOPEN -> reopen(contender, workloads);
                case LIMITED, LIMITED_SMALL -> limited(stage, contender, workloads);
                case SMALL, LARGE, MEDIUM, PAGES, BATCHES, DURABLE ->
                    finish(command(stage, contender, workloads), stage, contender);
            };
        } finally {
            processes.remove(DATA);
        }
    }

    private List<Figures> limited(Stage stage, Contender contender, List<Workload> workloads) throws IOException {
        try (MemoryLimit limit = MemoryLimit.of((long) Stage.LIMIT_MEBIBYTES << 20)) {
            return finish(limit.inside(command(stage, contender, workloads)), stage, contender);
        }
    }

    private List<Figures> finish(List<String> command, Stage stage, Contender contender) {
        return Figures.parse(processes.run(name(stage, contender), command, TIMEOUT_SECONDS));
    }

    private List<Figures> reopen(Contender contender, List<Workload> workloads) {
        String name = name(Stage.REOPEN, contender);
        List<String> command = new ArrayList<>(command(Stage.REOPEN, contender, List.of()));
        command.add("--until-killed");
        Process process = processes.start(name, command);
        try {
            awaitReady(process, name);
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(KILL_AFTER_MILLIS));
        } finally {
            processes.kill(process);
        }
        return finish(command(Stage.REOPEN, contender, workloads), Stage.REOPEN, contender);
    }

    private void awaitReady(Process process, String name) {
        while (process.isAlive()) {
            try {
                if (Files.readAllLines(processes.log(name)).stream().anyMatch(l -> l.startsWith(StageProcess.READY))) {
                    return;
                }
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(POLL_MILLIS));
        }
        throw new Failure(name + " failed: " + processes.tail(name));
    }

    private List<String> command(Stage stage, Contender contender, List<Workload> workloads) {
        List<String> command = new ArrayList<>();
        if (stage.isLimited()) {
            // With an arena for each thread, native engines would exceed the limit because of unused memory in the
            // arenas.
            command.addAll(List.of("env", "MALLOC_ARENA_MAX=2"));
        }
        command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
        command.addAll(OPENED);
        command.add("-Xmx" + stage.heapMebibytes(contender) + "m");
        // With limited memory, use the collector with the least memory besides the heap.
        command.add(stage.isLimited() ? "-XX:+UseSerialGC" : "-XX:+UseG1GC");
        if (options.recordings() != null) {
            command.add("-XX:StartFlightRecording=settings=profile,filename="
                    + options.recordings().resolve(name(stage, contender) + ".jfr"));
        }
        String first = contender == Contender.OLDER ? options.older() + File.pathSeparator : "";
        command.addAll(List.of("-cp", first + System.getProperty("java.class.path"), StageProcess.class.getName()));
        command.add("--contender=" + contender);
        command.add("--stage=" + stage);
        if (!workloads.isEmpty()) {
            command.add("--workloads=" + workloads.stream().map(Workload::name).collect(Collectors.joining(",")));
        }
        command.add("--directory=" + processes.directory().resolve(DATA).resolve("files"));
        command.add("--keys=" + stage.keys(options.keys()));
        command.add("--seconds=" + options.seconds());
        command.add("--write-seconds=" + options.writeSeconds());
        return command;
    }

    private static String name(Stage stage, Contender contender) {
        return (contender + "-" + stage).toLowerCase(Locale.ROOT);
    }
}
