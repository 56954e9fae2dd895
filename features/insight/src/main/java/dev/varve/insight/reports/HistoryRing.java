package dev.varve.insight.reports;

import dev.varve.protocol.History;
import dev.varve.protocol.HistorySeries;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.IntUnaryOperator;
import java.util.function.ToDoubleFunction;

/** The values of all series for the last intervals of one length. Its size is bounded. Thread-safe. */
final class HistoryRing {

    private static final HistorySeries[] SERIES = HistorySeries.values();

    private final int stepSeconds;

    /** The time of each slot, which tells its values from those of an earlier round. */
    private final long[] times;

    /** By series, and then by slot. */
    private final float[][] values;

    private final SilentLags silentLags;

    private long first = Long.MAX_VALUE;
    private long newest;

    HistoryRing(int stepSeconds, int intervals) {
        this.stepSeconds = stepSeconds;
        this.times = new long[intervals];
        this.values = new float[SERIES.length][intervals];
        this.silentLags = new SilentLags(intervals);
    }

    /**
     * Adds the newest interval. If the clock was set back, the later intervals are dropped.
     *
     * @param time its end in seconds since 1970, a multiple of the step
     */
    synchronized void add(long time, ToDoubleFunction<HistorySeries> value, Map<String, Long> lags) {
        int slot = slot(time);
        times[slot] = time;
        for (int i = 0; i < SERIES.length; i++) {
            values[i][slot] = (float) value.applyAsDouble(SERIES[i]);
        }
        silentLags.set(slot, lags);
        first = Math.min(first, time);
        newest = time;
    }

    /** Returns the intervals that end after a time. Those that were skipped, as in a pause, have no values. */
    synchronized History after(long seconds) {
        List<Long> wanted = new ArrayList<>();
        long oldest = Math.max(first, newest - (times.length - 1L) * stepSeconds);
        for (long time = oldest; time <= newest; time += stepSeconds) {
            if (time > seconds) {
                wanted.add(time);
            }
        }
        IntUnaryOperator slotOf = at -> times[slot(wanted.get(at))] == wanted.get(at) ? slot(wanted.get(at)) : -1;
        List<History.Series> series = new ArrayList<>();
        for (int i = 0; i < SERIES.length; i++) {
            series.add(new History.Series(SERIES[i].label(), SERIES[i].unit(), pick(values[i], wanted.size(), slotOf)));
        }
        series.addAll(silentLags.series(wanted.size(), slotOf));
        return new History(stepSeconds, wanted, series);
    }

    /** Returns values of a column. {@code slotOf} gives the slot of each value, or -1 if it has none. */
    static double[] pick(float[] column, int length, IntUnaryOperator slotOf) {
        double[] picked = new double[length];
        for (int at = 0; at < length; at++) {
            int slot = slotOf.applyAsInt(at);
            picked[at] = slot < 0 ? Double.NaN : column[slot];
        }
        return picked;
    }

    private int slot(long time) {
        return Math.floorMod(time / stepSeconds, times.length);
    }
}
