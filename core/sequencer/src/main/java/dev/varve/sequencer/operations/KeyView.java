package dev.varve.sequencer.operations;

import dev.varve.sequencer.events.KeyEvent;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoredCursor;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * The keys as an {@link Operation} sees them: its own changes first, then those of earlier writes, committed or not. A
 * key that has expired does not exist. The view checks the sender's rights at each key, and buffers all changes.
 *
 * <p>Any method may stop the operation by an {@link Error}, for example when a key has to be read from disk. The
 * operation must not catch it. It is applied again later, from its beginning and to a new view.
 */
public interface KeyView {

    /**
     * Returns a key, or null if it does not exist. A collection has a type and a deadline, but no bytes. A chunked
     * string is assembled; beyond the limit for values, that refuses the command.
     *
     * @param lengthMax a longer value is not read, and the result has {@linkplain StoredValue#withoutBytes no bytes}
     */
    @Nullable
    StoredValue get(byte[] key, int lengthMax);

    /** Returns a key with its value, or null if it does not exist. */
    default @Nullable StoredValue get(byte[] key) {
        return get(key, Integer.MAX_VALUE);
    }

    /**
     * Like {@link #get}, for an operation that only looks at the bytes, and not after its next call of the view for
     * that key. The result may be a {@linkplain StoredValue#isDraft draft}. Borrowing a string again costs one step. A
     * {@linkplain StoredValue#isChunked chunked} string is not read.
     */
    default @Nullable StoredValue borrow(byte[] key) {
        return borrow(key, Integer.MAX_VALUE);
    }

    /** Like {@link #borrow(byte[])}. A longer plain string may have no bytes, which {@link #part} then reads. */
    default @Nullable StoredValue borrow(byte[] key, int lengthMax) {
        return get(key);
    }

    /**
     * Returns a new array with a part of a plain string that the operation has just borrowed. The part lies within the
     * string. The view may read the whole string for it, but only once.
     */
    default byte[] part(byte[] key, int from, int to) {
        return Arrays.copyOfRange(Objects.requireNonNull(borrow(key)).bytes(), from, to);
    }

    /** Returns a key without its value, or null if it does not exist. */
    default @Nullable StoredValue find(byte[] key) {
        return get(key, -1);
    }

    /** Returns the revision that a key had before this command, or 0 if it did not exist. */
    long revision(byte[] key);

    /**
     * Returns a revision up to which a read has seen all writes of the keys that it has read, or 0 if there is none,
     * as across shards.
     *
     * @param key one of these keys
     */
    default long readRevision(byte[] key) {
        return 0;
    }

    /**
     * Sets a key to a string, whatever it holds. Deletes it instead if it gets a new deadline that has passed.
     *
     * @param deadlineMicros 0 for none
     */
    void put(byte[] key, byte[] value, long deadlineMicros);

    /**
     * Overwrites a part of a string, and keeps its deadline. Zeros fill up a shorter or missing string. The caller has
     * checked the type of the key, and the limit for strings.
     *
     * <p>A long string becomes chunked. A write copies a plain one once, and again only after {@link #get} or
     * {@link #copyKey} has shared its bytes.
     */
    default void write(byte[] key, int offset, byte[] bytes) {
        StoredValue present = get(key);
        byte[] old = present == null ? new byte[0] : present.bytes();
        byte[] changed = copy(old, Math.max(old.length, offset + bytes.length));
        System.arraycopy(bytes, 0, changed, offset, bytes.length);
        put(key, changed, present == null ? 0 : present.deadlineMicros());
    }

    /** Returns the string of a key if it is chunked, and otherwise null. */
    default @Nullable ChunkedString chunks(byte[] key) {
        return null;
    }

    /** Like {@link #create}, for an empty chunked string. */
    default ChunkedString createChunked(byte[] key) {
        return new ChunkedString(create(key, KeyType.STRING));
    }

    /** Deletes a key, whether it exists or not. */
    void delete(byte[] key);

    /** Changes only the deadline of a key that exists, of any type. A deadline that has passed deletes the key. */
    void setDeadline(byte[] key, long deadlineMicros);

    /** Replaces a key by a copy of another one that exists, of any type and with its deadline. */
    void copyKey(byte[] from, byte[] to);

    /** Deletes a range of keys. Unless the operation {@linkplain Operation#deletedRanges names} it, it runs twice. */
    void deleteKeys(KeyRange range);

    /** Deletes all keys. */
    default void deleteAll() {
        deleteKeys(KeyRange.all());
    }

    /**
     * Visits the keys of some ranges that the sender may read, in ascending order. A write claims these ranges first,
     * for which it may run again. So no other write adds or removes a key there until the command is decided. The
     * visitor must not change keys.
     *
     * @param ranges in order, without overlaps
     */
    void scanKeys(List<KeyRange> ranges, KeyVisitor visitor);

    /** Receives keys. */
    @FunctionalInterface
    interface KeyVisitor {

        /**
         * Returns whether to go on.
         *
         * @param type reads the type of the key; valid only during the call
         */
        boolean visit(byte[] key, Supplier<KeyType> type);

        /** Returns whether to go on after a {@linkplain StoredCursor#pausing pause} at this absent key. */
        default boolean pause(byte[] key) {
            return true;
        }

        /** Returns a visitor that passes each key and each pause to a counter first. */
        default KeyVisitor counting(Consumer<byte[]> counter) {
            KeyVisitor counted = this;
            return new KeyVisitor() {
                @Override
                public boolean visit(byte[] key, Supplier<KeyType> type) {
                    counter.accept(key);
                    return counted.visit(key, type);
                }

                @Override
                public boolean pause(byte[] key) {
                    counter.accept(key);
                    return counted.pause(key);
                }
            };
        }
    }

    /** Returns the type of a key, or null if it does not exist. */
    default @Nullable KeyType type(byte[] key) {
        StoredValue found = find(key);
        return found == null ? null : found.type();
    }

    /** Returns the rows of a key, or null if it does not exist or holds a string. */
    @Nullable
    Rows rows(byte[] key);

    /**
     * Replaces a key, whatever it holds, by an empty collection without a deadline. The former rows of the key can
     * still be read, but not changed.
     */
    Rows create(byte[] key, KeyType type);

    /**
     * Adds a message for the subscribers of a channel to the write.
     *
     * @param database the Redis database that the sender has selected
     * @return the {@linkplain dev.varve.sequencer.users.ChannelRights#scope scope} of the message
     */
    int publish(byte[] channel, byte[] message, boolean sharded, int database);

    /** Returns whether {@link #emit} can list an event, so that work which only serves events is worth doing. */
    default boolean hasEvents() {
        return false;
    }

    /**
     * Adds a keyspace event to the write, if its class is on. Call it after the change, and before another key is
     * created. The view adds {@code new} for a key that was created, and {@code del} for one that has lost its last
     * member. A command that creates a key must call this whatever the setting is, since {@code WATCH} depends on it.
     */
    default void emit(KeyEvent event, byte[] key) {}

    /** Tells that the operation {@linkplain Operation#takes takes items}, if only its run shows that. Call it once. */
    default void noteTaker() {}

    /** Refuses the command early if a key's quota cannot take so many bytes, less those that the command has freed. */
    default void requireQuota(byte[] key, long bytes) {}

    /** Counts work that the view does not see. A step takes about as long as a read from memory. */
    void spend(int steps);

    /**
     * Counts memory that the operation is about to keep, such as a reply or the members of a union. What is only
     * visited or read from rows is not counted. Refuses the command if it would keep more than a request may.
     *
     * @param bytes added to the bytes of earlier calls; negative when the operation frees memory
     */
    void hold(long bytes);

    /**
     * Sets the memory that the operation uses only while it runs, such as the objects of a script. It counts against
     * the node's memory, but against no limit of a request. A smaller amount never stops the operation.
     */
    default void holdScratch(long bytes) {}

    /** Returns the sum of what was {@linkplain #hold counted} in this view. */
    long heldBytes();

    /** Returns for how long this run has waited for the disk so far. */
    long diskNanos();

    /** Returns whose share of memory and threads the operations use. */
    Tenant tenant();

    /** Returns the object of a type that all operations on this view share. The first call creates it. */
    <T> T shared(Class<T> type, Supplier<T> initial);

    /**
     * Returns a source of random numbers. A repeated run gets the same numbers. Otherwise draws would avoid whatever
     * stops a run, such as the keys of other shards.
     */
    RandomGenerator random();

    /** Copies a value into an array of another length. This counts as work and memory of the write. */
    byte[] copy(byte[] value, int length);

    /** Returns the time at which the leader received the command. */
    Times times();

    /**
     * Returns whether a field of a hash has reached its stored deadline. The log of the key's shard decides that, as it
     * does for keys. So this call may stop the command, like a read.
     */
    default boolean hasPassed(byte[] key, long deadlineMicros) {
        return deadlineMicros <= times().clusterMicros();
    }

    /** Returns the limits for values. */
    ValueLimits limits();
}
