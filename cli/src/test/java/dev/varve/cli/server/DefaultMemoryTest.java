package dev.varve.cli.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.server.ServerOptions;
import dev.varve.storage.StoreOptions;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class DefaultMemoryTest {

    private static final long MIB = 1 << 20;

    @ParameterizedTest
    @ValueSource(longs = {704 * MIB, 1L << 40, Long.MAX_VALUE})
    void aLargeOrUnknownMachineGetsTheFullSizes(long machine) {
        DefaultMemory memory = new DefaultMemory(machine);

        assertThat(memory.store(StoreOptions.defaults()))
                .isEqualTo(StoreOptions.defaults().withCacheBytes(80 * MIB));
        assertThat(memory.heapBytes(StoreOptions.defaults())).isNull();
    }

    /** LauncherTest expects the same heaps. */
    @ParameterizedTest
    @CsvSource({"128, 64, 6, 2", "192, 96, 6, 2", "256, 96, 10, 4", "320, 120, 20, 8", "511, 128, 49, 19"})
    void aSmallMachineGetsLess(long machine, long heap, long cache, long memtable) {
        DefaultMemory memory = new DefaultMemory(machine * MIB);
        StoreOptions store = memory.store(StoreOptions.defaults());

        assertThat(memory.heapBytes(store)).isEqualTo(heap * MIB);
        assertThat(store.cacheBytes()).isEqualTo(cache * MIB);
        assertThat((long) store.memtableBytes()).isEqualTo(memtable * MIB);
        assertThat((long) store.maxPendingBytes()).isGreaterThan(store.maxValueBytes());
    }

    @Test
    void requestsShrinkWithTheHeapButHoldTheLargestOne() {
        StoreOptions store = StoreOptions.defaults();
        StoreOptions larger = store.withMaxValueBytes(10 << 20);

        assertThat(new DefaultMemory(256 * MIB).requestBytes(store)).isEqualTo(24 * MIB);
        assertThat(new DefaultMemory(256 * MIB).heapBytes(larger)).isEqualTo(120 * MIB);
        assertThat(new DefaultMemory(256 * MIB).requestBytes(larger)).isEqualTo(30 * MIB);
        StoreOptions large = store.withMaxValueBytes(StoreOptions.VALUE_BYTES_BOUND);
        assertThat(new DefaultMemory(192 * MIB).requestBytes(large)).isEqualTo(ServerOptions.largestBodyBytes(large));
        assertThat(new DefaultMemory(384 * MIB).requestBytes(store)).isNull();
    }

    @Test
    void allPartsFitIntoEachMachineFrom256MiBOn() {
        long jvm = 80 * MIB;
        for (long machine = 256 * MIB; machine <= 2048 * MIB; machine += MIB) {
            DefaultMemory memory = new DefaultMemory(machine);
            StoreOptions store = memory.store(StoreOptions.defaults());
            long heap = Objects.requireNonNullElse(memory.heapBytes(store), machine / 4);
            long requests = Objects.requireNonNullElse(memory.requestBytes(store), Math.max(32 * MIB, heap / 8));
            long buffers = store.cacheBytes() + 3L * store.memtableBytes() + store.maxPendingBytes();

            assertThat(jvm + heap + requests + buffers).isLessThan(machine - machine / 16);
        }
    }
}
