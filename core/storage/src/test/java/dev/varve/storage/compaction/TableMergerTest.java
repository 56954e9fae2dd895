package dev.varve.storage.compaction;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.Codec;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.StoreId;
import dev.varve.storage.index.BlockCache;
import dev.varve.storage.index.EntryKind;
import dev.varve.storage.index.FragmentSource;
import dev.varve.storage.index.IndexKey;
import dev.varve.storage.index.KeyDigests;
import dev.varve.storage.index.Memtable;
import dev.varve.storage.index.RangeTombstones;
import dev.varve.storage.index.TableInfo;
import dev.varve.storage.index.TableReader;
import dev.varve.storage.io.DiskFileSystem;
import dev.varve.storage.log.SegmentSet;
import dev.varve.storage.log.ValueSegments;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class TableMergerTest {

    private static final StoreId STORE = new StoreId(1, 2);

    @TempDir
    Path directory;

    private long lastId;

    /** Numbers in decimal, of which each byte says less than half of what it could. */
    private static Memtable digits() {
        Memtable memtable = new Memtable(Arena.ofAuto().allocate(1 << 20, 8), KeyDigests.PLAIN);
        Random random = new Random(1);
        for (int i = 0; i < 1_000; i++) {
            byte[] key = IndexKey.of(
                    Frames.USER, ByteBuffer.allocate(Integer.BYTES).putInt(i).array());
            byte[] value = (Long.toString(random.nextLong()) + random.nextLong()).getBytes(StandardCharsets.US_ASCII);
            memtable.add(key, key.length, EntryKind.INLINE, i, 0, 0, value.length, ByteBuffer.wrap(value), 0, 0, 0, 0);
        }
        return memtable;
    }

    /** The size of a table that is written to a level. */
    private long sizeBytes(int level, Codec codec) throws IOException {
        return write(level, codec, RangeTombstones.NONE, Long.MAX_VALUE)
                .getFirst()
                .sizeBytes();
    }

    private List<TableInfo> write(int level, Codec codec, RangeTombstones ranges, long tableBytes) throws IOException {
        return write(level, codec, digits(), ranges, tableBytes);
    }

    private List<TableInfo> write(int level, Codec codec, Memtable entries, RangeTombstones ranges, long tableBytes)
            throws IOException {
        SegmentSet segments = new SegmentSet();
        ValueSegments values = new ValueSegments(
                DiskFileSystem.instance(), directory, STORE, () -> ++lastId, 1 << 20, codec, segments);
        TableMerger merger = new TableMerger(
                DiskFileSystem.instance(),
                DiskFileSystem.instance()::delete,
                directory,
                STORE,
                () -> ++lastId,
                () -> ClusterLevel.HIGHEST,
                segments,
                values,
                4 << 10,
                codec);
        MergeResult merged = merger.write(new MergeRequest(
                level,
                entries.cursor(),
                () -> true,
                null,
                null,
                new LiveVersions(
                        Long.MAX_VALUE, new long[] {Long.MAX_VALUE}, RangeTombstones.NONE, (key, length) -> true),
                ranges,
                tableBytes,
                Set.of(),
                () -> false));
        return merged.tables();
    }

    @Test
    void theCodecIsThatOfTheLevelsBelowTheFirst() throws IOException {
        long fast = sizeBytes(0, Codec.LZ4);
        assertThat(sizeBytes(1, Codec.LZ4)).isEqualTo(fast);
        assertThat(sizeBytes(0, Codec.ZSTD)).isEqualTo(fast);
        assertThat(sizeBytes(1, Codec.ZSTD)).isLessThan(fast * 8 / 10);
        assertThat(sizeBytes(6, Codec.ZSTD)).isLessThan(fast * 8 / 10);
    }

    @Test
    void longKeysThatCompressWellEndATableBeforeItsIndexFillsTheHeap() throws IOException {
        Memtable entries = new Memtable(Arena.ofAuto().allocate(20 << 20, 8), KeyDigests.PLAIN);
        for (int i = 0; i < 1_100; i++) {
            byte[] key = ByteBuffer.allocate(16 << 10).putInt((16 << 10) - 4, i).array();
            entries.add(key, key.length, EntryKind.INLINE, 1, 0, 0, 0, ByteBuffer.allocate(0), 0, 0, 0, 0);
        }
        assertThat(write(1, Codec.LZ4, entries, RangeTombstones.NONE, 4 << 20))
                .map(TableInfo::entries)
                .containsExactly(513L, 513L, 74L);
    }

    private static byte[] key(int number, int part) {
        return IndexKey.of(
                Frames.USER, ByteBuffer.allocate(8).putInt(number).putInt(part).array());
    }

    @Test
    void rangeTombstonesFillTablesLikeEntries() throws IOException {
        List<RangeTombstones.Fragment> fragments = new ArrayList<>();
        for (int number : new int[] {0, 500, 2_000}) {
            for (int part = 0; part < 5_000; part++) {
                fragments.add(
                        new RangeTombstones.Fragment(key(number, 2 * part), key(number, 2 * part + 1), new long[] {7}));
            }
        }
        RangeTombstones ranges = RangeTombstones.of(fragments).with(key(600, 0), key(990, 0), 1);
        List<TableInfo> tables = write(1, Codec.LZ4, ranges, 8 << 10);
        assertThat(tables).allSatisfy(table -> assertThat(table.sizeBytes()).isLessThan(10 << 10));
        assertThat(tables.stream().mapToLong(TableInfo::entries).sum()).isEqualTo(1_000);
        for (int i = 1; i < tables.size(); i++) {
            assertThat(Arrays.compareUnsigned(
                            tables.get(i - 1).largestKey(), tables.get(i).smallestKey()))
                    .isNotPositive();
        }
        BlockCache cache = new BlockCache(0, 0);
        List<TableReader> readers = tables.stream()
                .map(table ->
                        new TableReader(DiskFileSystem.instance(), directory, STORE, table, new SegmentSet(), cache))
                .toList();
        try {
            assertThat(RangeTombstones.copyOf(FragmentSource.ofRun(readers), null, null))
                    .hasToString(ranges.toString());
        } finally {
            for (TableReader reader : readers) {
                reader.close();
            }
        }
    }
}
