package dev.varve.transfer.csv;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.client.Entry;
import dev.varve.client.EntryJson;
import dev.varve.transfer.PartFile;
import dev.varve.transfer.exporter.Sink;
import java.io.IOException;
import java.io.OutputStream;
import java.time.Instant;
import java.util.Base64;
import org.jspecify.annotations.Nullable;

/**
 * A table with the columns {@link CsvLayout#EXPORTED}. A key or value that text cannot hold, or that a spreadsheet
 * would compute, stands in base64 in a column of its own.
 */
public final class CsvSink implements Sink {

    private static final byte[] EMPTY = {};

    private final @Nullable PartFile file;
    private final OutputStream out;
    private boolean hasHeader;

    private CsvSink(@Nullable PartFile file, OutputStream out) {
        this.file = file;
        this.out = out;
    }

    public static CsvSink file(PartFile file) {
        return new CsvSink(file, file);
    }

    public static CsvSink stream(OutputStream out) {
        return new CsvSink(null, out);
    }

    @Override
    public @Nullable String write(Entry entry, @Nullable Instant expires) throws IOException {
        writeHeader();
        boolean isKeyText = isText(entry.key());
        boolean isValueText = isText(entry.value());
        writeCell(isKeyText ? entry.key() : EMPTY);
        out.write(',');
        writeCell(isValueText ? entry.value() : EMPTY);
        out.write(',');
        writeMarked(expires == null ? EMPTY : expires.toString().getBytes(UTF_8));
        out.write(',');
        writeBase64(isKeyText ? EMPTY : entry.key());
        out.write(',');
        writeBase64(isValueText ? EMPTY : entry.value());
        out.write('\n');
        return null;
    }

    /** Writes the header as late as possible. Without rows it stands for an export of no keys, not for a failure. */
    private void writeHeader() throws IOException {
        if (!hasHeader) {
            hasHeader = true;
            out.write((String.join(",", CsvLayout.EXPORTED) + "\n").getBytes(UTF_8));
        }
    }

    /** A zero byte is not text: import and others take such a file for a binary one. */
    private static boolean isText(byte[] bytes) {
        for (byte b : bytes) {
            if (b == 0) {
                return false;
            }
        }
        String text = EntryJson.utf8(bytes);
        return text != null && !Formulas.isIn(text);
    }

    private void writeBase64(byte[] bytes) throws IOException {
        writeMarked(Base64.getEncoder().encode(bytes));
    }

    private void writeMarked(byte[] cell) throws IOException {
        if (cell.length > 0 && cell[0] == '+') {
            out.write(CsvLayout.TEXT_MARK);
        }
        out.write(cell);
    }

    private void writeCell(byte[] cell) throws IOException {
        boolean isPlain = cell.length == 0 || (cell[0] != ' ' && cell[cell.length - 1] != ' ');
        for (int i = 0; i < cell.length && isPlain; i++) {
            isPlain = ",;\t\"\r\n".indexOf(cell[i]) < 0;
        }
        if (isPlain) {
            out.write(cell);
            return;
        }
        out.write('"');
        int from = 0;
        for (int i = 0; i < cell.length; i++) {
            if (cell[i] == '"') { // This one ends a part, and begins the next.
                out.write(cell, from, i + 1 - from);
                from = i;
            }
        }
        out.write(cell, from, cell.length - from);
        out.write('"');
    }

    @Override
    public boolean keepsTtl() {
        return true;
    }

    /** The rest would have another header. */
    @Override
    public boolean keepsParts() {
        return false;
    }

    @Override
    public void finish() throws IOException {
        writeHeader();
        out.flush();
        if (file != null) {
            file.finish();
        }
    }

    @Override
    public void close() throws IOException {
        if (file != null) {
            file.close();
        }
    }
}
