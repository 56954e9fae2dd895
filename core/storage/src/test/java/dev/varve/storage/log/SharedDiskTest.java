package dev.varve.storage.log;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.log.SharedDisk.Division;
import dev.varve.storage.log.SharedDisk.Seat;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class SharedDiskTest {

    private static final long MIB = 1 << 20;
    private static final int SEGMENT_BYTES = 64 << 20;
    private static final long TOTAL_BYTES = 100_000 * MIB;

    /** For tables, for the deletes of four stores, and for the root. */
    private static final long RESERVED_BYTES = (32 + 4 * 8 + 32) * MIB;

    private final SharedDisk disk = new SharedDisk();
    private final Seat root = disk.join(true);
    private final List<Seat> shards =
            Stream.generate(() -> disk.join(false)).limit(3).toList();
    private final Seat shard = shards.getFirst();

    SharedDiskTest() {
        root.stores(0);
        shards.forEach(each -> each.stores(10_000 * MIB));
    }

    private static Division divide(Seat seat, long freeBytes) {
        return seat.divide(freeBytes, TOTAL_BYTES, SEGMENT_BYTES);
    }

    @Test
    void aStoreMayTakeAllThatIsCommonAndPromisesAnEqualPart() {
        Division division = divide(shard, RESERVED_BYTES + 400 * MIB);

        assertThat(division.roomBytes()).isEqualTo(408 * MIB);
        assertThat(division.partBytes()).isEqualTo(108 * MIB);
        assertThat(divide(root, RESERVED_BYTES + 400 * MIB).partBytes()).isEqualTo(140 * MIB);
    }

    @Test
    void theNodeKeepsSpaceToCollectTheLargestSegmentOfAnyStore() {
        shards.getLast().collects(200 * MIB);
        root.collects(100 * MIB);

        assertThat(divide(shard, RESERVED_BYTES + 400 * MIB).workBytes()).isEqualTo(100 * MIB);
    }

    @Test
    void aReserveThatIsAllocatedIsNotClaimedAgain() {
        shard.watch(() -> 0, () -> 6 * MIB);

        assertThat(divide(shard, RESERVED_BYTES).ownBytes()).isEqualTo(2 * MIB);
        assertThat(disk.commonBytes(RESERVED_BYTES, TOTAL_BYTES, SEGMENT_BYTES)).isEqualTo(6 * MIB);
    }

    @Test
    void aStoreThatGoesOnDeletingUsesUpOnlyItsOwnReserve() {
        long free = RESERVED_BYTES;
        long taken = 0;
        for (int i = 0; i < 100; i++) {
            long segment = Math.min(MIB, divide(shard, free).roomBytes());
            free -= segment;
            taken += segment;
            shard.stores(10_000 * MIB + taken);
        }

        assertThat(taken).isEqualTo(8 * MIB);
        assertThat(divide(shards.getLast(), free).roomBytes()).isEqualTo(8 * MIB);
        assertThat(divide(root, free).roomBytes()).isEqualTo(40 * MIB);
        assertThat(divide(shard, free + 100 * MIB).ownBytes()).isEqualTo(8 * MIB);
    }

    @Test
    void claimsAreCutInProportionIfAnotherProgramFillsTheDisk() {
        assertThat(divide(shard, 64 * MIB).roomBytes()).isEqualTo(4 * MIB);
        assertThat(divide(root, 64 * MIB).roomBytes()).isEqualTo(20 * MIB);
    }

    @Test
    void theRootKeepsItsReserveWhileItIsReplaced() {
        root.leave();

        assertThat(divide(shard, RESERVED_BYTES).commonBytes()).isZero();
    }

    @Test
    void theOpenSegmentsOfAllStoresTakeLittleOfASmallDisk() {
        assertThat(shard.divide(500 * MIB, 1024 * MIB, SEGMENT_BYTES).largestBytes())
                .isEqualTo(4 * MIB);
        assertThat(divide(shard, 50_000 * MIB).largestBytes()).isEqualTo(SEGMENT_BYTES);
    }

    @Test
    void linkedFilesDoNotMakeTheDiskLookLarger() {
        shards.forEach(each -> each.stores(100 * MIB));

        Division division = shard.divide(28 * MIB, 128 * MIB, SEGMENT_BYTES);

        assertThat(division.workBytes()).isEqualTo(8 * MIB);
        assertThat(division.deleteBytes()).isEqualTo(2 * MIB);
    }
}
