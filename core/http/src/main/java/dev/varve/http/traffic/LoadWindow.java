package dev.varve.http.traffic;

import dev.varve.protocol.ShownKey;
import dev.varve.protocol.TopLoad;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/** The samples of a {@link SlidingWindow}, by keys, prefixes, users and clients. Not thread-safe. */
final class LoadWindow {

    /** A list has so many leaders by each measure. */
    static final int LISTED = 16;

    /** What the names of a list stand for. */
    enum Dimension {
        KEY,
        PREFIX,
        USER,
        CLIENT
    }

    /** The samples of one slice of time. */
    static final class Slice {
        private final Amounts total = new Amounts();
        private final FrequentItems[] sketches = new FrequentItems[Dimension.values().length];

        private Slice() {
            Arrays.setAll(sketches, _ -> new FrequentItems());
        }

        void addToTotal(Amounts amounts) {
            total.add(amounts);
        }

        void add(Dimension dimension, ShownKey name, Amounts amounts) {
            sketch(dimension).add(name, amounts);
        }

        @SuppressWarnings("EnumOrdinal")
        private FrequentItems sketch(Dimension dimension) {
            return sketches[dimension.ordinal()];
        }
    }

    private final int seconds;
    private final SlidingWindow<Slice> window;

    LoadWindow(int seconds) {
        this.seconds = seconds;
        this.window = new SlidingWindow<>(seconds, Slice::new);
    }

    /** Returns the slice of the present time. */
    Slice slice(long nanos) {
        return window.current(nanos);
    }

    TopLoad.Window report(long nanos) {
        List<Slice> slices = window.all(nanos);
        Amounts total = new Amounts();
        slices.forEach(slice -> total.add(slice.total));
        return new TopLoad.Window(
                seconds,
                Math.max(1, TimeUnit.NANOSECONDS.toMillis(window.coveredNanos(nanos))),
                total.load(),
                leaders(slices, Dimension.KEY),
                leaders(slices, Dimension.PREFIX),
                leaders(slices, Dimension.USER),
                leaders(slices, Dimension.CLIENT),
                List.of(),
                null);
    }

    private static List<TopLoad.Entry> leaders(List<Slice> slices, Dimension dimension) {
        Map<ShownKey, Amounts> sums = new HashMap<>();
        for (Slice slice : slices) {
            slice.sketch(dimension).addTo(sums);
        }
        for (ShownKey name : List.copyOf(sums.keySet())) {
            sums.computeIfPresent(name, (_, amounts) -> amounts.reliable());
        }
        Set<Map.Entry<ShownKey, Amounts>> leaders = new LinkedHashSet<>();
        for (int i = 0; i < Amounts.MEASURES; i++) {
            int measure = i;
            sums.entrySet().stream()
                    .filter(sum -> sum.getValue().get(measure) > 0)
                    .sorted(Comparator.comparingDouble(sum -> -sum.getValue().get(measure)))
                    .limit(LISTED)
                    .forEach(leaders::add);
        }
        return leaders.stream()
                .map(sum -> new TopLoad.Entry(sum.getKey(), sum.getValue().load()))
                .sorted(Comparator.comparingLong(entry -> -entry.load().requests()))
                .toList();
    }
}
