package dev.varve.storage.maintenance;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Arrays;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Writers that could write 100 MB a second meet a disk on which each flush takes a given time. */
class FlushDebtTest {

    private static final long SECOND = 1_000_000_000;
    private static final int MEMTABLE_BYTES = 32 << 20;
    private static final int GROUP_BYTES = 64 << 10;
    private static final long GROUP_NANOS = GROUP_BYTES * 10L;
    private static final int SECONDS = 200;

    private long now;
    private int frozen;
    private long activeBytes;
    private long flushEnd;
    private int stalls;
    private final FlushDebt debt = new FlushDebt(() -> now);
    private final WritePacer pacer = new WritePacer(
            () -> now, () -> debt.of(frozen, (double) activeBytes / MEMTABLE_BYTES), () -> 0, () -> 0, _ -> {});

    /** Returns the bytes of each second of the run's second half, ascending. */
    private long[] run(long flushNanos) {
        long[] bytes = new long[SECONDS];
        while (now < SECONDS * SECOND) {
            bytes[(int) (now / SECOND)] += GROUP_BYTES;
            activeBytes += GROUP_BYTES;
            if (activeBytes >= MEMTABLE_BYTES) {
                activeBytes = 0;
                if (frozen++ == 0) {
                    debt.began(now);
                    flushEnd = now + flushNanos;
                }
            }
            if (frozen > 2) {
                stalls += now > SECONDS / 2 * SECOND ? 1 : 0;
                pass(flushEnd - now, flushNanos);
            }
            pass(GROUP_NANOS + pacer.reserve(GROUP_BYTES), flushNanos);
        }
        return Arrays.stream(bytes).skip(SECONDS / 2).sorted().toArray();
    }

    private void pass(long nanos, long flushNanos) {
        now += nanos;
        while (frozen > 0 && flushEnd <= now) {
            debt.ended(flushEnd, --frozen > 0);
            flushEnd += flushNanos;
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 2, 4, 8, 16})
    void writersAreSlowedEvenlyToTheRateOfTheFlushes(int flushSeconds) {
        long[] bytes = run(flushSeconds * SECOND);
        double rate = (double) MEMTABLE_BYTES / flushSeconds;
        assertThat(bytes[0] / rate).as("the slowest second").isGreaterThan(0.9);
        assertThat(bytes[bytes.length - 1] / rate).as("the fastest second").isLessThan(1.1);
        assertThat(stalls).isZero();
    }

    @Test
    void writersAreNotSlowedWhileFlushesKeepUp() {
        var _ = run(SECOND * 3 / 10);
        assertThat(pacer.flushNanos()).isZero();
    }

    @Test
    void aFlushThatTakesLongerThanTheLastOneStillRaisesTheDebtToOne() {
        debt.began(now);
        now += SECOND;
        debt.ended(now, true);
        now += 60 * SECOND;
        assertThat(debt.of(1, 1)).isZero();
        assertThat(debt.of(2, 0.5)).isEqualTo(0.5);
        assertThat(debt.of(2, 1)).isEqualTo(1);
    }

    @Test
    void theTimeOfFailedFlushesIsNoEstimate() {
        debt.began(now);
        now += 3_600 * SECOND;
        debt.failed();
        debt.began(now);
        debt.ended(now + 1, true);
        assertThat(debt.of(1, 0.9)).isZero();
    }
}
