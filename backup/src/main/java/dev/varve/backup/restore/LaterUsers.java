package dev.varve.backup.restore;

import dev.varve.backup.catalog.ArchivedEntry;
import dev.varve.backup.catalog.Catalog;
import dev.varve.backup.catalog.ClusterCatalog;
import dev.varve.backup.catalog.EntryStream;
import dev.varve.backup.catalog.Period;
import dev.varve.backup.catalog.PieceStream;
import dev.varve.backup.catalog.StoredPiece;
import dev.varve.backup.format.DamagedObjectException;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.storage.format.FrameCursor;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.UserRows;
import dev.varve.storage.log.LogEntry;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;

/**
 * The users that the log archive changes after a restored moment. The restore has undone these changes, so a secret
 * that was removed since then works again.
 *
 * @param names the added, changed and removed users, in alphabetical order
 * @param complete false if the archive has gaps or damage after the moment, which may hide further changes
 */
public record LaterUsers(List<String> names, boolean complete) {

    /** Reads the whole archive after the moment. */
    public static LaterUsers find(OpenRepository repository, RestoredMoment moment, ProgressListener progress)
            throws IOException {
        boolean sharded = ClusterCatalog.hasShards(repository);
        Catalog catalog = sharded ? ClusterCatalog.read(repository).root() : Catalog.read(repository);
        List<Period> later = catalog.periods().stream()
                .filter(period -> period.incarnation() == moment.backup().incarnation()
                        && period.lastRevision() > moment.revision()
                        && !period.to().isBefore(moment.time()))
                .toList();
        List<Period> periods = sharded ? withoutRepetitions(later) : later;
        long afterIndex = Math.max(0, moment.index() - 1); // The last entry may have been restored in part.
        long totalBytes = 0;
        for (Period period : periods) {
            PieceStream pieces = catalog.pieces(period, start(period, afterIndex));
            for (StoredPiece piece = pieces.next(); piece != null; piece = pieces.next()) {
                totalBytes += piece.sizeBytes();
            }
        }
        if (totalBytes > 0) {
            progress.begin("Looking for later changes of users", totalBytes, ProgressListener.Unit.BYTES);
        }
        Set<String> names = new TreeSet<>();
        boolean complete = true;
        for (Period period : periods) {
            complete &= period.firstRevision() <= moment.revision();
            try {
                EntryStream entries = catalog.entries(period, start(period, afterIndex), progress);
                for (ArchivedEntry archived = entries.next(); archived != null; archived = entries.next()) {
                    collect(archived.entry(), moment.revision(), names);
                }
            } catch (DamagedObjectException e) {
                progress.note("Warning: " + e.getMessage());
                complete = false;
            }
        }
        return new LaterUsers(List.copyOf(names), complete);
    }

    /** With shards, each backup has a short period of its own, which mostly lies within that of the archive. */
    private static List<Period> withoutRepetitions(List<Period> periods) {
        return periods.stream()
                .filter(period -> periods.stream()
                        .noneMatch(other -> other.firstRevision() < period.firstRevision()
                                && other.lastRevision() >= period.lastRevision()))
                .toList();
    }

    private static long start(Period period, long afterIndex) {
        return period.groups().isEmpty()
                ? period.lastIndex()
                : Math.max(afterIndex, period.groups().getFirst().firstIndex() - 1);
    }

    private static void collect(LogEntry entry, long afterRevision, Set<String> names) throws IOException {
        long revision = entry.firstRevision() - 1;
        FrameCursor frames = FrameCursor.plain(entry.payload());
        while (frames.next()) {
            revision = frames.revisionAfter(revision);
            if (revision > afterRevision && frames.kind() != FrameKind.RANGE_DELETE && UserRows.changedBy(frames)) {
                names.add(new String(frames.key(), 1, frames.keyLength() - 1, StandardCharsets.US_ASCII));
            }
        }
    }
}
