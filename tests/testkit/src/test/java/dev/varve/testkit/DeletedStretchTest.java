package dev.varve.testkit;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.Cursor;
import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Order;
import dev.varve.storage.Snapshot;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.StoreStats;
import dev.varve.storage.WriteBatch;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Keys that were deleted one by one are passed over by cursors, not walked, whoever still reads them. */
@Timeout(120)
class DeletedStretchTest {

    private static final int KEYS = 60_000;

    /** What a cursor may look at where tens of thousands of entries are hidden. */
    private static final int FEW_BLOCKS = 100;

    private static final StoreOptions OPTIONS = StoreOptions.defaults()
            .withSegmentBytes(4 << 20)
            .withMemtableBytes(1 << 20)
            .withCheckpoint(16 << 20, 10_000);

    private final SimulatedEnvironment machine = SimulatedEnvironment.create(1);

    /** In which order keys are deleted. */
    enum Sequence {
        BY_KEY,
        AT_RANDOM
    }

    private static byte[] key(int i) {
        return ByteBuffer.allocate(8).putLong(1_000_003L * i).array();
    }

    private static void fill(Store store) {
        write(store, numbers(), (batch, i) -> batch.put(key(i), new byte[20]));
    }

    private static List<Integer> numbers() {
        List<Integer> numbers = new ArrayList<>();
        for (int i = 0; i < KEYS; i++) {
            numbers.add(i);
        }
        return numbers;
    }

    /** Adds a change of a key. */
    private interface Change {
        void add(WriteBatch batch, int key);
    }

    private static void write(Store store, List<Integer> keys, Change change) {
        for (int from = 0; from < keys.size(); from += 100) {
            WriteBatch batch = new WriteBatch();
            keys.subList(from, Math.min(keys.size(), from + 100)).forEach(i -> change.add(batch, i));
            store.write(batch, Durability.ACCEPTED);
        }
    }

    private static void delete(Store store, Sequence sequence, int last) {
        List<Integer> keys = numbers();
        keys.remove(Integer.valueOf(last));
        if (sequence == Sequence.AT_RANDOM) {
            Collections.shuffle(keys, new Random(1));
        }
        write(store, keys, (batch, i) -> batch.delete(key(i)));
    }

    private static long blocks(StoreStats stats) {
        return stats.cacheHits() + stats.cacheMisses();
    }

    /**
     * How many blocks are looked at until the only key that is left has been read, once it is known how the tables are
     * made.
     */
    private static long blocksToFind(Store store, int left, Order order) {
        long before = 0;
        for (int i = 0; i < 2; i++) {
            before = blocks(store.stats());
            try (Cursor cursor = store.range(KeyRange.all(), order)) {
                assertThat(cursor.next()).isTrue();
                assertThat(cursor.key()).isEqualTo(key(left));
            }
        }
        return blocks(store.stats()) - before;
    }

    @Test
    void aRunThatAnOldSnapshotPassesBesideAnEmptyMemtableHidesNoLaterKey() {
        List<Integer> run = numbers().subList(0, 200);
        try (CheckedStore checked = CheckedStore.open(machine, StoreOptions.defaults())) {
            Store store = checked.store();
            write(store, run, (batch, i) -> batch.put(key(i), new byte[20]));
            store.flush();
            write(store, run, (batch, i) -> batch.delete(key(i)));
            try (Snapshot old = store.snapshot()) {
                write(store, List.of(100), (batch, i) -> batch.put(key(i), new byte[20]));
                store.flush();
                try (Cursor cursor = old.range(KeyRange.all(), Order.ASCENDING)) {
                    assertThat(cursor.next()).isFalse();
                }

                blocksToFind(store, 100, Order.ASCENDING);
            }
        }
    }

    @ParameterizedTest
    @EnumSource
    @Tag("proof")
    void theFirstKeyBehindManyDeletedOnesIsFoundByFewStepsWhileAnOlderReaderNeedsThem(Sequence sequence) {
        try (CheckedStore checked = CheckedStore.open(machine, OPTIONS)) {
            Store store = checked.store();
            fill(store);
            try (Snapshot slow = store.snapshot()) {
                int left = KEYS - 10;
                delete(store, sequence, left);
                store.compact();
                assertThat(blocksToFind(store, left, Order.ASCENDING)).isLessThan(FEW_BLOCKS);
                assertThat(blocksToFind(store, left, Order.DESCENDING)).isLessThan(FEW_BLOCKS);
                assertThat(slow.get(key(7))).isEqualTo(new byte[20]);
                try (Cursor cursor = slow.range(KeyRange.all(), Order.ASCENDING)) {
                    for (int i = 0; i < KEYS; i++) {
                        assertThat(cursor.next()).isTrue();
                        assertThat(cursor.key()).isEqualTo(key(i));
                    }
                    assertThat(cursor.next()).isFalse();
                }
            }
        }
    }

    /** As a queue does it: whoever takes the first key reads as of nearly every revision. */
    @Test
    void theFirstKeyOfAQueueIsFoundByFewStepsBeforeAnythingIsMerged() {
        try (CheckedStore checked = CheckedStore.open(machine, OPTIONS)) {
            Store store = checked.store();
            fill(store);
            store.compact();
            int taken = 5 * 10_000; // As many tables in level 0 as make no merge due.
            List<Integer> keys = numbers().subList(0, taken);
            try (Snapshot slow = store.snapshot()) {
                for (int from = 0; from < taken; from += 1_000) {
                    try (Snapshot reader = store.snapshot()) {
                        write(store, keys.subList(from, from + 1_000), (batch, i) -> batch.delete(key(i)));
                        assertThat(reader.get(key(from))).isNotNull();
                    }
                }
                store.flush();
                assertThat(blocksToFind(store, taken, Order.ASCENDING)).isLessThan(FEW_BLOCKS);
                assertThat(slow.get(key(0))).isNotNull();
            }
        }
    }

    @Test
    void aKeyThatStandsBetweenDeletedOnesStays() {
        try (CheckedStore checked = CheckedStore.open(machine, OPTIONS)) {
            Store store = checked.store();
            fill(store);
            store.compact();
            List<Integer> deleted = numbers();
            deleted.removeIf(i -> i % 3_000 == 2_999);
            write(store, deleted, (batch, i) -> batch.delete(key(i)));
            for (int round = 0; round < 3; round++) {
                try (Cursor cursor = store.range(KeyRange.all(), Order.ASCENDING)) {
                    for (int i = 2_999; i < KEYS; i += 3_000) {
                        assertThat(cursor.next()).isTrue();
                        assertThat(cursor.key()).isEqualTo(key(i));
                    }
                    assertThat(cursor.next()).isFalse();
                }
                if (round == 0) {
                    store.flush();
                } else {
                    store.compact();
                }
            }
        }
    }
}
