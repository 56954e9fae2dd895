package dev.varve.bench.peers;

import dev.varve.bench.harness.ProcessMemory;
import java.io.Closeable;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import org.jspecify.annotations.Nullable;

/** What the clients of a benchmark use: one server, or a leader with its replicas. Closing kills all of them. */
interface RedisService extends Closeable {

    long IDLE_LOOK_NANOS = 200_000_000;
    int IDLE_LOOKS_MAX = 50;

    /** One tick of the system's clock for processor time. */
    double IDLE_MICROS_MAX = 10_000;

    /** Returns the port for the clients. */
    int port();

    /** Returns the HTTP address of the Varve server behind {@link #port}, or null for a peer. */
    @Nullable
    String http();

    List<Process> servers();

    /** Returns the data directory of each server. */
    List<Path> directories();

    /** Copies the logs of the servers into a directory. */
    void copyLogs(Path target) throws IOException;

    /** Returns the commands that a client sends after each write, so that it waits until the write is safe. */
    default List<List<String>> afterWrite() {
        return List.of();
    }

    /** Returns the processor time of all servers so far, in microseconds. */
    default double cpuMicros() {
        return cpuMicros(servers());
    }

    private static double cpuMicros(List<Process> servers) {
        return servers.stream()
                .mapToDouble(server ->
                        server.info().totalCpuDuration().orElse(Duration.ZERO).toNanos() / 1e3)
                .sum();
    }

    /** Waits until the servers have finished their flushes, merges and compilations. False after ten seconds. */
    default boolean awaitIdle() {
        return awaitIdle(servers());
    }

    /** A server with a child is not idle: Valkey rewrites its log in a child process. */
    static boolean awaitIdle(List<Process> servers) {
        for (int i = 0; i < IDLE_LOOKS_MAX; i++) {
            double before = cpuMicros(servers);
            LockSupport.parkNanos(IDLE_LOOK_NANOS);
            if (cpuMicros(servers) - before <= IDLE_MICROS_MAX * servers.size()
                    && servers.stream().flatMap(Process::children).findAny().isEmpty()) {
                return true;
            }
        }
        return false;
    }

    default long anonymousBytes() {
        return servers().stream()
                .mapToLong(server -> ProcessMemory.anonymousBytes(Long.toString(server.pid())))
                .sum();
    }
}
