package dev.varve.client;

import java.net.http.HttpResponse.BodySubscriber;
import java.net.http.HttpTimeoutException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Flow;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * A response body that fails if the server pauses for too long. {@link Sender} limits the wait for the header.
 *
 * <p>The timeout counts only while the reader waits for bytes. So a slow reader of a long range does not time out, and
 * a body may take any total time as long as data keeps arriving.
 *
 * <p>Thread-safe. Data arrives on a thread of the HTTP client, the timeout runs on another, and their calls to the body
 * never overlap.
 *
 * @param <T> the type of the decoded body
 */
final class BodyTimeout<T> implements BodySubscriber<T>, Flow.Subscription {

    private final BodySubscriber<T> body;
    private final Duration timeout;
    private final Waiter waiter;

    /** Guarded by this. */
    private Flow.@Nullable Subscription source;

    /** The number of buffers that were requested and have not arrived. Guarded by this. */
    private long wanted;

    /** When the last buffer arrived, or when the reader requested one after a pause. Guarded by this. */
    private long sinceNanos;

    /** Completes when the timeout is to be checked next; null if no check is scheduled. Guarded by this. */
    private @Nullable CompletableFuture<Void> watch;

    /** Guarded by this. */
    private boolean ended;

    BodyTimeout(BodySubscriber<T> body, Duration timeout, Waiter waiter) {
        this.body = body;
        this.timeout = timeout;
        this.waiter = waiter;
    }

    @Override
    public CompletionStage<T> getBody() {
        return body.getBody();
    }

    @Override
    public void onSubscribe(Flow.Subscription subscription) {
        synchronized (this) {
            source = subscription;
        }
        body.onSubscribe(this);
    }

    @Override
    public void request(long buffers) {
        Flow.Subscription from;
        synchronized (this) {
            from = source;
            if (wanted == 0) {
                sinceNanos = waiter.nanoTime();
            }
            wanted = buffers > Long.MAX_VALUE - wanted ? Long.MAX_VALUE : wanted + buffers;
            if (!ended && watch == null) {
                watch(timeout.toNanos());
            }
        }
        if (from != null) {
            from.request(buffers);
        }
    }

    @Override
    public synchronized void onNext(List<ByteBuffer> buffers) {
        if (!ended) {
            wanted -= wanted == Long.MAX_VALUE ? 0 : 1;
            sinceNanos = waiter.nanoTime();
            body.onNext(buffers);
        }
    }

    @Override
    public synchronized void onError(Throwable failure) {
        if (!ended) {
            end();
            body.onError(failure);
        }
    }

    @Override
    public synchronized void onComplete() {
        if (!ended) {
            end();
            body.onComplete();
        }
    }

    @Override
    public void cancel() {
        Flow.Subscription from;
        synchronized (this) {
            end();
            from = source;
        }
        if (from != null) {
            from.cancel();
        }
    }

    /**
     * Ends the body. Called under the lock. Cancels the scheduled check, which would otherwise keep the body in memory.
     */
    private void end() {
        ended = true;
        if (watch != null) {
            watch.cancel(false);
        }
    }

    /** Schedules the next check of the timeout. Called under the lock. */
    @SuppressWarnings("FutureReturnValueIgnored") // The check reports to the body.
    private void watch(long nanos) {
        CompletableFuture<Void> due =
                new CompletableFuture<Void>().completeOnTimeout(null, nanos, TimeUnit.NANOSECONDS);
        due.thenRunAsync(this::check);
        watch = due;
    }

    private void check() {
        Flow.Subscription from;
        synchronized (this) {
            watch = null;
            if (ended || wanted == 0) {
                return; // The next request schedules another check.
            }
            long left = timeout.toNanos() - (waiter.nanoTime() - sinceNanos);
            if (left > 0) {
                watch(left);
                return;
            }
            ended = true;
            from = source;
            body.onError(new HttpTimeoutException("the server sent no more data for " + timeout.toMillis() + " ms"));
        }
        if (from != null) {
            from.cancel();
        }
    }
}
