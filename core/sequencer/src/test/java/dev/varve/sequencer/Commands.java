package dev.varve.sequencer;

import dev.varve.sequencer.operations.Operation;
import dev.varve.storage.WriteBatch;
import java.util.List;
import java.util.concurrent.Executor;

/** Commands of an anonymous sender. */
public final class Commands {

    private Commands() {}

    static Command of(List<Condition> conditions, WriteBatch changes, List<Operation> operations) {
        return new Command(
                conditions,
                changes,
                operations,
                Command.OnFailure.ABORT,
                Integer.MAX_VALUE,
                null,
                Sender.ANONYMOUS,
                null);
    }

    /** Returns a command as one whose sender has an event loop. */
    static Command from(Executor loop, Command command) {
        WaitObserver observer = new WaitObserver() {
            @Override
            public void began(Wait wait) {}

            @Override
            public void ended(Wait wait) {}

            @Override
            public void readDisk(long beginNanos, long endNanos) {}

            @Override
            public Executor eventLoop() {
                return loop;
            }
        };
        return new Command(
                command.conditions(),
                command.changes(),
                command.operations(),
                command.onFailure(),
                command.resultBytesMax(),
                command.request(),
                command.sender(),
                command.users(),
                observer,
                command.steps());
    }

    static Command of(List<Operation> operations) {
        return of(List.of(), new WriteBatch(), operations);
    }

    public static Command transact(List<Condition> conditions, List<Operation> operations) {
        return new Command(
                conditions,
                new WriteBatch(),
                operations,
                Command.OnFailure.CONTINUE,
                Integer.MAX_VALUE,
                null,
                Sender.ANONYMOUS,
                null);
    }

    public static Command transact(Operation... operations) {
        return transact(List.of(), List.of(operations));
    }

    static Command writeIf(List<Condition> conditions, WriteBatch changes) {
        return of(conditions, changes, List.of());
    }

    static Command write(WriteBatch changes) {
        return writeIf(List.of(), changes);
    }

    public static Command put(byte[] key, byte[] value) {
        return new Write().put(key, value).command(Sender.ANONYMOUS);
    }

    static Command putIfAbsent(byte[] key, byte[] value) {
        return new Write().ifAbsent(key).put(key, value).command(Sender.ANONYMOUS);
    }

    static Command putIfPresent(byte[] key, byte[] value) {
        return new Write().ifExists(key).put(key, value).command(Sender.ANONYMOUS);
    }

    static Command putIfRevision(byte[] key, byte[] value, long revision) {
        return new Write().ifRevision(key, revision).put(key, value).command(Sender.ANONYMOUS);
    }

    public static Command delete(byte[] key) {
        return new Write().delete(key).command(Sender.ANONYMOUS);
    }

    static Command deleteExisting(byte[] key) {
        return new Write().ifExists(key).delete(key).command(Sender.ANONYMOUS);
    }

    static Command deleteIfRevision(byte[] key, long revision) {
        return new Write().ifRevision(key, revision).delete(key).command(Sender.ANONYMOUS);
    }

    static Command increment(byte[] key, long by) {
        return new Write().increment(key, by).command(Sender.ANONYMOUS);
    }
}
