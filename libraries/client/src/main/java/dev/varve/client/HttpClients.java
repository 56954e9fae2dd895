package dev.varve.client;

import java.net.http.HttpClient;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.RejectedExecutionException;
import javax.net.ssl.SSLContext;
import org.jspecify.annotations.Nullable;

/**
 * The JDK's HTTP clients of one Varve client, each built at its first use. Thread-safe.
 *
 * <p>Most requests use a client without an executor, whose selector thread also parses the responses. That saves about
 * a third of a request's time. TLS and uploads run code that may block the selector, so their client has a pool.
 */
final class HttpClients implements AutoCloseable {

    private final Duration connectTimeout;
    private final @Nullable SSLContext tls;

    /** By whether they have a pool. Guarded by this. */
    private final Map<Boolean, HttpClient> clients = new HashMap<>();

    /** Guarded by this. */
    private boolean closed;

    HttpClients(Duration connectTimeout, @Nullable SSLContext tls) {
        this.connectTimeout = connectTimeout;
        this.tls = tls;
    }

    /**
     * Returns the client for a request.
     *
     * @param mayBlock whether the request runs code of the program, such as a stream or a trust manager
     * @throws RejectedExecutionException after {@link #close}
     */
    synchronized HttpClient get(boolean mayBlock) {
        if (closed) {
            throw new RejectedExecutionException("the client is closed");
        }
        return clients.computeIfAbsent(mayBlock, this::build);
    }

    private HttpClient build(boolean hasPool) {
        HttpClient.Builder builder = HttpClient.newBuilder()
                .version(HttpClient.Version.HTTP_1_1)
                .followRedirects(HttpClient.Redirect.NEVER)
                .connectTimeout(connectTimeout);
        if (tls != null) {
            builder.sslContext(tls);
        }
        return (hasPool ? builder : builder.executor(Runnable::run)).build();
    }

    /** Aborts all requests, and closes the connections. */
    @Override
    public void close() {
        List<HttpClient> built;
        synchronized (this) {
            closed = true;
            built = List.copyOf(clients.values());
        }
        built.forEach(HttpClient::shutdownNow);
        built.forEach(HttpClient::close);
    }
}
