package dev.varve.cli.doctor;

import dev.varve.cli.Console;
import dev.varve.cli.ExitCode;
import dev.varve.cli.OutputFormat;
import dev.varve.cli.Printable;
import dev.varve.protocol.Finding;
import dev.varve.protocol.FindingsReport;
import dev.varve.protocol.NodeFacts;
import dev.varve.protocol.NodeReports;
import dev.varve.storage.io.ByteSizes;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.function.LongFunction;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** Formats a report of findings. */
public final class ReportText {

    private static final int WIDTH = 100;
    private static final String INDENT = " ".repeat(9);

    /** A word, or a command in single quotes, which must stay on one line to be copied. */
    private static final Pattern UNBROKEN = Pattern.compile("'[^']*'\\S*|\\S+");

    private ReportText() {}

    /** Prints a report, and returns the exit code. */
    public static int print(Console console, FindingsReport report, OutputFormat format) throws IOException {
        List<String> lines = switch (format) {
            case TABLE -> lines(report);
            case JSON -> List.of(Printable.json(report.toJson().strip()));
            case RAW -> raw(report);
        };
        for (String line : lines) {
            console.println(line);
        }
        return report.needsAction() ? ExitCode.FAILED : ExitCode.OK;
    }

    /** Returns the measurements, the findings, and a verdict. */
    static List<String> lines(FindingsReport report) {
        List<String> lines = new ArrayList<>(table(report.nodes().stream()
                .sorted(Comparator.comparing(NodeFacts::node))
                .toList()));
        report.missing().forEach(missing -> lines.add(missing(missing)));
        for (Finding finding : report.findings()) {
            separate(lines);
            String severity = finding.needsAction()
                    ? finding.severity().name()
                    : finding.severity().text();
            wrap(lines, String.format("%-9s", severity), finding.message() + " [" + finding.id() + "]");
            wrap(lines, INDENT, finding.remedy());
        }
        separate(lines);
        long urgent = report.findings().stream().filter(Finding::needsAction).count();
        lines.add(
                urgent == 0
                        ? "Nothing needs action."
                        : urgent == 1 ? "1 finding needs action." : urgent + " findings need action.");
        return lines;
    }

    /** Returns one line for each finding, with tabs between its fields. */
    static List<String> raw(FindingsReport report) {
        return report.findings().stream()
                .map(finding -> String.join(
                        "\t",
                        finding.severity().text(),
                        text(finding.id()),
                        text(finding.node()),
                        text(finding.message()),
                        text(finding.remedy())))
                .toList();
    }

    private static void separate(List<String> lines) {
        if (!lines.isEmpty()) {
            lines.add("");
        }
    }

    private static String missing(NodeReports.Missing missing) {
        return text(missing.node()) + " gave no measurements"
                + (missing.reason().equals(NodeReports.Missing.OLDER)
                        ? ", because its version is older. Run 'varve doctor --data DIR' on its machine."
                        : ".");
    }

    private static List<String> table(List<NodeFacts> nodes) {
        if (nodes.isEmpty()) {
            return List.of();
        }
        List<List<String>> rows = new ArrayList<>();
        rows.add(List.of("NODE", "FILE SYSTEM", "FREE", "FSYNC", "OPEN FILES", "MEMORY LIMIT", "DIRECTORY"));
        for (NodeFacts facts : nodes) {
            rows.add(List.of(
                    text(facts.node()),
                    text(facts.fileSystem()),
                    share(facts.freeBytes(), facts.totalBytes(), ByteSizes::show),
                    facts.syncMicros() == null
                            ? "no writes"
                            : String.format(Locale.ROOT, "%,.2f ms", facts.syncMicros() / 1e3),
                    share(facts.openFiles(), facts.openFilesMax(), count -> String.format(Locale.ROOT, "%,d", count)),
                    share(facts.memoryBytes(), facts.machineMemoryBytes(), ByteSizes::show),
                    text(facts.directory())));
        }
        List<String> lines = new ArrayList<>();
        for (List<String> row : rows) {
            StringBuilder line = new StringBuilder();
            for (int column = 0; column < row.size(); column++) {
                line.append(row.get(column))
                        .repeat(' ', width(rows, column) + 2 - row.get(column).length());
            }
            lines.add(line.toString().stripTrailing());
        }
        return lines;
    }

    private static int width(List<List<String>> rows, int column) {
        return rows.stream().mapToInt(row -> row.get(column).length()).max().orElseThrow();
    }

    private static String share(@Nullable Long part, @Nullable Long whole, LongFunction<String> format) {
        return part == null ? "-" : format.apply(part) + (whole == null ? "" : " of " + format.apply(whole));
    }

    private static void wrap(List<String> lines, String start, String words) {
        StringBuilder line = new StringBuilder(start);
        for (Matcher word = UNBROKEN.matcher(text(words)); word.find(); ) {
            if (line.length() > INDENT.length() && line.length() + word.group().length() > WIDTH) {
                lines.add(line.toString().stripTrailing());
                line = new StringBuilder(INDENT);
            }
            line.append(word.group()).append(' ');
        }
        lines.add(line.toString().stripTrailing());
    }

    /** Names and paths come from other machines, so control characters are shown and not sent to the terminal. */
    private static String text(@Nullable String text) {
        return text == null ? "-" : Printable.of(text.getBytes(StandardCharsets.UTF_8));
    }
}
