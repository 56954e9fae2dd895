/**
 * The command {@code varve doctor}. The checks themselves are in the server, which runs them for the console, too. This
 * package asks a server for its findings, or runs the same checks for a server that is stopped.
 */
@NullMarked
package dev.varve.cli.doctor;

import org.jspecify.annotations.NullMarked;
