package dev.varve.systemtests.chaos;

import static java.util.concurrent.TimeUnit.SECONDS;
import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ThroughputTest {

    private final Throughput throughput = new Throughput();

    @Test
    void theRatesLeaveOutTheStartAndTheLastChecks() {
        throughput.called(SECONDS.toNanos(1));
        throughput.faultBegins(SECONDS.toNanos(10));
        throughput.called(SECONDS.toNanos(17));
        throughput.recovered(SECONDS.toNanos(18));
        for (int i = 0; i < 9; i++) {
            throughput.called(SECONDS.toNanos(19));
        }
        throughput.commanded(SECONDS.toNanos(20));
        throughput.end(SECONDS.toNanos(20));
        throughput.called(SECONDS.toNanos(90));

        assertThat(throughput.summary(SECONDS.toNanos(100)))
                .isEqualTo("1.0 calls a second (4.5 while sound, 0.1 during faults and recoveries), and 0.1 commands of"
                        + " workloads; longest time without one while sound: 1.0 s");
    }

    @Test
    void onlyASoundClusterStalls() {
        throughput.faultBegins(0);
        assertThat(throughput.stalls(SECONDS.toNanos(100))).isFalse();

        throughput.recovered(SECONDS.toNanos(100));
        assertThat(throughput.stalls(SECONDS.toNanos(159))).isFalse();
        throughput.called(SECONDS.toNanos(159));
        assertThat(throughput.stalls(SECONDS.toNanos(218))).isFalse();
        assertThat(throughput.stalls(SECONDS.toNanos(219))).isTrue();
    }

    @Test
    void aStallFailsTheRun(@TempDir Path directory) throws Exception {
        try (StoreClient http = new StoreClient()) {
            Chaos chaos =
                    new Chaos(http, new Chaos.Plan(List.of(), 0, Duration.ZERO, Set.of(), 1, false, false), directory);
            long longAgo = -SECONDS.toNanos(Throughput.STALL_SECONDS);
            chaos.throughput().recovered(longAgo);

            assertThat(chaos.await("no write", () -> false)).isFalse();
            assertThat(chaos.findings())
                    .containsExactly(
                            "VIOLATION of liveness: no call has completed for 60 s while the cluster is sound: no write");
        }
    }
}
