package dev.varve.sharding.protocol;

import dev.varve.sequencer.shards.Slice;
import dev.varve.sharding.protocol.ShardReply.Locked;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Sends the pieces of one attempt to the shards of their keys, one at a time. The numbers belong to the lock, so they
 * continue through all runs of the attempt. One thread at a time sends.
 */
public final class SentPieces {

    /** A piece without an answer is sent again so often, since a new attempt would repeat all pieces. */
    private static final int REPEATS_MAX = 7;

    /** The pause before the first repetition. It doubles each time. */
    private static final long FIRST_PAUSE_MILLIS = 10;

    private final LockSet locks;

    /** The number of the last piece for each shard. */
    private final Map<Integer, Long> numbers = new HashMap<>();

    private volatile boolean hasBegun;

    SentPieces(LockSet locks) {
        this.locks = locks;
    }

    /** Notes that the attempt writes pieces, perhaps only in its home. */
    public void begin() {
        hasBegun = true;
    }

    public boolean hasBegun() {
        return hasBegun;
    }

    /**
     * Sends rows of a locked key, and waits for their commit. Returns why the attempt cannot go on, or null.
     *
     * @param isLate whether the command has reached its deadline
     */
    public @Nullable Setback send(byte[] key, Slice rows, BooleanSupplier isLate) {
        Locked lock = locks.lockOf(key);
        int shard = lock.descriptor().id();
        ShardRequest piece =
                new ShardRequest.Piece(locks.attempt, lock.lock(), numbers.merge(shard, 1L, Long::sum), rows);
        for (int repeats = 0; locks.obstacle() == null; repeats++) {
            ShardReply reply = locks.ask(shard, piece);
            if (reply instanceof ShardReply.Done) {
                return null;
            } else if (!(reply instanceof ShardReply.Unavailable) || repeats == REPEATS_MAX || isLate.getAsBoolean()) {
                return locks.note(shard, reply);
            }
            CompletableFuture<Boolean> pause = new CompletableFuture<>();
            locks.calls.later(() -> pause.complete(true), FIRST_PAUSE_MILLIS << repeats);
            var _ = locks.calls.await(pause);
        }
        return locks.obstacle();
    }
}
