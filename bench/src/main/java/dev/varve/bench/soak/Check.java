package dev.varve.bench.soak;

import dev.varve.bench.harness.Report;
import dev.varve.bench.harness.Results;
import java.util.List;

/**
 * One part of the verdict.
 *
 * @param title the condition
 * @param value the measured value
 * @param limit the maximum allowed value
 */
record Check(String title, double value, double limit) {

    /** The store may occupy this many times the size of the live data. */
    private static final double SPACE_FACTOR = 1.5;

    /**
     * It may also occupy this much more, for preallocated segments of the log and recent writes that are not collected
     * yet.
     */
    private static final double SPACE_MEBIBYTES = 256;

    private static final double LATENCY_DRIFT = 2;

    /** Latencies below this value are not compared. */
    private static final double LATENCY_MICROS = 1000;

    private static final double MEMORY_DRIFT = 1.25;

    private static final double BEHIND_MILLIS = 1000;

    /** A whole minute fails. */
    private static final double BEHIND_SECONDS_MAX = 59;

    /** Checks a soak: the number of errors, and the last third of the time in comparison with the first. */
    static List<Check> all(long errors, List<Sample> samples) {
        List<Sample> first = samples.subList(0, samples.size() / 3);
        List<Sample> last = samples.subList(samples.size() - samples.size() / 3, samples.size());
        double live = median(last, SoakFigures.LIVE_MEBIBYTES);
        return List.of(
                new Check("errors", errors, 0),
                new Check(
                        "MiB on the disk in the last third (median): 1.5 x live + 256",
                        median(last, SoakFigures.DISK_MEBIBYTES),
                        SPACE_FACTOR * live + SPACE_MEBIBYTES),
                drift("p99 of reads", SoakFigures.READ_P99_MICROS, first, last),
                drift("p99 of writes", SoakFigures.WRITE_P99_MICROS, first, last),
                new Check(
                        "MiB of memory in the last third (median): 1.25 x the first",
                        median(last, SoakFigures.MEMORY_MEBIBYTES),
                        MEMORY_DRIFT * median(first, SoakFigures.MEMORY_MEBIBYTES)),
                new Check(
                        "seconds in a row in which the writers were over a second behind",
                        secondsBehind(samples),
                        BEHIND_SECONDS_MAX));
    }

    /** Each sample stands for one second of load. Those without the figure were taken during a restart. */
    private static double secondsBehind(List<Sample> samples) {
        int longest = 0;
        int run = 0;
        for (Sample sample : samples) {
            double millis = sample.figure(SoakFigures.BEHIND_MILLIS);
            if (!Double.isNaN(millis)) {
                run = millis > BEHIND_MILLIS ? run + 1 : 0;
                longest = Math.max(longest, run);
            }
        }
        return longest;
    }

    private static Check drift(String what, String figure, List<Sample> first, List<Sample> last) {
        return new Check(
                "µs, " + what + " in the last third (median of seconds): 2 x the first",
                median(last, figure),
                Math.max(LATENCY_MICROS, LATENCY_DRIFT * median(first, figure)));
    }

    private static double median(List<Sample> samples, String figure) {
        return Results.median(samples.stream()
                .mapToDouble(sample -> sample.figure(figure))
                .filter(value -> !Double.isNaN(value))
                .toArray());
    }

    /** Returns false also if the value was not measured. */
    boolean holds() {
        return value <= limit;
    }

    /** Returns the check as a line of a table. */
    String line() {
        return "| %s | ≤ %s | %s | %s |"
                .formatted(title, Report.count(limit), Report.count(value), holds() ? "holds" : "**does not hold**");
    }
}
