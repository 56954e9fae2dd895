/**
 * Limits for the space of prefixes. {@link dev.varve.sequencer.quotas.Quotas} are the replicated rows, and a
 * {@link dev.varve.sequencer.quotas.QuotaMeter} is what the requests of one node see of a quota. The module
 * {@code dev.varve.quotas} counts the space, and evicts keys.
 */
@NullMarked
package dev.varve.sequencer.quotas;

import org.jspecify.annotations.NullMarked;
