package dev.varve.service.keys;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.replication.node.Replica;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.sequencer.users.ReadableRanges;
import dev.varve.sequencer.users.User;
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
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.Iterator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Objects;
import java.util.SequencedMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Counts the keys that users may read. Requests for the same ranges share a {@link Tally}, and all that arrive during
 * one update share the next one, unless they need {@linkplain #countNow a certain moment}. An update goes on when its
 * requests have given up, so that later ones find a result. Thread-safe.
 */
public final class KeyCounter {

    /** A small tally keeps at most 192 KiB. One user needs one for each database in which it may read. */
    private static final int TALLIES_MAX = 64;

    /** The tallies of each shard on the node, besides those. */
    private static final int SHARD_TALLIES = 3;

    /** The large tallies have equal parts of this memory, or of a part of the heap if that is less. */
    private static final long LARGE_BYTES = 8 << 20;

    private static final int HEAP_DIVISOR = 32;

    private static final long TURN_NANOS = TimeUnit.MILLISECONDS.toNanos(5);

    private final ReadPool pool;
    private final LongSupplier ticker;

    /** Their ranges belong to one store at a time. The least recently used one is first. */
    @GuardedBy("this")
    private final SequencedMap<Subject, Shared> tallies = new LinkedHashMap<>(16, 0.75f, true);

    /** @param exactKeys see {@link Tally#Tally} */
    private record Subject(List<KeyRange> ranges, long exactKeys) {}

    /** @param terms null if the request cancels the result when it gives up */
    private record Waiter(Tenant tenant, @Nullable ReadTerms terms, CompletableFuture<KeyCount> result) {}

    /** An update that has its moment, and waits for its turn. */
    private record Update(Tally.Moment moment, List<Waiter> waiters) {}

    KeyCounter(ReadPool pool, LongSupplier ticker) {
        this.pool = pool;
        this.ticker = ticker;
    }

    /** Makes the counts of a read of the root. Called on the thread of its request. */
    void count(Reading reading, CountsReader reader) {
        User user = reading.caller.current().user();
        List<CompletableFuture<KeyCount>> counts = new ArrayList<>();
        for (List<KeyRange> asked : reader.ranges()) {
            List<KeyRange> ranges = readable(user, asked);
            Waiter waiter = new Waiter(reading.caller.tenant(), reading.terms, new CompletableFuture<>());
            if (ranges.isEmpty()) {
                counts.add(CompletableFuture.completedFuture(KeyCount.NONE));
            } else {
                Shared shared = shared(reading.replica, ranges, Tally.EXACT_KEYS);
                counts.add(
                        reader.needsNew()
                                ? waiter.result
                                : waiter.result.exceptionally(_ -> {
                                    reader.getsOldCount();
                                    return shared.last;
                                }));
                shared.join(waiter);
            }
        }
        Executor suspended = reader.suspend();
        var _ = CompletableFuture.allOf(counts.toArray(CompletableFuture<?>[]::new))
                .whenComplete((_, failure) -> suspended.execute(() -> Reading.guarded(reading, () -> {
                    reading.requireOwn(KeyRange.all()); // After a split the count may have seen the trim.
                    if (failure == null) {
                        reader.counts(
                                counts.stream().map(CompletableFuture::join).toList());
                    } else {
                        reader.failed(ServiceException.ofRead(Objects.requireNonNull(failure.getCause())));
                    }
                })));
    }

    /**
     * Counts the keys of some ranges in the replica of a read, as they are during this call. The result fails with a
     * {@link ServiceException}. The caller must cancel it if it gives up.
     *
     * @param passedMicros the time up to which deadlines have passed; 0 for the present one
     */
    public CompletableFuture<KeyCount> countNow(Reading reading, List<KeyRange> ranges, long passedMicros) {
        Waiter waiter = new Waiter(reading.caller.tenant(), null, new CompletableFuture<>());
        shared(reading.replica, ranges, Tally.EXACT_KEYS).joinNow(waiter, passedMicros);
        return waiter.result;
    }

    /** Counts them a moment later, and estimates more than {@link Tally#FEW_KEYS}. */
    public CompletableFuture<KeyCount> estimate(Reading reading, List<KeyRange> ranges) {
        Waiter waiter = new Waiter(reading.caller.tenant(), reading.terms, new CompletableFuture<>());
        shared(reading.replica, ranges, Tally.FEW_KEYS).join(waiter);
        return waiter.result;
    }

    /** Like {@link #estimate}, but returns where the keys lie. */
    public CompletableFuture<KeySpread> spread(Replica replica, Tenant tenant, ReadTerms terms, List<KeyRange> ranges) {
        Waiter waiter = new Waiter(tenant, terms, new CompletableFuture<>());
        Shared shared = shared(replica, ranges, Tally.FEW_KEYS);
        shared.join(waiter);
        return waiter.result.thenApply(_ -> shared.spread);
    }

    /** Drops the tallies of a store that has been closed. */
    @SuppressWarnings("ReferenceEquality") // A store that replaces another one is a new object.
    public synchronized void forget(Store store) {
        tallies.values().removeIf(shared -> shared.store == store);
    }

    /** Returns the last count of the keys that a user may read in some ranges, or none. */
    synchronized KeyCount last(User user, List<KeyRange> ranges) {
        Shared shared = tallies.get(new Subject(readable(user, ranges), Tally.EXACT_KEYS));
        return shared == null ? KeyCount.NONE : shared.last;
    }

    public static List<KeyRange> readable(User user, List<KeyRange> ranges) {
        return ranges.stream()
                .flatMap(range -> ReadableRanges.of(user, range).stream())
                .toList();
    }

    @SuppressWarnings("ReferenceEquality") // A store that replaces another one is a new object.
    private synchronized Shared shared(Replica replica, List<KeyRange> ranges, long exactKeys) {
        Store store = replica.store();
        int shard = store.state().shard();
        tallies.entrySet()
                .removeIf(each -> each.getValue().store != store
                        && (each.getValue().shard == shard
                                || each.getKey().ranges.equals(ranges)));
        Shared shared =
                tallies.computeIfAbsent(new Subject(ranges, exactKeys), subject -> new Shared(replica, subject));
        if (tallies.size()
                > TALLIES_MAX + SHARD_TALLIES * store.state().resources().shardStores()) {
            tallies.pollFirstEntry().getValue().isDropped = true;
        }
        return shared;
    }

    private synchronized List<Shared> largeTallies() {
        return tallies.values().stream().filter(shared -> shared.isLarge).toList();
    }

    /** Returns the failure of a request whose count has not ended in time. */
    public static ServiceException late() {
        return new ServiceException(
                ServiceException.Kind.OVERLOADED,
                "the keys were not counted before the deadline (--request-timeout); the count goes on, so ask again");
    }

    /** A tally, and the requests that wait for it. */
    private final class Shared {

        final Store store;
        final int shard;
        volatile KeyCount last = KeyCount.NONE;
        volatile KeySpread spread = KeySpread.UNKNOWN;
        volatile boolean isLarge;

        /** True if no later request can find this tally. */
        volatile boolean isDropped;

        private final boolean hasSpread;

        /** Used by one turn at a time. */
        private final Tally tally;

        /** They have arrived before the running update began. */
        @GuardedBy("this")
        private final List<Waiter> served = new ArrayList<>();

        /** In the order of their moments. */
        @GuardedBy("this")
        private final Deque<Update> updates = new ArrayDeque<>();

        /** They have no moment yet. */
        @GuardedBy("this")
        private final List<Waiter> waiting = new ArrayList<>();

        @GuardedBy("this")
        private boolean isRunning;

        Shared(Replica replica, Subject subject) {
            this.store = replica.store();
            this.shard = store.state().shard();
            this.hasSpread = subject.exactKeys == Tally.FEW_KEYS;
            this.tally = new Tally(store, replica.overdue(), subject.ranges, subject.exactKeys);
        }

        void join(Waiter waiter) {
            synchronized (this) {
                waiting.add(waiter);
            }
            start(waiter.tenant);
        }

        void joinNow(Waiter waiter, long passedMicros) {
            synchronized (this) {
                fixMoment(passedMicros == 0 ? tally.now() : tally.at(passedMicros))
                        .waiters
                        .add(waiter);
            }
            start(waiter.tenant);
        }

        /** Queues an update to the present state, for all requests that have none. */
        private synchronized Update fixMoment(Tally.Moment moment) {
            updates.add(new Update(moment, new ArrayList<>(waiting)));
            waiting.clear();
            return updates.getLast();
        }

        private void start(Tenant tenant) {
            synchronized (this) {
                if (isRunning) {
                    return;
                }
                isRunning = true;
            }
            schedule(tenant, true);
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
            long begin = ticker.getAsLong();
            KeyCount count;
            try {
                tally.limitTo(shareBytes());
                if (begins) {
                    tally.begin(admit());
                }
                do {
                    count = tally.step();
                } while (count == null && ticker.getAsLong() - begin < TURN_NANOS);
            } catch (RuntimeException | Error e) { // The requests have to be answered all the same.
                tally.abandon();
                ServiceException failure = ServiceException.ofRead(e);
                take(true).forEach(waiter -> waiter.result.completeExceptionally(failure));
                return;
            }
            isLarge = tally.sizeBytes() > Tally.SMALL_BYTES / 2;
            if (count == null) {
                dismissLate();
                if (!isDropped || !stopIfUnwanted()) {
                    schedule(tenant, false);
                }
                return;
            }
            last = count;
            spread = hasSpread ? tally.spread() : KeySpread.UNKNOWN;
            if (isLarge) {
                long bytes = shareBytes();
                largeTallies().forEach(other -> other.limitIfIdle(bytes));
            }
            for (Waiter waiter : take(false)) {
                waiter.result.complete(count);
            }
            Tenant next = nextTenant();
            if (next != null) {
                schedule(next, true);
            }
        }

        private synchronized boolean stopIfUnwanted() {
            boolean isUnwanted = served.isEmpty() && waiting.isEmpty() && updates.isEmpty();
            if (isUnwanted) {
                tally.abandon();
                isRunning = false;
            }
            return isUnwanted;
        }

        /** Returns the memory that each large tally may take. */
        private long shareBytes() {
            long bytes = Math.min(LARGE_BYTES, store.state().environment().heapBytes() / HEAP_DIVISOR);
            return Math.max(
                    Tally.SMALL_BYTES, bytes / Math.max(1, largeTallies().size()));
        }

        private synchronized void limitIfIdle(long bytes) {
            if (!isRunning) {
                tally.limitTo(bytes);
            }
        }

        /** Takes the next update, and returns its moment. */
        private synchronized Tally.Moment admit() {
            if (updates.isEmpty()) {
                fixMoment(tally.now());
            }
            Update next = updates.remove();
            served.addAll(next.waiters);
            return next.moment;
        }

        /** Removes the requests that the update serves, or all of them if no update follows. */
        private synchronized List<Waiter> take(boolean stops) {
            if (stops) {
                while (!updates.isEmpty()) {
                    admit().snapshot().close();
                }
                served.addAll(waiting);
                waiting.clear();
                isRunning = false;
            }
            List<Waiter> taken = List.copyOf(served);
            served.clear();
            return taken;
        }

        /** Returns the tenant of the next update; null if no request waits. */
        private synchronized @Nullable Tenant nextTenant() {
            List<Waiter> next = updates.isEmpty() ? waiting : updates.getFirst().waiters;
            isRunning = !next.isEmpty();
            return isRunning ? next.getFirst().tenant : null;
        }

        private void dismissLate() {
            long now = ticker.getAsLong();
            List<Waiter> late = new ArrayList<>();
            Predicate<Waiter> hasGivenUp = waiter -> waiter.terms == null
                    ? waiter.result.isDone()
                    : now - waiter.terms.deadlineNanos() > 0 && late.add(waiter);
            synchronized (this) {
                served.removeIf(hasGivenUp);
                waiting.removeIf(hasGivenUp);
                for (Iterator<Update> all = updates.iterator(); all.hasNext(); ) {
                    Update update = all.next();
                    if (update.waiters.removeIf(hasGivenUp) && update.waiters.isEmpty()) {
                        update.moment.snapshot().close();
                        all.remove();
                    }
                }
            }
            late.forEach(waiter -> waiter.result.completeExceptionally(late()));
        }
    }
}
