package dev.varve.backup.catalog;

import dev.varve.backup.format.Backup;
import dev.varve.backup.format.DamagedObjectException;
import dev.varve.backup.format.EntryMark;
import dev.varve.backup.format.Piece;
import dev.varve.backup.progress.Pause;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.storage.log.LogEntry;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/**
 * Reads the archived entries of a period in order. It keeps one piece in memory, and checks the whole piece before it
 * returns an entry. Not thread-safe.
 */
public final class EntryStream {

    private final OpenRepository repository;
    private final PieceStream pieces;
    private final ProgressListener progress;
    private @Nullable Piece piece;
    private long index;

    /** The mark of the entry at {@link #index}, if it is known. */
    private @Nullable EntryMark mark;

    EntryStream(OpenRepository repository, Period period, long afterIndex, ProgressListener progress) {
        this.repository = repository;
        this.pieces = new PieceStream(repository.objects(), period, afterIndex);
        this.progress = progress;
        this.index = afterIndex;
        for (Backup backup : period.backups()) {
            if (backup.checkpoint().index() == afterIndex) {
                mark = backup.checkpoint();
            }
        }
    }

    /**
     * Returns the next entry, or null at the end of the period.
     *
     * @throws DamagedObjectException if a piece is missing or damaged
     */
    public @Nullable ArchivedEntry next() throws IOException {
        if (piece == null || index == piece.name().lastIndex()) {
            piece = null; // Frees its memory for the next piece.
            piece = nextPiece();
        }
        Piece current = piece;
        if (current == null) {
            return null;
        }
        LogEntry entry = current.entries().get((int) (++index - current.name().firstIndex()));
        if (index == current.name().lastIndex()) {
            mark = EntryMark.of(entry);
        }
        return new ArchivedEntry(entry, current.time(entry), current.offsetMicros());
    }

    private @Nullable Piece nextPiece() throws IOException {
        Pause.checkInterrupt();
        StoredPiece stored = pieces.next();
        if (stored == null) {
            return null;
        }
        Piece next = repository.piece(stored.name());
        if (mark != null && !next.mark(index).matches(mark)) {
            throw new DamagedObjectException(stored.name().object(), "it does not continue entry " + index);
        }
        progress.advance(stored.sizeBytes());
        return next;
    }
}
