package dev.varve.http.traffic;

import dev.varve.protocol.TopLoad;
import org.jspecify.annotations.Nullable;

/** The estimated reads, writes, bytes read and bytes written of some samples. Not thread-safe. */
public final class Amounts {

    /** The number of amounts. */
    static final int MEASURES = 4;

    /** Fewer samples than this may be mere chance. */
    private static final int SAMPLES_MIN = 3;

    /** The relative standard error of an estimate from {@value #SAMPLES_MIN} samples of equal weight is below this. */
    private static final double ERROR_MAX = 0.6;

    private final double[] values = new double[MEASURES];

    /** The amounts of the samples themselves, without their weights. */
    private final double[] sampled = new double[MEASURES];

    /** The variance of the number of requests; 0 if all of them were sampled. */
    private double variance;

    /**
     * Returns the amounts for which one sample stands.
     *
     * @param weight the inverse of the probability of the sample
     */
    static Amounts of(boolean writes, double bytes, double weight) {
        Amounts amounts = new Amounts();
        amounts.values[writes ? 1 : 0] = weight;
        amounts.values[writes ? 3 : 2] = weight * bytes;
        amounts.sampled[writes ? 1 : 0] = 1;
        amounts.sampled[writes ? 3 : 2] = bytes;
        amounts.variance = weight * (weight - 1);
        return amounts;
    }

    double get(int measure) {
        return values[measure];
    }

    public double requests() {
        return values[0] + values[1];
    }

    public void add(Amounts other) {
        for (int i = 0; i < MEASURES; i++) {
            values[i] += other.values[i];
            sampled[i] += other.sampled[i];
        }
        variance += other.variance;
    }

    /**
     * Returns the amounts that a list may show; null if they may be mere chance, as for a key that was used once and
     * sampled. When the rate jumps, one heavy sample can make the estimate of a busy key uncertain. The key then keeps
     * the amounts that were really seen.
     */
    @Nullable
    Amounts reliable() {
        if (Math.sqrt(variance) <= ERROR_MAX * requests()) {
            return this;
        }
        if (sampled[0] + sampled[1] < SAMPLES_MIN) {
            return null;
        }
        Amounts seen = new Amounts();
        System.arraycopy(sampled, 0, seen.values, 0, MEASURES);
        System.arraycopy(sampled, 0, seen.sampled, 0, MEASURES);
        return seen;
    }

    public TopLoad.Load load() {
        return new TopLoad.Load(
                Math.round(values[0]), Math.round(values[1]), Math.round(values[2]), Math.round(values[3]));
    }
}
