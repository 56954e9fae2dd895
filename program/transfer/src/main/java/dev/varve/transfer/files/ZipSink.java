package dev.varve.transfer.files;

import dev.varve.transfer.PartFile;
import dev.varve.transfer.exporter.FileSink;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.LocalDateTime;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;
import org.jspecify.annotations.Nullable;

/** A zip file. The entries have no time of their own, so that the same store gives the same bytes. */
public final class ZipSink implements FileSink {

    static final LocalDateTime NO_TIME = LocalDateTime.of(1980, 1, 1, 0, 0);

    /** The comment of a file without entries. Import refuses any other empty zip file. */
    private static final String NO_KEYS = "varve export: no keys";

    /** The length of the last record of a zip file, without its comment. */
    private static final int END_BYTES = 22;

    private final PartFile file;
    private final ZipOutputStream zip;
    private final Folders folders = new Folders();
    private boolean isEmpty = true;
    private boolean hasRefused;

    public ZipSink(PartFile file) {
        this.file = file;
        this.zip = new ZipOutputStream(file, StandardCharsets.UTF_8);
    }

    /** Returns whether a file is the export of no keys. */
    static boolean isWithoutKeys(Path file) throws IOException {
        return Files.size(file) == END_BYTES + NO_KEYS.length()
                && Files.readString(file, StandardCharsets.ISO_8859_1).endsWith(NO_KEYS);
    }

    @Override
    public Path spoolDirectory() {
        return file.directory();
    }

    @Override
    public @Nullable String write(byte[] key, InputStream value) throws IOException {
        String refusal = PathKeys.zipRefusal(key);
        if (refusal == null) {
            refusal = folders.refusal(key);
        }
        if (refusal == null) {
            ZipEntry named = new ZipEntry(new String(key, StandardCharsets.UTF_8));
            named.setTimeLocal(NO_TIME);
            zip.putNextEntry(named);
            value.transferTo(zip);
            zip.closeEntry();
            isEmpty = false;
        }
        hasRefused |= refusal != null;
        return refusal;
    }

    @Override
    public boolean keepsTtl() {
        return false;
    }

    @Override
    public boolean keepsParts() {
        return false;
    }

    @Override
    public void finish() throws IOException {
        if (isEmpty && !hasRefused) {
            zip.setComment(NO_KEYS);
        }
        zip.finish();
        file.finish();
    }

    @Override
    public void close() throws IOException {
        // Not the zip stream: closing it would write a directory, and a part of a zip file would look whole.
        file.close();
    }
}
