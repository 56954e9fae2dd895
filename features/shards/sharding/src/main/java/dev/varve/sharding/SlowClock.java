package dev.varve.sharding;

import java.util.concurrent.TimeUnit;

/**
 * A clock that continues from a reading, and may run slower than the ticker.
 *
 * @param micros the reading
 * @param nanos the elapsed time of the ticker at that reading
 * @param lossPpm the microseconds that the clock loses in a second
 */
record SlowClock(long micros, long nanos, int lossPpm) {

    private static final long MILLION = 1_000_000;

    long microsAt(long nowNanos) {
        long elapsed = TimeUnit.NANOSECONDS.toMicros(nowNanos - nanos);
        return micros + elapsed - Math.ceilDiv(elapsed * lossPpm, MILLION);
    }

    /** Returns this clock after a jump to a reading, unless it has passed that reading. */
    SlowClock atLeast(long leastMicros, long nowNanos) {
        return leastMicros > microsAt(nowNanos) ? new SlowClock(leastMicros, nowNanos, lossPpm) : this;
    }

    /** Returns this clock with another speed from now on. */
    SlowClock losing(int ppm, long nowNanos) {
        return ppm == lossPpm ? this : new SlowClock(microsAt(nowNanos), nowNanos, ppm);
    }
}
