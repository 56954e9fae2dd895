package dev.varve.embedded;

import dev.varve.sequencer.Command;
import dev.varve.sequencer.Condition;
import dev.varve.sequencer.operations.Operation;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Mutation;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.WriteBatch;
import org.jspecify.annotations.Nullable;

/**
 * Copies the keys and values of a program's command. The program may reuse its arrays once it has the answer, but the
 * sequencer may then still decide other commands by them.
 */
final class CommandCopy {

    private final int keyBytesMax;

    /** How many more bytes of values a write can have. The store refuses a larger one, which is not worth a copy. */
    private long leftBytes;

    private CommandCopy(StoreOptions limits) {
        this.keyBytesMax = limits.maxKeyBytes();
        this.leftBytes = Math.max(limits.maxBatchBytes(), limits.maxValueBytes());
    }

    static Command of(Command command, StoreOptions limits) {
        return new CommandCopy(limits).copy(command);
    }

    private byte[] key(byte[] key) {
        return key.length > keyBytesMax ? key : key.clone();
    }

    private byte[] value(byte[] value) {
        leftBytes -= value.length;
        return leftBytes < 0 ? value : value.clone();
    }

    private Command copy(Command command) {
        WriteBatch changes = new WriteBatch();
        command.changes().mutations().forEach(mutation -> changes.add(copy(mutation)));
        return new Command(
                command.conditions().stream().map(this::copy).toList(),
                changes,
                command.operations().stream().map(this::copy).toList(),
                command.onFailure(),
                command.resultBytesMax(),
                command.request(),
                command.sender(),
                command.users());
    }

    private Mutation copy(Mutation mutation) {
        return switch (mutation) {
            case Mutation.Put put -> new Mutation.Put(key(put.key()), value(put.value()));
            case Mutation.PutUntil put ->
                new Mutation.PutUntil(key(put.key()), value(put.value()), put.deadlineMicros());
            case Mutation.Delete delete -> new Mutation.Delete(key(delete.key()));
            case Mutation.DeleteRange delete ->
                new Mutation.DeleteRange(new KeyRange(
                        copy(delete.range().start()), copy(delete.range().end())));
        };
    }

    private static byte @Nullable [] copy(byte @Nullable [] bound) {
        return bound == null ? null : bound.clone();
    }

    /** Other commands may queue on the key of a condition, but never see its value. */
    private Condition copy(Condition condition) {
        byte[] key = key(condition.key());
        return switch (condition) {
            case Condition.Exists _ -> new Condition.Exists(key);
            case Condition.Absent _ -> new Condition.Absent(key);
            case Condition.RevisionIs is -> new Condition.RevisionIs(key, is.revision());
            case Condition.ValueIs is -> new Condition.ValueIs(key, is.value());
            case Condition.Unchanged is ->
                new Condition.Unchanged(new KeyRange(key, copy(is.range().end())), is.revision());
        };
    }

    private Operation copy(Operation operation) {
        return switch (operation) {
            case Operation.Set set -> new Operation.Set(key(set.key()), value(set.value()), set.expiry());
            case Operation.Add add -> new Operation.Add(key(add.key()), add.by(), add.ifNew());
            case Operation.Expire expire -> new Operation.Expire(key(expire.key()), expire.expiry());
            default -> throw new IllegalArgumentException("an update cannot have the operation " + operation);
        };
    }
}
