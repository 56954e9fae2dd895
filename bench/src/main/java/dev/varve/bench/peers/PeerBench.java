package dev.varve.bench.peers;

import dev.varve.bench.harness.BlockDevice;
import dev.varve.bench.harness.Commands;
import dev.varve.bench.harness.Latencies;
import dev.varve.bench.harness.Machine;
import dev.varve.bench.harness.OutputDirectory;
import dev.varve.bench.harness.Processes;
import dev.varve.bench.harness.Results;
import dev.varve.bench.harness.StealTime;
import dev.varve.bench.harness.Steps;
import dev.varve.bench.harness.Turns;
import dev.varve.cli.Console;
import dev.varve.cli.ExitCode;
import dev.varve.cli.Failure;
import java.io.IOException;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.concurrent.Callable;
import java.util.stream.Collectors;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** Compares the server with its peers. {@code bench/peers} starts it. */
@Command(
        name = "bench/peers",
        mixinStandardHelpOptions = true,
        description = {
            "Compares 'varve server' with etcd, a bare Netty server and the disk, in one run on this machine.",
            "With --nodes=3, compares clusters of Varve and etcd. All requests go to the leaders.",
            "Needs the programs wrk, h2load and etcd. Prints tables, and writes them with JSON and a chart."
        },
        footer = {
            "",
            "Servers run with their defaults: a write is durable when it is answered, and gets are linearizable. The"
                    + " load has 100,000 keys of 12 bytes, with random values of 256 bytes. Each client has one request"
                    + " at a time, so latencies are those of a fully loaded server.",
            "etcd is measured by gRPC (h2load, which repeats the same request) and by its JSON gateway (wrk, like"
                    + " Varve); the faster one counts. The bare Netty server answers everything with 256 bytes."
                    + " For each kind of request, the JVMs are warmed up until they get no faster, for two minutes at"
                    + " most, and etcd for a second.",
            "Ratios are taken within a round, and the median of the rounds is reported. A failed request or a wrong"
                    + " answer ends the run. If other programs use more than 20 %% of the processors, targets are not"
                    + " judged. Bytes to the device include those of other programs."
        })
public final class PeerBench implements Callable<Integer> {

    private static final int SECONDS_MAX = 60;
    private static final int ROUNDS_MAX = 50;
    /**
     * The warm-up runs in pieces of this length. It ends when as many consecutive pieces as there are nodes were not
     * faster than an earlier one.
     */
    private static final int WARM_UP_SECONDS = 5;

    private static final int WARM_UPS_MAX = 24;
    private static final double FASTER = 1.05;

    private static final int DISK_SECONDS = 1;

    private final Console console;
    private final Steps steps;

    @Option(
            names = "--seconds",
            paramLabel = "N",
            defaultValue = "3",
            description = "Seconds for each measurement. Default: ${DEFAULT-VALUE}.")
    private int seconds;

    @Option(
            names = "--rounds",
            paramLabel = "N",
            defaultValue = "3",
            description = "Number of rounds, each with new stores. Default: ${DEFAULT-VALUE}.")
    private int rounds;

    @Option(
            names = "--nodes",
            paramLabel = "N",
            defaultValue = "1",
            description = "Nodes of Varve and of etcd: 1, 3 or 5. Default: ${DEFAULT-VALUE}.")
    private int nodes;

    @Option(
            names = "--workloads",
            paramLabel = "NAME",
            split = ",",
            description = "Run only these workloads: put-1, put-64, put-256, get-64, range-64, batch-64, put-256-1024.")
    private List<String> only = List.of();

    @Option(
            names = "--applications",
            description =
                    "In place of the workloads, time reads of several keys, conditions, expiry and transactions, in one round.")
    private boolean applications;

    @Mixin
    private OutputDirectory output = new OutputDirectory();

    PeerBench(Console console) {
        this.console = console;
        this.steps = new Steps(console);
    }

    public static void main(String[] args) throws IOException {
        Commands.main(PeerBench::new, args);
    }

    @Override
    public Integer call() throws IOException {
        List<Workload> workloads = check();
        Processes processes = Processes.below(output.path("peers"));
        if (applications) {
            try (Servers servers = new Servers(processes, output.program(), nodes, KeySpace.VALUE_BYTES)) {
                console.println(String.join("\n", new ApplicationPart(servers, seconds).measure()));
            }
            return ExitCode.OK;
        }
        Map<String, String> facts = Machine.describe(processes.directory());
        facts.putAll(Programs.versions(processes, output.program()));
        facts.put("measured", rounds + " rounds of " + seconds + " s");
        facts.put("percentiles", Latencies.PLAIN_RULE);
        facts.put("nodes", Integer.toString(nodes));
        PeerReport report = new PeerReport(facts, nodes, workloads, measure(processes, workloads));
        output.publish(console, "peers", report.markdown(), report.json(), Map.of("peers.svg", report.svg()));
        return ExitCode.OK;
    }

    /** Checks the options and the installed programs. Returns the workloads to run. */
    private List<Workload> check() {
        Commands.bounds("--seconds", seconds, 1, SECONDS_MAX);
        Commands.bounds("--rounds", rounds, 1, ROUNDS_MAX);
        if (nodes != 1 && nodes != 3 && nodes != 5) {
            throw new Failure("--nodes is " + nodes + ", but must be 1, 3 or 5.");
        }
        for (String name : only) {
            if (Workload.ALL.stream().noneMatch(workload -> workload.id().equals(name))) {
                throw new Failure("There is no workload '" + name + "'; there are "
                        + Workload.ALL.stream().map(Workload::id).collect(Collectors.joining(", ")) + ".");
            }
        }
        Programs.demand(applications ? new String[] {"etcd"} : new String[] {"etcd", "wrk", "h2load"});
        return Workload.ALL.stream()
                .filter(workload -> only.isEmpty() || only.contains(workload.id()))
                .toList();
    }

    private Results measure(Processes processes, List<Workload> workloads) throws IOException {
        Results results = new Results();
        for (int number = 0; number < rounds; number++) {
            steps.say("round " + (number + 1) + " of " + rounds);
            results.add(round(processes, workloads, number));
        }
        return results;
    }

    private Results.Round round(Processes processes, List<Workload> workloads, int number) throws IOException {
        Results.Round round = new Results.Round(Machine.busyShare());
        for (DiskYardstick yardstick : DiskYardstick.values()) {
            steps.say("disk, " + yardstick.title());
            processes.settle();
            PeerReport.add(round, yardstick, yardstick.measure(processes.directory(), DISK_SECONDS));
        }
        // Each value size has its own servers, because stores continue to write earlier data in the background.
        Map<Integer, List<Workload>> alike = workloads.stream()
                .collect(Collectors.groupingBy(Workload::valueBytes, LinkedHashMap::new, Collectors.toList()));
        for (List<Workload> some : alike.values()) {
            steps.say("starting and filling the servers");
            try (Servers servers = new Servers(
                    processes, output.program(), nodes, some.getFirst().valueBytes())) {
                // Another server is first in each round, so that no server always runs after the same one.
                List<Contender> contenders = Turns.order(servers.contenders(), number);
                warmUp(contenders, some);
                measureAll(processes, contenders, some, round);
            }
        }
        return round;
    }

    private void measureAll(
            Processes processes, List<Contender> contenders, List<Workload> workloads, Results.Round round)
            throws IOException {
        for (Workload workload : workloads) {
            for (Contender contender : contenders) {
                if (contender.operations().contains(workload.operation())) {
                    steps.say(contender.name() + ", " + workload.title());
                    round.add(workload.id(), contender.name(), measure(processes, contender, workload));
                }
            }
        }
    }

    private Map<String, Double> measure(Processes processes, Contender contender, Workload workload)
            throws IOException {
        BlockDevice device = new BlockDevice(processes.directory());
        processes.settle();
        OptionalLong before = device.bytesWritten();
        StealTime steal = new StealTime();
        Sample sample = contender.load().run(workload, seconds);
        Map<String, Double> figures = new HashMap<>(sample.figures());
        figures.putAll(steal.figures());
        if (workload.storedBytes() > 0 && before.isPresent()) {
            processes.settle();
            double written = device.bytesWritten().orElseThrow() - before.getAsLong();
            double stored = sample.ratePerSecond() * seconds * workload.storedBytes();
            figures.put(Sample.DEVICE_BYTES, written / stored / nodes);
        }
        return figures;
    }

    /**
     * Runs one workload of each operation on every server. A JVM runs it until it gets no faster, so that its code is
     * compiled. etcd is compiled beforehand, and only has to fill its caches.
     */
    private void warmUp(List<Contender> contenders, List<Workload> workloads) {
        for (Contender contender : contenders) {
            steps.say(contender.name() + ", warm-up");
            workloads.stream()
                    .filter(workload -> contender.operations().contains(workload.operation()))
                    .collect(Collectors.toMap(Workload::operation, w -> w, (first, second) -> second))
                    .values()
                    .forEach(workload -> warmUp(contender, workload));
        }
    }

    private void warmUp(Contender contender, Workload workload) {
        if (contender.isEtcd()) {
            var _ = contender.load().run(workload, 1);
            return;
        }
        double fastest = 0;
        for (int i = 0, inVain = 0; i < WARM_UPS_MAX && inVain < nodes; i++) {
            double rate = contender.load().run(workload, WARM_UP_SECONDS).ratePerSecond();
            inVain = rate > fastest * FASTER ? 0 : inVain + 1;
            fastest = Math.max(fastest, rate);
        }
    }
}
