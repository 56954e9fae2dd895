/**
 * Shared parts of tests: simulated files and clock, a model of the store, seeds and golden files.
 *
 * <p>{@link dev.varve.testkit.SimulatedFileSystem} replaces the disk. It knows which sectors of each file and which
 * names of each directory are written and which are synced. A test can kill the process or cut the power between any
 * two calls. The next start then finds one of the states that a real device could have. A
 * {@link dev.varve.testkit.FaultPlan} makes calls fail, write only a part, report false success, or stop the machine.
 *
 * {@snippet class=dev.varve.testkit.ManualExamples region=faults :
 * SimulatedEnvironment machine = SimulatedEnvironment.create(seed);
 * FaultPlan faults = machine.files().faults();
 * try (Store store = Store.open(directory, options, machine.environment())) {
 *     faults.failOnce(FaultPlan.kinds(Set.of(CallKind.SYNC)), 3, FaultPlan::inputOutputError);
 *     workload.accept(store);
 * }
 * SimulatedFileSystem next = machine.files().afterPowerCut(random, CrashMode.HALF_LOST);
 * }
 *
 * <p>{@link dev.varve.testkit.ModelStore} is a model of the store: a sorted map that keeps its history.
 *
 * <p>All random choices depend on a seed ({@link dev.varve.testkit.Seeds}). A failing test prints the command that
 * repeats it.
 *
 * <p>Threads: objects that a store uses are thread-safe. Models and generators belong to one thread.
 */
@NullMarked
package dev.varve.testkit;

import org.jspecify.annotations.NullMarked;
