package dev.varve.backup.catalog;

import dev.varve.backup.format.Backup;
import dev.varve.backup.format.BackupName;
import dev.varve.backup.format.DamagedObjectException;
import dev.varve.backup.progress.Pause;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.backup.repository.OpenRepository;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;

/**
 * The backups of a repository and the periods that it can restore, at the time of reading. It takes a few hundred bytes
 * for each backup and for each thousand pieces. Immutable.
 *
 * <p>The catalog trusts the names of files and pieces. Only {@code backup verify} reads them all.
 */
public final class Catalog {

    private final OpenRepository repository;
    private final List<Backup> backups;
    private final List<Period> periods;
    private final List<DamagedObjectException> damage;

    private Catalog(
            OpenRepository repository,
            List<Backup> backups,
            List<Period> periods,
            List<DamagedObjectException> damage) {
        this.repository = repository;
        this.backups = List.copyOf(backups);
        this.periods = List.copyOf(periods);
        this.damage = List.copyOf(damage);
    }

    /** Reads all descriptions, lists all pieces, and reads one piece for each backup. */
    public static Catalog read(OpenRepository repository) throws IOException {
        return read(repository, Set.of());
    }

    /** Reads the catalog that the repository would have without some objects. */
    public static Catalog read(OpenRepository repository, Set<String> without) throws IOException {
        List<DamagedObjectException> damage = new ArrayList<>();
        List<Backup> backups = new ArrayList<>();
        for (BackupName name : repository.backupNames()) {
            Pause.checkInterrupt();
            try {
                if (!without.contains(name.object())) {
                    backups.add(repository.description(name).backup());
                }
            } catch (DamagedObjectException e) {
                if (!e.isMissing()) { // Otherwise a prune has just deleted it.
                    damage.add(e);
                }
            }
        }
        return new Catalog(repository, backups, PeriodSearch.find(repository, backups, without, damage), damage);
    }

    public OpenRepository repository() {
        return repository;
    }

    /** The backups whose descriptions can be read, oldest first. */
    public List<Backup> backups() {
        return backups;
    }

    /** The periods, ordered by their end. So the last one has the latest write. Each backup is in at least one. */
    public List<Period> periods() {
        return periods;
    }

    /** The damaged descriptions and pieces that reading the catalog has met. */
    public List<DamagedObjectException> damage() {
        return damage;
    }

    /** Lists the pieces of a period that have entries after an index. Reads no piece. */
    public PieceStream pieces(Period period, long afterIndex) {
        return new PieceStream(repository.objects(), period, afterIndex);
    }

    /** Reads the entries of a period after an index, such as that of a backup's checkpoint. */
    public EntryStream entries(Period period, long afterIndex) {
        return entries(period, afterIndex, ProgressListener.NONE);
    }

    /** Like {@link #entries(Period, long)}, and advances the progress by the stored size of each piece. */
    public EntryStream entries(Period period, long afterIndex, ProgressListener progress) {
        return new EntryStream(repository, period, afterIndex, progress);
    }
}
