package dev.varve.sequencer;

/**
 * Limits for the commands in flight. A command is in flight from its submission to its answer. Commands beyond a limit
 * fail with {@link dev.varve.storage.StoreException.Kind#OVERLOADED}.
 *
 * @param maxCommands the number of commands in flight, at least 1. Each takes about 200 bytes of memory besides its
 *     keys and values. Default: 65,536
 * @param maxBytes the bytes of their keys and values, at least 1. They take twice that in memory, because each command
 *     is also held encoded. A single command is accepted even if it is larger, so every legal batch can be written.
 *     Default: 64 MiB
 * @param maxRequests the number of requests of one user whose answers are remembered, at least 1. Each takes about 100
 *     bytes of disk for one to two hours. Default: 1,000,000
 * @param quickSteps the budget of a run under the sequencer's lock, in reads from memory. Default: 1,000, which take
 *     about a millisecond
 */
public record SequencerLimits(int maxCommands, long maxBytes, int maxRequests, int quickSteps) {

    private static final SequencerLimits DEFAULTS = new SequencerLimits(1 << 16, 64L << 20, 1_000_000, 1000);

    public SequencerLimits {
        if (maxCommands < 1 || maxBytes < 1 || maxRequests < 1) {
            throw new IllegalArgumentException("maxCommands is " + maxCommands + ", maxBytes is " + maxBytes
                    + " and maxRequests is " + maxRequests + ", but each must be at least 1");
        }
    }

    /** Returns the default limits. */
    public static SequencerLimits defaults() {
        return DEFAULTS;
    }
}
