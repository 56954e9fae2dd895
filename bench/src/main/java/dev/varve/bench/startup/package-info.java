/**
 * Measures the first seconds of a new server, while its code is not compiled yet.
 *
 * <p>{@link dev.varve.bench.startup.StartupBench} is the command. Each round starts a server with an empty store, waits
 * until it is ready, and puts values from 64 connections. The load comes from the process of the benchmark, which has
 * run against another server before: otherwise its own code would be compiled during the measurement. A round
 * also measures {@link dev.varve.bench.startup.Logins} and a {@link dev.varve.bench.startup.Restart} after a kill.
 */
@NullMarked
package dev.varve.bench.startup;

import org.jspecify.annotations.NullMarked;
