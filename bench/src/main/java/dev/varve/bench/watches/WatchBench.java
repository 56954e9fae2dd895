package dev.varve.bench.watches;

import dev.varve.bench.harness.Commands;
import dev.varve.bench.harness.OutputDirectory;
import dev.varve.bench.harness.ProcessMemory;
import dev.varve.bench.harness.Processes;
import dev.varve.bench.harness.ServerStarter;
import dev.varve.bench.harness.Steps;
import dev.varve.cli.Console;
import dev.varve.cli.ExitCode;
import dev.varve.cli.Failure;
import dev.varve.cli.bench.PutLoad;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.regex.Pattern;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** Measures a server with many watches. {@code bench/watches} starts it. */
@Command(
        name = "bench/watches",
        mixinStandardHelpOptions = true,
        description = {
            "Starts 'varve server', and opens many watches, each of its own prefix.",
            "Reports the memory of an idle watch, the rate of puts with and without idle watches, and how late changes"
                    + " arrive. Fails if a change is missing, comes twice, or in another order."
        })
public final class WatchBench implements Callable<Integer> {

    private static final String SERVER = "varve";
    private static final int CLIENTS = 64;
    private static final int VALUE_BYTES = 256;
    private static final long WAIT_NANOS = TimeUnit.SECONDS.toNanos(60);

    private final Console console;

    /** The command that takes the arguments of {@code varve}; empty for the launcher of the clone. */
    private final List<String> program;

    @Option(
            names = "--watches",
            paramLabel = "N",
            defaultValue = "10000",
            description = "Number of watches. Default: ${DEFAULT-VALUE}.")
    private int watches;

    @Option(
            names = "--rate",
            paramLabel = "N",
            defaultValue = "5000",
            description = "Puts a second, each of which concerns one watch. Default: ${DEFAULT-VALUE}.")
    private int rate;

    @Option(
            names = "--seconds",
            paramLabel = "N",
            defaultValue = "10",
            description = "Seconds of each measurement. Default: ${DEFAULT-VALUE}.")
    private int seconds;

    @Mixin
    private OutputDirectory output = new OutputDirectory();

    WatchBench(Console console, List<String> program) {
        this.console = console;
        this.program = program;
    }

    public static void main(String[] args) throws IOException {
        Commands.main(console -> new WatchBench(console, List.of()), args);
    }

    @Override
    public Integer call() throws IOException {
        Commands.bounds("--watches", watches, 1, 20_000);
        Commands.bounds("--rate", rate, 1, 100_000);
        Commands.bounds("--seconds", seconds, 1, 600);
        Processes processes = Processes.below(output.path("watches"));
        InetSocketAddress server = new InetSocketAddress(InetAddress.getLoopbackAddress(), ServerStarter.freePort());
        String address = "127.0.0.1:" + server.getPort();
        List<String> command =
                new ArrayList<>(program.isEmpty() ? List.of(output.program().toString()) : program);
        command.addAll(List.of(
                "server", "--data", "data", "--http", address, "--max-connections", String.valueOf(watches + 1_000)));
        try (ServerStarter starter = new ServerStarter(processes)) {
            Process process = starter.start(SERVER, command);
            starter.await(SERVER, () -> starter.answers("http://" + address + "/readyz"));
            measure(processes, process, server, () -> awaitClosed(starter, "http://" + address + "/metrics"));
        }
        return ExitCode.OK;
    }

    /** Measures each rate of puts in two rounds, of which the faster counts. */
    private void measure(Processes processes, Process process, InetSocketAddress server, Runnable awaitClosed)
            throws IOException {
        Steps steps = new Steps(console);
        steps.say("warming up");
        PutLoad.run(server, CLIENTS, VALUE_BYTES, 2 * seconds); // Compiles the code of both sides.
        double without = 0;
        double with = 0;
        long idleBytes = 0;
        for (int round = 0; round < 2; round++) {
            steps.say("round " + (round + 1) + " of 2: idle connections");
            try (WatchConnections connections = new WatchConnections(server, watches, i -> "/livez")) {
                await(connections, () -> connections.answered() == watches);
                idleBytes = ProcessMemory.liveHeapBytes(processes, process);
                without = Math.max(without, puts(server));
            }
            awaitClosed.run();
            steps.say("round " + (round + 1) + " of 2: idle watches");
            try (WatchConnections connections = open(server)) {
                if (round == 1) {
                    say("memory of an idle watch beside that of an idle connection: "
                            + (ProcessMemory.liveHeapBytes(processes, process) - idleBytes) / watches + " bytes");
                }
                with = Math.max(with, puts(server));
                if (round == 1) {
                    steps.say("the delay of changes");
                    measureArrival(server, connections);
                }
            }
            awaitClosed.run();
        }
        say(String.format(
                Locale.ROOT,
                "puts/s with idle watches: %,.0f; with idle connections: %,.0f; %.2f times",
                with,
                without,
                with / without));
    }

    /** Waits until the server has closed the connections. Otherwise there would be too many. */
    private static void awaitClosed(ServerStarter starter, String metrics) {
        Pattern few = Pattern.compile("(?m)^varve_connections [0-9]{1,2}(\\.0)?$");
        while (!few.matcher(starter.get(metrics).body()).find()) {
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(100));
        }
    }

    private void measureArrival(InetSocketAddress server, WatchConnections connections) throws IOException {
        long puts = new PacedPuts(server, watches, rate, CLIENTS).run(seconds);
        await(connections, () -> connections.changes() == puts);
        say(String.format(
                Locale.ROOT,
                "%,d changes, each once and in order: p50 %.1f ms, p99 %.1f ms, longest %.1f ms",
                puts,
                connections.nanos().getValueAtPercentile(50) / 1e6,
                connections.nanos().getValueAtPercentile(99) / 1e6,
                connections.nanos().getMaxValue() / 1e6));
    }

    private WatchConnections open(InetSocketAddress server) throws IOException {
        WatchConnections connections =
                new WatchConnections(server, watches, i -> "/v1/watch?prefix=" + PacedPuts.prefix(i));
        await(connections, () -> connections.answered() == watches);
        return connections;
    }

    private double puts(InetSocketAddress server) throws IOException {
        return PutLoad.Interval.of(PutLoad.run(server, CLIENTS, VALUE_BYTES, seconds))
                .rate();
    }

    private static void await(WatchConnections connections, BooleanSupplier condition) {
        long begin = System.nanoTime();
        while (!condition.getAsBoolean()) {
            if (!connections.failure().isEmpty() || System.nanoTime() - begin > WAIT_NANOS) {
                throw new Failure("The watches are not complete: " + connections.answered() + " have begun, "
                        + connections.changes() + " changes have arrived. " + connections.failure());
            }
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(1));
        }
    }

    private void say(String line) throws IOException {
        console.println("- " + line);
        console.out().flush();
    }
}
