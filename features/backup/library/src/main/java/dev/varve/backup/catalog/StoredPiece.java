package dev.varve.backup.catalog;

import dev.varve.backup.format.PieceName;

/** A piece in a listing, with its stored size. */
public record StoredPiece(PieceName name, long sizeBytes) {}
