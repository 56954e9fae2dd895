package dev.varve.redisserver.resp;

import dev.varve.http.metrics.OperationKind;
import dev.varve.http.net.TimedRequest;
import org.jspecify.annotations.Nullable;

/**
 * A command while it is read and answered.
 *
 * @param command its name in small letters; empty if that is not known
 * @param key its only key; null if there is none, or more
 * @param sizeBytes the size of its arguments
 * @param version3 whether the reply is in RESP3
 * @param silent whether the client wants no reply
 */
@SuppressWarnings("ArrayRecordComponent") // Never compared.
record Request(
        OperationKind kind,
        String command,
        byte @Nullable [] key,
        long sizeBytes,
        long startNanos,
        long deadlineNanos,
        boolean version3,
        boolean silent)
        implements TimedRequest {

    /** Creates a copy for a command that changes the version of its own reply. */
    Request(Request request, boolean version3) {
        this(request, request.startNanos, request.deadlineNanos, version3);
    }

    private Request(Request request, long startNanos, long deadlineNanos, boolean version3) {
        this(
                request.kind,
                request.command,
                request.key,
                request.sizeBytes,
                startNanos,
                deadlineNanos,
                version3,
                request.silent);
    }

    /** Returns a copy whose deadline is at another time. */
    Request until(long otherDeadlineNanos) {
        return new Request(this, startNanos, otherDeadlineNanos, version3);
    }

    /** Returns a copy that names a key, which stands for all its keys. */
    Request ofKey(byte[] first) {
        return new Request(kind, command, first, sizeBytes, startNanos, deadlineNanos, version3, silent);
    }

    /** Returns a copy with another size. */
    Request ofSize(long bytes) {
        return new Request(kind, command, key, bytes, startNanos, deadlineNanos, version3, silent);
    }

    /** Returns a copy that starts at another time, and is answered at once. */
    Request startedAt(long nowNanos) {
        return new Request(this, nowNanos, nowNanos, version3);
    }
}
