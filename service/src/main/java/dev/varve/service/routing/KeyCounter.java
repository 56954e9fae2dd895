package dev.varve.service.routing;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.commands.OverdueKeys;
import dev.varve.commands.sharing.Tenant;
import dev.varve.commands.users.ReadableRanges;
import dev.varve.commands.users.User;
import dev.varve.service.CountsReader;
import dev.varve.service.ReadPool;
import dev.varve.service.ReadTerms;
import dev.varve.service.Reading;
import dev.varve.service.ServiceException;
import dev.varve.service.counts.KeyCount;
import dev.varve.service.counts.KeySpread;
import dev.varve.service.counts.Tally;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Store;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Objects;
import java.util.SequencedMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Counts the keys that users may read. Requests for the same ranges share a {@link Tally}, and all that arrive during
 * one update share the next one. An update goes on when its requests have given up, so that later ones find a result.
 * Thread-safe.
 */
final class KeyCounter {

    /** A tally keeps at most 192 KiB. One user needs one for each database in which it may read. */
    private static final int TALLIES_MAX = 64;

    /** The tallies of each shard on the node, besides those. */
    private static final int SHARD_TALLIES = 2;

    private static final long TURN_NANOS = TimeUnit.MILLISECONDS.toNanos(5);

    private final ReadPool pool;
    private final LongSupplier ticker;

    /** By their ranges, which belong to one store at a time. The least recently used one is first. */
    @GuardedBy("this")
    private final SequencedMap<List<KeyRange>, Shared> tallies = new LinkedHashMap<>(16, 0.75f, true);

    private record Waiter(Tenant tenant, ReadTerms terms, CompletableFuture<KeyCount> result) {}

    KeyCounter(ReadPool pool, LongSupplier ticker) {
        this.pool = pool;
        this.ticker = ticker;
    }

    /**
     * Makes the counts of a read of the root. Called on the thread of its request.
     *
     * @param inShards runs in place of the answer if shards have been enabled, since the root may be trimmed then
     */
    void count(Reading reading, CountsReader reader, Runnable inShards) {
        User user = reading.caller.current().user();
        List<CompletableFuture<KeyCount>> counts = new ArrayList<>();
        for (List<KeyRange> asked : reader.ranges()) {
            List<KeyRange> ranges = readable(user, asked);
            Waiter waiter = new Waiter(reading.caller.tenant(), reading.terms, new CompletableFuture<>());
            if (ranges.isEmpty()) {
                counts.add(CompletableFuture.completedFuture(KeyCount.NONE));
            } else {
                Shared shared = shared(reading.store, reading.replica.overdue(), ranges);
                counts.add(reader.needsNew() ? waiter.result : waiter.result.exceptionally(_ -> shared.last));
                shared.join(waiter);
            }
        }
        Executor suspended = reader.suspend();
        var _ = CompletableFuture.allOf(counts.toArray(CompletableFuture<?>[]::new))
                .whenComplete((_, failure) -> suspended.execute(() -> {
                    if (reading.hasShards()) {
                        Reading.guarded(reader, inShards);
                    } else if (failure == null) {
                        reader.counts(
                                counts.stream().map(CompletableFuture::join).toList());
                    } else {
                        reader.failed(ServiceException.ofRead(Objects.requireNonNull(failure.getCause())));
                    }
                }));
    }

    /** Counts the keys of some ranges in the replica of a read. The result fails with a {@link ServiceException}. */
    CompletableFuture<KeyCount> count(Reading reading, List<KeyRange> ranges) {
        Waiter waiter = new Waiter(reading.caller.tenant(), reading.terms, new CompletableFuture<>());
        shared(reading.store, reading.replica.overdue(), ranges).join(waiter);
        return waiter.result;
    }

    /** Like {@link #count(Reading, List)}, but returns where the keys lie. */
    CompletableFuture<KeySpread> spread(Reading reading, List<KeyRange> ranges) {
        Waiter waiter = new Waiter(reading.caller.tenant(), reading.terms, new CompletableFuture<>());
        Shared shared = shared(reading.store, reading.replica.overdue(), ranges);
        shared.join(waiter);
        return waiter.result.thenApply(_ -> shared.spread);
    }

    /** Drops the tallies of a store that has been closed. */
    @SuppressWarnings("ReferenceEquality") // A store that replaces another one is a new object.
    synchronized void forget(Store store) {
        tallies.values().removeIf(shared -> shared.store == store);
    }

    /** Returns the last count of the keys that a user may read in some ranges, or none. */
    synchronized KeyCount last(User user, List<KeyRange> ranges) {
        Shared shared = tallies.get(readable(user, ranges));
        return shared == null ? KeyCount.NONE : shared.last;
    }

    static List<KeyRange> readable(User user, List<KeyRange> ranges) {
        return ranges.stream()
                .flatMap(range -> ReadableRanges.of(user, range).stream())
                .toList();
    }

    @SuppressWarnings("ReferenceEquality") // A store that replaces another one is a new object.
    private synchronized Shared shared(Store store, OverdueKeys overdue, List<KeyRange> ranges) {
        int shard = store.state().shard();
        tallies.entrySet()
                .removeIf(each -> each.getValue().store != store
                        && (each.getValue().shard == shard || each.getKey().equals(ranges)));
        Shared shared = tallies.computeIfAbsent(ranges, _ -> new Shared(store, new Tally(store, overdue, ranges)));
        if (tallies.size()
                > TALLIES_MAX + SHARD_TALLIES * store.state().resources().shardStores()) {
            tallies.pollFirstEntry();
        }
        return shared;
    }

    /** A tally, and the requests that wait for it. */
    private final class Shared {

        final Store store;
        final int shard;
        volatile KeyCount last = KeyCount.NONE;
        volatile KeySpread spread = KeySpread.UNKNOWN;

        /** Used by one turn at a time. */
        private final Tally tally;

        /** They have arrived before the running update began. */
        @GuardedBy("this")
        private final List<Waiter> served = new ArrayList<>();

        @GuardedBy("this")
        private final List<Waiter> waiting = new ArrayList<>();

        @GuardedBy("this")
        private boolean isRunning;

        Shared(Store store, Tally tally) {
            this.store = store;
            this.shard = store.state().shard();
            this.tally = tally;
        }

        void join(Waiter waiter) {
            synchronized (this) {
                waiting.add(waiter);
                if (isRunning) {
                    return;
                }
                isRunning = true;
            }
            schedule(waiter.tenant, true);
        }

        /** The tallies bound this work, so it needs no place in the queue of the pool. */
        private void schedule(Tenant tenant, boolean begins) {
            if (!pool.goOn(tenant, () -> turn(tenant, begins))) {
                tally.abandon();
                take(true)
                        .forEach(waiter -> waiter.result.completeExceptionally(
                                new ServiceException(ServiceException.Kind.STOPPING, "the server is stopping")));
            }
        }

        private void turn(Tenant tenant, boolean begins) {
            if (begins) {
                admit();
            }
            long begin = ticker.getAsLong();
            KeyCount count;
            try {
                do {
                    count = tally.step();
                } while (count == null && ticker.getAsLong() - begin < TURN_NANOS);
            } catch (RuntimeException | Error e) { // The requests have to be answered all the same.
                ServiceException failure = ServiceException.ofRead(e);
                take(true).forEach(waiter -> waiter.result.completeExceptionally(failure));
                return;
            }
            if (count == null) {
                dismissLate();
                schedule(tenant, false);
                return;
            }
            last = count;
            spread = tally.spread();
            for (Waiter waiter : take(false)) {
                waiter.result.complete(count);
            }
            Tenant next = nextTenant();
            if (next != null) {
                schedule(next, true);
            }
        }

        private synchronized void admit() {
            served.addAll(waiting);
            waiting.clear();
        }

        /** Removes the requests that the update serves, or all of them if no update follows. */
        private synchronized List<Waiter> take(boolean stops) {
            if (stops) {
                admit();
                isRunning = false;
            }
            List<Waiter> taken = List.copyOf(served);
            served.clear();
            return taken;
        }

        /** Returns the tenant of the next update; null if no request waits. */
        private synchronized @Nullable Tenant nextTenant() {
            isRunning = !waiting.isEmpty();
            return isRunning ? waiting.getFirst().tenant : null;
        }

        private void dismissLate() {
            long now = ticker.getAsLong();
            List<Waiter> late = new ArrayList<>();
            synchronized (this) {
                for (List<Waiter> waiters : List.of(served, waiting)) {
                    waiters.removeIf(waiter -> now - waiter.terms.deadlineNanos() > 0 && late.add(waiter));
                }
            }
            late.forEach(waiter -> waiter.result.completeExceptionally(new ServiceException(
                    ServiceException.Kind.OVERLOADED,
                    "the keys were not counted before the deadline (--request-timeout); the count goes on, so ask"
                            + " again")));
        }
    }
}
