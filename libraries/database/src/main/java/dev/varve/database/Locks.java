package dev.varve.database;

import dev.varve.database.Backend.Condition;
import dev.varve.database.Backend.Event;
import dev.varve.database.Backend.Mutation;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Locks between threads and programs, one for each key. An election is a lock with a value, such as the address of the
 * leader. Locks are not reentrant, and waiters get them in no certain order. Thread-safe.
 *
 * <p>A held lock is a row that expires. Its stored value is a random id of the holder, a space, and the holder's value.
 */
public final class Locks {

    private static final Duration TTL_MIN = Duration.ofMillis(100);

    private static final Codec<String> WITHOUT_ID = Codec.ofText(
            value -> {
                throw new UnsupportedOperationException("only Locks writes to a table of locks");
            },
            stored -> stored.substring(stored.indexOf(' ') + 1));

    private final Backend backend;
    private final Table<String> holders;

    Locks(Backend backend, String name) {
        this.backend = backend;
        this.holders = new Table<>(name, WITHOUT_ID);
    }

    /** Returns the table with the value of each held lock, to read or watch. A watch reports each renewal as a put. */
    public Table<String> holders() {
        return holders;
    }

    /** Like {@link #lock(Key, String, Duration)}, with an empty value. */
    public Lock lock(Key key, Duration ttl) {
        return lock(key, "", ttl);
    }

    /**
     * Waits for a lock. Close it.
     *
     * @param value what {@link #holders} shows while the lock is held
     * @param ttl how long the lock outlives a holder that has stopped, at least 100 ms. An outage of two thirds of this
     *     time can cost the holder its lock
     */
    public Lock lock(Key key, String value, Duration ttl) {
        return Objects.requireNonNull(tryLock(key, value, ttl, ChronoUnit.FOREVER.getDuration()));
    }

    /** Like {@link #lock(Key, String, Duration)}, but returns null if the lock is not free within {@code wait}. */
    public @Nullable Lock tryLock(Key key, String value, Duration ttl, Duration wait) {
        Database.checkTtl(ttl);
        if (ttl.compareTo(TTL_MIN) < 0) {
            throw new IllegalArgumentException(
                    "the time to live of a lock is " + ttl + ", but must be at least " + TTL_MIN.toMillis() + " ms");
        }
        byte[] stored = holders.storedKey(key);
        long waitNanos = Math.max(0, TimeUnit.NANOSECONDS.convert(wait));
        long beginNanos = backend.nanoTime();
        while (true) {
            Lock lock = take(stored, Objects.requireNonNull(value, "value"), ttl);
            long leftNanos = waitNanos - (backend.nanoTime() - beginNanos);
            if (lock != null || leftNanos <= 0 || !awaitRelease(stored, leftNanos)) {
                return lock;
            }
        }
    }

    private @Nullable Lock take(byte[] key, String value, Duration ttl) {
        byte[] holder = Texts.encode(UUID.randomUUID() + " " + value);
        long sentNanos = backend.nanoTime();
        Backend.Outcome outcome;
        try {
            outcome = backend.commit(List.of(new Condition.Absent(key)), List.of(new Mutation.Put(key, holder, ttl)));
        } catch (DatabaseException e) {
            if (e.kind() == DatabaseException.Kind.OUTCOME_UNKNOWN) {
                // The store may have a lock that nobody holds, as after the interrupt of a waiter.
                new Lock(backend, key, holder, ttl, 0, sentNanos).close();
            }
            throw e;
        }
        if (!outcome.isApplied()) {
            return null;
        }
        long token =
                Long.parseLong(outcome.revision().substring(outcome.revision().indexOf('-') + 1));
        Lock lock = new Lock(backend, key, holder, ttl, token, sentNanos);
        if (lock.isHeld()) {
            return lock.start();
        }
        lock.close(); // The answer has taken longer than the lock lives.
        return null;
    }

    /** Returns true when the lock may be free, or false after a time. */
    @SuppressWarnings("FutureReturnValueIgnored") // Closing a feed does not fail.
    private boolean awaitRelease(byte[] key, long nanos) {
        Backend.Lookup found = backend.get(List.of(key));
        if (found.items().getFirst() == null) {
            return true;
        }
        CompletableFuture<Boolean> timer = new CompletableFuture<>();
        try (Backend.Feed feed = backend.watch(key, found.revision())) {
            timer.completeOnTimeout(true, nanos, TimeUnit.NANOSECONDS).thenRun(feed::close);
            for (List<Event> events = feed.next(); events != null; events = feed.next()) {
                if (events.stream().anyMatch(event -> deletes(event, key))) {
                    return true;
                }
            }
            return false;
        } catch (DatabaseException e) {
            if (e.kind() != DatabaseException.Kind.POSITION_LOST) {
                throw e;
            }
            return true;
        } finally {
            timer.cancel(false);
        }
    }

    private static boolean deletes(Event event, byte[] key) {
        return switch (event) {
            case Event.Put put -> false;
            case Event.Delete delete -> Arrays.equals(delete.key(), key);
            case Event.DeleteRange range ->
                Arrays.compareUnsigned(range.start(), key) <= 0
                        && (range.end() == null || Arrays.compareUnsigned(key, range.end()) < 0);
        };
    }
}
