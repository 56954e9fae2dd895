/**
 * Records what clients observe of a store, and checks whether a store that executes one operation at a time could have
 * behaved like that.
 *
 * <p>Before a client sends an {@link dev.varve.testkit.history.Operation}, it starts a call with
 * {@link dev.varve.testkit.history.Recorder}. Afterwards it reports the {@link dev.varve.testkit.history.Outcome}.
 * {@link dev.varve.testkit.history.LinearizabilityChecker} checks the resulting
 * {@link dev.varve.testkit.history.Call}s, and {@link dev.varve.testkit.history.HistoryFile} stores them as JSON lines.
 *
 * {@snippet class=dev.varve.testkit.history.ManualExamples region=history :
 * Recorder.Begun begun = recorder.begin(client, Operation.put("k", "v1"));
 * long revision = put("k", "v1");
 * calls.add(begun.end(Outcome.done(), revision));
 * Verdict verdict = LinearizabilityChecker.withDefaults().check(calls);
 * }
 *
 * <p>Commands on several keys have checkers of their own: {@link dev.varve.testkit.history.SerializabilityChecker} for
 * named keys, and {@link dev.varve.testkit.history.ScanChecker} for scans and counts. A
 * {@link dev.varve.testkit.history.WriteSequence} compares watches and snapshots with real time.
 *
 * <p>Threads: the recorder and the sequence are thread-safe. All other objects are immutable or belong to one thread.
 */
@NullMarked
package dev.varve.testkit.history;

import org.jspecify.annotations.NullMarked;
