package dev.varve.bench.everything;

import dev.varve.bench.harness.Report;
import dev.varve.client.EntryJson;
import java.io.StringWriter;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import tools.jackson.core.JsonGenerator;
import tools.jackson.core.ObjectWriteContext;

/** Formats the results, with the largest gap first. */
final class GapReport {

    private static final double NANOS_PER_MICRO = 1e3;

    private final Map<String, String> facts;
    private final List<Gap> gaps;

    GapReport(Map<String, String> facts, List<Gap> gaps) {
        this.facts = facts;
        this.gaps = gaps.stream()
                .sorted(Comparator.comparingDouble(Gap::ratio).reversed())
                .toList();
    }

    List<String> markdown() {
        List<String> lines = new ArrayList<>();
        facts.forEach((name, value) -> lines.add("- " + name + ": " + value));
        lines.add("");
        lines.add("|    gap |  Varve, µs | reference |  size | data   | reads | row |");
        lines.add("| -----: | ---------: | --------: | ----: | ------ | ----: | --- |");
        for (Gap gap : gaps) {
            lines.add(String.format(
                    Locale.ROOT,
                    "| %6.1f | %10s | %9s | %5s | %-6s | %5s | `%s` |",
                    gap.ratio(),
                    Report.count(gap.nanos() / NANOS_PER_MICRO),
                    Report.count(gap.referenceNanos() / NANOS_PER_MICRO),
                    gap.size() == 0 ? "" : Report.count(gap.size()),
                    gap.isCold() ? "cold" : "memory",
                    gap.isCold() ? Report.count(gap.deviceReads()) : "",
                    gap.title().replace("|", "\\|")));
        }
        return lines;
    }

    String json() {
        StringWriter out = new StringWriter();
        try (JsonGenerator json = EntryJson.FACTORY.createGenerator(ObjectWriteContext.empty(), out)) {
            json.writeStartObject();
            json.writeObjectPropertyStart("facts");
            facts.forEach(json::writeStringProperty);
            json.writeEndObject();
            json.writeArrayPropertyStart("rows");
            gaps.forEach(gap -> write(json, gap));
            json.writeEndArray();
            json.writeEndObject();
        }
        return out.toString();
    }

    private static void write(JsonGenerator json, Gap gap) {
        json.writeStartObject();
        json.writeStringProperty("row", gap.title());
        json.writeNumberProperty("size", gap.size());
        json.writeBooleanProperty("cold", gap.isCold());
        json.writeNumberProperty("gap", gap.ratio());
        json.writeNumberProperty("micros", gap.nanos() / NANOS_PER_MICRO);
        json.writeNumberProperty("referenceMicros", gap.referenceNanos() / NANOS_PER_MICRO);
        json.writeNumberProperty("replyBytes", gap.replyBytes());
        json.writeNumberProperty("referenceReplyBytes", gap.referenceReplyBytes());
        json.writeNumberProperty("deviceReads", gap.deviceReads());
        json.writeEndObject();
    }
}
