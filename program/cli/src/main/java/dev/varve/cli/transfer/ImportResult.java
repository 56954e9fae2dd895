package dev.varve.cli.transfer;

import dev.varve.cli.Console;
import dev.varve.cli.OutputFormat;
import dev.varve.cli.Printable;
import dev.varve.client.EntryJson;
import dev.varve.transfer.importer.Importer;
import java.io.IOException;
import java.io.StringWriter;
import java.util.Base64;
import java.util.List;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JsonGenerator;
import tools.jackson.core.ObjectWriteContext;

/**
 * What an import prints for programs.
 *
 * @param libraries how many libraries of functions were loaded
 * @param keptLibraries the names of those for which Varve keeps other code
 * @param surplus the number of keys that only Varve has; null if they were not counted
 */
record ImportResult(
        Importer.Result keys,
        int libraries,
        List<String> keptLibraries,
        @Nullable Long surplus,
        long deleted) {

    /** The result of a source that is not Redis. */
    ImportResult(Importer.Result keys) {
        this(keys, 0, List.of(), null, 0);
    }

    void print(Console console, OutputFormat format) throws IOException {
        switch (format) {
            case TABLE -> {}
            case RAW ->
                console.println(
                        "%s\t%s\t%s\t%s\t%s".formatted(keys.sent(), keys.refused(), libraries, surplus, deleted));
            case JSON -> console.println(Printable.json(json()));
        }
    }

    private String json() {
        StringWriter text = new StringWriter();
        try (JsonGenerator json = EntryJson.FACTORY.createGenerator(ObjectWriteContext.empty(), text)) {
            json.writeStartObject()
                    .writeNumberProperty("imported", keys.sent())
                    .writeNumberProperty("refused", keys.refused())
                    .writeNumberProperty("libraries", libraries);
            if (surplus == null) {
                json.writeNullProperty("surplus");
            } else {
                json.writeNumberProperty("surplus", surplus);
            }
            json.writeNumberProperty("deleted", deleted);
            if (keys.conflicts().count() > 0 || !keptLibraries.isEmpty()) {
                writeConflicts(json);
            }
            json.writeEndObject();
        }
        return text.toString();
    }

    private void writeConflicts(JsonGenerator json) {
        json.writeObjectPropertyStart("conflicts")
                .writeNumberProperty("count", keys.conflicts().count());
        json.writeArrayPropertyStart("keys");
        for (byte[] key : keys.conflicts().keys()) {
            String name = EntryJson.utf8(key);
            json.writeStartObject()
                    .writeStringProperty(
                            name == null ? "key64" : "key",
                            name == null ? Base64.getEncoder().encodeToString(key) : name)
                    .writeEndObject();
        }
        json.writeEndArray().writeArrayPropertyStart("libraries");
        keptLibraries.forEach(json::writeString);
        json.writeEndArray().writeEndObject();
    }
}
