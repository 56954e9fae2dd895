package dev.varve.bench.peers;

import dev.varve.bench.harness.Bound;
import dev.varve.bench.harness.Commands;
import dev.varve.bench.harness.Machine;
import dev.varve.bench.harness.OutputDirectory;
import dev.varve.bench.harness.Processes;
import dev.varve.bench.harness.Report;
import dev.varve.bench.harness.Results;
import dev.varve.bench.harness.Series;
import dev.varve.bench.harness.ServerStarter;
import dev.varve.bench.harness.Target;
import dev.varve.cli.Console;
import dev.varve.cli.ExitCode;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.function.Function;
import java.util.function.ToDoubleFunction;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** Compares the server with Valkey and Kvrocks, by Redis clients. {@code bench/redis} starts it. */
@Command(
        name = "bench/redis",
        mixinStandardHelpOptions = true,
        description = {
            "Compares 'varve server --resp' with Valkey and Kvrocks, which are set to sync every write. Prints a table, and writes it with JSON.",
            "Needs redis-benchmark (Debian: apt-get install redis-tools). A peer that is not on the PATH is left out, and so is BullMQ without npm. This installs both peers into DIR/bin:",
            "  micromamba create -p DIR -c conda-forge valkey-server kvrocks"
        },
        footer = {
            "",
            "The load has 200,000 keys and values of 256 bytes, and 64 clients unless a row names another number. The servers take turns, and another one is first in"
                    + " each round. Ratios are taken within a round, and the median of the rounds is reported. The"
                    + " processor time is that of the server for each request."
        })
public final class RedisBench implements Callable<Integer> {

    private static final String BULLMQ = "bullmq@6.9.0";

    private final Console console;

    @Option(
            names = "--seconds",
            paramLabel = "N",
            defaultValue = "2",
            description = "Seconds for each measurement. Default: ${DEFAULT-VALUE}.")
    private int seconds;

    @Option(
            names = "--rounds",
            paramLabel = "N",
            defaultValue = "3",
            description = "Number of rounds. Default: ${DEFAULT-VALUE}.")
    private int rounds;

    @Option(
            names = "--warm-up",
            paramLabel = "N",
            defaultValue = "30",
            description = "Seconds for which Varve is warmed up. Default: ${DEFAULT-VALUE}.")
    private int warmUpSeconds;

    @Option(
            names = "--only",
            paramLabel = "REGEX",
            defaultValue = "",
            description = "Only the rows whose titles contain this.")
    private Pattern only = Pattern.compile("");

    @Mixin
    private OutputDirectory output = new OutputDirectory();

    RedisBench(Console console) {
        this.console = console;
    }

    public static void main(String[] args) throws IOException {
        Commands.main(RedisBench::new, args);
    }

    @Override
    public Integer call() throws IOException {
        Commands.bounds("--seconds", seconds, 1, 60);
        Commands.bounds("--rounds", rounds, 1, 50);
        Commands.bounds("--warm-up", warmUpSeconds, 0, 600);
        Processes processes = Processes.below(output.path("redis"));
        Map<String, String> facts = Machine.describe(processes.directory());
        List<RedisServer> servers = new ArrayList<>(List.of(RedisServer.VARVE));
        for (RedisServer peer : List.of(RedisServer.VALKEY, RedisServer.KVROCKS)) {
            boolean installed = Programs.isInstalled(peer.program);
            facts.put(
                    peer.title,
                    installed
                            ? processes
                                    .run("version", List.of(peer.program, "--version"), 10)
                                    .getFirst()
                            : "not installed; see --help");
            if (installed) {
                servers.add(peer);
            }
        }
        facts.put("measured", rounds + " rounds of " + seconds + " s");
        List<RedisWorkload> workloads = Stream.concat(
                        RedisWorkload.STRINGS.stream(), RedisWorkload.COLLECTIONS.stream())
                .filter(workload -> only.matcher(workload.title()).find())
                .filter(workload -> !workload.isBullMq() || Programs.isInstalled("npm"))
                .toList();
        Results results = measure(processes, servers, workloads);
        Report report = new Report(facts, results, targets(workloads));
        output.publish(console, "redis", markdown(report, results, servers, workloads), report.json(), Map.of());
        return ExitCode.OK;
    }

    private Results measure(Processes processes, List<RedisServer> servers, List<RedisWorkload> workloads)
            throws IOException {
        List<String> bullMq =
                workloads.stream().anyMatch(RedisWorkload::isBullMq) ? installBullMq(processes) : List.of();
        Results results = new Results();
        try (ServerStarter starter = new ServerStarter(processes)) {
            Map<RedisServer, RedisLoad> loads = new LinkedHashMap<>();
            for (RedisServer server : servers) {
                int port = ServerStarter.freePort();
                Files.createDirectories(processes.directory().resolve(server.program));
                Process process = starter.start(server.program, server.command(output.program(), port));
                starter.await(server.program, () -> isReady(port));
                RedisLoad load = new RedisLoad(processes, process, port, bullMq);
                prepare(server, load, workloads.stream().filter(server::runs).toList());
                loads.put(server, load);
            }
            for (int number = 0; number < rounds; number++) {
                results.add(round(loads, workloads, number));
            }
        }
        return results;
    }

    private List<String> installBullMq(Processes processes) {
        console.say("installing " + BULLMQ);
        var _ = processes.run(
                "npm", List.of("npm", "install", "--ignore-scripts", "--prefix", ".", BULLMQ, "ioredis@6.2.0"), 600);
        return List.of(
                "env",
                "NODE_PATH=node_modules",
                "node",
                output.program().resolveSibling("bench/bullmq.cjs").toString());
    }

    /** Fills a server and warms it up. That also tells how many requests each workload needs. */
    private void prepare(RedisServer server, RedisLoad load, List<RedisWorkload> workloads) {
        console.say("filling and warming up " + server.title);
        if (!Collections.disjoint(workloads, RedisWorkload.STRINGS)) {
            load.fillStrings();
        }
        if (!Collections.disjoint(workloads, RedisWorkload.COLLECTIONS)) {
            load.fillCollections();
        }
        long end = System.nanoTime() + (server == RedisServer.VARVE ? warmUpSeconds * 1_000_000_000L : 0);
        do {
            workloads.forEach(workload -> load.run(workload, 1));
        } while (System.nanoTime() - end < 0);
    }

    /** Returns whether a server answers {@code EXISTS}, which it does once its store is open. */
    private static boolean isReady(int port) {
        try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), port)) {
            socket.getOutputStream().write("EXISTS k\r\n".getBytes(StandardCharsets.US_ASCII));
            return socket.getInputStream().read() == ':';
        } catch (IOException e) {
            return false;
        }
    }

    private Results.Round round(Map<RedisServer, RedisLoad> loads, List<RedisWorkload> workloads, int number)
            throws IOException {
        Results.Round round = new Results.Round(Machine.busyShare());
        List<Map.Entry<RedisServer, RedisLoad>> order = new ArrayList<>(loads.entrySet());
        Collections.rotate(order, number);
        for (RedisWorkload workload : workloads) {
            console.say("round " + (number + 1) + " of " + rounds + ": " + workload.title());
            for (Map.Entry<RedisServer, RedisLoad> each : order) {
                if (each.getKey().runs(workload)) {
                    round.add(
                            workload.id(), each.getKey().title, each.getValue().run(workload, seconds));
                }
            }
        }
        return round;
    }

    // ---- The report ----

    private static List<Target> targets(List<RedisWorkload> workloads) {
        return workloads.stream()
                .flatMap(workload -> Stream.of(
                        target(workload, RedisServer.VALKEY, workload.timesValkey()),
                        target(workload, RedisServer.KVROCKS, workload.timesKvrocks())))
                .filter(target -> target.limit() > 0)
                .toList();
    }

    private static Target target(RedisWorkload workload, RedisServer peer, double least) {
        return new Target(
                workload.title() + " / " + peer.title,
                new Series(workload.id(), RedisServer.VARVE.title, Series.PER_SECOND),
                List.of(new Series(workload.id(), peer.title, Series.PER_SECOND)),
                Bound.AT_LEAST,
                least);
    }

    /** Returns the tables, line by line. */
    private static List<String> markdown(
            Report report, Results results, List<RedisServer> servers, List<RedisWorkload> workloads) {
        List<String> lines = new ArrayList<>(report.facts());
        lines.add("");
        lines.add(row("requests/s (p99 in ms; processor time in µs; memory in MiB)", servers, server -> server.title));
        lines.add(row("---", servers, server -> "---"));
        workloads.forEach(
                workload -> lines.add(row(workload.title(), servers, server -> cell(results, workload, server))));
        lines.add("");
        lines.addAll(report.targets());
        return lines;
    }

    private static String row(String title, List<RedisServer> servers, Function<RedisServer, String> cell) {
        return servers.stream().map(cell).collect(Collectors.joining(" | ", "| " + title + " | ", " |"));
    }

    private static String cell(Results results, RedisWorkload workload, RedisServer server) {
        if (!server.runs(workload)) {
            return "does not run";
        }
        ToDoubleFunction<String> median = figure -> results.median(new Series(workload.id(), server.title, figure));
        return String.format(
                Locale.ROOT,
                "%,.0f (%.1f; %.1f; %.0f)",
                median.applyAsDouble(Series.PER_SECOND),
                median.applyAsDouble(Series.P99_MICROS) / 1e3,
                median.applyAsDouble(RedisLoad.CPU_MICROS),
                median.applyAsDouble(RedisLoad.MEMORY_BYTES) / (1 << 20));
    }
}
