package dev.varve.backup.catalog;

import dev.varve.backup.format.Backup;
import dev.varve.backup.format.BackupName;
import dev.varve.backup.format.DamagedObjectException;
import dev.varve.backup.format.EntryMark;
import dev.varve.backup.progress.Pause;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.backup.repository.OpenRepository;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.function.ToLongFunction;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The backups of a repository and the periods that it can restore, at the time of reading. It takes a few hundred bytes
 * for each backup and for each thousand pieces. Immutable.
 *
 * <p>The catalog trusts the names of files and pieces. Only {@code backup verify} reads them all.
 */
public final class Catalog {

    private final OpenRepository repository;
    private final Lineage lineage;
    private final List<Backup> backups;
    private final List<Backup> unplaced;
    private final List<Period> periods;
    private final List<Period> overlapping;
    private final List<DamagedObjectException> damage;

    private Catalog(
            OpenRepository repository,
            Lineage lineage,
            List<Backup> backups,
            Set<String> without,
            List<DamagedObjectException> damage)
            throws IOException {
        PeriodSearch search = new PeriodSearch(repository, without, damage);
        this.repository = repository;
        this.lineage = lineage;
        this.backups = inOrder(lineage, backups, Backup::incarnation, lineage::place);
        List<Period> found = search.find(backups);
        List<End> ends = new ArrayList<>();
        for (Period period : found) {
            ends.add(new End(period, new Place(lastEntry(repository, period, found.size() > 1), period.to())));
        }
        this.periods = inOrder(lineage, ends, end -> end.period().incarnation(), End::place).stream()
                .map(End::period)
                .toList();
        this.overlapping = search.overlapping().stream()
                .sorted(Comparator.comparingInt((Period period) -> lineage.rank(period.incarnation()))
                        .thenComparingLong(Period::lastRevision))
                .toList();
        this.unplaced = search.unplaced();
        this.damage = damage.stream().map(each -> each.in(repository.shard())).toList();
    }

    private Catalog(Catalog other) {
        this.repository = other.repository;
        this.lineage = other.lineage;
        this.backups = other.backups;
        this.periods = other.overlapping;
        this.overlapping = other.overlapping;
        this.unplaced = other.unplaced;
        this.damage = other.damage;
    }

    /**
     * Returns this catalog with each backup in all periods on which it lies. With shards, each backup begins a short
     * timeline of its own, and must count for the long one of the archiver too.
     */
    Catalog overlapping() {
        return new Catalog(this);
    }

    private record End(Period period, Place place) {}

    private static <T> List<T> inOrder(
            Lineage lineage, List<T> items, ToLongFunction<T> incarnation, Function<T, Place> place) {
        return items.stream()
                .collect(Collectors.groupingBy(
                        item -> lineage.rank(incarnation.applyAsLong(item)), TreeMap::new, Collectors.toList()))
                .values()
                .stream()
                .flatMap(same -> Place.sorted(same, place).stream())
                .toList();
    }

    /** @param exact false if the cluster time of the last backup will do for that of the last entry */
    private static EntryMark lastEntry(OpenRepository repository, Period period, boolean exact) throws IOException {
        EntryMark known = period.backups().getLast().checkpoint();
        if (exact && known.index() < period.lastIndex()) {
            try {
                return repository.piece(period.groups().getLast().last()).mark(period.lastIndex());
            } catch (DamagedObjectException e) {
                // A restore or a verification reports the piece.
            }
        }
        return new EntryMark(period.lastIndex(), known.term(), known.timeMicros());
    }

    /** Reads all descriptions, lists all pieces, and reads a piece for each backup and period. */
    public static Catalog read(OpenRepository repository) throws IOException {
        return read(repository, Set.of());
    }

    /** Reads the catalog that the repository would have without some objects. */
    public static Catalog read(OpenRepository repository, Set<String> without) throws IOException {
        return read(repository, Lineage.read(repository), without);
    }

    /** Reads the catalog of the backups that a listing has shown. */
    public static Catalog read(OpenRepository repository, Lineage lineage, Set<String> without) throws IOException {
        List<DamagedObjectException> damage = new ArrayList<>();
        List<Backup> backups = new ArrayList<>();
        for (BackupName name : lineage.names()) {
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
        return new Catalog(repository, lineage, backups, without, damage);
    }

    public OpenRepository repository() {
        return repository;
    }

    public Lineage lineage() {
        return lineage;
    }

    /** Returns when the last backup was made, also if the clock of its node was wrong; null if there is none. */
    public @Nullable Instant lastBackupTime() {
        return backups.isEmpty() ? null : lineage.lastTime(backups);
    }

    /** The backups that may lie on a timeline, if the piece at their checkpoint were not damaged. */
    public List<Backup> unplaced() {
        return unplaced;
    }

    /** The backups whose descriptions can be read, ordered by {@link Lineage} and then by {@link Place}. */
    public List<Backup> backups() {
        return backups;
    }

    /** The periods, likewise ordered by their end. The last has the latest write. Each backup is in at least one. */
    public List<Period> periods() {
        return periods;
    }

    /** The damaged descriptions and pieces that reading the catalog has met. */
    public List<DamagedObjectException> damage() {
        return damage;
    }

    /** The stored size of the pieces of all periods. */
    public long pieceBytes() {
        return periods.stream()
                .flatMap(period -> period.groups().stream())
                .mapToLong(PieceGroup::sizeBytes)
                .sum();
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
