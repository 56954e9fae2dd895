/**
 * The whole server. {@link dev.varve.server.VarveServer} gives the core its list of features. {@code WarmUp} then gets
 * the code of requests compiled, by sending the {@code SampleLoad} to a second server in the same process.
 */
@NullMarked
package dev.varve.server;

import org.jspecify.annotations.NullMarked;
