package dev.varve.bench.backup;

import dev.varve.bench.harness.Machine;
import dev.varve.bench.harness.Processes;
import dev.varve.cli.Console;
import dev.varve.cli.Failure;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.LocalTime;
import java.time.ZoneId;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Runs commands of Varve with a limited heap, and reports their time and their heap. One that needs more fails. */
record LimitedCommands(Processes processes, String program, String url, BackupReport report, Console console) {

    static final String REPOSITORY = "repository";
    static final int HEAP_MEBIBYTES = 128;

    private static final DateTimeFormatter TIME = DateTimeFormatter.ofPattern("HH:mm:ss", Locale.ROOT);
    private static final long COMMAND_SECONDS_MAX = 24 * 60 * 60;
    private static final int SETTLE_SECONDS_MAX = 120;
    private static final int SAY_SECONDS = 10;
    private static final double IDLE_SHARE = 0.1;
    private static final Pattern HEAP_AFTER_COLLECTION = Pattern.compile("->(\\d+)M\\(");

    /** Says what happens next. */
    void announce(String step) {
        console.say(LocalTime.now(ZoneId.systemDefault()).format(TIME) + " " + step);
    }

    /** Runs a command to its end, and returns its seconds, which include the start of the JVM. */
    double run(String name, String... arguments) throws IOException {
        announce(name);
        long begun = System.nanoTime();
        processes.run(fileName(name), command(name, arguments), COMMAND_SECONDS_MAX);
        double seconds = (System.nanoTime() - begun) / 1e9;
        report.addCommand(name, seconds, heapMebibytes(name));
        return seconds;
    }

    /** Starts a command that runs until it is closed. */
    Running start(String name, String... arguments) {
        announce(name);
        return new Running(name, processes.start(fileName(name), command(name, arguments)));
    }

    /** A command that does not end by itself. */
    final class Running implements AutoCloseable {
        private final String name;
        private final Process process;
        private final long begun = System.nanoTime();

        private Running(String name, Process process) {
            this.name = name;
            this.process = process;
        }

        /** Fails if the command has ended. */
        void check() {
            if (!process.isAlive()) {
                throw new Failure(name + " has ended: " + tail());
            }
        }

        /** Returns the gaps in the archive that the command has reported. */
        List<String> gaps() throws IOException {
            return Files.readAllLines(processes.log(fileName(name))).stream()
                    .filter(line -> line.contains("has a gap"))
                    .toList();
        }

        String tail() {
            return processes.tail(fileName(name));
        }

        @Override
        public void close() throws IOException {
            check();
            processes.stop(process);
            report.addCommand(name, (System.nanoTime() - begun) / 1e9, heapMebibytes(name));
        }
    }

    private List<String> command(String name, String... arguments) {
        List<String> command = new ArrayList<>(List.of(
                "env",
                "VARVE_URL=" + url,
                "TMPDIR=" + processes.directory(),
                "VARVE_JAVA_OPTS=-Xmx" + HEAP_MEBIBYTES + "m -Xlog:gc:file=" + fileName(name) + ".gc"));
        command.add(program);
        command.addAll(List.of(arguments));
        return command;
    }

    private static String fileName(String name) {
        return name.replaceAll("\\W+", "-");
    }

    /** The most heap that a collection has left. It is an upper bound, since most collections leave old garbage. */
    private long heapMebibytes(String name) throws IOException {
        return HEAP_AFTER_COLLECTION
                .matcher(Files.readString(path(fileName(name) + ".gc")))
                .results()
                .mapToLong(match -> Long.parseLong(match.group(1)))
                .max()
                .orElse(0);
    }

    Path path(String name) {
        return processes.directory().resolve(name);
    }

    /** Returns the size of all files below a directory. */
    long sizeBytes(String directory) throws IOException {
        try (Stream<Path> files = Files.find(path(directory), Integer.MAX_VALUE, (_, file) -> file.isRegularFile())) {
            return files.mapToLong(file -> file.toFile().length()).sum();
        }
    }

    /**
     * Waits until the server has ended its merges and the disk has written everything. On a machine that was busy from
     * the start, it waits only for the disk.
     */
    void settle() throws IOException {
        int second = 0;
        while (!report.isDisturbed() && second < SETTLE_SECONDS_MAX && Machine.busyShare() > IDLE_SHARE) {
            if (++second % SAY_SECONDS == 0) {
                announce("waiting for the server to end its merges");
            }
        }
        processes.settle();
    }
}
