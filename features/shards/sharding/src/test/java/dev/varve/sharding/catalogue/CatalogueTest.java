package dev.varve.sharding.catalogue;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.GoneShards;
import dev.varve.sequencer.shards.Merge;
import dev.varve.sequencer.shards.MergePlan;
import dev.varve.sequencer.shards.RestoredRow;
import dev.varve.storage.StoreException;
import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.FrameEncoder;
import java.io.IOException;
import java.time.Duration;
import java.util.HexFormat;
import java.util.List;
import org.junit.jupiter.api.Test;

class CatalogueTest {

    private static Job split(long number) {
        return new Job(
                number,
                7,
                Job.Kind.SPLIT,
                Job.Step.LINK,
                1,
                2,
                new byte[] {'k'},
                List.of("a"),
                null,
                "b",
                "u",
                3,
                0,
                "");
    }

    private static final List<String> MEMBERS = List.of("a:1");
    private static final Descriptor ROOT = Descriptor.UNSHARDED.split(null, 1, MEMBERS);
    private static final Descriptor LOWER =
            ROOT.first(ROOT.children().getFirst()).split(new byte[] {'k'}, 2, MEMBERS);
    private static final Descriptor UPPER = LOWER.first(LOWER.children().getFirst());

    private static Job merge() {
        return new Job(
                4,
                0,
                Job.Kind.MERGE,
                Job.Step.COPY,
                1,
                3,
                new byte[] {'k'},
                List.of("a"),
                null,
                null,
                "",
                3,
                0,
                "",
                "merge",
                "both are small",
                new MergePlan(4, 3, LOWER.version(), UPPER, 0));
    }

    private static String row(Catalogue.Change change) {
        return HexFormat.of().formatHex(CatalogueRows.key(change)) + " "
                + HexFormat.of().formatHex(CatalogueRows.value(change));
    }

    @Test
    void theRowsHaveTheirDocumentedBytes() {
        assertThat(row(new Catalogue.Replicas(3))).isEqualTo("0c 0103000000");
        assertThat(row(new Catalogue.Kept(new byte[] {'p'}, true))).isEqualTo("0e70 01");
        assertThat(row(new Catalogue.Kept(new byte[] {'p'}, false))).isEqualTo("0e70 ");
        assertThat(row(Catalogue.Balancing.DEFAULT))
                .isEqualTo("0c01 0100" + "0000000004000000" + "c027090000000000" + "c027090000000000");
        assertThat(row(new Catalogue.Drained("a", true))).isEqualTo("0c0261 01");
        assertThat(row(new Catalogue.Drained("a", false))).isEqualTo("0c0261 ");
        assertThat(row(new Catalogue.Forgotten(5))).isEqualTo("0f0000000000000005 ");
        assertThat(row(new Catalogue.Unlisted(2))).isEqualTo("0d00000002 ");
        assertThat(row(new Catalogue.Pinned(new byte[] {'p'}, true))).isEqualTo("2570 01");
        assertThat(row(new Catalogue.Pinned(new byte[] {'p'}, false))).isEqualTo("2570 ");
        assertThat(row(new Catalogue.Gone(GoneShards.NONE.with(List.of(7, 1, 3, 2, 2)))))
                .isEqualTo("0c03 01" + "02000000" + "01000000" + "03000000" + "07000000" + "07000000");
        assertThat(row(split(5)))
                .isEqualTo("0f0000000000000005 01" + "0500000000000000" + "0700000000000000" + "050053504c4954"
                        + "04004c494e4b" + "01000000" + "02000000" + "01010000006b" + "01000000010061" + "00"
                        + "01010062" + "010075" + "0300000000000000" + "0000000000000000" + "0000" + "0000");
    }

    @Test
    void rowsAreReadAsTheyWereWritten() {
        Descriptor root = Descriptor.UNSHARDED.split(null, 1, List.of("a:1"));
        for (Catalogue.Change change : List.of(
                new Catalogue.Replicas(5),
                new Catalogue.Balancing(true, 7, Duration.ofSeconds(1), Duration.ofDays(2)),
                new Catalogue.Drained("n-1", true),
                new Catalogue.Listed(root.first(root.children().getFirst()), List.of("a:1", "b:2")),
                new Catalogue.Kept(new byte[] {0, -1}, true),
                new Catalogue.Pinned(new byte[] {0, -1}, true),
                new Catalogue.Gone(GoneShards.NONE.with(List.of(9, 4, 5))),
                merge(),
                split(1).cancelled(9, "why"))) {
            assertThat(CatalogueRows.decode(CatalogueRows.key(change), CatalogueRows.value(change)))
                    .usingRecursiveComparison()
                    .isEqualTo(change);
        }
        assertThatThrownBy(() -> CatalogueRows.decode(new byte[] {15}, new byte[] {1, 2}))
                .isInstanceOf(StoreException.class)
                .hasMessageContaining("a row of the catalogue is invalid");
    }

    /** A change of users does not wait for a planned shard. */
    @Test
    void theChildOfASplitThatIsBeingCancelledMayExist() {
        Job flushing = split(1).at(Job.Step.FLUSH);
        assertThat(Catalogue.EMPTY.with(List.of(flushing)).isPlanned(2)).isTrue();
        assertThat(Catalogue.EMPTY.with(List.of(flushing)).isPlanned(1)).isFalse();
        assertThat(Catalogue.EMPTY.with(List.of(flushing.at(Job.Step.WRITE))).isPlanned(2))
                .isFalse();
        assertThat(Catalogue.EMPTY.with(List.of(flushing.cancelling("why"))).isPlanned(2))
                .isFalse();
    }

    @Test
    void theParentIsAskedAboutItsChildUntilTheJobHasSeenTheSplit() {
        Job writing = split(1).at(Job.Step.WRITE);
        for (Job job : List.of(writing, writing.at(Job.Step.FLUSH).cancelling("why"))) {
            assertThat(Catalogue.EMPTY.with(List.of(job)).splittingParent(2)).isEqualTo(1);
            assertThat(Catalogue.EMPTY.with(List.of(job)).splittingParent(1)).isZero();
        }
        assertThat(Catalogue.EMPTY.with(List.of(writing.linking())).splittingParent(2))
                .isZero();
    }

    @Test
    void theJobsThatEndedFirstAreForgottenButNoNumberIsUsedAgain() {
        Catalogue catalogue = Catalogue.EMPTY.with(List.of(split(1)));
        for (long number = 100; number > 1; number--) {
            catalogue = catalogue.with(
                    catalogue.forgettingOldJobs(List.of(split(number).done(1000 - number))));
        }
        assertThat(catalogue.jobs()).hasSize(Catalogue.ENDED_JOBS_MAX + 2);
        assertThat(catalogue.job(1)).as("it runs").isNotNull();
        assertThat(catalogue.job(2)).as("it has ended last").isNotNull();
        assertThat(catalogue.nextJobNumber()).isEqualTo(101);
        assertThat(catalogue.nextShardId()).isEqualTo(3);
    }

    @Test
    void eachEpochOfTheRootHasItsOwnIds() {
        assertThat(newIds(0, 3)).containsExactly(4, 104);
        assertThat(newIds(1, 3)).containsExactly(1000, 1100);
        assertThat(newIds(1, 1000)).containsExactly(1001, 1101);
        assertThat(newIds(2, 3)).as("above those that epoch 1 may have used").containsExactly(2000, 2100);
        assertThat(newIds(0, 999)).containsExactly(10_000, 10_100);
    }

    /** Returns the ids for a split, and for a successor. */
    private static List<Integer> newIds(int rootEpoch, int highest) {
        Catalogue catalogue = Catalogue.empty(rootEpoch).with(Catalogue.EMPTY.markingGone(List.of(highest)));
        return List.of(catalogue.newShardId(0), catalogue.newShardId(100));
    }

    @Test
    void aMergeOccupiesThreeIds() {
        Catalogue catalogue = Catalogue.EMPTY.with(List.of(merge()));
        assertThat(List.of(1, 2, 3)).allMatch(shard -> catalogue.jobOf(shard) != null);
        assertThat(catalogue.nodes(3)).containsExactly("a");
        assertThat(catalogue.isPlanned(3)).isTrue();
        Catalogue writing = catalogue.with(List.of(merge().at(Job.Step.WRITE)));
        assertThat(writing.isPlanned(3)).isFalse();
        assertThat(writing.splittingParent(3)).isEqualTo(1);
    }

    @Test
    void retiredShardsCountAsReplicasUntilTheyAreGoneAndNoIdIsUsedAgain() {
        Merge merge = LOWER.mergeWith(UPPER, 3);
        Catalogue catalogue = Catalogue.EMPTY.with(List.of(
                new Catalogue.Listed(LOWER.retiredAsTarget(merge, MEMBERS), MEMBERS),
                new Catalogue.Listed(UPPER.retiredAsSource(merge.at(9)), MEMBERS),
                new Catalogue.Listed(merge.first(), MEMBERS)));
        assertThat(catalogue.listed()).map(Catalogue.Listed::id).containsExactly(3);
        assertThat(catalogue.retired()).map(Catalogue.Listed::id).containsExactly(1, 2);
        assertThat(catalogue.replicasOn("a")).isEqualTo(3);

        catalogue = catalogue.with(catalogue.markingGone(List.of(2, 4)));
        assertThat(catalogue.shards()).as("shard 1 still names its child").containsExactly(1, 3);
        assertThat(catalogue.gone()).hasToString("[2, 4]");
        assertThat(catalogue.nextShardId()).isEqualTo(5);
    }

    /** A restore reads and writes these rows without this module. */
    @Test
    void theRowOfARestoreIsAListedShardThatIsAwaited() throws IOException {
        Descriptor root = Descriptor.UNSHARDED.split(null, 1, List.of("a:1"));
        Descriptor shard = root.first(root.children().getFirst());
        FrameCursor frame = FrameCursor.plain(
                RestoredRow.addTo(new FrameEncoder(0), shard, "b").payload());
        assertThat(frame.next()).isTrue();
        Catalogue.Listed awaited = new Catalogue.Listed(shard, List.of("b:0"));

        assertThat(frame.key()).isEqualTo(CatalogueRows.key(awaited));
        assertThat(CatalogueRows.decode(frame.key(), frame.value())).isEqualTo(awaited);
        assertThat(RestoredRow.descriptorIn(CatalogueRows.value(awaited))).isEqualTo(shard);
        assertThat(RestoredRow.isAwaited(awaited.voters())).isTrue();
        assertThat(RestoredRow.isAwaited(List.of("b:10"))).isFalse();
    }
}
