package dev.varve.backup.catalog;

import dev.varve.backup.format.BackupName;
import dev.varve.backup.format.PieceName;
import dev.varve.backup.progress.Pause;
import dev.varve.backup.repository.Repository;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;

/**
 * Lists the pieces that were archived after one backup. A year has millions of them, so they are listed one group at a
 * time. Pieces can overlap, as after two commands archived at once.
 *
 * @param name the backup at which the timeline began; it may have been pruned
 */
public record Timeline(Repository repository, BackupName name) {

    private static final Comparator<StoredPiece> ORDER = Comparator.comparing(
            StoredPiece::name, Comparator.comparingLong(PieceName::firstIndex).thenComparingLong(PieceName::lastIndex));

    /** Lists the timelines of a repository, oldest first. */
    public static List<Timeline> list(Repository repository) throws IOException {
        return repository.folders(PieceName.FOLDER).stream()
                .map(BackupName::parse)
                .filter(Objects::nonNull)
                .sorted()
                .map(name -> new Timeline(repository, name))
                .toList();
    }

    /** Lists the groups in ascending order. */
    public List<Long> groups() throws IOException {
        return repository.folders(PieceName.folder(name)).stream()
                .filter(PieceName::isGroup)
                .map(Long::valueOf)
                .sorted()
                .toList();
    }

    /** Lists the pieces of a group, ordered by their first index. */
    public List<StoredPiece> pieces(long group) throws IOException {
        Pause.checkInterrupt();
        List<StoredPiece> pieces = new ArrayList<>();
        for (Repository.Listed object : repository.list(PieceName.folder(name, group))) {
            PieceName piece = PieceName.parse(name, group, object.simpleName());
            if (piece != null) {
                pieces.add(new StoredPiece(piece, object.sizeBytes()));
            }
        }
        pieces.sort(ORDER);
        return pieces;
    }
}
