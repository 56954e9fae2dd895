package dev.varve.client;

import java.io.IOException;
import java.net.URI;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandler;
import java.net.http.HttpResponse.BodyHandlers;
import java.net.http.HttpTimeoutException;
import java.time.Duration;
import java.util.Comparator;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.BinaryOperator;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Tells a server that hangs from a request that is slow. While a response is late, a probe asks the same server for a
 * health page. A server that answers the probe gets the whole timeout for the request. Any other is given up early, so
 * that the next server can answer within the timeout.
 *
 * <p>Thread-safe. Requests that wait for the same server share one probe.
 */
final class Probes {

    private static final Duration QUIET_MAX = Duration.ofSeconds(2);

    private final Sender sender;
    private final Waiter waiter;

    /** How long a response may be late before each probe. */
    private final Duration quiet;

    /** The time limit of a probe. */
    private final Duration timeout;

    private final Map<URI, CompletableFuture<Boolean>> running = new ConcurrentHashMap<>();

    Probes(Sender sender, ClientOptions options, int servers, Waiter waiter) {
        BinaryOperator<Duration> min = BinaryOperator.minBy(Comparator.naturalOrder());
        // Even if all servers but one hang, a part of the timeout is left for that one.
        Duration part = options.requestTimeout().dividedBy(2L * servers).plusMillis(1);
        this.sender = sender;
        this.waiter = waiter;
        this.quiet = min.apply(part, QUIET_MAX);
        this.timeout = min.apply(part, options.connectTimeout());
    }

    /** The server has answered neither a request nor the probe. */
    static final class HangException extends HttpTimeoutException {
        private static final long serialVersionUID = 1L;

        HangException(URI probe) {
            super("no answer, and the health check " + probe + " failed");
        }
    }

    /** Returns whether a health page answers in time, and without a server error. */
    boolean isUp(URI page) throws InterruptedException {
        try {
            return probe(page).get();
        } catch (ExecutionException e) {
            return false;
        }
    }

    /**
     * Waits for a response as long as a health page of its server is up. Otherwise aborts the request.
     *
     * @param page null to send no probes
     * @param timedOut tells when to give up a request that has no timeout of its own
     * @throws HangException if the page is not up
     */
    <T> HttpResponse<T> await(CompletableFuture<HttpResponse<T>> response, @Nullable URI page, BooleanSupplier timedOut)
            throws IOException, InterruptedException {
        try {
            while (true) {
                try {
                    return response.get(quiet.toNanos(), TimeUnit.NANOSECONDS);
                } catch (TimeoutException late) {
                    if (timedOut.getAsBoolean()) {
                        throw new HttpTimeoutException("request timed out");
                    } else if (page == null) {
                        continue;
                    }
                    CompletableFuture<Boolean> up = probe(page);
                    CompletableFuture.anyOf(response, up).get();
                    if (!response.isDone() && !up.get()) {
                        throw new HangException(page);
                    }
                }
            }
        } catch (ExecutionException e) {
            throw e.getCause() instanceof IOException known ? known : new IOException(e.getCause());
        } finally {
            response.cancel(true);
        }
    }

    @SuppressWarnings("FutureReturnValueIgnored") // The callback cannot fail.
    private CompletableFuture<Boolean> probe(URI page) {
        HttpRequest request = HttpRequest.newBuilder(page).build();
        CompletableFuture<Boolean> up = new CompletableFuture<>();
        CompletableFuture<Boolean> shared = running.putIfAbsent(page, up);
        if (shared != null) {
            return shared;
        }
        BodyHandler<Void> handler =
                head -> new BodyTimeout<>(BodyHandlers.discarding().apply(head), timeout, waiter);
        sender.start(request, handler, timeout).whenComplete((response, failure) -> {
            running.remove(page);
            up.complete(failure == null && response.statusCode() < 500);
        });
        return up;
    }
}
