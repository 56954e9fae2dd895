/**
 * The journal: the events of a cluster, and the status of its backups.
 *
 * <p>{@link dev.varve.service.journal.Events} records and lists events, and {@link
 * dev.varve.service.journal.Repositories} keeps the status of each repository. {@link
 * dev.varve.service.journal.Journal} saves both in a file of the node, and merges them with those of the other nodes.
 * Nothing of it goes through the log. All classes are thread-safe.
 */
@NullMarked
package dev.varve.service.journal;

import org.jspecify.annotations.NullMarked;
