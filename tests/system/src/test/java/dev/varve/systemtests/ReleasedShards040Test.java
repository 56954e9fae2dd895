package dev.varve.systemtests;

import static dev.varve.systemtests.ClusterProcesses.NAMES;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.backup.restore.Moment;
import dev.varve.client.VarveClient;
import dev.varve.client.WriteBatch;
import dev.varve.protocol.ShownKey;
import dev.varve.sequencer.shards.AttemptId;
import dev.varve.sequencer.shards.DecisionRow;
import dev.varve.sequencer.shards.PreparedRow;
import dev.varve.sharding.catalogue.Job;
import dev.varve.storage.format.FrameKind;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * The cluster with shards of version 0.4.0, which was killed during a split and with prepared rows, and the encrypted
 * repository of such a cluster. {@code WriteShards040} describes both. They have all that {@link ReleasedStores040Test}
 * demands of the stores without shards, and the tests pass on any date for the same reasons.
 */
@Tag("proof")
class ReleasedShards040Test extends ReleasedShardsFixture {

    private static final String DESCRIPTOR_OF_THE_CHILD = "0900000004";

    /** The first keys of the shards after the first, after the last split. No backup has that split. */
    private static final List<ShownKey> BOUNDARIES =
            List.of(ShownKey.of("first/2"), ShownKey.of("second/2"), ShownKey.of("types/second/0/m"));

    @Test
    void theFilesHaveAnUnfinishedSplit() throws Exception {
        ReleasedArchive.unpack("0.4.0/shards", directory);
        assertThat(NAMES)
                .as("a linked child")
                .anyMatch(name -> shard(name, 4).toFile().exists());
        List<String> withSplit = new ArrayList<>();
        for (String name : NAMES) {
            assertThat(runningJobs(root(name))).as(name).singleElement().satisfies(job -> {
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

    @Test
    void theSplitEndsAndNoKeyStaysLocked() throws Exception {
        ReleasedArchive archive = ReleasedArchive.unpack("0.4.0/shards", directory);
        startAndCheck(archive, BOUNDARIES, 4, (client, _) -> writePairs(client, archive));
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
        restoreAndCheck(archive, archive, Moment.LATEST, NAMES, BOUNDARIES);
    }

    @Test
    void theRepositoryIsRestoredToAnEarlierMomentOnOneMachine() throws Exception {
        ReleasedArchive archive = ReleasedArchive.unpack("0.4.0/repository", directory);
        ReleasedArchive earlier = new ReleasedArchive(directory.resolve("earlier"));
        for (String moment : earlier.list("moment", " ").getFirst()) { // Its revision, and its time.
            restoreAndCheck(archive, earlier, Moment.parse(moment), List.of("n1"), BOUNDARIES);
        }
    }
}
