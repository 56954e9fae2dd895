package dev.varve.service;

import static java.util.Objects.requireNonNull;

import dev.varve.commands.shards.Descriptor;
import dev.varve.commands.shards.LockSet;
import dev.varve.commands.shards.RemoteKeys;
import dev.varve.commands.sharing.Tenant;
import dev.varve.commands.sharing.ThreadShare;
import dev.varve.commands.users.ReadableRanges;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Runs steps of a read on keys that were locked. It locks them, opens snapshots, and lets each leader confirm and end
 * its lock. Only then does the step run, so writers never wait for a client's script. If the step meets a further key,
 * all that is repeated with more locks: first with this key, then with the shards of such keys, and at last with all
 * shards. So the keys that a script has not named repeat it at most three times. One thread at a time.
 */
final class LockedSteps {

    private final Reading reading;
    private final ShardReads reads;
    private final Tenant tenant;
    private final ReadPool pool;

    /** The keys that the read has named. */
    private final List<byte[]> named;

    /** The keys at which steps have stopped. */
    private final List<byte[]> met = new ArrayList<>(0);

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
        new Attempt(step, reading.suspend()).begin();
    }

    /** Notes the key at which a step has stopped, unless it is null or was named. */
    void meet(byte @Nullable [] key) {
        if (key != null && named.stream().noneMatch(each -> Arrays.equals(each, key))) {
            met.add(key);
        }
    }

    /** Returns the ranges to lock besides the single keys, as far as the user may read. Each lies in one shard. */
    private List<KeyRange> rangesToLock() {
        if (met.size() < 2) {
            return List.of();
        }
        return reads.cut(ReadableRanges.of(reading.caller.current().user(), KeyRange.all())).stream()
                .filter(own -> {
                    // This also asks for an unknown leader, in time for the next repetition.
                    boolean hasLeader = hasLeader(own.getFirst());
                    return (met.size() > 2 && hasLeader) || met.stream().anyMatch(ShardReads.hull(own)::contains);
                })
                .flatMap(List::stream)
                .toList();
    }

    /** A shard that is down must not fail a read that may never need it. */
    private boolean hasLeader(KeyRange range) {
        int shard = reads.shards.map().shardWith(Descriptor.start(range)).id();
        return reads.shards.router().leader(shard) != null;
    }

    private final class Attempt extends PooledRequest {
        private final ReadPool.Step step;
        private final Executor suspended;
        private final ShardSnapshots snapshots = ShardSnapshots.until(reads, reading.terms.deadlineNanos());
        private final LockSet scans = reads.locks().none(tenant);
        private volatile @Nullable LockSet held;
        private final AtomicReference<@Nullable Runnable> freeMemory = new AtomicReference<>();

        Attempt(ReadPool.Step step, Executor suspended) {
            super(LockedSteps.this.reads, LockedSteps.this.tenant);
            this.step = step;
            this.suspended = suspended;
        }

        void begin() {
            take(() -> {
                List<KeyRange> ranges = rangesToLock();
                List<byte[]> single =
                        Stream.concat(named.stream(), met.stream()).toList();
                reads.locks().lock(tenant, single, ranges, reading.terms.deadlineNanos(), (locks, failure) -> {
                    if (locks == null) {
                        failed(ServiceException.of(requireNonNull(failure)));
                    } else {
                        held = locks;
                        locks.closeAfter(SnapshotPart.LOCKED_MILLIS_MAX);
                        suspend().execute(() -> open(locks, ranges));
                    }
                });
            });
        }

        private void open(LockSet locks, List<KeyRange> ranges) {
            long bytes = locks.sizeBytes();
            Runnable free = bytes <= RoutedRead.FREE_BYTES ? () -> {} : reads.tryHold(tenant, bytes);
            if (free == null) {
                again(new ServiceException(ServiceException.Kind.OVERLOADED, "this node lacks memory for the keys"));
                return;
            }
            freeMemory.set(free);
            List<KeyRange> cut = locks.shards().stream()
                    .flatMap(shard -> ShardReads.clip(ranges, shard.descriptor()).stream())
                    .toList();
            LockedKeys locked = new LockedKeys(
                    locks.keys(), locks.shown(), cut, snapshots, new RemoteKeys(scans), reading.replica.times());
            var _ = SnapshotPart.openLocked(reads, reading.caller, locks, locked::rangesToOpen, 0, snapshots)
                    .whenComplete((_, failure) -> take(() -> {
                        if (failure == null) {
                            confirmed(locks, locked);
                        } else if (SnapshotPart.mayPass(failure, locks)) {
                            again(ServiceException.ofFuture(failure));
                        } else {
                            failed(ServiceException.ofFuture(failure));
                        }
                    }));
        }

        /** The shards may have seen a change of rights before this node has. */
        private void confirmed(LockSet locks, LockedKeys locked) {
            held = null;
            locks.shards().forEach(shard -> reads.shards.router().answered(shard.revision()));
            reads.awaitUsers(locks.revision(), reading.terms.deadlineNanos(), failure -> {
                if (failure != null) {
                    failed(ServiceException.of(failure));
                } else if (!pool.begin(tenant, () -> take(() -> read(locked)))) {
                    failed(new ServiceException(ServiceException.Kind.OVERLOADED, "too many reads wait for a thread"));
                }
            });
        }

        private void read(LockedKeys locked) {
            Runnable next;
            try {
                next = apply(locked);
            } catch (LockedKeys.NotLocked stop) {
                meet(stop.key);
                close();
                new Attempt(step, suspended).begin();
                return;
            } catch (StoreException | ServiceException e) {
                ServiceException failure = ServiceException.ofRead(e);
                if (!SnapshotPart.mayPass(failure, scans) && failure.kind() != ServiceException.Kind.SNAPSHOT_EXPIRED) {
                    throw failure;
                }
                again(failure);
                return;
            }
            close();
            suspended.execute(() -> Reading.guarded(reading, next));
        }

        private Runnable apply(LockedKeys locked) {
            try (SpanningKeys all = new SpanningKeys(reads, locked)) {
                keys = all;
                reading.requireTime();
                return requireNonNull(step.run());
            } finally {
                keys = null;
            }
        }

        private void again(ServiceException failure) {
            if (!RoutedRead.hasTimeAfter(failure, reading.terms.deadlineNanos() - reads.nanos())) {
                failed(failure);
            } else {
                close();
                reads.later(() -> new Attempt(step, suspended).begin(), RoutedRead.pauseMillis(tries++));
            }
        }

        @Override
        public void failed(ServiceException failure) {
            close();
            suspended.execute(() -> reading.failed(failure));
        }

        private void close() {
            Optional.ofNullable(held).ifPresent(LockSet::close);
            snapshots.close();
            Optional.ofNullable(freeMemory.getAndSet(null)).ifPresent(Runnable::run);
        }
    }
}
