package dev.varve.storage.compaction;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.index.SegmentBytes;
import dev.varve.storage.index.TableInfo;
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

    /** Each flush and each merge computes the space use. */
    @Test
    void theWorkGrowsAboutAsTheNumberOfTables() {
        assertThat(accessesWith(640)).isLessThan(16 * accessesWith(64));
    }
}
