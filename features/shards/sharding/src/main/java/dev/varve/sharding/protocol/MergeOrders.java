package dev.varve.sharding.protocol;

import dev.varve.sequencer.shards.MergePlan;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/**
 * The orders by which the root's job leads a merge. They go to the leader of a shard, and may be late or repeated.
 *
 * <p>Thread-safe; no method blocks. A future fails with a {@link dev.varve.storage.StoreException}, such as one of kind
 * {@code NO_LEADER}. The order may then be repeated.
 */
public interface MergeOrders {

    /**
     * Opens the intake of the target, unless that has happened, and returns the status. The target then copies by
     * itself, also under later leaders.
     */
    CompletableFuture<MergeStatus> open(MergePlan plan);

    /**
     * Lets the target make one attempt to commit, and returns the status after it. The target makes no attempt unless
     * it is ready, and has waited long enough after a failed one.
     *
     * @param members the present members of the target, which become those of the merged shard
     */
    CompletableFuture<MergeStatus> commit(MergePlan plan, List<String> members);

    /** Closes the intake of the target, and deletes the copy. The result is {@code CANCELLED} or {@code MERGED}. */
    CompletableFuture<MergeStatus> cancel(MergePlan plan);

    /**
     * Lets a frozen source finish a merge that is known to be committed. It completes when the source is retired.
     *
     * @param revision the revision of the decision
     */
    CompletableFuture<Void> finish(int merged, long revision);

    /** Returns whether the shard is retired, and no other shard needs its rows. A yes follows a ReadIndex round. */
    CompletableFuture<Boolean> mayBeDeleted();
}
