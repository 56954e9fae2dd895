package dev.varve.storage;

import org.jspecify.annotations.Nullable;

/**
 * What a read of one key found: see {@link Store#lookup} and {@link Store#find}.
 *
 * @param state what is known
 * @param entry the entry if the state is {@link State#FOUND}, else null
 * @param deadlineMicros the deadline of the key in microseconds since 1970; 0 if it has none, or was not found
 */
public record Lookup(State state, @Nullable Entry entry, long deadlineMicros) {

    /** What is known of the key. */
    public enum State {
        /** The key is there; the entry is at hand. */
        FOUND,
        /** There is no such key. */
        ABSENT,
        /** The answer may need the disk: ask {@link Store#find} on a thread that may block. */
        COLD
    }

    /** There is no such key. */
    public static final Lookup ABSENT = new Lookup(State.ABSENT, null);

    /** The answer may need the disk. */
    public static final Lookup COLD = new Lookup(State.COLD, null);

    /** Creates a result without a deadline. */
    public Lookup(State state, @Nullable Entry entry) {
        this(state, entry, 0);
    }

    /** The entry that was found, of a key without a deadline. */
    public static Lookup found(Entry entry) {
        return new Lookup(State.FOUND, entry);
    }
}
