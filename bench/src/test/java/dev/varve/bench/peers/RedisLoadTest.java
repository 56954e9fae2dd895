package dev.varve.bench.peers;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.entry;

import dev.varve.bench.harness.Series;
import dev.varve.cli.Failure;
import java.util.List;
import org.junit.jupiter.api.Test;

class RedisLoadTest {

    @Test
    void theSlowestSecondOfAFillIsComparedWithTheMedian() {
        assertThat(ColdPart.figures(new RedisFill.Speed(70, new double[] {100, 25, 110})))
                .containsOnly(entry(Series.PER_SECOND, 70.0), entry("slowestSecond", 0.25));
        assertThat(ColdPart.figures(new RedisFill.Speed(70, new double[0]))).containsOnlyKeys(Series.PER_SECOND);
    }

    @Test
    void theLastLineHasTheFigures() {
        assertThat(RedisLoad.parse(List.of(
                        "\"test\",\"rps\",\"avg_latency_ms\",\"min_latency_ms\",\"p50_latency_ms\",\"p95_latency_ms\","
                                + "\"p99_latency_ms\",\"max_latency_ms\"",
                        "\"SET\",\"48309.18\",\"1.212\",\"0.416\",\"1.183\",\"1.615\",\"2.303\",\"5.007\"")))
                .containsEntry(Series.PER_SECOND, 48309.18)
                .containsEntry(Series.P50_MICROS, 1183.0)
                .containsEntry(Series.P99_MICROS, 2303.0)
                .containsEntry(RedisLoad.SLOWEST_MICROS, 5007.0);
        assertThatThrownBy(() -> RedisLoad.parse(List.of("Could not connect to Redis")))
                .isInstanceOf(Failure.class)
                .hasMessageContaining("Could not connect");
    }
}
