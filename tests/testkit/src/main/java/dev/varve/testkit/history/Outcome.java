package dev.varve.testkit.history;

import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The response that a client got to an operation.
 *
 * @param found the values that a read found, in the order of its keys, with null for a missing key; the sum of an
 *     increment; empty for all other operations
 */
public record Outcome(Kind kind, List<@Nullable String> found) {

    /** The kinds of outcomes. */
    public enum Kind {
        /** The operation was applied. */
        DONE,
        /** The condition did not hold: the key to delete did not exist, or the key to create existed. */
        MISSED,
        /** The operation was not applied, and never will be. */
        REFUSED,
        /** The outcome is unknown: the operation may be applied at any time after its start, or never. */
        UNKNOWN
    }

    private static final Outcome DONE = new Outcome(Kind.DONE, List.of());
    private static final Outcome MISSED = new Outcome(Kind.MISSED, List.of());
    private static final Outcome REFUSED = new Outcome(Kind.REFUSED, List.of());
    private static final Outcome UNKNOWN = new Outcome(Kind.UNKNOWN, List.of());

    public Outcome {
        found = Collections.unmodifiableList(new ArrayList<>(found)); // List.copyOf accepts no nulls.
    }

    public static Outcome done() {
        return DONE;
    }

    public static Outcome missed() {
        return MISSED;
    }

    public static Outcome refused() {
        return REFUSED;
    }

    public static Outcome unknown() {
        return UNKNOWN;
    }

    /** Creates the outcome of a read or an increment. */
    public static Outcome found(List<@Nullable String> values) {
        return new Outcome(Kind.DONE, values);
    }
}
