/**
 * Where backups are kept. A {@link dev.varve.backup.repository.Repository} stores bytes under names, in a directory or
 * a bucket. An {@link dev.varve.backup.repository.OpenRepository} adds the object format and encryption to it.
 */
@NullMarked
package dev.varve.backup.repository;

import org.jspecify.annotations.NullMarked;
