package dev.varve.storage.io;

import static dev.varve.storage.io.WriteStalls.Reason.DISK;
import static dev.varve.storage.io.WriteStalls.Reason.FLUSH;
import static dev.varve.storage.io.WriteStalls.Reason.SEGMENT;
import static org.assertj.core.api.Assertions.assertThat;

import java.lang.reflect.Proxy;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import org.junit.jupiter.api.Test;

class WriteStallsTest {

    private static final long SECOND = 1_000_000_000;

    private long now;
    private final List<String> log = new ArrayList<>();
    private final WriteStalls stalls = new WriteStalls(() -> now, log::add);

    /** Returns a condition that nobody signals. Each wait runs an action, and takes its whole time. */
    private Condition timingOut(Runnable meanwhile) {
        return (Condition) Proxy.newProxyInstance(
                getClass().getClassLoader(), new Class<?>[] {Condition.class}, (_, _, arguments) -> {
                    now += (long) arguments[0];
                    meanwhile.run();
                    return 0L;
                });
    }

    @Test
    void aStallIsCountedAndLoggedWhileItLasts() {
        List<Long> seen = new ArrayList<>();
        stalls.await(
                FLUSH,
                timingOut(() -> seen.add(stalls.nanos(FLUSH))),
                () -> now < 25 * SECOND,
                () -> now < 15 * SECOND ? "a table is written" : "the manifest is edited");
        assertThat(seen).startsWith(SECOND, 2 * SECOND).hasSize(25);
        assertThat(log)
                .containsExactly(
                        "writes have stalled for 1000 ms (flush): a table is written",
                        "writes have stalled for 11000 ms (flush): a table is written",
                        "writes have stalled for 21000 ms (flush): the manifest is edited");
        now += 5 * SECOND;
        assertThat(stalls.nanos(FLUSH)).isEqualTo(25 * SECOND);
        assertThat(stalls.count(FLUSH)).isOne();
        assertThat(stalls.count(SEGMENT) + stalls.count(DISK)).isZero();
    }

    @Test
    void waitsThatOverlapAreOneStall() {
        Runnable second = () -> stalls.await(FLUSH, timingOut(() -> {}), () -> now < 3 * SECOND, () -> "b");
        stalls.await(FLUSH, timingOut(second), () -> now < 5 * SECOND, () -> "a");
        assertThat(stalls.count(FLUSH)).isOne();
        assertThat(stalls.nanos(FLUSH)).isEqualTo(5 * SECOND);
    }

    @Test
    void aWriterThatIsNotBlockedHasNoStall() {
        stalls.await(SEGMENT, timingOut(() -> {}), () -> false, () -> "nothing");
        assertThat(stalls.count(SEGMENT)).isZero();
    }

    @Test
    void aSlowDiskCountsFromATenthOfASecondAndIsLoggedFromASecond() {
        writeLog(SECOND / 10 - 1);
        writeLog(SECOND / 10);
        assertThat(log).isEmpty();
        writeLog(2 * SECOND);
        writeLog(3 * SECOND);
        assertThat(stalls.count(DISK)).isEqualTo(3);
        assertThat(stalls.nanos(DISK)).isEqualTo(5 * SECOND + SECOND / 10);
        assertThat(log)
                .containsExactly(
                        "writes have stalled for 2000 ms (disk): the disk was slow to write and fsync the log");
    }

    private void writeLog(long nanos) {
        stalls.logWriteBegins(now);
        now += nanos;
        stalls.logWriteEnds(now);
    }

    @Test
    void aDiskThatHangsIsCountedAndLoggedMeanwhile() {
        stalls.logWriteBegins(now);
        now += SECOND / 10 - 1;
        assertThat(stalls.count(DISK)).isZero();
        now += 1 + 2 * SECOND;
        stalls.look();
        assertThat(stalls.count(DISK)).isOne();
        assertThat(stalls.nanos(DISK)).isEqualTo(2 * SECOND + SECOND / 10);
        assertThat(log)
                .containsExactly(
                        "writes have stalled for 2100 ms (disk): the disk has not finished a write or fsync of the log");

        stalls.logWriteEnds(now);
        now += 20 * SECOND;
        stalls.look();
        assertThat(stalls.count(DISK)).isOne();
        assertThat(stalls.nanos(DISK)).isEqualTo(2 * SECOND + SECOND / 10);
        assertThat(log).hasSize(1);
    }

    @Test
    void anInterruptDoesNotEndTheWaitAndStaysSet() {
        ReentrantLock lock = new ReentrantLock();
        int[] looks = {0};
        lock.lock();
        try {
            Thread.currentThread().interrupt();
            stalls.await(FLUSH, lock.newCondition(), () -> ++looks[0] < 3, () -> "a");
        } finally {
            lock.unlock();
        }
        assertThat(Thread.interrupted()).isTrue();
        assertThat(looks[0]).isEqualTo(3);
    }
}
