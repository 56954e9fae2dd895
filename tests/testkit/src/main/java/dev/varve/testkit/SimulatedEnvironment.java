package dev.varve.testkit;

import dev.varve.storage.io.Environment;
import java.time.Instant;
import java.util.Random;

/**
 * The environment of a simulated store: files, a clock, and random numbers from one seed.
 *
 * @param files the file system
 * @param clock the clock
 * @param seed the seed of the store's random numbers
 */
public record SimulatedEnvironment(SimulatedFileSystem files, SimulatedClock clock, long seed) {

    private static final Instant BEGIN = Instant.parse("2026-01-01T00:00:00Z");

    public SimulatedEnvironment {
        files.setClock(clock);
    }

    /** Creates an environment with an empty disk. */
    public static SimulatedEnvironment create(long seed) {
        return on(new SimulatedFileSystem(), seed);
    }

    /** Creates an environment with the given files. */
    public static SimulatedEnvironment on(SimulatedFileSystem files, long seed) {
        return new SimulatedEnvironment(files, new SimulatedClock(BEGIN), seed);
    }

    /** Returns this environment with other files, as after a crash. The clock continues. */
    public SimulatedEnvironment with(SimulatedFileSystem next) {
        return new SimulatedEnvironment(next, clock, seed + 1);
    }

    /** Returns the environment for opening a store. */
    public Environment environment() {
        return new Environment(files, clock, clock, new Random(seed));
    }
}
