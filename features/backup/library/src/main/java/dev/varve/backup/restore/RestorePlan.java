package dev.varve.backup.restore;

import dev.varve.backup.catalog.Catalog;
import dev.varve.backup.catalog.Moments;
import dev.varve.backup.catalog.Period;
import dev.varve.backup.catalog.PieceStream;
import dev.varve.backup.catalog.StoredPiece;
import dev.varve.backup.catalog.Timeline;
import dev.varve.backup.format.Backup;
import dev.varve.backup.format.BackupException;
import dev.varve.backup.format.BackupFile;
import dev.varve.backup.format.BackupName;
import dev.varve.backup.format.DamagedObjectException;
import dev.varve.backup.format.IdleMark;
import dev.varve.backup.format.PieceName;
import dev.varve.backup.format.Times;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.storage.format.ClusterLevel;
import java.io.IOException;
import java.io.InputStream;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The backup and the archived entries that make up a moment. Finding them reads names and descriptions, but no file of
 * a store.
 *
 * @param period the period that has the moment
 * @param backup the newest backup of the period before the moment
 * @param lastRevision no later write is restored
 * @param lastTime no later entry is restored; null if the revision alone decides
 */
record RestorePlan(
        Catalog catalog,
        Period period,
        Backup backup,
        long lastRevision,
        @Nullable Instant lastTime) implements Plan {

    /** Commands print times in milliseconds. A printed start or end of a period counts as part of it. */
    private static final Duration ROUNDING = Duration.ofNanos(999_999);

    /**
     * Finds a moment.
     *
     * @param progress gets a warning if the result may differ from what the operator expects
     * @throws BackupException if the repository cannot restore it
     */
    static RestorePlan find(OpenRepository repository, Moment moment, ProgressListener progress) throws IOException {
        // Listed first, so that the catalog has these pieces even if a running command adds more.
        List<PieceName> ends = timelineEnds(repository);
        Catalog catalog = Catalog.read(repository);
        if (catalog.periods().isEmpty()) {
            throw catalog.damage().isEmpty()
                    ? new BackupException(
                            "The repository " + repository.objects().location() + " has no backup.")
                    : catalog.damage().getLast();
        }
        Period last = catalog.periods().getLast();
        return switch (moment) {
            case Moment.Latest _ -> latest(catalog, ends, progress);
            case Moment.AtTime(Instant time)
            when isAfterTheEnd(catalog, time) -> {
                RestorePlan plan = latest(catalog, ends, progress);
                requireIdleUntil(repository, last, time);
                yield plan;
            }
            case Moment.AtTime(Instant time) -> {
                Period period = periodWith(catalog.periods(), time);
                yield atTime(catalog, period, time, period.lastRevision());
            }
            case Moment.AtRevision revision -> atRevision(catalog, revision, progress);
            case Moment.OfBackup(BackupName name) -> ofBackup(catalog, name);
        };
    }

    /** Refuses a time after the last period, unless the archiver has recorded that nothing was written until then. */
    static void requireIdleUntil(OpenRepository repository, Moments last, Instant time) throws IOException {
        Instant end = last.to();
        try (InputStream in = repository.read(IdleMark.OBJECT)) {
            IdleMark mark = IdleMark.read(in);
            if (mark.incarnation() == last.incarnation() && mark.revision() <= last.lastRevision()) {
                end = Times.later(end, mark.until());
            }
        } catch (DamagedObjectException e) {
            // A missing or damaged mark proves nothing.
        }
        if (time.isAfter(end.plus(ROUNDING))) {
            throw afterTheEnd("The time " + Times.show(time), last, end);
        }
    }

    private static BackupException afterTheEnd(String moment, Moments last, Instant end) {
        return new BackupException(moment + " is after the end of the repository. Its last moment is "
                + option(last, last.lastRevision(), end) + ". To restore that moment, give --to latest. If the store"
                + " still runs, 'varve backup run' archives its later writes.");
    }

    /** The last period may be dated too early. An earlier time must not restore it then. */
    private static boolean isAfterTheEnd(Catalog catalog, Instant time) {
        Period last = catalog.periods().getLast();
        Instant lastBackup = Objects.requireNonNull(catalog.lastBackupTime());
        return time.isAfter(Times.later(last.to(), lastBackup).plus(ROUNDING))
                && catalog.periods().stream()
                        .noneMatch(period -> period.incarnation() == last.incarnation() && covers(period, time));
    }

    static boolean covers(Moments period, Instant time) {
        return !time.isBefore(period.from().minus(ROUNDING))
                && !time.isAfter(period.to().plus(ROUNDING));
    }

    static List<PieceName> timelineEnds(OpenRepository repository) throws IOException {
        List<PieceName> ends = new ArrayList<>();
        for (Timeline timeline : Timeline.list(repository.objects())) {
            for (long group : timeline.groups().reversed()) {
                List<StoredPiece> pieces = timeline.pieces(group);
                if (!pieces.isEmpty()) {
                    ends.add(pieces.getLast().name());
                    break;
                }
            }
        }
        return ends;
    }

    /** Refuses if damage hides later writes. Otherwise the restore would silently go back further than asked. */
    private static RestorePlan latest(Catalog catalog, List<PieceName> ends, ProgressListener progress)
            throws BackupException {
        Period period = catalog.periods().getLast();
        String remedy =
                " The latest moment that can be restored is " + end(period) + ". With --data, that needs --old-users.";
        for (DamagedObjectException damage : catalog.damage()) {
            BackupName name = BackupName.parse(damage.object().replaceFirst(".*/", ""));
            if (name != null && mayBeLater(catalog, name, period)) {
                throw new BackupException(damage.getMessage() + remedy, damage);
            }
        }
        for (PieceName end : ends) {
            if (mayBeLater(catalog, end, period)) {
                throw new BackupException("The repository has writes up to " + Times.show(end.until())
                        + ", but an object before them is missing or damaged, or the backup before them was never"
                        + " finished. 'varve backup verify' names damaged objects." + remedy);
            }
        }
        catalog.periods().stream()
                .filter(other -> other.incarnation() == period.incarnation())
                .filter(other -> other.lastRevision() > period.lastRevision())
                .max(Comparator.comparingLong(Period::lastRevision))
                .ifPresent(further -> progress.note("Warning: the newest state ends at revision "
                        + period.lastRevision() + ", but an older one has more writes. The newest may be of a node"
                        + " that lagged, or of an old copy. To restore the other one, give " + end(further) + "."));
        catalog.periods().stream()
                .filter(other -> other.incarnation() == period.incarnation())
                .filter(other -> other.lastRevision() < period.lastRevision())
                .filter(other -> other.to().isAfter(period.to()))
                .max(Comparator.comparing(Period::to))
                .ifPresent(later -> progress.note("Warning: the state with the most writes is restored, but another"
                        + " one has a later time. A clock was wrong, a node lagged, or the server was reset to an old"
                        + " copy. To restore the other one, give " + end(later) + "."));
        return new RestorePlan(catalog, period, period.backups().getLast(), period.lastRevision(), Instant.MAX);
    }

    private static boolean mayBeLater(Catalog catalog, BackupName name, Period period) {
        if (name.incarnation() != period.incarnation()) {
            return replaces(catalog, name.incarnation(), period);
        }
        return name.revision() > period.lastRevision()
                || (name.revision() < period.lastRevision()
                        && catalog.lineage().time(name).isAfter(period.to()));
    }

    /** @param end the last piece of a timeline */
    private static boolean mayBeLater(Catalog catalog, PieceName end, Period period) {
        long incarnation = end.timeline().incarnation();
        if (incarnation != period.incarnation()) {
            return replaces(catalog, incarnation, period) && end.until().isAfter(period.to());
        }
        return end.lastIndex() > period.lastIndex()
                && (end.timeline().equals(period.timeline()) || end.until().isAfter(period.to()));
    }

    private static boolean replaces(Catalog catalog, long incarnation, Period period) {
        return catalog.lineage().rank(incarnation) > catalog.lineage().rank(period.incarnation());
    }

    /** Returns the one period that covers a time. */
    static <P extends Moments> P periodWith(List<P> all, Instant time) throws BackupException {
        List<P> periods = all.stream().filter(period -> covers(period, time)).toList();
        if (periods.isEmpty()) {
            throw notCovered(
                    "The time " + Times.show(time),
                    all.getLast(),
                    all.stream().filter(period -> period.to().isBefore(time)).max(Comparator.comparing(Moments::to)),
                    all.stream()
                            .filter(period -> period.from().isAfter(time))
                            .min(Comparator.comparing(Moments::from)));
        }
        if (periods.size() > 1) {
            throw new BackupException("Several timelines cover " + Times.show(time) + ": "
                    + periods.stream().map(RestorePlan::revisions).collect(Collectors.joining(", and "))
                    + ". Give a revision with --to; 'varve backup log' shows them.");
        }
        return periods.getFirst();
    }

    static RestorePlan atTime(Catalog catalog, Period period, Instant time, long lastRevision) throws IOException {
        Backup backup = period.backups().getFirst();
        for (Backup later : period.backups().reversed()) {
            if (!later.time().isAfter(time)
                    && later.revision() <= lastRevision
                    && endsBefore(catalog, period, later, time)) {
                backup = later;
                break;
            }
        }
        return new RestorePlan(catalog, period, backup, lastRevision, time);
    }

    /** A backup has the time of its node, whose clock may be behind the leader's. So this checks by the archive. */
    private static boolean endsBefore(Catalog catalog, Period period, Backup backup, Instant time) throws IOException {
        if (period.groups().isEmpty()) {
            return true;
        }
        long index = Math.min(backup.checkpoint().index(), period.lastIndex() - 1);
        StoredPiece next = catalog.pieces(period, index).next();
        return next == null
                || next.name().until().isBefore(time)
                || backup.checkpoint().timeMicros()
                                + catalog.repository().piece(next.name()).offsetMicros()
                        <= Times.micros(time);
    }

    /** Returns the periods that have a revision; at least one. */
    static <P extends Moments> List<P> periodsWith(List<P> all, Moment.AtRevision moment) throws BackupException {
        long revision = moment.revision();
        List<P> same = all.stream()
                .filter(period -> period.incarnation() == moment.incarnation())
                .toList();
        if (same.isEmpty()) {
            throw new BackupException("The repository has no backup of the incarnation "
                    + BackupName.incarnationText(moment.incarnation()) + ". Its latest moment is "
                    + end(all.getLast()) + ".");
        }
        List<P> periods = same.stream()
                .filter(period -> period.firstRevision() <= revision && revision <= period.lastRevision())
                .toList();
        if (periods.isEmpty()) {
            throw notCovered(
                    "The state after revision " + BackupName.revisionText(moment.incarnation(), revision),
                    all.getLast(),
                    same.stream()
                            .filter(period -> period.lastRevision() < revision)
                            .max(Comparator.comparingLong(Moments::lastRevision)),
                    same.stream()
                            .filter(period -> period.firstRevision() > revision)
                            .min(Comparator.comparingLong(Moments::firstRevision)));
        }
        return periods;
    }

    private static RestorePlan atRevision(Catalog catalog, Moment.AtRevision moment, ProgressListener progress)
            throws BackupException {
        long revision = moment.revision();
        String text = BackupName.revisionText(moment.incarnation(), revision);
        List<Period> periods = periodsWith(catalog.periods(), moment);
        Period period = periods.getLast();
        if (periods.size() > 1) {
            progress.note("Warning: several timelines have the revision " + text + ". The one that ends at "
                    + Times.show(period.to()) + " is restored. To choose another one, give a time with --to.");
        }
        Backup backup = period.backups().stream()
                .filter(each -> each.revision() <= revision)
                .toList()
                .getLast();
        return new RestorePlan(catalog, period, backup, revision, null);
    }

    private static RestorePlan ofBackup(Catalog catalog, BackupName name) throws BackupException {
        for (Period period : catalog.periods()) {
            for (Backup backup : period.backups()) {
                if (backup.name().equals(name)) {
                    return new RestorePlan(catalog, period, backup, backup.revision(), null);
                }
            }
        }
        for (DamagedObjectException damage : catalog.damage()) {
            if (damage.object().equals(name.object())) {
                throw damage;
            }
        }
        throw new BackupException("The repository has no backup " + name + ". 'varve backup list' shows its backups.");
    }

    private static BackupException notCovered(
            String moment, Moments last, Optional<? extends Moments> before, Optional<? extends Moments> after) {
        if (after.isEmpty() && before.filter(last::equals).isPresent()) {
            return afterTheEnd(moment, last, last.to());
        }
        String where = before.isEmpty()
                ? " is before the first backup."
                : after.isEmpty() ? " is after the end of the repository." : " is in a gap of the repository.";
        List<String> nearest = Stream.concat(
                        before.stream().map(RestorePlan::end), after.stream().map(RestorePlan::start))
                .toList();
        return new BackupException(moment + where
                + (nearest.size() == 1 ? " The nearest possible moment is " : " The nearest possible moments are ")
                + String.join(" and ", nearest) + ".");
    }

    private static String start(Moments period) {
        return option(period, period.firstRevision(), period.from());
    }

    static String end(Moments period) {
        return option(period, period.lastRevision(), period.to());
    }

    private static String option(Moments period, long revision, Instant time) {
        return "--to " + BackupName.revisionText(period.incarnation(), revision) + " (" + Times.show(time) + ")";
    }

    private static String revisions(Moments period) {
        return BackupName.revisionText(period.incarnation(), period.firstRevision()) + " to "
                + BackupName.revisionText(period.incarnation(), period.lastRevision());
    }

    /** Returns the plan that reaches the same state from the newest older backup that needs only these files. */
    Optional<RestorePlan> fromOlderBackup(Set<BackupFile> usable) throws IOException {
        List<Backup> backups = period.backups();
        for (Backup older : backups.subList(0, backups.indexOf(backup)).reversed()) {
            if (usable.containsAll(
                    catalog.repository().description(older.name()).files())) {
                return Optional.of(new RestorePlan(catalog, period, older, lastRevision, lastTime));
            }
        }
        return Optional.empty();
    }

    /**
     * The pieces that a restore reads.
     *
     * @param lastIndex the last entry in them; that of the backup if there are none
     * @param sizeBytes their stored size
     */
    record Pieces(long lastIndex, long sizeBytes) {}

    /**
     * Lists the pieces between the backup and the moment.
     *
     * @throws DamagedObjectException if one is missing, or known to be damaged
     * @throws BackupException if one needs a newer version
     */
    Pieces pieces() throws IOException {
        long index = backup.checkpoint().index();
        long revision = backup.revision();
        long sizeBytes = 0;
        PieceStream pieces = catalog.pieces(period, index);
        boolean complete = lastTime == null && backup.settledRevision() >= lastRevision;
        while (!complete) {
            StoredPiece piece = pieces.next();
            if (piece == null) {
                break;
            }
            PieceName name = piece.name();
            for (DamagedObjectException damage : catalog.damage()) {
                if (damage.object().equals(name.object())) {
                    throw damage;
                }
            }
            if (name.level() > ClusterLevel.HIGHEST) {
                throw new BackupException("The archived log needs a newer Varve: its cluster has level " + name.level()
                        + ", this program reads up to level " + ClusterLevel.HIGHEST + ". The latest moment that it can"
                        + " restore is --to " + BackupName.revisionText(period.incarnation(), revision)
                        + ". With --data, that needs --old-users.");
            }
            index = name.lastIndex();
            revision = name.lastRevision();
            sizeBytes += piece.sizeBytes();
            complete = lastTime == null
                    ? name.lastRevision() >= lastRevision
                    : name.until().isAfter(lastTime);
        }
        return new Pieces(index, sizeBytes);
    }
}
