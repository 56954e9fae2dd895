package dev.varve.commands.operations;

import java.util.ArrayDeque;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * Limits how many threads of a pool run one kind of {@linkplain Operation#share operation}, such as scripts. Further
 * tasks wait here in order, without a thread. Their submitters bound their number. Thread-safe.
 */
public final class ThreadShare {

    /** Guarded by this, like {@link #free}. */
    private final Queue<Runnable> waiting = new ArrayDeque<>();

    private int free;

    public ThreadShare(int threads) {
        this.free = threads;
    }

    /** Returns the share that some operations need, or null. */
    public static @Nullable ThreadShare of(List<Operation> operations) {
        for (Operation operation : operations) {
            if (operation.share() != null) {
                return operation.share();
            }
        }
        return null;
    }

    /** Returns whether tasks wait for a thread. */
    public synchronized boolean isAwaited() {
        return !waiting.isEmpty();
    }

    /** Runs a task on a pool as soon as the share has a free thread. If the pool rejects the task, so does this. */
    public synchronized void execute(Executor pool, Runnable task) {
        if (free == 0) {
            waiting.add(task);
            return;
        }
        free--;
        boolean taken = false;
        try {
            pool.execute(() -> runFrom(task));
            taken = true;
        } finally {
            free += taken ? 0 : 1;
        }
    }

    /** Runs a task and those that wait. A task that fails must not keep its thread, or strand the others. */
    private void runFrom(Runnable first) {
        for (Runnable task = first; task != null; task = next()) {
            try {
                task.run();
            } catch (RuntimeException | Error e) {
                Thread thread = Thread.currentThread();
                thread.getUncaughtExceptionHandler().uncaughtException(thread, e);
            }
        }
    }

    private synchronized @Nullable Runnable next() {
        Runnable task = waiting.poll();
        free += task == null ? 1 : 0;
        return task;
    }
}
