package dev.varve.sequencer.operations;

import java.time.Duration;
import java.util.concurrent.TimeUnit;

/**
 * What a write does to the deadline of its key.
 *
 * @param micros the time to live for {@link Kind#IN}; the further time for {@link Kind#LATER}; for {@link Kind#AT}
 *     the wall-clock time, in microseconds since 1970
 */
public record Expiry(Kind kind, long micros) {

    /** Removes the deadline. */
    public static final Expiry NEVER = new Expiry(Kind.NEVER, 0);

    /** Keeps the deadline. */
    public static final Expiry KEEP = new Expiry(Kind.KEEP, 0);

    /** The deadline of every time that does not fit into 64 bits of microseconds, on whatever clock. */
    public static final long LATEST = Long.MAX_VALUE;

    /** Stands for a deadline that has passed, since 0 means none. */
    private static final long EARLIEST = 1;

    /** An export rounds the time that is left. The import must still arrive at the latest deadline. */
    private static final long LATEST_MARGIN_MICROS = 60_000_000;

    /** The kinds of change. */
    public enum Kind {
        /** The key has no deadline afterwards. */
        NEVER,
        /** The deadline stays as it is. */
        KEEP,
        /** The key expires after some time. */
        IN,
        /** The key expires at a time of the leader's wall clock. */
        AT,
        /** The key expires later than until now. */
        LATER
    }

    /** Expires the key after some time, which may be negative. */
    public static Expiry in(long micros) {
        return new Expiry(Kind.IN, micros);
    }

    /** Expires the key after a time to live. */
    public static Expiry in(Duration timeToLive) {
        return in(TimeUnit.MICROSECONDS.convert(timeToLive));
    }

    /** Moves the deadline of a key that has one. */
    public static Expiry later(long micros) {
        return new Expiry(Kind.LATER, micros);
    }

    /** Expires the key at a time of the leader's wall clock. */
    public static Expiry at(long wallMicros) {
        return new Expiry(Kind.AT, wallMicros);
    }

    /** Returns one number for messages: a time to live, the negative of a point in time, or 0 for {@link #KEEP}. */
    public long encode() {
        return kind == Kind.AT ? -micros : micros;
    }

    /** The inverse of {@link #encode}. */
    public static Expiry decode(long number) {
        return number == 0 ? KEEP : number > 0 ? in(number) : at(-number);
    }

    /** Gives a key this deadline if it exists, without an event. Returns whether it exists afterwards. */
    public boolean applyTo(KeyView view, byte[] key) {
        StoredValue present = view.find(key);
        if (present != null) {
            view.setDeadline(key, deadline(present.deadlineMicros(), view.times()));
        }
        return view.find(key) != null;
    }

    /**
     * Returns the new deadline in cluster time, or 0 for none.
     *
     * @param present the deadline until now
     */
    public long deadline(long present, Times times) {
        return switch (kind) {
            case NEVER -> 0;
            case KEEP -> present;
            case IN -> after(times.clusterMicros(), micros);
            case LATER -> after(present, micros);
            case AT -> micros == LATEST ? micros : inClusterTime(times);
        };
    }

    private long inClusterTime(Times times) {
        long now = times.clusterMicros();
        return micros <= times.wallMicros() ? EARLIEST : after(now, micros - (now + times.offsetMicros()));
    }

    private static long after(long now, long micros) {
        return Math.max(EARLIEST, micros > LATEST - LATEST_MARGIN_MICROS - now ? LATEST : now + micros);
    }
}
