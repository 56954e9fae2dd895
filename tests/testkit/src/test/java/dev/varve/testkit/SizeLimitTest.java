package dev.varve.testkit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.io.Environment;
import dev.varve.storage.maintenance.MetadataBudget;
import java.nio.ByteBuffer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A store that has too many files for its heap takes no more data, and stays usable. */
@Timeout(120)
class SizeLimitTest {

    private static final StoreOptions OPTIONS =
            StoreOptions.defaults().withSegmentBytes(256 << 10).withMemtableBytes(64 << 10);
    private static final long BUDGET_BYTES = 48 << 10;
    private static final byte[] VALUE = new byte[50_000];

    private final SimulatedEnvironment machine = SimulatedEnvironment.create(1);

    private Store open(long budgetBytes) {
        Environment usual = machine.environment();
        long heap = budgetBytes * MetadataBudget.HEAP_DIVISOR;
        return Store.open(
                CheckedStore.DIRECTORY,
                OPTIONS,
                new Environment(usual.files(), usual.ticker(), usual.wallClock(), usual.random(), heap));
    }

    private static byte[] key(int i) {
        return ByteBuffer.allocate(4).putInt(i).array();
    }

    private static StoreException put(Store store, int i) {
        return catchThrowableOfType(StoreException.class, () -> store.put(key(i), VALUE, Durability.ACCEPTED));
    }

    @Test
    void writesAreRefusedUntilThereIsMoreMemoryOrLessData() {
        int keys = 0;
        try (Store store = open(BUDGET_BYTES)) {
            StoreException refusal;
            while ((refusal = put(store, keys)) == null) {
                assertThat(++keys).isLessThan(500);
                store.flush();
            }
            assertThat(keys).isGreaterThan(10);
            assertThat(refusal.kind()).isEqualTo(StoreException.Kind.DISK_FULL);
            assertThat(refusal).hasMessageContainingAll("too large for its memory", "the limit is 49152", "Restart");
            assertThat(store.get(key(keys))).isNull();
            assertThat(store.health().detail()).contains("too large for its memory");
        }
        try (Store store = open(2 * BUDGET_BYTES)) {
            assertThat(put(store, keys)).isNull();
        }
        try (Store store = open(BUDGET_BYTES / 4)) {
            assertThat(put(store, 0)).hasMessageContaining("too large for its memory");
            assertThat(store.get(key(keys))).isEqualTo(VALUE);

            store.deleteRange(KeyRange.all());
            store.flush();
            store.compact();

            assertThat(put(store, 0)).isNull();
        }
    }
}
