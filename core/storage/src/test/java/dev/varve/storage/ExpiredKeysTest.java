package dev.varve.storage;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Cursors over many keys that have expired, between two lasting ones. */
class ExpiredKeysTest {

    private static final int LAST = 3 * StoredCursor.PAUSE_KEYS + 100;
    private static final long DEADLINE_MICROS = Long.MAX_VALUE / 2;
    private static final byte[] VALUE = {1};

    private Store store;

    @BeforeEach
    void fill(@TempDir Path directory) {
        store = Store.open(directory, StoreOptions.defaults());
        store.writer().raiseLevel();
        WriteBatch batch = new WriteBatch().put(key(0), VALUE).put(key(LAST), VALUE);
        for (int number = 1; number < LAST; number++) {
            CollectionChanges.of(batch).putIndexed(key(number), VALUE, DEADLINE_MICROS);
        }
        store.write(batch, Durability.ACCEPTED);
    }

    @AfterEach
    void close() {
        store.close();
    }

    private static byte[] key(int number) {
        return ByteBuffer.allocate(Integer.BYTES).putInt(number).array();
    }

    private StoredCursor keys(Order order) {
        try (Snapshot now = store.reader().snapshot((deadlineMicros, _) -> deadlineMicros <= DEADLINE_MICROS)) {
            return StoredKeys.of(now).keys(KeyRange.all(), order, true);
        }
    }

    /** Returns the numbers of the keys, and the negative ones of the pauses. */
    private static List<Integer> numbers(StoredCursor cursor) {
        try (cursor) {
            List<Integer> numbers = new ArrayList<>();
            while (cursor.next()) {
                int number = ByteBuffer.wrap(cursor.key()).getInt();
                numbers.add(cursor.isPause() ? -number : number);
            }
            return numbers;
        }
    }

    private long blockReads() {
        return store.stats().cacheHits() + store.stats().cacheMisses();
    }

    @Test
    void aRangeLooksUpNoExpiredKey() {
        store.flush();
        long before = blockReads();

        assertThat(numbers(keys(Order.ASCENDING))).containsExactly(0, LAST);

        assertThat(blockReads() - before).isLessThan(LAST / 10);
    }

    @Test
    void aKeyWhoseDeadlineAProgramHasSetStays() {
        store.write(new WriteBatch().put(key(7), VALUE, DEADLINE_MICROS), Durability.ACCEPTED);

        assertThat(numbers(keys(Order.ASCENDING))).containsExactly(0, 7, LAST);
    }

    @ParameterizedTest
    @EnumSource
    void theFirstKeyDoesNotWaitForTheSecond(Order order) {
        try (StoredCursor cursor = keys(order)) {
            assertThat(cursor.next()).isTrue();
        }

        assertThat(store.state().passedEntries()).isLessThanOrEqualTo(StoredCursor.PAUSE_KEYS + 1);
    }

    @Test
    void deletedAndExpiredKeysLeadToPauses() {
        WriteBatch batch = new WriteBatch();
        for (int number = 1; number < LAST; number += 2) {
            batch.delete(key(number));
        }
        store.write(batch, Durability.ACCEPTED);
        int step = StoredCursor.PAUSE_KEYS;

        assertThat(numbers(keys(Order.ASCENDING).pausing())).containsExactly(0, -step, -2 * step, -3 * step, LAST);
        assertThat(numbers(keys(Order.DESCENDING).pausing()))
                .containsExactly(LAST, step - LAST, 2 * step - LAST, 3 * step - LAST, 0);
    }
}
