package dev.varve.sequencer;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sequencer.operations.Times;
import java.util.function.IntPredicate;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class TimesTest {

    private static final long AHEAD_MICROS = 5_000_000;
    private static final long PAUSE_MICROS = 600;

    /** Two clocks whose reader pauses before some reads. */
    private static final class Clocks {
        private final IntPredicate pauses;
        private int reads;
        private long micros;

        Clocks(IntPredicate pauses) {
            this.pauses = pauses;
        }

        long cluster() {
            micros += pauses.test(reads++) ? PAUSE_MICROS : 0;
            return micros;
        }

        long wall() {
            return cluster() + AHEAD_MICROS;
        }

        long ahead() {
            Times times = Times.read(this, Clocks::cluster, Clocks::wall);
            return times.wallMicros() - times.clusterMicros();
        }
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 1, 2, 3})
    void aPauseBetweenTheClocksShiftsNoTime(int paused) {
        assertThat(new Clocks(read -> read == paused).ahead()).isEqualTo(AHEAD_MICROS);
    }

    @Test
    void clocksThatAreAlwaysSlowAreStillRead() {
        assertThat(new Clocks(_ -> true).ahead()).isEqualTo(AHEAD_MICROS + PAUSE_MICROS);
    }
}
