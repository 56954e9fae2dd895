/** Reads text as editors and shells save it, also compressed. */
@NullMarked
package dev.varve.transfer.text;

import org.jspecify.annotations.NullMarked;
