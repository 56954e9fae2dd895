package dev.varve.embedded;

import dev.varve.commands.Command;
import dev.varve.commands.Condition;
import dev.varve.commands.operations.Operation;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Mutation;
import dev.varve.storage.WriteBatch;
import org.jspecify.annotations.Nullable;

/**
 * Copies the keys and values of a program's command. The program may reuse its arrays once it has the answer, but the
 * sequencer may then still decide other commands by them.
 */
final class CommandCopy {

    private CommandCopy() {}

    static Command of(Command command) {
        WriteBatch changes = new WriteBatch();
        command.changes().mutations().forEach(mutation -> changes.add(copy(mutation)));
        return new Command(
                command.conditions().stream().map(CommandCopy::copy).toList(),
                changes,
                command.operations().stream().map(CommandCopy::copy).toList(),
                command.onFailure(),
                command.resultBytesMax(),
                command.request(),
                command.sender(),
                command.users());
    }

    private static Mutation copy(Mutation mutation) {
        return switch (mutation) {
            case Mutation.Put put ->
                new Mutation.Put(put.key().clone(), put.value().clone());
            case Mutation.PutUntil put ->
                new Mutation.PutUntil(put.key().clone(), put.value().clone(), put.deadlineMicros());
            case Mutation.Delete delete -> new Mutation.Delete(delete.key().clone());
            case Mutation.DeleteRange delete ->
                new Mutation.DeleteRange(new KeyRange(
                        copy(delete.range().start()), copy(delete.range().end())));
        };
    }

    private static byte @Nullable [] copy(byte @Nullable [] bound) {
        return bound == null ? null : bound.clone();
    }

    /** Other commands may queue on the key of a condition, but never see its value. */
    private static Condition copy(Condition condition) {
        byte[] key = condition.key().clone();
        return switch (condition) {
            case Condition.Exists _ -> new Condition.Exists(key);
            case Condition.Absent _ -> new Condition.Absent(key);
            case Condition.RevisionIs is -> new Condition.RevisionIs(key, is.revision());
            case Condition.ValueIs is -> new Condition.ValueIs(key, is.value());
        };
    }

    private static Operation copy(Operation operation) {
        return switch (operation) {
            case Operation.Set set ->
                new Operation.Set(set.key().clone(), set.value().clone(), set.expiry());
            case Operation.Add add -> new Operation.Add(add.key().clone(), add.by());
            default -> throw new IllegalArgumentException("an update cannot have the operation " + operation);
        };
    }
}
