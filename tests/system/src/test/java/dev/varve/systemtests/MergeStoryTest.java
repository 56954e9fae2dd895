package dev.varve.systemtests;

import static dev.varve.systemtests.MergeStoryClients.FIRST_HOT;
import static dev.varve.systemtests.MergeStoryClients.LAST_HOT;
import static dev.varve.systemtests.MergeStoryClients.LIVE_EVENTS;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.client.VarveClient;
import dev.varve.protocol.ShardJob;
import dev.varve.protocol.ShardStatus;
import dev.varve.protocol.ShownKey;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.CleanupMode;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;

/**
 * The life of a cluster whose keys come and go. Five nodes take ascending keys that expire. Then a range becomes hot,
 * and idle again. No command names a shard: only the balancer's thresholds and periods are scaled. At the end, the
 * cluster is restored to a moment inside a merge. {@link MergeStoryClients} has the clients that work meanwhile.
 *
 * <p>The nodes are processes. After a failure their logs stay in the temporary directory.
 */
@Tag("proof")
@Timeout(1800)
@Isolated
class MergeStoryTest {

    /** The heap allows 64 replicas. Retired shards count until the archiver has their merge. */
    private static final List<String> JVM = List.of("-Xmx768m", "-Dvarve.balancer.busy-requests=100");

    /** The live events have 2.25 MiB. */
    private static final String SCALED = "shards set --max-shard-size 1MiB --rest 2s --yes";

    /** The live events fill up to five shards. The others are the first shard, and those that wait for their merge. */
    private static final int SHARDS_MAX = 8;

    private static final int ROUNDS = 10;
    private static final List<String> NODES = List.of("n1", "n2", "n3", "n4", "n5");
    private static final List<String> RESTORED = List.of("r1", "r2", "r3");

    @TempDir(cleanup = CleanupMode.ON_SUCCESS)
    private Path directory;

    private StoryCluster cluster;
    private @Nullable WatchedHistory history;
    private @Nullable MergeStoryClients clients;

    @AfterEach
    void stop() {
        if (clients != null) {
            clients.close();
            history().close();
        }
        cluster.close();
    }

    @Test
    void shardsFollowTheKeysAndTheLoadAndAreRestoredInsideAMerge() throws Exception {
        cluster = new StoryCluster(directory, JVM, this::progress);
        Process archiver = found();
        writeAscendingKeys();
        List<ShardJob> merges = jobs("merge").subList(0, jobs("merge").size() / 2);
        heatARange();
        coolTheRange();
        cluster.awaitStatus(
                "the first retired shards are deleted",
                () -> merges.stream().noneMatch(merge -> isOnDisk(merge.shard()) || isOnDisk(partner(merge))));
        checkLedger();
        cluster.awaitArchived();
        archiver.destroy();
        assertThat(Program.exitCode(archiver)).isZero();
        assertThat(Files.readString(cluster.archiverLog())).doesNotContain("gap");
        restoreInside(merges.getLast());
    }

    // ---- The stages ----

    private Process found() throws IOException {
        for (String name : NODES) {
            cluster.prepare(name, NODES, "--bootstrap=" + name.equals("n1"));
        }
        cluster.start(NODES);
        cluster.succeed("shards enable --yes");
        cluster.succeed(SCALED);
        Process archiver = cluster.startArchiver("");
        history = new WatchedHistory(cluster.urls());
        clients = new MergeStoryClients(history);
        clients.start(cluster.urls());
        return archiver;
    }

    /** A slow machine splits less in each round. It goes on until the splits alone would have exceeded the bound. */
    private void writeAscendingKeys() {
        clients().startEvents(cluster.urls());
        for (int round = 1; round <= ROUNDS || jobs("size").size() < 2 * SHARDS_MAX; round++) {
            assertThat(round).as("the rounds until enough splits").isLessThan(4 * ROUNDS);
            int events = round * LIVE_EVENTS;
            cluster.awaitStatus(
                    "round " + round + " is written", () -> clients().events() >= events);
            cluster.report("%d events; %d splits, %d merges, %d retired shards"
                    .formatted(
                            clients().events(),
                            jobs("size").size(),
                            jobs("merge").size(),
                            cluster.status().retired().size()));
            if (shards() > SHARDS_MAX) {
                clients().stopEvents();
                cluster.awaitStatus("the merges catch up", () -> shards() <= SHARDS_MAX);
                clients().startEvents(cluster.urls());
            }
        }
        clients().stopEvents();
        cluster.awaitRest(
                "all events expire, and their shards are merged",
                () -> history().expiries() == clients().events() && shards() == 1);
        assertThat(jobs("load")).as("the splits for the load of ascending keys").isEmpty();
        cluster.report("all events have expired");
    }

    private void heatARange() {
        clients().startReaders(cluster.urls());
        cluster.awaitStatus(
                "the hot range is split, and has several leaders",
                () -> !jobs("load").isEmpty()
                        && hotShards()
                                        .map(ShardStatus.Shard::leader)
                                        .filter(Objects::nonNull)
                                        .distinct()
                                        .count()
                                > 1);
        assertThat(jobs("load")).allSatisfy(split -> {
            assertThat(text(split.key(), "")).isBetween(FIRST_HOT, LAST_HOT);
            assertThat(split.reason()).contains("requests");
        });
        cluster.awaitStatus(
                "the replicas of the hot range are spread",
                () -> hotShards()
                                .flatMap(shard -> shard.replicas().stream())
                                .filter(ShardStatus.Replica::serves)
                                .map(ShardStatus.Replica::node)
                                .distinct()
                                .count()
                        == NODES.size());
        cluster.report("the hot range is split and spread");
    }

    private void coolTheRange() {
        clients().stopReaders();
        cluster.awaitRest("the idle range is merged", () -> shards() == 1);
        cluster.report("the idle range is merged");
    }

    private void checkLedger() {
        try (VarveClient client = cluster.client()) {
            long last = WatchedHistory.number(clients().stop(client));
            cluster.await("the watch has the last write", () -> history().lastRevision() == last);
            assertThat(history().changes()).isEqualTo(clients().changes());
            assertThat(WatchedHistory.entries(client)).isEqualTo(history().at(last));
        }
        cluster.succeed("cluster verify");
        cluster.report("the watch and the ledger are exact; " + clients().renewals() + " renewals of locks");
    }

    /** One revision before the decision, the target has its copy, and the source is frozen. */
    private void restoreInside(ShardJob merge) throws IOException {
        String decision = decision(merge);
        long revision = WatchedHistory.number(decision) - 1;
        String moment = decision.substring(0, decision.indexOf('-') + 1) + revision;
        history().close();
        NODES.forEach(cluster::destroy);
        for (String name : RESTORED) {
            cluster.prepare(name, RESTORED);
            cluster.succeed("restore %s --data %s --to %s --nodes %s --node-id %s --restore-id story"
                    .formatted(cluster.repository(), cluster.data(name), moment, String.join(",", RESTORED), name));
        }
        assertThat(List.of(merge.shard(), partner(merge))).allMatch(this::isOnDisk);
        assertThat(isOnDisk(requireNonNull(merge.child()))).isFalse();
        cluster.start(RESTORED);

        Map<String, String> expected = history().at(revision);
        assertThat(expected.keySet().removeIf(MergeStoryClients::isEvent)) // They have expired since.
                .as("events lived at that moment")
                .isTrue();
        try (VarveClient client = cluster.client()) {
            cluster.awaitStatus(
                    "all shards have a leader",
                    () -> cluster.status().shards().stream().allMatch(shard -> shard.leader() != null));
            assertThat(WatchedHistory.entries(client)).isEqualTo(expected);
            cluster.report("three machines have the moment inside a merge");
            cluster.succeed(SCALED);
            cluster.awaitRest("the restored shards are merged", () -> shards() == 1);
            assertThat(WatchedHistory.entries(client)).isEqualTo(expected);
        }
        cluster.report("the restored shards are merged");
    }

    // ---- The state of the cluster ----

    private long progress() {
        if (clients == null) {
            return 0;
        }
        clients.checkRunning();
        history().checkRunning();
        return (long) clients.events() + history().expiries();
    }

    private int shards() {
        return cluster.status().shards().size();
    }

    /** Returns the successful jobs of a rule of the balancer. */
    private List<ShardJob> jobs(String rule) {
        return cluster.doneJobs().stream()
                .filter(job -> rule.equals(job.rule()))
                .toList();
    }

    private Stream<ShardStatus.Shard> hotShards() {
        return cluster.status().shards().stream()
                .filter(shard -> text(shard.start(), "").compareTo(LAST_HOT) <= 0)
                .filter(shard -> text(shard.end(), "~").compareTo(FIRST_HOT) > 0);
    }

    /** Returns whether a machine has a replica of a shard. */
    private boolean isOnDisk(int shard) {
        return cluster.names().stream()
                .map(name -> cluster.data(name).resolve("shards"))
                .flatMap(shards -> Stream.of(shards.resolve("" + shard), shards.resolve(shard + ".restored")))
                .anyMatch(Files::exists);
    }

    /** Returns the revision at which a merge was decided. The archive has it in the name of its source's end. */
    private String decision(ShardJob merge) throws IOException {
        try (Stream<Path> objects = Files.list(cluster.repository().resolve("shards/" + partner(merge) + "/backups"))) {
            String end = StoryCluster.find(
                    "end-(\\p{XDigit}{16}-0-\\d+)-" + merge.child(),
                    objects.toList().toString());
            return end.replace("-0-", "-");
        }
    }

    private static int partner(ShardJob merge) {
        return requireNonNull(merge.partner());
    }

    private static String text(@Nullable ShownKey key, String absent) {
        return key == null ? absent : new String(key.bytes(), UTF_8);
    }

    private WatchedHistory history() {
        return requireNonNull(history);
    }

    private MergeStoryClients clients() {
        return requireNonNull(clients);
    }
}
