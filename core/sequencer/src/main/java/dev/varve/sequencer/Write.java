package dev.varve.sequencer;

import dev.varve.sequencer.operations.Expiry;
import dev.varve.sequencer.operations.Operation;
import dev.varve.storage.CollectionChanges;
import dev.varve.storage.KeyRange;
import dev.varve.storage.WriteBatch;
import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Builds a {@link Command}: changes that are made together, under one revision, if all conditions hold. If several
 * plain changes have the same key, the last one counts. The arrays are kept, not copied: they must not change
 * afterwards. Not thread-safe.
 */
public final class Write {

    private final WriteBatch changes = new WriteBatch();
    private List<Operation> operations = List.of();
    private List<Condition> conditions = List.of();
    private Command.OnFailure onFailure = Command.OnFailure.ABORT;
    private int resultBytesMax = Integer.MAX_VALUE;
    private @Nullable WaitObserver observer;
    private @Nullable BitSet steps;

    /** Sets the value of a key. */
    public Write put(byte[] key, byte[] value) {
        changes.put(key, value);
        return this;
    }

    /** Sets the value of a key that expires after a time. */
    public Write put(byte[] key, byte[] value, Duration timeToLive) {
        return add(new Operation.Set(key, value, Expiry.in(TimeUnit.MICROSECONDS.convert(timeToLive))));
    }

    /** Adds a number to a counter. The result has its new value. */
    public Write increment(byte[] key, long by) {
        return add(new Operation.Add(key, by));
    }

    /** Adds an operation. The outcome has a result for each one, also for each increment and each expiring put. */
    public Write add(Operation operation) {
        operations = with(operations, operation);
        return this;
    }

    /**
     * Lets the other operations take effect if one fails.
     *
     * @param bytesMax how many bytes of results the sender has memory for
     */
    public Write continueOnFailure(int bytesMax) {
        onFailure = Command.OnFailure.CONTINUE;
        resultBytesMax = bytesMax;
        return this;
    }

    /** Deletes a key, whether it exists or not. */
    public Write delete(byte[] key) {
        changes.delete(key);
        return this;
    }

    /** Deletes every key of a range. */
    public Write deleteRange(KeyRange range) {
        changes.deleteRange(range);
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

    /** Adds the condition that a certain write was the last one of a key. */
    public Write ifRevision(byte[] key, long revision) {
        return onlyIf(new Condition.RevisionIs(key, revision));
    }

    /** Adds the condition that a key has a value. */
    public Write ifValue(byte[] key, byte[] value) {
        return onlyIf(new Condition.ValueIs(key, value));
    }

    /**
     * Cuts the finished write into {@linkplain Command#steps steps}. Needs level 10, and may be called once.
     *
     * @throws IllegalArgumentException if a step would be empty, or the write has both plain changes and operations
     */
    public Write inSteps(BitSet starts) {
        if (starts.isEmpty()
                || starts.get(0)
                || starts.length() > size()
                || (changes.size() > 0 && !operations.isEmpty())) {
            throw new IllegalArgumentException("a write of " + size() + " changes cannot have steps at " + starts);
        }
        steps = starts;
        for (int i = starts.nextSetBit(0); i > 0 && operations.isEmpty(); i = starts.nextSetBit(i + 1)) {
            CollectionChanges.of(changes).endStep(i);
        }
        return this;
    }

    /** Adds any condition. */
    public Write onlyIf(Condition condition) {
        conditions = with(conditions, condition);
        return this;
    }

    /** Reports the waits of the command, if this node decides it. */
    public Write observedBy(WaitObserver waits) {
        observer = waits;
        return this;
    }

    /** Returns the keys that the write names, some perhaps twice. Those of deleted ranges are not known. */
    public List<byte[]> keys() {
        return command(Sender.SYSTEM).keys();
    }

    /** A key that is changed more than once, perhaps as part of a range; null if there is none. */
    public byte @Nullable [] repeatedKey() {
        return RepeatedKey.of(changes.mutations(), operations);
    }

    /** The number of changes. */
    public int size() {
        return changes.size() + operations.size();
    }

    /** Returns the command. It shares the plain changes with this builder. */
    public Command command(Sender sender) {
        return new Command(
                conditions, changes, operations, onFailure, resultBytesMax, null, sender, null, observer, steps);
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
