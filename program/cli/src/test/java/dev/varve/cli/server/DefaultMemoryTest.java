package dev.varve.cli.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ServerOptions;
import dev.varve.storage.StoreOptions;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class DefaultMemoryTest {

    private static final long MIB = 1 << 20;

    @ParameterizedTest
    @CsvSource({"704, 88", "1024, 128", "8192, 1024", "1048576, 131072", "1073741824, 1048576"})
    void theCacheOfALargeMachineTakesAnEighth(long machine, long cache) {
        DefaultMemory memory = new DefaultMemory(machine * MIB);

        assertThat(memory.store(StoreOptions.defaults()))
                .isEqualTo(StoreOptions.defaults().withCacheBytes(cache * MIB));
        assertThat(memory.heapBytes(StoreOptions.defaults())).isNull();
    }

    @ParameterizedTest
    @CsvSource({"64, 8, 2, 2", "192, 8, 2, 6", "256, 12, 3, 8", "448, 56, 14, 14", "512, 64, 16, 16"})
    void theStoreOfASmallBudgetLeavesRoomForTheJvm(long budget, long cache, long memtable, long pending) {
        StoreOptions store = ServeCommand.storeOf(budget * MIB, false, StoreOptions.defaults());

        assertThat(store.cacheBytes()).isEqualTo(cache * MIB);
        assertThat(store.memtableBytes()).isEqualTo(memtable * MIB);
        assertThat(store.maxPendingBytes()).isEqualTo(pending * MIB);
    }

    @ParameterizedTest
    @CsvSource({"256, 8", "384, 15", "512, 45", "704, 94"})
    void theStoreOfANodeLeavesRoomForTheThreadsOfShards(long budget, long cache) {
        assertThat(ServeCommand.storeOf(budget * MIB, true, StoreOptions.defaults())
                        .cacheBytes())
                .isEqualTo(cache * MIB);
    }

    private static long cacheMebibytes(DefaultMemory memory) {
        return memory.store(StoreOptions.defaults()).cacheBytes() / MIB;
    }

    @Test
    void anUnknownMachineGetsTheFullSizes() {
        assertThat(new DefaultMemory(Long.MAX_VALUE).store(StoreOptions.defaults()))
                .isEqualTo(StoreOptions.defaults().withCacheBytes(80 * MIB));
    }

    @Test
    void theServersOfOneMachineDivideTheEighth() {
        assertThat(cacheMebibytes(new DefaultMemory(24_576 * MIB, Long.MAX_VALUE, 3)))
                .isEqualTo(1024);
        assertThat(cacheMebibytes(new DefaultMemory(2048 * MIB, Long.MAX_VALUE, 9)))
                .isEqualTo(80);
    }

    @Test
    void aLimitBoundsOnlyTheGrowthOfTheCache() {
        assertThat(cacheMebibytes(new DefaultMemory(24_576 * MIB, 512 * MIB, 1)))
                .isEqualTo(512);
        assertThat(cacheMebibytes(new DefaultMemory(24_576 * MIB, 0, 1))).isEqualTo(80);
        assertThat(DefaultMemory.ofThisMachine().cacheBytesMax() / 2)
                .isLessThanOrEqualTo(Runtime.getRuntime().maxMemory());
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
