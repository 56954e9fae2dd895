package dev.varve.cli.backup;

import java.io.IOException;
import java.io.InputStream;
import java.net.HttpURLConnection;
import java.net.URI;
import java.time.Duration;
import javax.net.ssl.HttpsURLConnection;
import javax.net.ssl.SSLContext;
import javax.net.ssl.SSLSocketFactory;
import org.jspecify.annotations.Nullable;

/**
 * Downloads large answers of one node on the calling thread. That takes much less processor time than the client does,
 * which passes each buffer through three threads. It explains no failure: the caller repeats a failed request with the
 * client. An interrupt does not end a read. Thread-safe.
 */
final class BulkRequests {

    private final String url;

    /** Connections are reused only by requests with the same factory. */
    private final @Nullable SSLSocketFactory tls;

    /** @param tls null for the authorities of the JDK */
    BulkRequests(String url, @Nullable SSLContext tls) {
        this.url = url;
        this.tls = tls == null ? null : tls.getSocketFactory();
    }

    /**
     * Returns the body of a {@code GET}; null if the node cannot be reached, or answers with another status than 200.
     *
     * @param timeout how long to wait for the answer to begin or to continue
     */
    @Nullable
    InputStream open(String target, @Nullable String secret, Duration timeout) {
        HttpURLConnection connection = null;
        try {
            connection = (HttpURLConnection) URI.create(url + target).toURL().openConnection();
            int millis = Math.clamp(timeout.toMillis(), 1, Integer.MAX_VALUE);
            connection.setConnectTimeout(millis);
            connection.setReadTimeout(millis);
            connection.setInstanceFollowRedirects(false);
            if (tls != null && connection instanceof HttpsURLConnection secure) {
                secure.setSSLSocketFactory(tls);
            }
            if (secret != null) {
                connection.setRequestProperty("Authorization", "Bearer " + secret);
            }
            if (connection.getResponseCode() == HttpURLConnection.HTTP_OK) {
                return connection.getInputStream();
            }
        } catch (IOException e) {
            // The client meets the same failure, and explains it.
        }
        if (connection != null) {
            connection.disconnect();
        }
        return null;
    }
}
