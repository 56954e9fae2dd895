package dev.varve.cli.backup;

import dev.varve.backup.encryption.EncryptionKey;
import dev.varve.backup.repository.DirectoryRepository;
import dev.varve.backup.repository.ObjectCipher;
import dev.varve.backup.repository.Repository;
import dev.varve.cli.Console;
import dev.varve.cli.CredentialFile;
import dev.varve.cli.Paths;
import dev.varve.cli.Usage;
import dev.varve.cli.bucket.BucketOptions;
import dev.varve.storage.files.SavedCopy;
import dev.varve.storage.io.Environment;
import java.nio.file.Path;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** Names a repository and its key, and opens it. */
public final class RepositoryOptions {

    private static final String KEY_OPTION = "--encryption-key-file";
    private static final String KEY_VARIABLE = "VARVE_ENCRYPTION_KEY_FILE";

    /**
     * A colon before the first slash: another scheme, a mistyped {@code s3://}, or a remote place as scp and rclone
     * name it. None of these must become a local directory.
     */
    private static final Pattern REMOTE = Pattern.compile("(?s)[^/]*:.*");

    @Parameters(
            index = "0",
            paramLabel = "REPOSITORY",
            description = "The directory that has the backups, or s3://BUCKET/PREFIX.")
    private String location = "";

    @Mixin
    private BucketOptions bucket = new BucketOptions();

    @Option(
            names = KEY_OPTION,
            paramLabel = "FILE",
            description = "File with the key of an encrypted repository, as 'varve secret' prints it. The first backup"
                    + " decides whether a repository is encrypted. Default: the environment variable " + KEY_VARIABLE
                    + ".")
    private @Nullable Path keyFile;

    /** Returns the repository, which the caller closes. Reads and writes nothing. */
    public Repository repository(Console console, Environment environment) {
        Repository remote = bucket.open(location, console);
        if (remote != null) {
            return remote;
        }
        if (location.isEmpty() || REMOTE.matcher(location).matches()) {
            throw new Usage("The repository must be a directory or s3://BUCKET/PREFIX. For another store than Amazon"
                    + " S3, add --s3-endpoint URL. Mount a directory of another machine first. For a local directory with"
                    + " a colon in its name, write ./NAME.");
        }
        return new DirectoryRepository(environment, new Paths(console.environment()).convert(location));
    }

    /** Returns the directory if it is a copy that a recovery has saved, and no repository. Otherwise returns null. */
    @Nullable
    Path savedCopy(Console console) {
        if (location.isEmpty() || REMOTE.matcher(location).matches()) {
            return null;
        }
        Path path = new Paths(console.environment())
                .convert(location)
                .toAbsolutePath()
                .normalize();
        return SavedCopy.isNamed(path) ? path : null;
    }

    /** Returns what names the repository in reports to the nodes. */
    RepositoryLabel label(Repository repository, Console console) {
        return new RepositoryLabel(repository, repository instanceof DirectoryRepository ? null : bucket.host(console));
    }

    /** Returns the cipher of the repository's key, or null if no key is given. */
    public @Nullable ObjectCipher cipher(Console console, Environment environment) {
        String named = console.environment().getOrDefault(KEY_VARIABLE, "");
        if (keyFile == null && named.isEmpty()) {
            return null;
        }
        String source = keyFile != null ? KEY_OPTION : KEY_VARIABLE;
        Path file = keyFile != null ? keyFile : new Paths(console.environment()).convert(named);
        EncryptionKey key =
                EncryptionKey.parse(CredentialFile.hidden(source, file).strip(), environment.random());
        if (key == null) {
            throw new Usage("The file " + file + " of " + source + " does not contain a key. It must have only the"
                    + " line that 'varve secret' prints. Passwords are refused, because they can be guessed.");
        }
        return key;
    }
}
