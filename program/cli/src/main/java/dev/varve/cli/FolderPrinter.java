package dev.varve.cli;

import dev.varve.client.CollectionInfo;
import dev.varve.client.EntryJson;
import java.io.IOException;
import java.io.StringWriter;
import java.util.Map;
import tools.jackson.core.JsonGenerator;
import tools.jackson.core.ObjectWriteContext;

/** Prints the folders and keys of one level as they arrive. For one thread; {@link #close} ends the list. */
final class FolderPrinter {

    /** The name is last, so that a row of any length leaves the others aligned. */
    private static final String ROW = "%10s  %s";

    private final Console console;
    private final OutputFormat format;
    private final boolean keysOnly;
    private boolean begun;

    FolderPrinter(Console console, OutputFormat format, boolean keysOnly) {
        this.console = console;
        this.format = format;
        this.keysOnly = keysOnly;
    }

    void print(FolderReader.Child child) throws IOException {
        switch (format) {
            case TABLE -> {
                printTitles();
                console.println(keysOnly ? Printable.of(child.name()) : row(child));
            }
            case JSON -> console.print((begun ? ",\n" : "[") + json(child));
            case RAW -> {
                console.out().write(child.name());
                console.println("");
            }
        }
        begun = true;
    }

    private void printTitles() throws IOException {
        if (!begun && !keysOnly) {
            console.println(ROW.formatted("BYTES", "KEY"));
        }
    }

    private static String row(FolderReader.Child child) {
        Map<String, Object> fields = child.fields();
        String name = Printable.of(child.name());
        if (fields.get("type") instanceof String type && fields.get("size") instanceof Long size) {
            CollectionInfo collection = new CollectionInfo(child.name(), Printable.of(type), size, null);
            name += "  (" + CollectionText.summary(collection) + ")";
        }
        return ROW.formatted(fields.get("bytes") instanceof Long bytes ? bytes : child.folder() ? "folder" : "-", name);
    }

    private String json(FolderReader.Child child) {
        StringWriter text = new StringWriter();
        try (JsonGenerator json = EntryJson.FACTORY.createGenerator(ObjectWriteContext.empty(), text)) {
            json.writeStartObject();
            child.fields().forEach((name, value) -> {
                if (!keysOnly || name.startsWith("key") || name.startsWith("prefix")) {
                    if (value instanceof Long number) {
                        json.writeNumberProperty(name, number);
                    } else {
                        json.writeStringProperty(name, (String) value);
                    }
                }
            });
            json.writeEndObject();
        }
        return Printable.json(text.toString());
    }

    void close() throws IOException {
        switch (format) {
            case TABLE -> printTitles();
            case JSON -> console.println(begun ? "]" : "[]");
            case RAW -> {}
        }
    }
}
