package dev.varve.storage.compaction;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.index.DeadlineSpan;
import dev.varve.storage.index.TableInfo;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class CompactionPickerTest {

    private static final long TABLE = 1000;

    private final CompactionPicker picker = new CompactionPicker(TABLE);
    private final List<List<TableInfo>> levels = new ArrayList<>();
    private final Set<Long> held = new HashSet<>();
    private long lastId;

    CompactionPickerTest() {
        for (int i = 0; i < CompactionPicker.LEVELS; i++) {
            levels.add(new ArrayList<>());
        }
    }

    private TableInfo add(int level, String smallest, String largest, long bytes) {
        TableInfo table = table(smallest, largest, bytes);
        levels.get(level).add(table);
        return table;
    }

    private TableInfo table(String smallest, String largest, long bytes) {
        return new TableInfo(++lastId, bytes, 1, 0, bytes(smallest), bytes(largest), 1, 1, 0);
    }

    private static byte[] bytes(String text) {
        return text.getBytes(StandardCharsets.UTF_8);
    }

    private @Nullable Compaction pick() {
        return picker.pick(levels, held);
    }

    private void young(int count, String smallest, String largest) {
        for (int i = 0; i < count; i++) {
            levels.getFirst().addFirst(table(smallest, largest, TABLE));
        }
    }

    @Test
    void nothingIsDueInAStoreWithFewTables() {
        assertThat(pick()).isNull();
        young(CompactionPicker.YOUNG_TABLES - 1, "a", "z");
        add(1, "a", "z", LevelSizes.TOP_UNITS * TABLE - 1);
        assertThat(pick()).isNull();
    }

    @Test
    void allOfLevelZeroIsMergedWithWhatItOverlaps() {
        add(1, "a", "c", TABLE);
        TableInfo touched = add(1, "d", "f", TABLE);
        TableInfo alsoTouched = add(1, "g", "m", TABLE);
        add(1, "n", "z", TABLE - 1);
        young(1, "f", "g");
        young(6, "g", "i");
        young(1, "h", "m");
        assertThat(pick()).isEqualTo(new Compaction(0, levels.getFirst(), List.of(touched, alsoTouched)));
    }

    @Test
    void tablesOfLevelZeroThatOverlapNothingAreMovedOldestFirst() {
        for (char c = 'a'; c < 'a' + CompactionPicker.YOUNG_TABLES; c++) {
            young(1, "" + c, c + "z");
        }
        assertThat(pick())
                .isEqualTo(new Compaction(0, List.of(levels.getFirst().getLast()), List.of()))
                .extracting(Compaction::isMove)
                .isEqualTo(true);
        young(1, "a", "b");
        assertThat(pick()).as("a newer one has its keys").isEqualTo(new Compaction(0, levels.getFirst(), List.of()));
    }

    @Test
    void aSmallStoreHasOneLevelBelowLevelZero() {
        add(1, "a", "y", LevelSizes.TOP_UNITS * TABLE - 1);
        assertThat(pick()).isNull();
        TableInfo last = add(1, "z", "z", 1);
        assertThat(pick()).extracting(Compaction::level).isEqualTo(1);
        levels.get(1).remove(last);
        add(2, "a", "b", TABLE);
        assertThat(pick())
                .as("with something below it, it may have eight units")
                .extracting(Compaction::level)
                .isEqualTo(1);
    }

    @Test
    void ofALowerLevelTheTableWithTheLeastBelowItIsMerged() {
        add(1, "a", "f", 4 * TABLE);
        TableInfo cheap = add(1, "g", "m", 4 * TABLE);
        add(1, "n", "z", 4 * TABLE);
        add(2, "a", "c", TABLE);
        add(2, "d", "f", TABLE);
        TableInfo below = add(2, "h", "k", TABLE);
        add(2, "n", "o", TABLE);
        add(2, "p", "z", TABLE);
        assertThat(pick()).isEqualTo(new Compaction(1, List.of(cheap), List.of(below)));
    }

    @Test
    void aTableWithNothingBelowItIsMoved() {
        TableInfo alone = add(1, "a", "f", 6 * TABLE);
        add(1, "g", "z", 6 * TABLE);
        add(2, "h", "k", TABLE);
        assertThat(pick())
                .isEqualTo(new Compaction(1, List.of(alone), List.of()))
                .extracting(Compaction::isMove)
                .isEqualTo(true);
    }

    @Test
    void theLevelFurthestBeyondItsMeasureComesFirst() {
        young(9, "a", "z");
        add(1, "a", "z", 20 * TABLE);
        add(2, "a", "z", TABLE);
        assertThat(pick()).extracting(Compaction::level).isEqualTo(1);
        young(12, "a", "z");
        assertThat(pick()).extracting(Compaction::level).isEqualTo(0);
    }

    @Test
    void aLevelMayHaveAnEighthOfTheNextOne() {
        add(1, "a", "z", TABLE);
        add(2, "a", "m", 50 * TABLE - 1);
        add(3, "a", "z", 400 * TABLE);
        picker.flushed(levels);
        assertThat(pick()).isNull();
        add(2, "n", "z", 1);
        assertThat(pick()).extracting(Compaction::level).isEqualTo(2);
    }

    @Test
    void aStoreGetsAnotherLevelByMovingWholeLevels() {
        add(1, "a", "z", TABLE);
        add(2, "a", "m", 64 * TABLE);
        add(2, "n", "y", 64 * TABLE - 1);
        assertThat(pick()).isNull();
        TableInfo busy = add(2, "z", "z", 1);
        held.add(busy.id());
        assertThat(pick())
                .isEqualTo(new Compaction(2, levels.get(2).subList(0, 2), List.of()))
                .extracting(Compaction::isMove)
                .isEqualTo(true);
    }

    @Test
    void theLimitOfALevelFallsByOneUnitAFlushWhenTheLastLevelHasShrunk() {
        add(1, "a", "z", TABLE);
        add(2, "a", "m", 45 * TABLE);
        add(2, "n", "z", TABLE * 3 / 2);
        add(3, "a", "z", 100 * TABLE);
        assertThat(pick()).as("before the first flush").isNull();
        picker.flushed(levels);
        assertThat(pick()).extracting(Compaction::level).isEqualTo(2);
        assertThat(picker.urgency(levels)).isLessThan(0.05);
        levels.get(2).removeLast();
        assertThat(pick()).isNull();
        picker.flushed(levels);
        assertThat(pick()).extracting(Compaction::level).isEqualTo(2);
    }

    @Test
    void tablesMoveThroughALevelThatASmallStoreDoesNotNeed() {
        add(1, "a", "z", TABLE);
        TableInfo passing = add(2, "a", "c", TABLE);
        add(4, "a", "z", 100 * TABLE);
        assertThat(pick()).isEqualTo(new Compaction(2, List.of(passing), List.of()));
    }

    @Test
    void tablesDoubleWithEachLevelUpToTheBytesOrEntriesOfAMemtable() {
        CompactionPicker large = new CompactionPicker(32 * 6400);
        levels.get(1).add(new TableInfo(1, 6400, 400, 0, bytes("a"), bytes("z"), 1, 1, 0));
        assertThat(IntStream.range(1, 7).mapToLong(level -> large.outputBytes(levels, level)))
                .as("a memtable holds 3,200 entries")
                .containsExactly(5600L, 11_200L, 22_400L, 44_800L, 44_800L, 44_800L);
        levels.get(1).set(0, table("a", "z", 16 * 6400));
        assertThat(large.outputBytes(levels, 6)).isEqualTo(32 * 5600);
    }

    @Test
    void theLargeTablesOfDeepLevelsDoNotChangeTheUnit() {
        add(1, "a", "z", TABLE / 10);
        add(2, "a", "z", TABLE);
        assertThat(picker.outputBytes(levels, 1)).isEqualTo(TABLE / 10 * 7 / 8);
    }

    @Test
    void theLastLevelHasNoBound() {
        add(CompactionPicker.LEVELS - 1, "a", "z", Long.MAX_VALUE / 2);
        assertThat(pick()).isNull();
    }

    @Test
    void sizesAreCountedInWhatOneFlushWrites() {
        for (char c = 'a'; c < 'a' + LevelSizes.TOP_UNITS; c++) {
            add(1, "" + c, "" + c, TABLE / 10);
        }
        assertThat(pick())
                .as("sixteen small units")
                .extracting(Compaction::level)
                .isEqualTo(1);
        assertThat(picker.outputBytes(levels, 1)).isBetween(TABLE / 20, TABLE / 10);
        young(1, "a", "z");
        assertThat(pick()).as("less than two units").isNull();
        assertThat(picker.outputBytes(levels, 1)).isBetween(TABLE / 2, TABLE);
    }

    @Test
    void flushesOfNextToNothingMakeNoSmallLevels() {
        for (char c = 'a'; c < 'z'; c++) {
            add(1, "" + c, "" + c, 1);
        }
        assertThat(pick()).isNull();
    }

    @Test
    void tablesThatOthersMergeAreNotTaken() {
        TableInfo first = add(1, "a", "f", 6 * TABLE);
        TableInfo second = add(1, "g", "m", 6 * TABLE);
        TableInfo shared = add(2, "e", "h", TABLE);
        held.add(first.id());
        assertThat(pick()).isEqualTo(new Compaction(1, List.of(second), List.of(shared)));
        held.add(shared.id());
        assertThat(pick()).as("what it overlaps is taken").isNull();
    }

    @Test
    void aLowerLevelIsMergedWhileLevelZeroIs() {
        young(16, "a", "f");
        TableInfo below = add(1, "a", "f", TABLE);
        add(2, "a", "m", 40 * TABLE);
        add(2, "n", "z", 40 * TABLE);
        add(3, "a", "z", 400 * TABLE);
        picker.flushed(levels);
        Compaction first = pick();
        assertThat(first).isEqualTo(new Compaction(0, levels.getFirst(), List.of(below)));
        levels.getFirst().forEach(table -> held.add(table.id()));
        held.add(below.id());
        young(16, "a", "f");
        assertThat(pick()).extracting(Compaction::level).isEqualTo(2);
    }

    @Test
    void noTableOfLevelZeroGoesBelowAnOlderOne() {
        young(8, "a", "z");
        TableInfo damaged = levels.getFirst().get(3);
        held.add(damaged.id());
        assertThat(pick()).isEqualTo(new Compaction(0, levels.getFirst().subList(4, 8), List.of()));
        held.add(levels.getFirst().getLast().id());
        assertThat(pick()).isNull();
    }

    @Test
    void whatIsDueIsTheMoreUrgentTheFurtherALevelIsBeyondItsMeasure() {
        young(CompactionPicker.YOUNG_TABLES - 1, "a", "z");
        assertThat(picker.isDue(levels)).isFalse();
        young(1, "a", "z");
        assertThat(picker.urgency(levels)).isZero();
        assertThat(picker.isDue(levels)).isTrue();
        young(CompactionPicker.YOUNG_TABLES / 2, "a", "z");
        assertThat(picker.urgency(levels)).isEqualTo(0.5);
        add(1, "a", "z", 3 * LevelSizes.TOP_UNITS * TABLE);
        assertThat(picker.urgency(levels)).isEqualTo(1);
    }

    @Test
    void writersAreInDebtFromABacklogOfTwentyFlushes() {
        assertThat(CompactionPicker.debt(20)).isZero();
        assertThat(CompactionPicker.debt(34)).isEqualTo(0.25);
        assertThat(CompactionPicker.debt(76)).isEqualTo(1);
    }

    @Test
    void whenIdleLevelZeroIsMergedUnlessThatRewritesMuch() {
        young(1, "a", "z");
        assertThat(picker.pickWhenIdle(levels, held)).isNull();
        young(1, "a", "z");
        TableInfo below = add(1, "a", "z", 4 * TABLE);
        assertThat(pick()).isNull();
        assertThat(picker.pickWhenIdle(levels, held)).isEqualTo(new Compaction(0, levels.getFirst(), List.of(below)));
        levels.get(1).set(0, table("a", "z", 4 * TABLE + 1));
        assertThat(picker.pickWhenIdle(levels, held)).isNull();
    }

    private TableInfo removing(int entries, int tombstones, int ranges) {
        return new TableInfo(
                ++lastId, TABLE, entries, tombstones, ranges, bytes("c"), bytes("m"), 1, 1, 0, 0, 0, DeadlineSpan.NONE);
    }

    @Test
    void whenIdleWhatRemovesGoesDownToWhatItHidesHoweverMuchThatRewrites() {
        TableInfo ranges = removing(0, 0, 1);
        levels.getFirst().addFirst(ranges);
        TableInfo below = add(1, "a", "d", 3 * TABLE);
        TableInfo deep = add(3, "k", "z", 3 * TABLE);
        assertThat(pick()).isNull();
        assertThat(picker.pickWhenIdle(levels, held)).isEqualTo(new Compaction(0, List.of(ranges), List.of(below)));
        levels.getFirst().clear();
        levels.get(1).set(0, ranges);
        assertThat(picker.pickWhenIdle(levels, held))
                .as("it still hides something further down")
                .isEqualTo(new Compaction(1, List.of(ranges), List.of()));
        held.add(ranges.id());
        assertThat(picker.pickWhenIdle(levels, held)).isNull();
        held.clear();
        levels.get(1).set(0, removing(10, 5, 0));
        assertThat(picker.pickWhenIdle(levels, held))
                .as("half of it sets values")
                .isNull();
        TableInfo mostly = removing(10, 6, 0);
        levels.get(1).set(0, mostly);
        assertThat(picker.pickWhenIdle(levels, held)).isEqualTo(new Compaction(1, List.of(mostly), List.of()));
        levels.get(3).remove(deep);
        assertThat(picker.pickWhenIdle(levels, held)).as("it hides nothing").isNull();
    }

    @Test
    void aboveADamagedTableOfLevelZeroTheNewerOnesBecomeOne() {
        young(12, "a", "z");
        assertThat(picker.pickAround(levels, held, Set.of()))
                .as("nothing is damaged")
                .isNull();
        held.add(levels.getFirst().get(4).id());
        assertThat(picker.pickAround(levels, held, held))
                .isEqualTo(new Compaction(0, levels.getFirst().subList(0, 4), List.of(), 0))
                .extracting(Compaction::isGathering)
                .isEqualTo(true);
        levels.getFirst().removeFirst();
        assertThat(picker.pickAround(levels, held, held)).as("too few").isNull();
    }

    @Test
    void levelZeroIsGatheredAlsoWhereTheDamageIsBelowIt() {
        young(4, "a", "z");
        TableInfo damaged = add(1, "c", "d", TABLE);
        TableInfo sound = add(1, "e", "f", TABLE);
        assertThat(picker.pickAround(levels, Set.of(sound.id()), Set.of())).isNull();
        held.add(damaged.id());
        assertThat(picker.pickAround(levels, held, held)).isEqualTo(Compaction.gathering(levels.getFirst()));
    }

    /**
     * So the number of tables grows with the logarithm of what is written, and so does the number of times that it is
     * written.
     */
    @Test
    void aTableIsGatheredAgainWhenAsMuchHasComeSince() {
        TableInfo damaged = table("a", "z", TABLE);
        levels.getFirst().add(damaged);
        held.add(damaged.id());
        long written = 0;
        int flushes = 1_000;
        for (int i = 0; i < flushes; i++) {
            young(1, "a", "z");
            Compaction next = picker.pickAround(levels, held, held);
            if (next != null) {
                levels.getFirst().removeAll(next.upper());
                levels.getFirst().addFirst(table("a", "z", next.inputBytes()));
                written += next.inputBytes();
            }
            assertThat(levels.getFirst()).hasSizeLessThan(16);
        }
        assertThat(written).isLessThan(12L * flushes * TABLE);
    }

    @Test
    void aTableThatMostlyRemovesGoesFirst() {
        add(1, "a", "f", 6 * TABLE);
        TableInfo removing = table("g", "m", 2 * TABLE);
        removing =
                new TableInfo(removing.id(), 2 * TABLE, 10, 9, removing.smallestKey(), removing.largestKey(), 1, 1, 0);
        levels.get(1).add(removing);
        add(2, "a", "f", TABLE);
        TableInfo below = add(2, "g", "m", 9 * TABLE);
        assertThat(pick()).isEqualTo(new Compaction(1, List.of(removing), List.of(below)));
    }

    @Test
    void levelOneAloneNeverStopsWriters() {
        for (int i = 0; i < 200; i++) { // As after a start with a much smaller memtable.
            add(1, "%03da".formatted(i), "%03dz".formatted(i), TABLE);
        }
        assertThat(CompactionPicker.debt(picker.backlog(levels))).isEqualTo(0.25);
    }
}
