package dev.varve.commands;

import dev.varve.storage.StoreException;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import org.jspecify.annotations.Nullable;

/** Checks conditions that need a read from disk. Thread-safe. */
final class ColdReads {

    /** The reads of one command overlap on so many threads. The other threads stay free for other commands. */
    private static final int THREADS_MAX = 8;

    private final StateReader state;
    private final Executor executor;
    private final ValueMemory memory;
    private final Ended callback;

    /** Receives the outcome of each read, once: the result, the failure, or neither if memory is lacking. */
    @FunctionalInterface
    interface Ended {
        void ended(
                PendingCommand command,
                int condition,
                @Nullable ConditionResult found,
                @Nullable StoreException failure);
    }

    /**
     * Creates the reader.
     *
     * @param executor must run or reject every task
     */
    ColdReads(StateReader state, Executor executor, ValueMemory memory, Ended callback) {
        this.state = state;
        this.executor = executor;
        this.memory = memory;
        this.callback = callback;
    }

    /**
     * Checks some conditions of a command on the executor. If the executor rejects a task, its reads fail with
     * {@link StoreException.Kind#OVERLOADED} before this method returns.
     *
     * @param conditions their indexes
     */
    void read(PendingCommand command, List<Integer> conditions) {
        int step = Math.ceilDiv(conditions.size(), THREADS_MAX);
        for (int from = 0; from < conditions.size(); from += step) {
            List<Integer> part = conditions.subList(from, Math.min(conditions.size(), from + step));
            try {
                executor.execute(() -> readInTurn(command, part));
            } catch (RejectedExecutionException e) {
                StoreException overloaded = new StoreException(
                        StoreException.Kind.OVERLOADED, "too many reads wait for the disk; try again later", e);
                part.forEach(index -> callback.ended(command, index, null, overloaded));
            }
        }
    }

    /** After a read without a result, the remaining ones end in the same way without reading. */
    private void readInTurn(PendingCommand command, List<Integer> conditions) {
        boolean wanted = true;
        StoreException failure = null;
        for (int index : conditions) {
            Condition condition = command.conditions.get(index);
            ConditionResult found = null;
            try {
                found = wanted
                        ? ConditionResult.read(condition, state, length -> command.holds(condition, length, memory))
                        : null;
            } catch (Throwable e) {
                failure = asStoreException(e);
            }
            wanted = found != null;
            callback.ended(command, index, found, failure);
        }
    }

    /** Converts a failure to read the state into a {@link StoreException}. */
    static StoreException asStoreException(Throwable e) {
        return e instanceof StoreException known
                ? known
                : new StoreException(StoreException.Kind.IO, "cannot read a key to check a condition: " + e, e);
    }
}
