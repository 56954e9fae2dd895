package dev.varve.http.metrics;

import io.prometheus.metrics.model.snapshots.Labels;
import java.util.function.LongSupplier;

/**
 * A metric whose value is read when the metrics are collected.
 *
 * @param name the name of the metric
 * @param help its description, one sentence
 * @param labels the labels that distinguish it from others with the same name
 * @param value returns the value; may be called from any thread
 */
public record Gauge(String name, String help, Labels labels, LongSupplier value) {

    /** Creates a metric without labels. */
    public Gauge(String name, String help, LongSupplier value) {
        this(name, help, Labels.EMPTY, value);
    }
}
