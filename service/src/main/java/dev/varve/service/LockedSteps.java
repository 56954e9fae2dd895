package dev.varve.service;

import static java.util.Objects.requireNonNull;

import dev.varve.commands.shards.LockSet;
import dev.varve.commands.shards.Setback;
import dev.varve.commands.sharing.Tenant;
import dev.varve.commands.sharing.ThreadShare;
import dev.varve.storage.StoreException;
import java.util.List;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * Runs steps of a read under locks. A step counts only if each leader confirms its lock afterwards. Otherwise the step
 * is repeated. The locks end before the request goes on, since its front end may make it wait, or give it up. One
 * thread at a time.
 */
final class LockedSteps {

    private final Reading reading;
    private final ShardReads reads;
    private final Tenant tenant;
    private final ReadPool pool;

    /** The keys that the read has named, and those that its steps have met. */
    private List<byte[]> named;

    private @Nullable SpanningKeys keys;
    private int tries;

    /** @param share the threads to which the steps are confined anyway, or null */
    LockedSteps(Reading reading, ShardReads reads, List<byte[]> named, @Nullable ThreadShare share) {
        this.reading = reading;
        this.reads = reads;
        this.tenant = reading.caller.tenant();
        this.pool = reads.waiting.within(share);
        this.named = named;
    }

    /** Returns the keys for the step that runs now. */
    SpanningKeys keys() {
        return requireNonNull(keys, "a step runs");
    }

    /** Like {@link ReadPool#run}, for a step that ends in one turn. */
    void run(ReadPool.Step step) {
        reading.waitsFor(ReadRequest.Wait.LOCK);
        lock(step, reading.suspend());
    }

    private void lock(ReadPool.Step step, Executor suspended) {
        reads.locks().lock(tenant, named, List.of(), reading.terms.deadlineNanos(), (locks, failure) -> {
            if (locks == null) {
                fail(requireNonNull(failure), suspended);
                return;
            }
            Runnable free =
                    locks.sizeBytes() <= RoutedRead.FREE_BYTES ? () -> {} : reads.tryHold(tenant, locks.sizeBytes());
            if (free == null) {
                again(locks, Setback.of(Setback.Next.PAUSE, "this node lacks memory for the keys"), step, suspended);
            } else if (!pool.begin(tenant, () -> read(locks, free, step, suspended))) {
                free.run();
                locks.close();
                fail(new StoreException(StoreException.Kind.OVERLOADED, "too many reads wait for a thread"), suspended);
            }
        });
    }

    private void read(LockSet locks, Runnable free, ReadPool.Step step, Executor suspended) {
        Runnable next;
        try (SpanningKeys locked = new SpanningKeys(reads, locks)) {
            keys = locked;
            reading.requireTime();
            Caller checked = reading.caller.current();
            Runnable result = requireNonNull(step.run());
            next = () -> {
                if (checked.isCurrent()) {
                    result.run();
                } else { // The shards may have seen a change of rights before this node has.
                    run(step);
                }
            };
        } catch (RuntimeException | Error e) { // Also a failure may be due to keys that were not locked any more.
            ServiceException failure = ServiceException.ofRead(e);
            next = () -> reading.failed(failure);
        } finally {
            keys = null;
            free.run();
        }
        confirm(locks, next, step, suspended);
    }

    private void confirm(LockSet locks, Runnable next, ReadPool.Step step, Executor suspended) {
        if (reads.has(ShardReads.PlantedBug.CONFIRMS_NO_LOCK) && locks.setback() == null) {
            locks.close();
            suspended.execute(next);
            return;
        }
        locks.confirm(setback -> {
            if (setback != null) {
                again(locks, setback, step, suspended);
                return;
            }
            named = locks.keys();
            locks.shards().forEach(shard -> reads.shards.router().answered(shard.revision()));
            reads.awaitUsers(locks.revision(), reading.terms.deadlineNanos(), failure -> {
                if (failure == null) {
                    suspended.execute(() -> Reading.guarded(reading, next));
                } else {
                    fail(failure, suspended);
                }
            });
        });
    }

    private void again(LockSet locks, Setback setback, ReadPool.Step step, Executor suspended) {
        locks.close();
        named = locks.keys();
        if (setback.isFinal() || reads.nanos() - reading.terms.deadlineNanos() >= 0) {
            fail(setback.failure(), suspended);
        } else {
            reads.later(() -> lock(step, suspended), setback.pauseMillis(++tries));
        }
    }

    private void fail(StoreException failure, Executor suspended) {
        suspended.execute(() -> reading.failed(ServiceException.of(failure)));
    }
}
