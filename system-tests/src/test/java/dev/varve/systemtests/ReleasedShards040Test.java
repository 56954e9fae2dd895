package dev.varve.systemtests;

import static dev.varve.systemtests.ClusterProcesses.NAMES;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.backup.encryption.EncryptionKey;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.backup.repository.DirectoryRepository;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.backup.restore.Moment;
import dev.varve.backup.restore.NewCluster;
import dev.varve.backup.restore.Restore;
import dev.varve.backup.restore.RestoreOptions;
import dev.varve.backup.restore.RestoreResult;
import dev.varve.client.ClientOptions;
import dev.varve.client.VarveClient;
import dev.varve.client.WriteBatch;
import dev.varve.commands.shards.AttemptId;
import dev.varve.commands.shards.DecisionRow;
import dev.varve.commands.shards.PreparedRow;
import dev.varve.protocol.ShardJob;
import dev.varve.protocol.ShardStatus;
import dev.varve.protocol.ShownKey;
import dev.varve.replication.messages.BodyReader;
import dev.varve.sharding.catalogue.CatalogueRows;
import dev.varve.sharding.catalogue.Job;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.io.Environment;
import dev.varve.testkit.network.FreePort;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * The cluster with shards of version 0.4.0, which was killed during a split and with prepared rows, and the encrypted
 * repository of such a cluster. {@code WriteShards040} describes both. They have all that {@link ReleasedStores040Test}
 * demands of the stores without shards, and the tests pass on any date for the same reasons.
 */
@Tag("proof")
@Timeout(300)
class ReleasedShards040Test {

    private static final byte JOB_ROW = 15;
    private static final String DESCRIPTOR_OF_THE_CHILD = "0900000004";
    private static final int MAJORITY = 2;
    private static final Duration PAUSE = Duration.ofMillis(100);

    /** The first keys of the shards after the first, once the last split has ended. */
    private static final List<ShownKey> BOUNDARIES =
            List.of(ShownKey.of("first/2"), ShownKey.of("second/2"), ShownKey.of("types/second/0/m"));

    @TempDir
    private Path directory;

    private final Map<String, Integer> redisPorts = new HashMap<>();

    @Test
    void theFilesHaveAnUnfinishedSplit() throws Exception {
        ReleasedArchive.unpack("0.4.0/shards", directory);
        assertThat(NAMES)
                .as("a linked child")
                .anyMatch(name -> shard(name, 4).toFile().exists());
        List<String> withSplit = new ArrayList<>();
        for (String name : NAMES) {
            List<Job> jobs =
                    ReleasedLog.read(directory.resolve(name + "/data")).rows(JOB_ROW, (_, value) -> job(value));
            assertThat(jobs).filteredOn(Job::isRunning).as(name).singleElement().satisfies(job -> {
                assertThat(job.describe()).isEqualTo("split shard 4 off shard 2");
                assertThat(job.step()).isIn(Job.Step.WRITE, Job.Step.LINK);
            });
            ReleasedLog parent = ReleasedLog.read(shard(name, 2));
            if (parent.systemRows().containsKey(DESCRIPTOR_OF_THE_CHILD)) {
                withSplit.add(name);
            }
            assertThat(parent.kinds()).as("large writes").contains(FrameKind.PART, FrameKind.COMMIT);
        }
        assertThat(withSplit).as("logs with the write of the split").hasSizeGreaterThanOrEqualTo(MAJORITY);
    }

    private static Job job(byte[] value) {
        return CatalogueRows.readJob(new BodyReader(Arrays.copyOfRange(value, 1, value.length)));
    }

    /** The cluster must finish some attempts, and abort others. */
    @Test
    void theFilesHavePreparedRowsWithAndWithoutADecision() throws Exception {
        ReleasedArchive.unpack("0.4.0/shards", directory);
        List<AttemptId> prepared = new ArrayList<>();
        List<AttemptId> decided = new ArrayList<>();
        for (String name : NAMES) {
            for (int id : List.of(1, 3)) {
                ReleasedLog log = ReleasedLog.read(shard(name, id));
                log.rows(PreparedRow.KIND, PreparedRow::decode).stream()
                        .filter(row -> row.keys().stream().allMatch(key -> new String(key, UTF_8).contains("pair/")))
                        .forEach(row -> prepared.add(row.attempt()));
                log.rows(DecisionRow.KIND, DecisionRow::decode).forEach(row -> decided.add(row.attempt()));
            }
        }
        // No replica has the finish of an attempt if all of them have its row.
        List<AttemptId> open = prepared.stream()
                .distinct()
                .filter(attempt -> Collections.frequency(prepared, attempt) == NAMES.size())
                .toList();
        assertThat(open).as("committed").anyMatch(attempt -> Collections.frequency(decided, attempt) >= MAJORITY);
        assertThat(open).as("without a decision").anyMatch(attempt -> !decided.contains(attempt));
    }

    private Path shard(String node, int id) {
        return directory.resolve(node + "/data/shards/" + id);
    }

    @Test
    void theSplitEndsAndNoKeyStaysLocked() throws Exception {
        ReleasedArchive archive = ReleasedArchive.unpack("0.4.0/shards", directory);
        try (ClusterProcesses cluster = cluster(directory, NAMES, archive);
                VarveClient client = cluster.client("n1")) {
            for (boolean again : new boolean[] {false, true}) {
                ShardStatus status = awaitShards(cluster.start());
                assertThat(status.jobs()).hasSize(4).extracting(ShardJob::step).containsOnly(ShardJob.DONE);
                assertThat(Objects.requireNonNull(status.balancer()).paused()).isTrue();
                NAMES.forEach(name -> awaitNoPreparedRows(cluster.node(name)));
                String asked = again ? "n3" : "n1"; // The comparison at the end covers the other replicas.
                ReleasedServers.check(cluster.node(asked), redisPort(asked), archive, again);
                writePairs(client, archive);
                if (!again) {
                    NAMES.forEach(name -> cluster.node(name).kill());
                }
            }
            ReleasedMove.finish(cluster.node("n2"), redisPort("n2"), archive);
            assertThat(client.document("POST", "/v1/cluster/compare", null, null)
                            .text())
                    .startsWith("{\"equal\":true");
        }
    }

    private static void awaitNoPreparedRows(ServerProcess node) {
        try (VarveClient client = node.client()) {
            node.await("no prepared row", PAUSE, () -> node.metric(client, "varve_prepared_rows") == 0);
        }
    }

    /** Each pair takes a write across shards again, and no write has reached only one of its counters. */
    private static void writePairs(VarveClient client, ReleasedArchive archive) throws IOException {
        for (String[] keys : archive.list("pairs", " ")) {
            WriteBatch batch =
                    new WriteBatch().increment(keys[0].getBytes(UTF_8), 0).increment(keys[1].getBytes(UTF_8), 0);
            List<Long> counters = client.write(batch).counters();
            assertThat(counters.getFirst()).as(keys[0]).isPositive().isEqualTo(counters.getLast());
        }
    }

    @Test
    void theRepositoryIsRestoredToItsNewestMomentOnThreeMachines() throws Exception {
        ReleasedArchive archive = ReleasedArchive.unpack("0.4.0/repository", directory);
        restoreAndCheck(archive, archive, Moment.LATEST, NAMES);
    }

    @Test
    void theRepositoryIsRestoredToAnEarlierMomentOnOneMachine() throws Exception {
        ReleasedArchive archive = ReleasedArchive.unpack("0.4.0/repository", directory);
        ReleasedArchive earlier = new ReleasedArchive(directory.resolve("earlier"));
        for (String moment : earlier.list("moment", " ").getFirst()) { // Its revision, and its time.
            restoreAndCheck(archive, earlier, Moment.parse(moment), List.of("n1"));
        }
    }

    /** Restores a moment that only the log archive has. The archive also has the split that makes the fourth shard. */
    private void restoreAndCheck(ReleasedArchive archive, ReleasedArchive expected, Moment moment, List<String> nodes)
            throws Exception {
        Environment environment = ReleasedArchive.aDayAfter(
                Instant.parse(expected.list("moment", " ").getFirst()[1]));
        OpenRepository repository = OpenRepository.open(
                new DirectoryRepository(environment, archive.directory().resolve("repository")),
                Objects.requireNonNull(
                        EncryptionKey.parse(archive.list("key", " ").getFirst()[0], new Random())));
        assertThat(repository.isEncrypted()).isTrue();
        Path home = directory.resolve(moment.getClass().getSimpleName());
        for (String node : nodes) {
            RestoreResult result = Objects.requireNonNull(Restore.run(
                    repository,
                    environment,
                    home.resolve(node + "/data"),
                    RestoreOptions.to(moment),
                    new NewCluster(nodes, node, "released"),
                    ProgressListener.NONE));
            assertThat(result.moment().revision())
                    .isGreaterThan(result.moment().backup().revision());
            expected.expectIncarnation(result.incarnation());
        }
        try (ClusterProcesses cluster = cluster(home, nodes, expected)) {
            String node = nodes.getLast();
            for (boolean again : new boolean[] {false, true}) {
                awaitShards(cluster.start());
                ReleasedServers.check(cluster.node(node), redisPort(node), expected, again);
                if (!again) {
                    nodes.forEach(name -> cluster.node(name).kill());
                }
            }
            ReleasedMove.finish(cluster.node(node), redisPort(node), expected);
        }
    }

    private ClusterProcesses cluster(Path home, List<String> nodes, ReleasedArchive archive) throws IOException {
        for (String node : nodes) {
            redisPorts.put(node, FreePort.find());
        }
        return ReleasedServers.cluster(home, redisPorts)
                .connectWith(ClientOptions.defaults()
                        .withRetryFor(Duration.ofSeconds(Program.PATIENCE_SECONDS))
                        .withSecret(archive.admin()));
    }

    private int redisPort(String node) {
        return Objects.requireNonNull(redisPorts.get(node));
    }

    /** Waits until no job runs and all shards are whole, and checks their keys. */
    private static ShardStatus awaitShards(ClusterProcesses cluster) {
        ServerProcess node = cluster.node("n1");
        try (VarveClient client = node.client()) {
            ShardChanges shards = new ShardChanges(client, node);
            node.await("whole shards without a job", PAUSE, () -> {
                ShardStatus status = shards.status();
                return status.jobs().stream().noneMatch(ShardJob::isRunning)
                        && status.shards().stream().allMatch(ShardStatus.Shard::isWhole);
            });
            ShardStatus status = shards.status();
            assertThat(status.shards().stream().skip(1).map(ShardStatus.Shard::start))
                    .isEqualTo(BOUNDARIES);
            assertThat(status.kept()).containsExactly(ShownKey.of("quota/"));
            assertThat(status.replicas()).isEqualTo(3);
            return status;
        }
    }
}
