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
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.NoSuchElementException;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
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

    private static final long POLL_NANOS = TimeUnit.MILLISECONDS.toNanos(20);

    private final Plan plan;
    private final Path directory;
    private final SplittableRandom random;
    private final Recorder recorder = new Recorder(Ticker.system());
    private final Timeline timeline;
    private final Keyspace keyspace;
    private final StoreClient http;
    private final ConcurrentLinkedQueue<String> violations = new ConcurrentLinkedQueue<>();
    private final Map<String, Integer> redisPorts = new HashMap<>();
    private volatile boolean stopped;

    /**
     * What is to be done.
     *
     * @param names of the nodes, two or more
     * @param clients how many there are
     * @param components sets of keys in use at a time: the fewer, the sooner each has had its calls, and is judged
     * @param length how long faults go on, if nothing is found
     * @param faults the kinds of faults that may happen; empty for all
     * @param seed from which everything follows that is drawn
     * @param shards true to enable, split and move shards meanwhile. That takes four nodes or more
     */
    record Plan(
            List<String> names,
            int clients,
            int components,
            Duration length,
            Set<String> faults,
            long seed,
            boolean shards) {}

    /** Something that comes true by itself. */
    @FunctionalInterface
    interface Hope {
        boolean fulfilled() throws InterruptedException;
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
        this.timeline = new Timeline(directory.resolve("events.log"));
        this.random = new SplittableRandom(plan.seed());
        this.keyspace = new Keyspace(plan.components(), plan.shards());
    }

    Recorder recorder() {
        return recorder;
    }

    Timeline timeline() {
        return timeline;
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

    /** True when no further call is to begin. */
    boolean stopped() {
        return stopped;
    }

    /** Something was seen that must not be. */
    void violation(String words) {
        violations.add("at second %.1f: %s".formatted(recorder.nanos() / 1e9, words));
        timeline.note("VIOLATION " + words);
    }

    /** False if it takes too long; there is no waiting any more once something was found. */
    boolean await(Hope hope) throws InterruptedException {
        long end = recorder.nanos() + RECOVERY_NANOS_MAX;
        while (!hope.fulfilled() && violations.isEmpty()) {
            if (recorder.nanos() > end) {
                return false;
            }
            LockSupport.parkNanos(POLL_NANOS);
        }
        return true;
    }

    /** The same, with the words of the violation if it takes too long. */
    void await(String failure, Hope hope) throws InterruptedException {
        if (!await(hope)) {
            violation(failure);
        }
    }

    List<String> violations() {
        return List.copyOf(violations);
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
        Path clock = directory.resolve("clock");
        MachineFaults.setClock(clock, 0);
        for (String name : plan.shards() ? names : List.<String>of()) {
            redisPorts.put(name, FreePort.find());
        }
        try (FaultNetwork network = new FaultNetwork(random.split());
                HistoryFile file = new HistoryFile(history());
                SmallDisk disk = new SmallDisk(tools, MemberFaults.data(directory, nodeOfDisk));
                ClusterProcesses cluster =
                        new ClusterProcesses(directory, names, ARGUMENTS, network, (name, _, arguments) -> {
                            List<String> command = command(name, arguments);
                            return name.equals(nodeOfClock) ? MachineFaults.withClock(clock, command) : command;
                        })) {
            cluster.start();
            Map<String, Fault> ofProcesses = new ProcessFaults(cluster).all();
            ofProcesses.putAll(
                    new MachineFaults(cluster, directory, tools, disk, nodeOfDisk, clock, nodeOfClock).all());
            ofProcesses.putAll(new MemberFaults(cluster, directory).all());
            Map<String, Fault> ofNetwork = new NetworkFaults(network, names).all();
            ShardChaos shards = null;
            if (plan.shards()) {
                shards = new ShardChaos(this, cluster, redisPorts, plan.length(), random.split());
                shards.adapt(ofProcesses);
            }
            restrict(ofProcesses, ofNetwork);
            return run(cluster, network, file, shards, ofProcesses, ofNetwork);
        } finally {
            http.close();
        }
    }

    private List<String> command(String node, List<String> arguments) {
        List<String> options = jvmOptions(node, arguments);
        List<String> line = new ArrayList<>(arguments);
        if (plan.shards()) {
            // More nodes share the processors.
            options.addAll(List.of("-XX:TieredStopAtLevel=1", "-Dvarve.warm-up=false"));
            line.add("--resp=127.0.0.1:" + redisPorts.get(node));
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
        List<Thread> threads = new ArrayList<>();
        threads.add(Thread.startVirtualThread(leaders));
        threads.add(Thread.ofPlatform().name("judge").start(judge));
        threads.add(Thread.startVirtualThread(new Filler(this, direct, random.split())));
        int spanning = shards == null ? 0 : 2 * plan.clients() / 3;
        for (int i = 0; i < plan.clients() - spanning; i++) {
            threads.add(
                    Thread.startVirtualThread(new ChaosClient(i, this, i % 3 == 0 ? fronts : direct, random.split())));
        }
        if (shards != null) {
            threads.addAll(shards.start(spanning));
        }
        nemesis.run(plan.length().toNanos());
        stopped = true;
        for (Thread thread : threads) {
            thread.join();
        }
        keyspace.retireAll();
        judge.judge(0);
        if (shards == null) {
            recorder.reversals().forEach(this::violation);
        } else {
            shards.finish();
        }
        if (http.damagesTold() > 0 && !nemesis.counts().containsKey(MachineFaults.FLIP)) {
            violation("clients were told of damage, and there was none");
        }
        try {
            compareNodes(cluster, judge);
        } catch (AssertionError | VarveException e) {
            violation("the nodes cannot be compared in the end: " + e.getMessage());
        }
        String background = (shards == null ? "" : shards.summary() + "\n") + background(cluster);
        String summary = summary(nemesis, judge, network, background);
        Files.writeString(directory.resolve("timeline.html"), TimelinePage.of(timeline, summary));
        return summary;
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

    /** All nodes must hold the same in the end, and what had settled. */
    private void compareNodes(ClusterProcesses cluster, Judge judge) throws IOException, InterruptedException {
        cluster.awaitCaughtUp();
        Set<Map<String, String>> distinct = new HashSet<>();
        for (String node : cluster.names()) {
            String body = cluster.get(node, "/range?start=%00&end=%FF&consistency=stale")
                    .body();
            Map<String, String> found = new TreeMap<>();
            StoreClient.entries(body).forEach((key, value) -> {
                String name = Payload.name(value);
                if (Payload.lifetimeMillis(name) == 0) { // Others may end between two of these reads.
                    found.put(key, name);
                }
            });
            judge.compare(node, found);
            distinct.add(found);
        }
        if (distinct.size() > 1) {
            violation("the nodes hold " + distinct.size() + " different contents in the end");
        }
    }

    private String summary(Nemesis nemesis, Judge judge, FaultNetwork network, String background) {
        int faults =
                nemesis.counts().values().stream().mapToInt(Integer::intValue).sum();
        String gaps = timeline.longestGaps().entrySet().stream()
                .map(each -> String.format(Locale.ROOT, "%s %.1f", each.getKey(), each.getValue()))
                .collect(Collectors.joining(", "));
        double longest = timeline.gaps().stream()
                .mapToDouble(Timeline.Bar::seconds)
                .max()
                .orElse(0);
        List<String> found = violations();
        return String.join(
                "\n",
                "chaos: %d s, seed %d: %s".formatted(plan.length().toSeconds(), plan.seed(), timeline.outcomes()),
                "%d faults of %d kinds: %s".formatted(faults, nemesis.counts().size(), nemesis.counts()),
                "%d messages between nodes sent twice; %s; %d answers that told of damage"
                        .formatted(network.repeated(), timeline.repetitions(), http.damagesTold()),
                String.format(
                        Locale.ROOT,
                        "longest time without an acknowledged write: %.1f s; around a fault of a kind, in s (0: below 0.4): %s",
                        longest,
                        gaps),
                judge.summary(),
                background,
                found.isEmpty()
                        ? "verdict: linearizable, nothing lost, all nodes hold the same"
                        : "verdict: " + found.size() + " violations\n" + String.join("\n", found));
    }
}
