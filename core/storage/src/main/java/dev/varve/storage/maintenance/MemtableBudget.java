package dev.varve.storage.maintenance;

import dev.varve.storage.index.Memtable;
import dev.varve.storage.io.Ticker;
import dev.varve.storage.io.WriteStalls;
import dev.varve.storage.versions.Applier;
import dev.varve.storage.versions.Version;
import dev.varve.storage.versions.VersionSet;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Lets the memtables of all stores of a node take about the memory of a lone store's three, and cover less than 256 MiB
 * of log. The <em>weight</em> of a memtable is the largest of three parts: of a full memtable, of its heap for range
 * tombstones, and of 64 MiB of log.
 *
 * <ul>
 * <li>When the active memtables together weigh 1.5, the heaviest is flushed.
 * <li>When they weigh 0.5, those that are a minute old are flushed. So a busy store can fill a whole memtable.
 * <li>When all memtables weigh 2.5, writers are slowed. At 3, the threads that apply entries wait for a flush.
 * </ul>
 *
 * <p>A store that weighs less than 1/128 is left alone, so the root and idle stores never wait. A store whose flushes
 * fail does not count, since waiting would not help; it has its own limit. Does nothing for a lone store. Thread-safe.
 */
public final class MemtableBudget {

    private static final long LOG_BYTES = 64 << 20;
    private static final double SMALL = 1.0 / 128;
    private static final double OLD_FLUSHED_FROM = 0.5;
    private static final double FLUSHED_FROM = 1.5;
    private static final double SLOWED_FROM = 2.5;
    private static final double FULL = 3;
    private static final long OLD_NANOS = TimeUnit.MINUTES.toNanos(1);

    private final Ticker ticker;
    private final int memtableBytes;
    private final BooleanSupplier shared;
    private final List<Account> accounts = new CopyOnWriteArrayList<>();
    private final ReentrantLock lock = new ReentrantLock();

    /** Signalled when a memtable may have been flushed. */
    private final Condition changed = lock.newCondition();

    /** As of the last measurement. */
    private volatile Weights last = new Weights(0, 0, false, null);

    /**
     * The memtables of the node.
     *
     * @param active the weight of the active ones
     * @param all the weight of all
     * @param flushing true if one is frozen
     * @param heaviest the store with the heaviest active one
     */
    private record Weights(
            double active,
            double all,
            boolean flushing,
            @Nullable Account heaviest) {

        boolean areHeavy() {
            return active >= FLUSHED_FROM || all >= SLOWED_FROM;
        }

        boolean areFull() {
            return all >= FULL && flushing;
        }
    }

    /**
     * Creates a budget without stores.
     *
     * @param memtableBytes size of a full memtable
     * @param shared returns whether the node has more than its root
     */
    public MemtableBudget(Ticker ticker, int memtableBytes, BooleanSupplier shared) {
        this.ticker = ticker;
        this.memtableBytes = memtableBytes;
        this.shared = shared;
    }

    /**
     * Creates the account of a store.
     *
     * @param flushes returns whether the store's flusher runs, and has not failed
     */
    public Account open(VersionSet versions, Applier applier, BooleanSupplier flushes) {
        Account account = new Account(versions, applier, flushes);
        accounts.add(account);
        return account;
    }

    private double weight(Memtable memtable) {
        double memory = Math.max(
                (double) memtable.usedBytes() / memtableBytes, memtable.ranges().fill());
        return Math.max(memory, (double) memtable.logBytes() / LOG_BYTES);
    }

    private double weight(Version version) {
        double weight = weight(version.active());
        for (int i = 0; i < version.frozen().size(); i++) {
            weight += weight(version.frozen().get(i).memtable());
        }
        return weight;
    }

    private Weights measure() {
        double active = 0;
        double all = 0;
        boolean flushing = false;
        Account heaviest = null;
        double most = 0;
        for (Account account : accounts) {
            if (account.flushes.getAsBoolean()) {
                Version version = account.versions.current();
                double weight = weight(version.active());
                active += weight;
                all += weight(version);
                flushing |= !version.frozen().isEmpty();
                if (weight > most) {
                    most = weight;
                    heaviest = account;
                }
            }
        }
        Weights weights = new Weights(active, all, flushing, heaviest);
        last = weights;
        return weights;
    }

    /** Freezes the heaviest memtable if that is due. Never waits. */
    private Weights relieve() {
        Weights weights = measure();
        Account heaviest = weights.heaviest;
        if (weights.active < FLUSHED_FROM || heaviest == null) {
            return weights;
        }
        heaviest.applier.freezeUnlessOneWaits();
        return measure();
    }

    private void signal() {
        lock.lock();
        try {
            changed.signalAll();
        } finally {
            lock.unlock();
        }
    }

    /** The memtables of one store. */
    public final class Account {

        private final VersionSet versions;
        private final Applier applier;
        private final BooleanSupplier flushes;
        private volatile boolean closed;

        /** The store's weight when it last measured the node. Used by the thread that applies. */
        private double measuredAt;

        /** The active memtable at the last look, and since when it is known. Used by the flusher's thread. */
        private @Nullable Memtable seen;

        private long seenNanos;

        private Account(VersionSet versions, Applier applier, BooleanSupplier flushes) {
            this.versions = versions;
            this.applier = applier;
            this.flushes = flushes;
        }

        /** Called after entries were applied. Waits while the node's memtables are full, and records that stall. */
        public void applied(WriteStalls stalls) {
            if (!shared.getAsBoolean()) {
                return;
            }
            double weight = weight(versions.current());
            if (weight < SMALL || (Math.abs(weight - measuredAt) < SMALL && !last.areHeavy())) {
                return;
            }
            measuredAt = weight;
            if (relieve().areFull()) {
                awaitFlush(stalls);
            }
        }

        private void awaitFlush(WriteStalls stalls) {
            lock.lock();
            try {
                stalls.await(
                        WriteStalls.Reason.FLUSH,
                        changed,
                        () -> !closed && flushes.getAsBoolean() && measure().areFull(),
                        () -> "the memory that all shards share for memtables is full");
            } finally {
                lock.unlock();
            }
        }

        /** How far the node's flushes are behind, from 0 to 1: see {@link WritePacer}. */
        public double debt() {
            double all = shared.getAsBoolean() ? last.all : 0;
            return all <= SLOWED_FROM || weight(versions.current()) < SMALL
                    ? 0
                    : Math.min(1, (all - SLOWED_FROM) / (FULL - SLOWED_FROM));
        }

        /** Must be called after each attempt to flush, and about once a second. */
        public void look() {
            signal(); // Also for a thread that began to wait before the last shard was closed.
            if (!shared.getAsBoolean()) {
                seen = null;
                return;
            }
            Weights weights = relieve();
            Memtable active = versions.current().active();
            if (seen == null) { // The root has kept the pages of its earlier memtables.
                applier.discardUnusedMemory();
            }
            if (!active.equals(seen)) {
                seen = active;
                seenNanos = ticker.nanos();
            } else if (weights.active >= OLD_FLUSHED_FROM
                    && weight(active) >= SMALL
                    && ticker.nanos() - seenNanos >= OLD_NANOS) {
                applier.freezeUnlessOneWaits();
            }
        }

        /** Removes the store. No thread waits for its flushes any more. */
        public void close() {
            closed = true;
            accounts.remove(this);
            var _ = measure();
            signal();
        }
    }
}
