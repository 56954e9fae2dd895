/**
 * Holds a procedure of a cluster at one step, disturbs the cluster there, and lets it go on.
 *
 * <p>A {@link dev.varve.systemtests.steps.Trial} does that for one {@link dev.varve.systemtests.steps.Procedure}, one
 * step and one {@link dev.varve.systemtests.steps.Disturbance}. Its {@link dev.varve.systemtests.steps.Cluster} starts
 * from a {@link dev.varve.systemtests.steps.Layout}, with four {@link dev.varve.systemtests.steps.Machine}s in this
 * process. All their messages pass the {@link dev.varve.systemtests.steps.Network}, and
 * {@link dev.varve.systemtests.steps.Steps} names and holds them. {@link dev.varve.systemtests.steps.Clients} use all
 * nodes from the disturbance on.
 */
@NullMarked
package dev.varve.systemtests.steps;

import org.jspecify.annotations.NullMarked;
