package dev.varve.database;

import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * What a {@link Database} needs of a store. The client and the embedded store implement it. Thread-safe. Each call is
 * linearizable, and fails with a {@link DatabaseException}. Nobody changes an array.
 *
 * <p>A revision is the text {@code INCARNATION-NUMBER}. A range includes its start, and excludes its end.
 *
 * @hidden
 */
@SuppressWarnings("InvalidBlockTag") // Javadoc takes @hidden on types.
public interface Backend {

    /** Returns the database of this store. */
    default Database database() {
        return new Database(this);
    }

    /** A stored key. Its {@code ttl} is null if it does not expire. */
    record Item(byte[] key, byte[] value, @Nullable Duration ttl) {}

    /** The items of some keys at one revision, with null for a missing key. */
    record Lookup(List<@Nullable Item> items, String revision) {}

    /** The first items of a range at one revision. If there are {@code more}, there is at least one. */
    record Scan(List<Item> items, boolean more, String revision) {}

    Lookup get(List<byte[]> keys);

    Scan scan(byte[] start, byte[] end, boolean reverse, int limit);

    /** A condition of a commit. */
    sealed interface Condition {

        record Exists(byte[] key) implements Condition {}

        record Absent(byte[] key) implements Condition {}

        record ValueIs(byte[] key, byte[] value) implements Condition {}

        record KeyUnchanged(byte[] key, String revision) implements Condition {}

        record RangeUnchanged(byte[] start, byte[] end, String revision) implements Condition {}
    }

    /** A change of a commit. A {@code ttl} of null removes the expiry. */
    sealed interface Mutation {

        byte[] key();

        record Put(byte[] key, byte[] value, @Nullable Duration ttl) implements Mutation {}

        record PutKeepingTtl(byte[] key, byte[] value) implements Mutation {}

        record Expire(byte[] key, @Nullable Duration ttl) implements Mutation {}

        record Delete(byte[] key) implements Mutation {}
    }

    /**
     * The result of a commit.
     *
     * @param failedCondition the index of the first condition that did not hold, or -1
     * @param revision is valid only if something was written
     */
    record Outcome(int failedCondition, String revision) {

        boolean isApplied() {
            return failedCondition < 0;
        }
    }

    /** Makes the changes once, atomically and durably, if all conditions hold. Either list may be empty. */
    Outcome commit(List<Condition> conditions, List<Mutation> mutations);

    /** Adds to a counter, which gets the time to live if it is new. */
    long increment(byte[] key, long by, @Nullable Duration ttl);

    /** A change that a watch reports. */
    sealed interface Event {

        record Put(byte[] key, byte[] value) implements Event {}

        record Delete(byte[] key, boolean expired) implements Event {}

        /** The range may lie outside the watched prefix. Its end is null if it has none. */
        record DeleteRange(byte[] start, byte @Nullable [] end) implements Event {}
    }

    /** The writes of a prefix. For one thread at a time, but any thread may close it. */
    interface Feed extends AutoCloseable {

        /** Waits for the next write, and returns its changes. Returns null once the feed is closed. */
        @Nullable
        List<Event> next();

        /** Returns the revision up to which everything was reported. */
        String revision();

        @Override
        void close();
    }

    /** Follows the writes after a revision, or from now on for null. */
    Feed watch(byte[] prefix, @Nullable String after);

    /** Returns a monotonic time in nanoseconds. */
    long nanoTime();
}
