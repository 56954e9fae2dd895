package dev.varve.bench.check;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.bench.check.Comparison.Pair;
import dev.varve.bench.check.Comparison.Verdict;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class ComparisonTest {

    private static Comparison put(Figure figure, double other, double ours) {
        return new Comparison(Workload.PUT, figure, List.of(new Pair(other, ours)));
    }

    private static List<DeclaredCost> costs(String... declared) {
        return Stream.of(declared).map(DeclaredCost::parse).toList();
    }

    private static Verdict verdict(Comparison comparison, String... declared) {
        return comparison.verdict(costs(declared));
    }

    private static Verdict timed(Pair... pairs) {
        return verdict(new Comparison(Workload.PUT, Figure.TIME, List.of(pairs)));
    }

    @Test
    void aCountMayGrowByATenth() {
        for (Figure count : List.of(Figure.CALLS, Figure.FSYNCS, Figure.WRITTEN, Figure.ALLOCATED)) {
            assertThat(verdict(put(count, 1000, 500))).isEqualTo(Verdict.PASSED);
            assertThat(verdict(put(count, 1000, 1099))).isEqualTo(Verdict.PASSED);
            assertThat(verdict(put(count, 1000, 1101))).isEqualTo(Verdict.FAILED);
        }
    }

    private static Verdict grown(Workload workload, Figure figure, double ratio) {
        return verdict(new Comparison(workload, figure, List.of(new Pair(100, 100 * ratio))));
    }

    @Test
    void aCountThatDependsOnTimingMayGrowByHalf() {
        for (Figure count : List.of(Figure.ALL_CALLS, Figure.POLLS, Figure.WAKE_UPS)) {
            assertThat(grown(Workload.LONE_SET, count, 1.49)).isEqualTo(Verdict.PASSED);
            assertThat(grown(Workload.LONE_SET, count, 1.51)).isEqualTo(Verdict.FAILED);
        }
        for (Figure count : List.of(Figure.MESSAGES, Figure.FSYNCS)) {
            assertThat(grown(Workload.LONE_SET, count, 1.11)).isEqualTo(Verdict.FAILED);
            assertThat(grown(Workload.MANY_SETS, count, 1.49)).isEqualTo(Verdict.PASSED);
            assertThat(grown(Workload.IDLE_SHARDS, count, 1.49)).isEqualTo(Verdict.PASSED);
            assertThat(grown(Workload.SHARDED_SETS, count, 1.51)).isEqualTo(Verdict.FAILED);
        }
    }

    @Test
    void aRowSaysThatABuildRanWithoutItsLease() {
        String remark = ClusterCounting.remark(
                new ClusterCounting.Counts(Map.of(), true), new ClusterCounting.Counts(Map.of(), false));
        Comparison row = new Comparison(Workload.LEASE_GET, Figure.MESSAGES, List.of(new Pair(4, 0)), remark);

        CheckReport report = new CheckReport(Map.of(), List.of(row), List.of());
        assertThat(report.markdown()).anyMatch(line -> line.contains("passed (no lease in the other build)"));
        assertThat(report.json()).contains("\"remark\":\"no lease in the other build\"");
    }

    @Test
    void aNewCostFailsUnlessItIsTiny() {
        assertThat(verdict(put(Figure.FSYNCS, 0, 0))).isEqualTo(Verdict.PASSED);
        assertThat(verdict(put(Figure.FSYNCS, 0, 0.04))).isEqualTo(Verdict.PASSED);
        assertThat(verdict(put(Figure.FSYNCS, 0, 1))).isEqualTo(Verdict.FAILED);
    }

    @Test
    void aMissingMeasurementFails() {
        assertThat(verdict(put(Figure.CALLS, 4, Double.NaN), "all:calls=any")).isEqualTo(Verdict.FAILED);
    }

    @Test
    void timeIsJudgedByTheMedianOfTheRatiosWithinPairs() {
        assertThat(timed(new Pair(10, 12.9), new Pair(10, 30), new Pair(10, 10)))
                .isEqualTo(Verdict.PASSED);
        assertThat(timed(new Pair(10, 13.1), new Pair(10, 14), new Pair(10, 5))).isEqualTo(Verdict.FAILED);
        // The machine became slower in the middle of the second pair.
        assertThat(timed(new Pair(10, 10), new Pair(10, 20), new Pair(20, 20))).isEqualTo(Verdict.PASSED);
    }

    @Test
    void aDeclarationCoversOnlyItsWorkloadFigureAndRatio() {
        Comparison grown = put(Figure.ALLOCATED, 1000, 1200);
        assertThat(verdict(grown, "put:allocated=1.25")).isEqualTo(Verdict.DECLARED);
        assertThat(verdict(grown, "all:allocated=1.25")).isEqualTo(Verdict.DECLARED);
        assertThat(verdict(grown, "put:allocated=1.15", "SET:allocated=2", "put:written=2"))
                .isEqualTo(Verdict.FAILED);
        assertThat(verdict(put(Figure.FSYNCS, 0, 1), "put:fsyncs=any")).isEqualTo(Verdict.DECLARED);
        assertThat(verdict(put(Figure.FSYNCS, 1, 1), "put:fsyncs=any")).isEqualTo(Verdict.PASSED);
    }

    @Test
    void aWrongDeclarationNamesTheRemedy() {
        assertThatThrownBy(() -> costs("put:allocated")).hasMessageContaining("WORKLOAD:FIGURE=RATIO");
        assertThatThrownBy(() -> costs("PUT:calls=2")).hasMessageContaining("put, get, SET");
        assertThatThrownBy(() -> costs("put:bytes=2")).hasMessageContaining("fsyncs, written");
    }

    @Test
    void aReportFailsOnlyForCostsThatAreNotDeclared() {
        List<Comparison> grown = List.of(put(Figure.CALLS, 4, 5), put(Figure.FSYNCS, 0, 1));

        CheckReport failed = new CheckReport(Map.of(), grown, costs("put:calls=1.3"));
        assertThat(failed.passed()).isFalse();
        assertThat(failed.markdown()).contains("Declared costs: put:calls");
        assertThat(failed.markdown().getLast()).startsWith("FAILED: put:fsyncs.");
        assertThat(failed.json())
                .startsWith("{\"passed\":false")
                .contains("\"figure\":\"calls\",\"verdict\":\"declared\",\"ratio\":1.25")
                .contains("\"figure\":\"fsyncs\",\"verdict\":\"failed\",\"ratio\":null");

        CheckReport passed = new CheckReport(Map.of(), grown, costs("put:calls=1.3", "put:fsyncs=any"));
        assertThat(passed.passed()).isTrue();
        assertThat(passed.markdown()).endsWith("Declared costs: put:calls, put:fsyncs", "Passed.");
    }
}
