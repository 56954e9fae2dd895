package dev.varve.service.feeds;

import dev.varve.replication.node.ShardReplica;
import dev.varve.sequencer.sharing.Tenant;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.IntConsumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Ranges whose replicas may lie on other nodes, and whose keys a write across ranges may have prepared. Shards
 * implement this, and other features send their own questions through it. Thread-safe.
 */
public interface RemoteRanges extends RangeLogs {

    /** Runs a quick task after a delay, on another thread. */
    void later(Runnable task, long millis);

    /**
     * Asks the replicas of a range in turn, once the tenant has its share of the memory for that. A failure is reported
     * after a pause, so that the caller may ask again at once.
     *
     * @param bytes the size of the question or of the answer, whichever is larger
     */
    <Q, A> CompletableFuture<A> askAny(Tenant tenant, FeedRpc<Q, A> message, int range, Q question, int bytes);

    /** Returns whether a replica has a revision, and no write across ranges has prepared one of some keys. */
    boolean isSettled(ShardReplica replica, long revision, List<byte[]> keys);

    /**
     * Reads a replica once it has a revision, and the writes are finished that have prepared one of some keys by then.
     * For tasks. It refuses if that takes too long, or if the read returns null.
     */
    <A> A readSettled(
            Tenant tenant, ShardReplica replica, long revision, List<byte[]> keys, Supplier<@Nullable A> read);

    /** Returns how many replicas, besides the first one, certainly have an answered write of a range. */
    int majorityOthers(int range);

    /**
     * Counts the replicas, besides the first one, that have applied a revision of a range.
     *
     * @param counted receives the count once it is at least {@code wanted}, else at the deadline; must not block
     */
    void countApplied(Tenant tenant, Confirmed revision, int wanted, long deadlineNanos, IntConsumer counted);
}
