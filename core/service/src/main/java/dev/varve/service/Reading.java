package dev.varve.service;

import dev.varve.replication.group.QuickCallback;
import dev.varve.replication.node.Replica;
import dev.varve.sequencer.Consistency;
import dev.varve.sequencer.OverdueKeys;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.quotas.QuotaMeters;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.WrongShard;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Snapshot;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.io.DirectReads;
import dev.varve.storage.memory.Allocator;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * One read of a client: its store and its terms, and the steps by which it waits for a state that is new enough. If
 * another store replaces this one meanwhile, the read fails, since this one is closed then. One thread at a time.
 *
 * <p>A replica may lose keys at any time, or have writes of them that are only prepared. So a read {@linkplain #mark
 * marks} the state, reads, and only <em>then</em> checks its keys. A subclass supplies these checks. The read stands
 * for its request, so that the subclass can ask another replica after such a failure.
 */
public class Reading implements ReadRequest {

    /** The successors of a root have such revisions, which are microseconds since 1970. */
    private static final long SPLIT_REVISION_MIN = 1L << 50;

    /** The time of a replica may be as old as the last entry of an idle shard, which logs one each minute. */
    private static final long AHEAD_MICROS_MAX = TimeUnit.MINUTES.toMicros(2);

    public final Caller caller;
    public final Replica replica;
    public final Store store;
    public final ReadPool pool;
    public final ReadTerms terms;
    protected final ReadRequest request;

    /** The revision that was visible at the last {@link #mark}. */
    protected long marked;

    private long lag = -1;

    private boolean hasTime;
    private boolean hasPresentTime;
    private boolean triedAgain;
    private boolean renewedSnapshot;

    /** Creates a read that does not check its keys. */
    public Reading(Caller caller, Replica replica, ReadPool pool, ReadTerms terms, ReadRequest request) {
        this.caller = caller;
        this.replica = replica;
        this.store = replica.store();
        this.pool = pool;
        this.terms = terms;
        this.request = request;
    }

    /** Notes the read of a key, so that a quota evicts it later. */
    void noteRead(byte[] key) {
        QuotaMeters quotas = quotas();
        if (!quotas.isEmpty()) {
            quotas.noteRead(key, store.revision());
        }
    }

    protected QuotaMeters quotas() {
        return QuotaMeters.NONE;
    }

    /** Goes on once the state of the store is as new as the terms demand. */
    public void whenCurrent(Runnable then) {
        RevisionToken least = terms.least();
        if (least == null) {
            whenConsistent(then);
            return;
        }
        terms.requireIncarnation(store.incarnation());
        if (!mustAwait(least.revision())) {
            requireNotLost();
            whenConsistent(then);
        } else if (least.revision() < SPLIT_REVISION_MIN) {
            whenReached(least, then);
        } else { // This node may have yet to learn of a split. Its root would reach such revisions only late.
            await(done -> replica.awaitCurrent(Consistency.LINEARIZABLE, terms.deadlineNanos(), done), () -> {
                if (descriptor().range().isEmpty()) {
                    then.run();
                } else {
                    whenReached(least, then);
                }
            });
        }
    }

    /** Returns whether the store has yet to reach the least revision of the terms. */
    protected boolean mustAwait(long revision) {
        return revision > store.revision();
    }

    private void whenReached(RevisionToken least, Runnable then) {
        request.waitsFor(ReadRequest.Wait.REVISION);
        await(done -> replica.awaitRevision(least.revision(), terms.deadlineNanos(), done), () -> {
            requireNotLost();
            whenConsistent(then);
        });
    }

    /** Refuses a least revision whose write this store may have lost, or that no shard can have reached. */
    public void requireNotLost() {
        RevisionToken least = terms.least();
        // The gaps of a root without keys contain revisions of its successors.
        if (least != null
                && store.state().gaps().mayHaveLost(least.revision())
                && !descriptor().range().isEmpty()) {
            throw new ServiceException(
                    ServiceException.Kind.INVALID_ARGUMENT,
                    "the write of revision " + least.revision() + " may have been lost, as by a recovery; read again"
                            + " without Varve-Min-Revision");
        }
        if (least != null && isInFuture(least.revision())) {
            throw new ServiceException(
                    ServiceException.Kind.NO_LEADER,
                    "the cluster has not reached revision " + least.revision() + "; its write may have been lost");
        }
    }

    /** A shard awaits no revision, which may be that of another shard. But the revisions of all shards are times. */
    private boolean isInFuture(long revision) {
        return store.state().shard() != 0
                && revision - AHEAD_MICROS_MAX > Math.max(store.revision(), replica.timeMicros())
                && replica.level() >= ClusterLevel.VERSION_0_7;
    }

    private void whenConsistent(Runnable then) {
        if (replica.isCurrent(terms.consistency())) {
            lag = isStale() ? replica.lag() : -1;
            then.run();
        } else {
            await(done -> replica.awaitCurrent(terms.consistency(), patience(), done), then);
        }
    }

    /** Returns until when the read waits for this replica. */
    protected long patience() {
        return terms.deadlineNanos();
    }

    /** Returns whether a key with this deadline, 0 for none, may have expired; see {@link OverdueKeys}. */
    public boolean mayBeOverdue(long deadlineMicros) {
        return deadlineMicros != 0 && replica.overdue().mayBeOverdue(deadlineMicros, terms.consistency());
    }

    /** Returns the latest deadline that may have passed. */
    public long latestMicros() {
        return replica.overdue().latestMicros(terms.consistency());
    }

    /** Returns whether {@link #whenTimeIsLogged} has gone on. Then a {@link #snapshot} shows what has expired. */
    public boolean hasTime() {
        return hasTime;
    }

    /** Goes on once the log has decided all deadlines that have passed by now. A stale read goes on at once. */
    public void whenTimeIsLogged(Runnable then) {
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
                    this,
                    () -> overdue.needsTime(micros)
                            ? () -> await(done -> replica.awaitTime(terms.deadlineNanos(), done), then)
                            : () -> guarded(this, then));
        } else {
            then.run();
        }
    }

    /** Returns whether {@link #whenPresentTimeIsLogged} has gone on. */
    boolean hasPresentTime() {
        return hasPresentTime;
    }

    /** Like {@link #whenTimeIsLogged}, for the deadlines of fields. No list of the store has all of these. */
    void whenPresentTimeIsLogged(Runnable then) {
        hasTime = true;
        hasPresentTime = true;
        await(done -> replica.awaitTime(terms.deadlineNanos(), done), then);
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
        request.suspend().execute(() -> guarded(this, step));
        return true;
    }

    /** Repeats a step when the event loop has read what the step has missed. */
    void afterReads(DirectReads reads, Runnable step) {
        request.waitsFor(ReadRequest.Wait.DISK);
        Executor suspended = request.suspend();
        reads.await(caller.tenant(), () -> suspended.execute(() -> guarded(this, step)));
    }

    /** Returns whether the read may begin again only to get a newer snapshot. It may do so once. */
    boolean renewsSnapshot() {
        boolean first = !renewedSnapshot;
        renewedSnapshot = true;
        return first;
    }

    /** Returns a snapshot without the keys that have expired. */
    public Snapshot snapshot() {
        return replica.overdue().snapshot(store, terms.consistency());
    }

    /** Returns the time until a key expires, on the clock of this node; -1 if its deadline is 0. */
    public long expiresInMillis(long deadlineMicros) {
        return deadlineMicros == 0 ? -1 : millisUntil(deadlineMicros, replica.timeMicros());
    }

    public static long millisUntil(long deadlineMicros, long nowMicros) {
        return Math.max(0, (deadlineMicros - nowMicros) / 1_000);
    }

    /** Returns by how many log entries this node was behind the leader; -1 if that is unknown. */
    public long lag() {
        return lag;
    }

    /** Returns the time on the ticker. */
    public long nanos() {
        return store.state().environment().ticker().nanos();
    }

    /** Ends a long read whose deadline has passed. */
    public void requireTime() {
        terms.requireTime(nanos());
    }

    Allocator allocator() {
        return store.state().environment().allocator();
    }

    public boolean isStale() {
        return terms.consistency() == Consistency.STALE;
    }

    // ---- The checks of the keys ----

    /** Returns the keys that the replica has now. */
    public Descriptor descriptor() {
        return replica.descriptor();
    }

    /** Notes the state before a read. */
    public void mark() {
        marked = store.revision();
    }

    /** Ends the read if the replica does not have a key. It then goes to the one that has it. */
    protected void requireOwn(byte[] key) {
        if (!descriptor().has(key)) {
            throw WrongShard.failure(descriptor());
        }
    }

    public void requireOwn(KeyRange range) {
        if (!descriptor().has(range)) {
            throw WrongShard.failure(descriptor());
        }
    }

    /**
     * Checks a key after it was read, if the read has no other key.
     *
     * @param mayHaveExpired whether the read has taken the key as absent because of its deadline, or may have
     * @throws ReadStop if the read must be repeated {@link #afterPrepared}
     */
    void requireSettled(byte[] key, boolean mayHaveExpired) {
        if (!isSettled(key, mayHaveExpired)) {
            throw ReadStop.atKey(key);
        }
    }

    /** Makes the check of {@link #requireSettled}. It throws if the replica cannot answer at all. */
    protected boolean isSettled(byte[] key, boolean mayHaveExpired) {
        return true;
    }

    /** Returns whether a key that an operation has just read is the replica's own, and has no prepared write. */
    protected boolean mayShow(byte[] key) {
        return true;
    }

    protected boolean mayShow(KeyRange range) {
        return true;
    }

    /** Ends a read that has used the rights of a caller, if the replica shows writes that follow a change of them. */
    protected void requireUsers(Caller checked) {}

    /** Returns the revision for the answer to a read of one key. It has seen all writes of the key up to that. */
    protected long revision(byte[] key, long keyRevision) {
        return Math.max(keyRevision, marked);
    }

    /** Returns whether a read of this key alone may go on {@link #afterPrepared}. */
    protected boolean mayAwait(byte[] key) {
        return false;
    }

    /** Goes on once the writes of a key are finished that are prepared by now. */
    protected void afterPrepared(byte[] key, Runnable then) {
        then.run();
    }

    /**
     * Continues operations in the ranges of their keys. A root cannot, and fails so that its successor reads them.
     *
     * @param named the keys that the operations name
     * @param needsLocks true to make no attempt without locks
     * @param met the key at which an earlier attempt has stopped, or null
     */
    protected SpanningKeys.Steps span(
            List<Operation> operations, List<byte[]> named, boolean needsLocks, byte @Nullable [] met) {
        throw WrongShard.failure(descriptor());
    }

    // ---- As the request ----

    @Override
    public void waitsFor(Wait wait) {
        request.waitsFor(wait);
    }

    @Override
    public Executor suspend() {
        return request.suspend();
    }

    @Override
    public void cancelIfClientLeaves(Future<?> task) {
        request.cancelIfClientLeaves(task);
    }

    @Override
    public long memoryFor(int valueBytes) {
        return request.memoryFor(valueBytes);
    }

    @Override
    public void withMemory(long bytes, Runnable then) {
        request.withMemory(bytes, then);
    }

    @Override
    public long heldBytes() {
        return request.heldBytes();
    }

    @Override
    public boolean downloads() {
        return request.downloads();
    }

    @Override
    public void failed(ServiceException failure) {
        request.failed(failure);
    }

    // ---- Steps ----

    /** Goes on once this replica has applied all writes that were answered before this call. */
    public void afterRound(Runnable then) {
        await(done -> replica.awaitCurrent(Consistency.LINEARIZABLE, patience(), done), then);
    }

    protected void await(Consumer<Consumer<@Nullable StoreException>> begin, Runnable then) {
        await(this, begin, then);
    }

    /** Suspends a request until a callback is called. A failure ends the request. */
    public static void await(ReadRequest request, Consumer<Consumer<@Nullable StoreException>> begin, Runnable then) {
        Executor suspended = request.suspend();
        QuickCallback resume = failure -> suspended.execute(() -> guarded(request, () -> {
            if (failure != null) {
                throw failure;
            }
            then.run();
        }));
        begin.accept(resume);
    }

    /** Takes a step on the thread of a request. A failure, such as a store that another one replaces, ends it. */
    public static void guarded(ReadRequest request, Runnable step) {
        try {
            step.run();
        } catch (StoreException e) {
            request.failed(ServiceException.of(e));
        } catch (ServiceException e) {
            request.failed(e);
        }
    }
}
