package dev.varve.shardserver.reads;

import static java.util.Objects.requireNonNull;

import dev.varve.replication.node.Replica;
import dev.varve.replication.node.ShardReplica;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.quotas.QuotaMeters;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.service.Caller;
import dev.varve.service.Permission;
import dev.varve.service.ReadRequest;
import dev.varve.service.ReadTerms;
import dev.varve.service.Reading;
import dev.varve.service.ServiceException;
import dev.varve.service.SpanningKeys;
import dev.varve.sharding.protocol.RecentWrites;
import dev.varve.sharding.protocol.ShardReply;
import dev.varve.sharding.protocol.ShardRequest;
import dev.varve.sharding.protocol.ShardView;
import dev.varve.sharding.replicas.ShardParts;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * The read of a replica that was chosen by the map of shards. It checks the descriptor and the prepared keys, and goes
 * to another replica if this one has lost the keys or its leader. One thread at a time.
 */
final class RoutedReading extends Reading {

    /** A replica of a shard that is not current after so long has lost its leader. Another one may have it. */
    private static final long PATIENCE_NANOS = TimeUnit.SECONDS.toNanos(1);

    /** The home of a prepared row that stays for longer has no leader. */
    private static final long PREPARED_MILLIS_MAX = 2000;

    final ShardReads reads;

    /** Null for the root, on which only a spanning read begins. */
    private final @Nullable ShardReplica shard;

    /** Goes to another replica if this one fails. Null if the request takes all failures. */
    private final @Nullable KeyQuestion question;

    /** A revision up to which all writes of a key are visible, also if a prepared row has the key. */
    private long settled;

    /**
     * The key whose prepared rows the read has waited for, or null. A later row is decided after the read began, so a
     * read of this key <em>alone</em> may show the former value. But it must not take the key as expired, since a
     * prepared key expires after its finish.
     */
    private byte @Nullable [] awaitedKey;

    RoutedReading(
            ShardReads reads,
            Caller caller,
            ReadTerms terms,
            Replica replica,
            ReadRequest request,
            @Nullable KeyQuestion question) {
        super(caller, replica, reads.pool, terms, request);
        this.shard = replica instanceof ShardReplica group && group.shard() != Descriptor.ROOT ? group : null;
        this.reads = reads;
        this.question = question;
    }

    /** Answers a question once the state of the store is new enough. */
    void begin(KeyQuestion asked) {
        guarded(this, () -> whenCurrent(() -> asked.begin(this)));
    }

    @Override
    protected QuotaMeters quotas() {
        return reads.root.quotas();
    }

    /** The revision may be that of another shard. */
    @Override
    protected boolean mustAwait(long revision) {
        return false;
    }

    @Override
    protected long patience() {
        return patience(terms, nanos());
    }

    static long patience(ReadTerms terms, long nowNanos) {
        return nowNanos + Math.min(PATIENCE_NANOS, terms.deadlineNanos() - nowNanos);
    }

    private ShardView view() {
        return ShardParts.view(requireNonNull(shard));
    }

    RecentWrites recentWrites() {
        return requireNonNull(view().recentWrites());
    }

    long settledRevision() {
        return store.state().settledRevision();
    }

    // ---- The checks of the keys ----

    @Override
    public void mark() {
        settled = Math.max(settled, settledRevision());
        super.mark();
    }

    /** A prepared row that the read has passed commits above the key's own revision. */
    @Override
    protected long revision(byte[] key, long keyRevision) {
        return Math.max(keyRevision, isStale() || meetsPrepared(key) ? settled : marked);
    }

    /** Ends the read if this node lacks the users for what the shard shows by now. Otherwise it counts as answered. */
    void requireUsers() {
        if (!requireNonNull(shard).hasUsers()) {
            throw usersChanged();
        }
        reads.shards.router().answered(store.revision());
    }

    @Override
    protected void requireUsers(Caller checked) {
        requireUsers();
        if (!checked.isCurrent()) {
            throw usersChanged();
        }
    }

    private static StoreException usersChanged() {
        return new StoreException(StoreException.Kind.NO_LEADER, "the users have changed during the read; try again");
    }

    private boolean minds() {
        return !isStale();
    }

    /** Returns whether a prepared row may have had a key since the {@link #mark}. A stale read does not mind. */
    boolean meetsPrepared(byte[] key) {
        return view().prepared().mayHave(key, marked) && minds();
    }

    boolean meetsPrepared(KeyRange range) {
        return view().prepared().mayHave(range, marked) && minds();
    }

    @Override
    protected boolean isSettled(byte[] key, boolean mayHaveExpired) {
        requireOwn(key);
        requireUsers();
        caller.current().require(Permission.READ, key);
        return (awaitedKey != null && !mayHaveExpired) || !meetsPrepared(key);
    }

    @Override
    protected boolean mayShow(byte[] key) {
        byte[] awaited = hasTime() ? null : awaitedKey;
        return descriptor().has(key) && (awaited == null ? !meetsPrepared(key) : Arrays.equals(key, awaited));
    }

    @Override
    protected boolean mayShow(KeyRange range) {
        return descriptor().has(range) && !meetsPrepared(range);
    }

    @Override
    protected SpanningKeys.Steps span(
            List<Operation> operations, List<byte[]> named, boolean needsLocks, byte @Nullable [] met) {
        if (needsLocks) { // An attempt may have met a key that a split has taken.
            reads.shards.learn(descriptor());
        }
        return new SpanningRead(reads, this, operations, named, needsLocks, met);
    }

    // ---- Waits ----

    @Override
    protected boolean mayAwait(byte[] key) {
        return awaitedKey == null && meetsPrepared(key);
    }

    @Override
    protected void afterPrepared(byte[] key, Runnable then) {
        requireTime();
        awaitedKey = key;
        settled = store.revision(); // A row that the read does not wait for is prepared later.
        afterPrepared(List.of(KeyRange.closed(key, key)), then);
    }

    /** Goes on once the rows are finished that are prepared by now, and have a key of some ranges. */
    void afterPrepared(List<KeyRange> ranges, Runnable then) {
        mark();
        List<KeyRange> awaited = ranges.stream().filter(this::meetsPrepared).toList();
        if (awaited.isEmpty()) {
            then.run();
        } else {
            awaitPrepared(awaited, then);
        }
    }

    /** The source of a merge can pass a revision whose writes lie in the merged shard. So it must finish first. */
    private void whenNotFrozen(Runnable then) {
        if (view().prepared().frozen() == null) {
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
                    Runnable cancel = view().prepared().await(awaited, () -> {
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
                    reads.shards.calls().later(late, PREPARED_MILLIS_MAX);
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
    void whenApplied(long revision, Runnable then) {
        if (store.revision() >= revision) {
            then.run();
        } else {
            await(done -> replica.awaitRevision(revision, patience(), done), then);
        }
    }

    /** Keeps the replica of a shard from being deleted, until the result is run. */
    Runnable hold() {
        Runnable hold = requireNonNull(shard).tryHold();
        if (hold == null) {
            throw new StoreException(StoreException.Kind.NO_LEADER, "the replica has moved to another node; try again");
        }
        return hold;
    }

    /** Goes on with a result, on the thread of the request. */
    <T> void when(CompletableFuture<T> result, Consumer<T> then) {
        Executor suspended = suspend();
        var _ = result.whenComplete((value, failure) -> suspended.execute(() -> guarded(this, () -> {
            if (failure != null) {
                throw ServiceException.ofFuture(failure);
            }
            then.accept(value);
        })));
    }

    /** Goes on once this replica has a revision. If it is lower, the leader raises the shard. */
    void whenRaised(long floor, Runnable then) {
        if (store.revision() >= floor) {
            whenNotFrozen(then);
            return;
        }
        int id = requireNonNull(shard).shard();
        await(
                done -> reads.shards.calls().call(id, new ShardRequest.Raise(floor), reply -> {
                    done.accept(
                            switch (reply) {
                                case ShardReply.Done _ -> null;
                                case ShardReply.Failed failed -> failed.failure();
                                default ->
                                    new StoreException(
                                            StoreException.Kind.NO_LEADER,
                                            "shard " + id + " lies within the range, and has no leader");
                            });
                }),
                () -> whenApplied(floor, () -> whenNotFrozen(then)));
    }

    /** Returns whether another replica of the shard, or this one a little later, may answer after a failure. */
    private boolean mayTryElsewhere(ServiceException failure) {
        return shard != null
                && (failure.kind() == ServiceException.Kind.NO_LEADER
                        || (failure.concernsReplica() && !shard.isServing()));
    }

    @Override
    public void failed(ServiceException failure) {
        Descriptor moved = failure.moved();
        if (moved != null) {
            reads.shards.learn(moved);
        }
        KeyQuestion again = question;
        if (again != null && (moved != null || mayTryElsewhere(failure)) && nanos() - terms.deadlineNanos() < 0) {
            guarded(request, () -> KeyReads.send(reads, caller, terms, again));
        } else {
            request.failed(failure);
        }
    }
}
