package dev.varve.client;

import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import javax.net.ssl.SSLContext;
import org.jspecify.annotations.Nullable;

/**
 * The options of a client.
 *
 * @param connectTimeout the time limit for a connection to one address; then the client tries the next one. Default: 5
 *     s
 * @param requestTimeout the time limit for the start of a response, and later for each pause in it. Then the
 *     client tries each other server once. A server that hangs is given up earlier. Default: 60 s
 * @param retryFor how long the client repeats a request that the server rejected temporarily (429, 503), or a write
 *     whose response was lost. Default: 10 s
 * @param tls the settings of TLS connections, or null for those of the JDK. Default: null
 * @param secret the secret of the user, which the client sends with each request, or null for none. Default: null
 * @param secretPrompt returns a secret when a server demands one and {@code secret} is null. It may be called several
 *     times, by any thread, and may return null. Null for none. Default: null
 */
public record ClientOptions(
        Duration connectTimeout,
        Duration requestTimeout,
        Duration retryFor,
        @Nullable SSLContext tls,
        @Nullable String secret,
        @Nullable Supplier<@Nullable String> secretPrompt) {

    private static final Pattern SECRET = Pattern.compile("[!-~]{1,1000}");

    private static final ClientOptions DEFAULTS =
            new ClientOptions(Duration.ofSeconds(5), Duration.ofSeconds(60), Duration.ofSeconds(10));

    public ClientOptions {
        if (!connectTimeout.isPositive() || !requestTimeout.isPositive() || retryFor.isNegative()) {
            throw new IllegalArgumentException(
                    "connectTimeout and requestTimeout must be positive, and retryFor must not be negative");
        }
        if (secret != null && !SECRET.matcher(secret).matches()) {
            throw new IllegalArgumentException(
                    "a secret must have 1 to 1,000 visible ASCII characters, but this one has " + secret.length()
                            + " characters, or others among them");
        }
    }

    /** Creates options without a secret, with the TLS settings of the JDK. */
    public ClientOptions(Duration connectTimeout, Duration requestTimeout, Duration retryFor) {
        this(connectTimeout, requestTimeout, retryFor, null, null, null);
    }

    /** Returns the default options. */
    public static ClientOptions defaults() {
        return DEFAULTS;
    }

    /** Returns these options with another {@code requestTimeout}. */
    public ClientOptions withRequestTimeout(Duration timeout) {
        return new ClientOptions(connectTimeout, timeout, retryFor, tls, secret, secretPrompt);
    }

    /** Returns these options with another {@code retryFor}. */
    public ClientOptions withRetryFor(Duration duration) {
        return new ClientOptions(connectTimeout, requestTimeout, duration, tls, secret, secretPrompt);
    }

    /** Returns these options with other TLS settings. */
    public ClientOptions withTls(@Nullable SSLContext context) {
        return new ClientOptions(connectTimeout, requestTimeout, retryFor, context, secret, secretPrompt);
    }

    /**
     * Returns these options with other authorities to trust, in place of those of the JDK.
     *
     * @param file the certificates of the authorities (PEM)
     * @throws IOException if the file cannot be read, or has no certificate
     */
    public ClientOptions withTlsCa(Path file) throws IOException {
        return withTls(Authorities.trusting(file));
    }

    /** Returns these options with a secret. */
    public ClientOptions withSecret(@Nullable String text) {
        return new ClientOptions(connectTimeout, requestTimeout, retryFor, tls, text, secretPrompt);
    }

    /** Returns these options with a source of a secret, for when a server demands one. */
    public ClientOptions withSecretPrompt(@Nullable Supplier<@Nullable String> prompt) {
        return new ClientOptions(connectTimeout, requestTimeout, retryFor, tls, secret, prompt);
    }

    @Override
    public String toString() {
        return "ClientOptions[connectTimeout=" + connectTimeout + ", requestTimeout=" + requestTimeout + ", retryFor="
                + retryFor + (secret == null ? ", no secret]" : ", a secret]");
    }
}
