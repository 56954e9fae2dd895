package dev.varve.replication.rpc;

import dev.varve.sequencer.sharing.FairBudget;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreException.Kind;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Iterator;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The virtual threads of a node. A task works for one tenant, and may wait for other nodes.
 *
 * <p><b>A task never reads a file</b>, since a page fault would hold a carrier thread. It waits for a pool instead, as
 * {@link #onDisk} does. A cancelled task runs on, but its {@link Deadline}s have passed and {@link #join} throws. So it
 * can free what it holds. Thread-safe.
 */
public final class Tasks implements AutoCloseable {

    /** The tasks of one tenant that can run at once, without those of {@link #inParallel}. */
    static final int TASKS_MAX = 4096;

    /** The threads of {@link #inParallel} that one tenant can have. One request may ask hundreds of shards. */
    private static final int FORKS_MAX = 4 * TASKS_MAX;

    private static final Logger logger = LoggerFactory.getLogger(Tasks.class);
    private static final ScopedValue<Tenant> TENANT = ScopedValue.newInstance();

    private final String node;
    private final Executor disk;
    private final FairBudget places = new FairBudget(TASKS_MAX, TASKS_MAX / 4);
    private final FairBudget forks = new FairBudget(FORKS_MAX, FORKS_MAX / 4);
    private final Set<Thread> running = ConcurrentHashMap.newKeySet();
    private volatile boolean closed;

    /** @param disk runs work that may wait for the disk */
    public Tasks(String node, Executor disk) {
        this.node = node;
        this.disk = disk;
    }

    /** Returns the tenant for whom this thread works. */
    static Tenant tenant() {
        return TENANT.orElse(Tenant.SYSTEM);
    }

    /** Starts a task of the node itself. */
    public <T> CompletableFuture<T> start(Supplier<T> work) {
        return start(Tenant.SYSTEM, work);
    }

    /**
     * Starts a task, or fails it as {@code OVERLOADED} if the tenant has its share. Cancelling the result cancels the
     * task. Never blocks.
     */
    public <T> CompletableFuture<T> start(Tenant tenant, Supplier<T> work) {
        if (!places.tryTake(tenant, 1)) {
            return CompletableFuture.failedFuture(new StoreException(
                    Kind.OVERLOADED, "too many requests wait for other nodes; nothing was changed. Try again later"));
        }
        CompletableFuture<T> result = new CompletableFuture<>();
        Thread thread = fork(places, tenant, result, work);
        var _ = result.whenComplete((_, _) -> {
            if (result.isCancelled()) {
                thread.interrupt();
            }
        });
        return result;
    }

    /** Starts a thread for which the tenant has taken a place of a budget. */
    private <T> Thread fork(FairBudget budget, Tenant tenant, CompletableFuture<T> result, Supplier<T> work) {
        Thread thread = Thread.ofVirtual().name("varve-task-" + node).unstarted(() -> {
            if (closed) { // An interrupt before the start need not have an effect.
                Thread.currentThread().interrupt();
            }
            complete(result, () -> {
                try {
                    return ScopedValue.where(TENANT, tenant).call(work::get);
                } finally {
                    budget.release(tenant, 1);
                }
            });
            running.remove(Thread.currentThread());
        });
        running.add(thread);
        thread.start();
        return thread;
    }

    private static <T> void complete(CompletableFuture<T> result, Supplier<T> work) {
        try {
            var _ = result.complete(work.get());
        } catch (RuntimeException | Error e) { // The request has to be answered all the same.
            var _ = result.completeExceptionally(e);
        }
    }

    /**
     * Does some work for each input, side by side, and returns the results in the order of the inputs. The first
     * failure cancels the other work, and is thrown. No work outlives this call. While the tenant has its share of the
     * threads, this thread does the work itself.
     */
    public <I, T> List<T> inParallel(Collection<I> inputs, Function<I, T> work) {
        if (inputs.size() <= 1) {
            return inputs.stream().map(work).toList();
        }
        List<CompletableFuture<T>> results = new ArrayList<>();
        List<Thread> threads = new ArrayList<>();
        CompletableFuture<Empty> decided = new CompletableFuture<>();
        for (Iterator<I> left = inputs.iterator(); left.hasNext() && !decided.isDone(); ) {
            I input = left.next();
            CompletableFuture<T> result = new CompletableFuture<>();
            results.add(result);
            var _ = result.whenComplete((_, failure) -> {
                if (failure != null) {
                    decided.completeExceptionally(failure);
                }
            });
            if (forks.tryTake(tenant(), 1)) {
                threads.add(fork(forks, tenant(), result, () -> work.apply(input)));
            } else {
                complete(result, () -> work.apply(input));
            }
        }
        CompletableFuture<?> all = CompletableFuture.allOf(results.toArray(CompletableFuture<?>[]::new))
                .handle((_, _) -> Empty.EMPTY);
        var _ = all.thenRun(() -> decided.complete(Empty.EMPTY));
        try {
            var _ = join(decided);
            return results.stream().map(Tasks::join).toList();
        } catch (RuntimeException e) {
            threads.forEach(Thread::interrupt);
            var _ = all.join();
            throw e;
        }
    }

    /** Starts work that may wait for the disk, or for the lock of a Raft node. Never blocks. */
    public <T> CompletableFuture<T> startOnDisk(Supplier<T> work) {
        try {
            return CompletableFuture.supplyAsync(work, disk);
        } catch (RejectedExecutionException e) {
            return CompletableFuture.failedFuture(
                    new StoreException(Kind.OVERLOADED, "node '" + node + "' is busy or stopping", e));
        }
    }

    /** Does such work, and waits for it. A thread that is no task does it itself. */
    public <T> T onDisk(Supplier<T> work) {
        return Thread.currentThread().isVirtual() ? join(startOnDisk(work)) : work.get();
    }

    /** Like {@link #onDisk}, without a result. */
    public void runOnDisk(Runnable work) {
        var _ = onDisk(() -> {
            work.run();
            return Empty.EMPTY;
        });
    }

    /** Returns a handler that begins as such work. */
    @SuppressWarnings("FutureReturnValueIgnored") // The inner future is composed at once.
    public <Q, A> Rpc.Handler<Q, A> handlingOnDisk(Rpc.Handler<Q, A> handler) {
        return request -> startOnDisk(() -> handler.handle(request)).thenCompose(Function.identity());
    }

    /** Starts an operation whose callback receives null, or why it has failed. */
    public static CompletableFuture<Empty> future(Consumer<Consumer<@Nullable StoreException>> operation) {
        CompletableFuture<Empty> ended = new CompletableFuture<>();
        operation.accept(failure -> {
            var _ = failure == null ? ended.complete(Empty.EMPTY) : ended.completeExceptionally(failure);
        });
        return ended;
    }

    /** Waits for such an operation, and throws its failure. */
    public static void await(Consumer<Consumer<@Nullable StoreException>> operation) {
        var _ = join(future(operation));
    }

    /** Waits for a future that ends by itself. Returns its value, or throws its failure. */
    public static <T> T join(CompletableFuture<T> future) {
        try {
            return future.get();
        } catch (ExecutionException e) {
            throw unwrap(e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new StoreException(Kind.OUTCOME_UNKNOWN, "the request was given up, or the node is stopping", e);
        }
    }

    /** Returns the failure of a future without its wrapper. */
    public static RuntimeException unwrap(Throwable failure) {
        boolean wraps = failure instanceof CompletionException || failure instanceof ExecutionException;
        Throwable cause = wraps && failure.getCause() != null ? failure.getCause() : failure;
        return cause instanceof RuntimeException unchecked ? unchecked : unexpected(cause);
    }

    /** Like {@link #unwrap}, where only a {@link StoreException} is expected. Anything else is logged. */
    public static StoreException reason(Throwable failure) {
        return switch (unwrap(failure)) {
            case StoreException known -> known;
            case CancellationException e -> new StoreException(Kind.OUTCOME_UNKNOWN, "the request was given up", e);
            case RuntimeException other -> unexpected(other);
        };
    }

    private static StoreException unexpected(Throwable cause) {
        logger.warn("unexpected error in a call between nodes", cause);
        return new StoreException(Kind.IO, "unexpected error: " + cause, cause);
    }

    /** Cancels all tasks, also later ones. */
    @Override
    public void close() {
        closed = true;
        running.forEach(Thread::interrupt);
    }
}
