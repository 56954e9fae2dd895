package dev.varve.storage.maintenance;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class LiveAverageTest {

    private long nanos;
    private final LiveAverage average = new LiveAverage(() -> nanos);

    private long afterASecond(long estimate) {
        nanos += TimeUnit.SECONDS.toNanos(1);
        return average.add(estimate);
    }

    @Test
    void aSwingOfTheEstimateHardlyShows() {
        afterASecond(10_000);
        for (int second = 0; second < 100; second++) {
            assertThat(afterASecond(second % 4 < 2 ? 9_800 : 10_200)).isBetween(9_950L, 10_050L);
        }
    }

    @Test
    void aRealChangeShowsAtOnceAndThenWholly() {
        assertThat(afterASecond(10_000)).isEqualTo(10_000);
        assertThat(afterASecond(20_000)).isEqualTo(19_200);
        assertThat(afterASecond(5_000)).isEqualTo(5_200);

        nanos += TimeUnit.MINUTES.toNanos(5);
        assertThat(afterASecond(5_000)).isEqualTo(5_000);
    }

    @Test
    void aBriefPeakIsSoonForgotten() {
        afterASecond(10_000);
        nanos -= TimeUnit.MILLISECONDS.toNanos(900);
        afterASecond(12_000);

        assertThat(afterASecond(10_000)).isLessThan(10_100);
    }
}
