package dev.varve.cli.backup;

import dev.varve.backup.catalog.Moments;
import dev.varve.backup.format.Backup;
import dev.varve.backup.format.BackupName;
import dev.varve.backup.format.Times;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Draws the periods that can be restored on one axis of time, with a line for each incarnation. */
final class PeriodChart {

    private static final int COLUMNS = 72;
    private static final String INDENT = " ".repeat(18);

    private final Instant from;
    private final Instant to;

    private PeriodChart(List<Moments> periods) {
        from = periods.stream()
                .map(Moments::from)
                .min(Comparator.naturalOrder())
                .orElseThrow();
        to = periods.stream()
                .flatMap(period -> Stream.concat(
                        Stream.of(period.to()), period.backups().stream().map(Backup::time)))
                .max(Comparator.naturalOrder())
                .orElseThrow();
    }

    /** Returns the lines of the chart; none if the periods have only one moment. */
    static List<String> draw(List<Moments> periods) {
        PeriodChart chart = new PeriodChart(periods);
        if (chart.from.equals(chart.to)) {
            return List.of();
        }
        Map<Long, List<Moments>> incarnations = periods.stream()
                .sorted(Comparator.comparing(Moments::from))
                .collect(Collectors.groupingBy(Moments::incarnation, LinkedHashMap::new, Collectors.toList()));
        List<String> lines = new ArrayList<>();
        incarnations.forEach((id, own) -> lines.add(BackupName.incarnationText(id) + "  " + chart.line(own)));
        String start = Times.show(chart.from);
        String end = Times.show(chart.to);
        lines.add(INDENT + start + " ".repeat(Math.max(1, COLUMNS - start.length() - end.length())) + end);
        lines.add(INDENT + "o a backup   = every moment can be restored   . a gap");
        lines.add("");
        return lines;
    }

    private String line(List<Moments> periods) {
        char[] line = new char[COLUMNS];
        Arrays.fill(line, ' ');
        for (Moments period : periods) {
            Arrays.fill(line, column(period.from()), column(period.to()) + 1, '=');
        }
        periods.forEach(period -> period.backups().forEach(backup -> line[column(backup.time())] = 'o'));
        Instant covered = periods.getFirst().to();
        for (Moments period : periods) {
            if (period.from().isAfter(covered)) {
                drawGap(line, column(covered), column(period.from()));
            }
            covered = Times.later(covered, period.to());
        }
        return new String(line).stripTrailing();
    }

    /** Even the shortest gap takes a column, unless a backup needs it. */
    private static void drawGap(char[] line, int lastBefore, int firstAfter) {
        for (int column = Math.max(0, Math.min(lastBefore + 1, firstAfter - 1)); column < firstAfter; column++) {
            line[column] = line[column] == 'o' ? 'o' : '.';
        }
    }

    private int column(Instant time) {
        double part = (double) (Times.micros(time) - Times.micros(from)) / (Times.micros(to) - Times.micros(from));
        return (int) Math.round(part * (COLUMNS - 1));
    }
}
