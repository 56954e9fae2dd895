package dev.varve.testkit.history;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Searches a valid order for the calls of one component. It is a depth-first search after Wing and Gong [1] that
 * remembers visited states, after Lowe [2]. At each point, the next call may be any call that began before all
 * remaining calls had ended. Three rules keep the search short:
 *
 * <ul>
 * <li>A call that changes nothing and matches the current state is taken at once and never taken back. Any valid order
 *     with this call in a later place remains valid if the call is moved here.
 * <li>A point consists of the ended calls taken so far, the open calls taken so far, and the values of the keys. If a
 *     point leads nowhere, then a point with the same ended calls and values but more open calls taken leads nowhere
 *     either. It only has fewer open calls left, and no open call has to be taken.
 * <li>Ended calls are tried before open ones, in the order in which they ended.
 * </ul>
 *
 * <p>[1] J. Wing, C. Gong, Testing and verifying concurrent objects, JPDC 17 (1993). [2] G. Lowe, Testing for
 * linearizability, CCPE 29 (2017).
 *
 * <p>For one thread, once.
 */
final class ComponentSearch {

    /** The value of a key that does not exist. */
    private static final int ABSENT = 0;

    private final List<Call> component;
    private final List<Step> steps;
    private final int statesMax;
    private final Map<String, Integer> keys = new HashMap<>();
    private final Map<String, Integer> values = new HashMap<>();

    /** The values by their numbers. */
    private final List<String> names = new ArrayList<>(List.of("0"));

    /** The visited points: the sets of open calls taken, by ended calls taken and values of the keys. */
    private final Map<Place, List<BitSet>> seen = new HashMap<>();

    private final Deque<Point> path = new ArrayDeque<>();
    private List<Step> explained = List.of();
    private List<Step> stuck = List.of();
    private long states;

    /**
     * A call with keys and values as numbers.
     *
     * @param keys the keys of the call
     * @param found the values in its response; null if it has none
     * @param value the value that it writes to these keys; {@link #ABSENT} if it deletes them
     * @param expected the value that its key must have
     */
    private record Step(int number, Call call, int[] keys, int @Nullable [] found, int value, int expected) {

        Operation.Kind kind() {
            return call.operation().kind();
        }

        boolean open() {
            return call.open();
        }

        long endNanos() {
            return open() ? Long.MAX_VALUE : call.endNanos();
        }

        /** Returns whether the call changes nothing at a point where it matches. */
        boolean changesNothing() {
            return kind().reads() || call.outcome().kind() == Outcome.Kind.MISSED;
        }

        /**
         * Returns whether the store could have given this response with these values. An open call matches where it has
         * an effect.
         */
        boolean fits(int[] state) {
            int first = state[keys[0]];
            boolean holds = switch (kind()) {
                case GET, RANGE ->
                    found == null || IntStream.range(0, keys.length).allMatch(i -> state[keys[i]] == found[i]);
                case PUT, BATCH, INCREMENT -> true;
                case PUT_IF_ABSENT -> first == ABSENT;
                case DELETE -> first != ABSENT;
                case PUT_IF_SAME, EXPIRE -> first == expected;
            };
            return holds != (call.outcome().kind() == Outcome.Kind.MISSED);
        }
    }

    /** Returns the values of the keys after a call that matches, or null if it would have had another response. */
    private int @Nullable [] after(Step step, int[] state) {
        int[] next = state.clone();
        for (int key : step.keys()) {
            next[key] = step.kind() == Operation.Kind.INCREMENT ? sum(state[key], step) : step.value();
        }
        return step.found() == null || next[step.keys()[0]] == step.found()[0] ? next : null;
    }

    private int sum(int before, Step step) {
        return value(Long.toString(Long.parseLong(names.get(before)) + Long.parseLong(names.get(step.value()))));
    }

    /** The ended calls taken, and the values of the keys after them. Neither is modified any more. */
    private record Place(BitSet ended, List<Integer> state) {}

    /** A point of the search, with the next calls that were not tried yet. */
    private static final class Point {

        final BitSet ended;
        final BitSet open;
        final int[] state;
        /** The calls taken between the previous point and this one. */
        final List<Step> taken = new ArrayList<>();

        final Deque<Step> untried = new ArrayDeque<>();

        Point(BitSet ended, BitSet open, int[] state) {
            this.ended = ended;
            this.open = open;
            this.state = state;
        }

        boolean took(Step step) {
            return (step.open() ? open : ended).get(step.number());
        }

        void take(Step step) {
            (step.open() ? open : ended).set(step.number());
            taken.add(step);
        }
    }

    /**
     * Creates a search.
     *
     * @param component the calls in the order in which they began
     */
    ComponentSearch(List<Call> component, int statesMax) {
        this.component = component;
        this.statesMax = statesMax;
        List<Call> telling = component.stream().filter(call -> !call.silent()).toList();
        List<Step> numbered = new ArrayList<>();
        for (Call call : telling) {
            numbered.add(step(numbered.size(), call));
        }
        this.steps = List.copyOf(numbered);
    }

    private Step step(int number, Call call) {
        Operation operation = call.operation();
        return new Step(
                number,
                call,
                operation.keys().stream().mapToInt(this::key).toArray(),
                call.outcome().found().isEmpty()
                        ? null
                        : call.outcome().found().stream().mapToInt(this::value).toArray(),
                value(operation.value()),
                value(operation.expected()));
    }

    private int key(String key) {
        return keys.computeIfAbsent(key, any -> keys.size());
    }

    private int value(@Nullable String value) {
        return value == null
                ? ABSENT
                : values.computeIfAbsent(value, any -> {
                    names.add(value);
                    return names.size() - 1;
                });
    }

    Verdict run() {
        Point first = new Point(new BitSet(), new BitSet(), new int[keys.size()]);
        if (enter(first)) {
            return new Verdict.Linearizable(1, states);
        }
        while (!path.isEmpty()) {
            Point point = Objects.requireNonNull(path.peekLast());
            Step step = point.untried.pollFirst();
            if (step == null) {
                path.removeLast();
                continue;
            }
            int[] state = after(step, point.state);
            if (state == null) {
                continue;
            }
            Point next = new Point((BitSet) point.ended.clone(), (BitSet) point.open.clone(), state);
            next.take(step);
            if (enter(next)) {
                return new Verdict.Linearizable(1, states);
            }
            if (states > statesMax) {
                return new Verdict.Undecided(component, states);
            }
        }
        return new Verdict.NotLinearizable(
                component,
                explained.stream().map(Step::call).toList(),
                stuck.stream().map(Step::call).toList());
    }

    /**
     * Continues the search at a point, unless an equal or better one was visited. Returns true if all ended calls have
     * a place in the order.
     */
    private boolean enter(Point point) {
        List<Step> next = candidates(point);
        while (takeWhatChangesNothing(point, next)) {
            next = candidates(point);
        }
        boolean allEnded = next.stream().allMatch(Step::open);
        if (allEnded) {
            return true;
        }
        path.addLast(point);
        noteProgress(next);
        if (isNew(point)) {
            next.stream()
                    .filter(step -> !step.changesNothing() && step.fits(point.state))
                    .sorted((a, b) -> Long.compare(a.endNanos(), b.endNanos()))
                    .forEach(point.untried::addLast);
        }
        return false;
    }

    /**
     * Returns the calls that may come next according to their times. If ended calls remain, at least one of them is
     * included.
     */
    private List<Step> candidates(Point point) {
        List<Step> candidates = new ArrayList<>();
        long firstEnd = Long.MAX_VALUE;
        for (Step step : steps) {
            if (step.call().beginNanos() > firstEnd) {
                break;
            }
            if (!point.took(step)) {
                candidates.add(step);
                firstEnd = Math.min(firstEnd, step.endNanos());
            }
        }
        return candidates;
    }

    private static boolean takeWhatChangesNothing(Point point, List<Step> candidates) {
        boolean any = false;
        for (Step step : candidates) {
            if (step.changesNothing() && step.fits(point.state)) {
                point.take(step);
                any = true;
            }
        }
        return any;
    }

    private boolean isNew(Point point) {
        List<BitSet> before = seen.computeIfAbsent(
                new Place(point.ended, Arrays.stream(point.state).boxed().toList()), any -> new ArrayList<>(1));
        if (before.stream().anyMatch(open -> contains(point.open, open))) {
            return false;
        }
        before.removeIf(open -> contains(open, point.open));
        before.add(point.open);
        states++;
        return true;
    }

    private static boolean contains(BitSet large, BitSet small) {
        BitSet rest = (BitSet) small.clone();
        rest.andNot(large);
        return rest.isEmpty();
    }

    private void noteProgress(List<Step> next) {
        Point last = path.getLast();
        if (last.ended.cardinality() + last.open.cardinality() > explained.size()) {
            explained = path.stream().flatMap(point -> point.taken.stream()).toList();
            stuck = next.stream().filter(step -> !step.open()).toList();
        }
    }
}
