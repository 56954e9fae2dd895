package dev.varve.testkit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.Codec;
import dev.varve.storage.format.FileKind;
import dev.varve.storage.format.FileName;
import dev.varve.storage.format.StoreId;
import dev.varve.storage.index.BlockCache;
import dev.varve.storage.index.FragmentCursor;
import dev.varve.storage.index.RangeTombstones;
import dev.varve.storage.index.TableInfo;
import dev.varve.storage.index.TableRanges;
import dev.varve.storage.index.TableReader;
import dev.varve.storage.index.TableWriter;
import dev.varve.storage.io.StoreFile;
import dev.varve.storage.log.SegmentSet;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.Set;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** The reads of a table's range tombstones, on a device that is slow or fails. */
class TableRangesFaultsTest {

    private static final StoreId STORE = new StoreId(1, 2);
    private static final Path DIRECTORY = Path.of("/store");
    private static final Set<CallKind> READS = Set.of(CallKind.READ);

    private final SimulatedFileSystem files = new SimulatedFileSystem();

    private static byte[] key(int number) {
        return ByteBuffer.allocate(5).put((byte) 0).putInt(number).array();
    }

    /** Writes a table in which each even key is deleted, at the revision of its number. */
    private TableInfo write() throws IOException {
        files.createDirectories(DIRECTORY);
        try (StoreFile file = files.create(DIRECTORY.resolve(new FileName(FileKind.TABLE, 7).toString()))) {
            return new TableWriter(file, STORE, 7, new SegmentSet(), Codec.LZ4, ClusterLevel.HIGHEST)
                    .finish(RangeTombstones.of(IntStream.rangeClosed(1, 10_000)
                            .mapToObj(
                                    i -> new RangeTombstones.Fragment(key(2 * i), key(2 * i + 1), new long[] {2L * i}))
                            .toList()));
        }
    }

    private TableReader reader(TableInfo info) {
        return new TableReader(files, DIRECTORY, STORE, info, new SegmentSet(), new BlockCache(1 << 20, 1 << 20));
    }

    @Test
    void aLookupInMemoryNeverReadsTheDevice() throws IOException {
        try (TableReader table = reader(write())) {
            TableRanges ranges = table.rangeTombstones();
            assertThat(ranges.covering(key(2), Long.MAX_VALUE, false)).isEqualTo(2);
            long reads = files.calls(READS);
            files.setResidentReads(false);
            assertThat(ranges.covering(key(2), Long.MAX_VALUE, true))
                    .as("in the block cache")
                    .isEqualTo(2);
            assertThat(ranges.covering(key(18_000), Long.MAX_VALUE, true)).isEqualTo(TableRanges.COLD);
            files.setResidentReads(true);
            assertThat(ranges.covering(key(18_000), Long.MAX_VALUE, true))
                    .as("in the system's cache")
                    .isEqualTo(18_000);
            assertThat(files.calls(READS)).isEqualTo(reads);
        }
    }

    @Test
    void eachFailedReadIsReportedAndTheNextTrySucceeds() throws IOException {
        TableInfo info = write();
        long before = files.calls(READS);
        try (TableReader table = reader(info)) {
            read(table, table.rangeTombstones().cursor());
        }
        long reads = files.calls(READS) - before;
        assertThat(reads).isGreaterThan(20);
        for (long nth = 1; nth <= reads; nth++) {
            files.faults().failOnce(FaultPlan.kinds(READS), nth, FaultPlan::inputOutputError);
            try (TableReader table = reader(info)) {
                FragmentCursor cursor = table.rangeTombstones().cursor();
                assertThatThrownBy(() -> read(table, cursor))
                        .isInstanceOf(IOException.class)
                        .hasMessageContaining(table.name().toString());
                read(table, cursor);
            }
            files.faults().heal();
        }
        assertThat(files.openFiles()).isEmpty();
    }

    private static void read(TableReader table, FragmentCursor cursor) throws IOException {
        for (int number : new int[] {400, 401, 800, 15_000}) {
            long expected = number % 2 == 0 ? number : 0;
            assertThat(table.rangeTombstones().covering(key(number), Long.MAX_VALUE, false))
                    .isEqualTo(expected);
            assertThat(cursor.covering(key(number), 5, Long.MAX_VALUE)).isEqualTo(expected);
        }
    }
}
