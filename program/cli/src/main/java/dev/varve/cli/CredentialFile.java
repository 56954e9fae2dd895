package dev.varve.cli;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.transfer.TransferException;
import dev.varve.transfer.text.TextInput;
import java.io.IOException;
import java.io.InputStream;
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
     * Like {@link #hidden}, but the text keeps its byte order mark and its line ends. Nodes of all versions must read
     * the same cluster secret from the same file.
     */
    public static String hiddenVerbatim(String option, Path file) {
        String text = read(option, file, true);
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

    /** A file of certificates, or of a client's secret, as {@link TextInput} reads it. Its lines end in {@code \n}. */
    public static String text(String option, Path file) {
        return read(option, file, false).replace("\r\n", "\n");
    }

    private static String read(String option, Path file, boolean keepsMark) {
        try (InputStream in = Files.newInputStream(file)) {
            if (Files.size(file) > FILE_BYTES_MAX) {
                throw new Usage("The file " + file + " of " + option + " has " + Files.size(file)
                        + " bytes, but at most " + FILE_BYTES_MAX + " are allowed. Is it the right file?");
            }
            return new String(new TextInput("The file " + file + " of " + option, in, keepsMark).readAllBytes(), UTF_8);
        } catch (TransferException e) {
            throw new Usage(String.valueOf(e.getMessage()));
        } catch (NoSuchFileException e) {
            throw new Usage("The file " + file + " of " + option + " does not exist.");
        } catch (IOException e) {
            throw new Usage("The file " + file + " of " + option + " cannot be read: " + ErrorMessage.of(e));
        }
    }
}
