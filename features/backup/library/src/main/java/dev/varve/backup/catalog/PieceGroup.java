package dev.varve.backup.catalog;

import dev.varve.backup.format.PieceName;

/**
 * Consecutive pieces in one folder of a timeline.
 *
 * @param firstIndex index of the first entry
 * @param last the last piece
 * @param count the number of pieces
 * @param sizeBytes their stored size
 */
public record PieceGroup(long firstIndex, PieceName last, int count, long sizeBytes) {}
