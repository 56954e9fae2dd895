package dev.varve.backup.tasks;

import dev.varve.backup.catalog.Catalog;
import dev.varve.backup.catalog.Period;
import dev.varve.backup.catalog.PieceStream;
import dev.varve.backup.catalog.StoredPiece;
import dev.varve.backup.format.Backup;
import dev.varve.backup.format.DamagedObjectException;
import dev.varve.backup.format.Piece;
import dev.varve.backup.format.PieceName;
import dev.varve.storage.log.LogEntry;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Chooses the backups that a prune keeps: the last one before the cutoff, and all that follow it in history.
 *
 * <p>A clock may have been wrong, so a time counts only if it fits. A time in the future says nothing, and neither does
 * one that is earlier than a time before it in history.
 *
 * @param now no clock that was right has shown a later time
 * @param whole says whether a backup has all its files, and none that is known to be damaged
 */
record Retention(Catalog catalog, Instant cutoff, Instant now, Check whole) {

    @FunctionalInterface
    interface Check {
        boolean test(Backup backup) throws IOException;
    }

    /** Passes over times in the order of history, up to the first one that is known to be after the cutoff. */
    private final class Walk {
        private Instant reached = Instant.MIN;

        boolean fits(Instant time) {
            return !time.isAfter(now) && !time.isBefore(reached);
        }

        /** Takes the next time, and returns whether it is known to be at or before the cutoff. */
        boolean isOld(Instant time) {
            boolean fits = fits(time);
            reached = fits ? time : reached;
            return fits && !hasEnded();
        }

        boolean hasEnded() {
            return reached.isAfter(cutoff);
        }
    }

    /** Returns the backups that stay. */
    Set<Backup> kept() throws IOException {
        Set<Backup> newest = Set.copyOf(since(catalog.backups(), Long.MAX_VALUE));
        Set<Backup> kept = new HashSet<>(newest);
        for (Period period : catalog.periods()) {
            Walk pieces = new Walk();
            long oldIndex = lastOldIndex(period, pieces);
            if (pieces.hasEnded()
                    || period.equals(catalog.periods().getLast())
                    || !Collections.disjoint(newest, period.backups())) {
                kept.addAll(since(period.backups(), oldIndex));
            }
        }
        return kept;
    }

    /** Returns the backups from the last one that is old, ends at or before an index, and has all its files. */
    private List<Backup> since(List<Backup> backups, long oldIndex) throws IOException {
        List<Integer> old = new ArrayList<>();
        Walk walk = new Walk();
        for (int i = 0; i < backups.size(); i++) {
            if (walk.isOld(backups.get(i).time()) && backups.get(i).checkpoint().index() <= oldIndex) {
                old.add(i);
            }
        }
        for (int i : old.reversed()) {
            if (whole.test(backups.get(i))) {
                return backups.subList(i, backups.size());
            }
        }
        return backups;
    }

    /** Returns the last index of a period that its archive dates at or before the cutoff, or that of its start. */
    private long lastOldIndex(Period period, Walk walk) throws IOException {
        long index = period.backups().getFirst().checkpoint().index();
        PieceStream pieces = catalog.pieces(period, index);
        for (StoredPiece piece = pieces.next(); piece != null; piece = pieces.next()) {
            if (walk.isOld(piece.name().until())) {
                index = piece.name().lastIndex();
            } else if (walk.hasEnded()) {
                return Math.max(index, lastOldIndex(period, piece.name(), index));
            }
        }
        return index;
    }

    /** Reads the piece that ends after the cutoff, if a backup lies in it. */
    private long lastOldIndex(Period period, PieceName name, long known) throws IOException {
        boolean matters = name.firstIndex() <= known + 1
                && period.backups().stream()
                        .map(backup -> backup.checkpoint().index())
                        .anyMatch(index -> index > known && index <= name.lastIndex());
        Piece piece = matters ? read(name) : null;
        return piece == null
                ? known
                : piece.entries().stream()
                        .takeWhile(entry -> !piece.time(entry).isAfter(cutoff))
                        .mapToLong(LogEntry::index)
                        .max()
                        .orElse(known);
    }

    private @Nullable Piece read(PieceName name) throws IOException {
        try {
            return catalog.repository().piece(name);
        } catch (DamagedObjectException e) {
            return null;
        }
    }
}
