/**
 * The commands {@code varve backup} and {@code varve restore}. The module {@code backup} has the algorithms that copy a
 * store into a repository, archive its log, check and prune the repository, and build a new store from it.
 *
 * <p>The undo, {@code varve restore --into}, is in this package, because it writes to a running cluster as a client.
 * {@code LostKeys} reads the restored keys, and {@code LiveKeys} those of the cluster. {@code KeyReturn} compares both,
 * and puts the lost keys back. {@code KeyMerge} adds lost members to live collections, and records its progress in a
 * {@code MergeJournal}.
 */
@NullMarked
package dev.varve.cli.backup;

import org.jspecify.annotations.NullMarked;
