/** Summaries of keys, by which two keys of any size are compared without holding them in memory. */
@NullMarked
package dev.varve.transfer.summary;

import org.jspecify.annotations.NullMarked;
