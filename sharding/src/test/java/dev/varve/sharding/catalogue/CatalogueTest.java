package dev.varve.sharding.catalogue;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.commands.shards.Descriptor;
import dev.varve.commands.shards.RestoredRow;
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
