package dev.varve.bench.check;

import dev.varve.bench.harness.Commands;
import dev.varve.bench.harness.Machine;
import dev.varve.bench.harness.OutputDirectory;
import dev.varve.bench.harness.Processes;
import dev.varve.bench.harness.Report;
import dev.varve.bench.harness.ServerStarter;
import dev.varve.bench.harness.Steps;
import dev.varve.bench.peers.Programs;
import dev.varve.cli.Console;
import dev.varve.cli.ExitCode;
import dev.varve.cli.Failure;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Checks that this build of Varve is no slower than another one. {@code bench/check} starts it. */
@Command(
        name = "bench/check",
        mixinStandardHelpOptions = true,
        description = {
            "Compares the costs of a request in this clone with those in another build, and exits with 1 if one has"
                    + " grown. Prints a table, and writes it with JSON.",
            "Needs Linux, strace, perf and ss (Debian: apt-get install strace linux-perf iproute2), and root for perf."
        },
        footer = {
            "",
            "Counts: one client sends a fixed number of requests with values of 1 KiB. System calls, fsyncs, written"
                    + " bytes, allocated bytes, wake-ups of the read pool, and the bytes that a cluster keeps on its"
                    + " heaps may grow by a tenth. Yields, futexes, polls and other wake-ups are left"
                    + " out, and so is background work. The servers run without the optimizing compiler, whose"
                    + " escape analysis depends on timing. A cluster waits for all three nodes, and sends few"
                    + " heartbeats. This part also works on a busy machine.",
            "Cluster: three nodes run with default settings, and the kernel counts all their system calls, polls,"
                    + " wake-ups, messages and fsyncs. The messages and fsyncs of a lone request may"
                    + " grow by a tenth. The other counts depend on timing, and may grow by half. This part needs a"
                    + " quiet machine.",
            "Time: 64 clients use 100,000 keys with values of 256 bytes. The builds take short turns, and the median"
                    + " ratio of their processor times may be 1.3. Flushes, merges and garbage collection count; the"
                    + " JVM's compiler does not. This part needs a quiet machine."
        })
public final class SpeedCheck implements Callable<Integer> {

    private static final String NAME = "check";
    private static final String COUNTS = "counts";
    private static final String CLUSTER = "cluster";
    private static final String TIME = "time";
    private static final List<String> PARTS = List.of(COUNTS, CLUSTER, TIME);

    private final Console console;
    private final Steps steps;

    @Parameters(
            paramLabel = "COMMIT",
            description = "The other build: a commit, or the launcher 'varve' of a checkout. The build of a commit is"
                    + " kept in builds/ of the output directory.")
    private String other = "";

    @Option(
            names = "--this",
            paramLabel = "COMMIT",
            description = "A commit or a launcher to check instead of this clone.")
    private @Nullable String ours;

    @Option(
            names = "--only",
            paramLabel = "PART",
            split = ",",
            defaultValue = "counts,cluster,time",
            description = "Runs only some of the parts counts, cluster and time.")
    private List<String> only = List.of();

    @Option(
            names = "--workloads",
            paramLabel = "NAME",
            split = ",",
            description = "Default: all. The parts counts and time have put, get, SET, GET, INCR, script, trim and"
                    + " cluster. GET is pipelined, script runs HSET, trim runs ZADD and keeps 100 members, and cluster"
                    + " is a put on three nodes. The part counts also has cold-MGET. The part cluster has"
                    + " lone-GET, lone-SET, many-SET, idle, shards-SET, shards-idle, lease-GET and follower-GET.")
    private List<String> workloads = List.of();

    @Option(
            names = "--declare",
            paramLabel = "COST",
            split = ",",
            description = "A cost that the change must have, as WORKLOAD:FIGURE=RATIO, such as put:allocated=1.25."
                    + " Up to this ratio it is reported without failing. The figures are calls, fsyncs, written,"
                    + " allocated, read-pool, sleeps, kept, time, all-calls, polls, wake-ups and messages."
                    + " The workload may be 'all', and the ratio 'any'.")
    private List<String> declared = List.of();

    @Option(
            names = "--plant",
            paramLabel = "FAULT",
            description = "Tests the check itself, which must then fail: adds an 'fsync' to each write of this build,"
                    + " or a 'copy' of each written value. Runs only the counts.")
    private @Nullable String plant;

    @Option(
            names = "--pairs",
            paramLabel = "N",
            defaultValue = "3",
            description = "Pairs of timed turns for each workload. Default: ${DEFAULT-VALUE}.")
    private int pairs;

    @Option(
            names = "--warm-up",
            paramLabel = "N",
            defaultValue = "3",
            description = "Turns of each workload before the timed ones; three times as many for the cluster."
                    + " Default: ${DEFAULT-VALUE}.")
    private int warmUps;

    @Option(
            names = "--port",
            paramLabel = "N",
            description = "The first of 100 consecutive ports for the servers. Default: any free ports.")
    private int nextPort;

    @Mixin
    private OutputDirectory output = new OutputDirectory();

    SpeedCheck(Console console) {
        this.console = console;
        this.steps = new Steps(console);
    }

    public static void main(String[] args) throws IOException {
        Commands.main(SpeedCheck::new, args);
    }

    @Override
    public Integer call() throws IOException {
        checkOptions();
        List<DeclaredCost> costs = declared.stream().map(DeclaredCost::parse).toList();
        List<Patch> faults = plant == null ? List.of() : List.of(fault(plant));

        Processes processes = Processes.below(output.path(NAME));
        Build theirs = new Build("other", launcher(other, processes), List.of());
        Build mine = new Build("this", ours == null ? output.program() : launcher(ours, processes), faults);
        Map<String, String> facts = Machine.describe(processes.directory());
        for (Build build : List.of(theirs, mine)) {
            steps.say(build.name() + " build: building, if need be");
            facts.put(build.name() + " build", Programs.describe(processes, build.launcher()));
        }
        if (plant != null) {
            facts.put("planted in this build", plant);
        }

        List<Comparison> comparisons = new ArrayList<>();
        if (runs(COUNTS)) {
            comparisons.addAll(run(COUNTS, new Counting(processes, steps), processes, theirs, mine));
        }
        if (runs(CLUSTER) || runs(TIME)) {
            facts.put("processors busy with other work", Report.count(100 * Machine.busyShare()) + " %");
        }
        if (runs(CLUSTER)) {
            comparisons.addAll(run(CLUSTER, new ClusterCounting(processes, steps), processes, theirs, mine));
        }
        if (runs(TIME)) {
            comparisons.addAll(run(TIME, new Timing(steps, warmUps, pairs), processes, theirs, mine));
        }
        comparisons.sort(Comparator.comparing(Comparison::workload));
        steps.say("done; the report goes to " + output.path(NAME));
        CheckReport report = new CheckReport(facts, comparisons, costs);
        output.publish(console, NAME, report.markdown(), report.json(), Map.of());
        return report.passed() ? ExitCode.OK : ExitCode.FAILED;
    }

    private void checkOptions() {
        Commands.bounds("--pairs", pairs, 1, 100);
        Commands.bounds("--warm-up", warmUps, 0, 100);
        Commands.bounds("--port", nextPort, 0, 65_436);
        for (String part : only) {
            if (!PARTS.contains(part)) {
                throw new Failure("--only has '" + part + "', but the parts are " + String.join(", ", PARTS) + ".");
            }
        }
        if (plant != null && !runs(COUNTS)) {
            throw new Failure("--plant works only for the part counts. Leave out --only and --workloads.");
        }
        if (PARTS.stream().noneMatch(this::runs)) {
            throw new Failure("The parts of --only have none of these workloads. '--help' lists those of each part.");
        }
        require(COUNTS, "strace", "strace");
        require(CLUSTER, "perf", "linux-perf");
        require(CLUSTER, "ss", "iproute2");
    }

    private void require(String part, String program, String debianPackage) {
        if (runs(part) && !Programs.isInstalled(program)) {
            throw new Failure(
                    "The part " + part + " needs " + program + ". On Debian: apt-get install " + debianPackage);
        }
    }

    private boolean runs(String part) {
        return only.contains(part)
                && (plant == null || part.equals(COUNTS))
                && !chosen(part).isEmpty();
    }

    private List<Workload> chosen(String part) {
        return (workloads.isEmpty()
                        ? Stream.of(Workload.values())
                        : workloads.stream().map(Workload::named))
                .filter(workload -> workload.isOfClusterPart() == part.equals(CLUSTER))
                .filter(workload -> workload != Workload.COLD_MGET || part.equals(COUNTS))
                .distinct()
                .sorted()
                .toList();
    }

    private static Patch fault(String name) {
        return switch (name) {
            case "fsync" -> Patch.EXTRA_FSYNC;
            case "copy" -> Patch.EXTRA_COPY;
            default -> throw new Failure("--plant is '" + name + "', but must be fsync or copy.");
        };
    }

    private Path launcher(String commitOrPath, Processes processes) throws IOException {
        Path clone = Objects.requireNonNull(output.program().getParent());
        return Build.launcher(commitOrPath, clone, output.path(NAME).resolve("builds"), processes);
    }

    /** Runs a part on new servers: first on single servers, then on clusters. */
    private List<Comparison> run(String title, Part part, Processes processes, Build theirs, Build mine)
            throws IOException {
        Map<Integer, List<Workload>> byNodes = chosen(title).stream()
                .collect(Collectors.groupingBy(workload -> workload.nodes, TreeMap::new, Collectors.toList()));
        List<Comparison> comparisons = new ArrayList<>();
        for (Map.Entry<Integer, List<Workload>> group : byNodes.entrySet()) {
            int nodes = group.getKey();
            comparisons.addAll(part.compare(group.getValue(), theirs, mine, (build, javaOptions, options, requests) -> {
                steps.say(title + ": starting " + (nodes == 1 ? "a server" : "a cluster") + ", " + build.name()
                        + " build");
                Deployment deployment =
                        new Deployment(processes, this::port, build, nodes, javaOptions, options, requests);
                deployment.prepare();
                return deployment;
            }));
        }
        return comparisons;
    }

    private int port() {
        return nextPort == 0 ? ServerStarter.freePort() : nextPort++;
    }
}
