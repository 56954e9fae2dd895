package dev.varve.shardserver.reads;

import static java.util.Objects.requireNonNull;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.varve.replication.group.BaseLevel;
import dev.varve.replication.node.ServedStore;
import dev.varve.replication.node.ShardReplica;
import dev.varve.replication.rpc.Deadline;
import dev.varve.replication.rpc.Empty;
import dev.varve.replication.rpc.Leases;
import dev.varve.replication.rpc.Tasks;
import dev.varve.sequencer.Consistency;
import dev.varve.sequencer.operations.EncodedOperation;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.sharing.FairBudget;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.sequencer.sharing.ThreadShare;
import dev.varve.service.AccessControl;
import dev.varve.service.AuditLog;
import dev.varve.service.Caller;
import dev.varve.service.ReadPool;
import dev.varve.service.ReadRequest;
import dev.varve.service.ReadTerms;
import dev.varve.service.Reading;
import dev.varve.service.ServiceException;
import dev.varve.service.keys.KeyCounter;
import dev.varve.service.keys.RootRange;
import dev.varve.sharding.Shards;
import dev.varve.sharding.protocol.LockMemory;
import dev.varve.sharding.protocol.ReadLocks;
import dev.varve.sharding.replicas.ShardHost;
import dev.varve.sharding.replicas.ShardParts;
import dev.varve.storage.KeyRange;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.io.Ticker;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The shared access of one node's reads to the shards: {@code docs/design/shards.md}. Thread-safe.
 */
final class ShardReads {

    final RootRange root;
    final ServedStore served;
    final Shards shards;
    final ReadPool pool;

    /** The threads for work that waits for another node. That node needs its pool for it, and may wait for ours. */
    final ReadPool waiting;

    final Tasks tasks;
    final ReplicaReads replicas = new ReplicaReads(this);
    final KeyCounter counter;

    /** The snapshots that requests have not taken over. A front end may give up a request without notice. */
    final Leases<ShardSnapshots> unclaimed;

    private final Ticker ticker;
    private final FairBudget memory;
    private volatile @Nullable RemoteReads others;

    @GuardedBy("this")
    private @Nullable ReadLocks locks;

    /**
     * Creates the reads of a node.
     *
     * @param threads the size of the pool
     * @param memory the memory for large answers
     */
    ShardReads(RootRange root, int threads, FairBudget memory) {
        this.root = root;
        this.served = root.served;
        this.shards = Shards.of(served);
        this.pool = root.pool;
        this.waiting = pool.forWaiting(new ThreadShare(Math.max(1, threads / 4)));
        this.counter = root.counter;
        this.memory = memory;
        this.ticker = served.replica().store().state().environment().ticker();
        this.unclaimed =
                new Leases<>(served.replica().store().state().environment(), this::later, ShardSnapshots::close);
        ShardHost host = ShardHost.of(served);
        this.tasks =
                host == null ? new Tasks("reads", pool::goOn) : host.peers().tasks();
    }

    /** Starts to answer the reads of other nodes. Called at most once. */
    void answerOthers(ShardHost host, EncodedOperation.Decoder decoder, AuditLog audit) {
        RemoteReads answers = new RemoteReads(this, new AccessControl(served, audit, null, false, false), decoder);
        others = answers;
        answers.serve(host);
    }

    RemoteReads others() {
        return requireNonNull(others, "this node does not answer others");
    }

    // ---- Finding shards ----

    /** Cuts ranges at the boundaries of the shards. Returns the ranges of each shard that has some, all in order. */
    List<List<KeyRange>> cut(List<KeyRange> ranges) {
        if (ranges.isEmpty()) {
            return List.of();
        }
        return shards.map().shardsIn(hull(ranges)).stream()
                .map(shard -> clip(ranges, shard.descriptor()))
                .filter(own -> !own.isEmpty())
                .toList();
    }

    /** Returns the parts of some ranges that a shard has. */
    static List<KeyRange> clip(List<KeyRange> ranges, Descriptor shard) {
        return ranges.stream().map(shard::clip).filter(own -> !own.isEmpty()).toList();
    }

    /** Returns the smallest range around some ranges, which are in order. */
    static KeyRange hull(List<KeyRange> ranges) {
        return new KeyRange(ranges.getFirst().start(), ranges.getLast().end());
    }

    /** Returns the replica of a shard on this node if it can answer a read now, or null. */
    @Nullable
    ShardReplica serving(int shard, Consistency consistency) {
        ShardReplica replica = shards.host().replica(shard);
        return replica != null && serves(replica, consistency) ? replica : null;
    }

    /**
     * A stale read needs no leader. But a replica that has left its group would fall behind without end. A gone shard
     * keeps its files while its range has no shard, and answers nothing.
     */
    boolean serves(ShardReplica replica, Consistency consistency) {
        return ShardParts.view(replica).trouble() == null
                && !shards.map().catalogue().isGone(replica.shard())
                && (replica.isServing()
                        || (consistency == Consistency.STALE
                                && replica.isCurrent(consistency)
                                && shards.map()
                                        .nodes(replica.shard())
                                        .contains(shards.host().node())));
    }

    // ---- Tasks ----

    /** Runs work on a task, and then the step that it returns on the thread of the request. A failure ends that. */
    void onTask(Caller caller, ReadRequest request, Supplier<Runnable> work) {
        Executor suspended = request.suspend();
        Consumer<Throwable> fail = e -> suspended.execute(() -> request.failed(ServiceException.ofFuture(e)));
        CompletableFuture<Empty> task = tasks.start(caller.tenant(), () -> {
            try {
                Runnable next = work.get();
                suspended.execute(() -> Reading.guarded(request, next));
            } catch (RuntimeException | Error e) { // The request has to be answered all the same.
                fail.accept(e);
            }
            return Empty.EMPTY;
        });
        if (task.isCompletedExceptionally()) { // The user has its share of the tasks.
            fail.accept(task.exceptionNow());
        } else {
            request.cancelIfClientLeaves(task);
        }
    }

    /** Lets a task wait for work on a pool. Work that has begun is awaited to its end, since it uses snapshots. */
    <T> T await(ReadPool threads, Caller caller, ReadTerms terms, Supplier<T> work) {
        CompletableFuture<T> result = new CompletableFuture<>();
        AtomicBoolean isTaken = new AtomicBoolean();
        Runnable run = () -> {
            if (!isTaken.getAndSet(true)) {
                var _ = result.completeAsync(work, Runnable::run);
            }
        };
        if (!threads.begin(caller.tenant(), run)) {
            throw new ServiceException(ServiceException.Kind.OVERLOADED, "too many reads wait for a thread");
        } else if (!at(terms.deadlineNanos()).await(result) && !isTaken.getAndSet(true)) {
            throw ReadTerms.late();
        }
        try {
            return result.join();
        } catch (CompletionException e) {
            if (e.getCause() instanceof Error stop) {
                throw stop;
            }
            throw ServiceException.ofFuture(e);
        }
    }

    // ---- Terms, users and locks ----

    /**
     * Returns the terms of a read on a sharded cluster. Neither a revision nor a replica's own state says how new
     * another shard is. So the shards only check that they have not lost the least revision.
     *
     * @param spans whether the read has keys in several shards
     */
    ReadTerms inShards(ReadTerms terms, boolean spans) {
        BaseLevel.require(served.replica().level());
        if (terms.least() != null) {
            terms.requireIncarnation(served.replica().store().incarnation());
        } else if (!spans || terms.consistency() != Consistency.STALE) {
            return terms;
        }
        boolean keepsLeast = served.replica().level() >= ClusterLevel.VERSION_0_7;
        return new ReadTerms(
                Consistency.LINEARIZABLE, keepsLeast ? terms.least() : null, terms.known(), terms.deadlineNanos());
    }

    /** Returns whether this node has the users as of a revision of the root. */
    boolean hasUsers(long revision) {
        return served.replica().store().state().visibleRevision() >= revision;
    }

    synchronized ReadLocks locks() {
        if (locks == null) {
            locks = new ReadLocks(shards.calls(), shards.environment().random().nextLong(), lockMemory());
        }
        return locks;
    }

    LockMemory lockMemory() {
        return LockMemory.ofHeap(shards.environment().heapBytes());
    }

    // ---- Memory and time ----

    /**
     * Takes memory for work that must not wait for it: it holds locks, or memory on another node. More than the
     * capacity is granted only while little else is used.
     *
     * @return the task that frees the memory, or null if there is none
     */
    @Nullable
    Runnable tryHold(Tenant tenant, long bytes) {
        long overdraft = Math.max(memory.capacity() / 2, bytes - memory.capacity() / 2);
        return memory.tryOverdraw(tenant, bytes, overdraft) ? () -> memory.release(tenant, bytes) : null;
    }

    /** Returns the most that an answer should hold ahead. Its read needs the rest of the node's memory. */
    long aheadBytesMax() {
        return memory.capacity();
    }

    /** Like {@link #tryHold}, for an answer. It fails so that another replica is asked. */
    Runnable hold(Tenant tenant, long bytes) {
        Runnable free = tryHold(tenant, bytes);
        if (free == null) {
            throw lacksMemory();
        }
        return free;
    }

    ServiceException lacksMemory() {
        return new ServiceException(
                ServiceException.Kind.NOT_READY,
                "node '" + shards.host().node() + "' has no free memory for the answer (--memory)");
    }

    long nanos() {
        return ticker.nanos();
    }

    Deadline at(long nanos) {
        return new Deadline(ticker, nanos);
    }

    /** Runs a task after a delay. It must not block. */
    void later(Runnable task, long millis) {
        shards.calls().later(task, millis);
    }
}
