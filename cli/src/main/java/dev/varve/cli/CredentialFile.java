package dev.varve.cli;

import dev.varve.protocol.TextEncoding;
import dev.varve.protocol.Utf8;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermission;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Set;

/** Reads the files of secrets, keys and certificates. Errors name the option. */
public final class CredentialFile {

    private static final long FILE_BYTES_MAX = 1 << 20;

    private CredentialFile() {}

    /** A file that nobody but its owner and group may read. */
    public static String hidden(String option, Path file) {
        String text = text(option, file);
        checkHidden(option, file);
        return text;
    }

    /**
     * Like {@link #hidden}, but the file is UTF-8, and a byte order mark and line ends stay as they are. Nodes of all
     * versions must read the same cluster secret from the same file.
     */
    public static String hiddenVerbatim(String option, Path file) {
        String text = Utf8.decode(bytes(option, file));
        if (text == null) {
            throw notText(option, file);
        }
        checkHidden(option, file);
        return text;
    }

    private static void checkHidden(String option, Path file) {
        try {
            Set<PosixFilePermission> mode = Files.getPosixFilePermissions(file);
            if (mode.contains(PosixFilePermission.OTHERS_READ) || mode.contains(PosixFilePermission.OTHERS_WRITE)) {
                throw new Usage(
                        "The file " + file + " of " + option + " can be read or written by every user of this machine ("
                                + PosixFilePermissions.toString(mode) + "). Protect it: chmod 600 " + file);
            }
        } catch (UnsupportedOperationException e) {
            // The file system has no such permissions.
        } catch (IOException e) {
            throw new Usage("The file " + file + " of " + option + " cannot be checked: " + ErrorMessage.of(e));
        }
    }

    /** A file of certificates, or of a client's secret, in a {@link TextEncoding}. Its lines end in {@code \n}. */
    public static String text(String option, Path file) {
        String text = TextEncoding.decode(bytes(option, file));
        if (text == null) {
            throw notText(option, file);
        }
        return text.replace("\r\n", "\n");
    }

    private static Usage notText(String option, Path file) {
        return new Usage("The file " + file + " of " + option + " is not a text file.");
    }

    private static byte[] bytes(String option, Path file) {
        try {
            if (Files.size(file) > FILE_BYTES_MAX) {
                throw new Usage("The file " + file + " of " + option + " has " + Files.size(file)
                        + " bytes, but at most " + FILE_BYTES_MAX + " are allowed. Is it the right file?");
            }
            return Files.readAllBytes(file);
        } catch (NoSuchFileException e) {
            throw new Usage("The file " + file + " of " + option + " does not exist.");
        } catch (IOException e) {
            throw new Usage("The file " + file + " of " + option + " cannot be read: " + ErrorMessage.of(e));
        }
    }
}
