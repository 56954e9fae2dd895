/**
 * The commands that make, list, check, prune and restore backups. The module {@code backup} has their algorithms.
 */
@NullMarked
package dev.varve.cli.backup;

import org.jspecify.annotations.NullMarked;
