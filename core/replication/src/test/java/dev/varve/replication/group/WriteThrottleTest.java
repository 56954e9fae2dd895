package dev.varve.replication.group;

import static dev.varve.sequencer.WriteSequencer.NO_DEADLINE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.withinPercentage;

import dev.varve.sequencer.sharing.Tenant;
import dev.varve.storage.maintenance.WritePacer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.PriorityQueue;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The throttle on a simulated clock. No test knows the pacer's rule. */
class WriteThrottleTest {

    private static final long SECOND = TimeUnit.SECONDS.toNanos(1);
    private static final long MILLI = TimeUnit.MILLISECONDS.toNanos(1);
    private static final long HUGE_BYTES = 1L << 32;
    private static final Tenant ALICE = Tenant.user("alice");
    private static final Tenant BOB = Tenant.user("bob");

    private record Timer(long nanos, Runnable task) {}

    private final PriorityQueue<Timer> timers = new PriorityQueue<>(Comparator.comparingLong(Timer::nanos));
    private long now;
    private double ownDebt;
    private double replicaDebt;
    private long writtenBytes;
    private final List<String> ran = new ArrayList<>();
    private final WritePacer pacer = new WritePacer(() -> now, () -> 0, () -> 0, () -> ownDebt);
    private final WriteThrottle throttle = new WriteThrottle(
            pacer, () -> replicaDebt, () -> now, (task, millis) -> timers.add(new Timer(now + millis * MILLI, task)));

    @BeforeEach
    void lead() {
        throttle.begin();
    }

    private void pass(long nanos) {
        long end = now + nanos;
        while (!timers.isEmpty() && timers.element().nanos <= end) {
            Timer next = timers.remove();
            now = next.nanos;
            next.task.run();
        }
        now = end;
    }

    private void send(String name, long deadlineNanos) {
        throttle.run(ALICE, deadlineNanos, () -> ran.add(name));
    }

    /** Lets each command take all the time that one write can. */
    private void sendHuge(String name, long deadlineNanos) {
        throttle.run(ALICE, deadlineNanos, () -> {
            ran.add(name);
            throttle.charge(HUGE_BYTES);
        });
    }

    /** A client that sends its next write 20 microseconds after the last one was proposed. */
    private void client(int bytes) {
        throttle.run(ALICE, NO_DEADLINE, () -> {
            writtenBytes += bytes;
            throttle.charge(bytes);
            timers.add(new Timer(now + 20_000, () -> client(bytes)));
        });
    }

    private static double rateOfPacer(double debt) {
        int bytes = 64 << 10;
        return (double) bytes * SECOND / new WritePacer(() -> 0, () -> 0, () -> 0, () -> 0).delayNanos(bytes, debt);
    }

    @ParameterizedTest
    @CsvSource({"1, 1024, 0.7, 0", "64, 1024, 0, 0.7", "64, 200, 0.8, 0.3", "4, 100000, 0.3, 0.8"})
    void clientsWriteAtThePacersRateForTheLargerDebt(int clients, int bytes, double own, double others) {
        ownDebt = own;
        replicaDebt = others;
        for (int i = 0; i < clients; i++) {
            client(bytes);
        }
        pass(4 * SECOND);
        assertThat(writtenBytes / 4.0).isCloseTo(rateOfPacer(Math.max(own, others)), withinPercentage(5));
        assertThat(pacer.replicaNanos()).isBetween(others > own ? 2 * SECOND : 0, others > own ? 5 * SECOND : 0);
    }

    @Test
    void withoutDebtNoCommandWaits() {
        sendHuge("a", NO_DEADLINE);
        sendHuge("b", NO_DEADLINE);
        assertThat(ran).containsExactly("a", "b");
        assertThat(throttle.isEngaged()).isFalse();
    }

    @Test
    void noCommandWaitsLongerThanASecond() {
        replicaDebt = 1;
        List.of("a", "b", "c", "d").forEach(name -> sendHuge(name, NO_DEADLINE));
        pass(SECOND / 2);
        assertThat(ran).containsExactly("a");
        pass(SECOND / 2);
        assertThat(ran).containsExactly("a", "b", "c", "d");
    }

    @Test
    void aCommandKeepsHalfOfItsTimeAndOvertakesNoOther() {
        replicaDebt = 1;
        sendHuge("a", NO_DEADLINE);
        sendHuge("b", NO_DEADLINE);
        sendHuge("urgent", 200 * MILLI);
        sendHuge("c", NO_DEADLINE);
        pass(99 * MILLI);
        assertThat(ran).containsExactly("a");
        pass(MILLI);
        assertThat(ran).containsExactly("a", "b", "urgent");
    }

    @Test
    void aShortTimeoutReleasesNoCommandOfAnotherTenant() {
        replicaDebt = 1;
        List.of("a", "b", "c").forEach(name -> sendHuge(name, NO_DEADLINE));
        throttle.run(BOB, 20 * MILLI, () -> ran.add("urgent"));
        pass(10 * MILLI);
        assertThat(ran).containsExactly("a", "urgent");
        pass(SECOND);
        assertThat(ran).containsExactly("a", "urgent", "b", "c");
    }

    @Test
    void tenantsTakeTurns() {
        replicaDebt = 1;
        throttle.charge(64 << 10);
        List.of("a1", "a2", "a3", "a4").forEach(name -> send(name, NO_DEADLINE));
        List.of("b1", "b2").forEach(name -> throttle.run(BOB, NO_DEADLINE, () -> ran.add(name)));
        assertThat(ran).isEmpty();
        pass(SECOND);
        assertThat(ran).containsExactly("a1", "b1", "a2", "b2", "a3", "a4");
    }

    @Test
    void aCommandThatArrivesDuringTheReleaseOvertakesNoOther() {
        replicaDebt = 1;
        throttle.charge(HUGE_BYTES);
        throttle.run(ALICE, NO_DEADLINE, () -> {
            send("b", NO_DEADLINE);
            ran.add("a");
        });
        pass(SECOND);
        assertThat(ran).containsExactly("a", "b");
        send("c", NO_DEADLINE);
        assertThat(ran).endsWith("c");
        assertThat(throttle.isEngaged()).isFalse();
    }

    @Test
    void aThreadReleasesALimitedNumberOfCommandsAtATime() {
        replicaDebt = 1;
        throttle.charge(HUGE_BYTES);
        for (int i = 0; i < 1000; i++) {
            send("a", NO_DEADLINE);
        }
        now += SECOND;
        timers.remove().task.run();
        assertThat(ran).hasSize(WriteThrottle.TURN_COMMANDS);
        pass(0);
        assertThat(ran).hasSize(1000);
    }

    @Test
    void aNodeThatNoLongerLeadsHoldsNothingBack() {
        replicaDebt = 1;
        List.of("a", "b", "c").forEach(name -> sendHuge(name, NO_DEADLINE));
        throttle.end();
        sendHuge("d", NO_DEADLINE);
        assertThat(ran).containsExactly("a", "b", "c", "d");
    }

    @Test
    void aCommandThatThrowsHoldsUpNoOther() {
        replicaDebt = 1;
        throttle.charge(HUGE_BYTES);
        throttle.run(ALICE, NO_DEADLINE, () -> {
            throw new IllegalStateException("planted");
        });
        send("b", NO_DEADLINE);
        pass(SECOND);
        assertThat(ran).containsExactly("b");
    }
}
