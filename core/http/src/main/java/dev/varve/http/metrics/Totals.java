package dev.varve.http.metrics;

import dev.varve.protocol.ErrorCode;
import java.util.List;

/** The counts of requests and fsyncs, summed over all event loops: since the start, or in an interval. Immutable. */
@SuppressWarnings("EnumOrdinal") // The positions never leave this class.
public final class Totals {

    private static final OperationKind[] KINDS = OperationKind.values();
    private static final ErrorCode[] CODES = ErrorCode.values();
    private static final double[] BOUNDS = LatencyBuckets.boundsSeconds();

    // Where each part begins in the array of counts. It starts with the requests of each kind.
    private static final int ERRORS = KINDS.length;
    private static final int REFUSALS = ERRORS + 1;
    private static final int READ_NANOS = REFUSALS + 1;
    private static final int HISTOGRAMS = READ_NANOS + 1;

    /** The things whose latency is measured. */
    public enum Timed {
        /** Reads of keys and of ranges. */
        READS,
        WRITES,
        FSYNCS;

        private int begin() {
            return HISTOGRAMS + ordinal() * LatencyBuckets.COUNT;
        }
    }

    private final long[] counts = new long[HISTOGRAMS + 3 * LatencyBuckets.COUNT];

    private Totals() {}

    /** Returns the counts since the start. */
    public static Totals of(List<LoopMetrics> loops, LogSyncMetrics syncs) {
        Totals totals = new Totals();
        for (LoopMetrics loop : loops) {
            for (OperationKind kind : KINDS) {
                totals.add(kind, loop.of(kind));
            }
        }
        for (int bucket = 0; bucket < LatencyBuckets.COUNT; bucket++) {
            totals.counts[Timed.FSYNCS.begin() + bucket] = syncs.bucket(bucket);
        }
        return totals;
    }

    private void add(OperationKind kind, OperationMetrics operation) {
        Timed timed = kind == OperationKind.READ || kind == OperationKind.RANGE ? Timed.READS : Timed.WRITES;
        long requests = 0;
        for (int bucket = 0; bucket < LatencyBuckets.COUNT; bucket++) {
            long count = operation.bucket(bucket);
            requests += count;
            if (kind != OperationKind.OTHER) {
                counts[timed.begin() + bucket] += count;
            }
        }
        if (requests == 0) {
            return;
        }
        counts[kind.ordinal()] += requests;
        counts[READ_NANOS] += timed == Timed.READS ? operation.nanos() : 0;
        for (ErrorCode code : CODES) {
            if (!isExpected(kind, code)) {
                counts[isServersFault(code) ? ERRORS : REFUSALS] += operation.count(code);
            }
        }
    }

    /** Some statuses from 500 on answer a wrong request, which anybody can send to a healthy server. */
    private static boolean isServersFault(ErrorCode code) {
        return switch (code) {
            case BODY_UNREADABLE, NOT_IMPLEMENTED, VERSION_NOT_SUPPORTED -> false;
            default -> code.status() >= 500;
        };
    }

    /** True for an error that is an ordinary answer to a correct request, such as a probe of a starting server. */
    private static boolean isExpected(OperationKind kind, ErrorCode code) {
        return switch (code) {
            case KEY_NOT_FOUND, DELETE_OF_MISSING_KEY, PRECONDITION_FAILED -> true;
            case NOT_READY -> kind == OperationKind.OTHER;
            default -> false;
        };
    }

    /** Returns the counts of the interval since earlier totals. */
    public Totals since(Totals earlier) {
        Totals difference = new Totals();
        for (int i = 0; i < counts.length; i++) {
            difference.counts[i] = counts[i] - earlier.counts[i];
        }
        return difference;
    }

    public long requests(OperationKind kind) {
        return counts[kind.ordinal()];
    }

    /** The requests that failed because of the server. */
    public long errors() {
        return counts[ERRORS];
    }

    /** The requests that were wrong or not allowed. */
    public long refusals() {
        return counts[REFUSALS];
    }

    /** The sum of the latencies of all reads. */
    public long readNanos() {
        return counts[READ_NANOS];
    }

    public long count(Timed timed) {
        long sum = 0;
        for (int bucket = 0; bucket < LatencyBuckets.COUNT; bucket++) {
            sum += counts[timed.begin() + bucket];
        }
        return sum;
    }

    /**
     * Returns a quantile of the latency in seconds, or NaN if nothing was measured. Like {@code histogram_quantile} of
     * Prometheus, it interpolates within a bucket, and is at most the highest finite bound.
     */
    public double quantile(Timed timed, double quantile) {
        double rank = quantile * (double) count(timed);
        for (int bucket = 0; bucket < LatencyBuckets.COUNT; bucket++) {
            double count = (double) counts[timed.begin() + bucket];
            if (count > 0 && rank <= count) {
                double lower = bucket == 0 ? 0 : BOUNDS[bucket - 1];
                return bucket == LatencyBuckets.COUNT - 1 ? lower : lower + (BOUNDS[bucket] - lower) * rank / count;
            }
            rank -= count;
        }
        return Double.NaN;
    }
}
