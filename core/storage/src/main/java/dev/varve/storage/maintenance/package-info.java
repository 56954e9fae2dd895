/**
 * The background work of a store: flushing, merging, collecting dead values, scrubbing and repairing.
 *
 * <p>{@link dev.varve.storage.maintenance.Background} owns all parts. One thread flushes
 * ({@link dev.varve.storage.maintenance.Flusher}), and two merge disjoint sets of tables
 * ({@link dev.varve.storage.maintenance.Compactor}). {@link dev.varve.storage.maintenance.WritePacer} slows writers
 * when this work falls behind, and {@link dev.varve.storage.maintenance.MergePacer} slows merges when they delay
 * writers.
 */
@NullMarked
package dev.varve.storage.maintenance;

import org.jspecify.annotations.NullMarked;
