package dev.varve.commands;

import dev.varve.commands.operations.Evaluation;
import dev.varve.commands.operations.Result;
import dev.varve.commands.operations.Transaction;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Mutation;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.format.ClusterLevel;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * A write that takes effect only if all its conditions hold. Conditions and effects are one atomic step.
 *
 * @param conditions the conditions, checked in this order; empty for an unconditional write
 * @param effects the changes, written as one batch with one revision. Neither the batch nor its arrays may be modified
 *     until the command has been answered
 * @param computed further changes, which the leader computes. Their keys must not occur in {@code effects}, nor twice
 * @param request the name of the request, or null. A named command takes effect only once: a repetition gets the first
 *     answer
 * @param sender the user who sends it
 * @param users the rows of users that it changes, or null. Later commands are checked against them
 */
public record Command(
        List<Condition> conditions,
        WriteBatch effects,
        List<ComputedChange> computed,
        @Nullable RequestId request,
        Sender sender,
        @Nullable SystemRows users) {

    /** The length of the longest counter. */
    static final int COUNTER_BYTES_MAX = 20;

    public Command {
        conditions = List.copyOf(conditions);
        computed = List.copyOf(computed);
    }

    /** Creates a command of a sender whose rights nobody has checked. */
    public Command(List<Condition> conditions, WriteBatch effects, @Nullable RequestId request) {
        this(conditions, effects, List.of(), request, Sender.ANONYMOUS, null);
    }

    /** Creates a command without a name. */
    public Command(List<Condition> conditions, WriteBatch effects) {
        this(conditions, effects, null);
    }

    /** Returns this command with further changes in place of its {@link #computed} ones. */
    public Command computing(List<ComputedChange> changes) {
        return new Command(conditions, effects, changes, request, sender, users);
    }

    /** Returns this command under a name, so that it takes effect only once even if it is submitted again. */
    public Command named(RequestId id) {
        return new Command(conditions, effects, computed, id, sender, users);
    }

    /** Returns this command as one of another sender. */
    public Command by(Sender other) {
        return new Command(conditions, effects, computed, request, other, users);
    }

    /** Changes users. */
    public static Command changeUsers(SystemRows rows, Sender sender) {
        return new Command(List.of(), new WriteBatch(), List.of(), null, sender, rows);
    }

    /** Sets the value of a key, whether it exists or not. */
    public static Command put(byte[] key, byte[] value) {
        return write(new WriteBatch().put(key, value));
    }

    /** Sets the value of a key that does not exist. */
    public static Command putIfAbsent(byte[] key, byte[] value) {
        return new Command(List.of(new Condition.Absent(key)), new WriteBatch().put(key, value));
    }

    /** Sets the value of a key that exists. */
    public static Command putIfPresent(byte[] key, byte[] value) {
        return new Command(List.of(new Condition.Exists(key)), new WriteBatch().put(key, value));
    }

    /** Sets the value of a key whose current revision is the given one. */
    public static Command putIfRevision(byte[] key, byte[] value, long revision) {
        return new Command(List.of(new Condition.RevisionIs(key, revision)), new WriteBatch().put(key, value));
    }

    /** Deletes a key, whether it exists or not. */
    public static Command delete(byte[] key) {
        return write(new WriteBatch().delete(key));
    }

    /** Deletes a key that exists. */
    public static Command deleteExisting(byte[] key) {
        return new Command(List.of(new Condition.Exists(key)), new WriteBatch().delete(key));
    }

    /** Deletes a key whose current revision is the given one. */
    public static Command deleteIfRevision(byte[] key, long revision) {
        return new Command(List.of(new Condition.RevisionIs(key, revision)), new WriteBatch().delete(key));
    }

    /** Adds a number to a counter. */
    public static Command increment(byte[] key, long by) {
        return write(new WriteBatch()).computing(List.of(new ComputedChange.Increment(key, by)));
    }

    /**
     * Carries out the operations of a transaction.
     *
     * @param conditions on which it depends
     */
    public static Command transact(List<Condition> conditions, Transaction transaction) {
        WriteBatch effects = new WriteBatch();
        if (transaction.deletesAll()) {
            effects.deleteRange(KeyRange.all());
        }
        if (transaction.keys().isEmpty()) { // All that it does is to delete everything.
            transaction.setResults(Evaluation.run(transaction.operations()));
        }
        Set<byte[]> changed = new TreeSet<>(Arrays::compareUnsigned);
        changed.addAll(transaction.changedKeys());
        Set<byte[]> read = new TreeSet<>(Arrays::compareUnsigned);
        read.addAll(transaction.keysWithValue());
        return new Command(conditions, effects)
                .computing(transaction.keys().stream()
                        .<ComputedChange>map(key -> new ComputedChange.Involved(
                                key, changed.contains(key), read.contains(key), transaction))
                        .toList());
    }

    /** Ends keys whose deadline has passed. Only the node that leads may do so. */
    static Command expire(List<ComputedChange> ends) {
        return write(new WriteBatch()).computing(ends).by(Sender.SYSTEM);
    }

    /** Applies all changes of a batch. */
    public static Command write(WriteBatch effects) {
        return new Command(List.of(), effects);
    }

    /** Applies all changes of a batch if all conditions hold. */
    public static Command writeIf(List<Condition> conditions, WriteBatch effects) {
        return new Command(conditions, effects);
    }

    /** Returns the total size of all keys and values in this command. */
    public long sizeBytes() {
        long bytes = 0;
        for (Condition condition : conditions) {
            bytes += condition.key().length;
            if (condition instanceof Condition.ValueIs valueIs) {
                bytes += valueIs.value().length;
            }
        }
        for (Mutation mutation : effects.mutations()) {
            bytes += switch (mutation) {
                case Mutation.OfValue put -> (long) put.key().length + put.value().length;
                case Mutation.Delete delete -> delete.key().length;
                case Mutation.DeleteRange delete ->
                    length(delete.range().start()) + length(delete.range().end());
            };
        }
        for (int i = 0; i < computed.size(); i++) {
            bytes += switch (computed.get(i)) {
                case ComputedChange.Increment increment -> (long) increment.key().length + COUNTER_BYTES_MAX;
                case ComputedChange.ExpiringPut put -> (long) put.key().length + put.value().length;
                case ComputedChange.Expire expire -> expire.key().length;
                case ComputedChange.Involved involved -> involved.key().length;
            };
        }
        Transaction transaction = transaction();
        return transaction == null ? bytes : bytes + transaction.sizeBytes();
    }

    /** Returns the transaction whose operations this command carries out, or null. */
    public @Nullable Transaction transaction() {
        return !computed.isEmpty() && computed.getFirst() instanceof ComputedChange.Involved involved
                ? involved.transaction()
                : null;
    }

    /** Returns the {@link ClusterLevel} that the cluster or the store must have. */
    public int level() {
        return computed.isEmpty() ? 0 : transaction() == null ? ClusterLevel.DEADLINES : ClusterLevel.TRANSACTIONS;
    }

    /** Sets the results of the transaction, if there is one and its results are known. */
    public void setResults(List<Result> results) {
        Transaction transaction = transaction();
        if (transaction != null && !results.isEmpty()) {
            transaction.setResults(results);
        }
    }

    /** Returns how many counters this command increments. */
    int increments() {
        int count = 0;
        for (int i = 0; i < computed.size(); i++) {
            count += computed.get(i) instanceof ComputedChange.Increment ? 1 : 0;
        }
        return count;
    }

    private static long length(byte @Nullable [] bound) {
        return bound == null ? 0 : bound.length;
    }

    /** Returns the keys that this command names, some perhaps twice. Those of deleted ranges are not known. */
    public List<byte[]> keys() {
        List<byte[]> keys = new ArrayList<>();
        conditions.forEach(condition -> keys.add(condition.key()));
        for (Mutation mutation : effects.mutations()) {
            if (mutation instanceof Mutation.OfKey change) {
                keys.add(change.key());
            }
        }
        computed.forEach(change -> keys.add(change.key()));
        return keys;
    }

    /** Returns whether this command deletes ranges of keys. */
    public boolean deletesRanges() {
        return !ranges().isEmpty();
    }

    /** Returns the ranges that this command deletes. */
    List<KeyRange> ranges() {
        List<KeyRange> ranges = List.of();
        for (Mutation mutation : effects.mutations()) {
            if (mutation instanceof Mutation.DeleteRange delete) {
                ranges = ranges.isEmpty() ? new ArrayList<>() : ranges;
                ranges.add(delete.range());
            }
        }
        return ranges;
    }
}
