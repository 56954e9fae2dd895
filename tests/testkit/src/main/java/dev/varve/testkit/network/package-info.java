/**
 * A network that can fail.
 *
 * <p>A {@link dev.varve.testkit.network.FaultProxy} forwards connections to one address. Each direction is a
 * {@link dev.varve.testkit.network.Flow}, whose {@link dev.varve.testkit.network.Conditions} can be changed at any
 * time.
 *
 * {@snippet class=dev.varve.testkit.network.ManualExamples region=proxy :
 * try (FaultProxy proxy = new FaultProxy(address, Framing.NONE, random)) {
 *     proxy.toTarget().set(Conditions.CUT);
 *     workload.run(); // It connects to proxy.address().
 *     proxy.toTarget().set(Conditions.GOOD);
 *     proxy.reset();
 * }
 * }
 *
 * <p>Threads: all types are thread-safe. Each connection has two virtual threads.
 */
@NullMarked
package dev.varve.testkit.network;

import org.jspecify.annotations.NullMarked;
