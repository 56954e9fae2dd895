package dev.varve.database;

import dev.varve.database.Backend.Condition;
import dev.varve.database.Backend.Mutation;
import dev.varve.database.DatabaseException.Kind;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The tables of a store. Thread-safe. It holds no resources, and ends when its client or embedded store is closed.
 * Each write is durable when its call returns.
 */
public final class Database implements Tables {

    private static final Duration TIMEOUT = Duration.ofSeconds(30);
    private static final Duration TTL_MAX = Duration.ofDays(106_751_991);

    /** The pause after a conflict is random, up to a bound that starts at this time and doubles. */
    private static final long FIRST_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(1);

    private static final int DOUBLINGS_MAX = 8;

    private final Backend backend;
    private final Duration timeout;

    Database(Backend backend) {
        this(backend, TIMEOUT);
    }

    private Database(Backend backend, Duration timeout) {
        this.backend = backend;
        this.timeout = timeout;
    }

    /** Returns this database with another time after which a transaction starts no new attempt. Default: 30 s. */
    public Database withTimeout(Duration time) {
        if (time.isNegative()) {
            throw new IllegalArgumentException("the timeout is " + time + ", but must not be negative");
        }
        return new Database(backend, time);
    }

    /**
     * Returns a table. This stores nothing.
     *
     * @param name up to 200 of the characters {@code A-Z a-z 0-9 _ . : / -}, such as {@code shop/orders}
     */
    public <V> Table<V> table(String name, Codec<V> codec) {
        return new Table<>(name, codec);
    }

    /** Returns the locks that are kept in the table with this name. Nothing else may write to it. */
    public Locks locks(String name) {
        return new Locks(backend, name);
    }

    // ---- Transactions ----

    /**
     * Runs a function as a strictly serializable transaction: all its reads and writes take effect at one moment within
     * this call. That includes the absence of rows, also in ranges.
     *
     * <p>If another write changes what the function has read, the function runs again after a pause. So it must have no
     * other effects. Only the last attempt is sure to have read one state of the store.
     *
     * <p>If the function throws, nothing is written, and this method throws the same exception. But if its reads were
     * not of one moment, the function runs again.
     *
     * @throws DatabaseException with the kind {@code CONFLICT} after the {@linkplain #withTimeout timeout}
     */
    public void transact(Consumer<Transaction> function) {
        transactAndGet(tx -> {
            function.accept(tx);
            return true;
        });
    }

    /** Like {@link #transact}, and returns the result of the last attempt. */
    public <T extends @Nullable Object> T transactAndGet(Function<Transaction, T> function) {
        long beginNanos = backend.nanoTime();
        for (int attempts = 1; ; attempts++) {
            Transaction tx = new Transaction(backend);
            T result;
            try {
                result = function.apply(tx);
            } catch (Throwable thrown) {
                if (isFinal(tx, thrown)) {
                    throw thrown;
                }
                pause(attempts, beginNanos);
                continue;
            }
            if (tx.commit()) {
                return result;
            }
            pause(attempts, beginNanos);
        }
    }

    /** Returns false if reads of different moments may have made the function throw. */
    private static boolean isFinal(Transaction tx, Throwable thrown) {
        if (thrown instanceof DatabaseException failure
                && failure.kind() != Kind.UNREADABLE
                && failure.kind() != Kind.REFUSED) {
            tx.abandon();
            return true;
        }
        try {
            return tx.abort();
        } catch (DatabaseException unchecked) {
            unchecked.addSuppressed(thrown);
            throw unchecked;
        }
    }

    private void pause(int attempts, long beginNanos) {
        long leftNanos = TimeUnit.NANOSECONDS.convert(timeout) - (backend.nanoTime() - beginNanos);
        if (leftNanos <= 0) {
            throw new DatabaseException(
                    Kind.CONFLICT,
                    "other writes have changed what the transaction had read, in all " + attempts + " attempts within "
                            + timeout.toMillis() + " ms; nothing was written. Read less, or use an increment",
                    null);
        }
        long boundNanos = Math.min(FIRST_PAUSE_NANOS << Math.min(attempts - 1, DOUBLINGS_MAX), leftNanos);
        try {
            Thread.sleep(Duration.ofNanos(ThreadLocalRandom.current().nextLong(boundNanos)));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new DatabaseException(Kind.INTERRUPTED, "the thread was interrupted; nothing was written", e);
        }
    }

    // ---- Single calls ----

    @Override
    public <V> List<@Nullable Row<V>> getRows(Table<V> table, List<Key> keys) {
        return transactAndGet(tx -> tx.getRows(table, keys));
    }

    @Override
    public <V> Page<V> page(Table<V> table, Range range, int limit) {
        return transactAndGet(tx -> tx.page(table, range, limit));
    }

    @Override
    public <V> void put(Table<V> table, Key key, V value, @Nullable Duration ttl) {
        transact(tx -> tx.put(table, key, value, ttl));
    }

    @Override
    public <V> void putKeepingTtl(Table<V> table, Key key, V value) {
        transact(tx -> tx.putKeepingTtl(table, key, value));
    }

    @Override
    public boolean expire(Table<?> table, Key key, @Nullable Duration ttl) {
        byte[] stored = table.storedKey(key);
        return backend.commit(
                        List.of(new Condition.Exists(stored)), List.of(new Mutation.Expire(stored, checkTtl(ttl))))
                .isApplied();
    }

    @Override
    public void delete(Table<?> table, Key key) {
        transact(tx -> tx.delete(table, key));
    }

    /**
     * Adds to a counter, and returns its new value. A missing row counts as 0. Increments never conflict with each
     * other.
     *
     * @param table a table with {@link Codec#LONG}
     */
    public long increment(Table<Long> table, Key key, long by) {
        return increment(table, key, by, null);
    }

    /** Like {@link #increment(Table, Key, long)}. If this creates the row, it expires after a time. */
    public long increment(Table<Long> table, Key key, long by, @Nullable Duration ttl) {
        if (!table.hasCodec(Codec.LONG)) {
            throw new IllegalArgumentException("the table " + table + " needs Codec.LONG for increments");
        }
        return backend.increment(table.storedKey(key), by, checkTtl(ttl));
    }

    static @Nullable Duration checkTtl(@Nullable Duration ttl) {
        if (ttl != null && (!ttl.isPositive() || ttl.compareTo(TTL_MAX) > 0)) {
            throw new IllegalArgumentException(
                    "the time to live is " + ttl + ", but must be positive, and at most 292,000 years");
        }
        return ttl;
    }

    // ---- Changes ----

    /** Follows the changes of a table from now on. Close the watch. */
    public <V> TableWatch<V> watch(Table<V> table) {
        return watch(table, Key.of(), null);
    }

    /**
     * Follows the changes of the rows whose keys begin with some parts. Close the watch.
     *
     * @param after the {@linkplain TableWatch#revision revision} of an earlier watch; null to start now
     * @throws DatabaseException with the kind {@code POSITION_LOST}, here or in {@link TableWatch#next}, if the store
     *     no longer has the changes after that revision
     */
    public <V> TableWatch<V> watch(Table<V> table, Key prefix, @Nullable String after) {
        return new TableWatch<>(table, Range.prefix(prefix), backend.watch(table.storedKey(prefix), after));
    }
}
