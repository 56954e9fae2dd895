package dev.varve.bench.check;

import dev.varve.bench.check.Comparison.Verdict;
import dev.varve.bench.harness.Report;
import dev.varve.client.EntryJson;
import java.io.ByteArrayOutputStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Collectors;
import tools.jackson.core.JsonGenerator;
import tools.jackson.core.ObjectWriteContext;

/**
 * The result of a check, as Markdown and as JSON.
 *
 * @param facts the machine and the builds, in the order of the report
 */
record CheckReport(Map<String, String> facts, List<Comparison> comparisons, List<DeclaredCost> declared) {

    private static final String ROW = "| %-25s | %-18s | %11s | %11s | %6s | %-8s |";

    boolean passed() {
        return having(Verdict.FAILED).isEmpty();
    }

    List<String> markdown() {
        List<String> lines = new ArrayList<>();
        facts.forEach((name, value) -> lines.add("- " + name + ": " + value));
        lines.add("");
        lines.add(ROW.formatted("workload", "for each request", "other build", "this build", "ratio", "verdict"));
        lines.add(ROW.formatted("---", "---", "---:", "---:", "---:", "---"));
        comparisons.forEach(comparison -> lines.add(row(comparison)));
        lines.add("");
        if (!having(Verdict.DECLARED).isEmpty()) {
            lines.add("Declared costs: " + list(Verdict.DECLARED));
        }
        lines.add(
                passed()
                        ? "Passed."
                        : "FAILED: " + list(Verdict.FAILED)
                                + ". Remove these costs, or name them with --declare if the change must have them.");
        return lines;
    }

    private String row(Comparison comparison) {
        Verdict verdict = comparison.verdict(declared);
        String remark = comparison.remark().isEmpty() ? "" : " (" + comparison.remark() + ")";
        return ROW.formatted(
                comparison.workload().title(),
                comparison.figure().title,
                number(comparison.figure(), comparison.other()),
                number(comparison.figure(), comparison.ours()),
                Double.isInfinite(comparison.ratio()) ? "new" : Report.decimal(comparison.ratio()),
                (verdict == Verdict.FAILED ? verdict.name() : id(verdict)) + remark);
    }

    private static String number(Figure figure, double value) {
        return switch (figure) {
            case WRITTEN, ALLOCATED, KEPT -> Report.count(value);
            default -> Report.decimal(value);
        };
    }

    private List<Comparison> having(Verdict verdict) {
        return comparisons.stream()
                .filter(comparison -> comparison.verdict(declared) == verdict)
                .toList();
    }

    private String list(Verdict verdict) {
        return having(verdict).stream()
                .map(comparison -> comparison.workload().id + ":" + comparison.figure().id)
                .collect(Collectors.joining(", "));
    }

    private static String id(Verdict verdict) {
        return verdict.name().toLowerCase(Locale.ROOT);
    }

    String json() {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        try (JsonGenerator json = EntryJson.FACTORY.createGenerator(ObjectWriteContext.empty(), out)) {
            json.writeStartObject();
            json.writeBooleanProperty("passed", passed());
            json.writeObjectPropertyStart("facts");
            facts.forEach(json::writeStringProperty);
            json.writeEndObject();
            json.writeArrayPropertyStart("comparisons");
            comparisons.forEach(comparison -> write(json, comparison));
            json.writeEndArray();
            json.writeEndObject();
        }
        return out.toString(StandardCharsets.UTF_8);
    }

    private void write(JsonGenerator json, Comparison comparison) {
        json.writeStartObject();
        json.writeStringProperty("workload", comparison.workload().id);
        json.writeStringProperty("figure", comparison.figure().id);
        json.writeStringProperty("verdict", id(comparison.verdict(declared)));
        if (!comparison.remark().isEmpty()) {
            json.writeStringProperty("remark", comparison.remark());
        }
        if (Double.isFinite(comparison.ratio())) {
            json.writeNumberProperty("ratio", comparison.ratio());
        } else {
            json.writeNullProperty("ratio");
        }
        json.writeArrayPropertyStart("pairs");
        for (Comparison.Pair pair : comparison.pairs()) {
            json.writeStartObject();
            json.writeNumberProperty("other", pair.other());
            json.writeNumberProperty("this", pair.ours());
            json.writeEndObject();
        }
        json.writeEndArray();
        json.writeEndObject();
    }
}
