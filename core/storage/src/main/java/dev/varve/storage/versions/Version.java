package dev.varve.storage.versions;

import dev.varve.storage.index.Memtable;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;

/**
 * The memtables and tables of one moment. Immutable, except that the active memtable grows. Reference-counted: its
 * memtables and files stay usable until the last user has released it.
 */
public final class Version {

    private static final AtomicLong NUMBERS = new AtomicLong();

    private final long number = NUMBERS.incrementAndGet();
    private final Memtable active;
    private final List<Frozen> frozen;
    private final Levels tables;
    private final RangeCover ranges;
    private final AtomicInteger users = new AtomicInteger(1);

    /**
     * A full memtable.
     *
     * @param memtable its entries
     * @param through how far the tables cover the log once it is flushed
     */
    public record Frozen(Memtable memtable, Applied through) {}

    /**
     * @param active receives new entries
     * @param frozen the memtables that wait for their flush, newest first
     * @param tables the tables
     */
    Version(Memtable active, List<Frozen> frozen, Levels tables) {
        this.active = active;
        this.frozen = frozen.stream().toList(); // One class for all sizes, so that compiled code stays valid.
        this.tables = tables;
        this.ranges = new RangeCover(active, frozen, tables);
    }

    /** A number that no other version has. */
    public long number() {
        return number;
    }

    public Memtable active() {
        return active;
    }

    public List<Frozen> frozen() {
        return frozen;
    }

    public Levels tables() {
        return tables;
    }

    /** The range tombstones of memtables and tables. */
    public RangeCover ranges() {
        return ranges;
    }

    /** Adds a user, unless the last one has released the version. */
    boolean tryAcquire() {
        int n = users.get();
        while (n > 0 && !users.compareAndSet(n, n + 1)) {
            n = users.get();
        }
        return n > 0;
    }

    /** Removes a user; true if it was the last one. */
    boolean release() {
        return users.decrementAndGet() == 0;
    }

    boolean unused() {
        return users.get() == 0;
    }
}
