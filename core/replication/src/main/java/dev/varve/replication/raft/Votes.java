package dev.varve.replication.raft;

import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.Semaphore;
import org.jspecify.annotations.Nullable;

/**
 * Lets a node vote, or stand for election. JRaft then waits until the end of the log is durable, which takes forever
 * while the disk is full. So this runs on pool threads, not on those of the transport. Thread-safe.
 */
final class Votes implements Executor {

    /** Maximum number of votes that wait for the log. More are refused, because a late vote is useless anyway. */
    private static final int AT_ONCE = 4;

    private final Executor pool;
    private final Semaphore permits = new Semaphore(AT_ONCE);
    private final Set<Future<?>> inProgress = ConcurrentHashMap.newKeySet();

    Votes(Executor pool) {
        this.pool = pool;
    }

    /** @throws RejectedExecutionException if too many votes wait already */
    @Override
    public void execute(Runnable task) {
        if (!permits.tryAcquire()) {
            throw new RejectedExecutionException("too many votes wait for the log");
        }
        FutureTask<@Nullable Void> vote = new FutureTask<>(task, null) {
            @Override
            protected void done() {
                inProgress.removeIf(Future::isDone);
                permits.release();
            }
        };
        inProgress.add(vote);
        try {
            pool.execute(vote);
        } catch (RuntimeException | Error e) {
            vote.cancel(false);
            throw e;
        }
    }

    /** Ends the votes that wait for a failed log. Nothing else wakes them. */
    void cancel() {
        inProgress.forEach(vote -> vote.cancel(true));
    }
}
