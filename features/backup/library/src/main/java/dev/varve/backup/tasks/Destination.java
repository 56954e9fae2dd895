package dev.varve.backup.tasks;

import dev.varve.backup.catalog.Lineage;
import dev.varve.backup.format.BackupException;
import dev.varve.backup.format.BackupName;
import dev.varve.backup.format.Marker;
import dev.varve.backup.repository.ObjectCipher;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.backup.repository.Repository;
import java.io.IOException;
import java.time.Duration;
import java.util.OptionalLong;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * A repository that takes backups. It is made by the first one.
 *
 * @param cipher null for a repository without encryption
 * @param accepted an incarnation to back up although the repository follows another one
 */
public record Destination(Repository repository, @Nullable ObjectCipher cipher, OptionalLong accepted) {

    /** Checks the repository and its key, and writes nothing. Returns null if the place is empty. */
    @Nullable
    OpenRepository find() throws IOException {
        OpenRepository open = OpenRepository.find(repository, cipher);
        if (open == null) {
            OpenRepository.requireEmpty(repository);
        }
        return open;
    }

    /** Opens the repository, or creates it. Of several commands, one creates it and the others wait for that. */
    OpenRepository findOrCreate(TaskContext context) throws IOException {
        RandomGenerator random = context.environment().random();
        for (int attempt = 1; ; attempt++) {
            OpenRepository open = find();
            if (open != null) {
                return open;
            }
            try (RepositoryLock lock = RepositoryLock.tryForCreation(repository, context)) {
                if (lock != null) {
                    return lock.saw(Marker.OBJECT) ? OpenRepository.open(repository, cipher) : create(lock, context);
                }
            }
            if (attempt == 10) {
                context.progress()
                        .note("Waiting for another command to create the repository. The lock of a killed command is"
                                + " void after ten minutes.");
            }
            // Two commands that have seen each other's lock must not try again together.
            context.pause().sleep(Duration.ofMillis(random.nextInt(200 * Math.min(attempt, 50))));
        }
    }

    private OpenRepository create(RepositoryLock lock, TaskContext context) throws IOException {
        lock.keep();
        OpenRepository created =
                OpenRepository.create(repository, cipher, context.environment().random());
        context.progress()
                .note("Created the repository " + repository.location() + "."
                        + (created.isEncrypted()
                                ? " It is encrypted. Keep a copy of the key elsewhere: a lost key loses all backups."
                                : ""));
        return created;
    }

    /**
     * Refuses a store that the repository does not follow. Otherwise a test copy, or a cluster that was founded empty
     * by mistake, would become the latest backup and push the real ones out. A replaced store cannot be accepted again:
     * its service may still have the option with which it was once accepted.
     */
    void checkIncarnation(Lineage lineage, long found, String address) throws BackupException {
        long followed = lineage.followed().orElse(found);
        if (found != followed && (lineage.isReplaced(found) || !accepted.equals(OptionalLong.of(found)))) {
            String text = BackupName.incarnationText(found);
            throw new BackupException("The repository " + repository.location() + " follows the incarnation "
                    + BackupName.incarnationText(followed) + ", but " + address + " has " + text
                    + (lineage.isReplaced(found)
                            ? ", which was replaced. Stop that store, or back it up to another repository. To return"
                                    + " to it, delete the later backups with 'varve backup delete'."
                            : ". If that store replaces the old one, as after a restore, add --accept " + text
                                    + ". Otherwise check the address, or use another repository."));
        }
    }
}
