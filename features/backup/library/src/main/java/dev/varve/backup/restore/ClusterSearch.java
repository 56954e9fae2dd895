package dev.varve.backup.restore;

import dev.varve.backup.catalog.ClusterCatalog;
import dev.varve.backup.catalog.ClusterStart;
import dev.varve.backup.catalog.Lineage;
import dev.varve.backup.catalog.Moments;
import dev.varve.backup.catalog.PieceStream;
import dev.varve.backup.catalog.StoredPiece;
import dev.varve.backup.catalog.Track;
import dev.varve.backup.format.Backup;
import dev.varve.backup.format.BackupException;
import dev.varve.backup.format.BackupName;
import dev.varve.backup.format.PieceName;
import dev.varve.backup.format.Times;
import dev.varve.backup.repository.OpenRepository;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import java.util.function.Predicate;

/** Finds a moment in a repository that has shards. A moment before they were enabled gives one ordinary store. */
final class ClusterSearch {

    private final ClusterCatalog catalog;
    private final ArchiveEnds ends;

    ClusterSearch(OpenRepository repository) throws IOException {
        this.ends = ArchiveEnds.list(repository);
        this.catalog = ClusterCatalog.read(repository);
    }

    Plan find(Moment moment) throws IOException {
        if (catalog.periods().isEmpty()) {
            throw catalog.damage().isEmpty()
                    ? new BackupException("The repository "
                            + catalog.root().repository().objects().location() + " has no complete backup.")
                    : catalog.damage().getLast();
        }
        return switch (moment) {
            case Moment.Latest _ -> latest();
            case Moment.AtTime(Instant time) -> atTime(time);
            case Moment.AtRevision at -> {
                RestorePlan.periodsWith(catalog.periods(), at);
                yield plan(catalog.starts(at.incarnation(), at.revision()), at.revision());
            }
            case Moment.OfBackup(BackupName name) -> ofBackup(name);
        };
    }

    /** Refuses if damage hides later writes. Otherwise the restore would silently go back further than asked. */
    private Plan latest() throws IOException {
        Moments last = catalog.periods().getLast();
        List<ClusterStart> starts = catalog.starts(last.incarnation(), last.lastRevision());
        Lineage lineage = catalog.root().lineage();
        boolean laterBackup = lineage.names().stream()
                .anyMatch(name -> name.incarnation() == last.incarnation()
                        ? name.revision() > last.lastRevision()
                        : lineage.rank(name.incarnation()) > lineage.rank(last.incarnation()));
        // If no archive ends at that revision, the link of a shard is lost.
        boolean hasEnded = starts.stream()
                .flatMap(start -> start.tracks().stream())
                .anyMatch(track -> track.settledRevision() == last.lastRevision()
                        && ends.afterAGap(track).findAny().isEmpty());
        if (laterBackup || !hasEnded) {
            throw new BackupException("The repository has later writes, but an object that they need is missing or"
                    + " damaged. 'varve backup verify' names damaged objects. The latest moment that can be restored is "
                    + RestorePlan.end(last) + ".");
        }
        return plan(starts, last.lastRevision());
    }

    private Plan atTime(Instant time) throws IOException {
        Moments last = catalog.periods().getLast();
        if (catalog.periods().stream()
                .allMatch(period -> time.isAfter(period.to()) && !RestorePlan.covers(period, time))) {
            Plan plan = latest();
            RestorePlan.requireIdleUntil(catalog.root().repository(), last, time);
            return plan;
        }
        Moments period = RestorePlan.periodWith(catalog.periods(), time);
        List<ClusterStart> starts = catalog.starts().stream()
                .filter(start -> period.backups().contains(start.backup()))
                .toList();
        ClusterStart start = starts.reversed().stream()
                .filter(each -> !each.backup().time().isAfter(time))
                .findFirst()
                .orElse(starts.getFirst());
        long micros =
                Times.micros(time) - offsetMicros(start, piece -> !piece.until().isBefore(time));
        Backup enabled = start.enabled();
        if (start.backup().cut() == null && (enabled == null || micros < enabled.clusterMicros())) {
            Track root = start.tracks().getFirst();
            long lastRevision = enabled == null ? start.lastRevision() : enabled.revision() - 1;
            return RestorePlan.atTime(root.catalog(), root.period(), time, lastRevision);
        }
        long revision = Math.clamp(micros, period.firstRevision(), period.lastRevision());
        return plan(catalog.starts(period.incarnation(), revision), revision);
    }

    /** Returns the wall clock less the cluster time in the root's first piece of a kind, or else in its last one. */
    private static long offsetMicros(ClusterStart start, Predicate<PieceName> isWanted) throws IOException {
        Track root = start.tracks().getFirst();
        PieceStream pieces =
                root.catalog().pieces(root.period(), root.first().checkpoint().index());
        PieceName found = null;
        for (StoredPiece piece; (found == null || !isWanted.test(found)) && (piece = pieces.next()) != null; ) {
            found = piece.name();
        }
        return found == null
                ? start.backup().offsetMicros()
                : root.catalog().repository().piece(found).offsetMicros();
    }

    private Plan ofBackup(BackupName name) throws IOException {
        for (ClusterStart start : catalog.starts()) {
            if (start.backup().name().equals(name)) {
                return plan(List.of(start), start.backup().clusterRevision());
            }
        }
        throw new BackupException(
                catalog.root().lineage().names().contains(name)
                        ? "An object of the backup " + name + " is missing or damaged. 'varve backup verify' names it."
                        : "The repository has no backup " + name + ". 'varve backup list' shows its backups.");
    }

    /** @param starts those that have the revision, newest first */
    private Plan plan(List<ClusterStart> starts, long revision) throws IOException {
        ClusterStart start = starts.getFirst();
        Backup backup = start.backup();
        if (start.at(revision).size() == 1) {
            Track root = start.tracks().getFirst();
            return new RestorePlan(root.catalog(), root.period(), backup, revision, null);
        }
        // Revisions follow the cluster time only from the first entry after the enabling.
        Backup enabled = start.enabled();
        long micros = Math.max(
                revision, (enabled == null ? backup : enabled).checkpoint().timeMicros());
        long offsetMicros = revision == backup.clusterRevision()
                ? backup.offsetMicros()
                : offsetMicros(start, piece -> piece.lastRevision() >= revision);
        return new ClusterPlan(starts, revision, micros, offsetMicros);
    }
}
