package dev.varve.embedded;

import dev.varve.database.Backend;
import dev.varve.database.DatabaseException;
import dev.varve.database.DatabaseException.Kind;
import dev.varve.storage.Change;
import dev.varve.storage.Changes;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Order;
import dev.varve.storage.ReadBatch;
import dev.varve.storage.Snapshot;
import dev.varve.storage.StoreException;
import dev.varve.storage.Stored;
import dev.varve.storage.StoredCursor;
import dev.varve.storage.StoredKeys;
import dev.varve.storage.io.Ticker;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.locks.LockSupport;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/** An embedded store as the backend of a database. Its revisions are those that a server of the same store has. */
final class EmbeddedBackend implements Backend {

    private final EmbeddedStore store;
    private final Ticker ticker;
    private final String incarnation;

    EmbeddedBackend(EmbeddedStore store, Ticker ticker) {
        this.store = store;
        this.ticker = ticker;
        this.incarnation = Long.toHexString(store.incarnation()) + '-';
    }

    @Override
    public Lookup get(List<byte[]> keys) {
        return call(() -> {
            try (Snapshot now = store.snapshot()) {
                StoredKeys stored = StoredKeys.of(now);
                stored.reportMisses(ReadBatch.withValues(keys));
                List<@Nullable Item> items = new ArrayList<>();
                for (byte[] key : keys) {
                    items.add(item(now, key, stored.key(key, Integer.MAX_VALUE, false)));
                }
                return new Lookup(items, incarnation + now.revision());
            }
        });
    }

    @Override
    public Scan scan(byte[] start, byte[] end, boolean reverse, int limit) {
        Order order = reverse ? Order.DESCENDING : Order.ASCENDING;
        return call(() -> {
            try (Snapshot now = store.snapshot();
                    StoredCursor cursor = StoredKeys.of(now).keys(new KeyRange(start, end), order, true)) {
                List<Item> items = new ArrayList<>();
                while (items.size() < limit && cursor.next()) {
                    byte[] value = cursor.value();
                    Stored found = new Stored(
                            cursor.revision(), cursor.deadlineMicros(), cursor.isHead(), value.length, value);
                    items.add(Objects.requireNonNull(item(now, cursor.key(), found)));
                }
                return new Scan(items, items.size() == limit && cursor.next(), incarnation + now.revision());
            }
        });
    }

    private @Nullable Item item(Snapshot now, byte[] key, @Nullable Stored found) {
        if (found == null) {
            return null;
        }
        byte[] value = found.isHead() ? store.stringOf(now, key, found) : found.value();
        return new Item(key, Objects.requireNonNull(value), store.timeLeft(found.deadlineMicros()));
    }

    @Override
    public Outcome commit(List<Condition> conditions, List<Mutation> mutations) {
        return call(() -> {
            Update update = new Update();
            conditions.forEach(condition -> add(update, condition));
            mutations.forEach(mutation -> add(update, mutation));
            UpdateResult result = store.update(update);
            return new Outcome(result.failedCondition(), incarnation + result.revision());
        });
    }

    private Update add(Update update, Condition condition) {
        return switch (condition) {
            case Condition.Exists(byte[] key) -> update.ifExists(key);
            case Condition.Absent(byte[] key) -> update.ifAbsent(key);
            case Condition.ValueIs(byte[] key, byte[] value) -> update.ifValue(key, value);
            case Condition.KeyUnchanged(byte[] key, String since) ->
                update.ifUnchanged(KeyRange.closed(key, key), number(since));
            case Condition.RangeUnchanged(byte[] start, byte[] end, String since) ->
                update.ifUnchanged(new KeyRange(start, end), number(since));
        };
    }

    private static Update add(Update update, Mutation mutation) {
        return switch (mutation) {
            case Mutation.Put(byte[] key, byte[] value, Duration ttl) ->
                ttl == null ? update.put(key, value) : update.put(key, value, ttl);
            case Mutation.PutKeepingTtl(byte[] key, byte[] value) -> update.putKeepingTtl(key, value);
            case Mutation.Expire(byte[] key, Duration ttl) -> update.expire(key, ttl);
            case Mutation.Delete(byte[] key) -> update.delete(key);
        };
    }

    @Override
    public long increment(byte[] key, long by, @Nullable Duration ttl) {
        return call(() -> ttl == null
                ? store.increment(key, by)
                : store.update(new Update().increment(key, by, ttl)).counters().getFirst());
    }

    @Override
    public Feed watch(byte[] prefix, @Nullable String after) {
        KeyRange range = KeyRange.prefix(prefix);
        return call(
                () -> new StoreFeed(store.changes(after == null ? store.revision() : number(after), range::contains)));
    }

    @Override
    public long nanoTime() {
        return ticker.nanos();
    }

    private long number(String revision) {
        if (!revision.matches("[0-9a-f]{1,16}-[0-9]{1,18}")) {
            throw new DatabaseException(Kind.REFUSED, "'" + revision + "' is not a revision", null);
        } else if (!revision.startsWith(incarnation)) {
            throw new DatabaseException(
                    Kind.POSITION_LOST, revision + " is a revision of another store, or from before a restore", null);
        }
        return Long.parseLong(revision.substring(incarnation.length()));
    }

    private static <T extends @Nullable Object> T call(Supplier<T> call) {
        try {
            return call.get();
        } catch (StoreException e) {
            Kind kind = switch (e.kind()) {
                case OUTCOME_UNKNOWN -> Kind.OUTCOME_UNKNOWN;
                case CLOSED, OVERLOADED, LOG_FAILED, BLOCKED -> Kind.UNAVAILABLE;
                case COMPACTED -> Kind.POSITION_LOST;
                default -> Kind.REFUSED;
            };
            throw new DatabaseException(kind, e.getMessage(), e);
        }
    }

    /** Lets another thread close a reader of changes, which is for one thread. */
    private final class StoreFeed implements Feed {

        /** A waiting reader looks this often whether the store is closed. */
        private static final Duration WAIT = Duration.ofSeconds(1);

        /** A reader that is behind looks whether it is closed after this many writes of other keys. */
        private static final int WRITES_MAX = 10_000;

        private final Changes changes;
        private final ReentrantLock reading = new ReentrantLock();
        private volatile @Nullable Thread reader;
        private volatile long position;
        private volatile boolean closed;

        StoreFeed(Changes changes) {
            this.changes = changes;
            this.position = changes.position();
        }

        @Override
        public @Nullable List<Event> next() {
            reading.lock();
            reader = Thread.currentThread();
            try {
                return call(this::await);
            } finally {
                reader = null;
                reading.unlock();
            }
        }

        private @Nullable List<Event> await() {
            while (!closed) {
                boolean found = changes.next(WRITES_MAX);
                position = changes.position();
                if (found) {
                    return events();
                }
                changes.pause();
                try {
                    changes.await(WAIT);
                } catch (InterruptedException e) {
                    Thread.currentThread().interrupt();
                    throw new DatabaseException(Kind.INTERRUPTED, "the thread of the watch was interrupted", e);
                }
            }
            return null;
        }

        /** A collection has no value, so it counts as the deletion of a row. */
        private List<Event> events() {
            List<Event> events = new ArrayList<>();
            changes.changes().forEach(change -> events.add(event(change)));
            changes.collections().forEach(collection -> events.add(new Event.Delete(collection.key(), false)));
            return events;
        }

        private static Event event(Change change) {
            return switch (change) {
                case Change.Put(byte[] key, byte[] value) -> new Event.Put(key, value);
                case Change.Delete(byte[] key) -> new Event.Delete(key, false);
                case Change.Expire(byte[] key) -> new Event.Delete(key, true);
                case Change.DeleteRange(KeyRange range) ->
                    new Event.DeleteRange(Objects.requireNonNullElse(range.start(), new byte[0]), range.end());
            };
        }

        @Override
        public String revision() {
            return incarnation + position;
        }

        @Override
        public void close() {
            closed = true;
            LockSupport.unpark(reader);
            reading.lock();
            try {
                changes.close();
            } finally {
                reading.unlock();
            }
        }
    }
}
