package dev.varve.testkit;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.management.OperatingSystemMXBean;
import com.sun.management.ThreadMXBean;
import dev.varve.storage.Durability;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.maintenance.MetadataBudget;
import dev.varve.storage.manifest.ManifestState;
import java.lang.management.ManagementFactory;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Locale;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;

/**
 * The bookkeeping of a store grows no faster than its data. The model has as many flushes and tables as a store of
 * random keys with values of 1 KiB, and more segments. But a flush has 1,000 small values instead of 31,000 large ones.
 *
 * <p>It stands for 30 GB. {@code -Dvarve.model.gigabytes=1000} takes 12 GB of disk and over 20 minutes.
 */
@Tag("proof")
@Isolated // It measures the heap of the process.
class ScaleModelTest {

    private static final int GIGABYTES = Integer.getInteger("varve.model.gigabytes", 30);
    private static final int FLUSH_KEYS = 1_000;
    private static final int GIGABYTE_KEYS = 30 * FLUSH_KEYS;
    private static final int BATCH_KEYS = 100;
    private static final StoreOptions OPTIONS = StoreOptions.defaults()
            .withSegmentBytes(1 << 20)
            .withMemtableBytes(512 << 10)
            .withCheckpoint(1 << 30, FLUSH_KEYS)
            .withInlineValueBytes(0)
            .withLogRetentionBytes(0)
            .withCacheBytes(8 << 20);

    @TempDir
    Path directory;

    private final SplittableRandom random = new SplittableRandom(1);
    private long keys;

    /** The sizes at one moment, and the costs of each of the last flushes with its merges. */
    private record Figures(long manifestBytes, long heapBytes, long flusherBytes) {}

    private static byte[] key(long number) {
        return ByteBuffer.allocate(8).putLong(number * 0x9e3779b97f4a7c15L).array();
    }

    private static byte[] value(long number) {
        byte[] value = new byte[200];
        new SplittableRandom(number).nextBytes(value);
        return value;
    }

    private void write(Store store, long writes, boolean overwrites) {
        for (long written = 0; written < writes; written += BATCH_KEYS) {
            WriteBatch batch = new WriteBatch();
            for (int i = 0; i < BATCH_KEYS; i++) {
                long number = overwrites ? random.nextLong(keys) : keys++;
                batch.put(key(number), value(number));
            }
            store.write(batch, Durability.ACCEPTED);
        }
    }

    private static long heapBytes() {
        System.gc();
        return ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getUsed();
    }

    private static long flusherId() {
        return Thread.getAllStackTraces().keySet().stream()
                .filter(thread -> thread.getName().equals("varve-flusher"))
                .mapToLong(Thread::threadId)
                .max()
                .orElseThrow();
    }

    /** Fills the store to a size, and measures the last third of that. */
    private Figures growTo(Store store, int gigabytes) {
        long wanted = (long) gigabytes * GIGABYTE_KEYS;
        write(store, wanted - wanted / 3 - keys, false);
        ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
        OperatingSystemMXBean system = (OperatingSystemMXBean) ManagementFactory.getOperatingSystemMXBean();
        long flusher = flusherId();
        long flushes = -store.stats().flushes();
        long nanos = -system.getProcessCpuTime();
        long flusherNanos = -threads.getThreadCpuTime(flusher);
        long flusherBytes = -threads.getThreadAllocatedBytes(flusher);
        write(store, wanted - keys, false);
        store.flush();
        flushes += store.stats().flushes();
        nanos += system.getProcessCpuTime();
        flusherNanos += threads.getThreadCpuTime(flusher);
        flusherBytes += threads.getThreadAllocatedBytes(flusher);

        ManifestState state = store.state().manifestState();
        Figures figures = new Figures(state.encode().remaining(), heapBytes(), flusherBytes / flushes);
        System.out.printf(
                Locale.ROOT,
                "%d GB: %d tables, %d segments, estimated at %d bytes, %s; a flush takes %.1f ms of processor time, and %.1f with its merges%n",
                gigabytes,
                state.tables().size(),
                state.segments().size() + state.values().size(),
                MetadataBudget.bytesOf(state),
                figures,
                flusherNanos / 1e6 / flushes,
                nanos / 1e6 / flushes);
        return figures;
    }

    @Test
    void tenTimesTheDataTakeTenTimesTheMetadataAndAreCollected() {
        try (Store store = Store.open(directory, OPTIONS)) {
            write(store, 10 * FLUSH_KEYS, false);
            long emptyHeap = heapBytes();
            Figures tenth = growTo(store, GIGABYTES / 10);
            Figures full = growTo(store, GIGABYTES);

            System.out.printf(Locale.ROOT, "the heap has grown by %d bytes%n", full.heapBytes() - emptyHeap);
            assertThat(full.manifestBytes()).isLessThan(12 * tenth.manifestBytes());
            assertThat(full.heapBytes() - emptyHeap).isLessThan((5L << 20) + GIGABYTES * 45_000L);
            assertThat(full.flusherBytes()).isLessThan(tenth.flusherBytes() * 3 / 2);
        }

        try (Store store = Store.open(directory, OPTIONS)) {
            System.out.printf(Locale.ROOT, "opened in %d ms%n", store.stats().openNanos() / 1_000_000);
            write(store, keys / 2, true);
            Eventually.until("values are moved", () -> store.stats().movedBytes() > 0);

            for (int i = 0; i < 10_000; i++) {
                long number = random.nextLong(keys);
                assertThat(store.get(key(number))).isEqualTo(value(number));
            }
        }
    }
}
