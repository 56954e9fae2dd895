package dev.varve.storage.maintenance;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class WritePacerTest {

    private static final long SECOND = TimeUnit.SECONDS.toNanos(1);
    private static final int WRITE = 200;

    private long now = 5 * SECOND;
    private double flushDebt;
    private double mergeDebt;
    private double spaceDebt;
    private final WritePacer pacer = new WritePacer(() -> now, () -> flushDebt, () -> mergeDebt, () -> spaceDebt);

    /** Writes in a second of one writer that does nothing else, each of 200 bytes of log and taking 4 microseconds. */
    private int writesInASecond(double debt) {
        long end = now + SECOND;
        int writes = 0;
        while (now < end) {
            now += 4_000 + pacer.delayNanos(WRITE, debt);
            writes++;
        }
        return writes;
    }

    @Test
    void theRateOfWritersFallsSmoothlyAsTheDebtRises() {
        int before = writesInASecond(0.001);
        assertThat(before).as("hardly any debt").isBetween(230_000, 250_001);
        for (double debt = 0.05; debt <= 1.01; debt += 0.05) {
            int writes = writesInASecond(debt);
            assertThat(writes)
                    .as("at a debt of " + debt)
                    .isLessThanOrEqualTo(before)
                    .isGreaterThan(before * 6 / 10);
            before = writes;
        }
        assertThat(before).as("at full debt, a mebibyte a second").isBetween(5_000, 5_300);
    }

    @Test
    void theLatencyOfAWriteRisesSmoothlyWithTheDebt() {
        long before = 0;
        for (double debt = 0.05; debt <= 1.01; debt += 0.05) {
            now += SECOND;
            long delay = pacer.delayNanos(64 << 10, debt);
            assertThat(delay).as("at a debt of " + debt).isGreaterThan(before);
            assertThat(before == 0 || delay < 1.5 * before)
                    .as(delay + " ns after " + before)
                    .isTrue();
            before = delay;
        }
        assertThat(before).isBetween(SECOND / 20, SECOND / 10);
    }

    @Test
    void fewerThanOneInAHundredSmallWritesWaits() {
        int waits = 0;
        for (int i = 0; i < 100_000; i++) {
            long delay = pacer.delayNanos(WRITE, 0.4);
            waits += delay > 0 ? 1 : 0;
            now += 4_000 + delay;
        }
        assertThat(waits).isBetween(1, 999);
    }

    @Test
    void writersShareOneRate() {
        for (int i = 1; i <= 8; i++) {
            assertThat(pacer.delayNanos(1 << 10, 1)).isBetween(i * SECOND / 1024 - i, i * SECOND / 1024);
        }
    }

    @Test
    void nobodyWaitsLongerThanASecondForOneWrite() {
        assertThat(pacer.delayNanos(64 << 20, 1)).isEqualTo(SECOND);
        assertThat(pacer.delayNanos(1, 1)).isEqualTo(SECOND);
        assertThat(pacer.delayNanos(1, 1000)).as("any debt").isEqualTo(SECOND);
        now += SECOND;
        assertThat(pacer.delayNanos(1, 1)).isZero();
    }

    @Test
    void aDelayIsKeptToExplainSlowRequests() {
        spaceDebt = 1;
        pacer.pace(4 << 10);
        assertThat(pacer.waits().during(now, now + SECOND).nanos()).isEqualTo(SECOND / 256);
    }

    @Test
    void withoutDebtNobodyWaitsAndTheReasonOfEveryWaitIsCounted() {
        pacer.pace(64 << 20);
        assertThat(pacer.flushNanos() + pacer.mergeNanos() + pacer.spaceNanos()).isZero();
        spaceDebt = 1;
        pacer.pace(1 << 10);
        assertThat(pacer.spaceNanos()).isEqualTo(SECOND / 1024);
        now += SECOND;
        spaceDebt = 0.5;
        mergeDebt = 1;
        pacer.pace(1 << 10);
        assertThat(pacer.mergeNanos()).isEqualTo(SECOND / 1024);
        assertThat(pacer.flushNanos()).isZero();
        now += SECOND;
        flushDebt = 1;
        pacer.pace(1 << 10);
        assertThat(pacer.flushNanos()).isEqualTo(SECOND / 1024);
        assertThat(pacer.mergeNanos()).isEqualTo(SECOND / 1024);
        assertThat(pacer.spaceNanos()).isEqualTo(SECOND / 1024);
    }

    @Test
    void writersWaitForMergesForASecondAfterADelayThatFlushesDidNotCause() {
        flushDebt = 1;
        pacer.pace(2_000);
        pacer.pace(2_000);
        assertThat(pacer.flushNanos()).isPositive();
        assertThat(pacer.waitsForMerges()).isFalse();
        flushDebt = 0;
        spaceDebt = 1;
        assertThat(pacer.waitsForMerges()).isFalse();
        pacer.pace(2_000);
        assertThat(pacer.waitsForMerges()).isTrue();
        now += 1_000_000_000;
        assertThat(pacer.waitsForMerges()).isFalse();
    }

    @Test
    void aDelayCountsForOtherReplicasOnlyIfTheirDebtIsTheLargest() {
        spaceDebt = 0.5;
        pacer.recordDelay(7, 0.6);
        assertThat(pacer.waitsForMerges()).isFalse();
        pacer.recordDelay(11, 0.4);
        assertThat(pacer.replicaNanos()).isEqualTo(7);
        assertThat(pacer.spaceNanos()).isEqualTo(11);
    }

    @Test
    void writersOfAnotherNodeWaitForMergesOnceSuchADebtIsReported() {
        flushDebt = 0.3;
        assertThat(pacer.reportDebt()).isEqualTo(0.3);
        assertThat(pacer.waitsForMerges()).isFalse();
        mergeDebt = 0.4;
        assertThat(pacer.reportDebt()).isEqualTo(0.4);
        assertThat(pacer.waitsForMerges()).isTrue();
    }

    @Test
    void theLogNamesTheReasonOfLongDelaysOnceAMinute() {
        List<String> log = new ArrayList<>();
        WritePacer logging = new WritePacer(() -> now, () -> flushDebt, () -> mergeDebt, () -> spaceDebt, log::add);
        mergeDebt = 0.5;
        now += logging.reserve(8 << 20);
        assertThat(log).as("after half a second").isEmpty();
        for (long end = now + 100 * SECOND; now < end; ) {
            now += logging.reserve(8 << 20);
            spaceDebt = 1;
        }
        assertThat(log)
                .containsExactly(
                        "writes are throttled to 16 MiB a second (merge): merging tables is behind",
                        "writes are throttled to 1 MiB a second (space): freeing the space of old values is behind");
    }
}
