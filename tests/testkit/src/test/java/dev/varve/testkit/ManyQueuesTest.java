package dev.varve.testkit;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.Cursor;
import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Order;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.memory.Allocator;
import dev.varve.storage.memory.Purpose;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A client takes the first key of each of many queues in turn. */
@Timeout(120)
class ManyQueuesTest {

    private static final int TAKEN = 70;
    private static final int ROUNDS = 3;

    private final Allocator allocator = Allocator.unlimited();

    private Store open(int queues) {
        Store store = Store.open(
                Path.of("/data"),
                StoreOptions.defaults(),
                SimulatedEnvironment.create(1).environment().with(allocator));
        for (int queue = 0; queue < queues; queue++) {
            WriteBatch batch = new WriteBatch();
            for (int place = 0; place < TAKEN; place++) {
                batch.delete(key(queue, place));
            }
            for (int place = TAKEN; place < TAKEN + ROUNDS; place++) {
                batch.put(key(queue, place), new byte[1]);
            }
            store.write(batch, Durability.ACCEPTED);
        }
        return store;
    }

    private static byte[] key(int queue, int place) {
        return ByteBuffer.allocate(2 * Integer.BYTES)
                .putInt(queue)
                .putInt(place)
                .array();
    }

    private static void takeRound(Store store, int queues, int round) {
        for (int queue = 0; queue < queues; queue++) {
            try (Cursor cursor = store.range(KeyRange.closedOpen(key(queue, 0), key(queue + 1, 0)), Order.ASCENDING)) {
                assertThat(cursor.next()).isTrue();
                assertThat(cursor.key()).isEqualTo(key(queue, TAKEN + round));
                store.write(new WriteBatch().delete(cursor.key()), Durability.ACCEPTED);
            }
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {12, 24, 1000})
    void onlyTheFirstRoundPassesTheTakenKeys(int queues) {
        try (Store store = open(queues)) {
            takeRound(store, queues, 0);
            for (int round = 1; round < ROUNDS; round++) {
                long before = store.state().passedEntries();
                takeRound(store, queues, round);
                assertThat((store.state().passedEntries() - before) / queues).isLessThan(TAKEN / 4);
            }
        }
    }

    @Test
    void theMemoryIsCountedUntilAFlushOrTheEnd() {
        try (Store store = open(500)) {
            long before = allocator.usedBytes(Purpose.OBJECT);
            takeRound(store, 500, 0);
            long counted = allocator.usedBytes(Purpose.OBJECT);
            assertThat(counted).isGreaterThan(before);

            store.flush();
            assertThat(allocator.usedBytes(Purpose.OBJECT)).isLessThan(counted);
        }
        try (Store store = open(500)) {
            takeRound(store, 500, 0);
        }
        assertThat(allocator.usedBytes(Purpose.OBJECT)).isZero();
    }
}
