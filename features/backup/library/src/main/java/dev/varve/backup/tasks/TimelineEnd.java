package dev.varve.backup.tasks;

import dev.varve.backup.catalog.Place;
import dev.varve.backup.format.Backup;
import dev.varve.backup.format.BackupName;
import dev.varve.backup.format.EntryMark;
import dev.varve.backup.format.Piece;
import dev.varve.backup.format.PieceName;
import java.time.Instant;

/**
 * The end of a timeline.
 *
 * @param last the last archived entry
 * @param until all writes before this time are archived
 * @param offsetMicros the wall clock less cluster time, as it was then
 * @param group the group of the last piece
 * @param groupPieces the number of pieces in that group; 0 if the timeline has none
 * @param settledRevision later entries have only writes with higher commit revisions
 */
record TimelineEnd(
        BackupName timeline,
        EntryMark last,
        Instant until,
        long offsetMicros,
        long group,
        int groupPieces,
        long settledRevision) {

    static TimelineEnd of(Backup backup) {
        return new TimelineEnd(
                backup.name(),
                backup.checkpoint(),
                backup.time(),
                backup.offsetMicros(),
                0,
                0,
                backup.settledRevision());
    }

    static TimelineEnd after(Piece piece, int groupPieces) {
        PieceName name = piece.name();
        EntryMark last = piece.mark(name.lastIndex());
        return new TimelineEnd(
                name.timeline(),
                last,
                name.until(),
                piece.offsetMicros(),
                name.group(),
                groupPieces,
                name.lastRevision());
    }

    Place place() {
        return new Place(last, until);
    }

    TimelineEnd until(Instant time, long offset) {
        return new TimelineEnd(timeline, last, time, offset, group, groupPieces, settledRevision);
    }
}
