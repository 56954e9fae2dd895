package dev.varve.storage.compaction;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Arrays;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** What the choice of compactions costs, in a store of so many flushes whose keys are overwritten at random. */
class CompactionSimulationTest {

    @ParameterizedTest
    @CsvSource({
        "5, 1.8, 8, 2.4, 14",
        "10, 2.4, 8, 1.8, 19",
        "20, 4.0, 10, 1.8, 25",
        "40, 5.5, 10, 1.6, 25",
        "160, 10.3, 11, 1.3, 25"
    })
    void writingAndReadingStayWithinTheirBounds(int units, double writing, int runs, double space, double job) {
        CompactionSimulation steady =
                new CompactionSimulation(units).run(4 * units).run(Math.max(100, 2 * units));
        System.out.println(units + " flushes: " + steady);
        assertThat(steady.writeAmplification()).as(steady.toString()).isBetween(1.0, writing);
        assertThat(steady.runsMax()).as(steady.toString()).isBetween(1, runs);
        assertThat(steady.spaceMax()).as(steady.toString()).isBetween(1.0, space);
        assertThat(steady.jobUnitsMax()).as(steady.toString()).isBetween(1.0, job);
    }

    /** With limits from the top, 600 units were the worst case: a new level had just begun. */
    @Test
    void upperLevelsHoldAboutAnEighthOfTheKeysInFewTables() {
        CompactionSimulation load = new CompactionSimulation(1_000_000).run(400).run(300);
        assertThat(load.upperShareMax()).as(load.toString()).isBetween(0.1, 0.16);
        assertThat(load.tables()).as(load.toString()).isLessThan(700 / 2);
    }

    @Test
    void keysInOrderAreRewrittenAtMostOnceAndEndInLargeTables() {
        CompactionSimulation load = new CompactionSimulation(4000).ascending().run(4000);
        assertThat(load.writeAmplification()).as(load.toString()).isBetween(1.0, 2.0);
        assertThat(load.tables()).as(load.toString()).isLessThan(4000 / 2);
    }

    /**
     * Version 0.6.0 has filled levels 1 to 3 up to their limits from the top, and has begun level 4. A new
     * store of that size writes 16 units for a flush, and at most 170.
     */
    @ParameterizedTest
    @CsvSource({"10, 0.02", "512, 1"})
    void aStoreWithLimitsFromTheTopConvergesAlongWithItsWrites(int lastTables, double lastEnd) {
        CompactionSimulation store = new CompactionSimulation(1_000_000)
                .with(1, 7, 1)
                .with(2, 64, 1)
                .with(3, 512, 1)
                .with(4, lastTables, lastEnd)
                .run(600);
        assertThat(store.flushWrittenUnitsMax()).as(store.toString()).isLessThan(260);
        assertThat(store.writeAmplification()).as(store.toString()).isLessThan(22);
        assertThat(store.run(16).upperShareMax()).as(store.toString()).isLessThan(0.15);
    }

    @ParameterizedTest
    @CsvSource({"60, 8", "60, 30", "200, 8"})
    void writersAreSlowedEvenlyWhileMergesAreBehind(int units, int mergedUnits) {
        double[] filled = new CompactionSimulation(units).run(units).runPaced(250, mergedUnits);
        double[] sorted = Arrays.stream(filled).skip(100).sorted().toArray();
        double median = sorted[sorted.length / 2];
        assertThat(sorted[0] / median).as("the slowest second").isGreaterThan(0.5);
        assertThat(sorted[sorted.length - 1] / median).as("the fastest second").isLessThan(2);
    }
}
