/** {@code varve import} and {@code varve export}: the options and messages for the module {@code transfer}. */
@NullMarked
package dev.varve.cli.transfer;

import org.jspecify.annotations.NullMarked;
