package dev.varve.bench.harness;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * The measurements of all rounds. A ratio compares figures of the same round, so that both were measured under the same
 * conditions. The report shows the median of the rounds.
 */
public final class Results {

    private final List<Round> rounds = new ArrayList<>();

    /** If other processes use more than this share of the CPU, ratios are meaningless. */
    private static final double BUSY_SHARE_MAX = 0.2;

    /**
     * One round.
     *
     * @param busyShare the share of the CPU that other processes used when the round began; see
     *     {@link Machine#busyShare()}
     * @param figures the figures by workload, contender and name
     */
    public record Round(double busyShare, Map<String, Map<String, Map<String, Double>>> figures) {

        public Round(double busyShare) {
            this(busyShare, new LinkedHashMap<>());
        }

        /** Adds the figures of a contender. */
        public void add(String workload, String contender, Map<String, Double> measured) {
            figures.computeIfAbsent(workload, w -> new LinkedHashMap<>())
                    .computeIfAbsent(contender, c -> new LinkedHashMap<>())
                    .putAll(measured);
        }

        /** Returns a figure, or NaN if it was not measured. */
        public double figure(Series series) {
            return figures.getOrDefault(series.workload(), Map.of())
                    .getOrDefault(series.contender(), Map.of())
                    .getOrDefault(series.figure(), Double.NaN);
        }
    }

    public void add(Round round) {
        rounds.add(round);
    }

    public List<Round> rounds() {
        return rounds;
    }

    /** Returns whether the machine was too busy in one of the rounds. */
    public boolean disturbed() {
        return rounds.stream().anyMatch(round -> round.busyShare() > BUSY_SHARE_MAX);
    }

    /** Returns the median of a figure, or NaN if it was not measured. */
    public double median(Series series) {
        return median(rounds.stream()
                .mapToDouble(round -> round.figure(series))
                .filter(value -> !Double.isNaN(value))
                .toArray());
    }

    /** Returns the values for a target from all rounds in which it was measured, in ascending order. */
    public double[] values(Target target) {
        return rounds.stream()
                .mapToDouble(target::value)
                .filter(value -> !Double.isNaN(value))
                .sorted()
                .toArray();
    }

    /** Returns the figure {@link Series#SLOWEST_SECOND}. Without a whole second there is no such figure. */
    public static Map<String, Double> slowestSecond(double[] keysBySecond) {
        return Arrays.stream(keysBySecond).min().stream()
                .mapToObj(slowest -> Map.of(Series.SLOWEST_SECOND, slowest / Math.max(1, median(keysBySecond))))
                .findFirst()
                .orElse(Map.of());
    }

    /**
     * Returns the median, which is the mean of the two middle values if their number is even. Returns NaN without
     * values.
     */
    public static double median(double... values) {
        if (values.length == 0) {
            return Double.NaN;
        }
        double[] sorted = values.clone();
        Arrays.sort(sorted);
        int middle = sorted.length / 2;
        return sorted.length % 2 == 1 ? sorted[middle] : (sorted[middle - 1] + sorted[middle]) / 2;
    }
}
