package dev.varve.bench.peers;

import dev.varve.bench.harness.Latencies;
import dev.varve.bench.harness.Results;
import dev.varve.bench.harness.Series;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.stream.Collectors;

/** A table in Markdown with a column for each contender, whose cells are medians of the rounds. */
final class FigureTable {

    private final List<String> columns;
    private final Results results;
    private final List<String> lines;

    FigureTable(String title, List<String> columns, Results results) {
        this.columns = columns;
        this.results = results;
        this.lines = RedisSection.head(title, columns);
    }

    /**
     * Adds a row with some figures of a workload, each divided by the unit. A dash stands for a missing figure. A row
     * without any figure is left out.
     */
    void row(String title, String workload, String format, double unit, String... figures) {
        if (columns.stream()
                .flatMap(column -> Arrays.stream(figures).map(figure -> new Series(workload, column, figure)))
                .allMatch(series -> Double.isNaN(results.median(series)))) {
            return;
        }
        lines.add(RedisSection.row(
                title,
                columns,
                column -> Arrays.stream(figures)
                        .map(figure -> results.median(new Series(workload, column, figure)) / unit)
                        .map(value -> value.isNaN() ? "-" : String.format(Locale.ROOT, format, value))
                        .collect(Collectors.joining(" / "))));
    }

    void latencies(String title, String workload) {
        row(
                title + ": p50 / p99 / p99.9 / slowest, ms",
                workload,
                "%,.2f",
                1e3,
                Series.P50_MICROS,
                Series.P99_MICROS,
                Series.P999_MICROS,
                Latencies.SLOWEST_MICROS);
    }

    List<String> lines() {
        return lines;
    }
}
