package dev.varve.storage.io;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatNoException;
import static org.assertj.core.api.Assumptions.assumeThat;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.IntUnaryOperator;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The test's thread is the event loop. The system reads a real file, and the test changes what it reports. */
@NeedsLinuxCalls
@Timeout(120)
class DirectReadsTest {

    private static final int LENGTH = 1_000;
    private static final int STRIDE = 2 * LinuxFunctions.PAGE_BYTES + 17;
    private static final int PIECES = 200;
    private static final int EIO = 5;
    private static final int EAGAIN = 11;

    private final LinuxCalls calls = Objects.requireNonNull(LinuxCalls.instance());
    private final byte[] contents = new byte[PIECES * STRIDE];

    /** The aligned length of each read. */
    private final List<Integer> reads = new ArrayList<>();

    /** The aligned offset of each read. */
    private final List<Long> offsets = new ArrayList<>();

    private IntUnaryOperator results = IntUnaryOperator.identity();
    private boolean spoilsDescriptors;
    private int submits;
    private Path path;
    private LinuxFile file;
    private DeviceQueue queue;

    /** Its reads wait for a place in the device's queue, so that a busy machine fails none. */
    private final class Context extends AioContext {
        Context(long id) {
            super(id, 0);
        }

        @Override
        void prepare(int slot, int descriptor, long offset, int length) {
            reads.add(length);
            offsets.add(offset);
            super.prepare(slot, spoilsDescriptors && reads.size() % 2 == 0 ? -1 : descriptor, offset, length);
        }

        @Override
        void submit(Listener listener) {
            submits++;
            super.submit(listener);
        }

        @Override
        void reap(long nanos, Listener listener) {
            super.reap(nanos, (slot, result) -> listener.ended(slot, results.applyAsInt(result)));
        }
    }

    @BeforeEach
    void open(@TempDir Path directory) throws Exception {
        assumeThat(Files.getFileStore(directory).type()).isIn("ext4", "xfs");
        try (AioContext context = AioContext.open()) {
            assumeThat(context).as("the system allows AIO").isNotNull();
        }
        new Random(1).nextBytes(contents);
        path = directory.resolve("f");
        try (StoreFile written = DiskFileSystem.instance().create(path)) {
            written.write(ByteBuffer.wrap(contents), 0);
            written.sync();
        }
        dropFromPageCache();
        file = openFile(-1); // Other files have taken more than the memory for mappings.
        useQueue(new DeviceQueue(1 << 20, () -> new Context(AioContext.setUp())));
    }

    @AfterEach
    void close() throws IOException {
        if (queue != null) {
            queue.close();
            file.close();
        }
    }

    private LinuxFile openFile(long mappable) throws IOException {
        LinuxFile opened = LinuxFile.open(calls, path, LinuxCalls.O_RDONLY, new AtomicLong(mappable), new AtomicLong());
        opened.expectSeldomReads();
        return opened;
    }

    private void useQueue(DeviceQueue next) {
        if (queue != null) {
            queue.close();
        }
        queue = next;
        queue.attach();
    }

    private void dropFromPageCache() throws Exception {
        for (int tries = 0; tries < 20 && cachedPieces() > 0; tries++) {
            Process dd = new ProcessBuilder("dd", "if=" + path, "iflag=nocache", "count=0", "status=none").start();
            assertThat(dd.waitFor()).isZero();
        }
        assumeThat(cachedPieces())
                .as("the system drops pages, and has cachestat")
                .isZero();
    }

    private int cachedPieces() throws IOException {
        LinuxCalls.Descriptor descriptor = calls.open(path, LinuxCalls.O_RDONLY);
        int cached = 0;
        for (int piece = 0; piece < PIECES; piece++) {
            cached += calls.mayBeCached(descriptor, (long) piece * STRIDE, LENGTH) ? 1 : 0;
        }
        calls.close(descriptor);
        return cached;
    }

    private static DirectReads request() {
        return Objects.requireNonNull(DirectReads.ofThread());
    }

    /** Makes an attempt at some positions. Returns how many it has found, after it has compared their bytes. */
    private int attempt(DirectReads request, int... positions) throws IOException {
        int found = 0;
        DirectReads.begin(request);
        try {
            for (int position : positions) {
                ByteBuffer target = ByteBuffer.allocate(LENGTH);
                if (file.readResident(target, position)) {
                    assertThat(target.array()).isEqualTo(Arrays.copyOfRange(contents, position, position + LENGTH));
                    found++;
                }
            }
        } finally {
            DirectReads.end(request);
        }
        return found;
    }

    private static int[] first(int count) {
        return IntStream.range(0, count).map(piece -> piece * STRIDE).toArray();
    }

    private AtomicBoolean start(DirectReads request) {
        return start("a tenant", request);
    }

    private AtomicBoolean start(String tenant, DirectReads request) {
        assertThat(request.hasMisses()).isTrue();
        AtomicBoolean resumed = new AtomicBoolean();
        request.await(tenant, () -> assertThat(resumed.getAndSet(true)).isFalse());
        return resumed;
    }

    private void turnUntil(AtomicBoolean resumed) {
        while (!resumed.get()) {
            assertThat(queue.submit())
                    .as("the loop knows that it must not sleep")
                    .isTrue();
            queue.reap(10_000_000);
        }
    }

    private DirectReads fetch(int... positions) throws IOException {
        DirectReads request = request();
        assertThat(attempt(request, positions)).isZero();
        turnUntil(start(request));
        return request;
    }

    private long descriptors() throws IOException {
        try (Stream<Path> all = Files.list(Path.of("/proc/self/fd"))) {
            return all.filter(this::isOfFile).count();
        }
    }

    private boolean isOfFile(Path link) {
        try {
            return Files.readSymbolicLink(link).toString().startsWith(path.toString());
        } catch (IOException _) {
            return false;
        }
    }

    @Test
    void oneCallStartsTheMissesOfAllRequests() throws IOException {
        DirectReads other = request();
        assertThat(attempt(other, 50 * STRIDE)).isZero();
        AtomicBoolean resumed = start(other);

        assertThat(attempt(fetch(first(25)), first(25))).isEqualTo(25);

        turnUntil(resumed);
        assertThat(submits).isOne();
        assertThat(reads).hasSize(26).allMatch(length -> length <= 3 * 512);
    }

    @Test
    void morePiecesThanSlotsWaitForTheirTurn() throws IOException {
        assertThat(attempt(fetch(first(PIECES)), first(PIECES))).isEqualTo(PIECES);
        assertThat(cachedPieces())
                .as("pieces that were read once, but are cached")
                .isLessThan(PIECES / 10);
    }

    @Test
    void aTenantWithManyRequestsDoesNotKeepAnotherFromTheDevice() throws IOException {
        List<AtomicBoolean> ofBusy = new ArrayList<>();
        for (int piece = 0; piece < PIECES - 1; piece++) {
            DirectReads request = request();
            assertThat(attempt(request, piece * STRIDE)).isZero();
            ofBusy.add(start("busy", request));
        }
        DirectReads other = request();
        assertThat(attempt(other, (PIECES - 1) * STRIDE)).isZero();
        AtomicBoolean resumed = start("other", other);

        assertThat(queue.submit()).isTrue();

        assertThat(offsets.indexOf((PIECES - 1L) * STRIDE & -512))
                .as("its place at the device")
                .isOne();
        turnUntil(resumed);
        ofBusy.forEach(this::turnUntil);
        assertThat(offsets).hasSize(PIECES).doesNotHaveDuplicates();
    }

    @Test
    void theLastPieceEndsWithinASector() throws IOException {
        assertThat(attempt(fetch(contents.length - LENGTH), contents.length - LENGTH))
                .isOne();
    }

    @Test
    void aPieceThatIsReadAgainComesIntoThePageCache() throws Exception {
        var _ = fetch(STRIDE);
        for (DirectReads request = request(); attempt(request, STRIDE) == 0; request = request()) {
            turnUntil(start(request));
        }
        assertThat(cachedPieces()).isOne();
    }

    @Test
    void neighboursShareTheirPages() throws IOException {
        var _ = attempt(fetchIfMissed(0, LENGTH, 2 * LENGTH, 3 * LENGTH, 4 * LENGTH, 5 * LENGTH), 0);
        assertThat(reads).hasSizeLessThan(3);
    }

    private DirectReads fetchIfMissed(int... positions) throws IOException {
        DirectReads request = request();
        if (attempt(request, positions) < positions.length && request.hasMisses()) {
            turnUntil(start(request));
        }
        return request;
    }

    @Test
    void cachedPiecesAndSmallStoresAreNotReadDirectly() throws IOException {
        assertThat(file.read(ByteBuffer.allocate(100), 0)).isEqualTo(100);
        assertThat(attempt(fetchIfMissed(0), 0)).isOne();
        file.close();
        file = openFile(contents.length);
        var _ = fetchIfMissed(first(10));
        assertThat(reads).isEmpty();
    }

    /** Negative numbers are errors, and the others short reads. */
    @ParameterizedTest
    @ValueSource(ints = {-EIO, -EAGAIN, 0, 512, LENGTH - 1})
    void aFailedReadIsLeftToAnOrdinaryOne(int result) throws IOException {
        results = _ -> result;
        DirectReads request = fetch(0);
        assertThat(Objects.requireNonNull(onlyPiece(request)).bytes).isNull();

        var _ = attempt(request, 0);

        assertThat(request.hasMisses()).isFalse();
        ByteBuffer target = ByteBuffer.allocate(LENGTH);
        assertThat(file.read(target, 0)).isEqualTo(LENGTH);
        assertThat(target.array()).isEqualTo(Arrays.copyOf(contents, LENGTH));
        results = IntUnaryOperator.identity();
        assertThat(attempt(fetch(STRIDE), STRIDE)).as("the next read").isOne();
    }

    private DirectReads.Piece onlyPiece(DirectReads request) {
        return request.find(file.direct, 0, LENGTH);
    }

    @Test
    void aTruncatedFileGivesNoBytes() throws IOException {
        DirectReads request = request();
        assertThat(attempt(request, 0)).isZero();
        try (FileChannel channel = FileChannel.open(path, StandardOpenOption.WRITE)) {
            channel.truncate(LENGTH / 2);
        }
        turnUntil(start(request));
        assertThat(attempt(request, 0)).isZero();
        assertThat(request.hasMisses()).isFalse();
    }

    @Test
    void aRefusedReadDoesNotStopTheOthersOfItsCall() throws IOException {
        spoilsDescriptors = true;
        DirectReads request = fetch(first(10));
        assertThat(attempt(request, 0, 2 * STRIDE, 4 * STRIDE, 6 * STRIDE, 8 * STRIDE))
                .isEqualTo(5);
        assertThat(request.find(file.direct, STRIDE, LENGTH).bytes).isNull();
    }

    @Test
    void largerSectorsAreTriedBeforeAFileIsGivenUp() throws IOException {
        results = _ -> -AioContext.EINVAL;
        var _ = fetch(0);
        results = IntUnaryOperator.identity();
        assertThat(attempt(fetch(STRIDE), STRIDE)).isOne();
        assertThat(reads.getLast()).isEqualTo(4096);

        results = _ -> -AioContext.EINVAL;
        var _ = fetch(2 * STRIDE);
        var _ = fetchIfMissed(3 * STRIDE);
        assertThat(reads).hasSize(3);
    }

    @Test
    void aSystemWithoutAioIsAskedOnce() throws IOException {
        useQueue(new DeviceQueue(1 << 20, () -> null));
        assertThat(onlyPiece(fetch(0)).bytes).isNull();
        assertThat(DirectReads.ofThread()).isNull();
    }

    @Test
    void aLackOfMemoryForTheBuffersIsLikeARefusal() throws IOException {
        useQueue(new DeviceQueue(1 << 20, () -> {
            throw new OutOfMemoryError("Cannot reserve direct buffer memory");
        }));
        DirectReads request = request();
        assertThat(attempt(request, 0)).isZero();
        AtomicBoolean resumed = start(request);

        assertThatNoException().isThrownBy(queue::submit);

        assertThat(resumed).isTrue();
        assertThat(DirectReads.ofThread()).isNull();
    }

    @Test
    void aFileThatIsClosedBeforeItsReadFailsIt() throws IOException {
        DirectReads request = request();
        assertThat(attempt(request, 0)).isZero();
        AtomicBoolean resumed = start(request);
        file.close();

        turnUntil(resumed);

        assertThat(reads).isEmpty();
        assertThat(descriptors()).isZero();
    }

    @Test
    void aFileMayBeClosedAndDeletedDuringItsRead() throws IOException {
        DirectReads request = request();
        assertThat(attempt(request, 0)).isZero();
        AtomicBoolean resumed = start(request);
        assertThat(queue.submit()).isTrue();
        assertThat(descriptors()).isEqualTo(2);
        file.close();
        Files.delete(path);
        assertThat(descriptors()).isZero();

        turnUntil(resumed);

        assertThat(onlyPiece(request).bytes).isEqualTo(Arrays.copyOf(contents, LENGTH));
    }

    @Test
    void closingTheQueueResumesEveryRequest() throws IOException {
        DirectReads request = request();
        assertThat(attempt(request, first(PIECES))).isZero();
        AtomicBoolean resumed = start(request);
        assertThat(queue.submit()).isTrue();

        queue.close();

        assertThat(resumed).isTrue();
    }

    @Test
    void theBytesOfAllRequestsAreLimitedAndFreedEvenIfNobodyTakesThem() throws IOException {
        useQueue(new DeviceQueue(12 * LENGTH, () -> new Context(AioContext.setUp())));
        var _ = fetch(first(10));
        DirectReads second = request();
        assertThat(attempt(second, 20 * STRIDE)).isZero();
        assertThat(second.hasMisses()).isFalse();

        assertThat(List.of(queue.submit(), queue.submit())).containsOnly(false);

        assertThat(queue.freeBytes).isEqualTo(12 * LENGTH);
    }

    @Test
    void aRequestThatWaitsAgainKeepsItsBytes() throws IOException {
        DirectReads request = fetch(0);
        assertThat(attempt(request, 0, STRIDE)).isOne();
        AtomicBoolean resumed = start(request);
        assertThat(List.of(queue.submit(), queue.submit(), queue.submit())).containsOnly(true);
        turnUntil(resumed);
        assertThat(attempt(request, 0, STRIDE)).isEqualTo(2);
    }

    @Test
    void anotherThreadCannotWait() throws IOException {
        DirectReads request = request();
        assertThat(attempt(request, 0)).isZero();
        assertThat(CompletableFuture.supplyAsync(request::hasMisses, Thread::startVirtualThread)
                        .join())
                .isFalse();
    }
}
