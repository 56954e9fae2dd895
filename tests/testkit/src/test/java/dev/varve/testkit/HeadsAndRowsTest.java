package dev.varve.testkit;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.storage.Changes;
import dev.varve.storage.CollectionChanges;
import dev.varve.storage.Cursor;
import dev.varve.storage.Durability;
import dev.varve.storage.Event;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Order;
import dev.varve.storage.Snapshot;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreException.Kind;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.StoredCursor;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.RowKeys;
import dev.varve.storage.index.TableInfo;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Consumer;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** What heads, rows and messages mean for programs, formats, figures, cursors and a full disk. */
@Timeout(120)
class HeadsAndRowsTest {

    private static final StoreOptions OPTIONS = StoreOptions.defaults().withCacheBytes(64 << 10);
    private static final byte[] KEY = "jobs".getBytes(US_ASCII);
    private static final byte[] VALUE = {1, 2, 3};

    private final SimulatedEnvironment machine = SimulatedEnvironment.create(1);

    private Store open(StoreOptions options) {
        return Store.open(CheckedStore.DIRECTORY, options, machine.environment());
    }

    private static long write(Store store, Consumer<CollectionChanges> changes) {
        WriteBatch batch = new WriteBatch();
        changes.accept(CollectionChanges.of(batch));
        return store.write(batch, Durability.ACCEPTED);
    }

    private static byte[] row(byte[] key, int number) {
        byte[] prefix = RowKeys.prefix(key);
        return ByteBuffer.allocate(prefix.length + 4).put(prefix).putInt(number).array();
    }

    private static boolean has(Store store, byte[] row) {
        return store.reader().newest().row(row, -1, false) != null;
    }

    @Test
    void aProgramNeverGetsAHeadAsAValue() {
        try (Store store = open(OPTIONS)) {
            long revision = write(store, changes -> {
                changes.putHead(KEY, VALUE, 0);
                changes.putRow(row(KEY, 1), VALUE);
                changes.publish(KEY, VALUE, false);
            });
            assertThat(store.keyRevision(KEY)).isEqualTo(revision);
            try (Snapshot snapshot = store.snapshot();
                    Cursor entries = store.range(KeyRange.all());
                    Cursor keys = snapshot.keys(KeyRange.all(), Order.DESCENDING);
                    Changes changes = store.changes(0)) {
                assertThat(entries.next() && keys.next()).isTrue();
                assertThat(entries.isString() || keys.isString()).isFalse();
                List<ThrowingCallable> reads = List.of(
                        entries::value,
                        keys::value,
                        () -> store.get(KEY),
                        () -> store.find(KEY),
                        () -> store.lookup(KEY),
                        () -> store.valueLength(KEY),
                        () -> snapshot.get(KEY));
                reads.forEach(read -> assertThatThrownBy(read)
                        .isInstanceOfSatisfying(
                                StoreException.class,
                                e -> assertThat(e.isWrongType()).isTrue()));
                assertThat(changes.next()).isTrue();
                assertThat(changes.changes()).isEmpty();
                assertThat(changes.collections()).hasSize(1);
                assertThat(changes.events()).singleElement().isInstanceOf(Event.Head.class);
            }
            store.put(KEY, VALUE);
            assertThat(store.get(KEY)).isEqualTo(VALUE);
        }
    }

    @Test
    void eachNewKindOfFrameRaisesTheLevel() {
        List<Consumer<CollectionChanges>> writes = List.of(
                changes -> changes.putHead(KEY, VALUE, 0),
                changes -> changes.putRow(row(KEY, 1), VALUE),
                changes -> changes.publish(KEY, VALUE, true));
        for (Consumer<CollectionChanges> changes : writes) {
            try (Store store = Store.open(
                    CheckedStore.DIRECTORY,
                    OPTIONS,
                    SimulatedEnvironment.create(1).environment())) {
                store.deleteRange(KeyRange.all());
                assertThat(store.state().clusterLevel()).isZero();
                write(store, changes);
                assertThat(store.state().clusterLevel()).isEqualTo(ClusterLevel.REDIS);
            }
        }
    }

    @Test
    void onlyTablesWithHeadsHaveVersionFour() throws IOException {
        try (Store store = open(OPTIONS)) {
            store.put(KEY, VALUE);
            store.flush();
            store.write(new WriteBatch().put(KEY, VALUE, 1), Durability.ACCEPTED);
            store.flush();
            write(store, changes -> changes.putHead(KEY, VALUE, 1));
            store.flush();
        }
        SimulatedDisk disk = machine.files().disk();
        List<Integer> versions = new ArrayList<>();
        for (Path path : disk.paths()) {
            if (path.toString().endsWith(".table")) {
                versions.add((int) disk.bytes(path)[14]);
            }
        }
        assertThat(versions).containsExactlyInAnyOrder(2, 3, 4);
    }

    @Test
    void rowsAreNotCountedAsKeys() {
        try (Store store = open(OPTIONS)) {
            write(store, changes -> {
                changes.putHead(KEY, VALUE, 0);
                changes.putRow(row(KEY, 1), VALUE);
                changes.putRow(row(KEY, 2), VALUE);
            });
            assertThat(store.stats().entries()).isEqualTo(1);
            store.flush();
        }
        try (Store store = open(OPTIONS)) {
            assertThat(store.stats().entries()).isEqualTo(1);
        }
    }

    @Test
    void aRangeDeleteWithLongBoundsTakesExactlyTheRowsOfItsKeys() {
        byte[] longest = new byte[RowKeys.KEY_BYTES_MAX];
        byte[] beyond = new byte[60_000];
        try (Store store = open(OPTIONS.withMaxKeyBytes(beyond.length))) {
            write(store, changes -> changes.putRow(row(longest, 1), VALUE));
            store.flush();
        }
        try (Store store = open(OPTIONS.withMaxKeyBytes(beyond.length))) {
            store.deleteRange(KeyRange.atLeast(beyond));
            store.deleteRange(new KeyRange(null, longest));
            assertThat(has(store, row(longest, 1))).isTrue();
            store.deleteRange(KeyRange.closedOpen(longest, beyond));
            assertThat(has(store, row(longest, 1))).isFalse();
            assertThatThrownBy(() -> write(store, changes -> changes.putHead(Arrays.copyOf(longest, 4_097), VALUE, 0)))
                    .hasMessage("the key of a collection has 4097 bytes, the limit is 4096");
        }
    }

    @Test
    void rowsAndMessagesCountAgainstTheLimitOfABatch() {
        try (Store store = open(OPTIONS)) {
            byte[] half = new byte[store.options().maxBatchBytes() / 2];
            assertThatThrownBy(() -> write(store, changes -> {
                        changes.putRow(row(KEY, 1), half);
                        changes.publish(KEY, half, false);
                    }))
                    .hasMessageContaining("maxBatchBytes");
            assertThat(store.revision()).isZero();
        }
    }

    @Test
    void aCursorThatPassesManyDeletedRowsHasThemReplacedByARangeTombstone() {
        int rows = 5_000;
        int runs = 0;
        // Without an older reader, a merge could drop the range tombstone together with the rows that it hides.
        try (Store store = open(OPTIONS.withSnapshotAge(Duration.ofDays(1)));
                Snapshot _ = store.snapshot()) {
            for (Order order : Order.values()) {
                byte[] key = order.name().getBytes(US_ASCII);
                write(store, changes -> {
                    for (int i = 0; i <= rows; i++) {
                        changes.putRow(row(key, i), VALUE);
                    }
                });
                write(store, changes -> {
                    for (int i = 1; i < rows; i++) {
                        changes.deleteRow(row(key, i));
                    }
                });
                long flushes = store.stats().flushes();
                try (StoredCursor cursor =
                        store.reader().newest().rows(row(key, 0), row(key, rows + 1), order, false)) {
                    assertThat(List.of(cursor.next(), cursor.next(), cursor.next()))
                            .containsExactly(true, true, false);
                }
                while (store.stats().flushes() == flushes
                        && !Thread.currentThread().isInterrupted()) {
                    machine.clock().advance(Duration.ofSeconds(1));
                    LockSupport.parkNanos(Duration.ofMillis(10).toNanos());
                }
                List<TableInfo> tables = store.state().manifestState().tables();
                assertThat(tables).allMatch(table -> table.tombstones() == 0);
                assertThat(tables.stream().mapToLong(TableInfo::rangeTombstones).sum())
                        .isEqualTo(++runs);
            }
        }
    }

    /** Returns false if the disk is too full for the write. */
    private static boolean fits(Store store, Consumer<CollectionChanges> changes) {
        try {
            write(store, changes);
            return true;
        } catch (StoreException e) {
            assertThat(e.kind()).as(e.toString()).isEqualTo(Kind.DISK_FULL);
            return false;
        }
    }

    private static Consumer<CollectionChanges> pop(int number) {
        return changes -> {
            changes.deleteRow(row(KEY, number));
            changes.putHead(KEY, new byte[40], 0);
            changes.markShrinking();
        };
    }

    /** Fills the disk with rows until not even an empty one fits, and returns their number. */
    private int fill(Store store) {
        int rows = 0;
        for (int bytes = 32 << 10; bytes > 0; bytes /= 8) {
            byte[] value = new byte[bytes];
            Seeds.random(bytes).nextBytes(value);
            for (boolean taken = true; taken; rows += taken ? 1 : 0) {
                byte[] row = row(KEY, rows);
                taken = fits(store, changes -> changes.putRow(row, value));
            }
        }
        return rows;
    }

    @Test
    void aQueueDrainsOnAFullDisk() {
        machine.files().setCapacityBytes(16 << 20);
        try (Store store = open(OPTIONS)) {
            int rows = fill(store);
            assertThat(fits(store, changes -> changes.publish(KEY, new byte[1 << 20], false)))
                    .isFalse();
            for (int i = 0; i < rows; i++) {
                assertThat(fits(store, pop(i))).as("pop %d of %d", i, rows).isTrue();
            }
            while (!fits(store, changes -> changes.putRow(row(KEY, 0), new byte[1 << 20]))
                    && !Thread.currentThread().isInterrupted()) {
                machine.clock().advance(Duration.ofSeconds(1));
                LockSupport.parkNanos(Duration.ofMillis(10).toNanos());
            }
        }
    }

    @Test
    void writesThatRemoveMembersLeaveHalfOfTheReserveForDeletes() {
        machine.files().setCapacityBytes(16 << 20);
        try (Store store = open(OPTIONS)) {
            fill(store);
            long reserve = store.state().log().space().deleteBytes();
            for (int quarters : new int[] {3, 1}) {
                byte[] large = new byte[(int) (reserve / 4 * quarters)];
                boolean taken = fits(store, changes -> {
                    changes.putHead(KEY, large, 0);
                    changes.markShrinking();
                });
                assertThat(taken).as("%d quarters of the reserve", quarters).isEqualTo(quarters == 1);
            }
            store.delete(KEY);
        }
    }
}
