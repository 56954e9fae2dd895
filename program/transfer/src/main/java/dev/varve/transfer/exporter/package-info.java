/**
 * From a server into a sink. The {@link dev.varve.transfer.exporter.Exporter} reads one range, and hands its entries to
 * a {@link dev.varve.transfer.exporter.Sink}. It notices if an outage would mix two moments.
 */
@NullMarked
package dev.varve.transfer.exporter;

import org.jspecify.annotations.NullMarked;
