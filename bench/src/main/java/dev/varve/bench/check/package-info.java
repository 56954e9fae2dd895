/**
 * Checks that this build of Varve is no slower than another one.
 *
 * <p>{@link dev.varve.bench.check.SpeedCheck} is the command. It starts a {@link dev.varve.bench.check.Deployment} of
 * each {@link dev.varve.bench.check.Build}, and sends both the same requests of each
 * {@link dev.varve.bench.check.Workload}. {@link dev.varve.bench.check.Counting} counts the work for one client, and
 * {@link dev.varve.bench.check.Timing} measures the processor time for many.
 * {@link dev.varve.bench.check.ClusterCounting} counts all the work of a cluster with default settings. Each
 * {@link dev.varve.bench.check.Comparison} has a verdict.
 *
 * <p>{@link dev.varve.bench.check.Agent} and {@link dev.varve.bench.check.Patch} run inside the servers. They may
 * use only the JDK.
 */
@NullMarked
package dev.varve.bench.check;

import org.jspecify.annotations.NullMarked;
