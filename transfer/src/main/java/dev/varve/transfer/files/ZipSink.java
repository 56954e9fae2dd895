package dev.varve.transfer.files;

import dev.varve.transfer.PartFile;
import dev.varve.transfer.exporter.FileSink;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.LocalDateTime;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;
import org.jspecify.annotations.Nullable;

/** A zip file. The entries have no time of their own, so that the same store gives the same bytes. */
public final class ZipSink implements FileSink {

    static final LocalDateTime NO_TIME = LocalDateTime.of(1980, 1, 1, 0, 0);

    private final PartFile file;
    private final ZipOutputStream zip;
    private final Folders folders = new Folders();

    public ZipSink(PartFile file) {
        this.file = file;
        this.zip = new ZipOutputStream(file, StandardCharsets.UTF_8);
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
        }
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
        zip.finish();
        file.finish();
    }

    @Override
    public void close() throws IOException {
        // Not the zip stream: closing it would write a directory, and a part of a zip file would look whole.
        file.close();
    }
}
