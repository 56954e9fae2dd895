package dev.varve.insight.reports;

import dev.varve.http.metrics.OperationKind;
import dev.varve.http.metrics.Totals;
import dev.varve.http.metrics.Totals.Timed;
import dev.varve.protocol.HistorySeries;
import java.util.Map;
import java.util.function.ToDoubleFunction;

/**
 * The counters and gauges of a server at one moment. Two of them give the values of an interval.
 *
 * @param nanos the moment, from an arbitrary origin
 * @param counters the sums since the start, for series that are rates; missing if unknown
 * @param gauges the values of the series that are sizes or counts; missing if unknown
 * @param silentLags see {@link SilentLags#of}
 */
record Vitals(
        long nanos,
        Totals totals,
        Map<HistorySeries, Double> counters,
        Map<HistorySeries, Double> gauges,
        Map<String, Long> silentLags) {

    /** Returns the value of each series for the interval since an earlier moment; NaN if it is unknown. */
    ToDoubleFunction<HistorySeries> since(Vitals earlier) {
        Totals counted = totals.since(earlier.totals);
        double seconds = nanos == earlier.nanos ? Double.NaN : (nanos - earlier.nanos) / 1e9;
        return series -> switch (series) {
            case REQUESTS -> (counted.count(Timed.READS) + counted.count(Timed.WRITES)) / seconds;
            case READS -> counted.requests(OperationKind.READ) / seconds;
            case RANGES -> counted.requests(OperationKind.RANGE) / seconds;
            case PUTS -> counted.requests(OperationKind.PUT) / seconds;
            case INCREMENTS -> counted.requests(OperationKind.INCREMENT) / seconds;
            case BATCHES ->
                (counted.requests(OperationKind.BATCH) + counted.requests(OperationKind.BATCH_PUT)) / seconds;
            case DELETES ->
                (counted.requests(OperationKind.DELETE) + counted.requests(OperationKind.DELETE_RANGE)) / seconds;
            case OTHER_REQUESTS -> counted.requests(OperationKind.OTHER) / seconds;
            case ERRORS -> counted.errors() / seconds;
            case REFUSALS -> counted.refusals() / seconds;
            case READ_P50 -> counted.quantile(Timed.READS, 0.5);
            case READ_P99 -> counted.quantile(Timed.READS, 0.99);
            case WRITE_P50 -> counted.quantile(Timed.WRITES, 0.5);
            case WRITE_P99 -> counted.quantile(Timed.WRITES, 0.99);
            case FSYNCS -> counted.count(Timed.FSYNCS) / seconds;
            case FSYNC_P50 -> counted.quantile(Timed.FSYNCS, 0.5);
            case FSYNC_P99 -> counted.quantile(Timed.FSYNCS, 0.99);
            case WRITTEN_BYTES, WRITE_DELAY, PROCESSOR, GC_PAUSE -> increase(series, earlier) / seconds;
            case CONNECTIONS,
                    FILE_BYTES,
                    LIVE_BYTES,
                    KEPT_LOG_BYTES,
                    RETIRED_BYTES,
                    FREE_BYTES,
                    HEAP_BYTES,
                    RESIDENT_BYTES,
                    REQUEST_BYTES,
                    LAG,
                    LEADER -> gauges.getOrDefault(series, Double.NaN);
        };
    }

    /** The counters of a store start again when a checkpoint of another node replaces it. */
    private double increase(HistorySeries series, Vitals earlier) {
        double increase = counters.getOrDefault(series, Double.NaN) - earlier.counters.getOrDefault(series, Double.NaN);
        return increase < 0 ? Double.NaN : increase;
    }
}
