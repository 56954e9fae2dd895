package dev.varve.http.traffic;

/**
 * The times of a request, on the ticker.
 *
 * @param beganNanos when its first byte arrived
 * @param submittedNanos when the connection passed it on, and went on with the next request. If the connection waited
 *     for the answer instead, this is the end
 */
public record Span(long beganNanos, long submittedNanos, long endNanos) {

    long nanos() {
        return endNanos - beganNanos;
    }
}
