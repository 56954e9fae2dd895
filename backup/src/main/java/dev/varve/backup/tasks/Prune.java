package dev.varve.backup.tasks;

import dev.varve.backup.catalog.Catalog;
import dev.varve.backup.catalog.Period;
import dev.varve.backup.catalog.PieceGroup;
import dev.varve.backup.catalog.StoredPiece;
import dev.varve.backup.catalog.Timeline;
import dev.varve.backup.format.Backup;
import dev.varve.backup.format.BackupException;
import dev.varve.backup.format.BackupFile;
import dev.varve.backup.format.BackupName;
import dev.varve.backup.format.DamagedObjectException;
import dev.varve.backup.format.PieceName;
import dev.varve.backup.format.Times;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.backup.repository.OpenRepository;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Deletes what no moment of the recent past needs. It deletes descriptions first, so an interrupted prune leaves only
 * objects that nothing names. The next prune deletes them.
 */
public final class Prune {

    /** A temporary file that was not written for so long belongs to a killed command. */
    private static final Duration ABANDONED = Duration.ofHours(1);

    private static final int BATCH = 1_000;

    /**
     * What a prune deletes.
     *
     * @param backups the backups, oldest first
     * @param files the number of files
     * @param pieces the number of pieces
     * @param sizeBytes the stored size of these files and pieces
     * @param kept the backups that stay, oldest first
     */
    public record Result(List<BackupName> backups, long files, long pieces, long sizeBytes, List<Backup> kept) {

        public boolean isEmpty() {
            return backups.isEmpty() && files == 0 && pieces == 0;
        }
    }

    private final OpenRepository repository;
    private final TaskContext context;

    /** Null if the prune only counts. */
    private final @Nullable RepositoryLock lock;

    /** The objects that a verification has found damaged or missing. */
    private final Set<String> damaged;

    private long pieces;
    private long sizeBytes;

    private Prune(OpenRepository repository, TaskContext context, @Nullable RepositoryLock lock) throws IOException {
        this.repository = repository;
        this.context = context;
        this.lock = lock;
        this.damaged = DamageRecord.read(repository.objects());
    }

    /** Returns what {@link #delete} would delete. Writes nothing. */
    public static Result preview(OpenRepository repository, Duration keep, TaskContext context) throws IOException {
        return new Prune(repository, context, null)
                .prune(context.environment().wallClock().instant().minus(keep));
    }

    /**
     * Prunes a repository.
     *
     * @param keep every moment of this time before now stays restorable, if it is now. The newest backup always stays
     */
    public static Result delete(OpenRepository repository, Duration keep, TaskContext context) throws IOException {
        try (RepositoryLock lock = RepositoryLock.forPrune(repository.objects(), context)) {
            // One clock that is far ahead must not delete everything.
            Instant now = Times.earlier(context.environment().wallClock().instant(), lock.acquired());
            Result result = new Prune(repository, context, lock).prune(now.minus(keep));
            repository.objects().removeLeftovers(lock.acquired().minus(ABANDONED));
            return result;
        } finally {
            context.progress().end();
        }
    }

    private Result prune(Instant cutoff) throws IOException {
        if (lock != null) {
            repository.objects().sync(BackupName.FOLDER);
        }
        List<BackupName> names = repository.backupNames();
        Catalog catalog = Catalog.read(repository);
        Map<BackupFile, Long> files = repository.files();
        Set<BackupFile> whole = new HashSet<>(files.keySet());
        Set<BackupFile> marked = damaged.stream()
                .map(BackupFile::parse)
                .filter(Objects::nonNull)
                .collect(Collectors.toCollection(HashSet::new));
        whole.removeAll(marked);
        List<Backup> kept = kept(catalog, cutoff, whole);
        List<BackupName> backups = needless(names, catalog, kept, cutoff);
        for (Backup backup : kept) {
            for (BackupFile file : filesOf(backup)) {
                files.remove(file);
                marked.remove(file);
            }
        }
        sizeBytes = files.values().stream().mapToLong(Long::longValue).sum();
        List<OldPieces> timelines = oldPieces(catalog, kept, cutoff);
        if (lock != null) {
            long total = backups.size()
                    + files.size()
                    + timelines.stream().mapToLong(old -> old.estimate(catalog)).sum();
            context.progress().begin("Deleting", total, ProgressListener.Unit.ITEMS);
        }
        delete(backups.stream().map(BackupName::object).toList());
        delete(files.keySet().stream().map(BackupFile::object).sorted().toList());
        for (OldPieces old : timelines) {
            delete(old);
        }
        if (lock != null) { // A missing file that no backup needs any more has left only its mark.
            DamageRecord.remove(
                    repository.objects(),
                    marked.stream().map(BackupFile::object).toList());
        }
        return new Result(backups, files.size(), pieces, sizeBytes, kept);
    }

    /** Reads the files of a backup again. Prunes do not exclude each other, so another one may have deleted it. */
    private List<BackupFile> filesOf(Backup backup) throws IOException {
        try {
            return repository.description(backup.name()).files();
        } catch (DamagedObjectException e) {
            if (repository.backupNames().contains(backup.name())) {
                throw e;
            }
            throw new BackupException("Another prune is deleting backups, so this one has deleted nothing.", e);
        }
    }

    /** Keeps the backups after the cutoff, and those from which the moments since the cutoff are restored. */
    private List<Backup> kept(Catalog catalog, Instant cutoff, Set<BackupFile> stored) throws IOException {
        Set<Backup> kept = new TreeSet<>(Comparator.comparing(Backup::name));
        keepSince(catalog.backups(), cutoff, stored, kept);
        for (Period period : catalog.periods()) {
            if (!period.to().isBefore(cutoff) || period.equals(catalog.periods().getLast())) {
                keepSince(period.backups(), cutoff, stored, kept);
            }
        }
        return List.copyOf(kept);
    }

    /** Keeps backups from the newest back to one before the cutoff that has all its files, none of them damaged. */
    private void keepSince(List<Backup> backups, Instant cutoff, Set<BackupFile> stored, Set<Backup> kept)
            throws IOException {
        for (Backup backup : backups.stream()
                .sorted(Comparator.comparing(Backup::name).reversed())
                .toList()) {
            kept.add(backup);
            if (!backup.time().isAfter(cutoff) && stored.containsAll(filesOf(backup))) {
                return;
            }
        }
    }

    /** Returns the other backups. A damaged description is one of them only if it is older than all that stay. */
    private static List<BackupName> needless(List<BackupName> names, Catalog catalog, List<Backup> kept, Instant cutoff)
            throws BackupException {
        Set<BackupName> stay = kept.stream().map(Backup::name).collect(Collectors.toSet());
        List<BackupName> needless =
                names.stream().filter(name -> !stay.contains(name)).toList();
        for (DamagedObjectException damage : catalog.damage()) {
            for (BackupName name : needless) {
                if (name.object().equals(damage.object()) && !name.time().isBefore(horizon(kept, cutoff))) {
                    throw new BackupException(damage.getMessage() + " Nothing was deleted, since it is unknown which"
                            + " files that backup needs. Delete the object, or copy it back, and prune again.");
                }
            }
        }
        return needless;
    }

    /** Returns the time before which nothing is needed that no kept backup precedes. */
    private static Instant horizon(List<Backup> kept, Instant cutoff) {
        return kept.isEmpty()
                ? Instant.MIN
                : Times.earlier(cutoff, kept.getFirst().time());
    }

    /**
     * The pieces of a timeline that can be deleted: those that end at or before an index and before a time.
     */
    private record OldPieces(Timeline timeline, long lastIndex, Instant before) {

        boolean includes(PieceName piece) {
            return piece.lastIndex() <= lastIndex && piece.until().isBefore(before);
        }

        /** Estimates their number from whole groups. */
        long estimate(Catalog catalog) {
            return catalog.periods().stream()
                    .filter(period -> timeline.name().equals(period.timeline()))
                    .flatMap(period -> period.groups().stream())
                    .filter(group -> includes(group.last()))
                    .mapToLong(PieceGroup::count)
                    .sum();
        }
    }

    /**
     * A timeline keeps its entries after each kept backup that lies on it. That includes backups that it has not
     * reached yet, since the archiver takes no lock.
     */
    private List<OldPieces> oldPieces(Catalog catalog, List<Backup> kept, Instant cutoff) throws IOException {
        List<OldPieces> old = new ArrayList<>();
        Map<Long, BackupName> successors = new HashMap<>();
        for (Timeline timeline : Timeline.list(repository.objects()).reversed()) {
            BackupName name = timeline.name();
            BackupName successor = successors.put(name.incarnation(), name);
            Set<Backup> joined = catalog.periods().stream()
                    .filter(period -> name.equals(period.timeline()))
                    .flatMap(period -> period.backups().stream())
                    .collect(Collectors.toSet());
            OptionalLong first = kept.stream()
                    .filter(backup -> joined.contains(backup)
                            || (backup.incarnation() == name.incarnation()
                                    && backup.name().compareTo(name) >= 0
                                    && (successor == null || backup.name().compareTo(successor) < 0)))
                    .mapToLong(backup -> backup.checkpoint().index())
                    .min();
            old.add(
                    first.isPresent()
                            ? new OldPieces(timeline, first.getAsLong(), Instant.MAX)
                            : new OldPieces(timeline, Long.MAX_VALUE, horizon(kept, cutoff)));
        }
        return old;
    }

    private void delete(OldPieces old) throws IOException {
        for (long group : old.timeline().groups()) {
            if (group > old.lastIndex()) {
                return;
            }
            List<StoredPiece> needless = old.timeline().pieces(group).stream()
                    .filter(piece -> old.includes(piece.name()))
                    .toList();
            pieces += needless.size();
            sizeBytes += needless.stream().mapToLong(StoredPiece::sizeBytes).sum();
            delete(needless.stream().map(piece -> piece.name().object()).toList());
        }
    }

    private void delete(List<String> objects) throws IOException {
        for (int from = 0; lock != null && from < objects.size(); from += BATCH) {
            List<String> batch = objects.subList(from, Math.min(objects.size(), from + BATCH));
            lock.keep();
            repository.objects().deleteAll(batch);
            DamageRecord.remove(
                    repository.objects(),
                    batch.stream().filter(damaged::contains).toList());
            context.progress().advance(batch.size());
        }
    }
}
