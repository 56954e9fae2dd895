package dev.varve.sequencer;

import dev.varve.sequencer.shards.Descriptor;
import dev.varve.storage.StoreException;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * The calls of a {@link WriteSequencer} to the shard that it serves. The shard acts in return through
 * {@link ShardSteps}. The sequencer holds its lock, unless a method says otherwise.
 */
public interface ShardHooks {

    /** Returns the range of the shard. Needs no lock. */
    Descriptor descriptor();

    /** Returns whether a key belongs to the copy that the shard makes for a merge. Needs no lock. */
    boolean isCopied(byte[] key);

    /** A command is first on its keys. Returns whether the sequencer decides it as usual. */
    boolean takeTurn(PendingCommand pending);

    /** A command has begun to wait for its keys. */
    void queued();

    /** Returns a new run's access to other shards, or null if there are none. */
    @Nullable
    ForeignKeys foreignKeys(PendingCommand pending, RunState run);

    /** The run of an ordinary command has stopped at a foreign key. */
    void span(PendingCommand pending);

    /** An {@link ExpiryTime} has been proposed. */
    void timeLogged(long micros);

    /** Waits for a write of a slow run, without the lock. A simulation lets its time pass meanwhile. */
    Outcome await(CompletableFuture<Outcome> write);

    /**
     * Reads the rows from which the next epoch begins. Called without the lock, and may wait for the disk.
     *
     * @return the step that begins the epoch under the lock, or null if the sequencer must stay suspended
     */
    @Nullable
    Runnable prepareEpoch(long term);

    /** The epoch has ended. */
    void suspend(StoreException reason);
}
