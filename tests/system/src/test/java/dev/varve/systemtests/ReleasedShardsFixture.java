package dev.varve.systemtests;

import static dev.varve.systemtests.ClusterProcesses.NAMES;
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
import dev.varve.client.VarveClient;
import dev.varve.protocol.ShardJob;
import dev.varve.protocol.ShardStatus;
import dev.varve.protocol.ShownKey;
import dev.varve.replication.messages.BodyReader;
import dev.varve.sharding.catalogue.CatalogueRows;
import dev.varve.sharding.catalogue.Job;
import dev.varve.storage.io.Environment;
import dev.varve.testkit.network.FreePort;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Reads, starts and restores the clusters with shards of released versions. Each cluster is started twice. */
@Timeout(300)
abstract class ReleasedShardsFixture {

    static final int MAJORITY = 2;
    static final Duration PAUSE = Duration.ofMillis(100);
    private static final byte JOB_ROW = 15;

    @TempDir
    Path directory;

    private final Map<String, Integer> redisPorts = new HashMap<>();

    /** What a version demands after each start, besides its contents. */
    interface FurtherCheck {
        void run(VarveClient admin, ServerProcess node) throws IOException;
    }

    ReleasedLog root(String node) throws IOException {
        return ReleasedLog.read(directory.resolve(node + "/data"));
    }

    Path shard(String node, int id) {
        return directory.resolve(node + "/data/shards/" + id);
    }

    static List<Job> runningJobs(ReleasedLog root) {
        return root.rows(JOB_ROW, (_, value) -> job(value)).stream()
                .filter(Job::isRunning)
                .toList();
    }

    private static Job job(byte[] value) {
        return CatalogueRows.readJob(new BodyReader(Arrays.copyOfRange(value, 1, value.length)));
    }

    /**
     * Starts the killed nodes. All jobs must succeed, and no key may stay locked.
     *
     * @param boundaries the first keys of the shards after the first, once the jobs have ended
     */
    void startAndCheck(ReleasedArchive archive, List<ShownKey> boundaries, int jobs, FurtherCheck further)
            throws Exception {
        try (ClusterProcesses cluster = cluster(directory, NAMES, archive);
                VarveClient client = cluster.client("n1")) {
            for (boolean again : new boolean[] {false, true}) {
                ShardStatus status = awaitShards(cluster.start(), boundaries);
                assertThat(status.jobs())
                        .hasSize(jobs)
                        .extracting(ShardJob::step)
                        .containsOnly(ShardJob.DONE);
                assertThat(Objects.requireNonNull(status.balancer()).paused()).isTrue();
                NAMES.forEach(name -> awaitNoPreparedRows(cluster.node(name)));
                String asked = again ? "n3" : "n1"; // The comparison at the end covers the other replicas.
                ReleasedServers.check(cluster.node(asked), redisPort(asked), archive, again);
                NewestFormats.awaitHighestLevel(directory, status);
                further.run(client, cluster.node("n1"));
                if (!again) {
                    NAMES.forEach(name -> cluster.node(name).kill());
                }
            }
            if (archive.hasAdditions()) {
                ReleasedMove.finish(cluster.node("n2"), redisPort("n2"), archive);
            }
            ReleasedServers.checkReplicas(cluster);
        }
    }

    private static void awaitNoPreparedRows(ServerProcess node) {
        try (VarveClient client = node.client()) {
            node.await("no prepared row", PAUSE, () -> node.metric(client, "varve_prepared_rows") == 0);
        }
    }

    /** Restores a moment that only the log archive has. */
    void restoreAndCheck(
            ReleasedArchive archive,
            ReleasedArchive expected,
            Moment moment,
            List<String> nodes,
            List<ShownKey> boundaries)
            throws Exception {
        Environment environment = ReleasedArchive.aDayAfter(
                Instant.parse(expected.list("moment", " ").getFirst()[1]));
        OpenRepository repository = repository(archive, environment);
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
                ShardStatus status = awaitShards(cluster.start(), boundaries);
                ReleasedServers.check(cluster.node(node), redisPort(node), expected, again);
                NewestFormats.awaitHighestLevel(home, status);
                if (!again) {
                    nodes.forEach(name -> cluster.node(name).kill());
                }
            }
            ReleasedMove.finish(cluster.node(node), redisPort(node), expected);
            ReleasedServers.checkReplicas(cluster);
        }
    }

    static OpenRepository repository(ReleasedArchive archive, Environment environment) throws IOException {
        return OpenRepository.open(
                new DirectoryRepository(environment, archive.directory().resolve("repository")),
                Objects.requireNonNull(
                        EncryptionKey.parse(archive.list("key", " ").getFirst()[0], new Random())));
    }

    private ClusterProcesses cluster(Path home, List<String> nodes, ReleasedArchive archive) throws IOException {
        for (String node : nodes) {
            redisPorts.put(node, FreePort.find());
        }
        return ReleasedServers.cluster(home, redisPorts).connectWith(archive.clientOptions());
    }

    private int redisPort(String node) {
        return Objects.requireNonNull(redisPorts.get(node));
    }

    /** Waits until no job runs and all shards are whole, and checks their keys. */
    private static ShardStatus awaitShards(ClusterProcesses cluster, List<ShownKey> boundaries) {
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
                    .isEqualTo(boundaries);
            assertThat(status.kept()).containsExactly(ShownKey.of("quota/"));
            assertThat(status.replicas()).isEqualTo(3);
            return status;
        }
    }
}
