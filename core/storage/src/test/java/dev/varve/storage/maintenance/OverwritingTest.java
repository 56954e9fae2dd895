package dev.varve.storage.maintenance;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import dev.varve.storage.compaction.Compaction;
import dev.varve.storage.compaction.MergeResult;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.Codec;
import dev.varve.storage.format.FileKind;
import dev.varve.storage.format.FileName;
import dev.varve.storage.format.StoreId;
import dev.varve.storage.index.BlockCache;
import dev.varve.storage.index.EntryKind;
import dev.varve.storage.index.IndexEntry;
import dev.varve.storage.index.KeyDigests;
import dev.varve.storage.index.Memtable;
import dev.varve.storage.index.RangeTombstones;
import dev.varve.storage.index.TableInfo;
import dev.varve.storage.index.TableReader;
import dev.varve.storage.index.TableWriter;
import dev.varve.storage.io.DiskFileSystem;
import dev.varve.storage.io.StoreFile;
import dev.varve.storage.log.SegmentSet;
import dev.varve.storage.versions.Levels;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class OverwritingTest {

    private static final StoreId STORE = new StoreId(1, 2);

    @TempDir
    Path directory;

    private final Overwriting overwriting = new Overwriting();

    private static byte[] key(int i) {
        return ByteBuffer.allocate(5).put((byte) 0).putInt(i).array();
    }

    private static Memtable memtable(int from, int to) {
        Memtable memtable = new Memtable(Arena.ofAuto().allocate(1 << 20, 8), KeyDigests.PLAIN);
        for (int i = from; i < to; i++) {
            memtable.add(key(i), 5, EntryKind.TOMBSTONE, i, 0, 0, 0, null, 0, 0, 0, 0);
        }
        return memtable;
    }

    private TableReader table(long id, int from, int to) throws IOException {
        return table(id, from, to, new BlockCache(1 << 20, 1 << 20));
    }

    private TableReader table(long id, int from, int to, BlockCache cache) throws IOException {
        try (StoreFile file =
                DiskFileSystem.instance().create(directory.resolve(new FileName(FileKind.TABLE, id).toString()))) {
            TableWriter writer = new TableWriter(file, STORE, id, new SegmentSet(), Codec.LZ4, ClusterLevel.HIGHEST);
            for (int i = from; i < to; i++) {
                writer.add(key(i), 5, new IndexEntry(EntryKind.TOMBSTONE, i, 0, 0, 0, null));
            }
            return new TableReader(
                    DiskFileSystem.instance(), directory, STORE, writer.finish(), new SegmentSet(), cache);
        }
    }

    @Test
    void aSampleOfTheKeysTellsWhatPartOfThemIsThereAlready() throws IOException {
        try (TableReader upper = table(1, 0, 1_000);
                TableReader lower = table(2, 1_000, 3_000)) {
            Levels levels = Levels.of(List.of(lower, upper), Map.of(2L, 3));
            assertThat(Overwriting.shareOf(memtable(0, 3_000), levels)).isEqualTo(1);
            assertThat(Overwriting.shareOf(memtable(3_000, 6_000), levels)).isZero();
            assertThat(Overwriting.shareOf(memtable(1_500, 4_500), levels)).isCloseTo(0.5, within(0.12));
            assertThat(Overwriting.shareOf(memtable(0, 0), levels)).isZero();
        }
    }

    @Test
    void aTableThatCannotBeReadSaysNothingAndHarmsNobody() throws IOException {
        try (TableReader missing = table(1, 0, 1_000);
                TableReader other = table(2, 500, 2_000)) {
            Files.delete(directory.resolve(missing.name().toString()));
            Levels levels = Levels.of(List.of(missing, other), Map.of());
            assertThat(Overwriting.shareOf(memtable(0, 3_000), levels))
                    .as("of what is not in the range of the missing one half is there")
                    .isCloseTo(0.6, within(0.12));
        }
    }

    /** A table of tombstones hides nothing that has space to give back; one of values of 1,000 bytes does. */
    private TableReader values(long id, int from, int to) throws IOException {
        try (StoreFile file =
                DiskFileSystem.instance().create(directory.resolve(new FileName(FileKind.TABLE, id).toString()))) {
            TableWriter writer = new TableWriter(file, STORE, id, new SegmentSet(), Codec.LZ4, ClusterLevel.HIGHEST);
            for (int i = from; i < to; i++) {
                writer.add(key(i), 5, new IndexEntry(EntryKind.INLINE, i, 0, 1_000, 0, new byte[1_000]));
            }
            return new TableReader(
                    DiskFileSystem.instance(),
                    directory,
                    STORE,
                    writer.finish(),
                    new SegmentSet(),
                    new BlockCache(1 << 20, 1 << 20));
        }
    }

    @Test
    void whatAMemtableHidesIsWeighedByASampleOfItsKeys() throws IOException {
        try (TableReader values = values(1, 0, 2_000);
                TableReader tombstones = table(2, 2_000, 4_000)) {
            Levels levels = Levels.of(List.of(values, tombstones), Map.of());
            assertThat((double) Overwriting.hiddenBytes(memtable(1_000, 3_000), levels))
                    .isCloseTo(1_000 * 1_000, within(300_000.0));
            assertThat(Overwriting.hiddenBytes(memtable(2_000, 6_000), levels)).isZero();
        }
    }

    @Test
    void aRangeTombstoneHidesThePartOfATableThatItCovers() throws IOException {
        try (TableReader values = values(1, 0, 2_000)) {
            Levels levels = Levels.of(List.of(values), Map.of());
            long all = values.info().sizeBytes();
            Memtable memtable = memtable(0, 0);
            memtable.addRangeTombstones(RangeTombstones.NONE.with(key(500), key(1_000), 5_000));
            assertThat((double) Overwriting.hiddenBytes(memtable, levels)).isCloseTo(all / 4.0, within(all / 20.0));
            memtable.addRangeTombstones(RangeTombstones.NONE.with(key(0), key(9_000), 5_001));
            assertThat((double) Overwriting.hiddenBytes(memtable, levels)).isCloseTo((double) all, within(all / 20.0));
        }
    }

    @Test
    void whatAMemtableHidesInItselfCountsToo() {
        Memtable memtable = memtable(0, 0);
        for (int i = 1; i <= 1_000; i++) {
            memtable.add(key(7), 5, EntryKind.POINTER, i, 100, 0, 1_000, null, 0, 0, 0, 0);
        }
        assertThat((double) Overwriting.hiddenBytes(memtable, Levels.of(List.of(), Map.of())))
                .isCloseTo(999 * 1_019, within(1.0));
        memtable.addRangeTombstones(RangeTombstones.NONE.with(key(7), key(8), 2_000));
        assertThat((double) Overwriting.hiddenBytes(memtable, Levels.of(List.of(), Map.of())))
                .isCloseTo(1_000 * 1_019, within(1.0));
    }

    private static TableInfo info(long id, long entries) {
        return new TableInfo(id, entries, entries, 0, key(0), key(1), 1, 2, 0);
    }

    private static MergeResult merged(TableInfo... tables) {
        return new MergeResult(List.of(tables), Map.of(), List.of(), 0, Map.of());
    }

    @Test
    void aMergeLeavesWhatStillTakesThePlaceOfSomethingBelow() {
        TableInfo upper = info(1, 100);
        TableInfo lower = info(2, 300);
        overwriting.flushed(lower, 0.5);
        overwriting.flushed(upper, 0.8);
        TableInfo result = info(3, 350);
        overwriting.merged(new Compaction(1, List.of(upper), List.of(lower)), merged(result));
        assertThat(overwriting.share(result)).as("(80 + 150 - 50) / 350").isCloseTo(180 / 350.0, within(1e-9));
    }

    @Test
    void whatIsHiddenFromAboveGoesWithoutATrace() {
        TableInfo table = info(1, 100);
        overwriting.flushed(table, 0.5);
        TableInfo result = info(2, 40);
        overwriting.merged(new Compaction(1, List.of(table), List.of(), 1), merged(result));
        assertThat(overwriting.share(result)).isEqualTo(0.5);
    }

    @Test
    void theSampledShareHasNoGuessAlsoAfterAMerge() {
        TableInfo earlier = info(1, 99);
        TableInfo flushed = info(2, 1);
        overwriting.flushed(flushed, 1);
        assertThat(overwriting.sampledShare(earlier)).isZero();
        TableInfo result = info(3, 100);
        overwriting.merged(new Compaction(1, List.of(flushed), List.of(earlier)), merged(result));
        assertThat(overwriting.share(result)).isEqualTo(1);
        assertThat(overwriting.sampledShare(result)).isEqualTo(0.01);
    }

    @Test
    void aTableOfAnEarlierProcessIsTakenToBeAsTheNewest() {
        assertThat(overwriting.share(info(1, 100))).isZero();
        overwriting.flushed(info(2, 100), 0.7);
        assertThat(overwriting.share(info(1, 100))).isEqualTo(0.7);
    }

    @Test
    void aSampleSearchesFewBlocksOfTablesWithoutFiltersAndStillCoversAllKeys() throws IOException {
        BlockCache cache = new BlockCache(1 << 20, 0);
        try (TableReader table = table(1, 0, 4_000, cache)) {
            Levels levels = Levels.of(List.of(table), Map.of());
            assertThat(Overwriting.shareOf(memtable(0, 4_000), levels)).isEqualTo(1);
            assertThat(cache.lookups()).as("index and data blocks").isLessThanOrEqualTo(2L * Overwriting.COLD_KEYS_MAX);
            assertThat(Overwriting.shareOf(memtable(2_000, 6_000), levels)).isCloseTo(0.5, within(0.12));
        }
    }
}
