package dev.varve.service.watch;

import dev.varve.commands.sharing.Tenant;
import dev.varve.storage.Changes;
import dev.varve.storage.Event;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.io.OwnedThread;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Gives each write to the watches that keep up and that it concerns. One thread reads the log once for all of them. It
 * sleeps while there are none.
 *
 * <p>It gives out writes in rounds. A round goes up to the revision that was visible when it began. A watch that joins
 * gets the writes of all later rounds. It reads those before by itself.
 *
 * <p>While several tenants watch, each may cause only so much work in one round. Its further watches then fall behind,
 * and read the log by themselves. So a flood of writes to one tenant's watches does not delay those of the others.
 */
final class WatchFeeder implements AutoCloseable {

    private static final Logger logger = LoggerFactory.getLogger(WatchFeeder.class);
    private static final Duration LONGEST_WAIT = Duration.ofSeconds(1);

    /** Rounds are at least this far apart, so that many writes wake this thread and those of the clients only once. */
    private static final long PAUSE_NANOS = TimeUnit.MICROSECONDS.toNanos(500);

    /** Tasks that the threads of the clients have not run yet. Beyond that, the writes stay in the log. */
    private static final int TASKS_MAX = 16;

    /** The approximate memory of the writes that are sent together. */
    private static final int TASK_BYTES_MAX = 256 << 10;

    private static final int DELIVERY_BYTES = 64;
    private static final int WRITES_MAX = 1024;

    /** A watch that must read more than this would get too many others meanwhile. */
    private static final int NEAR_WRITES = 4096;

    /** The work of one tenant in one round, in deliveries. */
    static final int TENANT_WORK_MAX = 64 << 10;

    /** Picking a prefix's part of so many changes counts as one delivery. */
    private static final int DELIVERY_CHANGES = 16;

    private final Supplier<Store> store;
    private final WatchGroups groups = new WatchGroups();
    private final OwnedThread thread = new OwnedThread("varve-watch", this::run);
    private final Semaphore tasks = new Semaphore(TASKS_MAX);
    private boolean running;

    /** The revision up to which the current round goes; negative while there is no watch. Guarded by this. */
    private long round = -1;

    /** Everything up to this revision was given out. */
    private volatile long delivered;

    /** The next tasks, by the threads that run them. Used by the feeder's thread, like the following field. */
    private final Map<Executor, List<Delivery>> gathered = new HashMap<>();

    private long gatheredBytes;

    /** The work that each tenant has caused in this round. Used by the feeder's thread. */
    private final Map<Tenant, long[]> work = new HashMap<>();

    /** @param write null if the watch must read the log by itself from here on */
    private record Delivery(Watch watch, @Nullable WatchedWrite write) {}

    WatchFeeder(Supplier<Store> store) {
        this.store = store;
    }

    /**
     * Adds a watch, which gets all writes of later rounds.
     *
     * @return the revision up to which it must read the log by itself; -1 if that is too far, and it was not added
     */
    synchronized long join(Watch watch) {
        if (round - watch.position() > NEAR_WRITES) {
            return -1;
        }
        groups.add(watch);
        if (round < 0) {
            round = watch.position();
            delivered = round;
            if (!running) {
                running = true;
                thread.start();
            }
            thread.wake();
        }
        return round;
    }

    synchronized void leave(Watch watch) {
        groups.remove(watch);
    }

    long delivered() {
        return delivered;
    }

    int count() {
        return groups.count();
    }

    private void run() {
        while (!thread.isStopping()) {
            long from = begin();
            if (from < 0) {
                thread.await(Long.MAX_VALUE);
                continue;
            }
            try {
                Store now = store.get();
                try (Changes changes = now.changes(from, groups::isWatched)) {
                    feed(now, changes);
                }
            } catch (StoreException e) { // Such as a store that another one replaces. Each watch finds out by itself.
                logger.info("The watches read the log by themselves for now: {}", e.getMessage());
                dropAll();
            } catch (InterruptedException | RuntimeException | Error e) {
                logger.error("The watches read the log by themselves after an unexpected error", e);
                dropAll();
            }
        }
    }

    private synchronized long begin() {
        if (groups.count() == 0) {
            round = -1;
        }
        return round;
    }

    private void feed(Store now, Changes changes) throws InterruptedException {
        while (!thread.isStopping() && begin() >= 0) {
            if (!changes.await(LONGEST_WAIT)) {
                continue;
            }
            long target = now.revision();
            synchronized (this) {
                round = target;
            }
            while (changes.position() < target) {
                if (changes.nextRecord(WRITES_MAX, target)) {
                    add(changes);
                }
                if (gatheredBytes > TASK_BYTES_MAX) {
                    sendAll();
                }
            }
            sendAll();
            work.clear();
            delivered = target;
            thread.pause(PAUSE_NANOS);
        }
    }

    private void add(Changes changes) {
        List<Event> events = changes.events();
        groups.forEach(changes.changes(), group -> {
            WatchedWrite write = null;
            for (Watch watch : group.watches()) {
                // A watch reads a write of several records by itself, at the pace of its client.
                if (changes.isWithinWrite() || !mayWork(watch.tenant(), 1 + events.size() / DELIVERY_CHANGES)) {
                    leave(watch);
                    gather(watch, null);
                    continue;
                }
                if (write == null) {
                    write = WatchedWrite.of(changes.position(), events, group.keys());
                    if (write == null) {
                        return;
                    }
                    gatheredBytes += Math.min(WatchedWrite.BYTES_MAX, write.bytes());
                }
                gather(watch, write);
            }
        });
    }

    /** Counts work for a tenant. Returns false if the tenant has had its share of this round. */
    private boolean mayWork(Tenant tenant, int deliveries) {
        if (groups.tenants() <= 1) {
            return true;
        }
        long[] done = work.computeIfAbsent(tenant, absent -> new long[1]);
        boolean may = done[0] < TENANT_WORK_MAX;
        done[0] += deliveries;
        return may;
    }

    private void gather(Watch watch, @Nullable WatchedWrite write) {
        gathered.computeIfAbsent(watch.watcher().thread(), thread -> new ArrayList<>())
                .add(new Delivery(watch, write));
        gatheredBytes += DELIVERY_BYTES;
    }

    private void sendAll() {
        gathered.forEach(this::send);
        gathered.clear();
        gatheredBytes = 0;
    }

    /** Waits while the threads of the clients are behind with earlier tasks. */
    private void send(Executor executor, List<Delivery> batch) {
        while (!tasks.tryAcquire()) {
            if (!thread.pause(PAUSE_NANOS / 4)) {
                return;
            }
        }
        try {
            executor.execute(() -> {
                try {
                    deliver(batch);
                } finally {
                    tasks.release();
                }
            });
        } catch (RejectedExecutionException e) {
            tasks.release(); // The server has closed the connections.
        }
    }

    private static void deliver(List<Delivery> batch) {
        Set<Watcher> touched = new LinkedHashSet<>();
        for (Delivery each : batch) {
            try {
                if (each.write == null) {
                    each.watch.fallBehind();
                } else if (each.watch.deliver(each.write)) {
                    touched.add(each.watch.watcher());
                }
            } catch (RuntimeException | Error e) { // Such as a lack of memory. The others must get theirs.
                logger.warn("A watch could not take a write, and reads it again", e);
                each.watch.fallBehind();
            }
        }
        touched.forEach(Watcher::flush);
    }

    /**
     * Makes all watches read the log by themselves. No watch joins meanwhile: nobody would tell it, and the others
     * would count what it has read as given to them.
     */
    private synchronized void dropAll() {
        gathered.clear();
        gatheredBytes = 0;
        round = -1;
        for (Watch watch : groups.all()) {
            groups.remove(watch);
            try {
                watch.watcher().thread().execute(watch::fallBehind);
            } catch (RejectedExecutionException e) {
                logger.debug("A watch has ended with its server", e);
            }
        }
    }

    @Override
    public void close() {
        thread.stop();
        thread.join();
    }
}
