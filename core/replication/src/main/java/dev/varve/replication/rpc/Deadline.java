package dev.varve.replication.rpc;

import dev.varve.storage.io.Ticker;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/** A moment on a ticker at which waiting ends. For a {@linkplain Tasks task} that is cancelled, each has passed. */
public record Deadline(Ticker ticker, long nanos) {

    /** A wait looks at the ticker at least so often, since only the system's ticker can wake a thread. */
    private static final long LOOK_NANOS = TimeUnit.MILLISECONDS.toNanos(250);

    /** Returns the moment so long from now. */
    public static Deadline in(Ticker ticker, long millis) {
        return new Deadline(ticker, ticker.nanos() + TimeUnit.MILLISECONDS.toNanos(millis));
    }

    /** Returns the moment so long from now, or this one if it is earlier. */
    public Deadline atMost(long millis) {
        return millis < leftMillis() ? in(ticker, millis) : this;
    }

    /** Returns the moment so long before this one. */
    public Deadline minus(long millis) {
        return new Deadline(ticker, nanos - TimeUnit.MILLISECONDS.toNanos(millis));
    }

    /** Returns the time that is left, or 0. */
    public long leftMillis() {
        return TimeUnit.NANOSECONDS.toMillis(leftNanos());
    }

    private long leftNanos() {
        return Thread.currentThread().isInterrupted() ? 0 : Math.max(0, nanos - ticker.nanos());
    }

    public boolean hasPassed() {
        return leftNanos() == 0;
    }

    /** Waits until a future is done, but not beyond this moment. Returns whether it is done. */
    public boolean await(Future<?> future) {
        while (!future.isDone() && !hasPassed()) {
            try {
                var _ = future.get(Math.min(leftNanos(), LOOK_NANOS), TimeUnit.NANOSECONDS);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            } catch (ExecutionException | CancellationException | TimeoutException _) {
                // The loop looks again.
            }
        }
        return future.isDone();
    }

    /** Waits for a while, but not beyond this moment. */
    public void sleep(long millis) {
        var _ = atMost(millis).await(new CompletableFuture<>());
    }
}
