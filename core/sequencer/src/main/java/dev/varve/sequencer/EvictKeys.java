package dev.varve.sequencer;

import dev.varve.sequencer.events.KeyEvent;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.sequencer.quotas.Quota;
import dev.varve.sequencer.quotas.QuotaMeter;
import dev.varve.storage.Stored;
import java.util.BitSet;
import java.util.List;

/**
 * Deletes keys to make room under a quota, a collection with all its rows. Only the leader submits it. The value of the
 * result is a {@link BitSet} of the victims that were deleted.
 *
 * @param quota the quota under which the victims were chosen. If it has changed since, nothing is deleted
 * @param insists if false, the operation names no keys and never waits. It then spares the keys that were written since
 *     they were chosen, and those on which commands are queued
 */
public record EvictKeys(QuotaMeter meter, Quota quota, List<Victim> victims, boolean insists) implements Operation {

    /** A key as it was when it was chosen. */
    @SuppressWarnings("ArrayRecordComponent") // Never compared.
    public record Victim(byte[] key, long revision, long sizeBytes) {}

    @Override
    public List<byte[]> keys() {
        return insists ? victims.stream().map(Victim::key).toList() : List.of();
    }

    @Override
    public List<byte[]> keysWithValue() {
        return List.of();
    }

    @Override
    public boolean staysInShard() {
        return true;
    }

    @Override
    public Result apply(KeyView keys) {
        WriteView view = (WriteView) keys;
        view.prior().needThread();
        BitSet deleted = new BitSet();
        for (int i = 0; i < victims.size() && meter.isFor(quota); i++) {
            Victim victim = victims.get(i);
            if (quota.covers(victim.key) && mayGo(victim, view.prior())) {
                view.delete(victim.key);
                view.emit(KeyEvent.EVICTED, victim.key);
                deleted.set(i);
            }
        }
        return new Result(null, deleted.cardinality(), deleted.toByteArray());
    }

    private boolean mayGo(Victim victim, PriorState prior) {
        Stored stored = prior.peek(victim.key);
        return stored != null
                && !stored.isCold()
                && quota.whenFull().mayEvict(stored.deadlineMicros()) // The key may have lost its deadline since.
                && (insists || stored.revision() == victim.revision)
                && prior.key(victim.key, PriorState.Need.VERSION).exists; // An overdue key is left to expiry.
    }
}
