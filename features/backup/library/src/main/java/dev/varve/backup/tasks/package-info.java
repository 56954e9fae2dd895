/**
 * The work of the {@code backup} commands.
 *
 * <ul>
 *   <li>{@link dev.varve.backup.tasks.BackupCreation} makes one backup.
 *   <li>{@link dev.varve.backup.tasks.BackupRun} archives the log, makes backups and prunes, until it is interrupted.
 *   <li>{@link dev.varve.backup.tasks.Prune} deletes what is older than needed.
 *   <li>{@link dev.varve.backup.tasks.Verification} reads every object.
 *   <li>{@link dev.varve.backup.tasks.ChangeSearch} lists archived writes.
 * </ul>
 *
 * <p>Invariant: every backup that has a description has all its files. A backup writes its description last, a prune
 * deletes descriptions first, and a lock keeps the two apart. So each task can be killed at any moment, and repeated.
 */
@NullMarked
package dev.varve.backup.tasks;

import org.jspecify.annotations.NullMarked;
