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
    void oneReadOrWriteKeepsTheCacheForAMinute() {
        pass(59, 0);
        load++;
        pass(60, 0);
        assertThat(clears).isZero();
        pass(1, 0);
        assertThat(clears).isEqualTo(1);
    }

    @Test
    void scansKeepTheCacheButAFewBackgroundLookupsDoNot() {
        pass(300, 1_000);
        assertThat(clears).isZero();
        pass(180, 100);
        assertThat(clears).isBetween(2, 3);
    }
}
