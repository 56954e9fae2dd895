package dev.varve.backup.tasks;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.testkit.Seeds;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Lets seeds choose what happens to a repository: see {@link RepositorySimulation}. A seed usually repeats its steps,
 * but no test may rely on that: the threads of the stores and of the locks run in real time, and read the clocks.
 */
class RepositoryModelTest {

    @Test
    void reportedMomentsRestoreAndTheStatusClaimsNoMore() {
        Seeds.forEach(getClass(), "reportedMomentsRestoreAndTheStatusClaimsNoMore", 2, RepositoryModelTest::run);
    }

    @ParameterizedTest
    @ValueSource(
            longs = {
                1_146, // A second archiver makes a backup, and its timeline must not begin later for that.
                1_180, // An archiver lags behind the first backup of a timeline that another one has continued.
                76_218_151, // A second archiver continues a backup on a timeline whose own backup was pruned.
                9_014_344_651_578_556_820L // A backup stalls before it writes its description, until its lock is void.
            })
    void theRulesHoldInRareCases(long seed) throws IOException {
        assertThat(run(seed)).isNotEmpty();
    }

    @Test
    @Tag("proof")
    void theRulesHoldForMoreSeeds() {
        Seeds.forEach(getClass(), "theRulesHoldForMoreSeeds", 10, RepositoryModelTest::run);
    }

    @Test
    void withShardsEachPeriodRestoresAndReportedRevisionsStay() {
        Seeds.forEach(
                getClass(),
                "withShardsEachPeriodRestoresAndReportedRevisionsStay",
                1,
                seed -> runWithShards(seed, 1_000));
    }

    @Test
    @Tag("proof")
    void theRulesOfShardsHoldForMoreSeeds() {
        Seeds.forEach(getClass(), "theRulesOfShardsHoldForMoreSeeds", 5, seed -> runWithShards(seed, 4_000));
    }

    private static void runWithShards(long seed, int steps) throws IOException {
        try (ShardedSimulation simulation = new ShardedSimulation(seed)) {
            simulation.run(steps);
        }
    }

    private static List<String> run(long seed) throws IOException {
        try (RepositorySimulation simulation = new RepositorySimulation(seed)) {
            return simulation.run();
        }
    }
}
