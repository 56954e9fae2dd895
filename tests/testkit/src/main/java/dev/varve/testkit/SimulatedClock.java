package dev.varve.testkit;

import dev.varve.storage.io.Ticker;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.time.temporal.ChronoUnit;

/** A clock that a test advances. Each read also advances it by a microsecond. Thread-safe. */
public final class SimulatedClock implements Ticker, InstantSource {

    private static final long STEP_NANOS = 1_000;

    private Instant origin;
    private long nanos;
    private long asleepNanos;

    /** Creates a clock that starts at the given time. */
    public SimulatedClock(Instant origin) {
        this.origin = origin;
    }

    @Override
    public synchronized long nanos() {
        nanos += STEP_NANOS;
        return nanos;
    }

    /** Returns by how much each read advances the clock. */
    public long stepNanos() {
        return STEP_NANOS;
    }

    @Override
    public synchronized long elapsedNanos() {
        return nanos() + asleepNanos;
    }

    @Override
    public synchronized Instant instant() {
        return origin.plusNanos(elapsedNanos());
    }

    /** Returns the wall clock in microseconds since 1970, without advancing it. */
    synchronized long peekMicros() {
        return ChronoUnit.MICROS.between(Instant.EPOCH, origin.plusNanos(nanos + asleepNanos));
    }

    /** Advances the clock. */
    public synchronized void advance(Duration duration) {
        nanos += duration.toNanos();
    }

    /** Lets the machine sleep: its monotonic clock stands still. */
    public synchronized void sleep(Duration duration) {
        asleepNanos += duration.toNanos();
    }

    /** Sets the wall clock forward, or back by a negative duration. */
    public synchronized void setForward(Duration duration) {
        origin = origin.plus(duration);
    }
}
