package dev.varve.backup;

import dev.varve.backup.progress.Pause;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.backup.repository.DirectoryRepository;
import dev.varve.backup.source.StoreSource;
import dev.varve.backup.tasks.BackupCreation;
import dev.varve.backup.tasks.Destination;
import dev.varve.backup.tasks.TaskContext;
import dev.varve.storage.Store;
import dev.varve.storage.format.FileName;
import dev.varve.storage.io.Environment;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.OptionalLong;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Backs up an embedded store while it is in use.
 *
 * <p>The backups are those of {@code varve backup create}, without a log archive. {@code varve backup list},
 * {@code verify} and {@code prune} manage them, and {@code varve restore} restores them.
 */
public final class Backups {

    private static final Logger logger = LoggerFactory.getLogger(Backups.class);

    private static final ProgressListener NOTES = new ProgressListener() {
        @Override
        public void note(String message) {
            logger.info("{}", message);
        }
    };

    private Backups() {}

    /**
     * A complete and durable backup.
     *
     * @param name its name, for {@code varve restore --to}
     * @param revision the last revision in it
     * @param copiedBytes the size of the files that the repository lacked
     */
    public record Result(String name, long revision, long copiedBytes) {}

    /**
     * Makes a backup of every write that is visible now. Copies only the files that the repository lacks. Writes wait
     * for one short flush, and otherwise go on. An interrupt ends the backup, and the next one continues it.
     *
     * @param directory the repository. The first backup creates it, in a directory that is empty or does not exist
     * @throws IOException if no backup was made; also if the newest backup is of another {@linkplain Store#incarnation
     *     incarnation}
     */
    public static Result create(Store store, Path directory) throws IOException {
        return create(store, directory, OptionalLong.empty());
    }

    /**
     * Like {@link #create(Store, Path)}, but lets the repository turn to another incarnation, as the option
     * {@code --accept} does. That is needed after a restore.
     *
     * @param acceptedIncarnation the incarnation of the store that replaces the one of the newest backup
     */
    public static Result create(Store store, Path directory, long acceptedIncarnation) throws IOException {
        return create(store, directory, OptionalLong.of(acceptedIncarnation));
    }

    private static Result create(Store store, Path directory, OptionalLong accepted) throws IOException {
        Environment environment = store.state().environment();
        BackupCreation.Result made = BackupCreation.create(
                new Destination(new DirectoryRepository(environment, directory.toAbsolutePath()), null, accepted),
                List.of(new StoreSource(store)),
                store.directory().resolve(FileName.HELD), // Opening the store removes what a crash leaves there.
                new TaskContext(environment, Pause.REAL, NOTES));
        return new Result(made.backup().name().toString(), made.backup().revision(), made.copiedBytes());
    }
}
