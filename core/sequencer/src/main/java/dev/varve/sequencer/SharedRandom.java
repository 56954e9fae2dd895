package dev.varve.sequencer;

import java.util.SplittableRandom;
import java.util.function.LongSupplier;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/** Fast random numbers from one seed, which is drawn at the first use because that is slow. Thread-safe. */
final class SharedRandom implements RandomGenerator {

    private final LongSupplier seed;
    private @Nullable SplittableRandom numbers;

    SharedRandom(LongSupplier seed) {
        this.seed = seed;
    }

    @Override
    public synchronized long nextLong() {
        if (numbers == null) {
            numbers = new SplittableRandom(seed.getAsLong());
        }
        return numbers.nextLong();
    }
}
