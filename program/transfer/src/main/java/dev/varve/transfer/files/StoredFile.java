package dev.varve.transfer.files;

import dev.varve.transfer.TransferException;
import dev.varve.transfer.text.Unpacked;
import dev.varve.transfer.text.Unpacked.Opener;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;

/**
 * A file on disk or in an archive, which can be read several times.
 *
 * @param path for messages. That of a file in an archive begins with the path of the archive
 * @param sizeBytes as the file is stored, so perhaps compressed
 * @param head the first bytes of the decompressed content. Empty if they were not read, or cannot be read
 */
public record StoredFile(String path, long sizeBytes, FileTime modified, byte[] head, Opener opener) {

    /** The header of a tar file has this size. */
    public static final int HEAD_BYTES = 512;

    public StoredFile {
        path = path.replaceAll("\\p{Cc}", "?");
    }

    /** Reads the head of a file on disk. */
    public static StoredFile of(Path file) throws IOException {
        Opener opener = () -> Files.newInputStream(file);
        return new StoredFile(file.toString(), Files.size(file), Files.getLastModifiedTime(file), head(opener), opener);
    }

    /** Ignores a failure, since the next reader of the file meets it again. */
    static byte[] head(Opener opener) {
        try (InputStream content = Unpacked.open("", opener, _ -> {})) {
            return content.readNBytes(HEAD_BYTES);
        } catch (IOException | TransferException e) {
            return new byte[0];
        }
    }

    /** The path up to its last slash, inclusive. */
    public String folder() {
        return path.substring(0, path.lastIndexOf('/') + 1);
    }

    /** The last part of the path. */
    public String name() {
        return path.substring(path.lastIndexOf('/') + 1);
    }

    @Override
    public String toString() {
        return path;
    }
}
