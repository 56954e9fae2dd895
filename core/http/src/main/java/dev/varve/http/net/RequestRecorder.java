package dev.varve.http.net;

import dev.varve.http.traffic.ClientWaits;
import dev.varve.http.traffic.LoopTraffic;
import dev.varve.http.traffic.RequestFacts;
import dev.varve.http.traffic.Span;
import dev.varve.protocol.ErrorCode;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** Passes the slow and the sampled requests of one connection to its {@link LoopTraffic}. Used on the event loop. */
final class RequestRecorder {

    private final Connection connection;
    private final LoopTraffic traffic;
    private final ClientWaits waits;

    /** True while the socket takes no more answers. */
    private boolean stalled;

    /** The first request that was answered while the socket was stalled. It lasts until the stall ends. */
    private @Nullable Unsent unsent;

    private record Unsent(RequestFacts facts, Span span) {}

    RequestRecorder(Connection connection, LoopTraffic traffic, ClientWaits waits) {
        this.connection = connection;
        this.traffic = traffic;
        this.waits = waits;
    }

    /** @param answer null if the request is the current one of the intake */
    void answered(
            TimedRequest request, @Nullable PendingAnswer answer, @Nullable ErrorCode error, long bytes, long now) {
        waits.answered(now);
        long began = beganNanos(request, answer);
        if (traffic.picks(Connection.requestBytes(request, answer) + bytes)) {
            traffic.sample(connection.describe(request, answer, error, bytes), now);
        }
        if ((stalled || traffic.isSlow(now - began)) && connection.mayBeSlow(request)) {
            logSlow(request, answer, error, bytes, now);
        }
    }

    private void logSlow(
            TimedRequest request, @Nullable PendingAnswer answer, @Nullable ErrorCode error, long bytes, long now) {
        Span span = span(request, answer, now);
        if (stalled && unsent == null) {
            unsent = new Unsent(
                    connection.describe(request, answer, error, bytes).forLog(), span);
        } else {
            logIfSlow(() -> connection.describe(request, answer, error, bytes), span);
        }
    }

    private long beganNanos(TimedRequest request, @Nullable PendingAnswer answer) {
        return request.startNanos() - (answer == null ? connection.intake().earlyNanos() : answer.earlyNanos());
    }

    private Span span(TimedRequest request, @Nullable PendingAnswer answer, long now) {
        return new Span(beganNanos(request, answer), answer == null ? now : answer.submittedNanos(now), now);
    }

    private void logIfSlow(Supplier<RequestFacts> facts, Span span) {
        if (traffic.isSlow(span.endNanos() - span.beganNanos())) {
            connection.metrics().wasSlow();
            traffic.addSlow(facts, span, waits);
        }
    }

    void writabilityChanged(boolean writable) {
        if (stalled != writable) {
            return; // Netty reports some changes late.
        }
        stalled = !writable;
        if (stalled) {
            waits.begin(ClientWaits.Kind.SENDING);
        } else {
            endUnsent(false);
            waits.end(ClientWaits.Kind.SENDING);
        }
    }

    private void endUnsent(boolean disconnected) {
        Unsent last = unsent;
        unsent = null;
        if (last != null) {
            logIfSlow(
                    () -> disconnected ? last.facts.disconnected() : last.facts,
                    new Span(
                            last.span.beganNanos(),
                            last.span.submittedNanos(),
                            connection.loop().now()));
        }
    }

    /**
     * Logs the slow requests that a closed connection leaves without a whole answer.
     *
     * @param bytes how much of the current answer was written
     */
    void closed(long bytes) {
        endUnsent(true);
        for (PendingAnswer answer : connection.unanswered()) {
            disconnected(answer.request(), answer, 0);
        }
        TimedRequest current = connection.intake().request();
        if (current != null && connection.isAnswering() && !connection.isEndless()) {
            disconnected(current, null, bytes);
        }
    }

    private void disconnected(TimedRequest request, @Nullable PendingAnswer answer, long bytes) {
        if (connection.mayBeSlow(request)) {
            logIfSlow(
                    () -> connection.describe(request, answer, null, bytes).disconnected(),
                    span(request, answer, connection.loop().now()));
        }
    }
}
