/**
 * The directory of a store: creating it, locking it, copying it, and sending its files to other nodes.
 *
 * <p>{@link dev.varve.storage.files.StoreDirectory} opens the manifest and the log of a directory.
 * {@link dev.varve.storage.files.Founding} describes how a new store is created.
 * {@link dev.varve.storage.files.StoreCopy} writes a copy that opens as a store.
 * {@link dev.varve.storage.files.HeldFiles} holds files for a backup or a node that fetches them, and
 * {@link dev.varve.storage.files.IncomingState} receives them.
 */
@NullMarked
package dev.varve.storage.files;

import org.jspecify.annotations.NullMarked;
