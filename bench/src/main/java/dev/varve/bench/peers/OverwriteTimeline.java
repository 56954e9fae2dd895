package dev.varve.bench.peers;

import dev.varve.bench.harness.Results;
import dev.varve.bench.harness.Series;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.DoubleSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The progress of overwrites of three times the data. A store is fast until it must reclaim space, so only two windows
 * count: the last third, and the time since garbage collection began. The second one ends the overwrites of a store
 * that is too large for three rounds.
 */
final class OverwriteTimeline {

    static final int ROUNDS = 3;

    /** The length of a window. */
    static final String SECONDS = "seconds";

    /** How many times the data had been overwritten when a window began. */
    static final String TIMES_BEFORE = "timesOverwrittenBefore";

    /** Values that move before this share of the keys is overwritten are the rest of an idle store's work. */
    private static final double OWN_GARBAGE_SHARE = 0.1;

    /** A store that moves no values counts as collecting from this share on, which is about where Varve begins. */
    private static final double ASSUMED_SHARE = 0.5;

    private final int keys;
    private final double bytesPerKey;
    private final Duration window;
    private final @Nullable DoubleSupplier movedBytes;
    private final List<Sample> samples = new ArrayList<>();
    private double movedBytesBefore = Double.NaN;
    private @Nullable Sample collecting;

    /**
     * @param seconds the time since the overwrites began
     * @param keys the keys that were overwritten so far
     * @param deviceBytes the counter of the device; NaN if there is none
     */
    record Sample(double seconds, int keys, double deviceBytes) {}

    /**
     * @param keys the keys of the store
     * @param bytesPerKey the bytes of a key and its value, on all nodes together
     * @param window how long the overwrites go on after garbage collection has begun
     * @param movedBytes reads how many bytes garbage collection has moved, or NaN; null if the store moves no values
     */
    OverwriteTimeline(int keys, double bytesPerKey, Duration window, @Nullable DoubleSupplier movedBytes) {
        this.keys = keys;
        this.bytesPerKey = bytesPerKey;
        this.window = window;
        this.movedBytes = movedBytes;
    }

    /** Adds a sample, and returns whether the overwrites must go on. */
    boolean add(Sample sample) {
        samples.add(sample);
        if (collecting == null && collects(sample)) {
            collecting = sample;
        }
        return collecting == null || sample.seconds - collecting.seconds < window.toSeconds();
    }

    private boolean collects(Sample sample) {
        if (movedBytes == null) {
            return sample.keys >= ASSUMED_SHARE * keys;
        }
        if (Double.isNaN(movedBytesBefore)) {
            movedBytesBefore = sample.keys < OWN_GARBAGE_SHARE * keys ? Double.NaN : movedBytes.getAsDouble();
            return false;
        }
        return movedBytes.getAsDouble() > movedBytesBefore;
    }

    /** Returns the figures of the last third, or none if the overwrites have ended earlier. */
    Map<String, Double> lastThird(double[] keysBySecond) {
        return samples.getLast().keys < ROUNDS * keys
                ? Map.of()
                : since(
                        samples.stream()
                                .filter(sample -> sample.keys <= (ROUNDS - 1) * keys)
                                .toList()
                                .getLast(),
                        keysBySecond);
    }

    /** Returns the figures since garbage collection began, or none if it has not begun. */
    Map<String, Double> collecting(double[] keysBySecond) {
        return collecting == null ? Map.of() : since(collecting, keysBySecond);
    }

    private Map<String, Double> since(Sample first, double[] keysBySecond) {
        Sample last = samples.getLast();
        int written = last.keys - first.keys;
        if (written == 0) {
            return Map.of();
        }
        int firstSecond = Math.min((int) Math.ceil(first.seconds), keysBySecond.length);
        Map<String, Double> figures = new HashMap<>(
                Results.slowestSecond(Arrays.copyOfRange(keysBySecond, firstSecond, keysBySecond.length)));
        figures.put(SECONDS, last.seconds - first.seconds);
        figures.put(TIMES_BEFORE, (double) first.keys / keys);
        figures.put(Series.PER_SECOND, written / (last.seconds - first.seconds));
        if (!Double.isNaN(first.deviceBytes)) {
            figures.put(ColdTurn.DEVICE_BYTES, (last.deviceBytes - first.deviceBytes) / (written * bytesPerKey));
        }
        return figures;
    }
}
