package dev.varve.bench.peers;

import dev.varve.bench.harness.ProcessMemory;
import dev.varve.bench.harness.Processes;
import dev.varve.bench.harness.ServerStarter;
import dev.varve.cli.Failure;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;

/** A running server for Redis clients. Closing kills it and removes its data. */
final class RedisProcess implements AutoCloseable {

    private static final long IDLE_LOOK_NANOS = 200_000_000;
    private static final int IDLE_LOOKS_MAX = 50;

    /** One tick of the system's clock for processor time. */
    private static final double IDLE_MICROS_MAX = 10_000;

    private static final long START_NANOS = TimeUnit.SECONDS.toNanos(60);
    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

    private final Processes processes;
    private final String name;
    private final int port = ServerStarter.freePort();
    private final List<String> command;
    private Process process;

    /** Makes the command that starts a server. */
    interface Launch {
        List<String> command(String directory, int port);
    }

    /**
     * Starts a server with an empty store, and waits until it is ready.
     *
     * @param name the name of its directory and of its log
     */
    RedisProcess(Processes processes, String name, Launch launch) throws IOException {
        this.processes = processes;
        this.name = name;
        Files.createDirectories(processes.directory().resolve(name));
        command = launch.command(name, port);
        process = processes.start(name, command);
        await(":", "EXISTS", "k");
        int http = command.indexOf("--http");
        if (http >= 0) { // Varve answers while it still warms up.
            try (ServerStarter starter = new ServerStarter(processes, Duration.ofNanos(START_NANOS))) {
                starter.await(name, () -> starter.answers("http://" + command.get(http + 1) + "/readyz"));
            }
        }
    }

    /** Repeats a command until its reply starts with the given text. */
    private void await(String reply, String... words) {
        long begin = System.nanoTime();
        while (!RespConnection.ask(port, words).startsWith(reply)) {
            if (!process.isAlive() || System.nanoTime() - begin > START_NANOS) {
                processes.kill(process);
                throw new Failure(name + " does not answer " + String.join(" ", words) + ": " + processes.tail(name));
            }
            LockSupport.parkNanos(POLL_NANOS);
        }
    }

    /** Kills the server and starts it again. Returns the milliseconds from the start until it has read a key. */
    double millisToFirstRead(String key) {
        processes.kill(process);
        long begin = System.nanoTime();
        process = processes.start(name, command);
        await("$", "GET", key);
        double millis = (System.nanoTime() - begin) / 1e6;
        if (!RespConnection.ask(port, "EXISTS", key).equals(":1")) {
            throw new Failure(name + " has lost the key " + key + ".");
        }
        return millis;
    }

    int port() {
        return port;
    }

    Path directory() {
        return processes.directory().resolve(name);
    }

    /** Returns the processor time of all its threads so far, in microseconds. */
    double cpuMicros() {
        return cpuMicros(process);
    }

    private static double cpuMicros(Process server) {
        return server.info().totalCpuDuration().orElse(Duration.ZERO).toNanos() / 1e3;
    }

    /** Waits until the server has finished its flushes, merges and compilations, or for ten seconds. */
    void awaitIdle() {
        awaitIdle(process);
    }

    /** A server with a child is not idle: Valkey rewrites its log in a child process. */
    static void awaitIdle(Process server) {
        for (int i = 0; i < IDLE_LOOKS_MAX; i++) {
            double before = cpuMicros(server);
            LockSupport.parkNanos(IDLE_LOOK_NANOS);
            if (cpuMicros(server) - before <= IDLE_MICROS_MAX
                    && server.children().findAny().isEmpty()) {
                return;
            }
        }
    }

    long anonymousBytes() {
        return ProcessMemory.anonymousBytes(Long.toString(process.pid()));
    }

    /** Returns the bytes of the objects that are in use. The server must be a JVM. */
    long liveHeapBytes() {
        return ProcessMemory.liveHeapBytes(processes, process);
    }

    @Override
    public void close() throws IOException {
        processes.kill(process);
        processes.remove(name);
    }
}
