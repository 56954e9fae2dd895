package dev.varve.storage.log;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.storage.format.FileHeader;
import dev.varve.storage.format.FileKind;
import dev.varve.storage.format.FileName;
import dev.varve.storage.io.DiskFileSystem;
import dev.varve.storage.io.FileSystem;
import dev.varve.storage.io.InterceptedFiles;
import dev.varve.storage.io.IoErrors;
import dev.varve.storage.io.Ticker;
import dev.varve.storage.io.WriteStalls;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(60)
class SegmentAllocatorTest {

    private static final int SEGMENT_BYTES = 64 << 10;
    private static final Duration PATIENCE = Duration.ofSeconds(20);

    @TempDir
    Path directory;

    private final List<String> calls = new CopyOnWriteArrayList<>();
    private final List<SegmentAllocator.Fresh> taken = new ArrayList<>();

    /** What a call to the files does before it is made. */
    private volatile InterceptedFiles.BeforeCall before = (method, bytes) -> {};

    /** What writing a segment down fails with. */
    private volatile @Nullable IOException registryFailure;

    private SegmentAllocator allocator;
    private final SegmentSet segments = new SegmentSet();

    private final AtomicInteger ids = new AtomicInteger();
    private final SegmentRegistry registry = new SegmentRegistry() {
        @Override
        public long nextFileId() {
            return FileName.id(7, ids.incrementAndGet());
        }

        @Override
        public void segmentCreated(long id) throws IOException {
            calls.add("registered " + FileName.count(id));
            IOException failure = registryFailure;
            if (failure != null) {
                throw failure;
            }
        }

        @Override
        public void segmentRemoved(long id) {
            calls.add("removed " + FileName.count(id));
        }
    };

    @BeforeEach
    void create() {
        FileSystem files = InterceptedFiles.wrap(DiskFileSystem.instance(), (method, bytes) -> {
            calls.add(method);
            before.of(method, bytes);
        });
        allocator = new SegmentAllocator(
                files,
                directory,
                TestLog.STORE,
                SEGMENT_BYTES,
                SEGMENT_BYTES,
                registry,
                segments,
                new SharedDisk().join(true),
                new WriteStalls(Ticker.system()));
    }

    @AfterEach
    void close() throws IOException {
        before = (method, bytes) -> {};
        allocator.close();
        for (SegmentAllocator.Fresh fresh : taken) {
            fresh.file().close();
        }
    }

    private SegmentAllocator.Fresh take(int bytes) throws IOException {
        SegmentAllocator.Fresh fresh = allocator.take(bytes);
        taken.add(fresh);
        return fresh;
    }

    /** Takes a segment as soon as there is one; until then it must be refused by these words. */
    private SegmentAllocator.Fresh takeWhenPossible(int bytes, String words) throws IOException {
        long deadline = System.nanoTime() + PATIENCE.toNanos();
        while (true) {
            try {
                return take(bytes);
            } catch (IOException e) {
                assertThat(e).hasMessageContaining(words);
                assertThat(System.nanoTime()).as("there is none yet").isLessThan(deadline);
                Thread.onSpinWait();
            }
        }
    }

    private List<String> names() throws IOException {
        return DiskFileSystem.instance().list(directory);
    }

    @Test
    void aSegmentIsOnTheDeviceBeforeItIsWrittenDown() throws IOException {
        allocator.start(false);
        SegmentAllocator.Fresh fresh = take(100);
        allocator.stop();
        assertThat(calls)
                .startsWith(
                        "usableBytes", // At the start.
                        "usableBytes",
                        "create",
                        "preallocate",
                        "hasBlocks",
                        "nextData",
                        "write",
                        "sync",
                        "syncDirectory",
                        "registered 1");
        ByteBuffer header = ByteBuffer.allocate(FileHeader.BYTES);
        fresh.file().read(header, 0);
        FileName name = new FileName(FileKind.LOG, fresh.id());
        assertThat(FileHeader.check(header.flip(), name, TestLog.STORE).preallocatedBytes())
                .isEqualTo(SEGMENT_BYTES);
        assertThat(fresh.file().size()).isEqualTo(SEGMENT_BYTES);
        assertThat(names()).contains(name.toString());
    }

    @Test
    void everySegmentIsAnotherOne() throws IOException {
        allocator.start(false);
        List<Long> seen = new ArrayList<>();
        for (int i = 0; i < 20; i++) {
            seen.add(take(SEGMENT_BYTES).id());
        }
        assertThat(seen).doesNotHaveDuplicates().isSorted();
    }

    @Test
    void aSpareThatIsTooSmallIsRemoved() throws IOException {
        allocator.start(false);
        allocator.requireSpare();
        take(3 * SEGMENT_BYTES);
        allocator.stop();
        assertThat(calls).containsSubsequence("registered 1", "registered 2", "removed 1", "delete");
        assertThat(names()).doesNotContain(new FileName(FileKind.LOG, FileName.id(7, 1)).toString());
    }

    @Test
    void aRecordThatIsTooLargeForTheSpareGetsALargerOneAndTheNextIsAsUsual() throws IOException {
        allocator.start(false);
        assertThat(take(3 * SEGMENT_BYTES).capacity()).isEqualTo(3 * SEGMENT_BYTES);
        assertThat(take(SEGMENT_BYTES).capacity()).isEqualTo(SEGMENT_BYTES);
    }

    @Test
    void aFullDiskIsToldAtOnceAndOvercomeWhenSpaceReturns() throws IOException {
        before = (method, bytes) -> {
            if (method.equals("preallocate")) {
                throw new IoErrors.DiskFullException("No space left on device");
            }
        };
        allocator.start(false);
        assertThatThrownBy(() -> take(100)).isInstanceOf(IoErrors.DiskFullException.class);
        assertThat(allocator.diskFull()).isTrue();
        assertThat(names()).as("what was begun is removed").isEmpty();
        before = (method, bytes) -> {};
        assertThat(takeWhenPossible(100, "No space").capacity()).isEqualTo(SEGMENT_BYTES);
        assertThat(allocator.diskFull()).isFalse();
    }

    @Test
    void oneRecordThatFindsNoSpaceDoesNotKeepSmallerOnesFromTheirs() throws IOException {
        allocator.start(false);
        take(100);
        before = (method, bytes) -> {
            if (method.equals("preallocate") && bytes > SEGMENT_BYTES) {
                throw new IoErrors.DiskFullException("No space left on device");
            }
        };
        assertThatThrownBy(() -> take(100 * SEGMENT_BYTES)).isInstanceOf(IoErrors.DiskFullException.class);
        assertThat(takeWhenPossible(100, "No space").capacity()).isEqualTo(SEGMENT_BYTES);
    }

    @Test
    void aSpareIsKeptWhileThereIsNoSpaceForALargerOne() throws IOException {
        before = (method, bytes) -> {
            if (method.equals("preallocate") && bytes > SEGMENT_BYTES) {
                throw new IoErrors.DiskFullException("No space left on device");
            }
        };
        allocator.start(false);
        allocator.requireSpare();
        assertThatThrownBy(() -> take(3 * SEGMENT_BYTES)).isInstanceOf(IoErrors.DiskFullException.class);
        before = (method, bytes) -> {
            if (method.equals("preallocate")) {
                throw new IoErrors.DiskFullException("No space left on device");
            }
        };
        allocator.requireSpare();
        assertThat(take(SEGMENT_BYTES).capacity()).isEqualTo(SEGMENT_BYTES);
        assertThatThrownBy(allocator::requireSpare).isInstanceOf(IoErrors.DiskFullException.class);
        assertThat(allocator.diskFull()).isTrue();
    }

    @Test
    void aFileThatCouldNotBeWrittenDownIsKeptForTheNextAttempt() throws IOException {
        registryFailure = new IoErrors.DiskFullException("No space left on device");
        allocator.start(false);
        assertThatThrownBy(() -> take(100)).isInstanceOf(IoErrors.DiskFullException.class);
        assertThat(names()).hasSize(1);
        registryFailure = null;
        SegmentAllocator.Fresh fresh = takeWhenPossible(100, "No space");
        assertThat(FileName.count(fresh.id())).isEqualTo(1);
        assertThat(calls.stream().filter("preallocate"::equals).count()).isLessThanOrEqualTo(2);
    }

    @Test
    void anUnforeseenErrorIsToldAndDoesNotEndTheThread() throws IOException {
        before = (method, bytes) -> {
            if (method.equals("preallocate")) {
                throw new IllegalStateException("unforeseen");
            }
        };
        allocator.start(false);
        assertThatThrownBy(() -> take(100)).isInstanceOf(IOException.class).hasMessageContaining("unforeseen");
        assertThat(allocator.diskFull()).isFalse();
        before = (method, bytes) -> {};
        assertThat(takeWhenPossible(100, "unforeseen").capacity()).isEqualTo(SEGMENT_BYTES);
    }

    @Test
    void whoeverWaitsForASegmentWhenTheLogIsClosedIsToldSo() throws Exception {
        CountDownLatch making = new CountDownLatch(1);
        CountDownLatch goOn = new CountDownLatch(1);
        before = (method, bytes) -> {
            if (method.equals("preallocate")) {
                making.countDown();
                await(goOn);
            }
        };
        allocator.start(false);
        making.await();
        CompletableFuture<SegmentAllocator.Fresh> waiting = CompletableFuture.supplyAsync(this::takeUnchecked);
        Thread closer = Thread.ofPlatform().start(allocator::stop);
        assertThatThrownBy(waiting::get).hasRootCauseMessage("the log is closed");
        assertThat(closer.isAlive())
                .as("the thread that makes segments is waited for")
                .isTrue();
        goOn.countDown();
        closer.join();
        assertThat(calls).as("it ended what it had begun").contains("registered 1");
    }

    private SegmentAllocator.Fresh takeUnchecked() {
        try {
            return allocator.take(100);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static void await(CountDownLatch latch) {
        try {
            latch.await();
        } catch (InterruptedException e) {
            throw new IllegalStateException(e);
        }
    }

    @Test
    void segmentsGrowWithWhatIsStoredAndShrinkWithTheDisk() throws IOException {
        int largest = 64 << 20;
        assertThat(new DiskShare(0, 100L << 30, largest).next(0, 100L << 30)).isEqualTo(256 << 10);
        assertThat(new DiskShare(3 << 20, 100L << 30, largest).next(0, 100L << 30))
                .isEqualTo(3 << 20);
        assertThat(new DiskShare(50L << 30, 100L << 30, largest).next(0, 100L << 30))
                .isEqualTo(largest);
        assertThat(new DiskShare(0, 100L << 30, largest).next(9 << 20, 100L << 30))
                .isEqualTo(9 << 20);
        DiskShare small = new DiskShare(100 << 20, 60 << 20, largest);
        assertThat(small.next(0, small.room())).isEqualTo(20 << 20);
        assertThat(small.deleteBytes()).isEqualTo(8 << 20);
        DiskShare nearlyFull = new DiskShare(150 << 20, 13 << 20, largest);
        assertThat(nearlyFull.next(0, nearlyFull.room())).isBetween(2 << 20, 3 << 20);
        assertThatThrownBy(() -> nearlyFull.next(7 << 20, nearlyFull.room()))
                .isInstanceOf(IoErrors.DiskFullException.class)
                .hasMessageContaining("7340032")
                .hasMessageContaining("13631488");
        assertThat(new DiskShare(0, 16 << 20, largest).deleteBytes())
                .as("of a tiny disk a sixteenth")
                .isEqualTo(1 << 20);
    }

    @Test
    void theRoomIsMeasuredUntilTheDiskHasBeenMeasuredForTheNextSegment() throws IOException {
        List<Long> rooms = new CopyOnWriteArrayList<>();
        before = (method, bytes) -> {
            before = (_, _) -> {};
            rooms.add(allocator.room(0));
        };
        allocator.start(false);
        allocator.requireSpare();
        assertThat(calls).startsWith("usableBytes", "usableBytes");
        assertThat(rooms)
                .singleElement()
                .matches(room -> room <= directory.toFile().getTotalSpace());
    }

    @Test
    void theSpareIsGivenBackWhenTheLogEnds() throws IOException {
        allocator.start(false);
        allocator.requireSpare();
        allocator.stop();
        allocator.giveBack();
        assertThat(calls).containsSubsequence("registered 1", "removed 1", "delete");
        assertThat(names()).isEmpty();
    }
}
