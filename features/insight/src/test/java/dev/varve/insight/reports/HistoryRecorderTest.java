package dev.varve.insight.reports;

import static java.lang.Double.NaN;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import dev.varve.http.metrics.LogSyncMetrics;
import dev.varve.http.metrics.LoopMetrics;
import dev.varve.http.metrics.OperationKind;
import dev.varve.http.metrics.Protocol;
import dev.varve.http.metrics.Totals;
import dev.varve.protocol.ErrorCode;
import dev.varve.protocol.History;
import dev.varve.protocol.HistorySeries;
import dev.varve.protocol.NodeReports;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/** The history, with a clock and with counters that the test sets. */
class HistoryRecorderTest {

    /** The start of a minute. */
    private static final long START = 1_798_020_000L;

    private final HistoryRecorder recorder = new HistoryRecorder();
    private final List<LoopMetrics> loops = List.of(new LoopMetrics(), new LoopMetrics());
    private final LogSyncMetrics syncs = new LogSyncMetrics();
    private Map<String, Long> silentLags = Map.of();
    private long nanos;
    private double writtenBytes;

    private void answer(int count, OperationKind kind, @Nullable ErrorCode error, long micros) {
        for (int i = 0; i < count; i++) {
            loops.get(i % 2).answered(Protocol.HTTP, kind, error, 1000 * micros, false);
        }
    }

    /** Lets some seconds pass, and records at a time of the wall clock. */
    private void record(long seconds, long time) {
        nanos += TimeUnit.SECONDS.toNanos(seconds);
        recorder.record(
                START + time,
                new Vitals(
                        nanos,
                        Totals.of(loops, syncs),
                        Map.of(HistorySeries.WRITTEN_BYTES, writtenBytes),
                        Map.of(HistorySeries.CONNECTIONS, (double) time),
                        silentLags));
    }

    private double[] recent(HistorySeries series) {
        return recorder.report(false, 0).of(series).values();
    }

    @Test
    void eachIntervalHasItsOwnRatesAndLatencies() {
        answer(1000, OperationKind.READ, null, 9_000_000);
        record(0, 0);
        assertThat(recorder.report(false, 0).times()).isEmpty();
        answer(98, OperationKind.READ, null, 70);
        answer(2, OperationKind.RANGE, null, 150_000);
        answer(10, OperationKind.BATCH_PUT, null, 60_000_000);
        answer(4, OperationKind.OTHER, null, 1);
        syncs.synced(1_500_000, 1, 1);
        record(2, 2);
        record(2, 4);

        assertThat(recorder.report(false, 0).times()).containsExactly(START + 2, START + 4);
        assertThat(recorder.report(false, START + 2).times()).containsExactly(START + 4);
        assertThat(recent(HistorySeries.REQUESTS)).containsExactly(55, 0);
        assertThat(recent(HistorySeries.READS)).containsExactly(49, 0);
        assertThat(recent(HistorySeries.BATCHES)).containsExactly(5, 0);
        assertThat(recent(HistorySeries.OTHER_REQUESTS)).containsExactly(2, 0);
        assertThat(recent(HistorySeries.READ_P50)[0]).isCloseTo(75.5e-6, within(1e-7));
        assertThat(recent(HistorySeries.READ_P99)[0]).isCloseTo(0.15, within(1e-7));
        assertThat(recent(HistorySeries.WRITE_P99)).containsExactly(10, NaN);
        assertThat(recent(HistorySeries.FSYNC_P50)[0]).isCloseTo(0.0015, within(1e-7));
        assertThat(recent(HistorySeries.CONNECTIONS)).containsExactly(2, 4);
        assertThat(recent(HistorySeries.LAG)).containsExactly(NaN, NaN);
    }

    @Test
    void ordinaryAnswersAreNoErrors() {
        record(0, 0);
        answer(2, OperationKind.PUT, ErrorCode.DISK_FULL, 1);
        answer(4, OperationKind.READ, ErrorCode.NOT_ALLOWED, 1);
        answer(8, OperationKind.READ, ErrorCode.KEY_NOT_FOUND, 1);
        answer(16, OperationKind.DELETE, ErrorCode.DELETE_OF_MISSING_KEY, 1);
        answer(32, OperationKind.PUT, ErrorCode.PRECONDITION_FAILED, 1);
        answer(64, OperationKind.OTHER, ErrorCode.NOT_READY, 1);
        record(2, 2);

        assertThat(recent(HistorySeries.ERRORS)).containsExactly(1);
        assertThat(recent(HistorySeries.REFUSALS)).containsExactly(2);
    }

    @Test
    void wrongRequestsAreRefusalsWhateverTheirStatus() {
        record(0, 0);
        answer(2, OperationKind.PUT, ErrorCode.BODY_UNREADABLE, 1);
        answer(4, OperationKind.OTHER, ErrorCode.NOT_IMPLEMENTED, 1);
        answer(8, OperationKind.OTHER, ErrorCode.VERSION_NOT_SUPPORTED, 1);
        record(2, 2);

        assertThat(recent(HistorySeries.ERRORS)).containsExactly(0);
        assertThat(recent(HistorySeries.REFUSALS)).containsExactly(7);
    }

    @Test
    void aBurstAfterAPauseDoesNotLast() {
        record(0, 0);
        record(2, 2);
        answer(60, OperationKind.PUT, ErrorCode.OVERLOADED, 1);
        record(6, 8);
        assertThat(recorder.lastingRate(HistorySeries.ERRORS)).isZero();

        for (int time : List.of(10, 12)) {
            answer(4, OperationKind.PUT, ErrorCode.OVERLOADED, 1);
            record(2, time);
        }
        assertThat(recorder.lastingRate(HistorySeries.ERRORS)).isEqualTo(2);
    }

    @Test
    void aPauseLeavesAGapAndNoPeak() {
        for (int time = 0; time <= 600; time += 2) {
            record(2, time);
        }
        answer(60, OperationKind.PUT, null, 1);
        record(6, 606);

        assertThat(recent(HistorySeries.PUTS)).hasSize(300).endsWith(0, NaN, NaN, 10);
    }

    @Test
    void theClockMayBeSetBack() {
        for (int time : List.of(0, 2, 4, 6, 4)) {
            record(2, time);
        }
        assertThat(recorder.report(false, 0).times()).containsExactly(START + 2, START + 4);
        record(2, -100_000);
        assertThat(recorder.report(false, 0).times()).containsExactly(START - 100_000);
    }

    @Test
    void aReplacedStoreGivesNoNegativeRate() {
        for (int bytes : List.of(0, 100, 10, 30)) {
            writtenBytes = bytes;
            record(2, nanos / 1_000_000_000);
        }
        assertThat(recent(HistorySeries.WRITTEN_BYTES)).containsExactly(50, NaN, 10);
    }

    @Test
    void aSilentMemberHasASeriesOfItsLagUntilItsLastValueIsTooOld() {
        record(0, 0);
        record(2, 2);
        silentLags = Map.of("n3", 70L);
        record(2, 4);
        silentLags = Map.of();
        record(2, 6);
        assertThat(recorder.report(false, 0).series())
                .contains(new History.Series("lag:n3", "count", new double[] {NaN, 70, NaN}));

        for (int time = 8; time <= 604; time += 2) {
            record(2, time);
        }
        assertThat(recorder.report(false, 0).series()).hasSameSizeAs(HistorySeries.values());
    }

    @Test
    void aDayHasAValueForEachMinuteAndFitsIntoAReport() {
        for (int time = 0; time <= 25 * 3600; time += 30) {
            answer(time % 60 == 0 ? 6 : 0, OperationKind.PUT, null, 1);
            record(30, time);
        }

        History day = recorder.report(true, 0);

        assertThat(day.stepSeconds()).isEqualTo(60);
        assertThat(day.times()).hasSize(1440).startsWith(START + 3660).endsWith(START + 25 * 3600);
        assertThat(day.of(HistorySeries.PUTS).values()).containsOnly(0.1f);
        HistoryRing longest = new HistoryRing(60, 1440);
        Map<String, Long> many = IntStream.range(0, 100).boxed().collect(Collectors.toMap(n -> "n" + n, _ -> 1L << 40));
        day.times().forEach(time -> longest.add(time, series -> 1e12, many));
        assertThat(History.FORM.toJson(NodeReports.of("n", longest.after(0))))
                .hasSizeLessThan(NodeSurvey.REPORT_BYTES_MAX);
    }
}
