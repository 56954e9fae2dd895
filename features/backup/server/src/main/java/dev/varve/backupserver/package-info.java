/**
 * What {@code varve backup} asks of a node. The node never opens a repository, and no request names a path or a URL.
 *
 * <p>{@link dev.varve.backupserver.BackupService} grants holds, sends their files and the entries of the log, and
 * keeps the progress that the command reports. Files and entries are {@link dev.varve.backupserver.BackupBody}s,
 * which a protocol sends piece by piece.
 *
 * <p>{@link dev.varve.backupserver.BackupFeature} plugs that into a node, with the metrics and checks of backups.
 */
@NullMarked
package dev.varve.backupserver;

import org.jspecify.annotations.NullMarked;
