package dev.varve.systemtests.chaos;

import dev.varve.systemtests.Program;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Keeps {@code varve backup run} running, as a service manager does. Thread-safe. */
final class Archive implements Runnable, AutoCloseable {

    private static final long RESTART_NANOS = TimeUnit.SECONDS.toNanos(2);
    private static final int STOP_SECONDS = 90;
    private static final int WRONG_SETTING = 2;
    private static final String BACKUP_MADE = "Made the backup";

    /** A restore replays the log since a backup, so backups are frequent. */
    private static final long EVERY_SECONDS_MAX = 120;

    private static final long EVERY_SECONDS_MIN = 30;

    private final Chaos chaos;
    private final Path directory;
    private final List<String> urls;
    private final long everySeconds;

    /** Null after a kill. Guarded by this, like the following fields. */
    private @Nullable Process process;

    private boolean closed;
    private int kills;
    private int exits;

    Archive(Chaos chaos, Path directory, List<String> urls, Duration length) throws IOException {
        this.chaos = chaos;
        this.directory = Files.createDirectories(directory);
        this.urls = urls;
        this.everySeconds = Math.clamp(length.toSeconds() / 5, EVERY_SECONDS_MIN, EVERY_SECONDS_MAX);
    }

    Path repository() {
        return directory.resolve("repository");
    }

    private Path log() {
        return directory.resolve("backup.log");
    }

    @Override
    public void run() {
        try {
            while (!chaos.stopped()) {
                restart();
                LockSupport.parkNanos(RESTART_NANOS);
            }
        } catch (IOException | RuntimeException e) {
            chaos.violation(Check.HARNESS, "'backup run' cannot be started: " + e);
        }
    }

    private synchronized void restart() throws IOException {
        if (closed || (process != null && process.isAlive())) {
            return;
        } else if (process != null && process.exitValue() == WRONG_SETTING) {
            throw new IOException("it refuses its options; see " + log());
        } else if (process != null) {
            exits++;
            chaos.say("'backup run' has ended with " + process.exitValue() + ", and is started again");
        }
        process = start("run", "--every=" + everySeconds + "s", "--interval=2s");
    }

    private Process start(String command, String... options) throws IOException {
        List<String> words =
                new ArrayList<>(List.of("backup", command, repository().toString()));
        words.addAll(List.of("--url", String.join(",", urls), "--work-dir=" + directory));
        words.addAll(List.of(options));
        return Program.start(Program.command(List.of("-Xmx128m", "-XX:TieredStopAtLevel=1"), words), log());
    }

    /** Kills the command. It is started again soon. */
    synchronized void kill() {
        if (process != null) {
            process.destroyForcibly().onExit().join();
            process = null;
            kills++;
        }
    }

    boolean hasBackup() throws IOException {
        if (!Files.exists(log())) {
            return false;
        }
        try (Stream<String> lines = Files.lines(log())) {
            return lines.anyMatch(line -> line.contains(BACKUP_MADE));
        }
    }

    /**
     * Stops the command, which then archives the last writes. If it cannot, as after a gap, a backup adds them. The
     * thread of {@link #run} must have ended.
     */
    synchronized void finish() throws IOException, InterruptedException {
        if (process != null) {
            process.destroy();
            if (process.waitFor(STOP_SECONDS, TimeUnit.SECONDS) && process.exitValue() == 0) {
                return;
            }
            process.destroyForcibly().waitFor();
        }
        chaos.say("'backup run' has not archived the last writes, so 'backup create' does");
        process = start("create");
        chaos.require("no backup can be made in the end; see " + log(), this::hasCreated);
    }

    private synchronized boolean hasCreated() throws IOException {
        if (process == null || process.isAlive()) {
            return false;
        } else if (process.exitValue() == 0) {
            return true;
        }
        process = start("create");
        return false;
    }

    synchronized String summary() {
        return "'backup run' was killed %d times, and ended %d times by itself".formatted(kills, exits);
    }

    @Override
    public synchronized void close() {
        closed = true;
        if (process != null) {
            process.destroyForcibly().onExit().join();
        }
    }
}
