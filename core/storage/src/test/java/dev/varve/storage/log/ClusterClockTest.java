package dev.varve.storage.log;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.TimeJumps;
import dev.varve.storage.io.Ticker;
import java.io.IOException;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

class ClusterClockTest {

    private static final long NOON = 1_700_000_000_000_000L;
    private static final long HOUR = TimeUnit.HOURS.toMicros(1);

    private final Machine machine = new Machine();

    /** A machine that can sleep: then only one of its clocks goes on. */
    private static final class Machine implements Ticker {
        private long nanos = Long.MAX_VALUE - 1000;
        private long asleep;

        @Override
        public long nanos() {
            return nanos;
        }

        @Override
        public long elapsedNanos() {
            return nanos + asleep;
        }

        void pass(long micros) {
            nanos += TimeUnit.MICROSECONDS.toNanos(micros);
        }

        void sleep(long micros) {
            asleep += TimeUnit.MICROSECONDS.toNanos(micros);
        }
    }

    /** Returns the sum of all jumps that the next entry gets, or -1 if it gets none. */
    private static long stampedJumps(ClusterClock clock) throws IOException {
        FrameEncoder frames = new FrameEncoder(0);
        clock.stamp(frames, true);
        FrameCursor frame = FrameCursor.plain(frames.payload());
        return frame.next() ? TimeJumps.sum(frame.value()) : -1;
    }

    @Test
    void aFollowerGoesOnFromTheLastEntry() {
        ClusterClock clock = new ClusterClock(machine, NOON);
        assertThat(clock.micros()).isEqualTo(NOON);
        machine.pass(HOUR);
        assertThat(clock.micros()).isEqualTo(NOON + HOUR);

        clock.logged(NOON + HOUR - 5);
        machine.pass(3);

        assertThat(clock.micros()).isEqualTo(NOON + HOUR - 2);
    }

    @Test
    void itGoesOnWhileTheMachineSleeps() {
        ClusterClock clock = new ClusterClock(machine, NOON);
        machine.sleep(10 * HOUR);
        assertThat(clock.micros()).isEqualTo(NOON + 10 * HOUR);

        clock.lead();
        machine.sleep(10 * HOUR);

        assertThat(clock.micros()).isEqualTo(NOON + 20 * HOUR);
        assertThat(clock.steadyMicros()).isEqualTo(NOON + 20 * HOUR);
    }

    @Test
    void aLeaderJumpsForwardOnlyAndLogsTheSumOfAllJumpsOnce() throws IOException {
        ClusterClock clock = new ClusterClock(machine, NOON);
        clock.lead();
        assertThat(clock.jump(7, NOON - HOUR)).as("wall clocks that are behind").isZero();
        assertThat(clock.micros()).isEqualTo(NOON);
        assertThat(stampedJumps(clock)).isEqualTo(-1);

        assertThat(clock.jump(0, NOON + HOUR)).isEqualTo(HOUR);

        assertThat(clock.micros()).isEqualTo(NOON + HOUR);
        assertThat(clock.steadyMicros()).isEqualTo(NOON - 7);
        assertThat(stampedJumps(clock)).isEqualTo(HOUR + 7);
        assertThat(clock.jump(0, NOON)).isZero();
        assertThat(stampedJumps(clock)).as("the log refused the first entry").isEqualTo(HOUR + 7);
        clock.jumpLogged();
        assertThat(stampedJumps(clock)).isEqualTo(-1);
    }

    @Test
    void aJumpAfterTheStampOfAnEntryIsLoggedByTheNextOne() throws IOException {
        ClusterClock clock = new ClusterClock(machine, NOON);
        clock.lead();
        clock.jump(0, NOON + 10);
        assertThat(stampedJumps(clock)).isEqualTo(10);

        clock.jump(0, NOON + HOUR);
        clock.jumpLogged();

        assertThat(stampedJumps(clock)).isEqualTo(HOUR);
    }

    @Test
    void aSlowLeaderLosesAThousandthAndKeepsItsUnloggedJump() throws IOException {
        ClusterClock clock = new ClusterClock(machine, NOON);
        clock.slowDown(true);
        machine.pass(1000);
        assertThat(clock.micros()).as("a follower").isEqualTo(NOON + 1000);
        clock.lead();
        clock.jump(0, NOON + HOUR);

        clock.slowDown(true);
        machine.pass(5000);
        assertThat(clock.micros()).isEqualTo(NOON + HOUR + 4995);
        clock.slowDown(false);
        machine.pass(5000);

        assertThat(clock.micros()).isEqualTo(NOON + HOUR + 9995);
        assertThat(stampedJumps(clock)).isEqualTo(HOUR - 1000);
    }

    @Test
    void aJumpThatWasNotLoggedIsForgottenWithTheLeadership() {
        ClusterClock clock = new ClusterClock(machine, NOON);
        assertThat(clock.jump(0, NOON + HOUR)).as("a follower never jumps").isZero();
        clock.lead();
        clock.jump(0, NOON + HOUR);
        clock.logged(NOON + 1); // An entry from before the jump reaches the log.
        assertThat(clock.micros()).isEqualTo(NOON + HOUR);

        clock.follow();

        machine.pass(2);
        assertThat(clock.micros()).isEqualTo(NOON + 3);
    }
}
