package dev.varve.sequencer;

import dev.varve.sequencer.operations.UnchangedCount;
import dev.varve.sequencer.operations.UnchangedSince;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoredCursor;
import dev.varve.storage.StoredKeys;
import dev.varve.storage.WriteBatch;
import java.util.List;

/**
 * The access of one {@link Run} to the keys of other shards. A run without locks stops at its first foreign key, and
 * its command then {@linkplain ShardHooks#span spans} shards. Not thread-safe.
 */
public interface ForeignKeys {

    /** Returns the descriptor when the run began. A split drops the run. */
    Descriptor home();

    /** Returns whether the run has locks in other shards. */
    boolean spans();

    /** Returns whether a key belongs to the copy that the home makes for a merge. Opening an intake drops the run. */
    boolean isCopied(byte[] key);

    /** Returns whether the home makes such a copy. */
    boolean hasIntake();

    /** Returns the foreign keys, or stops the run. */
    StoredKeys keys();

    /** Returns the time by which the shard of a locked key has judged its deadlines, or 0. */
    long lockedMicros(byte[] key);

    /** Returns the {@link StateReader#lostEnd} of the shard of a key that is locked. */
    long lostEnd(byte[] key);

    /** Returns the memory of the keys that are locked, and of the pages that scans keep. */
    long sizeBytes();

    /** Cuts a range into its parts below, in and above the home. */
    List<KeyRange> parts(KeyRange range);

    /** Walks one of these parts, which the command holds. */
    StoredCursor scan(KeyRange part, StoredKeys own);

    /** Asks other shards about locked ranges. */
    UnchangedCount countUnchanged(List<UnchangedSince> questions);

    // ---- Large writes, for a run that spans shards ----

    /** Returns the size from which the run sends new collections in pieces. */
    long wholeBytesMax();

    /** Called before the run writes the first piece of a collection, in any shard. */
    void beginPieces();

    /** Writes a piece in the shard of a foreign key, or stops the run. */
    void writePiece(byte[] key, WriteBatch rows);

    /** Returns the failure of a write that exceeds one batch. */
    StoreException tooLarge(String verb, long bytes, long bytesMax);
}
