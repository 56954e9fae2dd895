package dev.varve.backup.tasks;

import dev.varve.backup.format.BackupException;
import dev.varve.backup.format.BackupName;
import dev.varve.backup.repository.ObjectCipher;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.backup.repository.Repository;
import java.io.IOException;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/**
 * A repository that takes backups. It is made by the first one.
 *
 * @param cipher null for a repository without encryption
 * @param accepted an incarnation to back up although the newest backup has another one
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

    /**
     * Refuses a store that the repository does not follow. Otherwise a test copy, or a cluster that was founded empty
     * by mistake, would become the latest backup and push the real ones out.
     */
    void checkIncarnation(long followed, long found, String address) throws BackupException {
        if (found != followed && !accepted.equals(OptionalLong.of(found))) {
            String text = BackupName.incarnationText(found);
            throw new BackupException("The repository " + repository.location() + " follows the incarnation "
                    + BackupName.incarnationText(followed) + ", but " + address + " has " + text
                    + ". If that store replaces the old one, as after a restore, add --accept " + text
                    + ". Otherwise check the address, or use another repository.");
        }
    }
}
