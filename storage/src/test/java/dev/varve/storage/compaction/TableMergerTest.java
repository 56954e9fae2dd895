package dev.varve.storage.compaction;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.format.Codec;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.StoreId;
import dev.varve.storage.index.EntryKind;
import dev.varve.storage.index.IndexKey;
import dev.varve.storage.index.KeyDigests;
import dev.varve.storage.index.Memtable;
import dev.varve.storage.index.RangeTombstones;
import dev.varve.storage.io.DiskFileSystem;
import dev.varve.storage.log.SegmentSet;
import dev.varve.storage.log.ValueSegments;
import java.io.IOException;
import java.lang.foreign.Arena;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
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
        SegmentSet segments = new SegmentSet();
        ValueSegments values = new ValueSegments(
                DiskFileSystem.instance(), directory, STORE, () -> ++lastId, 1 << 20, codec, segments);
        TableMerger merger = new TableMerger(
                DiskFileSystem.instance(),
                DiskFileSystem.instance()::delete,
                directory,
                STORE,
                () -> ++lastId,
                segments,
                values,
                4 << 10,
                codec);
        MergeResult merged = merger.write(new MergeRequest(
                level,
                digits().cursor(),
                () -> true,
                null,
                null,
                new LiveVersions(
                        Long.MAX_VALUE, new long[] {Long.MAX_VALUE}, RangeTombstones.NONE, (key, length) -> true),
                RangeTombstones.NONE,
                Long.MAX_VALUE,
                Set.of(),
                () -> false));
        return merged.tables().getFirst().sizeBytes();
    }

    @Test
    void theCodecIsThatOfTheLevelsBelowTheFirst() throws IOException {
        long fast = sizeBytes(0, Codec.LZ4);
        assertThat(sizeBytes(1, Codec.LZ4)).isEqualTo(fast);
        assertThat(sizeBytes(0, Codec.ZSTD)).isEqualTo(fast);
        assertThat(sizeBytes(1, Codec.ZSTD)).isLessThan(fast * 8 / 10);
        assertThat(sizeBytes(6, Codec.ZSTD)).isLessThan(fast * 8 / 10);
    }
}
