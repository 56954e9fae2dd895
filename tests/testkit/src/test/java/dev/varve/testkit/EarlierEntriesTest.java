package dev.varve.testkit;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.FileHeader;
import dev.varve.storage.format.FileKind;
import dev.varve.storage.format.FileName;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.RecordType;
import dev.varve.storage.format.StoreId;
import dev.varve.storage.io.Ticker;
import dev.varve.storage.log.Log;
import dev.varve.storage.log.LogConfig;
import dev.varve.storage.log.LogEntry;
import dev.varve.storage.log.LogPosition;
import dev.varve.storage.log.LogStart;
import dev.varve.storage.log.LogState;
import dev.varve.storage.log.SegmentRegistry;
import dev.varve.storage.log.SegmentSet;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/**
 * Entries before the place from which a log is read when it is opened: they are found all the same, and read when they
 * are asked for.
 */
class EarlierEntriesTest {

    private static final Path DIRECTORY = Path.of("/log");
    private static final StoreId STORE = new StoreId(1, 2);
    private static final int SEGMENT_BYTES = 4 << 10;

    private final SimulatedFileSystem files = new SimulatedFileSystem();
    private final Registry registry = new Registry();

    /** What a manifest would know. */
    private static final class Registry implements SegmentRegistry {
        private final List<Long> segments = new CopyOnWriteArrayList<>();
        private final AtomicInteger count = new AtomicInteger();

        @Override
        public long nextFileId() {
            return FileName.id(7, count.incrementAndGet());
        }

        @Override
        public void segmentCreated(long id) {
            segments.add(id);
        }

        @Override
        public void segmentRemoved(long id) {
            segments.remove(id);
        }
    }

    @BeforeEach
    void makeDirectory() throws IOException {
        files.createDirectories(DIRECTORY);
    }

    private Log open(LogStart start) throws IOException {
        Log log = Log.open(
                new LogConfig(
                        files,
                        Ticker.system(),
                        DIRECTORY,
                        STORE,
                        0,
                        SEGMENT_BYTES,
                        registry,
                        (nanos, writes, bytes) -> {}),
                new SegmentSet(),
                start,
                (header, position, payload) -> {});
        log.keepSpare();
        return log;
    }

    private Log begin() throws IOException {
        return open(new LogStart(List.of(), 0, 0, new LogState(0, 0, 1, 0), 0, 0));
    }

    /** A place in the log, in front of the entry with this index. */
    private record Place(long segmentId, int offset, LogState before) {

        static Place of(Log log, long index) throws IOException {
            long term = log.term(index - 1);
            if (index > log.lastIndex()) {
                LogState end = log.state();
                return new Place(log.activeSegment().id(), log.activeSegment().end(), end);
            }
            LogEntry entry = Objects.requireNonNull(log.entry(index));
            long position = log.position(index);
            return new Place(
                    log.segments().get(LogPosition.segmentNumber(position)).id(),
                    LogPosition.offset(position),
                    new LogState(index - 1, term, entry.firstRevision(), entry.timeMicros()));
        }
    }

    /** Opens the log behind the entry {@code applied}, with the entries from {@code first} on kept. */
    private Log reopen(Place first, Place behind) throws IOException {
        return open(new LogStart(
                List.copyOf(registry.segments),
                behind.segmentId,
                behind.offset,
                behind.before,
                0,
                0,
                new LogStart.Earlier(first.segmentId, first.offset, first.before)));
    }

    private static LogEntry entry(long index, long term, int bytes) {
        byte[] value = (index + " of " + term + " " + "x".repeat(bytes)).getBytes(UTF_8);
        FrameEncoder frames = new FrameEncoder(64).add(FrameKind.PUT, true, Frames.USER, new byte[] {'k'}, value);
        return new LogEntry(RecordType.WRITES, index, term, 1_000 * index, 0, frames.payload());
    }

    private static void assertSame(Log log, long index, LogEntry expected) throws IOException {
        LogEntry found = Objects.requireNonNull(log.entry(index));
        assertThat(found.index()).isEqualTo(index);
        assertThat(found.term()).as("term of entry %d", index).isEqualTo(expected.term());
        assertThat(found.payload()).as("entry %d", index).isEqualTo(expected.payload());
        assertThat(log.term(index)).isEqualTo(expected.term());
    }

    /**
     * What one member's log goes through while leaders come and go: some take back entries of others, however many
     * segments these fill, and later ones may bring them again.
     */
    private List<LogEntry> history(Log log, Random random) throws IOException {
        List<LogEntry> now = new ArrayList<>();
        List<List<LogEntry>> candidates = new ArrayList<>(List.of(List.of()));
        for (long term = 1; term <= 12; term++) {
            List<LogEntry> leader = candidates.get(random.nextInt(candidates.size()));
            int same = 0;
            while (same < Math.min(now.size(), leader.size())
                    && now.get(same).term() == leader.get(same).term()) {
                same++;
            }
            if (same < leader.size() || random.nextBoolean()) { // Else it has not been heard of what is missing.
                log.truncateSuffix(same);
                now.subList(same, now.size()).clear();
                log.append(leader.subList(same, leader.size()));
                now.addAll(leader.subList(same, leader.size()));
            } else if (same < now.size()) {
                continue;
            }
            int more = 1 + random.nextInt(60);
            for (int i = 0; i < more; i++) {
                LogEntry next = entry(now.size() + 1L, term, random.nextInt(200));
                log.append(List.of(next));
                now.add(next);
            }
            candidates.add(List.copyOf(now));
        }
        return now;
    }

    @Test
    void entriesAreFoundWhateverWasTruncatedAndCameBack() throws IOException {
        int segments = 0;
        for (int seed = 0; seed < 60; seed++) {
            EarlierEntriesTest machine = new EarlierEntriesTest();
            machine.makeDirectory();
            Random random = new Random(seed);
            List<LogEntry> entries;
            Place first;
            Place behind;
            long begin;
            long applied;
            try (Log log = machine.begin()) {
                entries = machine.history(log, random);
                applied = 1L + random.nextInt(entries.size());
                begin = 1L + random.nextInt((int) applied);
                first = Place.of(log, begin);
                behind = Place.of(log, applied + 1);
                segments += log.segments().ofLog().size();
            }
            List<Long> asked = new ArrayList<>();
            for (long index = begin; index <= entries.size(); index++) {
                asked.add(index);
            }
            Collections.shuffle(asked, random);
            try (Log log = machine.reopen(first, behind)) {
                assertThat(log.firstIndex()).isEqualTo(begin);
                assertThat(log.lastIndex()).isEqualTo(entries.size());
                assertThat(log.entry(begin - 1)).isNull();
                for (long index : asked) {
                    assertSame(log, index, entries.get((int) index - 1));
                }
                log.truncateSuffix(applied);
                assertThat(log.state().lastTerm())
                        .isEqualTo(entries.get((int) applied - 1).term());
                log.append(List.of(entry(applied + 1, 20, 10)));
                assertSame(log, applied + 1, entry(applied + 1, 20, 10));
                assertSame(log, applied, entries.get((int) applied - 1));
            }
        }
        assertThat(segments).isGreaterThan(600);
    }

    /** A log of one term, in many segments, and the places of its first and last entry. */
    private Place[] written(int entries) throws IOException {
        try (Log log = begin()) {
            for (int i = 1; i <= entries; i++) {
                log.append(List.of(entry(i, 3, 100)));
            }
            assertThat(log.segments().ofLog()).hasSizeGreaterThan(8);
            return new Place[] {Place.of(log, 1), Place.of(log, entries + 1)};
        }
    }

    /** The segments of which more is read than their headers and first records. */
    private Set<Path> watch() {
        Set<Path> read = Collections.synchronizedSet(new HashSet<>());
        files.watch(call -> {
            if (call.kind() == CallKind.READ && call.position() + call.length() > 1 << 10) {
                read.add(call.path());
            }
        });
        return read;
    }

    private static Path path(long segment) {
        return DIRECTORY.resolve(new FileName(FileKind.LOG, segment).toString());
    }

    @Test
    void aSegmentIsReadWhenOneOfItsEntriesIsAskedFor() throws IOException {
        Place[] places = written(300);
        Set<Path> read = watch();
        try (Log log = reopen(places[0], places[1])) {
            Set<Path> last = Set.of(path(places[1].segmentId));
            assertThat(read).isSubsetOf(last);
            assertThat(log.term(300)).isEqualTo(3);
            assertThat(read).as("the last entry stands where reading began").isSubsetOf(last);
            long half = log.firstOfLast(5 * SEGMENT_BYTES);
            assertThat(half).isBetween(100L, 250L);
            log.truncatePrefix(half);
            assertThat(log.position(half)).isPositive();
            assertThat(log.oldestEntrySegment()).isEqualTo(LogPosition.segmentNumber(log.position(half)));
            assertThat(read).as("a segment begins with the entry").isSubsetOf(last);
            assertSame(log, half + 1, entry(half + 1, 3, 100));
            assertThat(read).hasSizeBetween(1, 2);
        }
    }

    @Test
    void damageIsToldToWhoeverAsksForAnEntryBehindIt() throws IOException {
        Place[] places = written(300);
        long damaged = registry.segments.get(2);
        long missing = registry.segments.get(5);
        long beginsDamaged = registry.segments.get(7);
        files.disk().flipBit(path(damaged), 8L * 2_000);
        files.disk().flipBit(path(beginsDamaged), 8L * (FileHeader.BYTES + 20));
        files.disk().remove(path(missing));
        int lost = 0;
        try (Log log = reopen(places[0], places[1])) {
            assertThat(log.lastIndex()).isEqualTo(300);
            Set<String> told = new HashSet<>();
            for (long index = 1; index <= 300; index++) {
                try {
                    assertSame(log, index, entry(index, 3, 100));
                } catch (CorruptionException e) {
                    told.add(e.file());
                    lost++;
                }
            }
            assertThat(told)
                    .containsExactlyInAnyOrder(
                            path(damaged).getFileName().toString(),
                            path(missing).getFileName().toString(),
                            path(beginsDamaged).getFileName().toString());
            assertThat(lost).isBetween(40, 75);
            assertThatThrownBy(() -> log.entry(lastBefore(log, beginsDamaged) + 1))
                    .isInstanceOf(CorruptionException.class);
        }
    }

    private static long lastBefore(Log log, long segment) throws IOException {
        int number = Objects.requireNonNull(log.segments().find(segment)).number();
        long index = log.lastIndex();
        while (true) {
            try {
                if (LogPosition.segmentNumber(log.position(index)) < number) {
                    return index;
                }
            } catch (CorruptionException e) {
                assertThat(e.offset()).isPositive();
            }
            index--;
        }
    }
}
