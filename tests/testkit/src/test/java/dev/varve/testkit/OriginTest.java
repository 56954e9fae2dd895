package dev.varve.testkit;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.CollectionChanges;
import dev.varve.storage.Cursor;
import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Order;
import dev.varve.storage.Snapshot;
import dev.varve.storage.Store;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.Frames;
import dev.varve.storage.index.IndexEntry;
import dev.varve.storage.index.IndexKey;
import dev.varve.storage.versions.RangeItem;
import dev.varve.storage.versions.RangeReader;
import java.io.IOException;
import java.util.Objects;
import org.junit.jupiter.api.Test;

/** Which readers report the origin of a copied put. {@link RowsModelTest} takes origins through all files. */
class OriginTest {

    private static final long ORIGIN = 1_767_225_600_000_000L;
    private static final byte[] KEY = bytes("apple");

    private static byte[] bytes(String text) {
        return text.getBytes(US_ASCII);
    }

    private static Store open(long seed) {
        return Store.open(
                CheckedStore.DIRECTORY,
                Scenario.OPTIONS,
                SimulatedEnvironment.create(seed).environment());
    }

    private static long copy(Store store, byte[] key, byte[] value, long origin) {
        WriteBatch batch = new WriteBatch();
        CollectionChanges.of(batch).putCopy(key, value, 0, 0, origin);
        return store.write(batch, Durability.ACCEPTED);
    }

    private static void assertReports(Store store, byte[] key, byte[] value, long revision) {
        for (int i = 0; i < 8; i++) { // The later reads find the key in the cache.
            assertThat(store.keyVersion(key).revision()).isEqualTo(revision);
            assertThat(Objects.requireNonNull(store.find(key).entry()).revision())
                    .isEqualTo(revision);
            assertThat(store.get(key)).isEqualTo(value);
        }
        try (Cursor cursor = store.range(KeyRange.closed(key, key), Order.ASCENDING)) {
            assertThat(cursor.next()).isTrue();
            assertThat(cursor.revision()).isEqualTo(revision);
        }
    }

    @Test
    void clientsSeeTheOriginAndSnapshotsGoByTheRealRevision() throws IOException {
        try (Store store = open(1)) {
            store.write(new WriteBatch().put(KEY, bytes("green")), Durability.ACCEPTED);
            assertThat(store.state().clusterLevel()).isZero();
            try (Snapshot before = store.snapshot()) {
                long real = copy(store, KEY, bytes("red"), ORIGIN);
                try (Snapshot after = store.snapshot()) {
                    store.compact();
                    assertThat(before.get(KEY)).isEqualTo(bytes("green"));
                    assertThat(after.get(KEY)).isEqualTo(bytes("red"));
                }
                IndexEntry entry = Objects.requireNonNull(store.state().entry(Frames.USER, KEY, false));
                assertThat(entry.revision()).isEqualTo(real);
            }
            assertReports(store, KEY, bytes("red"), ORIGIN);
            assertThat(store.state().clusterLevel()).isEqualTo(ClusterLevel.VERSION_0_5);
            long next = store.write(new WriteBatch().put(KEY, bytes("brown")), Durability.ACCEPTED);
            store.compact();
            assertReports(store, KEY, bytes("brown"), next);
        }
    }

    /** The record of a hot key has a fixed size. Keys of each length leave it another amount of room. */
    @Test
    void aCopyReplacesAHotKeyWithoutHarmingItsNeighbours() {
        try (Store store = open(1)) {
            for (int length = 1; length <= 16; length++) {
                byte[] key = bytes("k".repeat(length));
                assertReports(
                        store,
                        key,
                        new byte[0],
                        store.write(new WriteBatch().put(key, new byte[0]), Durability.ACCEPTED));
            }
            for (int length = 1; length <= 16; length++) {
                copy(store, bytes("k".repeat(length)), bytes("v"), ORIGIN + length);
            }
            long hits = store.reader().keyCache().hits();
            for (int length = 1; length <= 16; length++) {
                assertReports(store, bytes("k".repeat(length)), bytes("v"), ORIGIN + length);
            }
            assertThat(store.reader().keyCache().hits()).isGreaterThan(hits);
        }
    }

    @Test
    void aSecondCopyKeepsTheOrigin() throws IOException {
        try (Store source = open(1);
                Store target = open(2)) {
            copy(source, KEY, new byte[9_000], ORIGIN);
            long own = source.write(new WriteBatch().put(bytes("pear"), bytes("green")), Durability.ACCEPTED);
            source.compact();
            long revision = source.state().openSnapshot();
            try (RangeReader items = source.state().range(null, IndexKey.endOf(Frames.USER), true, revision)) {
                for (RangeItem item = items.next(); item != null; item = items.next()) {
                    copy(target, bytes("first"), bytes("so that the revisions differ"), 1);
                    copy(target, item.key(), item.value(), item.entry().reportedRevision());
                }
            }
            source.state().releaseSnapshot(revision);
            assertReports(target, KEY, new byte[9_000], ORIGIN);
            assertReports(target, bytes("pear"), bytes("green"), own);
        }
    }
}
