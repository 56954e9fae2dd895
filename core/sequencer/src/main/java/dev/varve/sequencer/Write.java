package dev.varve.sequencer;

import dev.varve.sequencer.operations.Expiry;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.storage.CollectionChanges;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Mutation;
import dev.varve.storage.WriteBatch;
import java.time.Duration;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Iterator;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Builds a {@link Command}: changes that are made together, under one revision, if all conditions hold. If several
 * plain changes have the same key, the last one counts. Any other key that is changed twice needs {@link #inOrder}. The
 * arrays are kept, not copied: they must not change afterwards. Not thread-safe.
 */
public final class Write {

    private WriteBatch changes = new WriteBatch();
    private List<Operation> operations = List.of();
    private List<Condition> conditions = List.of();
    private Command.OnFailure onFailure = Command.OnFailure.ABORT;
    private int resultBytesMax = Integer.MAX_VALUE;
    private @Nullable WaitObserver observer;
    private @Nullable BitSet steps;

    /** The indexes of the operations among all changes; null as long as no plain change precedes or follows one. */
    private @Nullable BitSet operationIndexes;

    /** Sets the value of a key. */
    public Write put(byte[] key, byte[] value) {
        plain().put(key, value);
        return this;
    }

    /** Sets the value of a key that expires after a time. */
    public Write put(byte[] key, byte[] value, Duration timeToLive) {
        return put(key, value, Expiry.in(timeToLive));
    }

    /** Sets the value of a key, and sets, keeps or removes its deadline. */
    public Write put(byte[] key, byte[] value, Expiry expiry) {
        return expiry.equals(Expiry.NEVER) ? put(key, value) : add(new Operation.Set(key, value, expiry));
    }

    /** Changes the deadline of a key, if that exists. */
    public Write expire(byte[] key, Expiry expiry) {
        return add(new Operation.Expire(key, expiry));
    }

    /** Adds a number to a counter. The result has its new value. */
    public Write increment(byte[] key, long by) {
        return add(new Operation.Add(key, by));
    }

    /** Like {@link #increment(byte[], long)}. The counter gets a deadline if this creates it. */
    public Write increment(byte[] key, long by, Expiry ifNew) {
        return add(new Operation.Add(key, by, ifNew));
    }

    /** Adds an operation. The outcome has a result for each one, also for each increment and each expiring put. */
    public Write add(Operation operation) {
        if (changes.size() > 0) {
            operationIndexes().set(size());
        }
        operations = with(operations, operation);
        return this;
    }

    /** Returns the batch for the next plain change. */
    private WriteBatch plain() {
        if (!operations.isEmpty()) {
            var _ = operationIndexes();
        }
        return changes;
    }

    private BitSet operationIndexes() {
        if (operationIndexes == null) {
            operationIndexes = new BitSet();
            operationIndexes.set(0, operations.size());
        }
        return operationIndexes;
    }

    /**
     * Lets the changes of the finished write apply in the order of their calls. If it has a {@link #repeatedKey}, each
     * plain change becomes an operation, which needs level 10.
     */
    public Write inOrder() {
        if (changes.size() == 0 || repeatedKey() == null) {
            return this;
        }
        Iterator<Operation> given = operations.iterator();
        Iterator<Mutation> plain = changes.mutations().iterator();
        List<Operation> all = new ArrayList<>(size());
        for (int i = 0; i < size(); i++) {
            all.add(operationIndexes().get(i) ? given.next() : asOperation(plain.next()));
        }
        operations = all;
        changes = new WriteBatch();
        operationIndexes = null;
        return this;
    }

    private static Operation asOperation(Mutation change) {
        return switch (change) {
            case Mutation.OfValue put -> new Operation.Set(put.key(), put.value());
            case Mutation.Delete delete -> new Operation.Delete(delete.key(), null);
            case Mutation.DeleteRange delete -> new Operation.DeleteRange(delete.range());
        };
    }

    /** Returns the result of each change, in the order of the calls. A plain change may have null. */
    public List<@Nullable Result> resultsByChange(List<Result> results) {
        Iterator<Result> next = results.iterator();
        List<@Nullable Result> all = new ArrayList<>(size());
        for (int i = 0; i < size(); i++) {
            boolean isOperation = operationIndexes == null ? !operations.isEmpty() : operationIndexes.get(i);
            all.add(isOperation ? next.next() : null);
        }
        return all;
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
        plain().delete(key);
        return this;
    }

    /** Deletes every key of a range. */
    public Write deleteRange(KeyRange range) {
        plain().deleteRange(range);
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

    /** See {@link Command#needsLevelTen}. */
    public boolean needsLevelTen() {
        return command(Sender.SYSTEM).needsLevelTen();
    }

    /** A key that is changed more than once, perhaps as part of a range; null if there is none. */
    public byte @Nullable [] repeatedKey() {
        return RepeatedKey.of(changes.mutations(), operations);
    }

    /** The number of changes. */
    public int size() {
        return changes.size() + operations.size();
    }

    /** Returns whether there is neither a change nor a condition. */
    public boolean isEmpty() {
        return size() == 0 && conditions.isEmpty();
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
