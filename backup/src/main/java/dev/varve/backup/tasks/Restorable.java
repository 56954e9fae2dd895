package dev.varve.backup.tasks;

import dev.varve.backup.catalog.Catalog;
import dev.varve.backup.catalog.Period;
import dev.varve.backup.format.BackupName;
import java.io.IOException;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * The periods that a repository can restore despite its {@linkplain DamageRecord recorded damage}.
 *
 * @param damaged the damaged and missing objects
 * @param spoiled the backups that need one of them
 * @param periods the periods that remain
 */
public record Restorable(Set<String> damaged, List<BackupName> spoiled, List<Period> periods) {

    /** Applies the result of {@link DamageRecord#read} to a catalog. */
    public static Restorable of(Catalog catalog, Set<String> damaged) throws IOException {
        List<BackupName> spoiled = DamageRecord.spoiled(catalog.repository(), damaged);
        Set<String> without = new HashSet<>(damaged);
        spoiled.forEach(name -> without.add(name.object()));
        Catalog usable = without.isEmpty() ? catalog : Catalog.read(catalog.repository(), without);
        return new Restorable(damaged, spoiled, usable.periods());
    }
}
