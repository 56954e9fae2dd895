/**
 * What every test of a cluster checks and reports, whatever its subject.
 *
 * <p>A fixture whose nodes run in the test's process gives each of them the same
 * {@link dev.varve.testkit.cluster.Invariants}, and closes that last. {@link dev.varve.testkit.cluster.FailureReport}
 * adds the stalls, elections and broken invariants to the failure of a test.
 */
@NullMarked
package dev.varve.testkit.cluster;

import org.jspecify.annotations.NullMarked;
