/**
 * Measures backups, restores and the log archive of a single server, with a directory as repository.
 *
 * <p>{@link dev.varve.bench.backup.BackupBench} is the command. {@code Copies} measures an idle server, and
 * {@code Writers} a server under load. Both run the commands of Varve through {@code LimitedCommands}.
 */
@NullMarked
package dev.varve.bench.backup;

import org.jspecify.annotations.NullMarked;
