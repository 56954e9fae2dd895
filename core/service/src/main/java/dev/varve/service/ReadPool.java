package dev.varve.service;

import dev.varve.sequencer.sharing.FairBudget;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.sequencer.sharing.ThreadShare;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import org.jspecify.annotations.Nullable;

/**
 * Runs what may wait for the disk, away from the event loops. New work is refused when much is waiting already; work
 * that goes on, the next piece of a range, is always taken, because its answer has begun. Tenants share the places in
 * the queue, and each task names its tenant to the threads. Thread-safe.
 */
public final class ReadPool {

    private final Executor threads;
    private final Executor waiting;
    private final FairBudget queued;

    /**
     * A pool on threads that somebody else starts and stops.
     *
     * @param threads takes any amount of work until it is shut down
     * @param waiting starts each task at once, on other threads. Such tasks wait for other nodes
     * @param queuedMax new work of one tenant that may wait at once
     */
    public ReadPool(Executor threads, Executor waiting, int queuedMax) {
        this(threads, waiting, new FairBudget(queuedMax, queuedMax / 4));
    }

    /** A pool for a store without shards. */
    public ReadPool(Executor threads, int queuedMax) {
        this(threads, threads, queuedMax);
    }

    private ReadPool(Executor threads, Executor waiting, FairBudget queued) {
        this.threads = threads;
        this.waiting = waiting;
        this.queued = queued;
    }

    /** Returns this pool for work that may use only a share of its threads; for null, the whole pool. */
    public ReadPool within(@Nullable ThreadShare share) {
        return share == null ? this : new ReadPool(work -> share.execute(threads, work), waiting, queued);
    }

    /** Returns a pool with the same queue for work that waits for other nodes. It uses no thread of this pool. */
    public ReadPool forWaiting(ThreadShare share) {
        return new ReadPool(waiting, waiting, queued).within(share);
    }

    /** Runs new work, unless too much waits already or the server closes: then returns false. */
    public boolean begin(Tenant tenant, Runnable work) {
        if (!queued.tryTake(tenant, 1)) {
            return false;
        }
        boolean taken = goOn(tenant, () -> {
            queued.release(tenant, 1);
            work.run();
        });
        if (!taken) {
            queued.release(tenant, 1);
        }
        return taken;
    }

    /** Runs new work of the node itself. */
    public boolean begin(Runnable work) {
        return begin(Tenant.SYSTEM, work);
    }

    /** Runs the next piece of work that has begun, unless the server closes: then returns false. */
    public boolean goOn(Tenant tenant, Runnable work) {
        try {
            threads.execute(new ThreadShare.Task(tenant, work));
            return true;
        } catch (RejectedExecutionException e) {
            return false;
        }
    }

    /** Runs the next piece of the node's own work. */
    public boolean goOn(Runnable work) {
        return goOn(Tenant.SYSTEM, work);
    }

    /** A step of a request that may wait for the disk. */
    public interface Step {
        /** Returns the next step, for the thread of the request; null to run again after other work. */
        @Nullable
        Runnable run();
    }

    /** Runs a step of a request, and then the next one on the thread of the request. A failure ends the request. */
    public void run(Tenant tenant, ReadRequest request, Step step) {
        Executor suspended = request.suspend();
        if (!begin(tenant, () -> run(tenant, request, step, suspended))) {
            suspended.execute(() -> request.failed(
                    new ServiceException(ServiceException.Kind.OVERLOADED, "too many reads wait for the disk")));
        }
    }

    private void run(Tenant tenant, ReadRequest request, Step step, Executor suspended) {
        Runnable next;
        try {
            next = step.run();
        } catch (RuntimeException | Error e) { // The request has to be answered all the same.
            ServiceException failure = ServiceException.ofRead(e);
            next = () -> request.failed(failure);
        }
        if (next != null) {
            suspended.execute(next);
        } else if (!goOn(tenant, () -> run(tenant, request, step, suspended))) {
            suspended.execute(() ->
                    request.failed(new ServiceException(ServiceException.Kind.STOPPING, "the server is stopping")));
        }
    }

    /** New work that waits for a thread. */
    public int queued() {
        return (int) queued.used();
    }
}
