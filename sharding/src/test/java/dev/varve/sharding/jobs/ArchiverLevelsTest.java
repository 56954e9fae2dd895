package dev.varve.sharding.jobs;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sharding.jobs.ArchiverLevels.Archiver;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class ArchiverLevelsTest {

    private long minutes;
    private final ArchiverLevels levels = new ArchiverLevels(() -> TimeUnit.MINUTES.toNanos(minutes));

    private void report(String repository, boolean hasRevision) {
        levels.reported(levels.unnamed("backup", "10.0.0.1", repository, hasRevision));
    }

    @Test
    void anArchiverThatHasReportedARevisionReadsLevel9AlsoDuringAGap() {
        report("upgraded", false);
        assertThat(levels.below(8)).isEmpty();
        assertThat(levels.below(9)).map(Archiver::version).containsExactly("0.4.0");

        report("upgraded", true);
        for (; minutes < 10; minutes++) {
            report("upgraded", false);
        }
        assertThat(levels.below(9)).isEmpty();
        assertThat(levels.below(10)).map(Archiver::version).containsExactly("0.5.0");

        minutes += 5;
        assertThat(levels.below(10)).isEmpty();
    }

    @Test
    void anOldArchiverDoesNotSpeakForOtherUsersMachinesOrNewerArchivers() {
        report("old", false);
        assertThat(levels.newestAt("backup", "10.0.0.2")).isNull();
        assertThat(levels.newestAt("other", "10.0.0.1")).isNull();

        report("new", true);
        report("old", false);
        assertThat(levels.newestAt("backup", "10.0.0.1"))
                .extracting(Archiver::level)
                .isEqualTo(9);
    }

    @Test
    void eachUserHasALimitedNumberOfArchivers() {
        levels.reported(new Archiver("other", "10.0.0.1", "own", "0.6.0", 9));
        IntStream.range(0, 100).forEach(number -> report("repository " + number, false));

        assertThat(levels.below(10)).hasSize(Archivers.REPOSITORIES_OF_A_USER + 1);
    }
}
