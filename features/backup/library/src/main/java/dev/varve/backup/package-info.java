/** Backups of embedded stores: see {@link dev.varve.backup.Backups}. The other packages serve the command line. */
@NullMarked
package dev.varve.backup;

import org.jspecify.annotations.NullMarked;
