package dev.varve.sequencer.operations;

import dev.varve.sequencer.events.KeyEvent;
import dev.varve.sequencer.operations.Result.Failure;
import dev.varve.sequencer.sharing.ThreadShare;
import dev.varve.storage.KeyRange;
import java.math.BigDecimal;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * One step of a command, as a function of a {@link KeyView}. It touches nothing else, since it may be stopped and
 * applied again. An operation that needs the bytes of a key fails as {@link Failure#WRONG_TYPE} on a collection. The
 * arrays are not copied, and nobody may modify them.
 */
@SuppressWarnings("ArrayRecordComponent") // Never compared.
public interface Operation {

    /** Returns the keys that are known in advance. The operation may use further ones. */
    List<byte[]> keys();

    /** Returns those of the keys that the operation can change. */
    default List<byte[]> changedKeys() {
        return keys();
    }

    /** Returns those of the keys whose values the operation needs, so that they can be read ahead. */
    default List<byte[]> keysWithValue() {
        return keys();
    }

    /**
     * Returns the suffixes of rows that the operation will look up in its only key, so that this is done early, and
     * together. The list should compute its elements, since a caller may ask for all and use a few.
     */
    default List<byte[]> suffixes(int countMax) {
        return List.of();
    }

    /** Returns whether the result can contain a stored value. */
    default boolean returnsValue() {
        return false;
    }

    /** Returns whether the operation takes items, as a consumer of a queue does. A full quota leaves it some room. */
    default boolean takes() {
        return false;
    }

    /** Returns whether the operation may delete all keys. */
    default boolean deletesAll() {
        return false;
    }

    /** Returns the ranges of keys that the operation is known to delete. */
    default List<KeyRange> deletedRanges() {
        return deletesAll() ? List.of(KeyRange.all()) : List.of();
    }

    /** Returns the key by which the operation finds its shard: its first key or range start; or null. */
    default byte @Nullable [] homeKey() {
        List<byte[]> keys = keys();
        if (!keys.isEmpty()) {
            return keys.getFirst();
        }
        List<KeyRange> ranges = deletedRanges();
        return ranges.isEmpty()
                ? null
                : Objects.requireNonNullElse(ranges.getFirst().start(), new byte[0]);
    }

    /** Returns whether the operation is the upkeep of one store. It then takes keys of other shards as absent. */
    default boolean staysInShard() {
        return false;
    }

    /** Returns whether the operation changes nothing, so that any node can apply it to a snapshot. */
    default boolean onlyReads() {
        return false;
    }

    /** Returns the share of the read pool to which the slow runs of the operation are confined, or null. */
    default @Nullable ThreadShare share() {
        return null;
    }

    /** Returns the {@link #share} that one of some operations needs, or null. */
    static @Nullable ThreadShare shareOf(List<Operation> operations) {
        for (Operation operation : operations) {
            if (operation.share() != null) {
                return operation.share();
            }
        }
        return null;
    }

    /** Applies the operation to the state that the operations before it leave. */
    Result apply(KeyView view);

    /** Returns the size of what the operation writes, besides its keys. */
    default long sizeBytes() {
        return 0;
    }

    /** Returns how much more than their lengths the arguments of a script take in the heap. */
    default long paddingBytes() {
        return 0;
    }

    /** An operation on one key. */
    interface OnKey extends Operation {

        byte[] key();

        @Override
        default List<byte[]> keys() {
            return List.of(key());
        }
    }

    /**
     * Reads a key. The number is its deadline in cluster time, 0 for none.
     *
     * @param returnsValue if false, the result of a key that exists has its type and an empty value. If true, the
     *     key must not hold a collection
     */
    record Get(byte[] key, boolean returnsValue) implements OnKey {

        /** Reads a key with its value. */
        public Get(byte[] key) {
            this(key, true);
        }

        /** Reads only whether a key exists, and its deadline. */
        public static Get withoutValue(byte[] key) {
            return new Get(key, false);
        }

        @Override
        public List<byte[]> changedKeys() {
            return List.of();
        }

        @Override
        public List<byte[]> keysWithValue() {
            return returnsValue ? keys() : List.of();
        }

        @Override
        public boolean onlyReads() {
            return true;
        }

        @Override
        public Result apply(KeyView view) {
            StoredValue present = returnsValue ? view.get(key) : view.find(key);
            if (present == null) {
                return Result.of(0);
            } else if (present.isString()) {
                return new Result(null, present.deadlineMicros(), present.bytes());
            }
            return returnsValue
                    ? Result.wrongType(present.type())
                    : new Result(null, present.deadlineMicros(), new byte[0], present.type());
        }
    }

    /** Reads the revision of a key. The number is 0 if the key does not exist. Nodes send this only in a read. */
    record Revision(byte[] key) implements OnKey {
        @Override
        public List<byte[]> changedKeys() {
            return List.of();
        }

        @Override
        public List<byte[]> keysWithValue() {
            return List.of();
        }

        @Override
        public boolean onlyReads() {
            return true;
        }

        @Override
        public Result apply(KeyView view) {
            return Result.of(view.revision(key));
        }
    }

    /** Follows the other operations of a read. The number is their {@link KeyView#readRevision}. Needs level 10. */
    record ReadRevision(byte[] key) implements OnKey {

        @Override
        public List<byte[]> changedKeys() {
            return List.of();
        }

        @Override
        public List<byte[]> keysWithValue() {
            return List.of();
        }

        @Override
        public boolean onlyReads() {
            return true;
        }

        @Override
        public Result apply(KeyView view) {
            return Result.of(view.readRevision(key));
        }
    }

    /**
     * Sets the value of a key. The number is 1 if the value was set. The value is the former one if it is asked for.
     * With a deadline that has passed, the key is deleted instead.
     *
     * @param only on what the write depends
     * @param expected the value that the key must have for {@link Only#EQUAL}, else null
     * @param returnsOld whether the result has the former value
     */
    record Set(byte[] key, byte[] value, Expiry expiry, Only only, byte @Nullable [] expected, boolean returnsOld)
            implements OnKey {

        /** Sets a value whatever the key is, and removes its deadline. */
        public Set(byte[] key, byte[] value) {
            this(key, value, Expiry.NEVER);
        }

        /** Sets a value whatever the key is. */
        public Set(byte[] key, byte[] value, Expiry expiry) {
            this(key, value, expiry, Only.ALWAYS, null, false);
        }

        /** Returns whether this always sets the value, and returns nothing. */
        public boolean isUnconditional() {
            return only == Only.ALWAYS && !returnsOld;
        }

        /** Returns whether neither the change nor the result depends on what the key holds. */
        public boolean isBlind() {
            return only == Only.ALWAYS
                    && !returnsOld
                    && expiry.kind() != Expiry.Kind.KEEP
                    && expiry.kind() != Expiry.Kind.LATER;
        }

        /** Returns whether this sets a value with a deadline, whatever the key is, and returns nothing. */
        public boolean isExpiringPut() {
            return only == Only.ALWAYS
                    && (expiry.kind() == Expiry.Kind.IN || expiry.kind() == Expiry.Kind.AT)
                    && !returnsOld;
        }

        /** On what a {@link Set} depends. */
        public enum Only {
            /** Nothing. */
            ALWAYS,
            /** The key does not exist. */
            ABSENT,
            /** The key exists. */
            PRESENT,
            /** The key has the expected value. */
            EQUAL;

            boolean holds(@Nullable StoredValue present, byte @Nullable [] expected) {
                return switch (this) {
                    case ALWAYS -> true;
                    case ABSENT -> present == null;
                    case PRESENT -> present != null;
                    case EQUAL -> present != null && present.hasBytes() && Arrays.equals(present.bytes(), expected);
                };
            }
        }

        @Override
        public List<byte[]> keysWithValue() {
            return returnsOld || only == Only.EQUAL ? keys() : List.of();
        }

        @Override
        public boolean returnsValue() {
            return returnsOld;
        }

        @Override
        public Result apply(KeyView view) {
            // A string that is longer than the expected one need not be read.
            StoredValue present = returnsOld
                    ? view.get(key)
                    : only == Only.EQUAL && expected != null ? view.get(key, expected.length) : view.find(key);
            if (present != null && !present.isString() && (returnsOld || only == Only.EQUAL)) {
                return Result.wrongType(present.type());
            }
            boolean holds = only.holds(present, expected);
            if (holds) {
                view.put(key, value, expiry.deadline(present == null ? 0 : present.deadlineMicros(), view.times()));
                emit(view);
            }
            return new Result(null, holds ? 1 : 0, present == null || !returnsOld ? null : present.bytes());
        }

        private void emit(KeyView view) {
            view.emit(KeyEvent.SET, key);
            if (view.hasEvents() && expiry.kind() != Expiry.Kind.NEVER && expiry.kind() != Expiry.Kind.KEEP) {
                view.emit(KeyEvent.EXPIRE, key);
                if (view.find(key) == null) {
                    view.emit(KeyEvent.EXPIRED, key);
                }
            }
        }

        @Override
        public long sizeBytes() {
            return value.length;
        }
    }

    /**
     * Sets several keys if none of them exists. The number is 1 if they were set.
     *
     * @param values as many as keys. If a key is repeated, its last value counts
     */
    record SetAllIfAbsent(List<byte[]> keys, List<byte[]> values) implements Operation {
        @Override
        public List<byte[]> keysWithValue() {
            return List.of();
        }

        @Override
        public Result apply(KeyView view) {
            for (byte[] key : keys) {
                if (view.find(key) != null) {
                    return Result.of(false);
                }
            }
            for (int i = 0; i < keys.size(); i++) {
                view.put(keys.get(i), values.get(i), 0);
                view.emit(KeyEvent.SET, keys.get(i));
            }
            return Result.of(true);
        }

        @Override
        public long sizeBytes() {
            return values.stream().mapToLong(value -> value.length).sum();
        }
    }

    /** Appends bytes to a value, and keeps its deadline. The number is the new length. */
    record Append(byte[] key, byte[] suffix) implements OnKey {
        @Override
        public Result apply(KeyView view) {
            StoredValue present = view.borrow(key);
            if (present != null && !present.isString()) {
                return Result.wrongType(present.type());
            }
            int length = present == null ? 0 : present.length();
            return WriteAt.write(view, key, length, length, suffix, KeyEvent.APPEND);
        }

        @Override
        public long sizeBytes() {
            return suffix.length;
        }
    }

    /**
     * Overwrites a part of a value, and keeps its deadline. Zeros fill the gap after a shorter value. The number is
     * the new length.
     */
    record WriteAt(byte[] key, long offset, byte[] bytes) implements OnKey {
        @Override
        public Result apply(KeyView view) {
            StoredValue present = view.borrow(key);
            if (present != null && !present.isString()) {
                return Result.wrongType(present.type());
            }
            int length = present == null ? 0 : present.length();
            return bytes.length == 0 ? Result.of(length) : write(view, key, length, offset, bytes, KeyEvent.SETRANGE);
        }

        @Override
        public long sizeBytes() {
            return bytes.length;
        }

        private static Result write(KeyView view, byte[] key, int length, long offset, byte[] bytes, KeyEvent event) {
            if (offset > Math.max(length, view.limits().stringBytesMax()) - bytes.length) {
                return Result.of(Failure.TOO_LARGE);
            }
            int end = (int) offset + bytes.length;
            view.write(key, (int) offset, bytes);
            view.emit(event, key);
            return Result.of(Math.max(length, end));
        }
    }

    /**
     * Adds to a whole number, and keeps the key's deadline. A missing key counts as 0. The number is the new one.
     *
     * @param ifNew the deadline of a key that was missing
     */
    record Add(byte[] key, long by, Expiry ifNew) implements OnKey {

        /** Creates a missing key without a deadline. */
        public Add(byte[] key, long by) {
            this(key, by, Expiry.NEVER);
        }

        @Override
        public Result apply(KeyView view) {
            StoredValue present = view.get(key, Numbers.LONG_CHARACTERS_MAX);
            if (present != null && !present.isString()) {
                return Result.wrongType(present.type());
            }
            Long number = present == null ? Long.valueOf(0) : Numbers.parse(present.bytes());
            if (number == null) {
                return Result.of(Failure.NOT_A_NUMBER);
            }
            long sum = number + by;
            if (((number ^ sum) & (by ^ sum)) < 0) {
                return Result.of(Failure.OUT_OF_RANGE);
            }
            view.put(
                    key,
                    Numbers.text(sum),
                    present == null ? ifNew.deadline(0, view.times()) : present.deadlineMicros());
            view.emit(KeyEvent.INCRBY, key);
            if (present == null && !ifNew.equals(Expiry.NEVER)) {
                view.emit(KeyEvent.EXPIRE, key);
            }
            return Result.of(sum);
        }
    }

    /**
     * Adds to a decimal fraction, and keeps the key's deadline. A missing key counts as 0. The value is the new one.
     */
    record AddDecimal(byte[] key, BigDecimal by) implements OnKey {
        @Override
        public Result apply(KeyView view) {
            StoredValue present = view.get(key);
            if (present != null && !present.isString()) {
                return Result.wrongType(present.type());
            }
            BigDecimal number = present == null ? BigDecimal.ZERO : Numbers.parseDecimal(present.bytes());
            if (number == null) {
                return Result.of(Failure.NOT_A_DECIMAL);
            }
            byte[] sum = Numbers.text(number.add(by));
            if (sum == null) {
                return Result.of(Failure.OUT_OF_RANGE);
            }
            view.put(key, sum, present == null ? 0 : present.deadlineMicros());
            view.emit(KeyEvent.INCRBYFLOAT, key);
            return new Result(null, 0, sum);
        }
    }

    /**
     * Deletes a key. The number is 1 if it existed, and the result has its type.
     *
     * @param expected the key is deleted only if it has this value; null for any
     * @param returnsValue whether the result has the deleted value
     */
    record Delete(byte[] key, byte @Nullable [] expected, boolean returnsValue) implements OnKey {

        /** Deletes a key without returning its value. */
        public Delete(byte[] key, byte @Nullable [] expected) {
            this(key, expected, false);
        }

        /** Returns whether this always deletes the key, and returns no value. */
        public boolean isUnconditional() {
            return expected == null && !returnsValue;
        }

        @Override
        public List<byte[]> keysWithValue() {
            return returnsValue || expected != null ? keys() : List.of();
        }

        @Override
        public Result apply(KeyView view) {
            StoredValue present = returnsValue || expected != null ? view.get(key) : view.find(key);
            if (present != null && !present.isString() && (returnsValue || expected != null)) {
                return Result.wrongType(present.type());
            }
            if (present == null || (expected != null && !Arrays.equals(present.bytes(), expected))) {
                return Result.of(false);
            }
            view.delete(key);
            view.emit(KeyEvent.DEL, key);
            return new Result(null, 1, returnsValue ? present.bytes() : null, present.type());
        }
    }

    /** Deletes the keys of a range. */
    record DeleteRange(KeyRange range) implements Operation {

        @Override
        public List<byte[]> keys() {
            return List.of();
        }

        @Override
        public List<KeyRange> deletedRanges() {
            return List.of(range);
        }

        @Override
        public Result apply(KeyView view) {
            view.deleteKeys(range);
            return Result.of(true);
        }

        @Override
        public long sizeBytes() {
            return (range.start() == null ? 0L : range.start().length) + (range.end() == null ? 0 : range.end().length);
        }
    }

    /** Deletes all keys. */
    record DeleteAll() implements Operation {
        @Override
        public List<byte[]> keys() {
            return List.of();
        }

        @Override
        public boolean deletesAll() {
            return true;
        }

        @Override
        public Result apply(KeyView view) {
            view.deleteAll();
            return Result.of(true);
        }
    }

    /**
     * Changes the deadline of a key. The number is 1 if it was changed. A deadline that has passed deletes the key at
     * once.
     *
     * @param expiry {@link Expiry#NEVER} changes a key only if it has a deadline
     * @param expected the deadline is changed only if the key has this value; null for any
     */
    record Expire(byte[] key, Expiry expiry, Deadlines only, byte @Nullable [] expected) implements OnKey {

        /** Changes the deadline whatever the key holds. */
        public Expire(byte[] key, Expiry expiry) {
            this(key, expiry, Deadlines.ALWAYS, null);
        }

        /** Returns whether the change depends only on the existence of the key. */
        public boolean isUnconditional() {
            return only == Deadlines.ALWAYS && expected == null;
        }

        /** Which deadlines are changed. */
        public enum Deadlines {
            /** All. */
            ALWAYS,
            /** Only if the key has none. */
            NONE,
            /** Only if the key has one. */
            PRESENT,
            /** Only if the new one is later. No deadline counts as the latest. */
            LATER,
            /** Only if the new one is earlier, or the key has none. */
            EARLIER,
            /** Only if the key has one, and the new one is earlier. */
            PRESENT_AND_EARLIER;

            /** Clients give milliseconds. Two conversions of one time to cluster time differ by less than this. */
            private static final long EQUAL_MICROS_MAX = 500;

            boolean holds(long present, long next) {
                return switch (this) {
                    case ALWAYS -> true;
                    case NONE -> present == 0;
                    case PRESENT -> present != 0;
                    case LATER -> present != 0 && next - present > EQUAL_MICROS_MAX;
                    case EARLIER -> present == 0 || present - next > EQUAL_MICROS_MAX;
                    case PRESENT_AND_EARLIER -> present != 0 && present - next > EQUAL_MICROS_MAX;
                };
            }
        }

        /** Whether the value is surely needed: to compare it, or to write it again with a future deadline. */
        private boolean needsValue() {
            return expected != null
                    || (only == Deadlines.ALWAYS && expiry.kind() == Expiry.Kind.IN && expiry.micros() > 0);
        }

        @Override
        public List<byte[]> keysWithValue() {
            return needsValue() ? keys() : List.of();
        }

        @Override
        public Result apply(KeyView view) {
            StoredValue present = expected != null ? view.get(key) : needsValue() ? view.borrow(key) : view.find(key);
            if (present != null && !present.isString() && expected != null) {
                return Result.wrongType(present.type());
            }
            if (present == null || (expected != null && !Arrays.equals(present.bytes(), expected))) {
                return Result.of(false);
            }
            long next = expiry.deadline(present.deadlineMicros(), view.times());
            boolean removesNone = next == 0 && present.deadlineMicros() == 0;
            if (removesNone || !only.holds(present.deadlineMicros(), next)) {
                return Result.of(false);
            }
            view.setDeadline(key, next);
            if (view.hasEvents()) {
                view.emit(next == 0 ? KeyEvent.PERSIST : view.find(key) == null ? KeyEvent.DEL : KeyEvent.EXPIRE, key);
            }
            return Result.of(true);
        }
    }

    /**
     * Copies a key of any type with its deadline. The number is 1 if it was copied.
     *
     * @param moves whether the first key is deleted. It must exist then
     * @param replaces whether an existing second key is replaced. Otherwise nothing is copied
     */
    record Copy(byte[] from, byte[] to, boolean moves, boolean replaces) implements Operation {

        @Override
        public List<byte[]> keys() {
            return List.of(from, to);
        }

        @Override
        public List<byte[]> changedKeys() {
            return moves ? keys() : List.of(to);
        }

        @Override
        public List<byte[]> keysWithValue() {
            return replaces ? List.of(from) : List.of(); // Otherwise the copy may be refused.
        }

        @Override
        public Result apply(KeyView view) {
            return apply(view, KeyEvent.RENAME_FROM, moves ? KeyEvent.RENAME_TO : KeyEvent.COPY_TO);
        }

        /** Applies the operation with these events for its keys. The first key has one only if it moves. */
        public Result apply(KeyView view, KeyEvent ofFrom, KeyEvent ofTo) {
            if (view.find(from) == null) {
                return moves ? Result.of(Failure.NO_SUCH_KEY) : Result.of(false);
            }
            if (!replaces && view.find(to) != null) {
                return Result.of(false);
            }
            if (!Arrays.equals(from, to)) {
                view.copyKey(from, to);
                view.emit(KeyEvent.NEW, to); // Also if it replaces a key.
                if (moves) {
                    view.delete(from);
                    view.emit(ofFrom, from);
                    view.emit(KeyEvent.DEL_OF_SOURCE, from);
                }
                view.emit(ofTo, to);
            }
            return Result.of(true);
        }
    }
}
