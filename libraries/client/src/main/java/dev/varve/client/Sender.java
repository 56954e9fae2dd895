package dev.varve.client;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.ConnectException;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandler;
import java.net.http.HttpTimeoutException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Sends requests with the JDK's HTTP client, and limits the wait for the header of each response. The timeout of an
 * {@link HttpRequest} cannot do that: from Java 26 on, it also covers the whole body (JDK-8208693).
 *
 * <p>Each request in flight has a platform thread. The futures of {@link HttpClient#sendAsync} would need the common
 * pool, and a virtual thread would need a carrier. The program may keep both busy while it waits for the response. Only
 * the requests of an {@link AsyncVarveClient} have virtual threads, since its calls need a carrier anyway.
 *
 * <p>Thread-safe.
 */
final class Sender implements AutoCloseable {

    /** The wait for a header outlasts a failed connection by this time, so that the caller learns of that failure. */
    private static final Duration AFTER_CONNECT_TIMEOUT = Duration.ofMillis(250);

    private final ExecutorService threads = Executors.newCachedThreadPool(Thread.ofPlatform()
            .name("varve-request")
            .daemon()
            .inheritInheritableThreadLocals(false)
            .factory());
    private final ExecutorService virtualThreads = Executors.newThreadPerTaskExecutor(
            Thread.ofVirtual().name("varve-request").factory());
    private final HttpClients clients;
    private final Waiter waiter;

    /** The time limit for the header of a call's response. */
    private final Duration headerTimeout;

    Sender(ClientOptions options, Waiter waiter) {
        Duration request = options.requestTimeout();
        Duration connect = request.compareTo(options.connectTimeout()) < 0 ? request : options.connectTimeout();
        boolean outlasts = request.minus(connect).compareTo(AFTER_CONNECT_TIMEOUT) >= 0;
        this.headerTimeout = outlasts ? request : connect.plus(AFTER_CONNECT_TIMEOUT);
        this.clients = new HttpClients(connect, options.tls());
        this.waiter = waiter;
    }

    Duration headerTimeout() {
        return headerTimeout;
    }

    /**
     * Starts a request. Cancel the future to abort the request and close its connection.
     *
     * @param timeout the time limit for the header, or null for none. Afterwards the future fails with an
     *     {@link HttpTimeoutException}. Only an upload has none
     */
    @SuppressWarnings("FutureReturnValueIgnored") // The callbacks report to the response.
    <T> CompletableFuture<HttpResponse<T>> start(
            HttpRequest request, BodyHandler<T> handler, @Nullable Duration timeout) {
        CompletableFuture<HttpResponse<T>> response = new CompletableFuture<>();
        CompletableFuture<Boolean> headerInTime = new CompletableFuture<>();
        BodyHandler<T> timed = head -> {
            if (!headerInTime.complete(true)) {
                throw new IllegalStateException("the request was given up");
            }
            return handler.apply(head);
        };
        boolean async = Thread.currentThread().getName().equals(AsyncVarveClient.THREAD_NAME);
        Future<?> sending;
        try {
            HttpClient http = clients.get(timeout == null || ServerUrls.isSecure(request.uri()));
            sending = (async ? virtualThreads : threads).submit(() -> {
                try {
                    response.complete(waiter.send(http, request, timed));
                } catch (Throwable e) {
                    if (headerInTime.getNow(true)) { // Otherwise the timeout is the cause.
                        response.completeExceptionally(e);
                    }
                }
            });
        } catch (RejectedExecutionException e) {
            return CompletableFuture.failedFuture(new IOException("the client is closed", e));
        } catch (UncheckedIOException e) { // The JDK's client was not built, so nothing was sent.
            return CompletableFuture.failedFuture(new ConnectException(e.getMessage()).initCause(e));
        }
        if (timeout != null) {
            long nanos = TimeUnit.NANOSECONDS.convert(waiter.headerTimeout(request, timeout));
            headerInTime.completeOnTimeout(false, nanos, TimeUnit.NANOSECONDS).thenAccept(inTime -> {
                if (!inTime) {
                    response.completeExceptionally(new HttpTimeoutException("request timed out"));
                }
            });
        }
        response.whenComplete((answer, failure) -> {
            if (failure != null) {
                headerInTime.complete(false);
                sending.cancel(true);
            }
        });
        return response;
    }

    /** Aborts all requests, and closes the connections. */
    @Override
    public void close() {
        threads.shutdown();
        virtualThreads.shutdown();
        clients.close();
    }
}
