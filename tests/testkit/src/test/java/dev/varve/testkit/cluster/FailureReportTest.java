package dev.varve.testkit.cluster;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;

import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.opentest4j.TestAbortedException;

class FailureReportTest {

    private static final String LOG = """
            2026-01-01 12:03:02.712 INFO  GroupRequests: shard 2: node 'b' leads in term 4
            2026-01-01 12:03:02.800 INFO  PeerLink: connected to a
            2026-01-01 12:03:01.000 INFO  GroupRequests: node 'a' leads in term 1
            """;

    private static Throwable failure(FailureReport report, Runnable before, Throwable thrown) {
        return catchThrowable(() -> report.during(() -> {
            before.run();
            throw thrown;
        }));
    }

    @Test
    void aFailureGetsTheStallsElectionsAndViolationsOfItsTestAndItsClass() throws Throwable {
        FailureReport ofClass = new FailureReport(null);
        ofClass.during(() -> {
            FailureReport.add(() -> Election.inLog(LOG));
            return true;
        });
        IOException cause = new IOException("no answer");

        Throwable first = failure(new FailureReport(ofClass), () -> new Invariants().broken("a lock has ended"), cause);
        Throwable second = failure(new FailureReport(ofClass), () -> {}, new AssertionError("no leader"));

        assertThat(first)
                .hasCause(cause)
                .hasMessageStartingWith("java.io.IOException: no answer\nbroken invariant: a lock has ended\n")
                .hasMessageContaining("\nlongest stall of this process: ")
                .hasMessageEndingWith("""
                        elections:
                          the root, term 1, won by a at 12:03:01.0
                          shard 2, term 4, won by b at 12:03:02.7""");
        assertThat(second).hasMessageStartingWith("no leader\nthe test ran from ");
    }

    @Test
    void aSkippedTestAndOneWithoutAClusterStayAsTheyAre() {
        Throwable skipped = new TestAbortedException("no tool");
        Throwable plain = new AssertionError("wrong");

        assertThat(failure(new FailureReport(null), () -> FailureReport.add(() -> Election.inLog(LOG)), skipped))
                .isSameAs(skipped);
        assertThat(failure(new FailureReport(null), () -> {}, plain)).isSameAs(plain);
    }

    @Test
    void eachTestRunsWithinItsReport() {
        assertThat(Thread.currentThread().getStackTrace())
                .as("the pom turns on JUnit's search for the extension")
                .anyMatch(frame -> frame.getClassName().equals(FailureReport.class.getName()));
    }

    @Test
    void theMeterFindsTheLongestStallAlsoBeforeItsThreadHasWoken() {
        Instant start = Instant.parse("2026-01-01T00:00:00Z");
        AtomicLong nanos = new AtomicLong();
        StallMeter meter = new StallMeter(nanos::get, () -> start.plusNanos(nanos.get()));
        for (int millis : new int[] {10, 1410, 210, 100}) {
            nanos.addAndGet(Duration.ofMillis(millis).toNanos());
            meter.wake();
        }

        assertThat(meter.longestSince(start))
                .contains(new StallMeter.Stall(start.plusMillis(20), Duration.ofMillis(1400)));
        assertThat(meter.longestSince(start.plusMillis(1700))).isEmpty();
        nanos.addAndGet(Duration.ofMillis(310).toNanos());
        assertThat(meter.longestSince(start.plusMillis(1700)).map(StallMeter.Stall::length))
                .contains(Duration.ofMillis(300));
    }
}
