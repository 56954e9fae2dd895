/**
 * The command {@code varve doctor}. The checks themselves are in the server, which runs them for the console, too. This
 * package asks a server for its findings, or checks the machine, the settings and the files of a stopped one.
 */
@NullMarked
package dev.varve.cli.doctor;

import org.jspecify.annotations.NullMarked;
