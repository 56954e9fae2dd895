/**
 * What {@code varve backup} asks of a node. The node never opens a repository, and no request names a path or a URL.
 *
 * <p>{@link dev.varve.service.backup.BackupService} grants holds, sends their files and the entries of the log, and
 * keeps the progress that the command reports. Files and entries are {@link dev.varve.service.backup.BackupBody}s,
 * which a protocol sends piece by piece.
 */
@NullMarked
package dev.varve.service.backup;

import org.jspecify.annotations.NullMarked;
