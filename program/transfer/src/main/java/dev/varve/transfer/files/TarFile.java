package dev.varve.transfer.files;

import dev.varve.transfer.TransferException;
import dev.varve.transfer.Wording;
import dev.varve.transfer.text.Unpacked;
import java.io.Closeable;
import java.io.EOFException;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import java.util.function.Predicate;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveInputStream;
import org.jspecify.annotations.Nullable;

/**
 * A tar file, which may be compressed. It can only be read from its beginning, so a reader is kept for the next file.
 * Reading all files in their order then takes one pass.
 */
public final class TarFile {

    private final Path archive;

    /** A reader positioned after the last closed file. Null after the final file, and while a file is open. */
    private @Nullable Reader idle;

    private int lastFile;

    TarFile(Path archive) {
        this.archive = archive;
    }

    /** Returns whether these are the first bytes of a tar file. */
    public static boolean begins(byte[] head) {
        return TarArchiveInputStream.matches(head, head.length);
    }

    /** @throws TransferException if the archive is damaged or truncated */
    void list(Predicate<String> needsHead, LongConsumer read, Consumer<StoredFile> files) {
        try (InputStream content = Unpacked.open(archive.toString(), () -> Files.newInputStream(archive), read);
                Reader tar = new Reader(content)) {
            for (TarArchiveEntry entry = tar.next(); entry != null; entry = tar.next()) {
                if (!entry.isDirectory()) {
                    int index = tar.index;
                    String path = archive + "/" + entry.getName().replaceFirst("^\\.?/", "");
                    byte[] head = needsHead.test(path) ? StoredFile.head(() -> tar.file(() -> {})) : new byte[0];
                    files.accept(new StoredFile(
                            path, entry.getRealSize(), entry.getLastModifiedTime(), head, () -> open(index)));
                    lastFile = index;
                }
            }
            content.transferTo(OutputStream.nullOutputStream()); // The checksum of the compression comes last.
        } catch (IOException e) {
            throw new TransferException(
                    "The tar file " + archive + " cannot be read: "
                            + Wording.failure(e).replaceFirst("\\.?$", ".") + " Copy it again, in binary mode.",
                    e);
        }
    }

    private synchronized InputStream open(int index) throws IOException {
        Reader kept = idle;
        idle = null;
        if (kept != null && kept.index >= index) {
            kept.close();
            kept = null;
        }
        Reader tar = kept != null
                ? kept
                : new Reader(Unpacked.open(archive.toString(), () -> Files.newInputStream(archive), _ -> {}));
        while (tar.index < index) {
            if (tar.next() == null) {
                tar.close();
                throw new EOFException();
            }
        }
        return tar.file(() -> keep(tar));
    }

    private synchronized void keep(Reader tar) throws IOException {
        if (tar.index == lastFile || idle != null) {
            tar.close();
        } else {
            idle = tar;
        }
    }

    /** Counts the entries, and demands the mark at the end. The library would take a truncated header for that mark. */
    private static final class Reader extends TarArchiveInputStream {
        private int index = -1;
        private boolean hasEnded;

        Reader(InputStream in) {
            super(in, "UTF-8");
        }

        @Nullable
        TarArchiveEntry next() throws IOException {
            index++;
            return getNextEntry();
        }

        /** Returns the bytes of the current entry. */
        InputStream file(Closeable atClose) {
            return new FilterInputStream(this) {
                private boolean isClosed;

                @Override
                public void close() throws IOException {
                    if (!isClosed) {
                        isClosed = true;
                        atClose.close();
                    }
                }
            };
        }

        @Override
        protected byte @Nullable [] readRecord() throws IOException {
            byte[] record = super.readRecord();
            if (record == null && !hasEnded) {
                throw new EOFException();
            }
            hasEnded = record == null || isEOFRecord(record);
            return record;
        }
    }
}
