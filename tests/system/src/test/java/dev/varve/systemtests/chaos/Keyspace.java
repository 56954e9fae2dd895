package dev.varve.systemtests.chaos;

import dev.varve.testkit.history.Call;
import dev.varve.testkit.history.Outcome;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.IntFunction;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * The keys of a run. At any time there are a few components, each a key or a small group of keys that nothing else is
 * done with; one that has had enough calls is replaced by a new one with other keys, and goes to the judge. So what the
 * checker must bring into an order stays small.
 *
 * <p>Each component has a <em>place</em>, and each client calls only one place. So a shard that is down holds up only
 * its own clients. Thread-safe.
 */
final class Keyspace {

    /** So many calls of one component a checker orders in no time. */
    private static final int CALLS_MAX = 220;

    /** Each write with an unknown outcome can double the checker's search. A slow machine has many of them. */
    private static final int UNKNOWN_WRITES_MAX = 5;

    private static final int GROUP = 4;

    /** With shards, so many ranges have a boundary in their middle. Each has the groups of one place. */
    static final int LANES = 2;

    /**
     * The prefixes of all other places: one in each of the first shards, and outside the lanes. A range over a boundary
     * locks all keys between its ends, so it would hold up the calls on these.
     */
    private static final List<String> REGIONS = List.of("a/", "b/", "c0/c", "d/");

    private static final int NUMBER_MAX = 999_999;

    /** Scatters the numbers over a region, so that both halves of a split get calls. Coprime to their count. */
    private static final long SCATTER = 618_033;

    /** What is done with the keys of a component. */
    enum Shape {
        /** One key, with everything that is done to one. */
        SINGLE,
        /**
         * Some keys that are written by batches of one value only, so that a range over them always shows one value.
         */
        GROUP,
        /** Some keys that are written together and singly. */
        MIXED,
        /** One key that is only incremented, deleted and read. */
        COUNTER
    }

    private final List<Component> active = new ArrayList<>();
    private final ConcurrentLinkedQueue<Component> retired = new ConcurrentLinkedQueue<>();
    private final boolean hasShards;
    private int made;
    private int numbers;

    /** Some keys and all calls on them. Guarded by itself. */
    static final class Component {

        private final Shape shape;
        private final List<String> keys;
        private final List<Call> calls = new ArrayList<>();
        private int begun;
        private int inFlight;
        private int unknownWrites;
        private long lastEndNanos;

        Component(Shape shape, IntFunction<String> key) {
            this.shape = shape;
            this.keys = IntStream.range(0, shape == Shape.SINGLE || shape == Shape.COUNTER ? 1 : GROUP)
                    .mapToObj(key)
                    .toList();
        }

        Shape shape() {
            return shape;
        }

        List<String> keys() {
            return keys;
        }

        /** One more will be done with it: the judge must wait for that. */
        synchronized void retain() {
            inFlight++;
        }

        /** What was announced is done. */
        synchronized void release(@Nullable Call call) {
            inFlight--;
            if (call != null) {
                calls.add(call);
                lastEndNanos = Math.max(lastEndNanos, call.endNanos());
                if (call.outcome().kind() == Outcome.Kind.UNKNOWN
                        && !call.operation().kind().reads()) {
                    unknownWrites++;
                }
            }
        }

        /** Adds what the store does by itself. */
        synchronized void add(Call call) {
            calls.add(call);
        }

        private synchronized boolean begin() {
            begun++;
            inFlight++;
            return begun >= CALLS_MAX || unknownWrites >= UNKNOWN_WRITES_MAX;
        }

        /** True if nothing goes on in it, and has not for a while. */
        synchronized boolean settled(long nowNanos, int seconds) {
            return inFlight == 0 && nowNanos - lastEndNanos >= TimeUnit.SECONDS.toNanos(seconds);
        }

        synchronized List<Call> calls() {
            return List.copyOf(calls);
        }
    }

    /** Makes the first component of each place. */
    Keyspace(int places, boolean hasShards) {
        this.hasShards = hasShards;
        for (int place = 0; place < places; place++) {
            active.add(make(place));
        }
    }

    private Component make(int place) {
        int number = newNumber();
        if (hasShards && place < LANES) {
            boolean wasGroup = place < active.size() ? active.get(place).shape == Shape.GROUP : place % 2 == 1;
            return new Component(
                    wasGroup ? Shape.MIXED : Shape.GROUP, i -> nested(place, number, i >= GROUP / 2, "k" + i));
        }
        String region = REGIONS.get(place % REGIONS.size());
        return new Component(
                Shape.values()[made++ % Shape.values().length],
                i -> "%s%06d/k%d".formatted(region, number * SCATTER % (NUMBER_MAX + 1), i));
    }

    /** Returns a number for unused keys. */
    synchronized int newNumber() {
        return numbers++;
    }

    /**
     * Returns a key below or above the middle of a lane. Keys with higher numbers lie closer to the middle. So one
     * boundary cuts all groups of a lane, and the range of a group has few other keys.
     */
    static String nested(int lane, int number, boolean upper, String name) {
        return "c%d/%s%06d/%s".formatted(lane, upper ? "b" : "a", upper ? NUMBER_MAX - number : number, name);
    }

    /** Returns the boundary in the middle of a lane. */
    static String middle(int lane) {
        return "c" + lane + "/b";
    }

    /** Returns a key that is in use. */
    synchronized String anyKey(RandomGenerator random) {
        List<String> keys = active.get(random.nextInt(active.size())).keys();
        return keys.get(random.nextInt(keys.size()));
    }

    /** Returns the component of a place for one call, to be released with it. */
    synchronized Component acquire(int place) {
        Component component = active.get(place);
        if (component.begin()) {
            retired.add(component);
            active.set(place, make(place));
        }
        return component;
    }

    /** The components that are no longer in use. The judge removes them. */
    ConcurrentLinkedQueue<Component> retired() {
        return retired;
    }

    /** Retires all: the run has ended. */
    synchronized void retireAll() {
        retired.addAll(active);
        active.clear();
    }
}
