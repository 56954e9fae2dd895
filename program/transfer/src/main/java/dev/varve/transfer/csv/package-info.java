/** Tables as CSV: a row for each entry. */
@NullMarked
package dev.varve.transfer.csv;

import org.jspecify.annotations.NullMarked;
