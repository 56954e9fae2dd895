/**
 * Keeps prefixes within their quotas: {@code docs/design/quotas.md}. Each node has a
 * {@link dev.varve.quotas.QuotaKeeper}. A <em>part</em> is the piece of a quota's prefix that one store has.
 * The leader of that store counts the part, and evicts from it.
 *
 * <p>{@link dev.varve.quotas.QuotaFeature} plugs the keeper into a node, with the routes, metrics and checks of quotas.
 * The stored quotas, and the gate that admits writes, are in {@code dev.varve.sequencer}. So are the
 * counters of each {@code QuotaMeter}, which {@code QuotaMetrics} reports.
 *
 * <p>The <em>last use</em> of a key is its revision, or the time of its last read if that is later. That time is the
 * store's revision, and on shards cluster time if that is later, since their revisions follow it.
 */
@NullMarked
package dev.varve.quotas;

import org.jspecify.annotations.NullMarked;
