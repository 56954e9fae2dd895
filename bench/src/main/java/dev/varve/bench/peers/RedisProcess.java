package dev.varve.bench.peers;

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
import org.jspecify.annotations.Nullable;

/** A running server for Redis clients. Closing kills it and removes its data. */
final class RedisProcess implements RedisService {

    private static final long START_NANOS = TimeUnit.MINUTES.toNanos(5);
    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(10);

    private final Processes processes;
    private final String name;
    private final int port = ServerStarter.freePort();
    private final List<String> command;
    private Process process;

    /** A restarted server has a log of its own, so that the first one is kept. */
    private String logName;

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
        this.logName = name;
        Files.createDirectories(processes.directory().resolve(name));
        command = launch.command(name, port);
        process = processes.start(name, command);
        await(":", "EXISTS", "k");
        String http = http();
        if (http != null) { // Varve answers while it still warms up.
            try (ServerStarter starter = new ServerStarter(processes, Duration.ofNanos(START_NANOS))) {
                starter.await(name, () -> starter.answers("http://" + http + "/readyz"));
            }
        }
    }

    /** Repeats a command until its reply starts with the given text. */
    private void await(String reply, String... words) {
        long begin = System.nanoTime();
        while (!RespConnection.ask(port, words).startsWith(reply)) {
            if (!process.isAlive() || System.nanoTime() - begin > START_NANOS) {
                processes.kill(process);
                throw new Failure(
                        name + " does not answer " + String.join(" ", words) + ": " + processes.tail(logName));
            }
            LockSupport.parkNanos(POLL_NANOS);
        }
    }

    /** Kills the server and starts it again. Returns the milliseconds from the start until it has read a key. */
    double millisToFirstRead(String key) {
        processes.kill(process);
        long begin = System.nanoTime();
        logName = name + "-restarted";
        process = processes.start(logName, command);
        await("$", "GET", key);
        double millis = (System.nanoTime() - begin) / 1e6;
        if (!RespConnection.ask(port, "EXISTS", key).equals(":1")) {
            throw new Failure(name + " has lost the key " + key + ".");
        }
        return millis;
    }

    @Override
    public void copyLogs(Path target) throws IOException {
        processes.copyLog(name, target);
        processes.copyLog(logName, target);
    }

    @Override
    public int port() {
        return port;
    }

    @Override
    public List<Path> directories() {
        return List.of(processes.directory().resolve(name));
    }

    @Override
    public @Nullable String http() {
        int option = command.indexOf("--http");
        return option < 0 ? null : command.get(option + 1);
    }

    @Override
    public List<Process> servers() {
        return List.of(process);
    }

    @Override
    public void close() throws IOException {
        processes.kill(process);
        processes.remove(name);
    }
}
