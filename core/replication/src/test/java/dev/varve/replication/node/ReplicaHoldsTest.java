package dev.varve.replication.node;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.Objects;
import org.junit.jupiter.api.Test;

class ReplicaHoldsTest {

    private static final Duration PATIENCE = Duration.ofNanos(100);

    private final ReplicaHolds holds = new ReplicaHolds();

    @Test
    void aDeletionWaitsForTheEarlierReadsAndLetsNoOtherBegin() {
        Runnable first = Objects.requireNonNull(holds.tryHold());
        Runnable second = Objects.requireNonNull(holds.tryHold());

        assertThat(holds.leave(0, PATIENCE)).isFalse();
        assertThat(holds.tryHold()).isNull();
        first.run();
        first.run();
        assertThat(holds.leave(1, PATIENCE)).isFalse();
        second.run();
        assertThat(holds.leave(2, PATIENCE)).isTrue();
    }

    @Test
    void aSlowReaderDoesNotKeepAReplicaForEver() {
        assertThat(holds.tryHold()).isNotNull();

        assertThat(holds.leave(1000, PATIENCE)).isFalse();
        assertThat(holds.leave(1099, PATIENCE)).isFalse();
        assertThat(holds.leave(1100, PATIENCE)).isTrue();
    }
}
