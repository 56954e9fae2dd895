package dev.varve.cli;

import dev.varve.client.CollectionInfo;
import dev.varve.client.CollectionPart;
import dev.varve.client.Entry;
import dev.varve.client.EntryJson;
import dev.varve.client.Listed;
import dev.varve.protocol.EntriesJson;
import dev.varve.protocol.ItemsJson;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JsonGenerator;
import tools.jackson.core.ObjectWriteContext;

/**
 * Prints entries one after the other; memory holds at most the rows from which a table takes the width of its columns.
 * For one thread; {@link #close} ends the answer.
 */
abstract class EntryPrinter {

    static EntryPrinter of(Console console, OutputFormat format, boolean keysOnly) {
        return switch (format) {
            case JSON -> new Json(console.out(), keysOnly);
            case TABLE -> new Table(console, keysOnly);
            case RAW -> new Raw(console.out(), keysOnly);
        };
    }

    /**
     * For entries that were asked for by their keys. A single one is an object in JSON, not an array of one.
     *
     * @param format null for the bytes as they are, except that a terminal gets text only
     */
    static EntryPrinter ofKeys(Console console, @Nullable OutputFormat format, boolean several) {
        return switch (format) {
            case null -> new Values(console, several, false);
            case JSON -> several ? of(console, format, false) : new SingleJson(console.out());
            case TABLE -> of(console, format, false);
            case RAW -> new Values(console, several, true);
        };
    }

    /** Prints a string, or a collection without its items. */
    abstract void print(Listed entry) throws IOException;

    /** Prints a collection with its items. */
    abstract void print(ItemPages collection) throws IOException;

    abstract void close() throws IOException;

    /** Returns the value of a string, or what stands in its place for a collection. */
    private static byte[] value(Listed listed) {
        return listed instanceof CollectionInfo collection
                ? ("(" + CollectionText.summary(collection) + ")").getBytes(StandardCharsets.UTF_8)
                : ((Entry) listed).value();
    }

    /** Writes all items as one part, which 'import' takes. */
    private static void writeJson(JsonGenerator generator, ItemPages collection) {
        CollectionPart first = collection.first();
        String key = EntryJson.utf8(first.key());
        generator.writeStartObject();
        generator.writeStringProperty(
                key == null ? EntriesJson.KEY64 : EntriesJson.KEY,
                key == null ? Base64.getEncoder().encodeToString(first.key()) : key);
        generator.writeStringProperty(ItemsJson.TYPE, first.type());
        generator.writeArrayPropertyStart(ItemsJson.ITEMS);
        for (List<List<byte[]>> items = collection.next(); items != null; items = collection.next()) {
            items.forEach(item -> EntryJson.writeItem(generator, item));
        }
        generator.writeEndArray();
        EntryJson.writeTtl(generator, first.ttl());
        generator.writeEndObject();
    }

    /** Writes a line for each item, with tabs between its strings, which stay as they are. */
    private static void writeRaw(OutputStream out, ItemPages collection) throws IOException {
        for (List<List<byte[]>> items = collection.next(); items != null; items = collection.next()) {
            for (List<byte[]> item : items) {
                for (int i = 0; i < item.size(); i++) {
                    out.write(item.get(i));
                    out.write(i + 1 < item.size() ? '\t' : '\n');
                }
            }
        }
    }

    /** Prints the type, and below it a line for each item. */
    private static void printLines(Console console, String heading, ItemPages collection) throws IOException {
        console.println(heading + "(" + collection.first().type() + ")");
        int width = CollectionText.width(collection.first().items());
        for (List<List<byte[]>> items = collection.next(); items != null; items = collection.next()) {
            for (List<byte[]> item : items) {
                console.println(CollectionText.line(item, width));
            }
        }
    }

    /** A stream that outlives the generator which writes to it. */
    private static final class Unclosed extends java.io.FilterOutputStream {
        Unclosed(OutputStream out) {
            super(out);
        }

        @Override
        public void write(byte[] bytes, int offset, int length) throws IOException {
            out.write(bytes, offset, length);
        }

        @Override
        public void close() {
            // The console's stream is not ours.
        }
    }

    /** An array with one entry a line, as the server gives it. */
    private static final class Json extends EntryPrinter {
        private final JsonGenerator generator;
        private final boolean keysOnly;
        private boolean begun;

        Json(OutputStream out, boolean keysOnly) {
            this.generator = EntryJson.FACTORY.createGenerator(ObjectWriteContext.empty(), new Unclosed(out));
            this.keysOnly = keysOnly;
        }

        @Override
        void print(Listed entry) {
            begin();
            if (keysOnly) {
                EntryJson.writeKey(generator, entry.key());
            } else {
                EntryJson.writeListed(generator, entry);
            }
        }

        @Override
        void print(ItemPages collection) {
            begin();
            writeJson(generator, collection);
        }

        private void begin() {
            generator.writeRaw(begun ? ",\n" : "[");
            begun = true;
        }

        @Override
        void close() {
            generator.writeRaw(begun ? "]\n" : "[]\n");
            generator.close();
        }
    }

    private static final class SingleJson extends EntryPrinter {
        private final OutputStream out;

        SingleJson(OutputStream out) {
            this.out = out;
        }

        @Override
        void print(Listed entry) throws IOException {
            print(generator -> EntryJson.writeListed(generator, entry));
        }

        @Override
        void print(ItemPages collection) throws IOException {
            print(generator -> writeJson(generator, collection));
        }

        private void print(Consumer<JsonGenerator> object) throws IOException {
            JsonGenerator generator = EntryJson.FACTORY.createGenerator(ObjectWriteContext.empty(), new Unclosed(out));
            object.accept(generator);
            generator.close(); // Not after a failure: that would close the brackets of an incomplete collection.
            out.write('\n');
        }

        @Override
        void close() {}
    }

    /**
     * Values alone. A line end stands behind each of several, and behind one that a terminal shows, where the next
     * prompt would follow it otherwise. A single value in a file or pipe is as it was stored.
     */
    private static final class Values extends EntryPrinter {
        private final Console console;
        private final boolean several;
        private final boolean raw;

        Values(Console console, boolean several, boolean raw) {
            this.console = console;
            this.several = several;
            this.raw = raw;
        }

        @Override
        void print(ItemPages collection) throws IOException {
            if (raw) {
                writeRaw(console.out(), collection);
            } else {
                printLines(console, "", collection);
            }
        }

        @Override
        void print(Listed entry) throws IOException {
            byte[] value = value(entry);
            if (!raw && console.outTerminal() && !HexDump.isText(value)) {
                HexDump.print(console, value);
                return;
            }
            console.out().write(value);
            boolean endsLine = value.length > 0 && value[value.length - 1] == '\n';
            if (several || (console.outTerminal() && !endsLine)) {
                console.out().write('\n');
            }
        }

        @Override
        void close() {}
    }

    /** Key, tab, value, line end: as they are, whatever they contain. */
    private static final class Raw extends EntryPrinter {
        private final OutputStream out;
        private final boolean keysOnly;

        Raw(OutputStream out, boolean keysOnly) {
            this.out = out;
            this.keysOnly = keysOnly;
        }

        @Override
        void print(ItemPages collection) throws IOException {
            writeRaw(out, collection);
        }

        @Override
        void print(Listed entry) throws IOException {
            out.write(entry.key());
            if (!keysOnly) {
                out.write('\t');
                out.write(value(entry));
            }
            out.write('\n');
        }

        @Override
        void close() {}
    }

    /** Columns: key, size of the value, and as much of the value as fits. */
    private static final class Table extends EntryPrinter {
        private static final int SAMPLE_ROWS = 200;
        private static final int KEY_CHARS_MAX = 60;
        private static final int VALUE_CHARS_MAX = 60;

        private record Row(String key, String size, String value) {}

        private final Console console;
        private final boolean keysOnly;
        private final List<Row> sample = new ArrayList<>();
        private int keyWidth;
        private boolean hasCollections;

        Table(Console console, boolean keysOnly) {
            this.console = console;
            this.keysOnly = keysOnly;
        }

        @Override
        void print(ItemPages collection) throws IOException {
            if (!sample.isEmpty()) {
                printSample();
            }
            hasCollections = true;
            printLines(console, Printable.of(collection.first().key()) + " ", collection);
        }

        @Override
        void print(Listed entry) throws IOException {
            Row row = new Row(
                    Printable.of(entry.key()),
                    entry instanceof Entry string ? Integer.toString(string.value().length) : "-",
                    Printable.of(value(entry), VALUE_CHARS_MAX));
            if (keyWidth > 0) {
                print(row);
            } else {
                sample.add(row);
                if (sample.size() == SAMPLE_ROWS) {
                    printSample();
                }
            }
        }

        private void printSample() throws IOException {
            keyWidth = "KEY".length();
            for (Row row : sample) {
                keyWidth = Math.max(keyWidth, Math.min(row.key().length(), KEY_CHARS_MAX));
            }
            print(new Row("KEY", "BYTES", "VALUE"));
            for (Row row : sample) {
                print(row);
            }
            sample.clear();
        }

        private void print(Row row) throws IOException {
            console.println(
                    keysOnly
                            ? row.key()
                            : ("%-" + keyWidth + "s  %8s  %s")
                                    .formatted(row.key(), row.size(), row.value())
                                    .stripTrailing());
        }

        @Override
        void close() throws IOException {
            if (keyWidth == 0 && !(hasCollections && sample.isEmpty())) {
                printSample();
            }
        }
    }
}
