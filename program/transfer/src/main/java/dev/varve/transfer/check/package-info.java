/** {@code import --check}: finds what a Redis uses and Varve does not have. It needs no Varve server. */
@NullMarked
package dev.varve.transfer.check;

import org.jspecify.annotations.NullMarked;
