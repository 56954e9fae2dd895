package dev.varve.sequencer;

import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.quotas.QuotaExceeded;
import dev.varve.sequencer.quotas.QuotaMeter;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Asks the {@linkplain QuotaMeter meters} before a write is proposed, and refuses it or lets it wait. A command that
 * waits keeps its place on its keys, but no memory for values and no lock in another shard. It is admitted before it
 * runs again, so later commands cannot take its room. Guarded by the sequencer's lock.
 */
final class QuotaGate {

    private final WriteSequencer sequencer;
    private final Decider decider;
    private final ValueMemory memory;

    QuotaGate(WriteSequencer sequencer, Decider decider, ValueMemory memory) {
        this.sequencer = sequencer;
        this.decider = decider;
        this.memory = memory;
    }

    /** Returns whether a command may go on that has perhaps waited for a quota. */
    boolean resumes(PendingCommand pending) {
        return pending.awaitedCharge == null || admits(pending, pending.awaitedCharge);
    }

    /** Returns whether the write of a command may be proposed. Otherwise the command has failed, or waits. */
    boolean admits(PendingCommand pending, QuotaCharge charge) {
        QuotaCharge former = pending.charge;
        if (charge.meters().isEmpty() || (former != null && former.covers(charge))) {
            return true;
        } else if (former != null) {
            cancel(former, null);
            pending.charge = null;
        }
        boolean hasWaited = pending.awaitedCharge != null;
        pending.awaitedCharge = null;
        Runnable retry = () -> sequencer.locked(() -> decider.waiting.wake(pending));
        List<Operation> operations = pending.command.operations();
        boolean takes = !operations.isEmpty()
                && pending.command.changes().isEmpty()
                && operations.stream().filter(Operation::takes).count() + charge.takers == operations.size();
        for (QuotaMeter meter : charge.meters()) {
            long bytes = charge.bytes(meter);
            QuotaMeter.Verdict verdict = meter.admit(bytes, takes, pending.submittedNanos, retry);
            if (verdict == QuotaMeter.Verdict.PASSES) {
                continue;
            }
            cancel(charge, meter);
            if (verdict != QuotaMeter.Verdict.WAITS) {
                return !decider.isRefused(
                        pending,
                        verdict == QuotaMeter.Verdict.FULL
                                ? QuotaExceeded.full(meter.quota())
                                : QuotaExceeded.tooLarge(meter.quota(), bytes));
            } else if (!hasWaited) {
                meter.slowed();
            }
            await(pending, charge);
            return false;
        }
        pending.charge = charge;
        return true;
    }

    /** @param end the first meter that has not admitted the charge; null if all have */
    private static void cancel(QuotaCharge charge, @Nullable QuotaMeter end) {
        charge.meters().stream().takeWhile(meter -> meter != end).forEach(meter -> meter.cancel(charge.bytes(meter)));
    }

    private void await(PendingCommand pending, QuotaCharge charge) {
        if (pending.role != null) {
            var _ = pending.role.stopped(Run.Wait.MEMORY); // A spanning write ends its attempt.
        }
        memory.reduce(pending, 0);
        decider.waiting.enqueue(pending);
        pending.progress().state = Progress.State.OTHER;
        pending.awaitedCharge = charge;
    }
}
