package dev.varve.bench.harness;

/**
 * Identifies a figure that is measured in each round.
 *
 * @param workload the id of the workload
 * @param contender the contender
 * @param figure the name of the figure, such as {@link #PER_SECOND}
 */
public record Series(String workload, String contender, String figure) {

    /** Operations, requests or keys per second. */
    public static final String PER_SECOND = "perSecond";

    /** The keys of the slowest whole second, divided by those of the median second. */
    public static final String SLOWEST_SECOND = "slowestSecond";

    /** How many times the data were overwritten within the time limit. */
    public static final String TIMES_OVERWRITTEN = "timesOverwritten";

    /** Latencies. */
    public static final String P50_MICROS = "p50Micros";

    public static final String P99_MICROS = "p99Micros";
    public static final String P999_MICROS = "p999Micros";
}
