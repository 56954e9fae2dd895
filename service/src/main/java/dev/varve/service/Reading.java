package dev.varve.service;

import dev.varve.commands.Consistency;
import dev.varve.commands.OverdueKeys;
import dev.varve.replication.node.Replica;
import dev.varve.replication.node.ServedStore;
import dev.varve.storage.Snapshot;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import java.util.concurrent.Executor;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * One read of a client: its store and its terms, and the steps by which it waits for a state that is new enough. If
 * another store replaces this one meanwhile, the read fails, since this one is closed then. One thread at a time.
 */
final class Reading {

    final Caller caller;
    final Replica replica;
    final Store store;
    final ReadPool pool;
    final ReadTerms terms;
    private final ReadRequest request;

    /** By how many log entries this node was behind the leader; -1 if that is unknown. */
    long lag = -1;

    private boolean hasTime;
    private boolean triedAgain;
    private boolean renewedSnapshot;

    /** @throws StoreException if the node has no store now */
    Reading(Caller caller, ServedStore served, ReadPool pool, ReadTerms terms, ReadRequest request) {
        this.caller = caller;
        this.replica = served.replica();
        this.store = replica.store();
        this.pool = pool;
        this.terms = terms;
        this.request = request;
    }

    /** Goes on once the state of the store is as new as the terms demand. */
    void whenCurrent(Runnable then) {
        RevisionToken least = terms.least();
        if (least != null && least.incarnation() != store.incarnation()) {
            throw new ServiceException(
                    ServiceException.Kind.OTHER_INCARNATION,
                    "the least revision was counted by another incarnation of the store");
        } else if (least != null && least.revision() > store.revision()) {
            request.waitsFor(ReadRequest.Wait.REVISION);
            await(
                    done -> replica.awaitRevision(least.revision(), terms.deadlineNanos(), done),
                    () -> whenConsistent(then));
        } else {
            whenConsistent(then);
        }
    }

    private void whenConsistent(Runnable then) {
        if (replica.isCurrent(terms.consistency())) {
            lag = replica.lag();
            then.run();
        } else {
            await(done -> replica.awaitCurrent(terms.consistency(), terms.deadlineNanos(), done), then);
        }
    }

    /** Returns whether a key with this deadline, 0 for none, may have expired; see {@link OverdueKeys}. */
    boolean mayBeOverdue(long deadlineMicros) {
        return deadlineMicros != 0 && replica.overdue().mayBeOverdue(deadlineMicros, terms.consistency());
    }

    /** Returns the latest deadline that may have passed. */
    long latestMicros() {
        return replica.overdue().latestMicros(terms.consistency());
    }

    /** Returns whether {@link #whenTimeIsLogged} has gone on. Then a {@link #snapshot} shows what has expired. */
    boolean hasTime() {
        return hasTime;
    }

    /** Goes on once the log has decided all deadlines that have passed by now. A stale read goes on at once. */
    void whenTimeIsLogged(Runnable then) {
        whenTimeIsLogged(Long.MAX_VALUE, then);
    }

    /** Goes on once the log has decided those of them that are not after a time. */
    void whenTimeIsLogged(long latestMicros, Runnable then) {
        OverdueKeys overdue = replica.overdue();
        long micros = terms.consistency() == Consistency.STALE
                ? 0
                : Math.min(latestMicros, overdue.latestMicros(terms.consistency()));
        hasTime = true;
        if (overdue.mayNeedTime(micros)) {
            pool.run(
                    caller.tenant(),
                    request,
                    () -> overdue.needsTime(micros)
                            ? () -> await(done -> replica.awaitTime(terms.deadlineNanos(), done), then)
                            : () -> guarded(request, then));
        } else {
            then.run();
        }
    }

    /**
     * Repeats a step that has missed its key in memory, on the thread of the request and after its other work. The miss
     * has usually made the system start to read. So on a busy server the key is mostly there by then, and the request
     * is spared two thread switches.
     *
     * @return false, with nothing done, if the request has had its second try
     */
    boolean triesAgain(Runnable step) {
        if (triedAgain) {
            return false;
        }
        triedAgain = true;
        request.waitsFor(ReadRequest.Wait.DISK);
        request.suspend().execute(() -> guarded(request, step));
        return true;
    }

    /** Returns whether the read may begin again only to get a newer snapshot. It may do so once. */
    boolean renewsSnapshot() {
        boolean first = !renewedSnapshot;
        renewedSnapshot = true;
        return first;
    }

    /** Returns a snapshot without the keys that have expired. */
    Snapshot snapshot() {
        return replica.overdue().snapshot(store, terms.consistency());
    }

    /** Returns the time on the ticker. */
    long nanos() {
        return store.state().environment().ticker().nanos();
    }

    /** Ends a long read whose deadline has passed. */
    void requireTime() {
        terms.requireTime(nanos());
    }

    private void await(Consumer<Consumer<@Nullable StoreException>> begin, Runnable then) {
        Executor suspended = request.suspend();
        begin.accept(failure -> suspended.execute(() -> guarded(request, () -> {
            if (failure != null) {
                throw failure;
            }
            then.run();
        })));
    }

    /** Takes a step on the thread of a request. A failure, such as a store that another one replaces, ends it. */
    static void guarded(ReadRequest request, Runnable step) {
        try {
            step.run();
        } catch (StoreException e) {
            request.failed(ServiceException.of(e));
        } catch (ServiceException e) {
            request.failed(e);
        }
    }
}
