/** {@code varve quota}: sets, lists and removes the limits for the space of prefixes. */
@NullMarked
package dev.varve.cli.quota;

import org.jspecify.annotations.NullMarked;
