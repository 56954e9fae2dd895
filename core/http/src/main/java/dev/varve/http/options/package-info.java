/**
 * The options of a server, as plain and validated records. {@code ServeCommand} of the command line fills them, and the
 * core and the features read them.
 */
@NullMarked
package dev.varve.http.options;

import org.jspecify.annotations.NullMarked;
