package dev.varve.testkit;

import dev.varve.storage.io.Ticker;
import java.nio.file.Path;
import java.util.SplittableRandom;
import java.util.random.RandomGenerator;
import java.util.stream.LongStream;

/**
 * The seeds of a random test. By default a test runs a few fixed seeds, so that builds are repeatable.
 * {@code -Dvarve.seeds=N} runs N new seeds, and {@code -Dvarve.seed=S} runs only this one.
 *
 * <p>{@code -Dvarve.sample=N} shifts all seeds and {@linkplain #offset offsets} by N. CI has a fixed number for its
 * gate, and draws one for each hunt.
 *
 * <p>{@link #count} and {@link #stride} give a long test two sizes. The full size runs if the property
 * {@code varve.proofs} is true. Maven sets it for {@code -Pproofs} and {@code -Dtest}.
 */
public final class Seeds {

    private static final boolean PROOFS = Boolean.getBoolean("varve.proofs");

    private static final long SAMPLE = Long.getLong("varve.sample", 0);

    /** A prime, so that a stride does not meet the same step of a short cycle each time. */
    private static final int PART = 17;

    /** The part of a test that runs with each seed. */
    @FunctionalInterface
    public interface Body {
        void run(long seed) throws Exception;
    }

    private Seeds() {}

    /** Returns how many seeds or inputs to try: all of them in a proof, and a part in an ordinary build. */
    public static int count(int all) {
        return PROOFS ? all : Math.ceilDiv(all, PART);
    }

    /** Returns n for a test that fails or crashes at every n-th call: 1 in a proof, or {@code -Dvarve.stride}. */
    public static int stride() {
        return Integer.getInteger("varve.stride", PROOFS ? 1 : PART);
    }

    /** Returns where a test starts that takes every n-th call or row: from 0 to {@code step - 1}. */
    public static int offset(int step) {
        return Math.floorMod(SAMPLE, step);
    }

    /** Returns the seed of a test that runs only one. */
    public static long first() {
        return Long.getLong("varve.seed", SAMPLE + 1);
    }

    /** Returns a new seed for each run, unless {@code varve.seed} or {@code varve.sample} chooses one. */
    public static long fresh() {
        return Long.getLong(
                "varve.seed", SAMPLE != 0 ? SAMPLE + 1 : Ticker.system().nanos() >>> 1);
    }

    /**
     * Runs a test with each seed. If one fails, the message contains the command that repeats it.
     *
     * @param test the class of the test, for that command
     * @param method the method of the test
     * @param usual the number of seeds if no property chooses them
     */
    public static void forEach(Class<?> test, String method, int usual, Body body) {
        Long only = Long.getLong("varve.seed");
        Integer fresh = Integer.getInteger("varve.seeds");
        LongStream seeds = only != null
                ? LongStream.of(only)
                : fresh != null
                        ? new SplittableRandom().longs(fresh).map(seed -> seed >>> 1)
                        : LongStream.rangeClosed(SAMPLE + 1, SAMPLE + usual);
        seeds.forEach(seed -> run(test, method, seed, body));
    }

    static void run(Class<?> test, String method, long seed, Body body) {
        try {
            body.run(seed);
        } catch (Exception | AssertionError | SimulatedCrash e) {
            throw new AssertionError(
                    "failed with seed " + seed + ": " + e.getMessage() + "\nRepeat it with\n  "
                            + command(test, method, seed),
                    e);
        }
    }

    private static String command(Class<?> test, String method, long seed) {
        Path module = Checkout.ROOT
                .toAbsolutePath()
                .normalize()
                .relativize(Path.of("").toAbsolutePath());
        return "mvn -B -ntp -pl " + module + " -am test -Dsurefire.failIfNoSpecifiedTests=false -Dtest="
                + test.getSimpleName() + "#" + method + " -Dvarve.seed=" + seed;
    }

    /** Returns the random number generator for a seed. */
    public static RandomGenerator random(long seed) {
        return new SplittableRandom(seed);
    }
}
