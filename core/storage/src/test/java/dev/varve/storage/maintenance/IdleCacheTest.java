package dev.varve.storage.maintenance;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class IdleCacheTest {

    private long now;
    private long load;
    private long lookups;
    private int clears;
    private final IdleCache cache = new IdleCache(() -> now, () -> load, () -> lookups, () -> clears++);

    private void pass(int seconds, long lookupsEachSecond) {
        for (int i = 0; i < seconds; i++) {
            now += TimeUnit.SECONDS.toNanos(1);
            lookups += lookupsEachSecond;
            cache.look();
        }
    }

    @Test
    void oneReadOrWriteKeepsTheCacheForFifteenMinutes() {
        pass(899, 0);
        load++;
        pass(900, 0);
        assertThat(clears).isZero();
        pass(1, 0);
        assertThat(clears).isEqualTo(1);
    }

    @Test
    void scansKeepTheCacheButAFewBackgroundLookupsDoNot() {
        pass(3_000, 1_000);
        assertThat(clears).isZero();
        pass(2_700, 100);
        assertThat(clears).isBetween(2, 3);
    }

    @Test
    void oneBusyMinuteOfScansStartsTheWaitAgain() {
        pass(840, 100);
        pass(11, 1_000);
        pass(890, 100);
        assertThat(clears).isZero();
        pass(10, 100);
        assertThat(clears).isEqualTo(1);
    }
}
