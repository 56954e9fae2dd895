package dev.varve.sequencer;

import dev.varve.sequencer.collections.ReadCosts;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.UnchangedCount;
import dev.varve.sequencer.operations.UnchangedSince;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Stored;
import dev.varve.storage.StoredCursor;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The state of one {@link Run}, as its shard uses it: to read for other nodes by the rules of expiry, and to wait for
 * them. Any method may stop the run by an {@link Error}. Not thread-safe.
 */
public interface RunState extends ReadCosts {

    /** Returns the state behind the view that the sequencer gives an operation. */
    static RunState of(KeyView view) {
        return ((WriteView) view).prior();
    }

    /** Returns the time by which the run judges deadlines. */
    long nowMicros();

    /** Names the keys that the run will {@link #show}, so that their reads of the disk start together. */
    void willShow(List<byte[]> keys, int lengthMax);

    /**
     * Returns a key for the lock of another node, and lets it expire if its deadline has passed. The result is null if
     * the key is absent, and {@link Stored#COLD} if it cannot be read.
     *
     * @param lengthMax the result has a value up to this length, if that is in memory
     */
    @Nullable
    Stored show(byte[] name, int lengthMax);

    /** Returns whether the deadline of a key from {@link #show} is indexed, so that the key has no deadline row. */
    boolean isIndexed(byte[] key, Stored shown);

    /** Returns whether a committed key that a scan has met has expired. */
    boolean isGone(StoredCursor at);

    /** Answers questions about locked keys of this shard. */
    UnchangedCount countUnchanged(List<UnchangedSince> questions);

    /** Notes that the run deletes a range. Of its overdue keys, as many expire first as fit into one write. */
    void replaces(KeyRange range);

    /**
     * Lets the deadlines up to now pass, if a hash may have an overdue field. Null stands for any key or field.
     *
     * @return a time before which none expires, or the largest number
     */
    long passTimeOfFields(byte @Nullable [] head);

    /** Takes the memory that the {@link ForeignKeys} need by now. */
    void holdForeignKeys();

    /** Ends a wait that began with {@link #beforeDisk}, which may have brought no progress. Returns the time. */
    long afterWait();

    /** Returns the error that stops the run, because it lacks locks in other shards. */
    Error stopForLocks();
}
