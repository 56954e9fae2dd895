package dev.varve.service;

import static java.util.Objects.requireNonNull;

import dev.varve.commands.Consistency;
import dev.varve.commands.OverdueKeys;
import dev.varve.commands.quotas.QuotaMeters;
import dev.varve.commands.shards.Descriptor;
import dev.varve.commands.shards.RecentWrites;
import dev.varve.commands.shards.ShardView;
import dev.varve.commands.shards.WrongShard;
import dev.varve.replication.group.QuickCallback;
import dev.varve.replication.node.Replica;
import dev.varve.replication.node.ShardReplica;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Snapshot;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.memory.Allocator;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * One read of a client: its store and its terms, and the steps by which it waits for a state that is new enough. If
 * another store replaces this one meanwhile, the read fails, since this one is closed then. One thread at a time.
 *
 * <p>In a cluster a split may take the keys away at any time. So a read {@linkplain #mark marks} the state, reads, and
 * only <em>then</em> checks the descriptor, the prepared keys and the users. It stands for its request, so that
 * {@code RoutedReading} can ask another replica after such a failure.
 */
public class Reading implements ReadRequest {

    /** A replica of a shard that is not current after so long has lost its leader. Another one may have it. */
    private static final long PATIENCE_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** The home of a prepared row that stays for longer has no leader. */
    private static final long PREPARED_MILLIS_MAX = 2000;

    /** Only shards have such revisions, which are microseconds since 1970. */
    private static final long SHARD_REVISION_MIN = 1L << 50;

    public final Caller caller;
    public final Replica replica;
    public final Store store;
    public final ReadPool pool;
    public final ReadTerms terms;
    protected final ReadRequest request;

    /** Null if the caller of the read checks the descriptor. */
    private final @Nullable ReadRouter router;

    /** Null on a single server. */
    private final @Nullable ShardView view;

    /** The replica, if it is that of a shard and not the root. */
    protected final @Nullable ShardReplica shard;

    /** The revision that was visible at the last {@link #mark}. */
    private long marked;

    /** A revision up to which all writes of a key are visible, also if a prepared row has the key. */
    private long settled;

    /** The key whose prepared rows the read has waited for, or null. */
    private byte @Nullable [] awaitedKey;

    private long lag = -1;

    private boolean hasTime;
    private boolean hasPresentTime;
    private boolean triedAgain;
    private boolean renewedSnapshot;

    /** Creates a read of a replica whose views check neither the descriptor nor the prepared keys. */
    public Reading(Caller caller, Replica replica, ReadPool pool, ReadTerms terms, ReadRequest request) {
        this(caller, replica, pool, terms, request, null);
    }

    protected Reading(
            Caller caller,
            Replica replica,
            ReadPool pool,
            ReadTerms terms,
            ReadRequest request,
            @Nullable ReadRouter router) {
        ShardReplica group = replica instanceof ShardReplica member ? member : null;
        this.caller = caller;
        this.replica = replica;
        this.store = replica.store();
        this.pool = pool;
        this.terms = terms;
        this.request = request;
        this.router = router;
        this.view = group == null ? null : group.shardView();
        this.shard = group == null || group.shard() == Descriptor.ROOT ? null : group;
    }

    /** Notes the read of a key, so that a quota evicts it later. */
    void noteRead(byte[] key) {
        QuotaMeters quotas = router == null ? QuotaMeters.NONE : router.quotas();
        if (!quotas.isEmpty()) {
            quotas.noteRead(key, store.revision());
        }
    }

    /** Goes on once the state of the store is as new as the terms demand. */
    public void whenCurrent(Runnable then) {
        RevisionToken least = terms.least();
        if (least == null) {
            whenConsistent(then);
            return;
        }
        terms.requireIncarnation(store.incarnation());
        if (shard != null || least.revision() <= store.revision()) { // The revision may be that of another shard.
            requireNotLost();
            whenConsistent(then);
        } else if (view == null || least.revision() < SHARD_REVISION_MIN) {
            whenReached(least, then);
        } else { // This node may have yet to learn of the shards. Its root would reach their revisions only late.
            await(done -> replica.awaitCurrent(Consistency.LINEARIZABLE, terms.deadlineNanos(), done), () -> {
                if (descriptor().isSharded()) {
                    then.run();
                } else {
                    whenReached(least, then);
                }
            });
        }
    }

    private void whenReached(RevisionToken least, Runnable then) {
        request.waitsFor(ReadRequest.Wait.REVISION);
        await(done -> replica.awaitRevision(least.revision(), terms.deadlineNanos(), done), () -> {
            requireNotLost();
            whenConsistent(then);
        });
    }

    /** Refuses a least revision whose write this store may have lost. */
    public void requireNotLost() {
        RevisionToken least = terms.least();
        boolean hasKeys = shard != null || !hasShards(); // The gaps of a root contain revisions of its shards.
        if (least != null && hasKeys && store.state().gaps().around(least.revision()) != null) {
            throw new ServiceException(
                    ServiceException.Kind.INVALID_ARGUMENT,
                    "the write of revision " + least.revision() + " may have been lost, as by a recovery; read again"
                            + " without Varve-Min-Revision");
        }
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
    private long patience() {
        return shard == null || router == null ? terms.deadlineNanos() : patience(terms, nanos());
    }

    public static long patience(ReadTerms terms, long nowNanos) {
        return nowNanos + Math.min(PATIENCE_NANOS, terms.deadlineNanos() - nowNanos);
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

    // ---- Shards ----

    /** Only a read that checks the descriptor has a router. */
    ReadRouter router() {
        return requireNonNull(router);
    }

    /** Returns the descriptor as of now, or that of all keys on a single server. */
    public Descriptor descriptor() {
        return view == null ? Descriptor.UNSHARDED : view.descriptor();
    }

    /** Only the replica of a shard has them. */
    public RecentWrites recentWrites() {
        return requireNonNull(requireNonNull(view).recentWrites());
    }

    /** Returns whether the store is that of a shard, or of a root that has given its keys to one. */
    public boolean hasShards() {
        return store.state().isSharded();
    }

    /** Returns whether a split or a prepared row can concern what this read shows. */
    boolean checksKeys() {
        return view != null && router != null;
    }

    boolean isInShard() {
        return shard != null;
    }

    public boolean isStale() {
        return terms.consistency() == Consistency.STALE;
    }

    public long settledRevision() {
        return store.state().settledRevision();
    }

    /** Notes the state before a read. */
    public void mark() {
        if (shard != null) {
            settled = Math.max(settled, settledRevision());
        }
        marked = store.revision();
    }

    /**
     * Returns the revision for the answer, once the only key of a read {@linkplain #requireSettled is settled}. The
     * read has seen all writes of the key up to that revision. A prepared row that it has passed commits above the
     * key's own revision.
     */
    long revision(byte[] key, long keyRevision) {
        boolean passedPrepared = shard != null && (isStale() || meetsPrepared(key));
        return Math.max(keyRevision, passedPrepared ? settled : marked);
    }

    /** Ends the read if the shard does not have a key. It then goes to the shard that has it. */
    void requireOwn(byte[] key) {
        if (!descriptor().has(key)) {
            throw WrongShard.failure(descriptor());
        }
    }

    public void requireOwn(KeyRange range) {
        if (!descriptor().has(range)) {
            throw WrongShard.failure(descriptor());
        }
    }

    /** Ends the read if this node lacks the users for what the shard shows by now. Otherwise it counts as answered. */
    public void requireUsers() {
        if (shard == null) {
            return;
        } else if (!shard.hasUsers()) {
            throw usersChanged();
        }
        router().shards().router().answered(store.revision());
    }

    /** Like {@link #requireUsers()}, for a read that has used the rights of a caller. */
    void requireUsers(Caller checked) {
        requireUsers();
        if (shard != null && !checked.isCurrent()) {
            throw usersChanged();
        }
    }

    private static StoreException usersChanged() {
        return new StoreException(StoreException.Kind.NO_LEADER, "the users have changed during the read; try again");
    }

    private boolean minds() {
        return shard != null && !isStale() && !router().ignoresPrepared();
    }

    /** Returns whether a prepared row may have had a key since the {@link #mark}. A stale read does not mind. */
    public boolean meetsPrepared(byte[] key) {
        return view != null && view.prepared().mayHave(key, marked) && minds();
    }

    public boolean meetsPrepared(KeyRange range) {
        return view != null && view.prepared().mayHave(range, marked) && minds();
    }

    /**
     * Returns the key whose prepared rows the read has waited for, or null. A later row is decided after the read
     * began, so a read of this key <em>alone</em> may show the former value. But it must not take the key as expired,
     * since a prepared key expires after its finish.
     */
    byte @Nullable [] awaitedKey() {
        return awaitedKey;
    }

    /**
     * Checks a key after it was read, if the read has no other key.
     *
     * @param mayHaveExpired whether the read has taken the key as absent because of its deadline, or may have
     * @throws ReadStop if the read must be repeated {@link #afterPrepared}
     */
    void requireSettled(byte[] key, boolean mayHaveExpired) {
        if (!checksKeys()) {
            return;
        }
        requireOwn(key);
        if (shard == null) {
            return;
        }
        requireUsers();
        caller.current().require(Permission.READ, key);
        if ((awaitedKey == null || mayHaveExpired) && meetsPrepared(key)) {
            throw ReadStop.atKey(key);
        }
    }

    void afterPrepared(byte[] key, Runnable then) {
        requireTime();
        awaitedKey = key;
        settled = store.revision(); // A row that the read does not wait for is prepared later.
        afterPrepared(List.of(KeyRange.closed(key, key)), then);
    }

    /** Goes on once the rows are finished that are prepared by now, and have a key of some ranges. */
    public void afterPrepared(List<KeyRange> ranges, Runnable then) {
        mark();
        List<KeyRange> awaited = ranges.stream().filter(this::meetsPrepared).toList();
        if (awaited.isEmpty()) {
            then.run();
        } else {
            awaitPrepared(awaited, then);
        }
    }

    /** The source of a merge can pass a revision whose writes lie in the merged shard. So it must finish first. */
    protected void whenNotFrozen(Runnable then) {
        if (view == null || view.prepared().frozen() == null) {
            then.run();
        } else {
            awaitPrepared(List.of(KeyRange.all()), then);
        }
    }

    private void awaitPrepared(List<KeyRange> awaited, Runnable then) {
        request.waitsFor(ReadRequest.Wait.LOCK);
        await(
                done -> {
                    AtomicBoolean ended = new AtomicBoolean();
                    Runnable cancel = requireNonNull(view).prepared().await(awaited, () -> {
                        if (!ended.getAndSet(true)) {
                            done.accept(null);
                        }
                    });
                    Runnable late = () -> {
                        if (!ended.getAndSet(true)) {
                            cancel.run();
                            done.accept(stalled());
                        }
                    };
                    router().shards().calls().later(late, PREPARED_MILLIS_MAX);
                },
                then);
    }

    /** A replica that has lost its leader does not learn of the finish, but another one may. */
    private StoreException stalled() {
        return new StoreException(
                requireNonNull(shard).isServing() ? StoreException.Kind.BLOCKED : StoreException.Kind.NO_LEADER,
                "a key is locked by a write across shards whose outcome has been open for more than two seconds. Try"
                        + " again when all its shards have a leader (`varve shards list`)");
    }

    /** Goes on once this replica has applied a revision of its own shard. */
    public void whenApplied(long revision, Runnable then) {
        if (store.revision() >= revision) {
            then.run();
        } else {
            await(done -> replica.awaitRevision(revision, patience(), done), then);
        }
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
