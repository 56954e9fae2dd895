package dev.varve.bench.startup;

import dev.varve.bench.harness.Commands;
import dev.varve.bench.harness.Machine;
import dev.varve.bench.harness.OutputDirectory;
import dev.varve.bench.harness.Processes;
import dev.varve.bench.harness.Results;
import dev.varve.bench.harness.ServerStarter;
import dev.varve.bench.harness.Steps;
import dev.varve.cli.Console;
import dev.varve.cli.ExitCode;
import dev.varve.cli.bench.PutLoad;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** Measures the first seconds of a new server. {@code bench/startup} starts it. */
@Command(
        name = "bench/startup",
        mixinStandardHelpOptions = true,
        description = {
            "Starts 'varve server' with an empty store, waits until /readyz answers 200, and puts values.",
            "Reports the rate and the latencies of each of the first seconds, and of the last ones.",
            "Then " + Logins.CONNECTIONS
                    + " Redis connections log in. Another server is filled, killed and started again.",
            "Prints a table, and writes it with JSON and a chart."
        },
        footer = {
            "",
            "64 clients put 256 bytes, each with one request at a time. Their own code is compiled by then. Other"
                    + " programs on the machine change these figures more than those of a warm server."
        })
public final class StartupBench implements Callable<Integer> {

    private static final int CLIENTS = 64;
    private static final int VALUE_BYTES = 256;
    private static final int ROUNDS_MAX = 50;
    private static final int SECONDS_MAX = 600;
    private static final int KEYS_MAX = 100_000_000;
    private static final String DATA = "data";
    private static final String SERVER = "varve";

    private final Console console;

    /** The command that takes the arguments of {@code varve}; empty for the launcher of the clone. */
    private final List<String> program;

    @Option(
            names = "--rounds",
            paramLabel = "N",
            defaultValue = "3",
            description = "Number of rounds, each with a new server. Default: ${DEFAULT-VALUE}.")
    private int rounds;

    @Option(
            names = "--seconds",
            paramLabel = "N",
            defaultValue = "20",
            description = "Seconds of load in each round. Default: ${DEFAULT-VALUE}.")
    private int seconds;

    @Option(
            names = "--warm-up",
            paramLabel = "N",
            defaultValue = "10",
            description = "Seconds of load on another server before the first round, so that the load generator is"
                    + " compiled. Default: ${DEFAULT-VALUE}.")
    private int warmUp;

    @Option(
            names = "--keys",
            paramLabel = "N",
            defaultValue = "1000000",
            description = "Keys of the server that is killed. The targets are for the default: ${DEFAULT-VALUE}.")
    private int keys;

    @Mixin
    private OutputDirectory output = new OutputDirectory();

    StartupBench(Console console, List<String> program) {
        this.console = console;
        this.program = program;
    }

    public static void main(String[] args) throws IOException {
        Commands.main(console -> new StartupBench(console, List.of()), args);
    }

    @Override
    public Integer call() throws IOException {
        Commands.bounds("--rounds", rounds, 1, ROUNDS_MAX);
        Commands.bounds("--seconds", seconds, 1, SECONDS_MAX);
        Commands.bounds("--warm-up", warmUp, 0, SECONDS_MAX);
        Commands.bounds("--keys", keys, 1, KEYS_MAX);
        Processes processes = Processes.below(output.path("startup"));
        Map<String, String> facts = Machine.describe(processes.directory());
        facts.put("Java", Runtime.version().toString());
        facts.put(
                "load", "%d rounds of %d s, %d clients put %d bytes".formatted(rounds, seconds, CLIENTS, VALUE_BYTES));
        facts.put("restart", "after a kill, with %d keys".formatted(keys));
        StartupReport report = new StartupReport(facts, seconds, measure(processes));
        output.publish(console, "startup", report.markdown(), report.json(), Map.of("startup.svg", report.svg()));
        return ExitCode.OK;
    }

    private Results measure(Processes processes) throws IOException {
        Results results = new Results();
        Steps steps = new Steps(console);
        if (warmUp > 0) {
            steps.say("warming up the load generator");
            measure(processes, new Results.Round(0), warmUp);
        }
        for (int number = 0; number < rounds; number++) {
            processes.settle();
            Results.Round round = new Results.Round(Machine.busyShare());
            steps.say("round " + (number + 1) + " of " + rounds);
            StartupReport.add(round, measure(processes, round, seconds));
            StartupReport.addRestart(round, restart(processes));
            results.add(round);
        }
        return results;
    }

    /** Starts a server, puts values, lets Redis clients log in, and stops the server. */
    private List<PutLoad.Interval> measure(Processes processes, Results.Round round, int loadSeconds)
            throws IOException {
        InetSocketAddress server = new InetSocketAddress(InetAddress.getLoopbackAddress(), ServerStarter.freePort());
        String address = "127.0.0.1:" + server.getPort();
        int redisPort = ServerStarter.freePort();
        List<String> command = server("--http", address, "--resp", "127.0.0.1:" + redisPort);
        try (ServerStarter starter = new ServerStarter(processes)) {
            long begun = System.nanoTime();
            starter.start(SERVER, command);
            starter.await(SERVER, () -> starter.answers("http://" + address + "/livez"));
            double answers = (System.nanoTime() - begun) / 1e9;
            starter.await(SERVER, () -> starter.answers("http://" + address + "/readyz"));
            StartupReport.addStart(round, answers, (System.nanoTime() - begun) / 1e9);
            List<PutLoad.Interval> load = PutLoad.run(server, CLIENTS, VALUE_BYTES, loadSeconds);
            StartupReport.addLogins(round, Logins.seconds("http://" + address, redisPort));
            return load;
        } finally {
            processes.remove(DATA);
        }
    }

    private Restart restart(Processes processes) throws IOException {
        String address = ServerStarter.freeAddress();
        try {
            return Restart.measure(processes, server("--http", address), "http://" + address, keys);
        } finally {
            processes.remove(DATA);
        }
    }

    private List<String> server(String... options) {
        List<String> command =
                new ArrayList<>(program.isEmpty() ? List.of(output.program().toString()) : program);
        command.addAll(List.of("server", "--data", DATA));
        command.addAll(List.of(options));
        return command;
    }
}
