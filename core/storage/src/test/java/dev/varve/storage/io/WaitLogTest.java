package dev.varve.storage.io;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.BitSet;
import java.util.Random;
import org.junit.jupiter.api.Test;

class WaitLogTest {

    private static final long MILLI = 1_000_000;

    @Test
    void keepsLongWaitsAndShowsTheOpenOne() {
        WaitLog log = new WaitLog();
        log.add(0, MILLI - 1);
        log.add(10 * MILLI, 20 * MILLI);
        log.add(15 * MILLI, 30 * MILLI);
        log.begin(40 * MILLI);
        log.begin(45 * MILLI);
        log.end(50 * MILLI);

        assertThat(log.during(0, 100 * MILLI).nanos()).isEqualTo(80 * MILLI);
        assertThat(log.during(25 * MILLI, 41 * MILLI).nanos()).isEqualTo(6 * MILLI);

        log.end(60 * MILLI);
        assertThat(log.during(0, 100 * MILLI).nanos()).isEqualTo(40 * MILLI);
    }

    @Test
    void dropsTheOldestWaits() {
        WaitLog log = new WaitLog(8);
        for (long i = 0; i < 101; i++) {
            log.add(2 * i * MILLI, (2 * i + 1) * MILLI);
        }

        assertThat(log.during(0, 300 * MILLI).nanos()).isBetween(4 * MILLI, 8 * MILLI);
        assertThat(log.during(194 * MILLI, 300 * MILLI).nanos()).isEqualTo(4 * MILLI);
    }

    @Test
    void periodsBehaveAsSetsAlsoWhereTheTickerOverflows() {
        Random random = new Random(1);
        long origin = Long.MAX_VALUE - 20;
        Periods periods = Periods.NONE;
        BitSet model = new BitSet();
        for (int i = 0; i < 2000; i++) {
            int begin = random.nextInt(40);
            int end = begin + random.nextInt(10);
            Periods other = Periods.of(origin + begin, origin + end);
            assertThat(periods.and(other).nanos())
                    .isEqualTo(model.get(begin, end).cardinality());
            boolean adds = random.nextBoolean();
            periods = adds ? periods.or(other) : periods.without(other);
            model.set(begin, end, adds);
            assertThat(periods.nanos()).isEqualTo(model.cardinality());
        }
    }
}
