/**
 * Moves data between a Varve server and files or other systems. The options and the terminal belong to the module
 * {@code cli}.
 *
 * <pre>
 * check, compare                  what would not work after a move from Redis, and what differs after it
 * follow                          the commands of a Redis or of its log, each applied once
 * csv, json, files, redis, dump   a package for each kind of data, with its sources and sinks
 * importer, exporter, text        the two directions, whatever the format, and the reading of text
 * this package                    what all share
 * </pre>
 *
 * <p>Both directions outlive a restart of the server: see {@link dev.varve.transfer.Outage}.
 */
@NullMarked
package dev.varve.transfer;

import org.jspecify.annotations.NullMarked;
