/**
 * Shares what a node has too little of between its users: memory, threads and places in queues.
 *
 * <p>Everything is charged to a {@link dev.varve.sequencer.sharing.Tenant}. A {@link
 * dev.varve.sequencer.sharing.FairBudget} decides who gets more of a resource, and who has to give way. A {@link
 * dev.varve.sequencer.sharing.ThreadShare} is such a budget of threads.
 * {@code docs/design/memory.md#sharing-between-users} has the reasons.
 */
@NullMarked
package dev.varve.sequencer.sharing;

import org.jspecify.annotations.NullMarked;
