package dev.varve.systemtests.steps;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Chooses named and drawn rows from the states of one recording. It keeps only those that it may choose, since a
 * recording can have millions.
 *
 * <p>It draws the ends of the logs first. Otherwise most rows would have long logs, which can be applied in more ways.
 */
final class SurvivorChoice {

    /** States have the same ends if their names differ only in these parts. */
    private static final Pattern BESIDE_ENDS = Pattern.compile(" / [^,]*|(?<=intake) \\d+|(?<=3: )(?!moved)[^,]*");

    private final List<String> names;
    private final int drawn;
    private final long seed;
    private final SplittableRandom random;
    private final Map<String, SurvivorState> named = new HashMap<>();

    /** The ends with the lowest lots, each with its states with the lowest lots. */
    private final TreeMap<Long, TreeMap<Long, SurvivorState>> byEnds = new TreeMap<>();

    private long offered;
    private String lastName = "";

    /** @param names the beginnings of the names of states */
    SurvivorChoice(List<String> names, int drawn, long seed) {
        this.names = names;
        this.drawn = drawn;
        this.seed = seed;
        this.random = new SplittableRandom(seed);
    }

    void offer(SurvivorState state) {
        offered++;
        lastName = state.toString();
        names.stream().filter(lastName::startsWith).forEach(name -> named.putIfAbsent(name, state));
        if (drawn > 0) {
            String ends = BESIDE_ENDS.matcher(lastName).replaceAll("");
            long lot = new SplittableRandom((seed << Integer.SIZE) + ends.hashCode()).nextLong();
            TreeMap<Long, SurvivorState> states = byEnds.computeIfAbsent(lot, _ -> new TreeMap<>());
            states.put(random.nextLong(), state);
            trim(states);
            trim(byEnds);
        }
    }

    private void trim(NavigableMap<Long, ?> lots) {
        if (lots.size() > drawn) {
            lots.pollLastEntry();
        }
    }

    long offered() {
        return offered;
    }

    /** Returns the named states, and then one state of each end in turn. */
    Stream<SurvivorState> chosen() {
        Stream<SurvivorState> inTurn = IntStream.range(0, drawn)
                .boxed()
                .flatMap(turn -> byEnds.values().stream()
                        .flatMap(states -> states.values().stream().skip(turn).limit(1)));
        return Stream.concat(names.stream().map(this::find), inTurn.limit(drawn));
    }

    private SurvivorState find(String name) {
        SurvivorState state = named.get(name);
        if (state == null) {
            throw new IllegalArgumentException("no state is like '" + name + "'. The last one is: " + lastName);
        }
        return state;
    }
}
