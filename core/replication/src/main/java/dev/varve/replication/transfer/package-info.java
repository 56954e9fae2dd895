/**
 * Sending a store's files to a node that needs more than the log still has: {@link
 * dev.varve.replication.transfer.StateSender} on one side, {@link dev.varve.replication.transfer.StateFetcher} on the
 * other. {@link dev.varve.replication.transfer.CatchUps} keeps the log for that node, and slows writers if necessary.
 */
@NullMarked
package dev.varve.replication.transfer;

import org.jspecify.annotations.NullMarked;
