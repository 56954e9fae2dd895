package dev.varve.http.net;

import dev.varve.http.metrics.OperationKind;

/** The properties of a request that do not depend on its protocol. Times are from {@link NetworkContext#now}. */
public interface TimedRequest {

    /** The kind of operation, for the metrics. */
    OperationKind kind();

    /** The time when the server began to read the request. */
    long startNanos();

    /** The time by which the request must be answered. */
    long deadlineNanos();

    /** The size of the request, as far as it was known at its start. */
    default long sizeBytes() {
        return 0;
    }
}
