package dev.varve.bench.harness;

import dev.varve.cli.Failure;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Stream;

/**
 * Starts programs and ends them before this process ends, also after a signal. The programs share a working directory,
 * which also holds their output. It is removed at the end.
 *
 * <p>Thread-safe.
 */
public final class Processes implements AutoCloseable {

    private static final long END_SECONDS = 10;
    private static final long SYNC_SECONDS_MAX = 60;
    private static final int REMOVE_ATTEMPTS = 20;
    private static final int TAIL_LINES = 5;

    private final Path directory;
    private final Set<Process> running = new HashSet<>();
    private boolean closed;

    /** Runs programs in an existing directory. */
    public Processes(Path directory) {
        this.directory = directory;
    }

    /**
     * Runs programs in a new directory below the given one. When this process ends, also by a signal, the programs are
     * ended and the directory is removed.
     */
    public static Processes below(Path parent) throws IOException {
        Files.createDirectories(parent);
        Processes processes = new Processes(Files.createTempDirectory(parent, "run-"));
        Runtime.getRuntime().addShutdownHook(new Thread(processes::closeAtLast));
        return processes;
    }

    private void closeAtLast() {
        try {
            close();
        } catch (IOException e) {
            System.err.println("cannot remove " + directory + ": " + e.getMessage());
        }
    }

    /** Returns the working directory of the programs. */
    public Path directory() {
        return directory;
    }

    /** Starts a program that runs until it is stopped. Its output goes to {@code NAME.log}. */
    public Process start(String name, List<String> command) {
        return start(new ProcessBuilder(command)
                .redirectErrorStream(true)
                .redirectOutput(log(name).toFile()));
    }

    /**
     * Starts a program that communicates with this process over its standard streams. Only its standard error goes to
     * {@code NAME.log}.
     */
    public Process startTalking(String name, List<String> command) {
        return start(new ProcessBuilder(command).redirectError(log(name).toFile()));
    }

    private synchronized Process start(ProcessBuilder program) {
        if (closed) {
            throw new Failure("Interrupted.");
        }
        try {
            Process process = program.directory(directory.toFile()).start();
            running.add(process);
            return process;
        } catch (IOException e) {
            throw new Failure("Cannot start " + program.command().getFirst() + ": " + e.getMessage(), e);
        }
    }

    /**
     * Runs a program until it ends.
     *
     * @return the lines that it printed
     * @throws Failure if it fails or does not end in time
     */
    public List<String> run(String name, List<String> command, long timeoutSeconds) {
        Process process = start(name, command);
        try {
            if (!process.waitFor(timeoutSeconds, TimeUnit.SECONDS)) {
                throw new Failure(name + " did not end within " + timeoutSeconds + " s.");
            }
            if (process.exitValue() != 0) {
                throw new Failure(name + " failed: " + tail(name));
            }
            return Files.readAllLines(log(name));
        } catch (InterruptedException e) {
            throw new Failure("Interrupted.", e);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } finally {
            stop(process);
        }
    }

    /** Returns the last lines that a program printed, joined into one. */
    public String tail(String name) {
        try {
            List<String> lines = Files.readAllLines(log(name));
            return String.join(" | ", lines.subList(Math.max(0, lines.size() - TAIL_LINES), lines.size()));
        } catch (IOException e) {
            return "its output cannot be read: " + e.getMessage();
        }
    }

    /** Writes all earlier data to disk, so that it does not slow down the next measurement. */
    public void settle() {
        run("sync", List.of("sync", "--file-system", directory.toString()), SYNC_SECONDS_MAX);
    }

    /** Returns the file for the output of a program. */
    public Path log(String name) {
        return directory.resolve(name + ".log");
    }

    /** Copies the output of a program into a directory, where it outlasts the run. */
    public void copyLog(String name, Path target) throws IOException {
        Files.copy(log(name), target.resolve(log(name).getFileName()), StandardCopyOption.REPLACE_EXISTING);
    }

    /** Ends a program and waits until it has ended. */
    public void stop(Process process) {
        synchronized (this) {
            running.remove(process);
        }
        process.destroy();
        awaitEnd(process);
    }

    /** Ends a program with SIGKILL and waits until it has ended. */
    public void kill(Process process) {
        synchronized (this) {
            running.remove(process);
        }
        process.destroyForcibly();
        awaitEnd(process);
    }

    private static void awaitEnd(Process process) {
        try {
            if (!process.waitFor(END_SECONDS, TimeUnit.SECONDS)) {
                process.destroyForcibly().waitFor(END_SECONDS, TimeUnit.SECONDS);
            }
        } catch (InterruptedException e) {
            process.destroyForcibly();
            Thread.currentThread().interrupt();
        }
    }

    /**
     * Removes a directory from the working directory, with its contents. Does nothing after {@link #close}, which
     * removes everything.
     */
    public synchronized void remove(String name) throws IOException {
        if (!closed) {
            deleteTree(directory.resolve(name));
        }
    }

    private static void deleteTree(Path tree) throws IOException {
        if (!Files.exists(tree)) {
            return;
        }
        try (Stream<Path> files = Files.walk(tree)) {
            for (Path file : files.sorted(Comparator.reverseOrder()).toList()) {
                Files.deleteIfExists(file);
            }
        } catch (UncheckedIOException e) {
            throw e.getCause();
        }
    }

    /**
     * Ends all programs and removes the working directory. No program can be started afterwards. Further calls do
     * nothing.
     */
    @Override
    public void close() throws IOException {
        List<Process> left;
        synchronized (this) {
            if (closed) {
                return;
            }
            closed = true;
            left = new ArrayList<>(running);
            running.clear();
        }
        left.forEach(Process::destroy);
        left.forEach(Processes::awaitEnd);
        for (int attempt = 1; ; attempt++) {
            try {
                deleteTree(directory);
                return;
            } catch (IOException e) {
                // Another thread of this process may still have a file open for a moment.
                if (attempt == REMOVE_ATTEMPTS) {
                    throw e;
                }
                LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(200));
            }
        }
    }
}
