package dev.varve.sequencer.collections;

/**
 * Writes rows ahead of their command, under a generation that no head names yet. So they are invisible until the write
 * of the command sets the head. Any method may stop the operation by an {@link Error}.
 */
public interface Pieces {

    /** Announces the rows of a collection that the command has created. */
    void begin(Generation generation);

    /**
     * Announces the changes of a stored collection, and returns the patch that takes them.
     *
     * @param awaitsCommit whether no write of the key may be pending from now on
     */
    Patch beginPatch(Generation base, boolean awaitsCommit);

    /** Returns when a piece of a collection, or of its patch, is committed. */
    void write(Generation generation, RowChanges piece);

    /** Returns the committed rows in the shard of a collection, which include all pieces. */
    RowSource committed(Generation generation);

    /** Returns the size of a piece. Only a piece with one row is larger. */
    int pieceBytes();
}
