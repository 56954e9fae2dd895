package dev.varve.testkit.history;

import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Decides whether a history is linearizable [1]. It is if all calls can be put into one sequential order that a store
 * could have executed. In that order, a call must not precede another call that had ended before it began. A call with
 * an unknown outcome may have any place after its start, or none.
 *
 * <p>Keys that never occur together in one operation are independent, so each component of connected keys is checked
 * separately [1, locality]. {@link ComponentSearch} searches the order of one component.
 *
 * <p>[1] M. Herlihy, J. Wing, Linearizability: a correctness condition for concurrent objects, TOPLAS 12 (1990).
 */
public final class LinearizabilityChecker {

    private static final int DEFAULT_STATES_MAX = 500_000;

    private final int statesMax;

    /**
     * Creates a checker.
     *
     * @param statesMax the number of states to visit for one component before the search ends as undecided
     */
    public LinearizabilityChecker(int statesMax) {
        this.statesMax = statesMax;
    }

    /** Creates a checker that needs at most some hundreds of megabytes and some seconds for a component. */
    public static LinearizabilityChecker withDefaults() {
        return new LinearizabilityChecker(DEFAULT_STATES_MAX);
    }

    /**
     * Checks a history. Returns the verdict on the first component that is not linearizable or undecided, or that all
     * are linearizable.
     */
    public Verdict check(List<Call> calls) {
        long states = 0;
        Collection<List<Call>> components = components(calls);
        for (List<Call> component : components) {
            switch (new ComponentSearch(component, statesMax).run()) {
                case Verdict.Linearizable found -> states += found.states();
                case Verdict bad -> {
                    return bad;
                }
            }
        }
        return new Verdict.Linearizable(components.size(), states);
    }

    /** Splits the calls into components, each in the order in which its calls began. */
    static Collection<List<Call>> components(List<Call> calls) {
        Map<String, String> parents = new HashMap<>();
        for (Call call : calls) {
            String first = root(parents, call.operation().keys().getFirst());
            call.operation().keys().forEach(key -> parents.put(root(parents, key), first));
        }
        Map<String, List<Call>> components = new LinkedHashMap<>();
        calls.stream()
                .sorted(Comparator.comparingLong(Call::beginNanos))
                .forEach(call -> components
                        .computeIfAbsent(root(parents, call.operation().keys().getFirst()), any -> new ArrayList<>())
                        .add(call));
        return components.values();
    }

    /** Returns the key that represents the component of this key. */
    private static String root(Map<String, String> parents, String key) {
        String root = key;
        for (String up = parents.get(root); up != null && !up.equals(root); up = parents.get(root)) {
            root = up;
        }
        parents.put(key, root);
        return root;
    }
}
