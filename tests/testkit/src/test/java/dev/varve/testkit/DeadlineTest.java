package dev.varve.testkit;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.Cursor;
import dev.varve.storage.Durability;
import dev.varve.storage.Entry;
import dev.varve.storage.KeyRange;
import dev.varve.storage.KeyVersion;
import dev.varve.storage.Lookup;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.FileKind;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A key keeps its deadline wherever its value goes, until the key is written again. */
@Timeout(120)
class DeadlineTest {

    private static final StoreOptions OPTIONS = StoreOptions.defaults()
            .withSegmentBytes(256 << 10)
            .withMemtableBytes(64 << 10)
            .withCheckpoint(256 << 10, 1_000)
            .withInlineValueBytes(100);
    private static final int KEYS = 1_200;
    private static final long BEGIN = 1_800_000_000_000_000L;

    private final SimulatedEnvironment machine = SimulatedEnvironment.create(1);

    private static byte[] key(int i) {
        return ByteBuffer.allocate(4).putInt(i).array();
    }

    /** Of four values, one stands in the tables, and two can be compressed. */
    private static byte[] value(int key) {
        byte[] value = new byte[key % 4 == 0 ? 50 : 1_000];
        Seeds.random(key).nextBytes(value);
        Arrays.fill(value, value.length / 2, value.length, key % 4 == 1 ? value[0] : (byte) key);
        return value;
    }

    /** Every third key has none. */
    private static long deadline(int key) {
        return key % 3 == 0 ? 0 : BEGIN + key;
    }

    private static WriteBatch put(int key) {
        long deadline = deadline(key);
        return deadline == 0
                ? new WriteBatch().put(key(key), value(key))
                : new WriteBatch().put(key(key), value(key), deadline);
    }

    private static void assertHolds(Store store, String when) {
        for (int i = 0; i < KEYS; i++) {
            Lookup found = store.find(key(i));
            Entry entry = found.entry();
            assertThat(entry == null ? null : entry.value())
                    .as("key %d %s", i, when)
                    .isEqualTo(value(i));
            assertThat(found.deadlineMicros()).as("key %d %s", i, when).isEqualTo(deadline(i));
        }
        try (Cursor cursor = store.range(KeyRange.all())) {
            for (int i = 0; cursor.next(); i++) {
                assertThat(cursor.deadlineMicros()).as("key %d %s", i, when).isEqualTo(deadline(i));
            }
        }
    }

    private Store open(Path directory) {
        return Store.open(directory, OPTIONS, machine.environment());
    }

    /** The versions of the formats that the tables of the store have, as written and as needed to read them. */
    private Set<Integer> tableVersions() throws IOException {
        Set<Integer> versions = new TreeSet<>();
        for (Path file : machine.files().disk().paths()) {
            if (file.toString().endsWith("." + FileKind.TABLE.suffix())) {
                byte[] bytes = machine.files().disk().bytes(file);
                versions.addAll(List.of((int) bytes[12], (int) bytes[14]));
            }
        }
        return versions;
    }

    @Test
    void itGoesWithTheValueThroughTablesMergesCollectionAndCopies() {
        Path copy = Path.of("/copies/copy");
        try (Store store = open(CheckedStore.DIRECTORY)) {
            for (int round = 0; round < 4; round++) { // Earlier rounds leave dead bytes, so that values are moved.
                for (int i = 0; i < KEYS; i += 1 + round) {
                    store.write(put(i), Durability.ACCEPTED);
                }
                assertHolds(store, "in round " + round);
            }
            store.flush();
            assertHolds(store, "after a flush");
            store.compact();
            assertThat(store.stats().movedBytes()).isPositive();
            assertHolds(store, "after merges");
            assertThat(store.scrub().damages()).isEmpty();
            store.checkpoint(copy);
        }
        try (Store store = open(CheckedStore.DIRECTORY)) {
            assertHolds(store, "after it was opened again");
        }
        try (Store store = open(copy)) {
            assertHolds(store, "in a copy");
        }
    }

    @Test
    void itIsRemovedByAnotherPut() {
        byte[] key = key(1);
        try (Store store = open(CheckedStore.DIRECTORY)) {
            long first = store.write(new WriteBatch().put(key, new byte[1], BEGIN), Durability.MAJORITY);
            assertThat(store.keyVersion(key)).isEqualTo(new KeyVersion(first, BEGIN));
            long second = store.write(new WriteBatch().put(key, new byte[1], BEGIN + 1), Durability.MAJORITY);
            assertThat(store.lookupKeyVersion(key)).contains(new KeyVersion(second, BEGIN + 1));
            long third = store.put(key, new byte[1]);
            assertThat(store.keyVersion(key)).isEqualTo(new KeyVersion(third, 0));
            store.delete(key);
            assertThat(store.keyVersion(key)).isEqualTo(KeyVersion.ABSENT);
            assertThat(store.find(key)).isEqualTo(Lookup.ABSENT);
        }
    }

    @Test
    void olderVersionsRefuseAStoreFromItsFirstDeadlineOn() {
        try (Store store = open(CheckedStore.DIRECTORY)) {
            store.put(key(1), new byte[1]);
            assertThat(store.state().clusterLevel()).isZero();
            store.write(new WriteBatch().put(key(1), new byte[1], BEGIN), Durability.MAJORITY);
            assertThat(store.state().clusterLevel()).isEqualTo(ClusterLevel.DEADLINES);
            store.put(key(1), new byte[1]);
        }
        try (Store store = open(CheckedStore.DIRECTORY)) {
            assertThat(store.state().clusterLevel()).isEqualTo(ClusterLevel.DEADLINES);
        }
    }

    @Test
    void onlyATableWithDeadlinesNeedsTheirVersion() throws IOException {
        try (Store store = open(CheckedStore.DIRECTORY)) {
            store.put(key(1), new byte[1]);
            store.flush();
            assertThat(tableVersions()).containsExactly(2);
            store.write(new WriteBatch().put(key(1), new byte[1], BEGIN), Durability.MAJORITY);
            store.compact();
            assertThat(tableVersions()).contains(3);
            store.put(key(1), new byte[1]);
            for (int i = 0; i < KEYS; i++) {
                store.put(key(2), value(1), Durability.ACCEPTED);
            }
            store.compact();
            assertThat(tableVersions()).containsExactly(2);
        }
    }
}
