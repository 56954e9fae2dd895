package dev.varve.bench.peers;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.bench.harness.Series;
import dev.varve.bench.peers.OverwriteTimeline.Sample;
import java.time.Duration;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** The stores have 1,000 keys of 10 bytes. */
class OverwriteTimelineTest {

    private double movedBytes;

    @Test
    void theFastStartDoesNotCountForTheLastThird() {
        OverwriteTimeline timeline = new OverwriteTimeline(1_000, 10, Duration.ofMinutes(10), null);
        timeline.add(new Sample(0, 0, 0));
        timeline.add(new Sample(1, 100, 1_000));
        timeline.add(new Sample(2, 2_000, 20_000));
        timeline.add(new Sample(3, 2_400, 30_000));
        timeline.add(new Sample(4, 2_600, 40_000));
        timeline.add(new Sample(5, 3_000, 50_000));

        assertThat(timeline.lastThird(new double[] {100, 1_900, 400, 200, 400}))
                .isEqualTo(Map.of(
                        Series.PER_SECOND, 1_000 / 3.0,
                        Series.SLOWEST_SECOND, 0.5,
                        ColdTurn.DEVICE_BYTES, 3.0,
                        OverwriteTimeline.SECONDS, 3.0,
                        OverwriteTimeline.TIMES_BEFORE, 2.0));
    }

    @Test
    void aLargeStoreIsMeasuredFromTheFirstMovedValueUntilItsWindowIsOver() {
        OverwriteTimeline timeline = new OverwriteTimeline(1_000, 10, Duration.ofSeconds(2), () -> movedBytes);
        assertThat(timeline.add(new Sample(0, 0, 0))).isTrue();
        movedBytes = 5; // The rest of the idle store's work.
        assertThat(timeline.add(new Sample(1, 300, 0))).isTrue();
        assertThat(timeline.add(new Sample(2, 600, 0))).isTrue();
        assertThat(timeline.collecting(new double[] {300, 300})).isEmpty();
        movedBytes = 6;
        assertThat(timeline.add(new Sample(3, 700, 0))).isTrue();
        assertThat(timeline.add(new Sample(4, 750, 0))).isTrue();
        assertThat(timeline.add(new Sample(5, 800, 0))).isFalse();

        double[] keysBySecond = {300, 300, 100, 50, 50};
        assertThat(timeline.lastThird(keysBySecond)).isEmpty();
        assertThat(timeline.collecting(keysBySecond))
                .containsEntry(Series.PER_SECOND, 50.0)
                .containsEntry(OverwriteTimeline.TIMES_BEFORE, 0.7);
    }

    @Test
    void aStoreThatMovesNoValuesIsMeasuredFromHalfOfTheData() {
        OverwriteTimeline timeline = new OverwriteTimeline(1_000, 10, Duration.ofMinutes(10), null);
        timeline.add(new Sample(0, 0, Double.NaN));
        timeline.add(new Sample(1, 400, Double.NaN));
        timeline.add(new Sample(2, 500, Double.NaN));
        timeline.add(new Sample(3, 520, Double.NaN));

        assertThat(timeline.collecting(new double[] {400, 100, 20}))
                .containsEntry(Series.PER_SECOND, 20.0)
                .doesNotContainKey(ColdTurn.DEVICE_BYTES);
    }
}
