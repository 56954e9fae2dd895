package dev.varve.systemtests.chaos;

import dev.varve.client.VarveClient;
import dev.varve.client.VarveException;
import dev.varve.storage.io.Ticker;
import dev.varve.systemtests.ClusterProcesses;
import dev.varve.systemtests.LauncherOptions;
import dev.varve.systemtests.Program;
import dev.varve.systemtests.ServerProcess;
import dev.varve.testkit.history.HistoryFile;
import dev.varve.testkit.history.Recorder;
import dev.varve.testkit.network.FreePort;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.NoSuchElementException;
import java.util.Objects;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * One run: starts the nodes and the clients, lets the nemesis do its work, and says what came of it. What its parts
 * share is for all threads.
 */
final class Chaos {

    /** Small, so that much goes on in the background. */
    private static final List<String> ARGUMENTS = List.of(
            "--memory=8MiB",
            "--max-value-bytes=64KiB",
            "--max-batch-bytes=512KiB",
            "--log-retention-bytes=16MiB",
            "--rebuild");

    /** Generous: the machine may be busy with other things. */
    private static final long RECOVERY_NANOS_MAX = TimeUnit.SECONDS.toNanos(Long.getLong("varve.chaos.patience", 300));

    /** After a wait in vain, the next few ones are short. Any further one makes a single attempt. */
    private static final long SHORT_WAIT_NANOS = TimeUnit.SECONDS.toNanos(30);

    private static final int SHORT_WAITS = 4;
    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(50);
    private static final Duration PROGRESS = Duration.ofMinutes(1);
    private static final String STALL =
            "no call has completed for " + Throughput.STALL_SECONDS + " s while the cluster is sound";
    private static final Pattern LAGS = Pattern.compile("\"reachable\":false|\"lag\":[1-9]");

    private final Plan plan;
    private final Path directory;
    private final SplittableRandom random;
    private final Recorder recorder;
    private final Timeline timeline;
    private final Throughput throughput = new Throughput();
    private final Keyspace keyspace;
    private final StoreClient http;
    private final Verdicts verdicts;
    private final AtomicInteger waitsInVain = new AtomicInteger();
    private final Map<String, Integer> redisPorts = new HashMap<>();
    private volatile long lateNanos = Long.MAX_VALUE;
    private volatile boolean stopped;

    /**
     * What is to be done.
     *
     * @param names of the nodes, two or more
     * @param clients how many {@link ChaosClient}s there are
     * @param length how long faults go on, if nothing is found
     * @param faults the kinds of faults that may happen; empty for all
     * @param seed from which everything follows that is drawn
     * @param shards true to enable, split, move, balance and archive shards meanwhile. That takes five nodes
     * @param skew true to give the nodes {@link SkewedClocks}
     */
    record Plan(
            List<String> names,
            int clients,
            Duration length,
            Set<String> faults,
            long seed,
            boolean shards,
            boolean skew) {}

    /** Something that comes true by itself. */
    @FunctionalInterface
    interface Hope {
        boolean fulfilled() throws IOException, InterruptedException;
    }

    /** A part of a run. */
    @FunctionalInterface
    interface Step {
        void run() throws IOException, InterruptedException;
    }

    /**
     * A run that is not begun.
     *
     * @param http closed with the run
     * @param directory of the nodes, and of what is left of the run: the history and the page
     */
    Chaos(StoreClient http, Plan plan, Path directory) {
        this.http = http;
        this.plan = plan;
        this.directory = directory;
        this.recorder = new Recorder(Ticker.system(), !plan.shards());
        this.timeline = new Timeline(directory.resolve("events.log"));
        this.random = new SplittableRandom(plan.seed());
        this.keyspace = new Keyspace(places(), plan.shards());
        this.verdicts = new Verdicts(
                Stream.of(Check.values())
                        .filter(check -> plan.shards() || !check.needsShards())
                        .toList(),
                this::say);
    }

    Recorder recorder() {
        return recorder;
    }

    Timeline timeline() {
        return timeline;
    }

    Throughput throughput() {
        return throughput;
    }

    /** Returns how many sets of keys are in use at a time. */
    int places() {
        return Math.ceilDiv(plan.clients(), ChaosClient.OF_A_PLACE);
    }

    Keyspace keyspace() {
        return keyspace;
    }

    StoreClient http() {
        return http;
    }

    boolean hasShards() {
        return plan.shards();
    }

    /** Returns how far the wall clocks differ, apart from that of the one node whose clock is wrong. */
    int skewMillis() {
        return plan.skew() ? SkewedClocks.SPREAD_MILLIS : 0;
    }

    /** True when no further call is to begin. */
    boolean stopped() {
        return stopped;
    }

    /** Returns whether the time for faults is over. A long fault then ends early. */
    boolean isLate() {
        return recorder.nanos() > lateNanos;
    }

    /** Returns whether no further fault is to begin: data are harmed, the cluster is stuck, or the user asks. */
    boolean isOver() {
        return verdicts.endFaults() || waitsInVain.get() > 0 || Files.exists(directory.resolve("stop"));
    }

    /** Prints a line at once, and adds it to the log of the run. */
    void say(String words) {
        long seconds = TimeUnit.NANOSECONDS.toSeconds(recorder.nanos());
        System.out.printf(Locale.ROOT, "chaos %d:%02d %s%n", seconds / 60, seconds % 60, words);
        timeline.note(words);
    }

    /** Something was seen that must not be. */
    void violation(Check check, String words) {
        verdicts.violated(check, words);
    }

    /** A part of a check cannot be made. That fails the run too. */
    void undecided(Check check, String words) {
        verdicts.undecided(check, words);
    }

    /** Runs a step. Its failure leaves one check undecided, and the run goes on. */
    void attempt(Check check, Step step) {
        try {
            step.run();
        } catch (IOException | InterruptedException | RuntimeException | AssertionError e) {
            undecided(check, e + " at " + Stream.of(e.getStackTrace()).limit(6).toList());
        }
    }

    /** Returns false, and notes a violation of liveness in the given words, if it takes too long. */
    boolean await(String failure, Hope hope) throws IOException, InterruptedException {
        int inVain = waitsInVain.get();
        long end = recorder.nanos() + (inVain == 0 ? RECOVERY_NANOS_MAX : inVain > SHORT_WAITS ? 0 : SHORT_WAIT_NANOS);
        while (!hope.fulfilled()) {
            boolean stalls = throughput.stalls(recorder.nanos());
            if (stalls || recorder.nanos() > end) {
                waitsInVain.incrementAndGet();
                violation(Check.LIVENESS, stalls ? STALL + ": " + failure : failure);
                return false;
            }
            LockSupport.parkNanos(POLL_NANOS);
        }
        return true;
    }

    /** Like {@link #await}, for something without which a {@linkplain #attempt step} cannot go on. */
    void require(String failure, Hope hope) throws IOException, InterruptedException {
        if (!await(failure, hope)) {
            throw new IOException(failure);
        }
    }

    /** Like {@link #await}, while all nodes should run. One that has ended is a violation, and is started again. */
    boolean awaitInPeace(ClusterProcesses cluster, String failure, Hope hope) throws IOException, InterruptedException {
        return await(failure, () -> {
            for (String node : cluster.names()) {
                if (!cluster.node(node).isAlive()) {
                    violation(Check.LIVENESS, node + " has ended although nothing is done to it");
                    cluster.node(node).launch();
                }
            }
            return hope.fulfilled();
        });
    }

    /** Returns whether all nodes become ready. */
    boolean awaitReady(ClusterProcesses cluster) throws IOException, InterruptedException {
        return awaitPages(cluster, "/readyz", " is not ready", _ -> true);
    }

    /** Returns whether each node sees all others catch up. With shards, the balancer may leave one without a vote. */
    boolean awaitCaughtUp(ClusterProcesses cluster) throws IOException, InterruptedException {
        if (plan.shards()) {
            return awaitPages(
                    cluster,
                    "/v1/cluster",
                    " sees a node lag",
                    page -> !LAGS.matcher(page).find());
        }
        try {
            cluster.awaitCaughtUp();
            return true;
        } catch (AssertionError | VarveException e) {
            waitsInVain.incrementAndGet();
            violation(Check.LIVENESS, "a node does not catch up although nothing is done to it: " + e.getMessage());
            return false;
        }
    }

    /** Returns whether a page of each node, one after the other, comes to pass a test. */
    boolean awaitPages(ClusterProcesses cluster, String path, String failure, Predicate<String> test)
            throws IOException, InterruptedException {
        for (String node : cluster.names()) {
            Hope passes = () -> {
                String page = http.page(cluster.node(node).url(), path);
                return page != null && test.test(page);
            };
            if (!awaitInPeace(cluster, node + failure + " although nothing is done to it", passes)) {
                return false;
            }
        }
        return true;
    }

    /** Returns the first violations of each check, and what was left undecided. */
    List<String> findings() {
        return verdicts.findings();
    }

    Path history() {
        return directory.resolve("history.jsonl");
    }

    /** Runs it all, and returns what is to be said of it. */
    String run() throws IOException, InterruptedException {
        Tools tools = new Tools(directory);
        List<String> names = plan.names();
        String nodeOfClock = names.get(1);
        String nodeOfDisk = names.getLast();
        SlowDisks slowDisks = new SlowDisks(tools, directory);
        SkewedClocks skew = plan.skew() ? new SkewedClocks(tools, names, plan.seed()) : null;
        Path clock = directory.resolve("clock");
        MachineFaults.setClock(clock, 0);
        for (String name : names) {
            redisPorts.put(name, FreePort.find());
        }
        try (FaultNetwork network = new FaultNetwork(random.split());
                HistoryFile file = new HistoryFile(history());
                SmallDisk disk = new SmallDisk(tools, MemberFaults.data(directory, nodeOfDisk));
                ClusterProcesses cluster = new ClusterProcesses(
                        directory,
                        names,
                        ARGUMENTS,
                        network,
                        (name, _, arguments) -> MachineFaults.command(
                                name,
                                slowDisks,
                                skew,
                                name.equals(nodeOfClock) ? clock : null,
                                command(name, arguments)));
                Clients clients = new Clients(this, cluster, redisPorts, random.split())) {
            Journal journal = new Journal(this, clients);
            Workloads workloads = new Workloads(
                    this, clients, List.of(new Seats(this, clients), new Vacancies(this, clients), journal));
            try (ShardChaos shards = plan.shards()
                    ? new ShardChaos(this, cluster, clients, journal, directory, plan.length(), random.split())
                    : null) {
                Map<String, Fault> ofProcesses = new ProcessFaults(cluster).all();
                ofProcesses.putAll(
                        new MachineFaults(this, cluster, directory, slowDisks, disk, nodeOfDisk, clock, nodeOfClock)
                                .all());
                ofProcesses.putAll(new MemberFaults(cluster, directory).all());
                Map<String, Fault> ofNetwork = new NetworkFaults(network, names).all();
                if (shards != null) {
                    shards.adapt(ofProcesses);
                }
                restrict(ofProcesses, ofNetwork);
                return run(cluster, network, file, workloads, shards, ofProcesses, ofNetwork);
            }
        } finally {
            http.close();
        }
    }

    private List<String> command(String node, List<String> arguments) {
        List<String> options = jvmOptions(node, arguments);
        List<String> line = new ArrayList<>(arguments);
        line.add("--resp=127.0.0.1:" + redisPorts.get(node));
        if (node.hashCode() % 2 == 0) { // Each run has both kinds of reads.
            line.add("--reads=lease");
        }
        if (plan.shards()) {
            // More nodes share the processors.
            options.addAll(
                    List.of("-XX:TieredStopAtLevel=1", "-XX:-UseG1GC", "-XX:+UseSerialGC", "-Dvarve.warm-up=false"));
        }
        return Program.command(options, line);
    }

    /** The launcher's options, with a heap that does not follow the tiny {@code --memory}. */
    private List<String> jvmOptions(String node, List<String> arguments) {
        List<String> options = new ArrayList<>(LauncherOptions.of(arguments));
        options.addAll(
                List.of("-Xmx160m", "-XX:+HeapDumpOnOutOfMemoryError", "-XX:HeapDumpPath=" + directory.resolve(node)));
        // The tests' AOT cache has profiles that were made with other options. The JVM would refuse the whole cache.
        options.addAll(List.of("-XX:+UnlockDiagnosticVMOptions", "-XX:-AOTReplayTraining"));
        return options;
    }

    /** Leaves only the faults of the plan. */
    private void restrict(Map<String, Fault> ofProcesses, Map<String, Fault> ofNetwork) {
        if (plan.faults().isEmpty()) {
            return;
        }
        Set<String> unknown = new TreeSet<>(plan.faults());
        unknown.removeAll(ofProcesses.keySet());
        unknown.removeAll(ofNetwork.keySet());
        if (!unknown.isEmpty()) {
            throw new IllegalArgumentException("No such faults here: " + unknown + ". There are " + ofProcesses.keySet()
                    + " and " + ofNetwork.keySet() + ".");
        }
        ofProcesses.keySet().retainAll(plan.faults());
        ofNetwork.keySet().retainAll(plan.faults());
    }

    private String run(
            ClusterProcesses cluster,
            FaultNetwork network,
            HistoryFile file,
            Workloads workloads,
            @Nullable ShardChaos shards,
            Map<String, Fault> ofProcesses,
            Map<String, Fault> ofNetwork)
            throws IOException, InterruptedException {
        List<String> direct = new ArrayList<>();
        List<String> fronts = new ArrayList<>();
        for (String node : cluster.names()) {
            direct.add(cluster.node(node).url());
            fronts.add(network.front(node, cluster.node(node).url()));
        }
        Judge judge = new Judge(this, direct, file);
        Leaders leaders = new Leaders(this, cluster);
        Nemesis nemesis = new Nemesis(this, cluster, leaders, shards, ofProcesses, ofNetwork, random.split());
        Thread progress = Thread.ofPlatform().daemon().start(() -> showProgress(nemesis, shards));
        for (String node : cluster.names()) {
            cluster.node(node).launch();
        }
        awaitReady(cluster);
        List<Thread> threads = new ArrayList<>();
        threads.add(Thread.startVirtualThread(leaders));
        threads.add(Thread.ofPlatform().name("judge").start(judge));
        threads.add(Thread.startVirtualThread(new Filler(this, direct, random.split())));
        if (shards != null) {
            attempt(Check.HARNESS, () -> shards.start(threads));
        }
        workloads.start(threads);
        for (int i = 0; i < plan.clients(); i++) {
            threads.add(Thread.startVirtualThread(
                    new ChaosClient(i, this, i % ChaosClient.OF_A_PLACE == 0 ? fronts : direct, random.split())));
        }
        if (shards != null) {
            attempt(Check.HARNESS, () -> shards.startOperator(threads));
        }
        say("the faults begin");
        lateNanos = recorder.nanos() + plan.length().toNanos();
        nemesis.run();
        if (shards != null) {
            attempt(Check.HARNESS, shards::awaitEnough);
        }
        awaitInPeace(
                cluster,
                "the workloads do not advance although nothing is done to the nodes",
                () -> workloads.haveWorked() || isOver());
        throughput.end(recorder.nanos());
        stopped = true;
        say("the faults have ended, and the last checks begin");
        for (Thread thread : threads) {
            thread.join();
        }
        List<String> lines = finish(cluster, judge, workloads, shards);
        if (http.damagesTold() > 0 && !nemesis.counts().containsKey(MachineFaults.FLIP)) {
            violation(Check.ANSWERS, "clients were told of damage, and there was none");
        }
        progress.interrupt();
        String summary = summary(nemesis, network, lines);
        Files.writeString(directory.resolve("timeline.html"), TimelinePage.of(timeline, summary));
        return summary;
    }

    private void showProgress(Nemesis nemesis, @Nullable ShardChaos shards) {
        try {
            while (true) {
                Thread.sleep(PROGRESS);
                say("%s%d faults, calls %s, %s; %d sets of keys to check, %s%d findings"
                        .formatted(
                                stopped ? "last checks; " : "",
                                nemesis.total(),
                                timeline.outcomes(),
                                throughput.summary(recorder.nanos()),
                                keyspace.retired().size(),
                                shards == null ? "" : shards.progress() + ", ",
                                findings().size()));
            }
        } catch (InterruptedException ended) {
            // The run has ended.
        }
    }

    /** Makes each of the last checks, whatever came of the others. Returns lines for the summary. */
    private List<String> finish(
            ClusterProcesses cluster, Judge judge, Workloads workloads, @Nullable ShardChaos shards) {
        attempt(Check.HISTORIES, () -> {
            keyspace.retireAll();
            judge.judge(0);
        });
        recorder.reversals().forEach(reversal -> violation(Check.REVISIONS, reversal));
        workloads.finish();
        if (!workloads.haveWorked()) {
            violation(Check.HARNESS, "the run has done too little: " + workloads.summary());
        }
        if (shards != null) {
            shards.finish();
        }
        Map<String, String> contents = new TreeMap<>();
        attempt(Check.LOST_WRITES, () -> contents.putAll(compareNodes(cluster, judge)));
        List<String> lines = new ArrayList<>(List.of(judge.summary(), workloads.summary()));
        attempt(Check.HARNESS, () -> lines.add(background(cluster)));
        if (shards != null) {
            shards.finishArchive(contents);
            attempt(Check.HARNESS, () -> lines.add(shards.summary()));
        }
        return lines;
    }

    /** What the nodes did besides, each since it was started last. */
    private static String background(ClusterProcesses cluster) {
        return cluster.names().stream()
                .map(node -> background(node, cluster.node(node)))
                .collect(Collectors.joining("; ", "since their last starts: ", ""));
    }

    private static String background(String name, ServerProcess node) {
        try (VarveClient client = node.client()) {
            return "%s %.0f flushes, %.0f merges, %.0f MB of log, %.0f MB moved"
                    .formatted(
                            name,
                            node.metric(client, "varve_flushes_total"),
                            node.metric(client, "varve_compactions_total"),
                            node.metric(client, "varve_log_bytes") / 1e6,
                            node.metric(client, "varve_moved_bytes_total") / 1e6);
        } catch (VarveException | NoSuchElementException starting) {
            return name + " does not say";
        }
    }

    /** All nodes must hold the same in the end, and what had settled. Returns the lasting values of the first. */
    private Map<String, String> compareNodes(ClusterProcesses cluster, Judge judge)
            throws IOException, InterruptedException {
        if (!awaitCaughtUp(cluster)) {
            throw new IOException("the nodes cannot be compared, since one lags");
        }
        Map<String, String> first = null;
        for (String node : cluster.names()) {
            Map<String, String> found = contents(cluster, node);
            judge.compare(node, found);
            first = first == null ? found : first;
            if (!found.equals(first)) {
                violation(Check.LOST_WRITES, node + " and the first node differ in " + Judge.differences(found, first));
            }
        }
        return Objects.requireNonNull(first);
    }

    /** With shards, an election can fail this read. */
    private Map<String, String> contents(ClusterProcesses cluster, String node)
            throws IOException, InterruptedException {
        List<String> bodies = new ArrayList<>();
        require(node + " cannot read all keys in the end", () -> {
            StoreClient.Response response = http.exchange(
                    cluster.node(node).url(),
                    "GET",
                    "/range?start=%00&end=%FF&consistency=stale&timeout=30s",
                    null,
                    null);
            return response.status() == 200 && bodies.add(response.body());
        });
        return Judge.lasting(StoreClient.entries(bodies.getFirst()));
    }

    private String summary(Nemesis nemesis, FaultNetwork network, List<String> lines) {
        String gaps = timeline.longestGaps().entrySet().stream()
                .map(each -> String.format(Locale.ROOT, "%s %.1f", each.getKey(), each.getValue()))
                .collect(Collectors.joining(", "));
        double longest = timeline.gaps().stream()
                .mapToDouble(Timeline.Bar::seconds)
                .max()
                .orElse(0);
        return String.join(
                "\n",
                "chaos: %d of %d s, seed %d: %s"
                        .formatted(nemesis.seconds(), plan.length().toSeconds(), plan.seed(), timeline.outcomes()),
                throughput.summary(recorder.nanos()),
                "%d faults of %d kinds: %s"
                        .formatted(nemesis.total(), nemesis.counts().size(), nemesis.counts()),
                "%d messages between nodes sent twice; %s; %d answers that told of damage"
                        .formatted(network.repeated(), timeline.repetitions(), http.damagesTold()),
                String.format(
                        Locale.ROOT,
                        "longest time without an acknowledged write: %.1f s; around a fault of a kind, in s (0: below 0.4): %s",
                        longest,
                        gaps),
                String.join("\n", lines),
                verdicts.toString());
    }
}
