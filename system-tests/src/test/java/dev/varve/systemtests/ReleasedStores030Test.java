package dev.varve.systemtests;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.backup.encryption.EncryptionKey;
import dev.varve.backup.repository.DirectoryRepository;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.backup.restore.Moment;
import dev.varve.backup.restore.Restore;
import dev.varve.backup.restore.RestoreResult;
import dev.varve.storage.io.Environment;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Objects;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * The stores of version 0.3.0, and its encrypted repository. They also have every Redis type in several databases, and
 * consumer groups with pending entries. The embedded store has data at rest.
 */
class ReleasedStores030Test extends ReleasedStoresContract {

    ReleasedStores030Test() {
        super("0.3.0");
    }

    @Test
    @Tag("proof")
    void theRepositoryIsRestoredToItsNewestMoment() throws Exception {
        ReleasedArchive archive = ReleasedArchive.unpack("0.3.0/repository", directory);
        ReleasedServers.checkTwice(restore(archive, archive, Moment.LATEST, "newest"), archive);
    }

    @Test
    @Tag("proof")
    void theRepositoryIsRestoredToAnEarlierMoment() throws Exception {
        ReleasedArchive archive = ReleasedArchive.unpack("0.3.0/repository", directory);
        ReleasedArchive earlier = new ReleasedArchive(directory.resolve("earlier"));
        String[] moment = earlier.list("moment", " ").getFirst();
        restore(archive, earlier, Moment.parse(moment[0]), "by-revision");
        ReleasedServers.checkTwice(restore(archive, earlier, Moment.parse(moment[1]), "by-time"), earlier);
    }

    /** Restores a moment that only the log archive has. Returns the directory whose folder {@code data} has it. */
    private Path restore(ReleasedArchive archive, ReleasedArchive expected, Moment moment, String name)
            throws Exception {
        String[] listed = expected.list("moment", " ").getFirst();
        Environment environment = ReleasedArchive.aDayAfter(Instant.parse(listed[1]));
        OpenRepository repository = OpenRepository.open(
                new DirectoryRepository(environment, archive.directory().resolve("repository")),
                Objects.requireNonNull(
                        EncryptionKey.parse(archive.list("key", " ").getFirst()[0], new Random())));
        Path home = directory.resolve(name);

        RestoreResult result = Restore.run(repository, environment, home.resolve("data"), moment);

        assertThat(repository.isEncrypted()).isTrue();
        assertThat(Moment.parse(result.moment().revisionText())).isEqualTo(Moment.parse(listed[0]));
        assertThat(result.moment().revision())
                .isGreaterThan(result.moment().backup().revision());
        expected.expectIncarnation(result.incarnation());
        return home;
    }
}
