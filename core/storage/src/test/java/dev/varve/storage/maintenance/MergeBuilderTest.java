package dev.varve.storage.maintenance;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.storage.compaction.Compaction;
import dev.varve.storage.compaction.CompactionPicker;
import dev.varve.storage.compaction.MergeRequest;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.Codec;
import dev.varve.storage.format.CorruptionException;
import dev.varve.storage.format.FileKind;
import dev.varve.storage.format.FileName;
import dev.varve.storage.format.StoreId;
import dev.varve.storage.index.BlockCache;
import dev.varve.storage.index.EntryKind;
import dev.varve.storage.index.IndexEntry;
import dev.varve.storage.index.IndexKey;
import dev.varve.storage.index.RangeTombstones;
import dev.varve.storage.index.TableReader;
import dev.varve.storage.index.TableWriter;
import dev.varve.storage.io.DiskFileSystem;
import dev.varve.storage.io.StoreFile;
import dev.varve.storage.io.Ticker;
import dev.varve.storage.log.SegmentSet;
import dev.varve.storage.versions.Levels;
import dev.varve.storage.versions.ReadHorizon;
import dev.varve.storage.versions.SnapshotRegistry;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class MergeBuilderTest {

    private static final StoreId STORE = new StoreId(1, 2);
    private static final byte[] KEY = key("k");

    @TempDir
    Path directory;

    private static byte[] key(String text) {
        return IndexKey.of(0, text.getBytes(US_ASCII));
    }

    /** Revision 3 of a key, and the tombstone that removed it with revision 10. */
    private TableReader table(long id) throws IOException {
        SegmentSet segments = new SegmentSet();
        FileName name = new FileName(FileKind.TABLE, id);
        try (StoreFile file = DiskFileSystem.instance().create(directory.resolve(name.toString()))) {
            TableWriter writer = new TableWriter(file, STORE, name.id(), segments, Codec.LZ4, ClusterLevel.HIGHEST);
            writer.add(KEY, KEY.length, new IndexEntry(EntryKind.INLINE, 3, 0, 1, 0, new byte[1]));
            return new TableReader(
                    DiskFileSystem.instance(),
                    directory,
                    STORE,
                    writer.finish(RangeTombstones.NONE.with(key("a"), key("z"), 10)),
                    segments,
                    new BlockCache(1 << 20, 1 << 20));
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 2, 3, 4, 5})
    void aTombstoneStaysWithWhatItHidesWheneverTheLastReaderOfThatEnds(int end) throws IOException {
        SnapshotRegistry snapshots = new SnapshotRegistry(Ticker.system(), Long.MAX_VALUE);
        snapshots.register(() -> 5);
        AtomicInteger looks = new AtomicInteger();
        ReadHorizon readers = new ReadHorizon(
                () -> {
                    if (looks.incrementAndGet() == end) {
                        snapshots.release(5);
                    }
                    return 20;
                },
                () -> 20,
                snapshots);
        MergeBuilder builder = new MergeBuilder(readers, new CompactionPicker(1 << 20), Set::of);
        try (TableReader table = table(7)) {
            Levels levels = Levels.of(List.of(table), Map.of(table.info().id(), 1));
            MergeRequest merge = builder.build(
                    new Compaction(1, List.of(table.info()), List.of(), 1), levels, Set.of(), () -> false);
            boolean kept = merge.live().keep(KEY, KEY.length, 3, false);
            assertThat(RangeTombstones.copyOf(merge.ranges(), null, null).isEmpty())
                    .isEqualTo(!kept);
        }
    }

    /** What hides something of a table that is written anew is looked for above it, as far as that can be read. */
    @Test
    void aTableIsWrittenAnewBelowADamagedOne() throws IOException {
        ReadHorizon readers =
                new ReadHorizon(() -> 20, () -> 20, new SnapshotRegistry(Ticker.system(), Long.MAX_VALUE));
        MergeBuilder builder = new MergeBuilder(readers, new CompactionPicker(1 << 20), Set::of);
        try (TableReader table = table(7);
                TableReader damaged = table(8)) {
            Levels levels =
                    Levels.of(List.of(table, damaged), Map.of(table.info().id(), 1));
            Compaction rewriting = new Compaction(1, List.of(table.info()), List.of(), 1);
            try (FileChannel file = FileChannel.open(
                    directory.resolve(new FileName(FileKind.TABLE, 8).toString()), StandardOpenOption.WRITE)) {
                file.truncate(100);
            }
            assertThatThrownBy(() -> builder.build(rewriting, levels, Set.of(), () -> false)
                            .source()
                            .seek(null))
                    .isInstanceOf(CorruptionException.class)
                    .hasMessageContaining(new FileName(FileKind.TABLE, 8).toString());
            MergeRequest merge = builder.build(rewriting, levels, Set.of(8L), () -> false);
            assertThat(merge.source().seek(null)).isTrue();
            assertThat(merge.live().keep(key("b"), key("b").length, 1, false)).isFalse();
        }
    }
}
