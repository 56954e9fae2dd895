package dev.varve.storage.compaction;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.RevisionGap;
import dev.varve.storage.index.SegmentBytes;
import dev.varve.storage.index.TableInfo;
import dev.varve.storage.versions.RevisionGaps;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.AbstractList;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class SpaceUseTest {

    private static final int KEYS = 1 << 30;

    private long ids;
    private long accesses;

    /** Returns a level whose tables divide all keys, or each have all keys. It counts the accesses to its tables. */
    private List<TableInfo> level(int count, boolean overlapping) {
        List<TableInfo> tables = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            int from = overlapping ? 0 : KEYS / count * i;
            int to = overlapping ? KEYS : from + KEYS / count - 1;
            tables.add(new TableInfo(++ids, 1 << 20, 30_000, 0, key(from), key(to), 1, 1_000, 0));
        }
        return new AbstractList<>() {
            @Override
            public TableInfo get(int index) {
                accesses++;
                return tables.get(index);
            }

            @Override
            public int size() {
                return count;
            }
        };
    }

    private static byte[] key(int number) {
        return ByteBuffer.allocate(4).putInt(number).array();
    }

    private long accessesWith(int lastLevel) {
        accesses = 0;
        List<List<TableInfo>> levels =
                List.of(level(8, true), level(8, false), level(lastLevel / 8, false), level(lastLevel, false));
        var _ = SpaceUse.of(levels, SegmentBytes.NONE, List.of(), 0, TableInfo::maxRevision, _ -> 1);
        return accesses;
    }

    @Test
    void skippedRevisionsDoNotDiluteTheNewEntriesOfATable() throws IOException {
        long gap = 1L << 40;
        TableInfo upper = new TableInfo(1, 1 << 20, 1000, 0, key(0), key(KEYS), 1, gap + 1000, 0);
        TableInfo lower = new TableInfo(2, 1 << 20, 1000, 0, key(0), key(KEYS), 1, 1, 0);
        RevisionGaps gaps = new RevisionGaps();
        FrameEncoder row = new FrameEncoder(0);
        new RevisionGap(100, gap + 100, RevisionGap.RESTART).addTo(row, true);
        FrameCursor frame = FrameCursor.trusted(row.payload());
        assertThat(frame.next()).isTrue();
        gaps.applying(frame);
        SpaceUse.Hiding hiding = new SpaceUse.Hiding() {
            @Override
            public long regarded(TableInfo table) {
                return gap + 500;
            }

            @Override
            public long revisions(long first, long last) {
                return gaps.count(first, last);
            }
        };

        assertThat(SpaceUse.hiddenShare(List.of(List.of(), List.of(upper), List.of(lower)), 2, lower, hiding))
                .isEqualTo(0.5);
    }

    /** Each flush and each merge computes the space use. */
    @Test
    void theWorkGrowsAboutAsTheNumberOfTables() {
        assertThat(accessesWith(640)).isLessThan(16 * accessesWith(64));
    }
}
