package dev.varve.server.traffic;

import dev.varve.protocol.TopLoad;

/** The estimated reads, writes, bytes read and bytes written of some samples. Not thread-safe. */
final class Amounts {

    /** The number of amounts. */
    static final int MEASURES = 4;

    /** An estimate from fewer than about three samples has a larger relative standard error than this. */
    private static final double ERROR_MAX = 0.6;

    private final double[] values = new double[MEASURES];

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
        amounts.variance = weight * (weight - 1);
        return amounts;
    }

    double get(int measure) {
        return values[measure];
    }

    void add(Amounts other) {
        for (int i = 0; i < MEASURES; i++) {
            values[i] += other.values[i];
        }
        variance += other.variance;
    }

    /** Returns false if the estimate may be mere chance: a key that was used once looks busy if that was sampled. */
    boolean isSignificant() {
        return Math.sqrt(variance) <= ERROR_MAX * (values[0] + values[1]);
    }

    TopLoad.Load load() {
        return new TopLoad.Load(
                Math.round(values[0]), Math.round(values[1]), Math.round(values[2]), Math.round(values[3]));
    }
}
