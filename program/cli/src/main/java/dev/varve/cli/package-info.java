/**
 * The {@code varve} program. The process begins in {@link dev.varve.cli.Main}, and each command is a class of its own.
 * This package has the commands on keys, such as {@code get} and {@code put}, and what all commands share. The other
 * commands have their own packages:
 *
 * <ul>
 *   <li>{@code server} runs a server.
 *   <li>{@code cluster} shows and changes the members of a cluster, and has {@code dev-cluster}.
 *   <li>{@code shards} shows, changes and recovers shards.
 *   <li>{@code user} and {@code quota} manage users and quotas.
 *   <li>{@code backup} has {@code backup} and {@code restore}. {@code bucket} keeps their repository in an S3 bucket.
 *   <li>{@code transfer} has {@code import} and {@code export}.
 *   <li>{@code status} has {@code status} and {@code scrub}, and {@code doctor} prints the findings of a server.
 *   <li>{@code insight} has {@code top}, {@code slow}, {@code du} and {@code events}.
 *   <li>{@code inspect} has {@code inspect} and {@code verify}, which read the files of a store without a server.
 *   <li>{@code shell} runs commands from a terminal in one process.
 *   <li>{@code bench} measures a server, and {@code chart} draws the SVG images of measurements.
 * </ul>
 *
 * <p>A command gets its {@link dev.varve.cli.Console} by constructor and returns an {@link dev.varve.cli.ExitCode}. It
 * reports a failure by an exception: {@link dev.varve.cli.Usage} for what the user typed, {@link dev.varve.cli.Failure}
 * and the client's exceptions for what went wrong. Answers go to standard output, everything else to standard error.
 *
 * <p>Every text file that a user names is opened by {@link dev.varve.transfer.text.TextInput}.
 */
@NullMarked
package dev.varve.cli;

import org.jspecify.annotations.NullMarked;
