package dev.varve.backup;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.backup.repository.DirectoryRepository;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.backup.restore.Moment;
import dev.varve.backup.restore.Restore;
import dev.varve.database.Key;
import dev.varve.database.Lock;
import dev.varve.embedded.EmbeddedStore;
import dev.varve.storage.CompactedException;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.io.Environment;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class BackupsTest {

    private static final byte[] FIRST = {1};
    private static final byte[] SECOND = {2};

    @Test
    void anEmbeddedStoreIsBackedUpRestoredAndBackedUpAgain(@TempDir Path directory) throws IOException {
        Path repository = directory.resolve("repository");
        Backups.Result first;
        Store store = EmbeddedStore.open(directory.resolve("data"), StoreOptions.defaults());
        try (store) {
            long revision = store.put(FIRST, new byte[100_000]);
            first = Backups.create(store, repository);
            store.put(SECOND, SECOND);
            Backups.Result second = Backups.create(store, repository);

            assertThat(first.revision()).isEqualTo(revision);
            assertThat(first.copiedBytes()).isGreaterThan(100_000);
            assertThat(second.copiedBytes()).isLessThan(10_000);
            assertThat(directory.resolve("data/held")).isEmptyDirectory();
        }
        assertThatThrownBy(() -> Backups.create(store, repository)).hasMessageContaining("the store is closed");
        assertThat(directory.resolve("data/held")).isEmptyDirectory();

        Environment system = Environment.system();
        Path restored = directory.resolve("restored");
        Restore.run(
                OpenRepository.open(new DirectoryRepository(system, repository), null),
                system,
                restored,
                Moment.parse(first.name()));
        try (Store again = EmbeddedStore.open(restored, StoreOptions.defaults())) {
            assertThat(again.get(FIRST)).hasSize(100_000);
            assertThat(again.get(SECOND)).isNull();
            assertThatThrownBy(() -> Backups.create(again, repository)).hasMessageContaining("incarnation");
            assertThat(Backups.create(again, repository, again.incarnation()).revision())
                    .isEqualTo(again.revision());
        }
    }

    /** The restore writes the time because of the deadline, and so takes a revision itself. */
    @Test
    void aReaderThatHasSeenALaterWriteCannotContinueInTheRestoredStore(@TempDir Path directory) throws IOException {
        Path repository = directory.resolve("repository");
        Backups.Result backup;
        long lost;
        try (EmbeddedStore store = EmbeddedStore.open(directory.resolve("data"), StoreOptions.defaults())) {
            store.put(FIRST, FIRST, Duration.ofDays(1));
            backup = Backups.create(store, repository);
            lost = store.put(SECOND, SECOND);
        }
        Environment system = Environment.system();
        Path restored = directory.resolve("restored");
        Restore.run(
                OpenRepository.open(new DirectoryRepository(system, repository), null),
                system,
                restored,
                Moment.parse(backup.name()));

        try (Store again = EmbeddedStore.open(restored, StoreOptions.defaults())) {
            assertThat(again.revision()).isGreaterThanOrEqualTo(lost);
            assertThatThrownBy(() -> again.changes(lost))
                    .isInstanceOf(CompactedException.class)
                    .hasMessageContaining("lost");
        }
    }

    @Test
    void theTokenOfALockRisesAcrossARestore(@TempDir Path directory) throws IOException {
        Path repository = directory.resolve("repository");
        Backups.Result backup;
        long lost;
        try (EmbeddedStore store = EmbeddedStore.open(directory.resolve("data"), StoreOptions.defaults())) {
            nextToken(store);
            backup = Backups.create(store, repository);
            nextToken(store);
            lost = nextToken(store);
        }
        Environment system = Environment.system();
        Path restored = directory.resolve("restored");
        Restore.run(
                OpenRepository.open(new DirectoryRepository(system, repository), null),
                system,
                restored,
                Moment.parse(backup.name()));

        try (EmbeddedStore again = EmbeddedStore.open(restored, StoreOptions.defaults())) {
            assertThat(nextToken(again)).isGreaterThan(lost);
        }
    }

    private static long nextToken(EmbeddedStore store) {
        try (Lock lock = store.database().locks("locks").lock(Key.of("job"), Duration.ofHours(1))) {
            return lock.token();
        }
    }
}
