package dev.varve.database;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.database.Backend.Condition;
import dev.varve.database.Backend.Mutation;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;

/**
 * A lock that is held, until it is closed or lost. It renews itself three times within its time to live. Thread-safe.
 *
 * <p>A program can be paused at any time, also just after {@link #isHeld}. So protect writes to this store with
 * {@link Transaction#require}, and writes elsewhere with the {@link #token}.
 *
 * <p>Each lock has two daemon threads. One renews it, and may wait for the store. The other one reports the loss in
 * time. They are platform threads, because busy virtual threads of the program could keep virtual ones from running.
 */
public final class Lock implements AutoCloseable {

    private static final int RENEWALS = 3;

    /** The holder gives the lock up by this part of its time earlier than the store, whose clock may be faster. */
    private static final int MARGIN_PARTS = 10;

    private static final System.Logger logger = System.getLogger(Lock.class.getName());

    private final Backend backend;
    private final byte[] key;
    private final byte[] holder;
    private final Duration ttl;
    private final long ttlNanos;
    private final long token;

    /** Opens when the lock is lost or closed. It is never held again. */
    private final CountDownLatch ended = new CountDownLatch(1);

    private final AtomicBoolean closed = new AtomicBoolean();
    private final CompletableFuture<Boolean> reported = new CompletableFuture<>();
    private volatile boolean lost;

    /** When the last successful write of the lock was sent. The store counts from a later moment. */
    private volatile long renewedNanos;

    Lock(Backend backend, byte[] key, byte[] holder, Duration ttl, long token, long sentNanos) {
        this.backend = backend;
        this.key = key;
        this.holder = holder;
        this.ttl = ttl;
        this.ttlNanos = TimeUnit.NANOSECONDS.convert(ttl);
        this.token = token;
        this.renewedNanos = sentNanos;
    }

    Lock start() {
        Thread.ofPlatform().daemon().name("varve-lock-renewal").start(this::renewUntilEnded);
        Thread.ofPlatform().daemon().name("varve-lock-expiry").start(this::reportLoss);
        return this;
    }

    /**
     * Returns the fencing token, which is higher for each later holder of the same lock. Send it with each request to a
     * service that the lock protects. That service must refuse a token below the highest that it has seen.
     */
    public long token() {
        return token;
    }

    /** Returns false once the lock is closed, or was lost, or has not been renewed in time. Asks no server. */
    public boolean isHeld() {
        if (leftNanos() <= 0) {
            lose();
        }
        return ended.getCount() > 0;
    }

    /**
     * Runs an action when the lock is lost, on a thread of the lock. If that has been reported already, the action runs
     * at once. Closing is no loss.
     */
    @SuppressWarnings("FutureReturnValueIgnored") // The stage logs the failure of the action.
    public void whenLost(Runnable action) {
        reported.thenRun(action).exceptionally(failure -> {
            logger.log(System.Logger.Level.WARNING, "The action for the loss of " + this + " has failed.", failure);
            return null;
        });
    }

    Condition condition() {
        return new Condition.ValueIs(key, holder);
    }

    void lose() {
        if (!closed.get()) {
            lost = true;
        }
        ended.countDown();
    }

    private long leftNanos() {
        return ttlNanos - ttlNanos / MARGIN_PARTS - (backend.nanoTime() - renewedNanos);
    }

    private void renewUntilEnded() {
        while (!awaitEnd(pauseNanos()) && isHeld()) {
            long sentNanos = backend.nanoTime();
            try {
                if (commit(new Mutation.Expire(key, ttl))) {
                    renewedNanos = sentNanos;
                } else {
                    lose();
                }
            } catch (DatabaseException e) {
                logger.log(System.Logger.Level.WARNING, "Cannot renew the lock " + this + ": " + e.getMessage());
            }
        }
    }

    /** Returns the time until the next renewal. One that has failed is repeated soon. */
    private long pauseNanos() {
        return Math.max(ttlNanos / RENEWALS - (backend.nanoTime() - renewedNanos), ttlNanos / MARGIN_PARTS);
    }

    private void reportLoss() {
        while (isHeld()) {
            awaitEnd(leftNanos());
        }
        if (lost) {
            reported.complete(true);
        }
    }

    private boolean awaitEnd(long nanos) {
        try {
            return ended.await(nanos, TimeUnit.NANOSECONDS);
        } catch (InterruptedException e) {
            lose();
            return true;
        }
    }

    private boolean commit(Mutation mutation) {
        return backend.commit(List.of(condition()), List.of(mutation)).isApplied();
    }

    /**
     * Releases the lock, unless another holder has it by now. This also works on an interrupted thread. If the store
     * cannot be reached, the lock expires by itself.
     */
    @Override
    public void close() {
        if (closed.getAndSet(true)) {
            return;
        }
        ended.countDown();
        boolean interrupted = Thread.interrupted();
        try {
            commit(new Mutation.Delete(key));
        } catch (DatabaseException e) {
            logger.log(
                    System.Logger.Level.WARNING,
                    "Cannot release the lock " + this + ", so it stays until it expires: " + e.getMessage());
        } finally {
            if (interrupted) {
                Thread.currentThread().interrupt();
            }
        }
    }

    /** Returns the stored key. */
    @Override
    public String toString() {
        return new String(key, UTF_8);
    }
}
