/**
 * The manifest: the list of files that make up the store, and the checkpoint from which the log is replayed when the
 * store is opened.
 *
 * <p>{@link dev.varve.storage.manifest.Manifest} is an append-only file of checksummed
 * {@link dev.varve.storage.manifest.ManifestEdit}s. An edit counts once it is fsynced. The sum of all edits is a
 * {@link dev.varve.storage.manifest.ManifestState}. Each flush appends the new table and the new
 * {@link dev.varve.storage.manifest.ReplayStart} together.
 *
 * <p>Invariants: a file and its directory entry are durable before an edit names the file. An edit that drops a file is
 * fsynced before the file is deleted. The checkpoint never lies beyond the durable part of this node's log.
 *
 * <p>Threads: a manifest may be used from any thread. Edits are made one at a time.
 */
@NullMarked
package dev.varve.storage.manifest;

import org.jspecify.annotations.NullMarked;
