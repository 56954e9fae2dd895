package dev.varve.transfer.json;

import dev.varve.client.CollectionPart;
import dev.varve.client.Entry;
import dev.varve.client.EntryJson;
import dev.varve.client.Listed;
import dev.varve.protocol.JsonText;
import dev.varve.transfer.Expires;
import dev.varve.transfer.PartFile;
import dev.varve.transfer.exporter.Sink;
import java.io.FilterOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.time.Instant;
import java.util.Base64;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JsonGenerator;
import tools.jackson.core.ObjectWriteContext;

/** One JSON object a line, each line whole. Without any, it writes {@code []}, since import refuses an empty file. */
public final class NdjsonSink implements Sink {

    private final @Nullable PartFile file;
    private final JsonGenerator generator;
    /** Stays true when writing fails: nobody knows then how much of what was in buffers came through. */
    private boolean writing;

    private boolean isEmpty = true;

    /** All parts of a key get the deadline of its first one. */
    private @Nullable Instant partsExpire;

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
    public @Nullable String write(Entry entry, @Nullable Instant expires) {
        writeLine(entry, expires);
        return null;
    }

    @Override
    public boolean keepsCollections() {
        return true;
    }

    @Override
    public void write(CollectionPart part, @Nullable Instant expires) {
        partsExpire = part.part() == 0 ? expires : partsExpire;
        writeLine(part, partsExpire);
    }

    private void writeLine(Listed listed, @Nullable Instant expires) {
        writing = true;
        isEmpty = false;
        generator.writeStartObject();
        if (listed instanceof Entry entry && JsonText.isBinary(entry.value())) {
            writeBase64(entry);
        } else {
            EntryJson.writeContents(generator, listed);
        }
        if (expires != null) {
            generator.writeStringProperty(Expires.NAME, expires.toString());
        }
        generator.writeEndObject();
        generator.writeRaw('\n');
        writing = false;
    }

    private void writeBase64(Entry entry) {
        String keyText = EntryJson.utf8(entry.key());
        generator.writeStringProperty(
                keyText == null ? "key64" : "key",
                keyText == null ? Base64.getEncoder().encodeToString(entry.key()) : keyText);
        generator.writeBinaryProperty("value64", entry.value());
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
        if (isEmpty) {
            generator.writeRaw("[]\n");
        }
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
