/**
 * Decides writes in one order, each against the state that the writes before it leave, committed or not.
 *
 * <p>A {@link dev.varve.sequencer.Command} has conditions, plain changes and operations;
 * {@link dev.varve.sequencer.Write} builds one. {@link dev.varve.sequencer.WriteSequencer} decides it against the
 * applied state ({@link dev.varve.sequencer.StateReader}) and its own uncommitted writes, and sends the resulting puts
 * and deletes to the log ({@link dev.varve.sequencer.Proposer}). {@link dev.varve.sequencer.LocalSequencer} does that
 * for a store without a cluster:
 *
 * {@snippet class=dev.varve.sequencer.ManualExamples region=submit :
 * Write write = new Write().ifAbsent(key).put(key, value).increment(counter, 1);
 * sequencer.submit(write.command(Sender.SYSTEM), Durability.MAJORITY, callback);
 * }
 *
 * <p>An operation is one small function. The view does the rest: order, rights, limits, expiry and reads from disk.
 *
 * {@snippet class=dev.varve.sequencer.ManualExamples region=operation :
 * record Length(byte[] key) implements Operation.OnKey {
 *     @Override
 *     public Result apply(KeyView view) {
 *         StoredValue value = view.get(key);
 *         return Result.of(value == null ? 0 : value.bytes().length);
 *     }
 * }
 * }
 *
 * <p>The classes form these groups. Each begins with the one to read first.
 *
 * <ul>
 *   <li><b>A put:</b> {@code WriteSequencer}, {@code PendingCommand}, {@code Admission}, {@code Decider}, {@code
 *       Overlay}, {@code Outbox}. A plain put needs no other group.
 *   <li><b>Conditions and operations:</b> {@code Condition}, {@code Run}, {@code WriteView}, {@code PriorState}, {@code
 *       SlowRuns}, {@code WaitingCommands}, {@code KeyClaims}.
 *   <li><b>Expiry:</b> {@code KeyExpiry}, {@code ExpiryTime}, {@code DueKeys}, {@code EndKeys}, {@code OverdueKeys}.
 *   <li><b>Large writes:</b> {@code PieceWriter}, {@code UploadStep}, {@code RowSweeper}, {@code ValueMemory}.
 *   <li><b>Repeated requests:</b> {@code RequestTable}, {@code RequestId}, {@code RequestRecord}.
 *   <li><b>Rights and quotas:</b> {@code CommandRights}, {@code UserBarrier}, {@code QuotaGate}, {@code EvictKeys}.
 * </ul>
 *
 * <p>Each shard has its own sequencer, and plugs into it by {@link dev.varve.sequencer.ShardHooks}. A store without
 * shards has no hooks, and its commands have no {@link dev.varve.sequencer.Role}.
 *
 * <p>Threads: {@code submit} never blocks and may be called from any thread. The callback is called once, on the
 * caller's thread, the committing thread, a thread of the read pool, or the thread of another caller. It must be
 * quick, and must not block or throw. The sequencer holds no lock while it calls.
 */
@NullMarked
package dev.varve.sequencer;

import org.jspecify.annotations.NullMarked;
