package dev.varve.http.options;

import java.time.Duration;

/**
 * The timeouts of the server. Each is above zero and at most one hour, with an accuracy of a tenth of a second.
 *
 * @param request the time from the head of a request to its answer, or to the first byte for a range. {@code ?timeout=}
 *     overrides it. Default: 30 s
 * @param header the time from the first byte of a request to the end of its head, and that in which a Redis client
 *     must log in. Default: 10 s
 * @param body the maximum time without new bytes of a body. After this time, the body must also have arrived at an
 *     average of {@value #BODY_BYTES_PER_SECOND_MIN} bytes a second. Default: 15 s
 * @param idle the maximum time of a connection without a request. Default: 75 s
 * @param write the maximum time in which a client receives no byte of its answer. Default: 30 s
 * @param shutdown the time for requests in progress when the server shuts down. Default: 10 s
 */
public record Timeouts(
        Duration request, Duration header, Duration body, Duration idle, Duration write, Duration shutdown) {

    /** The minimum average rate of a body. A slower one is refused. */
    public static final int BODY_BYTES_PER_SECOND_MIN = 4096;

    private static final Duration MAX = Duration.ofHours(1);
    private static final Timeouts DEFAULTS = new Timeouts(
            Duration.ofSeconds(30),
            Duration.ofSeconds(10),
            Duration.ofSeconds(15),
            Duration.ofSeconds(75),
            Duration.ofSeconds(30),
            Duration.ofSeconds(10));

    public Timeouts {
        check("request", request);
        check("header", header);
        check("body", body);
        check("idle", idle);
        check("write", write);
        check("shutdown", shutdown);
    }

    /** The default timeouts. */
    public static Timeouts defaults() {
        return DEFAULTS;
    }

    public Timeouts withRequest(Duration timeout) {
        return new Timeouts(timeout, header, body, idle, write, shutdown);
    }

    public Timeouts withHeader(Duration timeout) {
        return new Timeouts(request, timeout, body, idle, write, shutdown);
    }

    public Timeouts withBody(Duration timeout) {
        return new Timeouts(request, header, timeout, idle, write, shutdown);
    }

    public Timeouts withIdle(Duration timeout) {
        return new Timeouts(request, header, body, timeout, write, shutdown);
    }

    public Timeouts withWrite(Duration timeout) {
        return new Timeouts(request, header, body, idle, timeout, shutdown);
    }

    public Timeouts withShutdown(Duration timeout) {
        return new Timeouts(request, header, body, idle, write, timeout);
    }

    private static void check(String name, Duration timeout) {
        if (timeout.isNegative() || timeout.isZero() || timeout.compareTo(MAX) > 0) {
            throw new IllegalArgumentException(
                    "the timeout of " + name + " is " + timeout + ", but must be above zero and at most " + MAX);
        }
    }
}
