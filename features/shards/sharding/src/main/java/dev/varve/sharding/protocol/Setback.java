package dev.varve.sharding.protocol;

import dev.varve.storage.StoreException;

/**
 * Why an attempt cannot go on. Nothing of it takes effect.
 *
 * @param failure the client's error if no further attempt is made
 */
public record Setback(Next next, StoreException failure) {

    private static final long PAUSE_MILLIS_MAX = 250;

    /** The next step of the command. */
    public enum Next {
        /** It makes another attempt at once. */
        REPEAT,
        /** It makes another attempt after a pause, in which it holds no lock. */
        PAUSE,
        /** It fails. */
        FAIL
    }

    /** Returns a setback of a command that may succeed when it is sent again. */
    public static Setback of(Next next, String reason) {
        return new Setback(
                next, new StoreException(StoreException.Kind.OVERLOADED, reason + "; nothing was written. Try again"));
    }

    /** Returns the setback that a reply is, if it is not the expected one. */
    static Setback of(int shard, ShardReply reply) {
        return switch (reply) {
            case ShardReply.Failed failed -> new Setback(Next.FAIL, failed.failure());
            case ShardReply.Unavailable unavailable ->
                of(
                        Next.PAUSE,
                        "shard " + shard + " is not available: " + unavailable.reason() + " (" + Outage.REMEDY + ")");
            case ShardReply.Moved moved ->
                of(
                        Next.PAUSE,
                        "shard " + shard + " has been " + (moved.descriptor().isRetired() ? "merged" : "split"));
            case ShardReply.Busy _ -> of(Next.REPEAT, "other commands use the keys in shard " + shard);
            default -> of(Next.REPEAT, "a lock in shard " + shard + " was lost, or one of its keys has expired");
        };
    }

    /** Returns whether a further attempt would not help. */
    public boolean isFinal() {
        return next == Next.FAIL;
    }

    /** Returns the pause after so many attempts. It grows, so that 32 attempts outlast an election. */
    public long pauseMillis(int attempts) {
        return next == Next.PAUSE ? Math.min(PAUSE_MILLIS_MAX, 1L << Math.min(attempts, Integer.SIZE)) : 0;
    }
}
