package dev.varve.storage.compaction;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.index.TableInfo;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class PassedTombstonesTest {

    private static final long ENTRIES = 50_000;
    private static final long OVERHEAD = PassedTombstones.MERGE_OVERHEAD_ENTRIES;

    private final PassedTombstones passed = new PassedTombstones();
    private final List<List<TableInfo>> levels = Stream.<List<TableInfo>>generate(ArrayList::new)
            .limit(CompactionPicker.LEVELS)
            .toList();
    private long lastId;

    private TableInfo add(int level, char smallest, char largest) {
        byte[] from = {(byte) smallest};
        byte[] to = {(byte) largest};
        TableInfo table = new TableInfo(++lastId, 1 << 20, ENTRIES, 100, from, to, 1, 1, 0);
        levels.get(level).add(table);
        return table;
    }

    /** Returns the merge that becomes due with exactly this many further tombstones. */
    private Compaction dueAfter(TableInfo table, long tombstones) {
        passed.add(table.id(), tombstones - 1);
        assertThat(passed.pick(levels, Set.of())).isNull();
        passed.add(table.id(), 1);
        return requireNonNull(passed.pick(levels, Set.of()));
    }

    @Test
    void theTablesOfLevelZeroCountTogether() {
        TableInfo newer = add(0, 'a', 'f');
        TableInfo older = add(0, 'b', 'g');
        TableInfo below = add(1, 'a', 'c');
        add(1, 'x', 'z');
        passed.add(older.id(), ENTRIES);

        assertThat(dueAfter(newer, 2 * ENTRIES + OVERHEAD).inputs()).containsExactly(newer, older, below);
        assertThat(passed.pick(levels, Set.of(below.id()))).isNull();
    }

    @Test
    void aDeeperTableIsMergedWithTheKeysThatItHides() {
        TableInfo upper = add(2, 'a', 'f');
        TableInfo below = add(3, 'a', 'c');

        assertThat(dueAfter(upper, 2 * ENTRIES + OVERHEAD).inputs()).containsExactly(upper, below);
        assertThat(passed.pick(levels, Set.of(below.id()))).isNull();
    }

    @Test
    void aTableWithNothingBelowItStaysInItsLevel() {
        Compaction merge = dueAfter(add(2, 'a', 'f'), ENTRIES + OVERHEAD);

        assertThat(merge.target()).isEqualTo(2);
        assertThat(merge.isMove()).isFalse();
        assertThat(merge.isRewriting()).isFalse();
    }

    @Test
    void theCountEndsWithItsTable() {
        TableInfo table = add(1, 'a', 'f');
        passed.add(table.id(), ENTRIES + OVERHEAD);
        levels.get(1).clear();
        assertThat(passed.pick(levels, Set.of())).isNull();
        levels.get(1).add(table);

        assertThat(passed.pick(levels, Set.of())).isNull();
    }
}
