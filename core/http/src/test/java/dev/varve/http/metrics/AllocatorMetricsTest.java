package dev.varve.http.metrics;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.storage.memory.Account;
import dev.varve.storage.memory.Allocator;
import dev.varve.storage.memory.MemoryRefusedException;
import dev.varve.storage.memory.Purpose;
import io.prometheus.metrics.expositionformats.ExpositionFormats;
import io.prometheus.metrics.model.snapshots.MetricSnapshots;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Test;

class AllocatorMetricsTest {

    /** Transfers have 100 bytes. */
    private final Allocator allocator = new Allocator(1_600, 480, Runnable::run);

    private List<String> page() throws IOException {
        ByteArrayOutputStream text = new ByteArrayOutputStream();
        ExpositionFormats.init()
                .getPrometheusTextFormatWriter()
                .write(text, new MetricSnapshots(AllocatorMetrics.collect(allocator)));
        return text.toString(UTF_8).lines().toList();
    }

    @Test
    void eachPurposeShowsItsOwnUseWaitsAndRefusals() throws IOException {
        Account first = allocator.open(Purpose.TRANSFER);
        Account second = allocator.open(Purpose.TRANSFER);
        first.charge(70);
        assertThat(second.tryCharge(40)).isFalse();
        second.await(40, () -> {});

        assertThat(page())
                .contains(
                        "varve_allocator_used_bytes{purpose=\"transfer\"} 70.0",
                        "varve_allocator_limit_bytes{purpose=\"transfer\"} 100.0",
                        "varve_allocator_waiting{purpose=\"transfer\"} 1.0",
                        "varve_allocator_refusals_total{purpose=\"transfer\"} 1.0",
                        "varve_allocator_used_bytes{purpose=\"node\"} 0.0",
                        "varve_allocator_limit_bytes{purpose=\"node\"} 480.0",
                        "varve_allocator_waiting{purpose=\"node\"} 0.0",
                        "varve_allocator_refusals_total{purpose=\"node\"} 0.0");

        first.close();
        assertThat(first.tryCharge(1)).isFalse();

        assertThat(page())
                .contains(
                        "varve_allocator_used_bytes{purpose=\"transfer\"} 40.0",
                        "varve_allocator_waiting{purpose=\"transfer\"} 0.0",
                        "varve_allocator_refusals_total{purpose=\"transfer\"} 1.0");
    }

    @Test
    void aWaitForMoreThanCanEverBeFreeIsARefusal() throws IOException {
        assertThatThrownBy(() -> allocator.open(Purpose.WORK).await(1_600, () -> {}))
                .isInstanceOf(MemoryRefusedException.class);

        assertThat(page()).contains("varve_allocator_refusals_total{purpose=\"work\"} 1.0");
    }
}
