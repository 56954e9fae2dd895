package dev.varve.sequencer;

import dev.varve.sequencer.operations.EncodedOperation;
import dev.varve.sequencer.operations.Expiry;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Mutation;
import dev.varve.storage.WriteBatch;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * A write that takes effect only if all its conditions hold. Conditions, changes and operations are atomic, and have
 * one revision unless the command has steps. {@link Write} builds commands. Nobody may modify the batch or an array
 * afterwards: later commands may be decided by them, also after the answer.
 *
 * @param conditions checked in this order
 * @param changes the changes that need no read
 * @param operations applied in this order. Their keys must not occur in {@code changes}
 * @param resultBytesMax how many bytes of results the sender has memory for; see
 *     {@link Result.Failure#RESULTS_TOO_LARGE}
 * @param request the name of the request, or null. A named command takes effect only once: a repetition gets the first
 *     answer
 * @param sender the user who sends it
 * @param users the rows of users that it changes, or null. Later commands are checked against them
 * @param observer learns what the command waits for, or null. It stays on this node if the command is forwarded
 * @param steps the indexes of the operations that begin a further <em>step</em>, or those of the changes if there are
 *     no operations; null for one step. Each step takes a revision, and the outcome has the last one. So the commands
 *     of a Redis pipeline share a run and a record of the log, but readers of the log see them one by one
 */
public record Command(
        List<Condition> conditions,
        WriteBatch changes,
        List<Operation> operations,
        OnFailure onFailure,
        int resultBytesMax,
        @Nullable RequestId request,
        Sender sender,
        @Nullable SystemRows users,
        @Nullable WaitObserver observer,
        @Nullable BitSet steps) {

    /** What an operation takes besides its keys and values. */
    private static final int OPERATION_BYTES = 64;

    private static final long[] NO_COUNTERS = {};

    /** What happens when an operation fails. */
    public enum OnFailure {
        /** The command fails, and nothing is written. */
        ABORT,
        /** The result has the failure, and the other operations take effect, as in Redis's {@code EXEC}. */
        CONTINUE
    }

    public Command {
        conditions = List.copyOf(conditions);
        operations = List.copyOf(operations);
    }

    /** Creates a command without an observer, in one step. */
    public Command(
            List<Condition> conditions,
            WriteBatch changes,
            List<Operation> operations,
            OnFailure onFailure,
            int resultBytesMax,
            @Nullable RequestId request,
            Sender sender,
            @Nullable SystemRows users) {
        this(conditions, changes, operations, onFailure, resultBytesMax, request, sender, users, null, null);
    }

    /** Returns this command under a name, so that it takes effect only once even if it is submitted again. */
    public Command named(RequestId id) {
        return new Command(
                conditions, changes, operations, onFailure, resultBytesMax, id, sender, users, observer, steps);
    }

    /** Returns this command as one of another sender. */
    public Command by(Sender other) {
        return new Command(
                conditions, changes, operations, onFailure, resultBytesMax, request, other, users, observer, steps);
    }

    /** Returns this command as one of another sender, who observes it. */
    public Command by(Sender other, WaitObserver waits) {
        return new Command(
                conditions, changes, operations, onFailure, resultBytesMax, request, other, users, waits, steps);
    }

    /** Returns this command with other changes, and without operations. */
    Command withOnly(WriteBatch plain) {
        return new Command(
                conditions, plain, List.of(), onFailure, resultBytesMax, request, sender, users, observer, steps);
    }

    /** Returns until when the command may wait; see {@link WaitObserver#deadlineNanos}. */
    public long deadlineNanos(long firstNanos) {
        return observer == null ? firstNanos : observer.deadlineNanos(firstNanos);
    }

    /** Changes users. Unless the rows are {@link UserRows}, any user may be among them. */
    public static Command changeUsers(SystemRows rows, Sender sender) {
        return new Command(List.of(), new WriteBatch(), List.of(), OnFailure.ABORT, 0, null, sender, rows);
    }

    /** Logs that the deadlines up to a time have passed, as far as they have by the leader's clock. */
    public static Command logTime(long micros) {
        return new Write().add(new ExpiryTime(micros)).command(Sender.SYSTEM);
    }

    /** Returns the total size of all keys and values in this command. */
    public long sizeBytes() {
        long bytes = changes.sizeBytes();
        for (int i = 0; i < conditions.size(); i++) {
            Condition condition = conditions.get(i);
            bytes += condition.key().length;
            if (condition instanceof Condition.ValueIs valueIs) {
                bytes += valueIs.value().length;
            } else if (rangeOf(condition) instanceof KeyRange(var _, byte[] end) && end != null) {
                bytes += end.length;
            }
        }
        for (int i = 0; i < operations.size(); i++) {
            Operation operation = operations.get(i);
            bytes += OPERATION_BYTES + operation.sizeBytes();
            List<byte[]> keys = operation.keys();
            for (int j = 0; j < keys.size(); j++) {
                bytes += keys.get(j).length;
            }
        }
        return bytes;
    }

    /** Returns whether this has only conditions. It then writes nothing, not even its name. */
    public boolean onlyChecks() {
        return !conditions.isEmpty() && operations.isEmpty() && changes.isEmpty();
    }

    /** Returns whether this is a batch that nodes of 0.6.0 would not understand. */
    public boolean needsLevelTen() {
        if (onFailure != OnFailure.ABORT) {
            return false;
        }
        for (int i = 0; i < conditions.size(); i++) {
            if (conditions.get(i) instanceof Condition.Unchanged) {
                return true;
            }
        }
        for (int i = 0; i < operations.size(); i++) {
            boolean isKnown = switch (operations.get(i)) {
                case Operation.Add add -> add.ifNew().equals(Expiry.NEVER);
                case Operation.Set set -> set.isExpiringPut();
                case UploadStep.Finish finish -> finish.timeToLiveMicros() != UploadStep.Finish.KEEP;
                case Operation other -> other instanceof EncodedOperation;
            };
            if (!isKnown) {
                return true;
            }
        }
        return onlyChecks();
    }

    /** Returns whether the operation at an index begins a further step; see {@link #steps}. */
    boolean beginsStep(int index) {
        return steps != null && steps.get(index);
    }

    /** Returns whether this consists of several commands of a client, which can also be submitted one by one. */
    boolean isPipeline() {
        return steps != null || has(EncodedOperation::isInPipeline);
    }

    /** Returns whether one of the operations is an {@link EncodedOperation}. */
    boolean hasEncoded() {
        return has(_ -> true);
    }

    /** Returns whether one of the operations is an {@link EncodedOperation} with a property. */
    public boolean has(Predicate<EncodedOperation> property) {
        for (Operation operation : operations) {
            if (operation instanceof EncodedOperation encoded && property.test(encoded)) {
                return true;
            }
        }
        return false;
    }

    /** Returns how many counters stand for the results, in remembered requests and in messages between nodes. */
    int increments() {
        int count = 0;
        for (Operation operation : operations) {
            count += onFailure == OnFailure.ABORT && operation instanceof Operation.Add ? 1 : 0;
        }
        return count;
    }

    /** Returns the new values of the counters among the results of a command that aborts on a failure. */
    public long[] counters(List<Result> results) {
        int count = results.isEmpty() ? 0 : increments();
        long[] counters = count == 0 ? NO_COUNTERS : new long[count];
        for (int i = 0, found = 0; found < count; i++) {
            if (operations.get(i) instanceof Operation.Add) {
                counters[found++] = results.get(i).number();
            }
        }
        return counters;
    }

    /** Returns the results for which {@link #counters} stand; none if they do not tell all results. */
    public List<Result> results(long[] counters) {
        if (ExpiringPuts.areAllOf(this)) {
            return ExpiringPuts.results(this);
        } else if (operations.isEmpty() || onFailure != OnFailure.ABORT || counters.length != increments()) {
            return List.of();
        }
        List<Result> results = new ArrayList<>(operations.size());
        int next = 0;
        for (Operation operation : operations) {
            results.add(Result.of(operation instanceof Operation.Add ? counters[next++] : 1));
        }
        return results;
    }

    /** Returns the keys that this command names, some perhaps twice. Those of deleted ranges are not known. */
    public List<byte[]> keys() {
        List<byte[]> keys = new ArrayList<>(conditions.size() + changes.size() + operations.size());
        conditions.forEach(condition -> keys.add(condition.key()));
        for (Mutation mutation : changes.mutations()) {
            if (mutation instanceof Mutation.OfKey change) {
                keys.add(change.key());
            }
        }
        for (int i = 0; i < operations.size(); i++) {
            List<byte[]> named = operations.get(i).keys();
            for (int j = 0; j < named.size(); j++) { // addAll would copy each list first.
                keys.add(named.get(j));
            }
        }
        return keys;
    }

    /**
     * Returns the key whose shard is the <em>home</em> of this command: the first key or range start that it names.
     * Without one, the result has no bytes, and so stands for the first shard.
     */
    public byte[] homeKey() {
        if (!conditions.isEmpty()) {
            return conditions.getFirst().key();
        } else if (changes.size() > 0) {
            return switch (changes.mutations().getFirst()) {
                case Mutation.OfKey change -> change.key();
                case Mutation.DeleteRange delete -> Descriptor.start(delete.range());
            };
        }
        for (int i = 0; i < operations.size(); i++) {
            byte[] key = operations.get(i).homeKey();
            if (key != null) {
                return key;
            }
        }
        return Descriptor.start(KeyRange.all());
    }

    /** Returns whether a shard is the home of this command, and has all keys and ranges that it names. */
    public boolean liesIn(Descriptor shard) {
        for (int i = 0; i < conditions.size(); i++) {
            KeyRange range = rangeOf(conditions.get(i));
            if (!shard.has(conditions.get(i).key()) || (range != null && !shard.has(range))) {
                return false;
            }
        }
        for (int i = 0; i < changes.size(); i++) {
            boolean isOwn = switch (changes.mutations().get(i)) {
                case Mutation.OfKey change -> shard.has(change.key());
                case Mutation.DeleteRange delete -> shard.has(delete.range());
            };
            if (!isOwn) {
                return false;
            }
        }
        for (int i = 0; i < operations.size(); i++) {
            List<byte[]> keys = operations.get(i).keys();
            for (int j = 0; j < keys.size(); j++) {
                if (!shard.has(keys.get(j))) {
                    return false;
                }
            }
            List<KeyRange> deleted = operations.get(i).deletedRanges();
            if (!deleted.isEmpty() && !deleted.stream().allMatch(shard::has)) {
                return false;
            }
        }
        return shard.has(homeKey());
    }

    /** Returns whether this command has no home, and belongs to the store to which it is submitted. */
    public boolean staysInShard() {
        return operations.isEmpty()
                ? conditions.isEmpty() && changes.isEmpty()
                : operations.getFirst().staysInShard();
    }

    /** Returns whether one of the operations may delete all keys. */
    public boolean deletesAll() {
        for (Operation operation : operations) {
            if (operation.deletesAll()) {
                return true;
            }
        }
        return false;
    }

    /** Returns the ranges that this command is known to delete. */
    public List<KeyRange> ranges() {
        List<KeyRange> ranges = ranges(changes);
        for (int i = 0; i < operations.size(); i++) {
            List<KeyRange> deleted = operations.get(i).deletedRanges();
            if (!deleted.isEmpty()) {
                ranges = ranges.isEmpty() ? new ArrayList<>() : ranges;
                ranges.addAll(deleted);
            }
        }
        return ranges;
    }

    /** Returns the {@link #ranges}, and those of the conditions. No other write changes them while the command runs. */
    public List<KeyRange> heldRanges() {
        List<KeyRange> ranges = ranges();
        for (int i = 0; i < conditions.size(); i++) {
            KeyRange range = rangeOf(conditions.get(i));
            if (range != null) {
                ranges = ranges.isEmpty() ? new ArrayList<>() : ranges;
                ranges.add(range);
            }
        }
        return ranges;
    }

    /** Returns the range of a condition on several keys, or null. */
    static @Nullable KeyRange rangeOf(Condition condition) {
        return condition instanceof Condition.Unchanged since
                        && !since.isOfKey()
                        && !since.range().isEmpty()
                ? since.range()
                : null;
    }

    /** Returns the ranges that a batch deletes. */
    static List<KeyRange> ranges(WriteBatch batch) {
        List<KeyRange> ranges = List.of();
        for (int i = 0; i < batch.mutations().size(); i++) {
            Mutation mutation = batch.mutations().get(i);
            if (mutation instanceof Mutation.DeleteRange delete) {
                ranges = ranges.isEmpty() ? new ArrayList<>() : ranges;
                ranges.add(delete.range());
            }
        }
        return ranges;
    }
}
