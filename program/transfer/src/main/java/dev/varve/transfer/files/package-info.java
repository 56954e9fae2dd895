/** Directories and zip files: a file for each entry, whose path is the key. */
@NullMarked
package dev.varve.transfer.files;

import org.jspecify.annotations.NullMarked;
