/**
 * {@code varve shell}: reads command lines from a terminal, and runs the commands of the program in one process.
 *
 * <p>{@code Session} runs one line after the other. {@code ShellParser} splits them as {@code sh} does, {@code
 * Completion} proposes how a word may go on, and {@code PagedOutput} shows long answers by a pager. JLine edits the
 * lines.
 */
@NullMarked
package dev.varve.cli.shell;

import org.jspecify.annotations.NullMarked;
