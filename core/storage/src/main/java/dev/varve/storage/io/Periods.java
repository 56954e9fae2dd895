package dev.varve.storage.io;

import java.util.Arrays;

/** A set of periods, in the nanoseconds of a {@link Ticker}. Immutable. */
public final class Periods {

    public static final Periods NONE = new Periods(new long[0]);

    /** Start and end of each period, ascending. */
    private final long[] times;

    private interface Rule {
        boolean includes(boolean inThis, boolean inOther);
    }

    Periods(long[] times) {
        this.times = times;
    }

    /** Returns one period, or none unless the end is after the start. */
    public static Periods of(long beginNanos, long endNanos) {
        return endNanos - beginNanos > 0 ? new Periods(new long[] {beginNanos, endNanos}) : NONE;
    }

    /** Returns the intersection. */
    public Periods and(Periods other) {
        return combine(other, (inThis, inOther) -> inThis && inOther);
    }

    /** Returns the union. */
    public Periods or(Periods other) {
        return combine(other, (inThis, inOther) -> inThis || inOther);
    }

    /** Returns the difference. */
    public Periods without(Periods other) {
        return combine(other, (inThis, inOther) -> inThis && !inOther);
    }

    /** Returns the total length. */
    public long nanos() {
        long nanos = 0;
        for (int i = 0; i < times.length; i += 2) {
            nanos += times[i + 1] - times[i];
        }
        return nanos;
    }

    private Periods combine(Periods other, Rule rule) {
        long[] others = other.times;
        long[] result = new long[times.length + others.length];
        int length = 0;
        for (int i = 0, j = 0; i < times.length || j < others.length; ) {
            long time = j == others.length || (i < times.length && times[i] - others[j] < 0) ? times[i] : others[j];
            i += i < times.length && times[i] == time ? 1 : 0;
            j += j < others.length && others[j] == time ? 1 : 0;
            // An odd number of bounds has been passed exactly inside a period.
            if (rule.includes(i % 2 == 1, j % 2 == 1) != (length % 2 == 1)) {
                result[length++] = time;
            }
        }
        return length == 0 ? NONE : new Periods(Arrays.copyOf(result, length));
    }

    @Override
    public String toString() {
        return Arrays.toString(times);
    }
}
