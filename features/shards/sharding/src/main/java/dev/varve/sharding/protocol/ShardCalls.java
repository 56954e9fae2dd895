package dev.varve.sharding.protocol;

import dev.varve.sequencer.shards.Descriptor;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** How a node reaches the shards. Thread-safe. Only {@link #await} blocks. */
public interface ShardCalls {

    /** Returns the newest known descriptor that has a key, or null if this node knows none. */
    @Nullable
    Descriptor shardWith(byte[] key);

    /** Takes note of a descriptor and of its children, unless newer ones are known. */
    void learn(Descriptor descriptor);

    /**
     * Sends a request to the leader of a shard, which may be on this node. It is not sent again.
     *
     * @param reply is called once, on any thread, perhaps before this method returns. It gets
     *     {@link ShardReply.Unavailable} at once if no leader is known, and after some seconds without an answer
     */
    void call(int shard, ShardRequest request, Consumer<ShardReply> reply);

    /** Returns the shards that a recovery may have made from a replica of a shard, with the prepared rows of a home. */
    default List<Integer> heirsOf(int shard, int home) {
        return List.of();
    }

    /** Like {@link #call}, for a scan. A shard refuses it if the sender lacks a change of users. */
    default void scan(int shard, CheckedScan request, Consumer<ShardReply> reply) {
        call(shard, request.scan(), reply);
    }

    /** Returns the revision of the root up to which this node has the users. */
    default long usersRevision() {
        return 0;
    }

    /** Runs a task after a delay, on another thread. */
    void later(Runnable task, long millis);

    /** Returns a clock that measures durations. */
    long nanos();

    /** Returns the threads that may {@link #await}. They are not those of the read pool, which the replies need. */
    Executor waitingThreads();

    /** Waits for a result that a reply or a timer will bring. A simulation lets its time pass meanwhile. */
    default <T> T await(CompletableFuture<T> result) {
        return result.join();
    }
}
