package dev.varve.systemtests;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import dev.varve.client.RangeQuery;
import dev.varve.client.VarveClient;
import dev.varve.protocol.ShardJob;
import dev.varve.protocol.ShardStatus;
import dev.varve.protocol.ShownKey;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.BooleanSupplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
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

    /** The heap allows splits up to 23 replicas. */
    private static final List<String> JVM = List.of("-Xmx384m");

    private static final String SHORT_WAITS = "shards set --replace-after 15s --rest 2s";
    private static final List<String> FIRST = List.of("n1", "n2", "n3");
    private static final List<String> RESTORED = List.of("r1", "r2", "r3", "r4");

    @TempDir(cleanup = CleanupMode.ON_SUCCESS)
    private Path directory;

    private final Map<String, Machine> machines = new ConcurrentSkipListMap<>();
    private final StoryClients clients = new StoryClients();
    private final ScheduledExecutorService gauge = Executors.newSingleThreadScheduledExecutor();

    private StoryCluster cluster;

    /** @param peakPercent the highest fill of the disk in this stage */
    private record Machine(SmallDisk disk, AtomicInteger peakPercent) {

        int percent() {
            int now = (int) Math.round(100 * disk.fullness());
            peakPercent.accumulateAndGet(now, Math::max);
            return now;
        }
    }

    @BeforeEach
    void create() {
        cluster = new StoryCluster(directory, JVM, () -> {
            clients.checkRunning();
            return clients.largeBytes();
        });
    }

    @AfterEach
    void stop() {
        clients.close();
        gauge.close();
        cluster.close();
        machines.values().forEach(machine -> machine.disk.close());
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
        cluster.start(FIRST);
        cluster.succeed("shards enable --yes");
        cluster.succeed(SHORT_WAITS);
        clients.start(cluster.urls());
        fill("three nodes hold 60 % of a disk", DISK_BYTES * 6 / 10);
    }

    private void growToSixNodes() throws Exception {
        join("n4", "n5", "n6");
        awaitRest("six nodes share the replicas", () -> cluster.status().nodes().size() == 6 && cluster.isSpread());
        fill("six nodes hold 1.2 times what one disk can", ONE_DISK_HOLDS_BYTES * 12 / 10);
        assertThat(cluster.doneJobs()).map(ShardJob::rule).contains("size");
    }

    private void loseANode() {
        destroy("n2");
        awaitRest("the replicas of n2 are replaced", () -> isEmpty("n2"));
        assertThat(cluster.doneJobs()).map(ShardJob::rule).contains("replace");
        cluster.change("DELETE", "/v1/cluster/members?id=n2");
    }

    private void exchangeANode() throws Exception {
        join("n7");
        cluster.change("PUT", "/v1/shards/drained?id=n4");
        awaitRest("n7 has joined, and n4 is drained", () -> isEmpty("n4") && !isEmpty("n7"));
        cluster.change("DELETE", "/v1/cluster/members?id=n4");
        destroy("n4");
        awaitRest("n4 is removed", () -> cluster.status().nodes().size() == 5);
    }

    /** The bank goes on through the moment. The writers stop before it, so that their ledger is that of the moment. */
    private void restoreOntoFourMachines() throws Exception {
        Process archiver = cluster.startArchiver("");
        clients.stopWriters();
        long before = clients.transfers();
        Instant moment = cluster.awaitArchived();
        cluster.awaitArchived();
        clients.stop();
        try (VarveClient client = cluster.client()) {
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
            out = cluster.succeed("restore %s --data %s --to %s --nodes %s --node-id %s --restore-id story"
                    .formatted(cluster.repository(), cluster.data(name), moment, String.join(",", RESTORED), name));
        }
        cluster.start(RESTORED);
        cluster.succeed(SHORT_WAITS);
        awaitRest("four machines are restored", () -> cluster.status().nodes().size() == 4);
        assertThat(StoryClients.ACCOUNTS.stream().map(this::shardOf)).doesNotHaveDuplicates();
        try (VarveClient client = cluster.client()) {
            clients.checkLedger(client);
            assertThat(clients.checkAccounts(client)).isBetween(before, clients.transfers());
        }
        clients.start(cluster.urls());
        cluster.startArchiver(" --accept " + StoryCluster.find("cluster +(\\p{XDigit}{16}); all", out));
    }

    private void undoADelete() {
        String prefix = spanningPrefix();
        RangeQuery range = RangeQuery.prefix(prefix.getBytes(UTF_8));
        try (VarveClient client = cluster.client()) {
            long keys = client.count(range);
            cluster.succeed("del --yes --prefix " + prefix);
            Instant deleted = Instant.now();
            assertThat(client.count(range)).isLessThan(keys);
            cluster.awaitArchived();

            String log = cluster.succeed(
                    "backup log %s --around %s --prefix %s --deletes".formatted(cluster.repository(), deleted, prefix));
            int written = clients.keys();
            cluster.succeed("restore %s --prefix %s --to before:%s --into %s --yes"
                    .formatted(
                            cluster.repository(),
                            prefix,
                            StoryCluster.find("(\\p{XDigit}{16}-\\d+) +deleteRange", log),
                            String.join(",", cluster.urls())));
            report("the delete of the prefix " + prefix + " is undone");
            cluster.await("the clients go on", () -> clients.keys() > written);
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
        machines.put(name, new Machine(Objects.requireNonNull(disk), new AtomicInteger()));
        cluster.prepare(name, peers, "--bootstrap=" + name.equals("n1"));
    }

    private void join(String... names) throws Exception {
        List<String> members = List.copyOf(machines.keySet());
        for (String name : names) {
            cluster.change("POST", "/v1/cluster/members?id=" + name);
            prepare(name, DISK_MEBIBYTES, members);
        }
        cluster.start(List.of(names));
    }

    /** Kills a node, and discards its disk. */
    private void destroy(String name) {
        cluster.destroy(name);
        Objects.requireNonNull(machines.remove(name)).disk.close();
    }

    // ---- The state of the cluster ----

    private void fill(String stage, long bytes) {
        clients.fillTo(bytes);
        awaitRest(stage, () -> clients.largeBytes() >= bytes);
    }

    /** Waits until a condition holds, the data are split, no job runs, and each shard has three serving replicas. */
    private void awaitRest(String stage, BooleanSupplier condition) {
        cluster.awaitRest(stage, () -> isSplit() && condition.getAsBoolean());
        report(stage);
    }

    private boolean isSplit() {
        long splitBytes = Objects.requireNonNull(cluster.status().balancer()).splitBytes();
        return cluster.status().shards().stream().allMatch(shard -> shard.liveBytes() < 1.1 * splitBytes);
    }

    private boolean isEmpty(String name) {
        ShardStatus.Node node = cluster.status().node(name);
        return node != null && node.replicas() == 0 && !node.votes();
    }

    private List<byte[]> boundaries() {
        return cluster.status().shards().stream()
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
        cluster.report(stage + "; " + (clients.largeBytes() >> 20) + " MiB; disks now (at most): " + disks());
        machines.values().forEach(machine -> machine.peakPercent.set(0));
    }

    private String disks() {
        return machines.entrySet().stream()
                .map(each ->
                        each.getKey() + " " + each.getValue().percent() + " % (" + each.getValue().peakPercent + ")")
                .collect(Collectors.joining(", "));
    }
}
