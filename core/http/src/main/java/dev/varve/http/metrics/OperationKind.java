package dev.varve.http.metrics;

import java.util.Locale;

/** The kinds of operation that the metrics distinguish. */
public enum OperationKind {
    PUT,
    INCREMENT,
    READ,
    RANGE,
    BATCH_PUT,
    BATCH,
    DELETE,
    DELETE_RANGE,
    /** Probes, metrics, administration, unknown paths, and malformed requests. */
    OTHER;

    /** The value of the label {@code operation}. */
    public String label() {
        return name().toLowerCase(Locale.ROOT);
    }
}
