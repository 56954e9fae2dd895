package dev.varve.backup.tasks;

import dev.varve.backup.catalog.ClusterCatalog;
import dev.varve.backup.catalog.Moments;
import dev.varve.backup.format.BackupName;
import dev.varve.backup.repository.OpenRepository;
import java.io.IOException;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;

/**
 * The periods that a repository can restore despite its {@linkplain DamageRecord recorded damage}.
 *
 * @param damaged the whole names of the damaged and missing objects
 * @param spoiled the backups that need one of them
 * @param periods the periods that remain
 */
public record Restorable(Set<String> damaged, List<BackupName> spoiled, List<Moments> periods) {

    /** Applies the result of {@link DamageRecord#readAll} to a catalog. */
    public static Restorable of(ClusterCatalog catalog, Set<String> damaged) throws IOException {
        OpenRepository repository = catalog.root().repository();
        Set<BackupName> spoiled = new TreeSet<>(DamageRecord.spoiled(repository, damaged));
        Set<String> without = new HashSet<>(damaged);
        spoiled.forEach(name -> without.add(name.object()));
        ClusterCatalog usable = without.isEmpty() ? catalog : ClusterCatalog.read(repository, without);
        spoiled.addAll(usable.incomplete().keySet());
        return new Restorable(damaged, List.copyOf(spoiled), usable.periods());
    }
}
