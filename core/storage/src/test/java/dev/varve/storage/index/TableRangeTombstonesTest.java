package dev.varve.storage.index;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.Codec;
import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.FileKind;
import dev.varve.storage.format.FileName;
import dev.varve.storage.format.StoreId;
import dev.varve.storage.io.DiskFileSystem;
import dev.varve.storage.io.ScanGuard;
import dev.varve.storage.io.StoreFile;
import dev.varve.storage.log.SegmentSet;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class TableRangeTombstonesTest {

    private static final StoreId STORE = new StoreId(1, 2);

    @TempDir
    Path directory;

    private static byte[] key(int i) {
        return new byte[] {0, (byte) i};
    }

    /** A table with tombstones of some keys, all of revision 5, and range tombstones. */
    private TableInfo write(RangeTombstones ranges, int... keys) throws IOException {
        try (StoreFile file =
                DiskFileSystem.instance().create(directory.resolve(new FileName(FileKind.TABLE, 7).toString()))) {
            TableWriter writer = new TableWriter(file, STORE, 7, new SegmentSet(), Codec.LZ4, ClusterLevel.HIGHEST);
            for (int key : keys) {
                writer.add(key(key), 2, new IndexEntry(EntryKind.TOMBSTONE, 5, 0, 0, 0, null));
            }
            return writer.finish(ranges);
        }
    }

    private TableReader reader(TableInfo info) {
        return reader(info, new BlockCache(1 << 20));
    }

    private TableReader reader(TableInfo info, BlockCache cache) {
        return new TableReader(DiskFileSystem.instance(), directory, STORE, info, new SegmentSet(), cache);
    }

    private static RangeTombstones all(TableReader table) throws IOException {
        return RangeTombstones.copyOf(table.rangeTombstones(), null, null);
    }

    private static RangeTombstones ranges() {
        return RangeTombstones.NONE.with(key(2), key(6), 9).with(key(4), key(8), 3);
    }

    @Test
    void aTableKeepsItsRangeTombstones() throws IOException {
        TableInfo info = write(ranges(), 3, 5);
        assertThat(info.rangeTombstones()).isEqualTo(4);
        try (TableReader table = reader(info)) {
            assertThat(table.rangeTombstones().covering(key(5), 99, true))
                    .as("before the first use")
                    .isEqualTo(TableRanges.COLD);
            assertThat(all(table)).hasToString(ranges().toString());
            table.verify();
        }
    }

    @Test
    void itsBoundsReachOverWhatWasRemoved() throws IOException {
        TableInfo info = write(ranges(), 3);
        assertThat(info.smallestKey()).isEqualTo(key(2));
        assertThat(info.largestKey()).as("no key is the last one below an end").isEqualTo(key(8));
        assertThat(info.minRevision()).isEqualTo(3);
        assertThat(info.maxRevision()).isEqualTo(9);
        assertThat(info.entries()).isEqualTo(1);
    }

    @Test
    void anEndBehindAKeyLeavesThatKeyTheLargest() throws IOException {
        byte[] behind = {0, 5, 0};
        assertThat(write(RangeTombstones.NONE.with(key(2), behind, 9), 3).largestKey())
                .isEqualTo(key(5));
    }

    @Test
    void aTableOfRangeTombstonesAloneHasNoEntry() throws IOException {
        TableInfo info = write(ranges());
        assertThat(info.entries()).isZero();
        assertThat(info.minRevision()).isEqualTo(3);
        try (TableReader table = reader(info)) {
            assertThat(table.get(key(4), BloomFilter.hash(key(4), 2), 99, false))
                    .isNull();
            IndexCursor cursor = table.cursor();
            assertThat(cursor.seek(null)).isFalse();
            assertThat(cursor.seek(key(3))).isFalse();
            assertThat(cursor.seekBefore(null)).isFalse();
            assertThat(cursor.seekBefore(key(3))).isFalse();
            table.verify();
            assertThat(all(table).count()).isEqualTo(4);
        }
    }

    @Test
    void aTableThatHasLostItsRangeTombstonesIsDamaged() throws IOException {
        TableInfo info = write(RangeTombstones.NONE, 3);
        TableInfo promised =
                new TableInfo(info.id(), info.sizeBytes(), 1, 1, 2, key(1), key(9), 3, 9, 0, 0, 0, DeadlineSpan.NONE);
        try (TableReader table = reader(promised)) {
            assertThatThrownBy(() -> all(table))
                    .isInstanceOf(CorruptionException.class)
                    .hasMessageContaining("it has 0 range tombstones instead of 2");
            assertThatThrownBy(() -> table.get(key(3), BloomFilter.hash(key(3), 2), 99, false))
                    .isInstanceOf(CorruptionException.class);
        }
    }

    /** The key of a number, with a tail of up to this length. */
    private static byte[] longKey(int number, int tailMax) {
        Random random = new Random(number);
        byte[] tail = new byte[random.nextInt(tailMax + 1)];
        random.nextBytes(tail);
        return ByteBuffer.allocate(5 + tail.length)
                .put((byte) 0)
                .putInt(number)
                .put(tail)
                .array();
    }

    /** Fragments within the numbers below three times their count. Some touch, and some have many revisions. */
    private static RangeTombstones many(int count, int tailMax) {
        Random random = new Random(count);
        List<RangeTombstones.Fragment> fragments = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            long newest = 6_000L + random.nextInt(100);
            long[] revisions = LongStream.iterate(newest, revision -> revision - 1)
                    .limit(i % 500 == 7 ? 5_000 : 1 + random.nextInt(2))
                    .toArray();
            fragments.add(new RangeTombstones.Fragment(
                    longKey(3 * i + 1, tailMax), longKey(3 * i + 2 + random.nextInt(3), tailMax), revisions));
        }
        return RangeTombstones.of(fragments);
    }

    @ParameterizedTest
    @CsvSource({"1, 0, 0", "17, 3, 1048576", "3000, 0, 1048576", "3000, 40, 8192", "200, 9000, 16384", "1000, 300, 0"})
    void pagesAnswerLikeTheSetInTheHeap(int count, int tailMax, int cacheBytes) throws IOException {
        RangeTombstones expected = many(count, tailMax);
        Random random = new Random(1);
        try (TableReader table = reader(write(expected), new BlockCache(cacheBytes))) {
            TableRanges ranges = table.rangeTombstones();
            FragmentCursor cursor = ranges.cursor();
            int number = 0;
            for (int i = 0; i < 1_500; i++) {
                number = i % 10 == 0 ? random.nextInt(3 * count + 3) : number + random.nextInt(4);
                byte[] key = longKey(number, random.nextBoolean() ? tailMax : 0);
                long revision = 5_990L + random.nextInt(120);
                long newest = expected.covering(key, key.length, revision);
                assertThat(ranges.covering(key, revision, false)).isEqualTo(newest);
                assertThat(cursor.covering(key, key.length, revision)).isEqualTo(newest);
                Stretch read = new Stretch();
                Stretch known = new Stretch();
                ranges.narrow(read, key, revision, ScanGuard.NONE);
                expected.narrow(known, key, key.length, revision);
                assertThat(read.from()).isEqualTo(known.from());
                assertThat(read.to()).isEqualTo(known.to());
                assertThat(read.revision()).isEqualTo(newest);
            }
            assertThat(all(table)).hasToString(expected.toString());
            table.verify();
        }
    }

    @Test
    void aLookupReadsFewPagesAndOnlyTheirChecksumsAreCharged() throws IOException {
        TableInfo info = write(many(30_000, 100));
        BlockCache cache = new BlockCache(1 << 20, 1 << 20);
        try (TableReader table = reader(info, cache)) {
            assertThat(table.rangeTombstones().covering(longKey(30_001, 100), 9_000, false))
                    .isPositive();
            assertThat(cache.figures().bytes()).isBetween(1L, 16L * BlockCache.FRAME_BYTES);
            assertThat((1 << 20) - cache.filters().freeBytes())
                    .isBetween(info.sizeBytes() / 1_100, info.sizeBytes() / 900);
            long lookups = cache.lookups();
            assertThat(all(table).count()).isEqualTo(info.rangeTombstones());
            assertThat(cache.lookups()).as("a merge reads past the cache").isEqualTo(lookups);
        }
        assertThat(cache.filters().freeBytes()).isEqualTo(1 << 20);
    }

    @Test
    void aSampleHasAllOfFewFragmentsAndIsSpreadOverMany() throws IOException {
        RangeTombstones ranges = RangeTombstones.of(IntStream.range(0, 1_000)
                .mapToObj(i -> new RangeTombstones.Fragment(longKey(2 * i, 0), longKey(2 * i + 1, 0), new long[] {9}))
                .toList());
        try (TableReader table = reader(write(ranges))) {
            assertThat(table.rangeTombstones().sample(2_000).fragments()).hasSize(1_000);
            TableRanges.Sample sample = table.rangeTombstones().sample(41);
            assertThat(sample.each()).isEqualTo(25);
            assertThat(sample.fragments())
                    .map(fragment -> ByteBuffer.wrap(fragment.start()).getInt(1))
                    .isEqualTo(IntStream.range(0, 40).mapToObj(i -> 50 * i).toList());
        }
    }

    @Test
    void aPageThatIsDamagedAfterTheOpeningIsNeverTrusted() throws IOException {
        TableInfo info = write(many(3_000, 0));
        byte[] first = longKey(1, 0);
        try (TableReader table = reader(info)) {
            assertThat(table.rangeTombstones().covering(longKey(8_998, 0), 9_000, false))
                    .isPositive();
            Path path = directory.resolve(table.name().toString());
            byte[] bytes = Files.readAllBytes(path);
            bytes[1_000] ^= 1;
            Files.write(path, bytes);
            assertThatThrownBy(() -> table.rangeTombstones().covering(first, 9_000, false))
                    .isInstanceOf(CorruptionException.class)
                    .hasMessageContaining(table.name().toString());
            assertThatThrownBy(() -> all(table)).isInstanceOf(CorruptionException.class);
            assertThatThrownBy(table::verify).isInstanceOf(CorruptionException.class);
            assertThat(table.damage((_, _) -> true))
                    .singleElement()
                    .extracting(KeyStretch::start)
                    .isEqualTo(first);
        }
        try (TableReader table = reader(info)) {
            assertThatThrownBy(table::cursor).isInstanceOf(CorruptionException.class);
        }
    }
}
