package dev.varve.cli.bench;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class PutLoadTest {

    private final Measurement measurement = new Measurement();
    private long millis;
    private final PutLoad.Seconds seconds = new PutLoad.Seconds(() -> TimeUnit.MILLISECONDS.toNanos(millis), 3);

    private void answer(int puts, long untilMillis) {
        for (int i = 0; i < puts; i++) {
            measurement.succeeded(Operation.PUT, 1000, 0);
        }
        millis = untilMillis;
    }

    @Test
    void eachSecondHasItsOwnPutsAndTheLastOneLastsUntilTheLastAnswer() {
        answer(4, 500);
        seconds.look(measurement);
        answer(6, 1000);
        seconds.look(measurement);
        answer(0, 2000);
        seconds.look(measurement);
        answer(20, 3000);
        seconds.look(measurement);
        answer(10, 4000);
        List<PutLoad.Interval> intervals = seconds.finish(measurement);

        assertThat(intervals).extracting(PutLoad.Interval::count).containsExactly(10L, 0L, 30L);
        assertThat(intervals).extracting(PutLoad.Interval::rate).containsExactly(10.0, 0.0, 15.0);
    }

    @Test
    void aLongPauseOfTheLoadGeneratorLosesNoSecond() {
        answer(8, 3500);

        assertThat(seconds.finish(measurement))
                .extracting(PutLoad.Interval::count)
                .containsExactly(8L, 0L, 0L);
    }
}
