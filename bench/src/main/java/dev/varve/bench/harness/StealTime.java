package dev.varve.bench.harness;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.Arrays;
import java.util.Map;

/**
 * Measures the time in which the host of a virtual machine did not run its processors. All servers stand still then, so
 * steal time sets a floor under their high percentiles.
 */
public final class StealTime {

    /** The percentage of the processors' time that was stolen during a measurement. */
    public static final String PERCENT = "stealPercent";

    private static final int STEAL = 7;

    private final long[] before = ticks();

    /** Returns the figure {@link #PERCENT} since this object was created; nothing if no tick has passed. */
    public Map<String, Double> figures() {
        return figures(before, ticks());
    }

    static Map<String, Double> figures(long[] before, long[] after) {
        long all = Arrays.stream(after).sum() - Arrays.stream(before).sum();
        return all <= 0 ? Map.of() : Map.of(PERCENT, 100.0 * (after[STEAL] - before[STEAL]) / all);
    }

    private static long[] ticks() {
        try {
            return Machine.ticks();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
