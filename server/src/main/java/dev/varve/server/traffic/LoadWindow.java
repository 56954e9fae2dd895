package dev.varve.server.traffic;

import dev.varve.protocol.ShownKey;
import dev.varve.protocol.TopLoad;
import dev.varve.sharding.catalogue.ShardMap;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.TimeUnit;

/**
 * The samples of a sliding window: {@value #SLICES} complete slices of time, and the current one. Times count from the
 * start of the server. Not thread-safe.
 */
final class LoadWindow {

    private static final int SLICES = 5;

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
        final ShardSamples shards = new ShardSamples();
        private final long number;
        private final Amounts total = new Amounts();
        private final FrequentItems[] sketches = new FrequentItems[Dimension.values().length];

        private Slice(long number) {
            this.number = number;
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
    private final long sliceNanos;

    /** The oldest is first. A slice without samples may be missing. */
    private final Deque<Slice> slices = new ArrayDeque<>();

    LoadWindow(int seconds) {
        this.seconds = seconds;
        this.sliceNanos = TimeUnit.SECONDS.toNanos(seconds) / SLICES;
    }

    /** Returns the slice of the present time, and drops those that have left the window. */
    Slice slice(long nanos) {
        long number = nanos / sliceNanos;
        if (slices.isEmpty() || slices.getLast().number < number) {
            slices.removeIf(slice -> slice.number < number - SLICES);
            slices.add(new Slice(number));
        }
        return slices.getLast();
    }

    TopLoad.Window report(long nanos, ShardMap map) {
        long covered = nanos - Math.max(0, slice(nanos).number - SLICES) * sliceNanos;
        Amounts total = new Amounts();
        slices.forEach(slice -> total.add(slice.total));
        List<ShardSamples> shards = slices.stream().map(slice -> slice.shards).toList();
        return new TopLoad.Window(
                seconds,
                Math.max(1, TimeUnit.NANOSECONDS.toMillis(covered)),
                total.load(),
                leaders(Dimension.KEY),
                leaders(Dimension.PREFIX),
                leaders(Dimension.USER),
                leaders(Dimension.CLIENT),
                ShardSamples.busiest(shards, map),
                map.isSharded() ? ShardSamples.spanning(shards) : null);
    }

    private List<TopLoad.Entry> leaders(Dimension dimension) {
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
