package dev.varve.backup.catalog;

import dev.varve.backup.format.DamagedObjectException;
import dev.varve.backup.format.EntryMark;
import dev.varve.backup.progress.ProgressListener;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.Deque;
import org.jspecify.annotations.Nullable;

/** Reads the entries of a {@link Track} in order, also those in the logs of its ancestors. Not thread-safe. */
public final class TrackEntries {

    /** The tracks that follow the current one, oldest first. */
    private final Deque<Track> ahead = new ArrayDeque<>();

    private final ProgressListener progress;
    private Track current;
    private EntryStream entries;

    /** The last entry so far. */
    private EntryMark mark;

    TrackEntries(Track track, ProgressListener progress) {
        for (Track each = track; each != null; each = each.parent()) {
            ahead.addFirst(each);
        }
        this.progress = progress;
        this.current = ahead.removeFirst();
        this.mark = current.first().checkpoint();
        this.entries = current.catalog().entries(current.period(), mark.index(), progress);
    }

    /**
     * Returns the next entry, or null at the end of the track.
     *
     * @throws DamagedObjectException if a piece is missing or damaged, or a link belongs to another history
     */
    public @Nullable ArchivedEntry next() throws IOException {
        try {
            if (!ahead.isEmpty() && ahead.getFirst().first().checkpoint().index() == mark.index()) {
                current = ahead.removeFirst();
                if (!current.first().checkpoint().matches(mark)) {
                    throw new DamagedObjectException(
                            current.first().name().object(), "it does not continue entry " + mark.index());
                }
                entries = current.catalog().entries(current.period(), mark.index(), progress);
            }
            ArchivedEntry next = entries.next();
            if (next != null) {
                mark = EntryMark.of(next.entry());
            }
            return next;
        } catch (DamagedObjectException e) {
            throw e.in(current.shard());
        }
    }
}
