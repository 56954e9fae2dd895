package dev.varve.http.traffic;

import java.util.random.RandomGenerator;

/**
 * Picks requests at random, about {@value #PER_TICK} for each tick of an event loop whatever their rate is. It picks
 * all requests while they are few, and also short bursts. A sample has the inverse of its probability as its weight, so
 * sums of weights estimate the true numbers without bias (Horvitz and Thompson). Not thread-safe.
 *
 * <p>The distance to the next sample is drawn in advance, from a geometric distribution. So other requests only count
 * down, and a periodic pattern of requests cannot hide a key.
 */
final class Sampler {

    static final int PER_TICK = 5;

    /** Unused samples are saved up to this number. */
    static final int SAVED_MAX = 1000;

    /** A request has one more chance for each 16 KiB, so that rare large ones are not missed. */
    private static final int CHANCE_SHIFT = 14;

    private final RandomGenerator random;

    /** The mean number of chances from one sample to the next. */
    private double interval = 1;

    private long drawn = 1;
    private long countdown = 1;

    /** The chances of this tick before the last draw. */
    private long seen;

    private int credit = SAVED_MAX;

    Sampler(RandomGenerator random) {
        this.random = random;
    }

    /** Returns whether to sample a request with so many bytes. If so, {@link #take} must follow. */
    boolean picks(long bytes) {
        countdown -= chances(bytes);
        return countdown <= 0;
    }

    private static long chances(long bytes) {
        return 1 + (bytes >>> CHANCE_SHIFT);
    }

    /** Returns the weight of the request that was just picked. */
    double take(long bytes) {
        long chances = chances(bytes);
        double weight = chances == 1 ? interval : 1 / (1 - Math.pow(1 - 1 / interval, (double) chances));
        if (--credit <= 0 && credit % PER_TICK == 0) { // The rate has risen since the last tick.
            interval *= 2;
        }
        draw();
        return weight;
    }

    /** Adapts the interval to the rate since the last tick. */
    void tick() {
        credit = Math.min(SAVED_MAX, credit + PER_TICK);
        interval = Math.max(1, (double) (seen + drawn - countdown) / Math.max(PER_TICK, credit / 2));
        draw();
        seen = 0;
    }

    private void draw() {
        seen += drawn - countdown;
        drawn = interval == 1 ? 1 : 1 + (long) (Math.log1p(-random.nextDouble()) / Math.log1p(-1 / interval));
        countdown = drawn;
    }
}
