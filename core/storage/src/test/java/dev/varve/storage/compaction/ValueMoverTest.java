package dev.varve.storage.compaction;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.format.Codec;
import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.StoreId;
import dev.varve.storage.index.EntryKind;
import dev.varve.storage.index.IndexEntry;
import dev.varve.storage.index.IndexKey;
import dev.varve.storage.io.DiskFileSystem;
import dev.varve.storage.io.FileSystem;
import dev.varve.storage.io.InterceptedFiles;
import dev.varve.storage.log.SegmentSet;
import dev.varve.storage.log.SegmentVerifier;
import dev.varve.storage.log.ValueSegments;
import dev.varve.storage.memory.Account;
import dev.varve.storage.memory.Allocator;
import dev.varve.storage.memory.Purpose;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAccumulator;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ValueMoverTest {

    private static final int KEY_BYTES = 60_000;

    @TempDir
    Path directory;

    private static IndexEntry inline(byte[] key, byte[] value) throws IOException {
        FrameCursor frame = FrameCursor.plain(new FrameEncoder(64)
                .add(FrameKind.PUT, true, Frames.USER, key, value)
                .payload());
        assertThat(frame.next()).isTrue();
        return new IndexEntry(EntryKind.INLINE, 1, 0, value.length, frame.plainChecksum(), value);
    }

    @Test
    void entriesThatWaitForAValueAreFewWhereTheirKeysAreLong() throws IOException {
        SegmentSet segments = new SegmentSet();
        ValueSegments values = new ValueSegments(
                DiskFileSystem.instance(), directory, new StoreId(1, 2), () -> 1, 1 << 20, Codec.LZ4, segments);
        AtomicInteger passed = new AtomicInteger();
        ValueMover mover = new ValueMover(
                segments, values.newRun(), Set.of(), () -> true, 0, (key, length, entry) -> passed.incrementAndGet());
        byte[] first = {0};
        mover.add(IndexKey.of(Frames.USER, first), 2, inline(first, new byte[] {1}));
        assertThat(passed).as("its value is to be moved").hasValue(0);
        IndexEntry tombstone = new IndexEntry(EntryKind.TOMBSTONE, 1, 0, 0, 0, null);
        for (int i = 1; i <= 200; i++) {
            mover.add(new byte[KEY_BYTES], KEY_BYTES, tombstone);
        }
        assertThat(passed).as("of 12 MB").hasValueGreaterThan(100);
        mover.finish();
        assertThat(passed).hasValue(201);
        segments.close();
    }

    @Test
    void largeValuesDoNotGatherInTheHeap() throws IOException {
        SegmentSet segments = new SegmentSet();
        ValueSegments values = new ValueSegments(
                DiskFileSystem.instance(), directory, new StoreId(1, 2), () -> 1, 4 << 20, Codec.LZ4, segments);
        AtomicInteger passed = new AtomicInteger();
        ValueMover mover = new ValueMover(
                segments, values.newRun(), Set.of(), () -> true, 0, (key, length, entry) -> passed.incrementAndGet());
        byte[] key = {0};
        mover.add(IndexKey.of(Frames.USER, key), 2, inline(key, new byte[1 << 20]));
        assertThat(passed).hasValue(1);
        mover.finish();
        segments.close();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    @Timeout(60)
    void aMergeAndTheScrubWaitForTheMemoryOfALargeValueAndHoldNoneWhileTheyPause(boolean compresses) throws Exception {
        Allocator allocator = new Allocator(16 << 20, 0, Runnable::run);
        SegmentSet segments = new SegmentSet(allocator);
        StoreId store = new StoreId(1, 2);
        AtomicLong ids = new AtomicLong();
        ValueSegments values = new ValueSegments(
                DiskFileSystem.instance(), directory, store, ids::incrementAndGet, 8 << 20, Codec.LZ4, segments);
        List<IndexEntry> moved = new ArrayList<>();
        ValueMover.Target target = (_, _, entry) -> {
            assertThat(allocator.usedBytes(Purpose.NODE)).isZero();
            moved.add(entry);
        };
        byte[] key = {0};
        byte[] value = new byte[5 << 19];
        if (!compresses) {
            new Random(1).nextBytes(value);
        }
        ValueMover writer = new ValueMover(segments, values.newRun(), Set.of(), () -> true, 0, target);
        writer.add(IndexKey.of(Frames.USER, key), 2, inline(key, value));
        long written = writer.finish().getFirst().id();

        SegmentVerifier scrub = new SegmentVerifier(
                store,
                segments,
                _ -> assertThat(allocator.usedBytes(Purpose.NODE)).isZero());
        assertWaits(allocator, () -> {
            scrub.verify(Objects.requireNonNull(segments.find(written)));
            return true;
        });
        if (!compresses) { // A compressed value is moved as it is.
            ValueMover mover = new ValueMover(segments, values.newRun(), Set.of(written), () -> true, 0, target);
            assertWaits(allocator, () -> {
                mover.add(IndexKey.of(Frames.USER, key), 2, moved.getFirst());
                return mover.finish();
            });
            assertThat(mover.movedBytes()).isGreaterThan(value.length);
        }
        segments.close();
    }

    /** Clients may hold all other memory, and a merge is served in any case. This is the smallest server. */
    @ParameterizedTest
    @ValueSource(ints = {1 << 20, 4 << 20, 9 << 19, 6 << 20, 8 << 20})
    void aMergeStaysWithinTheReserveOfTheNode(int largeBytes) throws IOException {
        Allocator allocator = new Allocator(96 << 20, 13 << 20, Runnable::run);
        SegmentSet segments = new SegmentSet(allocator);
        LongAccumulator highest = new LongAccumulator(Math::max, 0);
        FileSystem files = InterceptedFiles.wrap(
                DiskFileSystem.instance(), (_, _) -> highest.accumulate(allocator.usedBytes(Purpose.NODE)));
        AtomicLong ids = new AtomicLong();
        ValueSegments values = new ValueSegments(
                files, directory, new StoreId(1, 2), ids::incrementAndGet, 64 << 20, Codec.LZ4, segments);
        List<IndexEntry> written = new ArrayList<>();
        ValueMover writer =
                new ValueMover(segments, values.newRun(), Set.of(), () -> true, 0, (_, _, entry) -> written.add(entry));
        for (byte i = 0; i <= 30; i++) {
            byte[] key = {i};
            byte[] value = new byte[i < 30 ? 250_000 : largeBytes];
            new Random(i).nextBytes(value);
            writer.add(IndexKey.of(Frames.USER, key), 2, inline(key, value));
        }
        Set<Long> victims = Set.of(writer.finish().getFirst().id());

        ValueMover mover = new ValueMover(segments, values.newRun(), victims, () -> true, 0, (_, _, _) -> {});
        for (byte i = 0; i <= 30; i++) {
            mover.add(IndexKey.of(Frames.USER, new byte[] {i}), 2, written.get(i));
        }
        mover.finish();
        assertThat(mover.movedBytes()).isGreaterThan(30L * 250_000 + largeBytes);
        assertThat(highest.get()).isBetween((long) largeBytes, allocator.sureBytes(Purpose.NODE));
        segments.close();
    }

    /** Runs work while clients hold all memory. It must wait for other work of the node, but not for the clients. */
    private static void assertWaits(Allocator allocator, Callable<?> work) throws Exception {
        try (ExecutorService thread = Executors.newSingleThreadExecutor();
                Account clients = allocator.open(Purpose.WORK)) {
            clients.charge(allocator.clientBytes());
            Future<?> result;
            try (Account other = allocator.open(Purpose.NODE)) {
                other.charge(1);
                result = thread.submit(work);
                while (allocator.waiting() == 0 && !result.isDone()) {
                    Thread.onSpinWait();
                }
                assertThat(result).isNotDone();
            }
            result.get();
        }
    }

    /** Else a pass over cold segments would wait for the device once for each value. */
    @Test
    void eachReadOfAValueIsAnnouncedWellAhead() throws IOException {
        SegmentSet segments = new SegmentSet();
        List<String> calls = new ArrayList<>();
        FileSystem files = InterceptedFiles.wrap(DiskFileSystem.instance(), (method, bytes) -> calls.add(method));
        AtomicLong ids = new AtomicLong();
        ValueSegments values = new ValueSegments(
                files, directory, new StoreId(1, 2), ids::incrementAndGet, 8 << 20, Codec.LZ4, segments);
        List<IndexEntry> entries = new ArrayList<>();
        ValueMover writer =
                new ValueMover(segments, values.newRun(), Set.of(), () -> true, 0, (_, _, entry) -> entries.add(entry));
        byte[] key = {0};
        byte[] value = new byte[5_000];
        new SplittableRandom(1).nextBytes(value);
        for (int i = 0; i < 400; i++) {
            writer.add(IndexKey.of(Frames.USER, key), 2, inline(key, value));
        }
        Set<Long> victims = Set.of(writer.finish().getFirst().id());
        calls.clear();

        ValueMover mover = new ValueMover(segments, values.newRun(), victims, () -> true, 0, (_, _, _) -> {});
        for (int i = 0; i < entries.size(); i += 2) {
            mover.add(IndexKey.of(Frames.USER, key), 2, entries.get(i));
        }
        mover.finish();

        assertThat(mover.unreadable()).isEmpty();
        assertThat(calls.indexOf("read")).isEqualTo(ValueMover.READS_AHEAD);
        assertThat(calls).filteredOn("readAhead"::equals).hasSize(200);
        assertThat(calls).filteredOn("read"::equals).hasSize(200);
        segments.close();
    }
}
