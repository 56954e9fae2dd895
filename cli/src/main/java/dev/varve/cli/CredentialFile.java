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
import org.jspecify.annotations.Nullable;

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
     * Like {@link #hidden}, but a file in UTF-8 keeps its byte order mark, and all keep their line ends. Nodes of all
     * versions must read the same cluster secret from the same file.
     */
    public static String hiddenVerbatim(String option, Path file) {
        byte[] bytes = bytes(option, file);
        String utf8 = Utf8.decode(bytes);
        String text = checked(option, file, utf8 != null ? utf8 : TextEncoding.decode(bytes));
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
        return checked(option, file, TextEncoding.decode(bytes(option, file))).replace("\r\n", "\n");
    }

    /** UTF-16 without a byte order mark is also valid UTF-8, with a zero byte beside each ASCII character. */
    private static String checked(String option, Path file, @Nullable String text) {
        if (text == null || text.indexOf(0) >= 0) {
            throw new Usage("The file " + file + " of " + option + " is not a text file in UTF-8, or in UTF-16 with a"
                    + " byte order mark. Save it as UTF-8.");
        }
        return text;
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
