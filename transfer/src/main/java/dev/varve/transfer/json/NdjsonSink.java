package dev.varve.transfer.json;

import dev.varve.client.CollectionPart;
import dev.varve.client.Entry;
import dev.varve.client.EntryJson;
import dev.varve.transfer.PartFile;
import dev.varve.transfer.exporter.Sink;
import java.io.FilterOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.util.Base64;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JsonGenerator;
import tools.jackson.core.ObjectWriteContext;

/** One JSON object a line, each line whole. */
public final class NdjsonSink implements Sink {

    private final @Nullable PartFile file;
    private final JsonGenerator generator;
    /** Stays true when writing fails: nobody knows then how much of what was in buffers came through. */
    private boolean writing;

    private NdjsonSink(@Nullable PartFile file, OutputStream out) {
        this.file = file;
        this.generator = EntryJson.FACTORY.createGenerator(ObjectWriteContext.empty(), new KeptOpen(out));
    }

    public static NdjsonSink file(PartFile file) {
        return new NdjsonSink(file, file);
    }

    public static NdjsonSink stream(OutputStream out) {
        return new NdjsonSink(null, out);
    }

    /** The generator must not close the stream before the file has its name. */
    private static final class KeptOpen extends FilterOutputStream {
        KeptOpen(OutputStream out) {
            super(out);
        }

        @Override
        public void write(byte[] bytes, int offset, int length) throws IOException {
            out.write(bytes, offset, length);
        }

        @Override
        public void close() throws IOException {
            flush();
        }
    }

    @Override
    public @Nullable String write(Entry entry) {
        writing = true;
        if (isShorterInBase64(entry.value())) {
            writeBase64(entry);
        } else {
            EntryJson.write(generator, entry);
        }
        generator.writeRaw('\n');
        writing = false;
        return null;
    }

    @Override
    public boolean keepsCollections() {
        return true;
    }

    @Override
    public void write(CollectionPart part) {
        writing = true;
        EntryJson.writeListed(generator, part);
        generator.writeRaw('\n');
        writing = false;
    }

    /** Whether JSON would need more characters for the text, as each control character takes six. */
    private static boolean isShorterInBase64(byte[] value) {
        long escapes = 0;
        for (byte b : value) {
            if (b >= 0 && b < ' ') {
                escapes += b == '\n' || b == '\r' || b == '\t' || b == '\b' || b == '\f' ? 1 : 5;
            } else if (b == '"' || b == '\\') {
                escapes++;
            }
        }
        return value.length + escapes > (value.length + 2L) / 3 * 4 + "64".length();
    }

    private void writeBase64(Entry entry) {
        String keyText = EntryJson.utf8(entry.key());
        generator.writeStartObject();
        generator.writeStringProperty(
                keyText == null ? "key64" : "key",
                keyText == null ? Base64.getEncoder().encodeToString(entry.key()) : keyText);
        generator.writeBinaryProperty("value64", entry.value());
        EntryJson.writeTtl(generator, entry.ttl());
        generator.writeEndObject();
    }

    @Override
    public boolean keepsTtl() {
        return true;
    }

    @Override
    public boolean keepsParts() {
        if (file != null || writing) {
            return false;
        }
        generator.flush();
        return true;
    }

    @Override
    public void finish() throws IOException {
        writing = true;
        generator.flush();
        if (file != null) {
            file.finish();
        }
    }

    @Override
    public void close() throws IOException {
        generator.close();
        if (file != null) {
            file.close();
        }
    }
}
