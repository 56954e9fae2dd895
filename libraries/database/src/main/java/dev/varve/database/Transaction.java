package dev.varve.database;

import dev.varve.database.Backend.Condition;
import dev.varve.database.Backend.Item;
import dev.varve.database.Backend.Mutation;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.NavigableMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * One attempt of a {@linkplain Database#transact transaction}. It keeps its writes until the commit, and its reads see
 * them. For one thread at a time, and only until its function returns.
 */
public final class Transaction implements Tables {

    private final Backend backend;
    private final ReadSet reads;
    private final NavigableMap<byte[], Mutation> writes = new TreeMap<>(Arrays::compareUnsigned);
    private final List<Lock> locks = new ArrayList<>();
    private volatile boolean ended;

    Transaction(Backend backend) {
        this.backend = backend;
        this.reads = new ReadSet(backend);
    }

    // ---- Reads ----

    @Override
    public <V> List<@Nullable Row<V>> getRows(Table<V> table, List<Key> keys) {
        requireOpen();
        List<byte[]> stored = keys.stream().map(table::storedKey).toList();
        reads.fetch(stored.stream().filter(this::needsRead).toList());
        List<@Nullable Row<V>> rows = new ArrayList<>();
        for (int i = 0; i < stored.size(); i++) {
            Item item = current(stored.get(i), reads.get(stored.get(i)));
            rows.add(item == null ? null : row(table, keys.get(i), item));
        }
        return rows;
    }

    private boolean needsRead(byte[] key) {
        Mutation write = writes.get(key);
        return !(write instanceof Mutation.Put || write instanceof Mutation.Delete);
    }

    /** Returns a stored item as the writes of this transaction leave it. */
    private @Nullable Item current(byte[] key, @Nullable Item stored) {
        return switch (writes.get(key)) {
            case null -> stored;
            case Mutation.Put put -> new Item(key, put.value(), put.ttl());
            case Mutation.PutKeepingTtl put -> new Item(key, put.value(), stored == null ? null : stored.ttl());
            case Mutation.Expire expire -> stored == null ? null : new Item(key, stored.value(), expire.ttl());
            case Mutation.Delete delete -> null;
        };
    }

    private static <V> Row<V> row(Table<V> table, Key key, Item item) {
        return new Row<>(key, table.value(item.key(), item.value()), item.ttl());
    }

    @Override
    public <V> Page<V> page(Table<V> table, Range range, int limit) {
        requireOpen();
        if (limit < 1) {
            throw new IllegalArgumentException("the limit is " + limit + ", but must be at least 1");
        }
        byte[] start = table.storedKey(range.start());
        byte[] end = table.storedKey(range.end());
        boolean reverse = range.isReverse();
        List<Item> items = new ArrayList<>();
        // Own deletes can leave a page short. Each further request asks for more, so that many of them need few.
        for (long asked = limit; items.size() < limit && Arrays.compareUnsigned(start, end) < 0; asked *= 2) {
            ReadSet.Part part = reads.scan(start, end, reverse, Math.clamp(asked, 1, Integer.MAX_VALUE));
            items.addAll(reverse ? current(part).reversed() : current(part));
            start = reverse ? start : part.end();
            end = reverse ? part.start() : end;
        }
        List<Row<V>> rows = items.stream()
                .limit(limit)
                .map(item -> row(table, table.key(item.key()), item))
                .toList();
        boolean more = items.size() > limit || Arrays.compareUnsigned(start, end) < 0;
        return new Page<>(rows, more ? rows.getLast().key() : null);
    }

    /** Returns the items of a part as the writes of this transaction leave them, in ascending order. */
    private List<Item> current(ReadSet.Part part) {
        NavigableMap<byte[], Item> items = new TreeMap<>(Arrays::compareUnsigned);
        part.items().forEach(item -> items.put(item.key(), item));
        writes.subMap(part.start(), part.end()).keySet().forEach(key -> items.compute(key, this::current));
        return List.copyOf(items.values());
    }

    // ---- Writes ----

    @Override
    public <V> void put(Table<V> table, Key key, V value, @Nullable Duration ttl) {
        write(new Mutation.Put(table.storedKey(key), table.encode(value), Database.checkTtl(ttl)));
    }

    @Override
    public <V> void putKeepingTtl(Table<V> table, Key key, V value) {
        byte[] stored = table.storedKey(key);
        byte[] bytes = table.encode(value);
        write(
                switch (writes.get(stored)) {
                    case Mutation.Put put -> new Mutation.Put(stored, bytes, put.ttl());
                    case Mutation.Expire expire -> new Mutation.Put(stored, bytes, expire.ttl());
                    case Mutation.Delete delete -> new Mutation.Put(stored, bytes, null);
                    case null, default -> new Mutation.PutKeepingTtl(stored, bytes);
                });
    }

    @Override
    public boolean expire(Table<?> table, Key key, @Nullable Duration ttl) {
        requireOpen();
        Database.checkTtl(ttl);
        byte[] stored = table.storedKey(key);
        switch (writes.get(stored)) {
            case Mutation.Put put -> write(new Mutation.Put(stored, put.value(), ttl));
            case Mutation.PutKeepingTtl put -> write(new Mutation.Put(stored, put.value(), ttl));
            case Mutation.Delete delete -> {
                return false;
            }
            case null, default -> {
                reads.fetch(List.of(stored));
                if (reads.get(stored) == null) {
                    return false;
                }
                write(new Mutation.Expire(stored, ttl));
            }
        }
        return true;
    }

    @Override
    public void delete(Table<?> table, Key key) {
        write(new Mutation.Delete(table.storedKey(key)));
    }

    private void write(Mutation mutation) {
        requireOpen();
        writes.put(mutation.key(), mutation);
    }

    /**
     * Lets this transaction commit only while the store still has a lock for its holder. Otherwise it fails with
     * {@link DatabaseException.Kind#LOCK_LOST}. So a holder that was paused cannot write after its successor.
     */
    public void require(Lock lock) {
        requireOpen();
        locks.add(lock);
    }

    // ---- The end ----

    private void requireOpen() {
        if (ended) {
            throw new IllegalStateException(
                    "the transaction has ended; use it, and its streams, only within its function");
        }
    }

    /** Makes the writes. Returns false if a read has become wrong, and nothing was written. */
    boolean commit() {
        ended = true;
        if (!writes.isEmpty()) {
            return commit(reads.stillTrue(locks.size()));
        }
        List<List<Condition>> parts = reads.ofOneMoment();
        return parts.isEmpty() ? commit(List.of()) : parts.stream().allMatch(this::commit);
    }

    private boolean commit(List<Condition> ofReads) {
        List<Condition> conditions = new ArrayList<>();
        locks.forEach(lock -> conditions.add(lock.condition()));
        conditions.addAll(ofReads);
        if (conditions.isEmpty() && writes.isEmpty()) {
            return true;
        }
        Backend.Outcome outcome = backend.commit(conditions, List.copyOf(writes.values()));
        if (!outcome.isApplied() && outcome.failedCondition() < locks.size()) {
            Lock lock = locks.get(outcome.failedCondition());
            lock.lose();
            throw new DatabaseException(
                    DatabaseException.Kind.LOCK_LOST,
                    "the lock " + lock + " is no longer held, so the transaction has written nothing",
                    null);
        }
        return outcome.isApplied();
    }

    /** Drops the writes. Returns whether the reads were of one moment. */
    boolean abort() {
        writes.clear();
        locks.clear();
        return commit();
    }

    /** Ends the transaction without asking the store. */
    void abandon() {
        ended = true;
    }
}
