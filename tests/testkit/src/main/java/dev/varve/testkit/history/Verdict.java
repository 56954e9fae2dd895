package dev.varve.testkit.history;

import java.util.List;
import java.util.stream.Collectors;

/** The result of the checker. Only {@link Linearizable} is a success. */
public sealed interface Verdict {

    /**
     * A valid order exists.
     *
     * @param components the number of independent sets of keys
     * @param states the number of states visited to find the order
     */
    record Linearizable(int components, long states) implements Verdict {}

    /**
     * No valid order exists.
     *
     * @param component all calls on the affected keys, in the order in which they began
     * @param explained the longest valid order that was found
     * @param stuck the calls of which one would have to come next, although none can
     */
    record NotLinearizable(List<Call> component, List<Call> explained, List<Call> stuck) implements Verdict {

        @Override
        public String toString() {
            return "not linearizable: of " + component.size() + " calls, these have a valid order:\n" + lines(explained)
                    + "\nbut none of these can come next:\n" + lines(stuck);
        }
    }

    /**
     * The search was given up, so there is no result.
     *
     * @param states the number of states visited
     */
    record Undecided(List<Call> component, long states) implements Verdict {

        @Override
        public String toString() {
            return "undecided after " + states + " states of " + component.size() + " calls:\n" + lines(component);
        }
    }

    private static String lines(List<Call> calls) {
        return calls.stream().map(call -> "  " + call).collect(Collectors.joining("\n"));
    }
}
