package dev.varve.sequencer;

import dev.varve.storage.Durability;
import dev.varve.storage.PreparedWrite;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.WriteCallback;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.SpaceClaim;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The log, as {@code StoreWriter::prepare} provides it. The {@link WriteSequencer} relies on these promises:
 *
 * <ol>
 * <li><b>Order.</b> Writes take effect in the order in which they are submitted. The sequencer submits them one at a
 *     time. A write commits only if every write accepted before it has committed.
 * <li><b>Visibility.</b> When a callback reports a commit, {@link StateReader} sees this write and all writes before
 *     it.
 * <li><b>Callbacks in order.</b> The callbacks of accepted writes are called one after another, in that order. A
 *     refused write (no space, overloaded, closed) is reported within {@link PreparedWrite#submit} and changes nothing.
 *     All other writes are <em>accepted</em>.
 * <li><b>A failure fails all later writes.</b> If an accepted write fails, every write accepted after it fails too. No
 *     further write is accepted until the callback of the failure has returned. Otherwise a write whose decision was
 *     based on the failed one could be committed without it.
 * <li><b>No lock.</b> Neither submission nor a callback blocks. During the callback of an accepted write, no lock is
 *     held that a submission needs.
 * </ol>
 */
@FunctionalInterface
public interface Proposer {

    /**
     * Checks and encodes one write. Called without a lock, from many threads at once. The returned write is submitted
     * at most once, under the sequencer's lock, so its submission must not block or throw.
     *
     * @param batch the changes; may be empty if there are rows
     * @param rows the rows to write along with the batch into the system keyspace, or null
     * @throws dev.varve.storage.StoreException if the write can never be accepted, for example because it exceeds a
     *     limit
     */
    PreparedWrite prepare(WriteBatch batch, @Nullable SystemRows rows, Durability durability, WriteCallback callback);

    /**
     * Sets a <em>floor</em>: every write that is submitted from now on gets a higher revision. A lower floor than
     * before has no effect. Any thread may call this, and it never blocks. Only the log of a shard has floors.
     */
    default void exceed(long floor) {}

    /**
     * Sets the limit for the settled revision of a shard. Called before the first write. Without this call the log has
     * no prepares.
     *
     * @param oldestPrepare read within each {@link PreparedWrite#submit}. It returns a revision that is not above that
     *     of the oldest prepare which is unfinished after this write, or {@link Long#MAX_VALUE} if there is none
     */
    default void settleUpTo(LongSupplier oldestPrepare) {}

    /**
     * Returns a <em>raise</em>, which lifts the revision of a shard to a floor or beyond, and brings its settled
     * revision up to date. It changes no key. It is submitted and reported like a write, in the same order.
     *
     * @param floor 0 for the clock. An idle shard stops at any other floor. If it went on to the clock, the shards of
     *     a range would overtake each other, and need a raise for each read
     * @param callback receives the revision that the shard has reached
     */
    default PreparedWrite raise(long floor, WriteCallback callback) {
        throw new UnsupportedOperationException("only the log of a shard can be raised");
    }

    /**
     * Checks a batch against the limits, and returns its frames. A spanning write divides them among its shards, which
     * write them as {@link SystemRows} without a batch.
     */
    @SuppressWarnings("exports") // The formats are exported only to some modules.
    default FrameEncoder encode(WriteBatch batch) {
        throw new UnsupportedOperationException("only the log of a shard takes spanning writes");
    }

    /**
     * Takes space in the log until {@link #release}. A write without a batch is never refused for lack of space, so its
     * writer asks here first. Never blocks.
     *
     * @throws dev.varve.storage.StoreException if a write with this claim and size would be refused. That never holds
     *     for {@link SpaceClaim#DELETES}
     */
    @SuppressWarnings("exports") // The formats are exported only to some modules.
    default void reserve(SpaceClaim claim, long bytes) {}

    /** Releases reserved space. */
    default void release(long bytes) {}

    /** Returns whether the disks of other nodes are so full that only writes which free space are taken. */
    default boolean othersLackSpace() {
        return false;
    }
}
