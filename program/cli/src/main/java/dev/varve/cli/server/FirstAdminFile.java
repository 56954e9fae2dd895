package dev.varve.cli.server;

import dev.varve.cli.CredentialFile;
import dev.varve.cli.Usage;
import dev.varve.http.options.ServerOptions;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Reads the file of the first administrator. */
final class FirstAdminFile {

    private static final Logger logger = LoggerFactory.getLogger(FirstAdminFile.class);

    private FirstAdminFile() {}

    /**
     * Returns the first administrator; null if the file was deleted after the server had created its store. The secret
     * is not needed there any more, and the server must start all the same.
     */
    static ServerOptions.@Nullable FirstAdministrator read(Path file, Path data) {
        if (Files.notExists(file)) {
            if (!hasStore(data)) {
                throw new Usage("The file " + file + " of --first-admin-file does not exist. If the cluster has users"
                        + " already, start without this option.");
            }
            logger.info("The file {} of --first-admin-file does not exist, and is not needed if there are users", file);
            return null;
        }
        String line = CredentialFile.hidden("--first-admin-file", file).strip();
        int colon = line.indexOf(':');
        if (colon < 0 || line.contains("\n")) {
            throw new Usage("The file " + file + " of --first-admin-file must have one line, NAME:SECRET.");
        }
        try {
            return new ServerOptions.FirstAdministrator(line.substring(0, colon), line.substring(colon + 1));
        } catch (IllegalArgumentException e) {
            throw new Usage("The file " + file + " of --first-admin-file: " + e.getMessage() + ".");
        }
    }

    private static boolean hasStore(Path data) {
        try (DirectoryStream<Path> manifests = Files.newDirectoryStream(data, "*.manifest")) {
            return manifests.iterator().hasNext();
        } catch (IOException e) {
            return false; // Such as a directory that does not exist yet.
        }
    }
}
