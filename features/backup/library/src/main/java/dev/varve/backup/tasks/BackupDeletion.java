package dev.varve.backup.tasks;

import dev.varve.backup.catalog.ClusterCatalog;
import dev.varve.backup.catalog.Moments;
import dev.varve.backup.format.BackupException;
import dev.varve.backup.format.BackupName;
import dev.varve.backup.repository.OpenRepository;
import java.io.IOException;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/** Deletes the description of one backup. The next prune deletes the files and pieces that only this backup needed. */
public final class BackupDeletion {

    private BackupDeletion() {}

    /**
     * Returns the periods that would remain. Writes nothing.
     *
     * @throws BackupException if there is no such backup, or if no other one can be restored
     */
    public static List<Moments> preview(OpenRepository repository, BackupName name) throws IOException {
        if (!repository.backupNames().contains(name)) {
            throw new BackupException(
                    "The repository has no backup " + name + ". 'varve backup list' shows its backups.");
        }
        Set<String> without = new HashSet<>(DamageRecord.readAll(repository));
        DamageRecord.spoiled(repository, without).forEach(spoiled -> without.add(spoiled.object()));
        without.add(name.object());
        List<Moments> periods = ClusterCatalog.read(repository, without).periods();
        if (periods.isEmpty()) {
            throw new BackupException("No other backup can be restored, so " + name
                    + " was not deleted. Run 'varve backup create' first.");
        }
        return periods;
    }

    /** Deletes a backup, and returns the periods that remain. Waits for a prune, which may rely on this backup. */
    public static List<Moments> delete(OpenRepository repository, BackupName name, TaskContext context)
            throws IOException {
        try (RepositoryLock lock = RepositoryLock.forBackup(repository.objects(), context)) {
            List<Moments> periods = preview(repository, name);
            lock.keep();
            repository.objects().delete(name.object());
            DamageRecord.remove(repository.objects(), List.of(name.object()));
            return periods;
        }
    }
}
