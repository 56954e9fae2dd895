package dev.varve.http.metrics;

import java.util.Locale;

/** The protocols of clients. */
public enum Protocol {
    HTTP,
    REDIS;

    /** The value of the label {@code protocol}. */
    public String label() {
        return name().toLowerCase(Locale.ROOT);
    }
}
