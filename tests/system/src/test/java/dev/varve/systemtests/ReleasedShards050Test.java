package dev.varve.systemtests;

import static dev.varve.systemtests.ClusterProcesses.NAMES;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.backup.catalog.ClusterCatalog;
import dev.varve.backup.restore.Moment;
import dev.varve.client.ToolClient;
import dev.varve.protocol.ShardJob;
import dev.varve.protocol.ShardStatus;
import dev.varve.protocol.ShownKey;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.GoneShards;
import dev.varve.sequencer.shards.Intake;
import dev.varve.sequencer.shards.PinRow;
import dev.varve.sequencer.shards.PreparedRow;
import dev.varve.sharding.catalogue.Job;
import dev.varve.storage.io.Environment;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * The cluster with shards of version 0.5.0, which was killed during two merges and two uploads, and a repository whose
 * log archive spans a merge. {@code WriteShards050} describes both. They have all that {@link ReleasedStores050Test}
 * demands of the stores without shards.
 */
@Tag("proof")
class ReleasedShards050Test extends ReleasedShardsFixture {

    /** The boundaries between the shards 1, 2, 3 and 8. The merges remove the first and the last. */
    static final List<ShownKey> BOUNDARIES =
            Stream.of("first/2", "types/second/0/m", "~b").map(ShownKey::of).toList();

    @Test
    void theFilesHaveAPartialCopyAndAFrozenSource() throws Exception {
        ReleasedArchive.unpack("0.5.0/shards", directory);
        List<PreparedRow> frozen = new ArrayList<>();
        for (String name : NAMES) {
            List<Job> jobs = runningJobs(root(name));
            assertThat(jobs)
                    .extracting(Job::describe)
                    .containsExactly("merge the shards 1 and 2 into shard 9", "merge the shards 3 and 8 into shard 10");
            assertThat(jobs).extracting(Job::step).containsExactly(Job.Step.COPY, Job.Step.WRITE);
            Intake copy = Intake.decode(
                    ReleasedLog.read(shard(name, jobs.getFirst().shard())).row(Intake.key()));
            assertThat(copy.isOpen()).isTrue();
            assertThat(copy.copiedBytes()).isPositive();
            assertThat(copy.position().isScanned()).as("the copy is complete").isFalse();
            ReleasedLog source = ReleasedLog.read(shard(name, jobs.getLast().partner()));
            frozen.addAll(source.rows(PreparedRow.KIND, PreparedRow::decode));
        }
        assertThat(frozen).filteredOn(row -> row.retired() != null).hasSizeGreaterThanOrEqualTo(MAJORITY);
    }

    @Test
    void theFilesHaveRetiredAndGoneShardsPinsAndUploads() throws Exception {
        ReleasedArchive.unpack("0.5.0/shards", directory);
        for (String name : NAMES) {
            for (int id : List.of(4, 7)) {
                assertThat(ReleasedLog.read(shard(name, id)).row(Descriptor.key(id)))
                        .as("shard %d is retired", id)
                        .matches(row -> Descriptor.decode(row).isRetired());
            }
            ReleasedLog root = root(name);
            assertThat(GoneShards.decode(root.row(GoneShards.key())).highest()).isEqualTo(6);
            assertThat(root.rows(PinRow.KIND, (key, _) -> ShownKey.of(new String(PinRow.boundary(key), UTF_8))))
                    .isEqualTo(BOUNDARIES);
            assertThat(ReleasedLog.read(shard(name, 1)).uploads()).contains("absent");
            assertThat(ReleasedLog.read(shard(name, 2)).uploads()).contains("long/first/dense");
        }
    }

    @Test
    void bothMergesEndAndAllRetiredShardsAreDeleted() throws Exception {
        ReleasedArchive archive = ReleasedArchive.unpack("0.5.0/shards", directory);
        startAndCheck(archive, BOUNDARIES.subList(1, 2), 10, (admin, node) -> {
            ShardChanges shards = new ShardChanges(admin, node);
            assertThat(shards.status().shards())
                    .extracting(ShardStatus.Shard::id)
                    .containsExactly(9, 10);
            assertThat(shards.status().shards().getLast().pinned()).isTrue();
            ToolClient.of(admin).change("POST", "/v1/shards/balancer?rest=1");
            node.await(
                    "no retired shard", PAUSE, () -> shards.status().retired().isEmpty());
        });
    }

    @Test
    void theRepositoryIsRestoredToATimeBeforeTheMerge() throws Exception {
        ReleasedArchive archive = ReleasedArchive.unpack("0.5.0/repository", directory);
        ReleasedArchive before = new ReleasedArchive(directory.resolve("earlier"));
        restoreAndCheck(
                archive, before, Moment.parse(before.list("moment", " ").getFirst()[1]), List.of("n1"), BOUNDARIES);
    }

    /** The restored target must not show the keys that it has copied. */
    @Test
    void theRepositoryIsRestoredToARevisionInsideTheMerge() throws Exception {
        ReleasedArchive archive = ReleasedArchive.unpack("0.5.0/repository", directory);
        ReleasedArchive inside = new ReleasedArchive(directory.resolve("inside"));
        assertThat(Files.readAllLines(inside.directory().resolve("job")))
                .map(ShardJob::parse)
                .as("the merge just before and after the moment")
                .hasSize(2)
                .allMatch(job -> job.step().equals("copy") && job.doneBytes() > 0);
        restoreAndCheck(
                archive, inside, Moment.parse(inside.list("moment", " ").getFirst()[0]), List.of("n1"), BOUNDARIES);
    }

    @Test
    void theRepositoryIsRestoredAfterTheMergeOnThreeMachines() throws Exception {
        ReleasedArchive archive = ReleasedArchive.unpack("0.5.0/repository", directory);
        assertThat(ClusterCatalog.read(repository(archive, Environment.system()))
                        .starts())
                .as("the only backup, which also serves the moment before the merge")
                .hasSize(1);
        restoreAndCheck(archive, archive, Moment.LATEST, NAMES, BOUNDARIES.subList(1, 3));
    }
}
