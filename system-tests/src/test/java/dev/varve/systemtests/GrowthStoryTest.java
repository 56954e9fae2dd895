package dev.varve.systemtests;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import dev.varve.cli.Console;
import dev.varve.cli.Main;
import dev.varve.client.RangeQuery;
import dev.varve.client.VarveClient;
import dev.varve.protocol.ShardJob;
import dev.varve.protocol.ShardStatus;
import dev.varve.protocol.ShownKey;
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
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.IntSummaryStatistics;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;

/**
 * The life of a cluster that outgrows its disks, while clients write. The nodes are processes, and each has a small
 * file system of its own, which takes root. No command names a shard, and only the balancer's waits are shortened. Each
 * stage prints how full the disks are. After a failure the nodes' logs stay in the temporary directory.
 *
 * <p>Disks of 256 MiB get new keys with values of 64 KiB, at up to 5 MiB a second, and no client gets a 507. Without
 * shards such a disk holds less than 240 MiB. At the end the cluster is restored onto four machines, and a delete is
 * undone. All that takes about eight minutes on two busy processors. These are the higher figures of two runs:
 *
 * <pre>
 * stage                                            data     shards  fullest disk afterwards  at its peak
 * three nodes are filled                           153 MiB   8      64 %                     78 %
 * three more join                                  153 MiB   8      34 %                     64 %
 * six nodes are filled                             288 MiB  16      61 %                     76 %
 * one is destroyed, and its replicas are replaced  288 MiB  16      75 %                     75 %
 * one joins, and another is drained                288 MiB  16      76 %                     76 %
 * </pre>
 */
@Tag("proof")
@Timeout(1800)
@Isolated
class GrowthStoryTest {

    private static final int DISK_MEBIBYTES = 256;
    private static final long DISK_BYTES = (long) DISK_MEBIBYTES << 20;

    /** No store holds more: it leaves a sixteenth of such a disk for its merges. */
    private static final long ONE_DISK_HOLDS_BYTES = DISK_BYTES * 15 / 16;

    /** Many JVMs share few processors. The heap allows splits up to 23 replicas. */
    private static final List<String> JVM =
            List.of("-Xmx384m", "-XX:TieredStopAtLevel=1", "-XX:-UseG1GC", "-XX:+UseSerialGC");

    private static final String SHORT_WAITS = "shards set --replace-after 15s --rest 2s";
    private static final List<String> FIRST = List.of("n1", "n2", "n3");
    private static final List<String> RESTORED = List.of("r1", "r2", "r3", "r4");
    private static final Duration POLL = Duration.ofMillis(500);

    /** A move to a node that has died is cancelled only after a minute. */
    private static final long STALL_SECONDS = 80;

    @TempDir(cleanup = CleanupMode.ON_SUCCESS)
    private Path directory;

    private final Map<String, Machine> machines = new ConcurrentSkipListMap<>();
    private final Map<String, Integer> raftPorts = new HashMap<>();
    private final List<Process> archivers = new ArrayList<>();
    private final StoryClients clients = new StoryClients();
    private final ScheduledExecutorService gauge = Executors.newSingleThreadScheduledExecutor();

    /** The rules of the balancer that have begun a job. */
    private final Set<String> rules = new HashSet<>();

    private final long begunNanos = System.nanoTime();
    private ShardStatus status = new ShardStatus(0, List.of(), List.of(), List.of(), List.of());

    /** @param peakPercent the highest fill of the disk in this stage */
    private record Machine(ServerProcess server, SmallDisk disk, AtomicInteger peakPercent) {

        int percent() {
            int now = (int) Math.round(100 * disk.fullness());
            peakPercent.accumulateAndGet(now, Math::max);
            return now;
        }
    }

    @AfterEach
    void stop() {
        clients.close();
        gauge.close();
        archivers.forEach(archiver -> archiver.destroyForcibly().onExit().join());
        List.copyOf(machines.keySet()).forEach(this::destroy);
    }

    @Test
    void aClusterOutgrowsItsDisksRepairsItselfAndIsRestoredOntoOthers() throws Exception {
        var _ = gauge.scheduleWithFixedDelay(
                () -> machines.values().forEach(Machine::percent), 0, 50, TimeUnit.MILLISECONDS);
        fillThreeNodes();
        growToSixNodes();
        loseANode();
        exchangeANode();
        restoreOntoFourMachines();
        undoADelete();
    }

    // ---- The stages ----

    private void fillThreeNodes() throws Exception {
        for (String name : FIRST) {
            prepare(name, DISK_MEBIBYTES, FIRST);
        }
        start(FIRST);
        succeed("shards enable --yes");
        succeed(SHORT_WAITS);
        clients.start(urls());
        fill("three nodes hold 60 % of a disk", DISK_BYTES * 6 / 10);
    }

    private void growToSixNodes() throws Exception {
        join("n4", "n5", "n6");
        awaitRest("six nodes share the replicas", () -> status.nodes().size() == 6 && isSpread());
        fill("six nodes hold 1.2 times what one disk can", ONE_DISK_HOLDS_BYTES * 12 / 10);
        assertThat(rules).contains("size");
    }

    private void loseANode() {
        destroy("n2");
        awaitRest("the replicas of n2 are replaced", () -> isEmpty("n2"));
        assertThat(rules).contains("replace");
        change("DELETE", "/v1/cluster/members?id=n2");
    }

    private void exchangeANode() throws Exception {
        join("n7");
        change("PUT", "/v1/shards/drained?id=n4");
        awaitRest("n7 has joined, and n4 is drained", () -> isEmpty("n4") && !isEmpty("n7"));
        change("DELETE", "/v1/cluster/members?id=n4");
        destroy("n4");
        awaitRest("n4 is removed", () -> status.nodes().size() == 5);
    }

    /** The bank goes on through the moment. The writers stop before it, so that their ledger is that of the moment. */
    private void restoreOntoFourMachines() throws Exception {
        Process archiver = startArchiver("");
        clients.stopWriters();
        long before = clients.transfers();
        Instant moment = awaitArchived();
        awaitArchived();
        clients.stop();
        try (VarveClient client = client()) {
            clients.checkLedger(client);
            assertThat(clients.checkAccounts(client)).isEqualTo(clients.transfers());
            client.put("late".getBytes(UTF_8), "after the moment".getBytes(UTF_8));
        }
        archiver.destroy();
        assertThat(Program.exitCode(archiver)).isZero();
        report("the ledger is exact");
        List.copyOf(machines.keySet()).forEach(this::destroy);

        String out = "";
        for (String name : RESTORED) {
            prepare(name, 2 * DISK_MEBIBYTES, RESTORED);
            out = succeed("restore %s --data %s --to %s --nodes %s --node-id %s --restore-id story"
                    .formatted(repository(), machine(name).disk.root(), moment, String.join(",", RESTORED), name));
        }
        start(RESTORED);
        succeed(SHORT_WAITS);
        awaitRest("four machines are restored", () -> status.nodes().size() == 4);
        assertThat(StoryClients.ACCOUNTS.stream().map(this::shardOf)).doesNotHaveDuplicates();
        try (VarveClient client = client()) {
            clients.checkLedger(client);
            assertThat(clients.checkAccounts(client)).isBetween(before, clients.transfers());
        }
        clients.start(urls());
        startArchiver(" --accept " + find("cluster +(\\p{XDigit}{16}); all", out));
    }

    private void undoADelete() {
        String prefix = spanningPrefix();
        RangeQuery range = RangeQuery.prefix(prefix.getBytes(UTF_8));
        try (VarveClient client = client()) {
            long keys = client.count(range);
            succeed("del --yes --prefix " + prefix);
            Instant deleted = Instant.now();
            assertThat(client.count(range)).isLessThan(keys);
            awaitArchived();

            String log =
                    succeed("backup log %s --around %s --prefix %s --deletes".formatted(repository(), deleted, prefix));
            int written = clients.keys();
            succeed("restore %s --prefix %s --to before:%s --into %s --yes"
                    .formatted(
                            repository(),
                            prefix,
                            find("(\\p{XDigit}{16}-\\d+) +deleteRange", log),
                            String.join(",", urls())));
            report("the delete of the prefix " + prefix + " is undone");
            await("the clients go on", () -> clients.keys() > written);
            clients.stop();
            clients.checkLedger(client);
            clients.checkAccounts(client);
        }
        report("the ledger is exact");
    }

    // ---- Machines ----

    private void prepare(String name, int mebibytes, List<String> peers) throws Exception {
        SmallDisk disk = SmallDisk.mount(directory.resolve(name).resolve("data"), mebibytes);
        assumeThat(disk)
                .as("A file system cannot be mounted here, which takes root.")
                .isNotNull();
        List<String> known = new ArrayList<>();
        for (String peer :
                Stream.concat(peers.stream(), Stream.of(name)).distinct().toList()) {
            known.add(peer + "=" + raft(peer));
        }
        ServerProcess server = new ServerProcess(
                directory.resolve(name),
                JVM,
                "--node-id=" + name,
                "--raft=" + raft(name),
                "--peers=" + String.join(",", known),
                "--bootstrap=" + name.equals("n1"));
        machines.put(name, new Machine(server, Objects.requireNonNull(disk), new AtomicInteger()));
    }

    private String raft(String name) throws IOException {
        if (!raftPorts.containsKey(name)) {
            raftPorts.put(name, FreePort.find());
        }
        return "127.0.0.1:" + raftPorts.get(name);
    }

    private void start(List<String> names) throws IOException {
        for (String name : names) {
            machine(name).server.launch();
        }
        names.forEach(name -> machine(name).server.awaitReady());
    }

    private void join(String... names) throws Exception {
        List<String> members = List.copyOf(machines.keySet());
        for (String name : names) {
            change("POST", "/v1/cluster/members?id=" + name);
            prepare(name, DISK_MEBIBYTES, members);
        }
        start(List.of(names));
    }

    /** Kills a node, and discards its disk. */
    private void destroy(String name) {
        Machine machine = Objects.requireNonNull(machines.remove(name));
        machine.server.close();
        machine.disk.close();
    }

    private Machine machine(String name) {
        return Objects.requireNonNull(machines.get(name));
    }

    private List<String> urls() {
        return machines.values().stream().map(machine -> machine.server.url()).toList();
    }

    // ---- The state of the cluster ----

    private void fill(String stage, long bytes) {
        clients.fillTo(bytes);
        awaitRest(stage, () -> clients.largeBytes() >= bytes);
    }

    /** Waits until a condition holds, the data are split, no job runs, and each shard has three serving replicas. */
    private void awaitRest(String stage, BooleanSupplier condition) {
        try (VarveClient client = client()) {
            await(stage, () -> {
                VarveClient.Page page = client.page("/v1/shards");
                if (page.status() != 200) {
                    return false;
                }
                status = ShardStatus.parse(page.text());
                status.jobs().forEach(job -> rules.add(String.valueOf(job.rule())));
                ShardStatus.Balancer balancer = status.balancer();
                return balancer != null
                        && status.shards().stream().allMatch(shard -> shard.liveBytes() < 1.1 * balancer.splitBytes())
                        && status.jobs().stream().noneMatch(ShardJob::isRunning)
                        && status.shards().stream().allMatch(GrowthStoryTest::hasThreeReplicas)
                        && condition.getAsBoolean();
            });
        }
        report(stage);
    }

    /** Fails when neither the data, nor the jobs, nor a backup have advanced for long. A backup logs its progress. */
    private void await(String what, BooleanSupplier condition) {
        List<Object> seen = List.of();
        long seenNanos = 0;
        while (!condition.getAsBoolean()) {
            clients.checkRunning();
            List<Object> progress = List.of(
                    clients.largeBytes(),
                    directory.resolve("archiver.log").toFile().length(),
                    status.jobs().stream().map(job -> job.number() + job.step()).toList());
            if (!progress.equals(seen)) {
                seen = progress;
                seenNanos = System.nanoTime();
            }
            assertThat(TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - seenNanos))
                    .as(() -> "no progress: " + what + "\n" + disks() + "\n" + run("shards list") + "\n" + directory)
                    .isLessThan(STALL_SECONDS);
            LockSupport.parkNanos(POLL.toNanos());
        }
    }

    private static boolean hasThreeReplicas(ShardStatus.Shard shard) {
        return shard.replicas().size() == 3 && shard.replicas().stream().allMatch(ShardStatus.Replica::serves);
    }

    private boolean isSpread() {
        IntSummaryStatistics counts =
                status.nodes().stream().mapToInt(ShardStatus.Node::replicas).summaryStatistics();
        return counts.getMax() - counts.getMin() < 2;
    }

    private boolean isEmpty(String name) {
        ShardStatus.Node node = status.node(name);
        return node != null && node.replicas() == 0 && !node.votes();
    }

    private List<byte[]> boundaries() {
        return status.shards().stream()
                .map(ShardStatus.Shard::start)
                .filter(Objects::nonNull)
                .map(ShownKey::bytes)
                .toList();
    }

    /** Returns the position of a key's shard. */
    private long shardOf(String key) {
        return boundaries().stream()
                .filter(start -> Arrays.compareUnsigned(start, key.getBytes(UTF_8)) <= 0)
                .count();
    }

    /** Returns a digit whose keys lie in several shards, and with which no account begins. */
    private String spanningPrefix() {
        return Stream.of("0", "1", "2", "3", "4", "6", "7")
                .filter(digit -> shardOf(digit + "01") != shardOf(digit + "77"))
                .findFirst()
                .orElseThrow();
    }

    private void report(String stage) {
        System.out.printf(
                Locale.ROOT,
                "%3d s: %s; %d MiB in %d shards; disks now (at most): %s%n",
                TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - begunNanos),
                stage,
                clients.largeBytes() >> 20,
                status.shards().size(),
                disks());
        machines.values().forEach(machine -> machine.peakPercent.set(0));
    }

    private String disks() {
        return machines.entrySet().stream()
                .map(each ->
                        each.getKey() + " " + each.getValue().percent() + " % (" + each.getValue().peakPercent + ")")
                .collect(Collectors.joining(", "));
    }

    // ---- Backups ----

    /** Starts {@code varve backup run}, and waits until the repository can restore the present. */
    private Process startArchiver(String options) throws IOException {
        String line = "backup run " + repository() + " --interval 1s --url " + String.join(",", urls()) + options;
        Process archiver =
                Program.start(Program.command(JVM, List.of(line.split(" ", -1))), directory.resolve("archiver.log"));
        archivers.add(archiver);
        awaitArchived();
        report("the cluster is backed up");
        return archiver;
    }

    /** Waits until the repository has a second more than the present, since clocks differ. Returns that time. */
    private Instant awaitArchived() {
        Instant wanted = Instant.now().plusSeconds(1);
        await("the archive reaches " + wanted, () -> {
            assertThat(archivers.getLast().isAlive())
                    .as("see %s/archiver.log", directory)
                    .isTrue();
            return Pattern.compile("\"to\":\"([^\"]+)\"")
                    .matcher(run("backup list -o json " + repository()).out)
                    .results()
                    .anyMatch(to -> Instant.parse(to.group(1)).isAfter(wanted));
        });
        return wanted;
    }

    private Path repository() {
        return directory.resolve("backup");
    }

    // ---- The operator ----

    private VarveClient client() {
        return VarveClient.connect(String.join(",", urls()), StoryClients.PATIENT);
    }

    private void change(String method, String target) {
        try (VarveClient client = client()) {
            client.change(method, target);
        }
    }

    private record Run(int exitCode, String out, String err) {}

    private Run run(String line) {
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

    private String succeed(String line) {
        Run run = run(line);
        assertThat(run.exitCode).as("%s: %s", line, run).isZero();
        return run.out;
    }

    private static String find(String pattern, String text) {
        Matcher matcher = Pattern.compile(pattern).matcher(text);
        assertThat(matcher.find()).as("%s in %s", pattern, text).isTrue();
        return matcher.group(1);
    }
}
