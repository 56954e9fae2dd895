package dev.varve.cli.backup;

import dev.varve.backup.repository.DirectoryRepository;
import dev.varve.backup.repository.ObjectCipher;
import dev.varve.backup.repository.Repository;
import dev.varve.cli.Console;
import dev.varve.cli.Paths;
import dev.varve.cli.Usage;
import dev.varve.storage.io.Environment;
import java.io.IOException;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Parameters;

/** Names a repository and opens it. */
public final class RepositoryOptions {

    @Parameters(index = "0", paramLabel = "REPOSITORY", description = "The directory that has the backups.")
    private String location = "";

    /** Returns the repository, which the caller closes. Reads and writes nothing. */
    public Repository repository(Console console, Environment environment) throws IOException {
        if (location.isEmpty() || location.contains("://")) {
            throw new Usage("The repository must be a directory.");
        }
        return new DirectoryRepository(environment, new Paths(console.environment()).convert(location));
    }

    /** Returns the cipher of the repository's key, or null if no key is given. */
    public @Nullable ObjectCipher cipher(Console console, Environment environment) throws IOException {
        return null;
    }
}
