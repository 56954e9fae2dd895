package dev.varve.bench.peers;

import dev.varve.bench.engines.MemoryLimit;
import dev.varve.bench.harness.BarChart;
import dev.varve.bench.harness.Commands;
import dev.varve.bench.harness.Latencies;
import dev.varve.bench.harness.Machine;
import dev.varve.bench.harness.OutputDirectory;
import dev.varve.bench.harness.Processes;
import dev.varve.bench.harness.RatioChart;
import dev.varve.bench.harness.Report;
import dev.varve.bench.harness.Results;
import dev.varve.bench.harness.Steps;
import dev.varve.cli.Console;
import dev.varve.cli.ExitCode;
import dev.varve.cli.Failure;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.EnumMap;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** Compares the server with Valkey and Kvrocks, by Redis clients. {@code bench/redis} starts it. */
@Command(
        name = "bench/redis",
        mixinStandardHelpOptions = true,
        description = {
            "Compares 'varve server --resp' with Valkey and Kvrocks, which are set to sync every write. Prints tables,"
                    + " and writes them with JSON and a chart.",
            "A peer that is not on the PATH is left out, and so is BullMQ without npm. This installs both peers into"
                    + " DIR/bin:",
            "  micromamba create -p DIR -c conda-forge valkey-server kvrocks"
        },
        footer = {
            "",
            "Values have 256 bytes, and there are 64 clients unless a row names another number. The servers take turns,"
                    + " and each round has another order. A turn begins when the server before it is idle."
                    + " Ratios are taken within a round, and the median of the rounds is reported."
                    + " The processor time is that of the server for each request. The JSON also has that of the client."
                    + " A row of reads also has the share of Varve's lookups that missed its cache of hot keys."
                    + " Each key is read once before such a row, and the run fails if 2 %% of the GETs still miss.",
            "'steady' sends 32,000 SETs a second in pipelines of 32, and to Kvrocks half of its own top rate. A latency"
                    + " counts from the moment at which its request was due. Each turn has a new server.",
            "Each part has new servers. Those of 'strings' stay idle while the next parts run, until their memory is"
                    + " measured again. 'tenfold' compares two Varve servers, one of them with ten times the keys.",
            "'replicated' has three servers on each side: a cluster of Varve, another with --reads=lease, and a Valkey"
                    + " with two replicas. Clients use the leader. Valkey gets WAIT 1 together with each SET. The"
                    + " processor time is that of all three servers.",
            "'cold' has random values, and one store on the disk at a time. Each server runs in a control group with"
                    + " little memory, which needs root and cgroups v1. Varve gets --memory; Kvrocks gets 3/16 of the"
                    + " memory as its block cache, and three write buffers of 1/16. Eight clients load the data. The"
                    + " steps that follow are reads and other requests, SETs at a fixed rate, random overwrites of three"
                    + " times the data, and a kill. The load may take 55 %% of --cold-minutes, or nearly all without"
                    + " overwrites; the table says how far each step came. The run fails if a write fails or a server"
                    + " ends. The servers' logs are kept beside the report.",
            "Overwrites are reported for their last third, and for the time since garbage collection began, which is"
                    + " when Varve first moves values. For Kvrocks and for values of up to 256 bytes, that time begins"
                    + " when half of the data is overwritten. The size of the files is sampled each second."
        })
public final class RedisBench implements Callable<Integer> {

    private static final String BULLMQ = "bullmq@6.9.14";

    /** The parts in the order in which they run. Their names are those of the command line. */
    enum Part {
        strings,
        collections,
        tenfold,
        steady,
        replicated,
        cold
    }

    private final Console console;
    private final Steps steps;

    @Option(
            names = "--parts",
            paramLabel = "PART",
            split = ",",
            description = "Any of ${COMPLETION-CANDIDATES}. Default: strings, collections and tenfold.")
    private List<Part> parts = List.of(Part.strings, Part.collections, Part.tenfold);

    @Option(
            names = "--seconds",
            paramLabel = "N",
            defaultValue = "1",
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
            defaultValue = "90",
            description = "Seconds for which Varve is warmed up, and at most 15 for each row of a part."
                    + " Default: ${DEFAULT-VALUE}.")
    private int warmUpSeconds;

    @Option(
            names = "--only",
            paramLabel = "REGEX",
            defaultValue = "",
            description = "Only the rows whose titles contain this. The parts 'steady' and 'cold' ignore it.")
    private Pattern only = Pattern.compile("");

    @Option(
            names = "--keys",
            paramLabel = "N",
            defaultValue = "200000",
            description = "Number of keys; the sorted set has five times as many members. Default: ${DEFAULT-VALUE}.")
    private int keys;

    @Option(
            names = "--idle",
            paramLabel = "N",
            defaultValue = "120",
            description =
                    "Idle seconds before memory is measured again; 0 to leave that out. Default: ${DEFAULT-VALUE}.")
    private int idleSeconds;

    @Option(
            names = "--cold-sizes",
            paramLabel = "KEYSxBYTES",
            split = ",",
            description = "The stores of the part 'cold', each as its number of keys and the bytes of a value. A store"
                    + " is compared with the smallest that has the same values. Default: 2000000x1024,8000000x100.")
    private List<String> coldSizes = List.of("2000000x1024", "8000000x100");

    @Option(
            names = "--cold-steps",
            paramLabel = "STEP",
            split = ",",
            description = "Any of ${COMPLETION-CANDIDATES}. The load always runs. Default: all.")
    private Set<ColdTurn.Step> coldSteps = EnumSet.allOf(ColdTurn.Step.class);

    @Option(
            names = "--cold-cluster",
            description = "Runs Varve on three nodes in the part 'cold', each in its own control group, and without the"
                    + " step 'kill'. Kvrocks stays one server.")
    private boolean coldCluster;

    @Option(
            names = "--cold-window-minutes",
            paramLabel = "N",
            defaultValue = "10",
            description = "The overwrites of the part 'cold' end at the latest this long after garbage collection has"
                    + " begun. Default: ${DEFAULT-VALUE}.")
    private int coldWindowMinutes;

    @Option(
            names = "--cold-minutes",
            paramLabel = "N",
            defaultValue = "50",
            description = "Time limit for one server at one size in the part 'cold'. Default: ${DEFAULT-VALUE}.")
    private int coldMinutes;

    @Option(
            names = "--cold-rate",
            paramLabel = "N",
            defaultValue = "8000",
            description = "SETs a second of the steady writes in the part 'cold'. Default: ${DEFAULT-VALUE}.")
    private int coldPerSecond;

    @Option(
            names = "--steady-seconds",
            paramLabel = "N",
            description = "Seconds of writes at a fixed rate. Default: ${DEFAULT-VALUE}, in which the part 'steady'"
                    + " makes Varve delete three segments of its log.")
    private int steadySeconds = SteadyPart.SECONDS;

    @Option(
            names = "--servers",
            paramLabel = "NAME",
            split = ",",
            description = "Any of varve, older, valkey and kvrocks. Default: all that are there. The parts 'tenfold'"
                    + " and 'replicated' always have Varve.")
    private List<String> named = List.of();

    @Option(
            names = "--cold-memory",
            paramLabel = "N",
            defaultValue = "512",
            description = "MiB of memory for each server in the part 'cold'. Default: ${DEFAULT-VALUE}.")
    private int coldMebibytes;

    @Option(
            names = "--older",
            paramLabel = "LAUNCHER",
            description = "The launcher 'varve' of an older build, which then takes part in 'strings',"
                    + " 'collections', 'replicated' and 'cold'.")
    private @Nullable Path older;

    @Mixin
    private OutputDirectory output = new OutputDirectory();

    RedisBench(Console console) {
        this.console = console;
        this.steps = new Steps(console);
    }

    public static void main(String[] args) throws IOException {
        Commands.main(RedisBench::new, args);
    }

    @Override
    public Integer call() throws IOException {
        Commands.bounds("--seconds", seconds, 1, 60);
        Commands.bounds("--rounds", rounds, 1, 50);
        Commands.bounds("--warm-up", warmUpSeconds, 0, 600);
        Commands.bounds("--keys", keys, 100, 20_000_000);
        Commands.bounds("--idle", idleSeconds, 0, 3_600);
        coldSizes.forEach(ColdSize::parse);
        Commands.bounds("--cold-window-minutes", coldWindowMinutes, 1, 1_440);
        Commands.bounds("--cold-minutes", coldMinutes, 1, 1_440);
        Commands.bounds("--cold-rate", coldPerSecond, FixedRate.PIPELINE, 1_000_000);
        Commands.bounds("--steady-seconds", steadySeconds, 1, 3_600);
        Commands.bounds("--cold-memory", coldMebibytes, 256, 1 << 20);
        List<RedisServer> wanted = wantedServers();
        older = older == null ? null : Programs.launcher(older);
        Processes processes = Processes.below(output.path("redis"));
        Map<String, String> facts = Machine.describe(processes.directory());
        List<RedisServer> servers = findServers(wanted, processes, facts);
        facts.put("measured", rounds + " rounds of " + seconds + " s, " + Report.count(keys) + " keys");
        facts.put("percentiles, unless a part names another rule", Latencies.PLAIN_RULE);
        boolean hasBullMq =
                rows(Part.collections, RedisWorkload.COLLECTIONS).stream().anyMatch(RedisWorkload::isBullMq);
        List<String> bullMq = hasBullMq ? installBullMq(processes) : List.of();
        RedisRun run = new RedisRun(
                processes,
                steps,
                output.program(),
                older,
                servers,
                rounds,
                seconds,
                warmUpSeconds,
                bullMq,
                new ArrayList<>());
        Map<Part, RedisSection> sections = new EnumMap<>(Part.class);
        try {
            measure(run, facts, sections);
        } finally { // A part that fails does not cost the results of the others.
            if (!run.failures().isEmpty()) {
                facts.put("**the run has failed**", String.join("; ", run.failures()));
            }
            publish(facts, sections);
        }
        if (!run.failures().isEmpty()) {
            throw new Failure("The run has failed. " + String.join("; ", run.failures()));
        }
        return ExitCode.OK;
    }

    /** Returns the servers of {@code --servers}, which must all be there, or else all servers. */
    private List<RedisServer> wantedServers() {
        List<RedisServer> wanted = named.stream().map(RedisServer::named).toList();
        for (RedisServer server : wanted) {
            if (server == RedisServer.OLDER && older == null) {
                throw new Failure("--servers names 'older'. Give its launcher by --older.");
            }
            if (!server.isVarve() && !Programs.isInstalled(server.program)) {
                throw new Failure(server.program + " is not on the PATH. --help says how to install it.");
            }
        }
        if (parts.contains(Part.cold) && wanted.equals(List.of(RedisServer.VALKEY))) {
            throw new Failure("Valkey cannot hold the data of the part 'cold'. Add another server to --servers.");
        }
        return wanted.isEmpty() ? List.of(RedisServer.values()) : wanted;
    }

    /** Returns the builds of Varve and the installed peers, and adds their versions to the facts. */
    private List<RedisServer> findServers(List<RedisServer> wanted, Processes processes, Map<String, String> facts) {
        List<RedisServer> servers = new ArrayList<>();
        if (wanted.contains(RedisServer.VARVE)) {
            servers.add(RedisServer.VARVE);
        }
        if (older != null && wanted.contains(RedisServer.OLDER)) {
            steps.say(RedisServer.OLDER.title + ": building, if need be");
            servers.add(RedisServer.OLDER);
            facts.put(RedisServer.OLDER.title, Programs.describe(processes, older));
        }
        for (RedisServer peer : List.of(RedisServer.VALKEY, RedisServer.KVROCKS)) {
            if (!wanted.contains(peer)) {
                continue;
            }
            if (Programs.isInstalled(peer.program)) {
                servers.add(peer);
                facts.put(
                        peer.title,
                        processes
                                .run("version", List.of(peer.program, "--version"), 10)
                                .getFirst());
            } else {
                facts.put(peer.title, "not installed; see --help");
            }
        }
        return servers;
    }

    /** Returns those workloads of a part that the options select and that can run. */
    private List<RedisWorkload> rows(Part part, List<RedisWorkload> workloads) {
        return workloads.stream()
                .filter(workload -> parts.contains(part))
                .filter(workload -> only.matcher(workload.title()).find())
                .filter(workload -> !workload.isBullMq() || Programs.isInstalled("npm"))
                .toList();
    }

    private void measure(RedisRun run, Map<String, String> facts, Map<Part, RedisSection> sections) throws IOException {
        RedisParts inMemory = new RedisParts(run, keys);
        List<RedisWorkload> strings = rows(Part.strings, RedisWorkload.STRINGS);
        CompletableFuture<RedisSection> idle =
                strings.isEmpty() ? null : inMemory.strings(strings, Duration.ofSeconds(idleSeconds));
        try {
            List<RedisWorkload> collections = rows(Part.collections, RedisWorkload.COLLECTIONS);
            if (!collections.isEmpty()) {
                sections.put(Part.collections, inMemory.collections(collections));
            }
            List<RedisWorkload> tenfold = rows(
                    Part.tenfold,
                    List.of(RedisWorkload.named("SET, 64 clients"), RedisWorkload.named("GET, 64 clients")));
            if (!tenfold.isEmpty()) {
                sections.put(Part.tenfold, inMemory.tenfold(tenfold));
            }
            if (parts.contains(Part.steady)) {
                sections.put(Part.steady, new SteadyPart(run, keys, steadySeconds).measure());
            }
            List<RedisWorkload> replicated = rows(Part.replicated, ReplicatedPart.WORKLOADS);
            if (!replicated.isEmpty()) {
                sections.put(Part.replicated, new ReplicatedPart(run, keys).measure(replicated));
            }
            if (parts.contains(Part.cold)) {
                measureCold(run, facts, sections);
            }
        } finally {
            if (idle != null) {
                steps.say("strings: waiting for the end of the idle time");
                sections.put(Part.strings, idle.join());
            }
        }
    }

    private void measureCold(RedisRun run, Map<String, String> facts, Map<Part, RedisSection> sections)
            throws IOException {
        String obstacle = MemoryLimit.obstacle();
        if (obstacle == null) {
            List<ColdSize> sizes = coldSizes.stream()
                    .map(ColdSize::parse)
                    .distinct()
                    .sorted(Comparator.comparingInt(ColdSize::keys))
                    .toList();
            ColdPart.Settings settings = new ColdPart.Settings(
                    sizes,
                    coldSteps,
                    coldCluster,
                    coldMebibytes,
                    Duration.ofMinutes(coldMinutes),
                    Duration.ofMinutes(coldWindowMinutes),
                    coldPerSecond,
                    steadySeconds,
                    output.path("redis"));
            sections.put(Part.cold, new ColdPart(run, settings).measure());
        } else {
            steps.say("cold: left out, " + obstacle);
            facts.put("the part 'cold' is left out", obstacle);
        }
    }

    private List<String> installBullMq(Processes processes) {
        steps.say("installing " + BULLMQ);
        var _ = processes.run(
                "npm", List.of("npm", "install", "--ignore-scripts", "--prefix", ".", BULLMQ, "ioredis@6.2.0"), 600);
        return List.of(
                "env",
                "NODE_PATH=node_modules",
                "node",
                output.program().resolveSibling("bench/bullmq.cjs").toString());
    }

    /** The JSON has one report for each part. */
    private void publish(Map<String, String> facts, Map<Part, RedisSection> sections) throws IOException {
        List<String> markdown = new ArrayList<>();
        facts.forEach((name, value) -> markdown.add("- " + name + ": " + value));
        List<String> json = new ArrayList<>(List.of("\"run\":" + new Report(facts, new Results(), List.of()).json()));
        List<BarChart.Bar> ratios = new ArrayList<>();
        sections.forEach((part, section) -> {
            markdown.addAll(section.markdown());
            json.add("\"" + part + "\":" + section.report().json());
            ratios.addAll(section.chart());
        });
        Map<String, String> charts = ratios.isEmpty()
                ? Map.of()
                : Map.of("redis.svg", RatioChart.draw("Varve's rate divided by Valkey's", ratios));
        output.publish(console, "redis", markdown, "{" + String.join(",", json) + "}", charts);
    }
}
