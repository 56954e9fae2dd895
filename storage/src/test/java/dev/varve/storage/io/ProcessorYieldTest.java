package dev.varve.storage.io;

import static dev.varve.storage.io.ProcessorYield.PAUSE_FACTOR;
import static dev.varve.storage.io.ProcessorYield.PAUSE_NANOS_MAX;
import static dev.varve.storage.io.ProcessorYield.POLL_NANOS;
import static dev.varve.storage.io.ProcessorYield.SLOW_NANOS;
import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ProcessorYieldTest {

    private long now = -5;
    private long yieldNanos = POLL_NANOS / 10;
    private int yields;
    private final ProcessorYield others = new ProcessorYield(() -> now, () -> {
        yields++;
        now += yieldNanos;
    });

    /** Waits for work that comes after some time, and tells how. */
    private String await(long nanos) {
        long due = now + nanos;
        boolean[] slept = {false};
        yields = 0;
        others.await(() -> now >= due, () -> {
            slept[0] = true;
            now = due;
        });
        return yields + " yields" + (slept[0] ? ", sleep" : "");
    }

    @ParameterizedTest
    @ValueSource(longs = {2, 10_000})
    void aSlowYieldIsFollowedByAPause(long timesSlow) {
        long end = now + Math.min(PAUSE_NANOS_MAX, PAUSE_FACTOR * timesSlow * SLOW_NANOS);
        yieldNanos = timesSlow * SLOW_NANOS;
        others.offer();
        yieldNanos = SLOW_NANOS;

        now = end - 1;
        others.offer();
        assertThat(yields).isEqualTo(1);
        now = end;
        others.offer();
        others.offer();
        assertThat(yields).isEqualTo(3);
    }

    @Test
    void onlyAWaitAfterAShortOneStartsWithYields() {
        assertThat(await(POLL_NANOS / 2)).isEqualTo("0 yields, sleep");
        assertThat(await(POLL_NANOS / 2)).isEqualTo("5 yields");
        assertThat(await(2 * POLL_NANOS)).isEqualTo("10 yields, sleep");
        assertThat(await(POLL_NANOS / 2)).isEqualTo("0 yields, sleep");
    }

    @Test
    void aWaitDuringAPauseSleepsAtOnce() {
        yieldNanos = 2 * SLOW_NANOS;
        others.offer();

        assertThat(await(POLL_NANOS / 2)).isEqualTo("0 yields, sleep");
        assertThat(await(POLL_NANOS / 2)).isEqualTo("0 yields, sleep");
    }

    @Test
    void aClockThatStandsStillEndsTheYields() {
        await(POLL_NANOS / 2);
        yieldNanos = 0;

        assertThat(await(POLL_NANOS / 2)).isEqualTo("1 yields, sleep");
    }
}
