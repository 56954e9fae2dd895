package dev.varve.sequencer.sharing;

import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * A {@link FairBudget} of the threads of a pool. It can stand for the whole pool, or for the part that one kind of work
 * may use, such as scripts. Further tasks wait here without a thread. Their submitters bound their number. Thread-safe.
 */
public final class ThreadShare {

    /** So many further threads serve tenants who have hardly any. The pool must have them. */
    public static final int RESERVE_THREADS = 4;

    /** A task that names its tenant. Any other task is one of {@link Tenant#SYSTEM}. */
    public record Task(Tenant tenant, Runnable work) implements Runnable {
        @Override
        public void run() {
            work.run();
        }
    }

    private final FairBudget threads;

    /** Tasks that have waited, and whose pool has stopped meanwhile. The threads that still run take them. */
    private final Queue<Task> stranded = new ConcurrentLinkedQueue<>();

    /** The tasks that wait for a thread. */
    private final Set<Queued> queued = ConcurrentHashMap.newKeySet();

    /** The number of {@linkplain #expel expelled} tasks that have not ended. */
    private final AtomicInteger expelled = new AtomicInteger();

    private static final class Queued {
        final Executor pool;
        final Task task;
        volatile FairBudget.@Nullable Waiter waiter;

        Queued(Executor pool, Task task) {
            this.pool = pool;
            this.task = task;
        }
    }

    /** @param threads how many threads one tenant can get */
    public ThreadShare(int threads) {
        this.threads = new FairBudget(threads, RESERVE_THREADS);
    }

    /** Returns whether a task should leave its thread before further work: tasks wait, or run beyond the share. */
    public boolean isAwaited() {
        return threads.waiting() > 0 || expelled.get() > 0;
    }

    /** The number of tasks that run or wait. */
    public long tasks() {
        return threads.used() + threads.waiting();
    }

    /** Runs a task on a pool when it is its tenant's turn. If the pool rejects the task at once, so does this. */
    public void execute(Executor pool, Runnable work) {
        Task task = work instanceof Task named ? named : new Task(Tenant.SYSTEM, work);
        if (!threads.tryTake(task.tenant, 1)) {
            Queued waiting = new Queued(pool, task);
            queued.add(waiting);
            waiting.waiter = threads.await(task.tenant, 1, () -> {
                queued.remove(waiting);
                startLate(pool, task);
            });
            runStranded();
            return;
        }
        try {
            start(pool, task);
        } catch (RejectedExecutionException e) {
            threads.release(task.tenant, 1);
            runStranded();
            throw e;
        }
    }

    /**
     * Hands the waiting tasks of some tenants to their pools at once, beyond the share. Returns whether there are any.
     *
     * @param briefly runs such a task, and makes it end soon
     */
    public boolean expel(Predicate<Tenant> tenants, Consumer<Runnable> briefly) {
        boolean found = false;
        for (Queued each : List.copyOf(queued)) {
            Task task = each.task;
            FairBudget.Waiter waiter = each.waiter;
            if (waiter != null && tenants.test(task.tenant) && threads.cancel(waiter)) {
                found = true;
                queued.remove(each);
                expelled.incrementAndGet();
                threads.charge(task.tenant, 1);
                startLate(each.pool, new Task(task.tenant, () -> {
                    try {
                        briefly.accept(task.work);
                    } finally {
                        expelled.decrementAndGet();
                    }
                }));
            }
        }
        runStranded();
        return found;
    }

    private void start(Executor pool, Task task) {
        pool.execute(new Task(task.tenant, () -> {
            run(task);
            runStranded();
        }));
    }

    private void startLate(Executor pool, Task task) {
        try {
            start(pool, task);
        } catch (RejectedExecutionException e) {
            stranded.add(task);
        }
    }

    private void runStranded() {
        for (Task task = stranded.poll(); task != null; task = stranded.poll()) {
            run(task);
        }
    }

    /** A task that fails must not keep its thread, or strand the others. */
    private void run(Task task) {
        try {
            task.run();
        } catch (RuntimeException | Error e) {
            Thread thread = Thread.currentThread();
            thread.getUncaughtExceptionHandler().uncaughtException(thread, e);
        } finally {
            threads.release(task.tenant, 1);
        }
    }
}
