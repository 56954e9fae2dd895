package dev.varve.insight.space;

import dev.varve.protocol.SpaceUsage;
import dev.varve.replication.node.Replica;
import dev.varve.replication.node.ServedStore;
import dev.varve.service.Folders;
import dev.varve.service.ReadPool;
import dev.varve.service.ServiceException;
import dev.varve.service.keys.SpaceQuery;
import dev.varve.storage.KeyRange;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Computes the space that the children of a prefix take in one replica. It works on a pool, and gives its thread to
 * other counts after some milliseconds. It checks no rights, and does not ask the leader. Thread-safe.
 */
public final class SpaceCounter {

    /** The most children in an answer. */
    public static final int CHILDREN_MAX = 1000;

    /** Each count has about 1 MiB of buffers and names. */
    private static final int COUNTS_MAX = 16;

    private static final long TURN_NANOS = TimeUnit.MILLISECONDS.toNanos(5);

    private final ServedStore served;
    private final ReadPool pool;
    private final SpaceTally.Effort effort;
    private final Semaphore places = new Semaphore(COUNTS_MAX);

    public SpaceCounter(ServedStore served, ReadPool pool) {
        this(served, pool, SpaceTally.Effort.USUAL);
    }

    SpaceCounter(ServedStore served, ReadPool pool, SpaceTally.Effort effort) {
        this.served = served;
        this.pool = pool;
        this.effort = effort;
    }

    /**
     * Starts a count. The result completes on the pool, or fails with a {@link ServiceException}. It lists at most
     * {@link #CHILDREN_MAX} children.
     *
     * @param range the part of the query's prefix that is counted
     */
    public CompletableFuture<SpaceUsage> count(Replica replica, KeyRange range, SpaceQuery query) {
        SpaceTally tally = new SpaceTally(
                new Folders(query.prefix(), query.separator()),
                Math.clamp(query.childrenMax(), 1, CHILDREN_MAX),
                effort);
        if (!places.tryAcquire()) {
            return CompletableFuture.failedFuture(new ServiceException(
                    ServiceException.Kind.OVERLOADED, COUNTS_MAX + " requests for the usage of space are running"));
        }
        Turns turns = new Turns(replica, range, tally, query.deadlineNanos(), query.abandoned());
        if (!pool.begin(turns)) {
            turns.fail(new ServiceException(ServiceException.Kind.OVERLOADED, "too many reads wait for the disk"));
        }
        return turns.result;
    }

    /** One count on the pool. */
    private final class Turns implements Runnable {

        final CompletableFuture<SpaceUsage> result = new CompletableFuture<>();
        private final Replica replica;
        private final KeyRange range;
        private final SpaceTally tally;
        private final long deadlineNanos;
        private final BooleanSupplier abandoned;
        private @Nullable SpaceCount count;

        Turns(Replica replica, KeyRange range, SpaceTally tally, long deadlineNanos, BooleanSupplier abandoned) {
            this.replica = replica;
            this.range = range;
            this.tally = tally;
            this.deadlineNanos = deadlineNanos;
            this.abandoned = abandoned;
        }

        @Override
        public void run() {
            SpaceUsage usage;
            try {
                usage = turn();
            } catch (RuntimeException | Error e) { // The request has to be answered all the same.
                fail(ServiceException.ofRead(e));
                return;
            }
            if (usage != null) {
                release();
                result.complete(usage);
            } else if (!pool.goOn(this)) {
                fail(new ServiceException(ServiceException.Kind.STOPPING, "the server is stopping"));
            }
        }

        /** Returns null if the count needs another turn. */
        private @Nullable SpaceUsage turn() {
            if (count == null) {
                count = new SpaceCount(replica, range, tally);
            }
            long begin = served.nanos();
            while (count.step()) {
                long now = served.nanos();
                if (now - deadlineNanos >= 0 || abandoned.getAsBoolean()) {
                    return tally.result(false);
                }
                if (now - begin > TURN_NANOS) {
                    return null;
                }
            }
            return tally.result(true);
        }

        void fail(ServiceException failure) {
            release();
            result.completeExceptionally(failure);
        }

        private void release() {
            if (count != null) {
                count.close();
            }
            places.release();
        }
    }
}
