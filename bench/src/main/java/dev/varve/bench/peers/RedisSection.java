package dev.varve.bench.peers;

import dev.varve.bench.harness.BarChart;
import dev.varve.bench.harness.Report;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Function;
import java.util.stream.Collectors;

/**
 * The results of one part of {@code bench/redis}.
 *
 * @param table a table in Markdown, line by line
 * @param chart the ratios to Valkey, for the chart
 */
record RedisSection(Report report, List<String> table, List<BarChart.Bar> chart) {

    /** Returns the first two lines of a table. */
    static List<String> head(String title, List<String> columns) {
        return new ArrayList<>(List.of(row(title, columns, column -> column), row("---", columns, column -> "---")));
    }

    static String row(String title, List<String> columns, Function<String, String> cell) {
        return columns.stream().map(cell).collect(Collectors.joining(" | ", "| " + title + " | ", " |"));
    }

    /** Returns the table with its targets, line by line. */
    List<String> markdown() {
        List<String> lines = new ArrayList<>(List.of(""));
        lines.addAll(table);
        lines.add("");
        if (report.hasTargets()) {
            lines.addAll(report.targets());
            lines.add("");
        }
        lines.addAll(report.facts());
        return lines;
    }
}
