package dev.varve.sharding.jobs;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sharding.jobs.ArchiverLevels.Archiver;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class ArchiverLevelsTest {

    private long minutes;
    private final ArchiverLevels levels = new ArchiverLevels(() -> TimeUnit.MINUTES.toNanos(minutes));

    private void report(String repository, int level) {
        levels.reported(new Archiver("backup", "10.0.0.1", repository, "v" + level, level));
    }

    @Test
    void theLastReportCountsUntilTheArchiverStops() {
        report("upgraded", 9);
        assertThat(levels.below(9)).isEmpty();
        assertThat(levels.below(10)).map(Archiver::version).containsExactly("v9");

        report("upgraded", 10);
        assertThat(levels.below(10)).isEmpty();
        assertThat(levels.below(11)).map(Archiver::version).containsExactly("v10");

        minutes += 6;
        assertThat(levels.below(11)).isEmpty();
    }

    @Test
    void anOldArchiverDoesNotSpeakForOtherUsersMachinesOrNewerArchivers() {
        report("old", 9);
        assertThat(levels.newestAt("backup", "10.0.0.2")).isNull();
        assertThat(levels.newestAt("other", "10.0.0.1")).isNull();

        report("new", 10);
        report("old", 9);
        assertThat(levels.newestAt("backup", "10.0.0.1"))
                .extracting(Archiver::level)
                .isEqualTo(10);
    }

    @Test
    void eachUserHasALimitedNumberOfArchivers() {
        levels.reported(new Archiver("other", "10.0.0.1", "own", "0.6.0", 9));
        IntStream.range(0, 100).forEach(number -> report("repository " + number, 9));

        assertThat(levels.below(10)).hasSize(Archivers.REPOSITORIES_OF_A_USER + 1);
    }
}
