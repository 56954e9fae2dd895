package dev.varve.bench.peers;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.entry;

import dev.varve.bench.harness.Latencies;
import dev.varve.bench.harness.Series;
import dev.varve.cli.Failure;
import java.util.List;
import org.junit.jupiter.api.Test;

class RedisLoadTest {

    @Test
    void theSlowestSecondOfAFillIsComparedWithTheMedian() {
        assertThat(ColdTurn.figures(new RedisFill.Speed(235, 70, new double[] {100, 25, 110})))
                .containsOnly(entry("keys", 235.0), entry(Series.PER_SECOND, 70.0), entry("slowestSecond", 0.25));
        assertThat(ColdTurn.figures(new RedisFill.Speed(235, 70, new double[0])))
                .containsOnlyKeys("keys", Series.PER_SECOND);
    }

    @Test
    void theLastLineHasTheFigures() {
        assertThat(RedisLoad.parse(List.of(
                        "\"test\",\"rps\",\"avg_latency_ms\",\"min_latency_ms\",\"p50_latency_ms\",\"p99_latency_ms\","
                                + "\"p999_latency_ms\",\"max_latency_ms\"",
                        "\"SET\",\"48309.18\",\"1.212\",\"0.416\",\"1.183\",\"1.615\",\"2.303\",\"5.007\"")))
                .containsEntry(Series.PER_SECOND, 48309.18)
                .containsEntry(Series.P50_MICROS, 1183.0)
                .containsEntry(Series.P99_MICROS, 1615.0)
                .containsEntry(Series.P999_MICROS, 2303.0)
                .containsEntry(Latencies.SLOWEST_MICROS, 5007.0);
        assertThatThrownBy(() -> RedisLoad.parse(List.of("Could not connect to Redis")))
                .isInstanceOf(Failure.class)
                .hasMessageContaining("Could not connect");
    }

    @Test
    void theWaitsOfWritesAreReadByTheirReasons() {
        WriteWaits before = WriteWaits.parse("""
                varve_write_delay_seconds_total{reason="merge"} 1.0
                varve_write_delay_seconds_total{reason="space"} 2.0
                varve_write_stall_seconds_total{reason="flush"} 0.0
                """);
        WriteWaits after = WriteWaits.parse("""
                varve_write_delay_seconds_total{reason="merge"} 1.0
                varve_write_delay_seconds_total{reason="space"} 1.2E1
                varve_write_stall_seconds_total{reason="flush"} 0.5
                varve_write_stalls_total{reason="flush"} 7.0
                """);
        assertThat(after.since(before).seconds())
                .containsOnly(entry("delay-merge", 0.0), entry("delay-space", 10.0), entry("stall-flush", 0.5));
        assertThat(after.since(before).describe()).isEqualTo(", delay-space 10.0 s, stall-flush 0.5 s");
        assertThat(after.since(WriteWaits.parse("")).seconds()).isEmpty();
    }
}
