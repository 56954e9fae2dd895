/**
 * Where backups come from. A {@link dev.varve.backup.source.BackupSource} is one node or store. It holds the files of a
 * checkpoint, and sends the entries of its log.
 */
@NullMarked
package dev.varve.backup.source;

import org.jspecify.annotations.NullMarked;
