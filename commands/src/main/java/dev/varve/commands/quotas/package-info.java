/**
 * Limits for the space of prefixes. {@link dev.varve.commands.quotas.Quotas} are the replicated rows, and a
 * {@link dev.varve.commands.quotas.QuotaMeter} is what the requests of one node see of a quota. The module
 * {@code service} counts the space, and evicts keys.
 */
@NullMarked
package dev.varve.commands.quotas;

import org.jspecify.annotations.NullMarked;
