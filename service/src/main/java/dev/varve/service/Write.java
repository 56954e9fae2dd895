package dev.varve.service;

import dev.varve.commands.Command;
import dev.varve.commands.ComputedChange;
import dev.varve.commands.Condition;
import dev.varve.commands.RepeatedKey;
import dev.varve.commands.Sender;
import dev.varve.storage.WriteBatch;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Changes that are made together, under one revision, if all conditions hold. If several changes have the same key,
 * the last one counts. The arrays are kept, not copied: they must not change until the outcome is reported. Not
 * thread-safe.
 */
public final class Write {

    private final WriteBatch changes = new WriteBatch();
    private List<ComputedChange> computed = List.of();
    private List<Condition> conditions = List.of();

    /** Sets the value of a key. */
    public Write put(byte[] key, byte[] value) {
        changes.put(key, value);
        return this;
    }

    /** Sets the value of a key that ends after a time. */
    public Write put(byte[] key, byte[] value, Duration timeToLive) {
        return compute(new ComputedChange.ExpiringPut(key, value, TimeUnit.MICROSECONDS.convert(timeToLive)));
    }

    /** Adds a number to a counter. The outcome has its new value. */
    public Write increment(byte[] key, long by) {
        return compute(new ComputedChange.Increment(key, by));
    }

    private Write compute(ComputedChange change) {
        computed = with(computed, change);
        return this;
    }

    /** Deletes a key, whether it exists or not. */
    public Write delete(byte[] key) {
        changes.delete(key);
        return this;
    }

    /** Deletes every key between the bounds of a range, whatever its limit and its order are. */
    public Write deleteRange(RangeQuery range) {
        changes.deleteRange(range.asked());
        return this;
    }

    /** Adds the condition that a key exists. */
    public Write ifExists(byte[] key) {
        return onlyIf(new Condition.Exists(key));
    }

    /** Adds the condition that a key does not exist. */
    public Write ifAbsent(byte[] key) {
        return onlyIf(new Condition.Absent(key));
    }

    /**
     * Adds the condition that a certain write was the last one of a key.
     *
     * @param revision from {@link KeyValueService#revisionOf}
     */
    public Write ifRevision(byte[] key, long revision) {
        return onlyIf(new Condition.RevisionIs(key, revision));
    }

    /** Adds the condition that a key has a value. */
    public Write ifValue(byte[] key, byte[] value) {
        return onlyIf(new Condition.ValueIs(key, value));
    }

    /** A key that is changed more than once, perhaps as part of a range; null if there is none. */
    public byte @Nullable [] repeatedKey() {
        return RepeatedKey.of(changes.mutations(), computed);
    }

    /** The number of changes. */
    public int size() {
        return changes.size() + computed.size();
    }

    Command command(Sender sender) {
        return new Command(conditions, changes, computed, null, sender, null);
    }

    private Write onlyIf(Condition condition) {
        conditions = with(conditions, condition);
        return this;
    }

    /** Adds to a list that usually has one element. */
    private static <T> List<T> with(List<T> list, T element) {
        if (list.isEmpty()) {
            return List.of(element);
        }
        List<T> longer = list.size() == 1 ? new ArrayList<>(list) : list;
        longer.add(element);
        return longer;
    }
}
