package dev.varve.cli.insight;

import dev.varve.cli.Printable;
import dev.varve.client.EntryJson;
import dev.varve.protocol.HistorySeries;
import dev.varve.protocol.SlowRequests;
import dev.varve.protocol.TopLoad;
import java.io.StringWriter;
import java.math.BigDecimal;
import java.math.RoundingMode;
import tools.jackson.core.JsonGenerator;
import tools.jackson.core.ObjectWriteContext;

/** Writes a snapshot for programs. */
final class TopJson {

    private static final int DECIMALS = 6;

    private TopJson() {}

    static String of(Snapshot snapshot) {
        Health health = Health.of(snapshot);
        StringWriter text = new StringWriter();
        try (JsonGenerator json = EntryJson.FACTORY.createGenerator(ObjectWriteContext.empty(), text)) {
            json.writeStartObject();
            json.writeStringProperty("time", snapshot.time().toString());
            json.writeBooleanProperty("healthy", health.problems().isEmpty());
            json.writeArrayPropertyStart("problems");
            for (Health.Problem problem : health.problems()) {
                json.writeStartObject();
                json.writeStringProperty("message", problem.message());
                json.writeStringProperty("remedy", problem.remedy());
                json.writeEndObject();
            }
            json.writeEndArray();
            json.writeArrayPropertyStart("notes");
            health.notes().forEach(json::writeString);
            json.writeEndArray();
            json.writeArrayPropertyStart("nodes");
            NodeState.of(snapshot).forEach(node -> write(json, node));
            json.writeEndArray();
            json.writeName("top")
                    .writeRawValue(TopLoad.FORM.toJson(snapshot.load()).strip());
            json.writeName("slow")
                    .writeRawValue(SlowRequests.FORM.toJson(snapshot.slow()).strip());
            json.writeEndObject();
        }
        return Printable.json(text.toString());
    }

    /** Writes each series as one number, which is computed as for the screen. */
    private static void write(JsonGenerator json, NodeState node) {
        json.writeStartObject();
        json.writeStringProperty("node", node.name());
        json.writeStringProperty("role", node.role());
        for (HistorySeries series : HistorySeries.values()) {
            double value = node.figure(series);
            json.writeName(series.label());
            if (Double.isFinite(value)) {
                json.writeNumber(BigDecimal.valueOf(value)
                        .setScale(DECIMALS, RoundingMode.HALF_UP)
                        .stripTrailingZeros()
                        .toPlainString());
            } else {
                json.writeNull();
            }
        }
        json.writeEndObject();
    }
}
