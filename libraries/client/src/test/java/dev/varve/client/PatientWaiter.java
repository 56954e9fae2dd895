package dev.varve.client;

import java.io.IOException;
import java.net.http.HttpClient;
import java.net.http.HttpConnectTimeoutException;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandler;
import java.net.http.HttpTimeoutException;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BooleanSupplier;

/**
 * Lets a client's timeouts end only where the test expects silence, so a slow machine changes no result. A request
 * times out only at a {@linkplain #silent silent} server. A body times out only when the {@linkplain #runWhile clock
 * runs}; otherwise the clock advances only by the client's pauses. Thread-safe.
 */
class PatientWaiter implements Waiter {

    private static final Duration NEVER = Duration.ofDays(1);

    private final Waiter system = Waiter.system();
    private final Set<String> silentUrls = ConcurrentHashMap.newKeySet();

    // Guarded by this.
    private BooleanSupplier running = () -> false;
    private long nanos;
    private long lastSystemNanos;

    VarveClient connect(String urls) {
        return connect(urls, ClientOptions.defaults());
    }

    VarveClient connect(String urls, ClientOptions options) {
        return VarveClient.connect(urls, options, this);
    }

    /** Declares that a server accepts connections and never responds. Returns its URL. */
    String silent(String url) {
        silentUrls.add(url);
        return url;
    }

    /** From now on, the clock follows that of the machine whenever the condition holds. */
    synchronized void runWhile(BooleanSupplier condition) {
        lastSystemNanos = system.nanoTime();
        running = condition;
    }

    synchronized void skip(Duration duration) {
        nanos += duration.toNanos();
    }

    @Override
    public synchronized long nanoTime() {
        long now = system.nanoTime();
        nanos += running.getAsBoolean() ? now - lastSystemNanos : 0;
        lastSystemNanos = now;
        return nanos;
    }

    @Override
    public void sleep(Duration pause, BooleanSupplier ended) throws InterruptedException {
        system.sleep(pause, ended);
        skip(pause);
    }

    @Override
    public void wake() {
        system.wake();
    }

    private boolean isSilent(HttpRequest request) {
        return silentUrls.contains("http://" + request.uri().getAuthority());
    }

    @Override
    public Duration headerTimeout(HttpRequest request, Duration limit) {
        return isSilent(request) ? limit : NEVER;
    }

    @Override
    public <T> HttpResponse<T> send(HttpClient http, HttpRequest request, BodyHandler<T> handler)
            throws IOException, InterruptedException {
        while (true) {
            try {
                return system.send(http, request, handler);
            } catch (HttpConnectTimeoutException slowMachine) { // Nothing was sent.
                if (isSilent(request)) {
                    throw new HttpTimeoutException("request timed out");
                }
            }
        }
    }
}
