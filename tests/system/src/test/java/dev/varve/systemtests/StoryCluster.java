package dev.varve.systemtests;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.cli.Console;
import dev.varve.cli.Main;
import dev.varve.client.ToolClient;
import dev.varve.client.VarveClient;
import dev.varve.protocol.ShardJob;
import dev.varve.protocol.ShardStatus;
import dev.varve.storage.io.Ticker;
import dev.varve.testkit.network.FreePort;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.PrintStream;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.IntSummaryStatistics;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * A cluster with shards whose nodes are processes, and the commands of its operator. A wait has no time limit while the
 * cluster advances. For one thread.
 */
final class StoryCluster implements AutoCloseable {

    /** Many JVMs share few processors. */
    private static final List<String> FRUGAL = List.of("-XX:TieredStopAtLevel=1", "-XX:-UseG1GC", "-XX:+UseSerialGC");

    private static final Duration POLL = Duration.ofMillis(500);

    /** A move to a node that has died is cancelled only after a minute. */
    private static final long STALL_SECONDS = 80;

    private final Path directory;
    private final List<String> jvm;
    private final LongSupplier progress;
    private final Map<String, ServerProcess> nodes = new TreeMap<>();
    private final Map<String, Integer> raftPorts = new HashMap<>();
    private final List<Process> archivers = new ArrayList<>();
    private final Set<ShardJob> doneJobs =
            new TreeSet<>(Comparator.comparing(ShardJob::started).thenComparingLong(ShardJob::number));
    private final long begunNanos = System.nanoTime();
    private ShardStatus status = new ShardStatus(0, List.of(), List.of(), List.of(), List.of());

    record Run(int exitCode, String out, String err) {}

    /** @param progress returns a number that changes while the clients advance, and throws if one has failed */
    StoryCluster(Path directory, List<String> jvmOptions, LongSupplier progress) {
        this.directory = directory;
        this.jvm = Stream.concat(FRUGAL.stream(), jvmOptions.stream()).toList();
        this.progress = progress;
    }

    // ---- Nodes ----

    /** Adds a node, which does not run yet. */
    void prepare(String name, List<String> peers, String... options) throws IOException {
        List<String> known = new ArrayList<>();
        for (String peer :
                Stream.concat(peers.stream(), Stream.of(name)).distinct().toList()) {
            known.add(peer + "=" + raft(peer));
        }
        List<String> all = new ArrayList<>(
                List.of("--node-id=" + name, "--raft=" + raft(name), "--peers=" + String.join(",", known)));
        all.addAll(List.of(options));
        nodes.put(name, new ServerProcess(directory.resolve(name), jvm, all.toArray(String[]::new)));
    }

    private String raft(String name) throws IOException {
        if (!raftPorts.containsKey(name)) {
            raftPorts.put(name, FreePort.find());
        }
        return "127.0.0.1:" + raftPorts.get(name);
    }

    void start(List<String> names) throws IOException {
        for (String name : names) {
            node(name).launch();
        }
        names.forEach(name -> node(name).awaitReady());
    }

    /** Kills a node for good. */
    void destroy(String name) {
        Objects.requireNonNull(nodes.remove(name)).close();
    }

    ServerProcess node(String name) {
        return Objects.requireNonNull(nodes.get(name));
    }

    List<String> names() {
        return List.copyOf(nodes.keySet());
    }

    Path data(String name) {
        return directory.resolve(name).resolve("data");
    }

    /** Returns the addresses of all nodes, also of those that do not run at present. */
    List<String> urls() {
        return nodes.values().stream().map(ServerProcess::url).toList();
    }

    @Override
    public void close() {
        archivers.forEach(archiver -> archiver.destroyForcibly().onExit().join());
        names().forEach(this::destroy);
    }

    // ---- Their state ----

    /** Returns the status that a wait has seen last. */
    ShardStatus status() {
        return status;
    }

    /** Returns the successful jobs that the waits have seen, in the order of their starts. */
    List<ShardJob> doneJobs() {
        return List.copyOf(doneJobs);
    }

    /** Waits until a condition holds, no job runs, and each shard has three serving replicas. */
    void awaitRest(String what, BooleanSupplier condition) {
        awaitStatus(
                what,
                () -> status.jobs().stream().noneMatch(ShardJob::isRunning)
                        && status.shards().stream().allMatch(StoryCluster::hasThreeReplicas)
                        && condition.getAsBoolean());
    }

    /** Waits for a condition, and reads the {@link #status} before each check. */
    void awaitStatus(String what, BooleanSupplier condition) {
        try (VarveClient client = client()) {
            await(what, () -> {
                ToolClient.Page page = ToolClient.of(client).page("/v1/shards");
                if (page.status() != 200) {
                    return false;
                }
                status = ShardStatus.parse(page.text());
                status.jobs().stream()
                        .filter(job -> job.step().equals(ShardJob.DONE))
                        .forEach(doneJobs::add);
                return status.balancer() != null && condition.getAsBoolean();
            });
        }
    }

    /** Fails when neither the data, nor the jobs, nor a backup have advanced for long. A backup logs its progress. */
    void await(String what, BooleanSupplier condition) {
        List<Object> seen = List.of();
        long seenNanos = 0;
        while (!condition.getAsBoolean()) {
            List<Object> now = List.of(
                    progress.getAsLong(),
                    archiverLog().toFile().length(),
                    status.retired().size(),
                    status.jobs().stream().map(job -> job.number() + job.step()).toList());
            if (!now.equals(seen)) {
                seen = now;
                seenNanos = System.nanoTime();
            }
            assertThat(TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - seenNanos))
                    .as(() -> "no progress: " + what + "\n" + run("shards list") + "\n" + directory)
                    .isLessThan(STALL_SECONDS);
            LockSupport.parkNanos(POLL.toNanos());
        }
    }

    private static boolean hasThreeReplicas(ShardStatus.Shard shard) {
        return shard.replicas().size() == 3 && shard.replicas().stream().allMatch(ShardStatus.Replica::serves);
    }

    /** Returns whether no node has two replicas more than another. */
    boolean isSpread() {
        IntSummaryStatistics counts =
                status.nodes().stream().mapToInt(ShardStatus.Node::replicas).summaryStatistics();
        return counts.getMax() - counts.getMin() < 2;
    }

    /** Prints that the story has reached a stage. */
    void report(String stage) {
        System.out.printf(
                Locale.ROOT,
                "%3d s, %2d shards: %s%n",
                TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - begunNanos),
                status.shards().size(),
                stage);
    }

    // ---- Backups ----

    /** Starts {@code varve backup run}, and waits until the repository can restore the present. */
    Process startArchiver(String options) throws IOException {
        String line = "backup run " + repository() + " --interval 1s --url " + String.join(",", urls()) + options;
        Process archiver = Program.start(Program.command(jvm, List.of(line.split(" ", -1))), archiverLog());
        archivers.add(archiver);
        awaitArchived();
        report("the cluster is backed up");
        return archiver;
    }

    /** Waits until the repository has a second more than the present, since clocks differ. Returns that time. */
    Instant awaitArchived() {
        Instant wanted = Instant.now().plusSeconds(1);
        await("the archive reaches " + wanted, () -> {
            assertThat(archivers.getLast().isAlive())
                    .as("see %s", archiverLog())
                    .isTrue();
            return Pattern.compile("\"to\":\"([^\"]+)\"")
                    .matcher(run("backup list -o json " + repository()).out)
                    .results()
                    .anyMatch(to -> Instant.parse(to.group(1)).isAfter(wanted));
        });
        return wanted;
    }

    Path repository() {
        return directory.resolve("backup");
    }

    Path archiverLog() {
        return directory.resolve("archiver.log");
    }

    // ---- The operator ----

    VarveClient client() {
        return Crew.connect(urls());
    }

    void change(String method, String target) {
        try (VarveClient client = client()) {
            ToolClient.of(client).change(method, target);
        }
    }

    /** Runs a command of {@code varve}, whose arguments contain no spaces. */
    Run run(String line) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        ByteArrayOutputStream err = new ByteArrayOutputStream();
        Map<String, String> environment = Map.of(
                "VARVE_URL", String.join(",", urls()), "HOME", directory.toString(), "TMPDIR", directory.toString());
        Console console = new Console(
                InputStream.nullInputStream(),
                out,
                new PrintStream(err, true, UTF_8),
                false,
                environment,
                Ticker.system());
        int exitCode = Main.PROGRAM.run(console, line.split(" ", -1));
        return new Run(exitCode, out.toString(UTF_8), err.toString(UTF_8));
    }

    /** Runs a command that must succeed, and returns its output. */
    String succeed(String line) {
        Run run = run(line);
        assertThat(run.exitCode).as("%s: %s", line, run).isZero();
        return run.out;
    }

    /** Returns the first group of the first match. */
    static String find(String pattern, String text) {
        Matcher matcher = Pattern.compile(pattern).matcher(text);
        assertThat(matcher.find()).as("%s in %s", pattern, text).isTrue();
        return matcher.group(1);
    }
}
