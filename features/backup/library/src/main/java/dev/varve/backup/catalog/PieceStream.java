package dev.varve.backup.catalog;

import dev.varve.backup.format.DamagedObjectException;
import dev.varve.backup.format.PieceName;
import dev.varve.backup.repository.Repository;
import java.io.IOException;
import java.util.Collections;
import java.util.Iterator;
import org.jspecify.annotations.Nullable;

/** Lists the pieces of a period in order, one group at a time. Each piece adds entries. Not thread-safe. */
public final class PieceStream {

    private final Repository repository;
    private final Iterator<PieceGroup> groups;
    private final long lastIndex;
    private Iterator<StoredPiece> pieces = Collections.emptyIterator();

    /** The last index of the pieces so far. */
    private long index;

    /** The piece that the catalog saw at the end of the current group. */
    private @Nullable PieceName groupEnd;

    PieceStream(Repository repository, Period period, long afterIndex) {
        this.repository = repository;
        this.groups = period.groups().iterator();
        this.lastIndex = period.lastIndex();
        this.index = afterIndex;
    }

    /**
     * Returns the next piece, or null at the end of the period. Its first entries may repeat earlier ones.
     *
     * @throws DamagedObjectException if a piece was deleted after the catalog was read
     */
    public @Nullable StoredPiece next() throws IOException {
        while (index < lastIndex) {
            PieceName end = groupEnd;
            if (end == null || index >= end.lastIndex()) {
                end = groups.next().last();
                groupEnd = end;
                if (index < end.lastIndex()) {
                    pieces = new Timeline(repository, end.timeline())
                            .pieces(end.group())
                            .iterator();
                }
                continue;
            }
            StoredPiece piece = pieces.hasNext() ? pieces.next() : null;
            if (piece == null || piece.name().firstIndex() > index + 1) {
                throw DamagedObjectException.missing(
                        PieceName.folder(end.timeline(), end.group()) + "/" + (index + 1) + "-*");
            }
            if (piece.name().lastIndex() > index) {
                index = piece.name().lastIndex();
                return piece;
            }
        }
        return null;
    }
}
