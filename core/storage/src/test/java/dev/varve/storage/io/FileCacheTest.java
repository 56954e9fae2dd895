package dev.varve.storage.io;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedChannelException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.SplittableRandom;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Timeout(120)
class FileCacheTest {

    private static final int LIMIT = 3;

    @TempDir
    Path directory;

    private final FileCache cache = new FileCache(LIMIT);
    private final List<CachedFile> files = new ArrayList<>();
    private final AtomicInteger opens = new AtomicInteger();
    private final AtomicInteger descriptors = new AtomicInteger();
    private FileSystem disk = DiskFileSystem.instance();
    private volatile InterceptedFiles.BeforeCall before = (_, _) -> {};

    /** Adds files that each hold their own number. */
    private void add(int count) throws IOException {
        for (int i = 0; i < count; i++) {
            Path path = directory.resolve("f" + files.size());
            Files.write(path, ByteBuffer.allocate(4).putInt(files.size()).array());
            files.add(cache.lazy(() -> open(path)));
        }
    }

    private StoreFile open(Path path) throws IOException {
        before.of("open", 0);
        opens.incrementAndGet();
        descriptors.incrementAndGet();
        return InterceptedFiles.wrap(disk.open(path), (method, bytes) -> {
            descriptors.addAndGet(method.equals("close") ? -1 : 0);
            before.of(method, bytes);
        });
    }

    private int read(int number) throws IOException {
        ByteBuffer bytes = ByteBuffer.allocate(4);
        assertThat(files.get(number).read(bytes, 0)).isEqualTo(4);
        return bytes.getInt(0);
    }

    private void readFrom(int first) throws IOException {
        for (int i = first; i < files.size(); i++) {
            assertThat(read(i)).isEqualTo(i);
        }
    }

    @AfterEach
    void close() throws IOException {
        before = (_, _) -> {};
        for (CachedFile file : files) {
            file.close();
        }
        assertThat(descriptors).hasValue(0);
    }

    @Test
    void aFileThatIsReadOftenStaysOpenWhileOthersPass() throws IOException {
        add(50);
        assertThat(opens).hasValue(0);
        for (int i = 1; i < 50; i++) {
            assertThat(read(0)).isZero();
            assertThat(read(i)).isEqualTo(i);
            assertThat(descriptors).hasValueLessThanOrEqualTo(LIMIT);
        }
        assertThat(opens).hasValueBetween(50, 52);
    }

    @Test
    void aWrittenFileKeepsItsDescriptorUntilItIsUnpinned() throws IOException {
        add(10);
        files.getFirst().write(ByteBuffer.allocate(4).putInt(0, 77), 0);
        readFrom(1);
        files.getFirst().sync();
        assertThat(opens).hasValue(10);
        assertThat(descriptors).hasValue(LIMIT + 1);

        files.getFirst().unpin();
        assertThat(descriptors).hasValue(LIMIT);
        readFrom(1);
        assertThat(read(0)).isEqualTo(77);
    }

    @Test
    void aReadIsRepeatedIfTheDescriptorIsClosedUnderIt() throws IOException {
        add(10);
        readFrom(9);
        before = (_, _) -> {
            before = (_, _) -> {};
            for (int i = 0; i < 9; i++) {
                assertThat(read(i)).isEqualTo(i);
            }
        };
        assertThat(read(9)).isEqualTo(9);
        assertThat(opens).hasValue(11);
    }

    @Test
    void aResidentReadOpensNothingAndAnEvictedFileIsNotMappedAgain() throws IOException {
        add(10);
        readFrom(0);
        assertThat(files.getFirst().readResident(ByteBuffer.allocate(4), 0)).isFalse();
        assertThat(opens).hasValue(10);
        assertThat(read(0)).isZero();
        assertThat(files.getFirst().readMapped(new byte[4], 0, 4, 0)).isFalse();
    }

    @Test
    void aReopenedFileGetsItsHintsAgain() throws IOException {
        add(10);
        files.getFirst().expectSeldomReads();
        files.getFirst().expectFrequentReads();
        readFrom(1);
        List<String> calls = new ArrayList<>();
        before = (method, _) -> calls.add(method);
        assertThat(read(0)).isZero();
        assertThat(calls).containsSubsequence("open", "expectSeldomReads", "expectFrequentReads", "read");
    }

    @Test
    void aFailedOpenOrCloseHarmsNoLaterRead() throws IOException {
        add(10);
        before = (method, _) -> {
            throw new IOException("cannot " + method);
        };
        assertThatThrownBy(() -> read(0)).hasMessage("cannot open");
        List<StoreFile> failing = new ArrayList<>();
        for (int i = 0; i < LIMIT; i++) {
            StoreFile real = disk.openForRead(directory.resolve("f0"));
            failing.add(real);
            var _ = cache.adopt(InterceptedFiles.wrap(real, before), () -> real);
        }
        before = (_, _) -> {};
        readFrom(0);
        for (StoreFile file : failing) {
            file.close();
        }
    }

    @Test
    void aClosedFileIsNotOpenedAgain() throws IOException {
        add(1);
        files.getFirst().close();
        assertThatThrownBy(() -> read(0)).isInstanceOf(ClosedChannelException.class);
        assertThat(opens).hasValue(0);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void manyThreadsReadTheRightFilesWhileTheyEvictEachOther(boolean channels) throws Exception {
        disk = channels ? DiskFileSystem.byChannels() : disk;
        add(12);
        int threads = 4;
        List<Callable<Void>> readers = new ArrayList<>();
        for (int i = 0; i < threads; i++) {
            SplittableRandom random = new SplittableRandom(i);
            readers.add(() -> {
                for (int reads = 0; reads < 2000; reads++) {
                    int number = random.nextInt(files.size());
                    byte[] mapped = new byte[4];
                    boolean isMapped = files.get(number).readMapped(mapped, 0, 4, 0);
                    assertThat(isMapped ? ByteBuffer.wrap(mapped).getInt() : read(number))
                            .isEqualTo(number);
                    assertThat(descriptors).hasValueLessThanOrEqualTo(LIMIT + 2 * threads);
                }
                return null;
            });
        }
        try (ExecutorService pool = Executors.newFixedThreadPool(threads)) {
            for (Future<Void> reader : pool.invokeAll(readers)) {
                reader.get();
            }
        }
    }

    @Test
    void theLimitIsHalfOfTheDescriptorsOfTheProcess() {
        String limits = "Max processes   9   9   processes\nMax open files    %s    1048576    files\n";
        assertThat(FileCache.filesMax(limits.formatted("1024"))).isEqualTo(512);
        assertThat(FileCache.filesMax(limits.formatted("1048576"))).isEqualTo(16_384);
        assertThat(FileCache.filesMax("")).isEqualTo(5120);
    }
}
