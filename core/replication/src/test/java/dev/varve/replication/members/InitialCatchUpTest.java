package dev.varve.replication.members;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class InitialCatchUpTest {

    private long nanos;
    private final InitialCatchUp catchUp = new InitialCatchUp(() -> nanos);

    private boolean completeAfter(long millis, long appliedIndex, long leaderIndex) {
        nanos += TimeUnit.MILLISECONDS.toNanos(millis);
        catchUp.compare(appliedIndex, leaderIndex);
        return catchUp.isComplete();
    }

    @Test
    void aFollowerOfAnIdleLeaderNeedsTheLastEntry() {
        assertThat(catchUp.isComplete()).isFalse();
        assertThat(completeAfter(0, 0, 100)).isFalse();
        assertThat(completeAfter(60_000, 99, 100)).isFalse();
        assertThat(completeAfter(60_000, 100, 100)).isTrue();
    }

    @Test
    void aFollowerCatchesUpAlthoughABusyLeaderIsAlwaysAhead() {
        assertThat(completeAfter(0, 900, 1000)).isFalse();
        assertThat(completeAfter(500, 1400, 1500)).isTrue();
    }

    @Test
    void theWritesDuringALongCatchUpCountToo() {
        assertThat(completeAfter(0, 0, 100_000)).isFalse();
        assertThat(completeAfter(60_000, 100_000, 160_000)).isFalse();
        assertThat(completeAfter(30_000, 189_000, 190_000)).isFalse();
        assertThat(completeAfter(1000, 190_500, 191_000)).isTrue();
    }

    @Test
    void aNewLeaderWithAShorterLogLowersTheTarget() {
        assertThat(completeAfter(0, 50, 100)).isFalse();
        assertThat(completeAfter(500, 90, 90)).isTrue();
    }

    @Test
    void aLaterLagChangesNothing() {
        assertThat(completeAfter(0, 100, 100)).isTrue();
        assertThat(completeAfter(60_000, 100, 1_000_000)).isTrue();
    }
}
