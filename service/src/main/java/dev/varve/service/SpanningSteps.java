package dev.varve.service;

import static java.util.Objects.requireNonNull;

import dev.varve.commands.operations.Operation;
import dev.varve.commands.shards.TwoRounds;
import dev.varve.commands.sharing.ThreadShare;
import dev.varve.storage.Stored;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * Runs steps of a read on keys of any shards. It first fetches the named keys in {@link TwoRounds}, so a step sees one
 * moment, and the users that the shards knew by then. If the rounds fail for any reason, or the step needs more than
 * they have fetched, {@link LockedSteps} run this step and all later ones. No step runs while a key is locked. One
 * thread at a time.
 */
final class SpanningSteps {

    private final Reading reading;
    private final ShardReads reads;
    private final ReadPool pool;
    private final LockedSteps locked;

    /** Null once the read takes locks. */
    private FetchedKeys.@Nullable Names names;

    private @Nullable SpanningKeys keys;

    /**
     * @param named the keys that the operations name
     * @param needsLocks true to try no rounds
     * @param met the key at which an earlier attempt has stopped, or null
     */
    SpanningSteps(
            Reading reading,
            List<Operation> operations,
            List<byte[]> named,
            boolean needsLocks,
            byte @Nullable [] met) {
        ThreadShare share = Operation.shareOf(operations);
        this.reading = reading;
        this.reads = reading.reads();
        this.pool = reads.waiting.within(share);
        this.locked = new LockedSteps(reading, reads, named, share);
        locked.meet(met);
        FetchedKeys.Names all = needsLocks || named.isEmpty() ? null : new FetchedKeys.Names(operations);
        // A read with too many keys for locks is always refused, and not only when it meets a write.
        this.names = all != null && all.lockBytes <= reads.lockMemory().bytesMax() ? all : null;
    }

    /** Returns the keys for the step that runs now. */
    SpanningKeys keys() {
        return keys != null ? keys : locked.keys();
    }

    /** Like {@link ReadPool#run}, for a step that ends in one turn. */
    void run(ReadPool.Step step) {
        FetchedKeys.Names wanted = names;
        if (wanted == null) {
            locked.run(step);
            return;
        }
        Executor suspended = reading.suspend();
        RoundCalls calls = new RoundCalls(reads, reading.caller, reading.terms.deadlineNanos(), wanted.wanted);
        var _ = calls.read().exceptionally(_ -> Optional.empty()).thenAccept(found -> {
            Runnable work = () -> {
                Runnable next = take(step, wanted, found.orElseThrow());
                calls.close();
                suspended.execute(() -> Reading.guarded(reading, next));
            };
            if (found.isEmpty() || !pool.begin(reading.caller.tenant(), work)) {
                calls.close();
                suspended.execute(() -> Reading.guarded(reading, () -> runUnderLocks(step)));
            }
        });
    }

    /** Returns the next step. */
    private Runnable take(ReadPool.Step step, FetchedKeys.Names wanted, List<@Nullable Stored> found) {
        try (SpanningKeys fetched = new SpanningKeys(reads, new FetchedKeys(wanted, found))) {
            keys = fetched;
            reading.requireTime();
            return requireNonNull(step.run());
        } catch (FetchedKeys.NeedsLocks e) {
            locked.meet(e.key);
            return () -> runUnderLocks(step);
        } catch (RuntimeException | Error e) { // The request has to be answered all the same.
            ServiceException failure = ServiceException.ofRead(e);
            return () -> reading.failed(failure);
        } finally {
            keys = null;
        }
    }

    private void runUnderLocks(ReadPool.Step step) {
        names = null;
        locked.run(step);
    }
}
