package dev.varve.storage.io;

import static java.lang.foreign.ValueLayout.ADDRESS;
import static java.lang.foreign.ValueLayout.JAVA_BYTE;
import static java.lang.foreign.ValueLayout.JAVA_INT;
import static java.lang.foreign.ValueLayout.JAVA_LONG;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;

import java.io.IOException;
import java.lang.foreign.Arena;
import java.lang.foreign.FunctionDescriptor;
import java.lang.foreign.Linker;
import java.lang.foreign.MemorySegment;
import java.lang.invoke.MethodHandle;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@NeedsLinuxCalls
@SuppressWarnings("restricted") // It asks the system itself, for what the product has no use.
class LinuxFileTest {

    private static final int PAGE = 4096;
    private static final int PAGES = 64;
    private static final int TRIES = 20;
    private static final Duration PATIENCE = Duration.ofSeconds(20);

    private static final MethodHandle MINCORE = Linker.nativeLinker()
            .downcallHandle(
                    Linker.nativeLinker().defaultLookup().findOrThrow("mincore"),
                    FunctionDescriptor.of(JAVA_INT, ADDRESS, JAVA_LONG, ADDRESS));

    private final LinuxCalls calls = Objects.requireNonNull(LinuxCalls.instance());
    private final byte[] contents = new byte[PAGES * PAGE];
    private final ByteBuffer target = ByteBuffer.allocate(1_000);
    private Path path;

    @BeforeEach
    void write(@TempDir Path directory) throws Exception {
        new Random(1).nextBytes(contents);
        path = directory.resolve("f");
        try (StoreFile file = DiskFileSystem.instance().create(path)) {
            file.write(ByteBuffer.wrap(contents), 0);
            file.sync();
        }
        forgetIt();
    }

    /**
     * Has the system give up the pages that it has of the file: again and again, since somebody else may hold one at
     * that moment.
     */
    private void forgetIt() throws Exception {
        for (int tries = 0; tries == 0 || (tries < TRIES && kept(0, PAGES, 1) > 0); tries++) {
            Process dd = new ProcessBuilder("dd", "if=" + path, "iflag=nocache", "count=0")
                    .redirectErrorStream(true)
                    .start();
            dd.getInputStream().readAllBytes();
            assertThat(dd.waitFor()).isZero();
        }
        assumeThat(kept(0, PAGES, 1)).as("the system lets go of a file").isZero();
    }

    private LinuxFile open(long mappable) throws IOException {
        return open(mappable, new AtomicLong());
    }

    private LinuxFile open(long mappable, AtomicLong fitting) throws IOException {
        return LinuxFile.open(calls, path, LinuxCalls.O_RDONLY, new AtomicLong(mappable), fitting);
    }

    private void read(LinuxFile file, int position) throws IOException {
        assertThat(file.read(target.clear(), position)).isEqualTo(target.capacity());
        assertThat(target.array()).isEqualTo(Arrays.copyOfRange(contents, position, position + target.capacity()));
    }

    private boolean isKept(int position) throws Exception {
        return kept(position / PAGE, position / PAGE + 1, 1) > 0;
    }

    private void assumeTheSystemCanReadWithoutKeeping() throws Exception {
        LinuxCalls.Descriptor descriptor = calls.open(path, LinuxCalls.O_RDONLY);
        calls.read(descriptor, target.clear(), 0, false);
        calls.close(descriptor);
        assumeThat(isKept(0)).as("kept by a system that knows no better").isFalse();
    }

    /** Reads pages far from each other, each at an offset. */
    private void readPages(LinuxFile file, int offset) throws IOException {
        for (int page = 0; page < PAGES; page += 4) {
            read(file, page * PAGE + offset);
        }
    }

    /** Of these pages: the system may keep one that somebody else holds at that moment. */
    private int kept() throws Exception {
        return kept(0, PAGES, 4);
    }

    /** How many of them the file says to be in memory. */
    private int resident(LinuxFile file) throws IOException {
        int resident = 0;
        for (int page = 0; page < PAGES; page += 4) {
            resident += file.readResident(target.clear(), (long) page * PAGE) ? 1 : 0;
        }
        return resident;
    }

    /** How many of these pages are in memory, as the system says, which does not read them for that. */
    private int kept(int from, int to, int step) throws Exception {
        LinuxCalls.Descriptor descriptor = calls.open(path, LinuxCalls.O_RDONLY);
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment pages = arena.allocate(PAGES);
            ask(Objects.requireNonNull(calls.map(descriptor, false, 0, contents.length, arena)), pages);
            int kept = 0;
            for (int page = from; page < to; page += step) {
                kept += pages.get(JAVA_BYTE, page) & 1;
            }
            return kept;
        } finally {
            calls.close(descriptor);
        }
    }

    private static void ask(MemorySegment mapped, MemorySegment pages) {
        try {
            assertThat((int) MINCORE.invokeExact(mapped, mapped.byteSize(), pages))
                    .isZero();
        } catch (Throwable e) {
            throw new AssertionError(e);
        }
    }

    /** Waits until these pages have all arrived. */
    private void awaitPages(int from, int to) throws Exception {
        long end = System.nanoTime() + PATIENCE.toNanos();
        while (kept(from, to, 1) < to - from) {
            assertThat(System.nanoTime())
                    .as(kept(from, to, 1) + " of the pages from " + from + " to " + to)
                    .isLessThan(end);
        }
    }

    /**
     * Reads one piece, and waits for the 64 KiB around it. The piece reaches beyond the end of the file, so it never
     * counts as in memory. A quick disk could deliver any other piece while the file asks whether it is in memory.
     */
    private void readAndAwaitSurroundings(LinuxFile file) throws Exception {
        int bytes = target.capacity() / 2;
        assertThat(file.read(target.clear(), contents.length - bytes)).isEqualTo(bytes);
        assertThat(Arrays.copyOf(target.array(), bytes))
                .isEqualTo(Arrays.copyOfRange(contents, contents.length - bytes, contents.length));
        awaitPages(PAGES - 16, PAGES);
    }

    @Test
    void whatIsReadSeldomIsKeptIfItIsReadAgain() throws Exception {
        assumeTheSystemCanReadWithoutKeeping();
        try (LinuxFile file = open(-1)) {
            file.expectSeldomReads();
            readPages(file, 0);
            assertThat(kept()).isLessThan(PAGES / 4 / 2);
            readPages(file, 100);
            assertThat(kept()).isGreaterThan(PAGES / 4 / 2);
        }
    }

    @Test
    void askingForWhatIsInMemoryHasNothingKeptEither() throws Exception {
        assumeTheSystemCanReadWithoutKeeping();
        try (LinuxFile file = open(-1)) {
            file.expectSeldomReads();
            List<Integer> missed = new ArrayList<>(); // A page that a quick disk delivers during the question is read.
            for (int page = 0; page < PAGES; page += 4) {
                if (!file.readResident(target.clear(), (long) page * PAGE)) {
                    missed.add(page);
                }
            }
            assumeThat(missed).as("pages that the disk did not deliver at once").isNotEmpty();
            forgetIt(); // What was begun to be read for a question is not kept, whoever reads it then.
            readPages(file, 0);
            int kept = 0;
            for (int page : missed) {
                kept += isKept(page * PAGE) ? 1 : 0;
            }
            assertThat(2 * kept).isLessThan(missed.size());
            forgetIt();
            readPages(file, 0);
            assertThat(resident(file)).isGreaterThan(PAGES / 4 / 2);
        }
    }

    @Test
    void aPageIsKeptAtItsSecondReadAlthoughNoReadHasWaited() throws Exception {
        assumeTheSystemCanReadWithoutKeeping();
        try (LinuxFile file = open(-1)) {
            file.expectSeldomReads();
            askUntilDelivered(file);
            assertThat(kept()).isLessThan(PAGES / 4 / 2);
            forgetIt();
            askUntilDelivered(file);
            assertThat(kept()).isGreaterThan(PAGES / 4 / 2);
        }
    }

    private void askUntilDelivered(LinuxFile file) throws Exception {
        for (int page = 0; page < PAGES; page += 4) {
            for (int tries = 0; !file.readResident(target.clear(), (long) page * PAGE); tries++) {
                assumeThat(tries)
                        .as("questions to a system that never answers without waiting")
                        .isLessThan(10_000);
                Thread.sleep(1);
            }
        }
    }

    /** Linux refuses to read a file of /proc without waiting. So this answer does not depend on the speed of a disk. */
    @Test
    void askingForWhatIsInMemoryNeverWaits() throws Exception {
        Path slow = Path.of("/proc/self/maps");
        try (LinuxFile file = LinuxFile.open(calls, slow, LinuxCalls.O_RDONLY, new AtomicLong(-1), new AtomicLong())) {
            assertThat(file.readResident(target.clear(), 0)).isFalse();
            file.expectSeldomReads();
            assertThat(file.readResident(target.clear(), 0)).isFalse();
            assertThat(file.read(target, 0)).isEqualTo(target.capacity());
        }
    }

    @Test
    void thePageOfAHeadIsKeptForWhatFollows() throws Exception {
        try (LinuxFile file = open(-1)) {
            file.expectSeldomReads();
            file.read(ByteBuffer.allocate(64), 5 * PAGE);
            assertThat(isKept(5 * PAGE)).isTrue();
        }
    }

    @Test
    void anyOtherFileIsKept() throws Exception {
        try (LinuxFile file = open(-1)) {
            read(file, 5 * PAGE);
            assertThat(isKept(5 * PAGE)).isTrue();
        }
    }

    @Test
    void aFileOfThoseThatFitInMemoryIsKept() throws Exception {
        try (LinuxFile file = open(1 << 20)) {
            file.expectSeldomReads();
            read(file, 5 * PAGE);
            assertThat(isKept(5 * PAGE)).isTrue();
        }
    }

    @Test
    void whatIsReadFrequentlyComesWithWhatStandsAroundIt() throws Exception {
        try (LinuxFile file = open(0, new AtomicLong(contents.length))) {
            file.expectFrequentReads();
            readAndAwaitSurroundings(file);
        }
    }

    @Test
    void whatIsMappedComesWithWhatStandsAroundIt() throws Exception {
        try (LinuxFile file = open(contents.length)) {
            assertThat(file.readMapped(target.array(), 0, 10, 31 * PAGE)).isTrue();
            awaitPages(24, 40);
        }
    }

    @Test
    void ofFilesThatDoNotFitOnlyThePieceIsRead() throws Exception {
        AtomicLong fitting = new AtomicLong(contents.length - 1);
        try (LinuxFile file = open(0, fitting)) {
            file.expectFrequentReads();
            read(file, 31 * PAGE);
            file.readAhead(48 * PAGE, 16 * PAGE);
            awaitPages(48, 64); // And what was asked for before them, if anything was.
            assertThat(kept(0, 48, 1)).isLessThan(4);
        }
        assertThat(fitting).as("given back").hasValue(contents.length - 1);
    }

    @Test
    void whatIsReadAheadIsInMemoryWhenItIsAskedFor() throws Exception {
        try (LinuxFile file = open(0)) {
            file.readAhead(8 * PAGE, 32 * PAGE);
            awaitPages(8, 40);
            file.readAhead(PAGES * PAGE, PAGE);
        }
    }

    @Test
    void whatWasNeverWrittenIsKnownToBeZero() throws Exception {
        Path sparse = path.resolveSibling("g");
        try (StoreFile file = DiskFileSystem.instance().create(sparse)) {
            file.preallocate(1 << 20);
            file.write(ByteBuffer.wrap(new byte[] {1}), 600_000);
            LinuxCalls.Descriptor descriptor = calls.open(sparse, LinuxCalls.O_RDONLY);
            long known = calls.nextData(descriptor, 10);
            calls.close(descriptor);
            assumeThat(known).as("the file system knows").isGreaterThan(10);
            assertThat(file.nextData(10)).isBetween(600_000L - 64 * PAGE, 600_000L);
            assertThat(file.nextData(600_000)).isEqualTo(600_000);
            assertThat(file.nextData(900_000)).isEqualTo(Long.MAX_VALUE);
        }
    }
}
