package dev.varve.storage.io;

import static org.assertj.core.api.Assertions.assertThat;

import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.util.Arrays;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;

class SystemTickerTest {

    @Test
    void bothClocksCountTheSameTimeWhileTheMachineIsAwake() {
        Ticker ticker = Ticker.system();
        long outerBegin = ticker.nanos();
        long begin = ticker.elapsedNanos();
        long innerBegin = ticker.nanos();
        while (ticker.nanos() - innerBegin < TimeUnit.MILLISECONDS.toNanos(20)) {
            Thread.onSpinWait();
        }
        long inner = ticker.nanos() - innerBegin;
        long elapsed = ticker.elapsedNanos() - begin;
        long outer = ticker.nanos() - outerBegin;

        long rounding = TimeUnit.MICROSECONDS.toNanos(10);
        assertThat(elapsed).isBetween(inner - rounding, outer + rounding);
    }

    /** Linux has a clock of the same number, which stops during sleep. So this checks the call, and not the sleep. */
    @Test
    @EnabledOnOs({OS.LINUX, OS.MAC})
    void theClockOfMacOsIsReadAndAdvances() {
        try (Arena arena = Arena.ofConfined()) {
            MemorySegment first = arena.allocate(ValueLayout.JAVA_LONG, 2).fill((byte) -1);
            MemorySegment later = arena.allocate(ValueLayout.JAVA_LONG, 2);
            MacClock.read(first);
            assertThat(first.getAtIndex(ValueLayout.JAVA_LONG, 1)).isBetween(0L, 999_999_999L);
            do {
                MacClock.read(later);
            } while (later.mismatch(first) < 0);
            assertThat(Arrays.compare(later.toArray(ValueLayout.JAVA_LONG), first.toArray(ValueLayout.JAVA_LONG)))
                    .isPositive();
        }
    }
}
