package dev.varve.storage.log;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.format.FileName;
import dev.varve.storage.io.DiskFileSystem;
import dev.varve.storage.io.FileSystem;
import dev.varve.storage.io.InterceptedFiles;
import dev.varve.storage.io.IoErrors;
import dev.varve.storage.io.StoreFile;
import dev.varve.storage.io.Ticker;
import dev.varve.storage.io.WriteStalls;
import java.io.IOException;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SegmentGrowthTest {

    private static final int KIB = 1 << 10;
    private static final long GIB = 1 << 30;
    private static final int USUAL = 64 << 20;
    private static final int MOST = 1 << 30;

    @TempDir
    Path directory;

    private final AtomicInteger ids = new AtomicInteger();
    private boolean writesZeroes;
    private long quotaBytes = Long.MAX_VALUE;

    @Test
    void aSegmentHasA512thOfAVeryLargeStore() {
        assertThat(new DiskShare(32 * GIB, 100 * GIB, USUAL).grownBytes(MOST)).isZero();
        assertThat(new DiskShare(100 * GIB, 100 * GIB, USUAL).grownBytes(MOST)).isEqualTo(200 << 20);
        assertThat(new DiskShare(4096 * GIB, 100 * GIB, USUAL).grownBytes(MOST)).isEqualTo(MOST);
        assertThat(new DiskShare(4096 * GIB, 100 * GIB, USUAL).grownBytes(USUAL))
                .as("the user has set the size")
                .isZero();
    }

    @Test
    void segmentsReturnToTheirUsualSizeWhileTheDiskFills() {
        long stored = 1024 * GIB;
        long free = 20 * GIB;
        int size;
        do {
            size = new DiskShare(stored, free, USUAL, MOST, null).grownBytes(MOST);
            stored += size;
            free -= size;
        } while (size > 0);
        assertThat(free - MOST / 2).as("beside the reserve").isBetween(7L * USUAL, 8L * USUAL);
    }

    @Test
    void theReserveForCollectionFollowsTheSegmentsThatExist() {
        assertThat(workBytes(1024 * GIB, MOST)).isEqualTo(MOST / 2);
        assertThat(workBytes(1024 * GIB, USUAL)).as("a store of 0.6.0").isEqualTo(USUAL / 2);
        assertThat(workBytes(GIB, 2 * USUAL)).as("one large record").isEqualTo(USUAL / 2);
    }

    private static long workBytes(long storedBytes, long largestBytes) {
        return new DiskShare(storedBytes, GIB, USUAL, DiskShare.collectedBytes(storedBytes, largestBytes), null)
                .workBytes();
    }

    @Test
    void theFirstSegmentOfAProcessHasTheUsualSizeAndLaterOnesGrow() throws IOException {
        assertThat(sizesInAStoreOf(512 * 200 * KIB)).containsExactly(64 * KIB, 200 * KIB, 200 * KIB);
    }

    @Test
    void onlyValueSegmentsGrowWhereAllocationWritesZeroes() throws IOException {
        writesZeroes = true;
        assertThat(sizesInAStoreOf(512 * 200 * KIB)).containsExactly(64 * KIB, 64 * KIB, 200 * KIB);
    }

    @Test
    void aQuotaThatRefusesAGrownSegmentStillAllowsAUsualOne() throws IOException {
        quotaBytes = 100 * KIB;
        assertThat(sizesInAStoreOf(512 * 200 * KIB)).startsWith(64 * KIB, 64 * KIB);
        assertThat(DiskFileSystem.instance().list(directory)).hasSize(2);
    }

    /** Otherwise each backup, which seals a segment, would make the next segments larger. */
    @Test
    void aSegmentThatWasSealedEarlyCountsWithItsRecords() {
        SegmentSet segments = TestSegments.missing(1);
        long before = segments.bytes();
        Segment segment =
                segments.add(new SegmentAllocator.Fresh(2, segments.get(0).file(), MOST));
        assertThat(segments.bytes() - before).isEqualTo(MOST);
        segment.written(1000);
        segment.seal();
        assertThat(segments.bytes() - before).isEqualTo(1000);
    }

    /** Returns the sizes of the next two segments of the log, and of the next value segment. */
    private List<Integer> sizesInAStoreOf(int storedBytes) throws IOException {
        SegmentSet segments = TestSegments.missing(1);
        segments.addValues(2, segments.get(0).file()).finish(storedBytes);
        List<Integer> sizes = new ArrayList<>();
        try (SegmentAllocator allocator = new SegmentAllocator(
                files(),
                directory,
                TestLog.STORE,
                64 * KIB,
                1024 * KIB,
                registry(),
                segments,
                new SharedDisk().join(true),
                new WriteStalls(Ticker.system()))) {
            for (int i = 0; i < 2; i++) {
                SegmentAllocator.Fresh fresh = allocator.create(0);
                sizes.add(fresh.capacity());
                fresh.file().close();
            }
            sizes.add(allocator.valueSegmentBytes());
        }
        return sizes;
    }

    /** Real files, whose way to allocate does not depend on this machine. */
    private FileSystem files() {
        FileSystem real = DiskFileSystem.instance();
        return proxy(FileSystem.class, (_, method, arguments) -> {
            Object result = method.invoke(real, arguments);
            return result instanceof StoreFile file ? InterceptedFiles.wrap(allocating(file), this::quota) : result;
        });
    }

    private StoreFile allocating(StoreFile file) {
        return proxy(
                StoreFile.class,
                (_, method, arguments) -> method.getName().equals("nextData")
                        ? (Object) (writesZeroes ? 0L : Long.MAX_VALUE)
                        : method.invoke(file, arguments));
    }

    private void quota(String method, long bytes) throws IOException {
        if (method.equals("preallocate") && bytes > quotaBytes) {
            throw new IoErrors.DiskFullException("Disk quota exceeded");
        }
    }

    private static <T> T proxy(Class<T> type, InvocationHandler handler) {
        return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, handler));
    }

    private SegmentRegistry registry() {
        return new SegmentRegistry() {
            @Override
            public long nextFileId() {
                return FileName.id(7, ids.incrementAndGet());
            }

            @Override
            public void segmentCreated(long id) {}

            @Override
            public void segmentRemoved(long id) {}
        };
    }
}
