package dev.varve.storage.versions;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class OldReaderWarningTest {

    private static final long HOUR_NANOS = TimeUnit.HOURS.toNanos(1);

    private final List<String> lines = new ArrayList<>();
    private final OldReaderWarning warning = new OldReaderWarning(Path.of("data"), HOUR_NANOS, lines::add);
    private long now;
    private final SnapshotRegistry registry = new SnapshotRegistry(() -> now, HOUR_NANOS);

    private void pass(int seconds, long currentRevision) {
        for (int i = 0; i < seconds; i++) {
            now += TimeUnit.SECONDS.toNanos(1);
            warning.look(registry.oldestReader(currentRevision), now);
        }
    }

    @Test
    void aReaderThatKeepsOldDataForAMinuteIsNamedOnce() throws InterruptedException {
        Thread.ofPlatform()
                .name("report")
                .start(() -> registry.register(() -> 5))
                .join();
        registry.register(() -> 8);
        pass(59, 9);
        assertThat(lines).isEmpty();
        pass(3_000, 9);
        assertThat(lines)
                .containsExactly("the oldest reader of data has been open for 60 s: a snapshot or cursor of revision 5,"
                        + " last opened by thread report. Data that were overwritten or deleted since then take space"
                        + " until it is closed, or expires at 3600 s");
    }

    @Test
    void aReaderOfTheCurrentRevisionAndAnExpiredOneKeepNothing() {
        registry.register(() -> 5);
        pass(4_000, 5);
        assertThat(registry.revisions(() -> 6)).containsExactly(6);
        pass(100, 6);
        assertThat(lines).isEmpty();
    }

    @Test
    void theNextOldReaderIsNamedOnlyAfterAPause() {
        registry.register(() -> 5);
        registry.register(() -> 6);
        registry.registerAgain(6);
        pass(60, 9);
        registry.release(5);
        pass(599, 9);
        assertThat(lines).hasSize(1);
        pass(1, 9);
        assertThat(lines).hasSize(2).last().asString().contains("660 s: 2 snapshots or cursors of revision 6");
    }
}
