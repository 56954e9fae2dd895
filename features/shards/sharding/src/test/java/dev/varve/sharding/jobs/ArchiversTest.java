package dev.varve.sharding.jobs;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class ArchiversTest {

    private long minutes;
    private final Archivers archivers = new Archivers(() -> TimeUnit.MINUTES.toNanos(minutes));

    @Test
    void aRevisionIsLackingUntilTheSlowestArchiverReportsIt() {
        archivers.reported("backup", "slow", 99);
        archivers.reported("backup", "quick", 200);
        assertThat(archivers.lacking(100)).isEqualTo("slow");

        archivers.reported("backup", "slow", 100);
        assertThat(archivers.lacking(100)).isNull();
    }

    @Test
    void aSilentArchiverCountsForFiveMinutes() {
        archivers.expect("stopped");
        minutes = 4;
        assertThat(archivers.lacking(100)).isEqualTo("stopped");

        minutes = 5;
        assertThat(archivers.lacking(100)).isNull();
    }

    @Test
    void aUserWithTooManyRepositoriesDisplacesOnlyItsOwn() {
        archivers.reported("greedy", "first", 1);
        archivers.reported("backup", "slow", 1);
        for (int i = 0; i < Archivers.REPOSITORIES_OF_A_USER; i++) {
            archivers.reported("greedy", "further " + i, 100);
        }

        assertThat(archivers.lacking(100)).isEqualTo("slow");
    }
}
