package dev.varve.service.feeds;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class SilenceTest {

    /** Returns after how many seconds a silence ends a watch, if a job holds its shard for the first ones. */
    private static int endsAfter(int electionMillis, int heldSeconds) {
        Silence silence = new Silence(Duration.ofSeconds(4), electionMillis);
        return IntStream.range(0, 1000)
                .filter(second -> silence.isTooLong(0, TimeUnit.SECONDS.toNanos(second), second < heldSeconds))
                .findFirst()
                .orElseThrow();
    }

    @Test
    void theLimitGrowsWithTheElectionTimeout() {
        assertThat(endsAfter(0, 0)).isEqualTo(4);
        assertThat(endsAfter(500, 0)).isEqualTo(4);
        assertThat(endsAfter(3000, 0)).isEqualTo(14);
    }

    @Test
    void theLimitBeginsWhenAJobReleasesTheShard() {
        assertThat(endsAfter(500, 3)).isEqualTo(6);
        assertThat(endsAfter(500, 41)).isEqualTo(44);
    }

    @Test
    void aJobThatIsStuckHidesAnOutageForOnlyAMinute() {
        assertThat(endsAfter(500, 1000)).isEqualTo(64);
    }
}
