package dev.varve.backup.tasks;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.testkit.Seeds;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Lets seeds choose what happens to a repository: see {@link RepositorySimulation}. */
class RepositoryModelTest {

    @Test
    void reportedMomentsRestoreAndTheStatusClaimsNoMore() {
        Seeds.forEach(getClass(), "reportedMomentsRestoreAndTheStatusClaimsNoMore", 2, RepositoryModelTest::run);
    }

    /** With this seed, a second archiver continues a backup on a timeline whose own backup was pruned. */
    @Test
    void aTimelineWithoutItsOwnBackupRestores() throws IOException {
        assertThat(run(76_218_151)).isNotEmpty();
    }

    @Test
    @Tag("proof")
    void theRulesHoldForMoreSeeds() {
        Seeds.forEach(getClass(), "theRulesHoldForMoreSeeds", 10, RepositoryModelTest::run);
    }

    @Test
    @Tag("proof")
    void aSeedRepeatsItsSteps() throws IOException {
        assertThat(run(Seeds.first())).isEqualTo(run(Seeds.first()));
    }

    private static List<String> run(long seed) throws IOException {
        try (RepositorySimulation simulation = new RepositorySimulation(seed)) {
            return simulation.run();
        }
    }
}
