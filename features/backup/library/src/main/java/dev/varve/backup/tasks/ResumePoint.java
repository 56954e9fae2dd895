package dev.varve.backup.tasks;

import dev.varve.backup.catalog.Place;
import dev.varve.backup.catalog.StoredPiece;
import dev.varve.backup.catalog.Timeline;
import dev.varve.backup.format.Backup;
import dev.varve.backup.format.BackupName;
import dev.varve.backup.format.DamagedObjectException;
import dev.varve.backup.format.PieceName;
import dev.varve.backup.repository.OpenRepository;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Where a new archiver continues the archive of a group.
 *
 * @param lastPiece the piece that ends there; null if the archive begins at a backup
 */
record ResumePoint(TimelineEnd end, @Nullable PieceName lastPiece) {

    /**
     * Finds the end of the timeline of the backup's incarnation that ends last in history, whatever the time in its
     * name. Returns null if its last piece is damaged.
     *
     * @param lastBegin timelines that begin after this revision are left out
     */
    static @Nullable ResumePoint find(OpenRepository repository, Backup newest, long lastBegin, TaskContext context)
            throws IOException {
        List<TimelineEnd> ends = new ArrayList<>();
        List<PieceName> names = new ArrayList<>();
        for (Timeline timeline : Timeline.list(repository.objects()).reversed()) {
            BackupName name = timeline.name();
            List<StoredPiece> group = name.incarnation() == newest.incarnation() && name.revision() <= lastBegin
                    ? lastGroup(timeline)
                    : List.of();
            if (group.isEmpty()) {
                continue;
            }
            PieceName last = group.stream()
                    .map(StoredPiece::name)
                    .max(Comparator.comparingLong(PieceName::lastIndex))
                    .orElseThrow();
            try {
                ends.add(TimelineEnd.after(repository.piece(last), group.size()));
                names.add(last);
            } catch (DamagedObjectException e) {
                if (ends.isEmpty()) {
                    context.progress().note(e.getMessage() + " The archive continues at a new backup.");
                    return null;
                }
            }
        }
        if (ends.isEmpty()) {
            return new ResumePoint(TimelineEnd.of(newest), null);
        }
        TimelineEnd end = Place.sorted(ends, TimelineEnd::place).getLast();
        repository.objects().sync(PieceName.folder(end.timeline(), end.group()));
        return new ResumePoint(end, names.get(ends.indexOf(end)));
    }

    private static List<StoredPiece> lastGroup(Timeline timeline) throws IOException {
        for (long group : timeline.groups().reversed()) {
            List<StoredPiece> pieces = timeline.pieces(group);
            if (!pieces.isEmpty()) {
                return pieces;
            }
        }
        return List.of();
    }
}
