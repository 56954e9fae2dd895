package dev.varve.replication.members;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.within;

import dev.varve.storage.CollectionChanges;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.engine.NodeResources;
import dev.varve.storage.format.SpaceClaim;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.Ticker;
import dev.varve.testkit.SimulatedFileSystem;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Node a leads; b and c follow. */
class LogSpaceTest {

    private static final int MIB = 1 << 20;
    private static final WriteBatch PUT = new WriteBatch().put("k".getBytes(UTF_8), new byte[1]);
    private static final WriteBatch DELETE = new WriteBatch().delete("k".getBytes(UTF_8));

    private final Store store = Store.open(
            Path.of("/data"),
            StoreOptions.defaults().withSegmentBytes(MIB),
            new Environment(new SimulatedFileSystem(), Ticker.system(), InstantSource.system(), new Random(1)));

    private final Map<String, Long> rooms = new TreeMap<>();
    private final LogSpace space =
            new LogSpace(store, behind -> new LogSpace.Found(rooms.getOrDefault("a", 0L), rooms, 2));

    @AfterEach
    void close() {
        store.close();
    }

    private void look(long a, long b, long c) {
        rooms.clear();
        rooms.putAll(Map.of("a", a * MIB, "b", b * MIB, "c", c * MIB));
        space.look();
    }

    private void assertRefused(int mib, String full) {
        assertThatThrownBy(() -> space.admit(PUT, mib * MIB))
                .isInstanceOfSatisfying(
                        StoreException.class,
                        refusal -> assertThat(refusal.kind()).isEqualTo(StoreException.Kind.DISK_FULL))
                .hasMessageContaining("(" + full + ")");
        assertThatCode(() -> space.admit(DELETE, 100)).doesNotThrowAnyException();
        space.ended(100);
    }

    @Test
    void aNodeWithTooManyFilesForItsHeapHasRoomOnlyForDeletes() {
        Environment tiny =
                new Environment(new SimulatedFileSystem(), Ticker.system(), InstantSource.system(), new Random(1), 600);
        try (Store large = Store.open(Path.of("/data"), store.options(), tiny)) {
            LogSpace ofLarge = new LogSpace(large, _ -> new LogSpace.Found(0, rooms, 2));

            assertThat(LogSpace.reportedRoom(store)).isGreaterThan(LogSpace.FULL_BYTES);
            assertThat(LogSpace.reportedRoom(large)).isEqualTo(LogSpace.RESERVE_BYTES);
            assertThatThrownBy(() -> ofLarge.reserve(SpaceClaim.DATA, 100))
                    .hasMessageContaining("too large for its memory");
            assertThatCode(() -> ofLarge.reserve(SpaceClaim.DELETES, 100)).doesNotThrowAnyException();
        }
    }

    @Test
    void theStoresOfADiskShareTheSpaceForKeptLog() {
        SimulatedFileSystem files = new SimulatedFileSystem();
        files.setCapacityBytes(1024L * MIB);
        Environment disk = new Environment(files, Ticker.system(), InstantSource.system(), new Random(1));
        Path root = Path.of("/shared");
        NodeResources node = Store.resources(root, store.options(), disk);

        try (Store first = Store.open(root, store.options(), disk, node);
                Store second = Store.open(root.resolve("shard"), store.options(), disk, node)) {
            LogSpace.Rooms none = _ -> new LogSpace.Found(0, rooms, 2);
            long ofFirst = new LogSpace(first, none).spareBytes();
            long ofSecond = new LogSpace(second, none).spareBytes();

            assertThat(Math.min(ofFirst, ofSecond)).isGreaterThan(400L * MIB);
            assertThat(ofFirst + ofSecond).isLessThanOrEqualTo(1024L * MIB);
        }
    }

    @Test
    void aPutIsTakenWhileAMajorityKeepsTheReserve() {
        look(1000, 20, 0);
        assertThat(space.full(true)).isEmpty();
        space.admit(PUT, 4 * MIB);
        space.admit(PUT, 8 * MIB);
        assertRefused(1, "b, c");
        look(1000, 9, 0);
        assertThat(space.full(true)).containsExactly("b", "c");
    }

    @Test
    void aWriteThatRemovesMembersMayUseHalfOfTheReserveAndRowsAndMessagesNone() {
        look(1000, 8, 0);
        WriteBatch row = new WriteBatch();
        CollectionChanges.of(row).putRow(new byte[1], new byte[1]);
        WriteBatch message = new WriteBatch();
        CollectionChanges.of(message).publish(new byte[1], new byte[1], false);
        WriteBatch pop = new WriteBatch();
        CollectionChanges.of(pop).putHead(new byte[1], new byte[1], 0);
        CollectionChanges.of(pop).markShrinking();

        assertThatThrownBy(() -> space.admit(row, 100)).hasMessageContaining("full");
        assertThatThrownBy(() -> space.admit(message, 100)).hasMessageContaining("full");
        space.admit(pop, 4 * MIB);
        assertThatThrownBy(() -> space.admit(pop, 100)).hasMessageContaining("full");
        space.admit(DELETE, 100);
    }

    @Test
    void reservedSpaceCountsUntilItIsReleased() {
        look(1000, 20, 0);
        space.reserve(SpaceClaim.DATA, 12 * MIB);
        look(1000, 20, 0);
        assertRefused(1, "b, c");
        assertThatThrownBy(() -> space.reserve(SpaceClaim.DATA, MIB)).hasMessageContaining("full");
        space.reserve(SpaceClaim.DELETES, 100 * MIB);

        space.release(112 * MIB);
        look(1000, 20, 0);

        space.admit(PUT, 12 * MIB);
    }

    @Test
    void theSmallReserveOfAShardIsReportedAsAWholeOne() {
        SimulatedFileSystem files = new SimulatedFileSystem();
        files.setCapacityBytes(16 * MIB);
        Environment small = new Environment(files, Ticker.system(), InstantSource.system(), new Random(1));
        Path root = Path.of("/small");
        StoreOptions options = StoreOptions.defaults();
        NodeResources node = Store.resources(root, options, small);
        assertThat(LogSpace.reportedRoom(store)).isCloseTo(store.logRoom(), within(4L * MIB));

        try (Store _ = Store.open(root, options, small, node);
                Store shard = Store.open(root.resolve("shards/1"), options, small, node)) {
            assertThat(shard.logRoom()).isLessThan(LogSpace.RESERVE_BYTES);
            assertThat(LogSpace.reportedRoom(shard)).isGreaterThan(LogSpace.RESERVE_BYTES + 4 * MIB);

            files.setCapacityBytes(0);
            long whenFull = LogSpace.reportedRoom(shard);
            files.setCapacityBytes(16 * MIB);
            assertThat(whenFull).isLessThan(LogSpace.RESERVE_BYTES + MIB);
        }
    }

    @Test
    void aFullLeaderRefusesPutsThoughTheOthersHaveSpace() {
        look(8, 1000, 1000);
        assertRefused(1, "a");
        assertThat(space.full(true)).as("what the leader reports").containsExactly("a");
        assertThat(space.full(false))
                .as("what it reports when another one leads")
                .isEmpty();

        look(1000, 1000, 1000);
        assertThat(space.full(true)).isEmpty();
        assertThatCode(() -> space.admit(PUT, MIB)).doesNotThrowAnyException();
    }

    @Test
    void whatIsOnItsWayCountsUntilItIsInTheLog() {
        look(1000, 20, 0);
        space.admit(PUT, 10 * MIB);
        look(1000, 20, 0);
        assertRefused(3, "b, c");
        space.ended(10 * MIB);
        look(1000, 10, 0);
        space.admit(PUT, 2 * MIB);
        assertRefused(1, "b, c");
    }

    @Test
    void aNewLeaderCountsWhatTheFormerOneWroteSinceTheLastLook() {
        look(1000, 20, 0);
        for (int i = 0; i < 8; i++) {
            store.put(new byte[] {(byte) i}, new byte[MIB / 2]);
        }
        space.started();
        space.admit(PUT, 7 * MIB);
        assertRefused(2, "b, c");
    }

    @Test
    void putsGoOnWhenThereIsSpaceAgain() {
        look(1000, 8, 8);
        assertRefused(1, "b, c");
        look(1000, 8, 1000);
        assertThatCode(() -> space.admit(PUT, 100 * MIB)).doesNotThrowAnyException();
    }

    @Test
    void nodesThatAreAwayTakeNothingFromThoseThatAreThere() {
        rooms.putAll(Map.of("a", 1000L * MIB, "b", 8L * MIB));
        space.look();
        assertRefused(1, "b");

        rooms.remove("b");
        space.look();
        assertThatCode(() -> space.admit(PUT, MIB))
                .as("Raft waits for a majority, however much space there is")
                .doesNotThrowAnyException();
    }
}
