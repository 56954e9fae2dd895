package dev.varve.shardserver.feeds;

import dev.varve.replication.node.NodeHost;
import dev.varve.replication.node.Replica;
import dev.varve.replication.node.ShardReplica;
import dev.varve.replication.rpc.Empty;
import dev.varve.replication.rpc.Peers;
import dev.varve.replication.rpc.Tasks;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.sharing.FairBudget;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.service.Caller;
import dev.varve.service.Permission;
import dev.varve.service.RangeQuery;
import dev.varve.service.RevisionToken;
import dev.varve.service.ServiceException;
import dev.varve.service.feeds.FeedRpc;
import dev.varve.service.feeds.LogFeed;
import dev.varve.service.feeds.LogFeeds;
import dev.varve.service.feeds.NodeLogs;
import dev.varve.service.feeds.PastString;
import dev.varve.service.feeds.Refusal;
import dev.varve.service.feeds.RemoteRanges;
import dev.varve.sharding.Shards;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.catalogue.KnownGaps;
import dev.varve.sharding.catalogue.ShardMap;
import dev.varve.sharding.protocol.Outage;
import dev.varve.sharding.protocol.PreparedKeys;
import dev.varve.sharding.replicas.ShardParts;
import dev.varve.storage.KeyRange;
import dev.varve.storage.memory.Allocator;
import dev.varve.storage.memory.Purpose;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.IntConsumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The logs of many shards, on this node or on others. It also answers the readers of other nodes. Thread-safe.
 */
public final class ShardLogs implements RemoteRanges {

    /** The pause after a question that no replica has answered. */
    static final long RETRY_MILLIS = 50;

    /** The pause before shards are confirmed whose split or merge this node has just learned. */
    private static final long LEARN_MILLIS = 20;

    private static final long SWEEP_MILLIS = 100;

    /** A question takes at least so much of the budget, so the budget also limits their number. */
    private static final int QUESTION_BYTES = 64 << 10;

    final NodeLogs node;
    private final Shards shards;
    private final Map<Integer, ShardRevisions> revisions = new ConcurrentHashMap<>();

    /** The newest lineage of each shard that was read on this node. It holds for all replicas. */
    private final Map<Integer, Lineage> lineages = new ConcurrentHashMap<>();

    /** The large pages that are being read for other nodes. */
    private final FairBudget largePages = new FairBudget(16 << 20, 4 << 20);

    /** The small questions of clients, and the answers that they have not read yet. */
    private final FairBudget underWay = new FairBudget(16 << 20, 4 << 20);

    /** The large ones. They wait for the allocator, so small ones must not stand behind them. */
    private final FairBudget largeUnderWay = new FairBudget(16 << 20, 4 << 20);

    private final PastStrings pastStrings = new PastStrings(this);
    private final AtomicBoolean sweeps = new AtomicBoolean();

    ShardLogs(NodeLogs node, Shards shards) {
        this.node = node;
        this.shards = shards;
        largePages.chargeTo(node.allocator(), Purpose.WORK);
        largeUnderWay.chargeTo(node.allocator(), Purpose.WORK);
    }

    /** Answers the readers of other nodes, and takes over once there are shards. Does nothing on a single server. */
    public static void install(NodeLogs node) {
        NodeHost host = node.served().host();
        if (host == null) {
            return;
        }
        Shards shards = Shards.of(node.served());
        ShardLogs logs = new ShardLogs(node, shards);
        shards.onChange(() -> {
            logs.revisions.keySet().removeIf(logs::isGone);
            logs.lineages.keySet().removeIf(logs::isGone);
        });
        PageCall.PAGE.serve(host, (replica, request) -> PageCall.answer(logs, replica, request));
        ShardRevisions.REVISION.serve(host, (replica, after) -> ShardRevisions.answer(logs, replica, after));
        logs.pastStrings.serve(host);
        node.handover().expect(logs, shards::isSharded, shards::learn, shards::onChange);
    }

    Peers peers() {
        return shards.host().peers();
    }

    long nanos() {
        return node.nanos();
    }

    @Override
    public @Nullable Replica replica(int shard) {
        return shard == Descriptor.ROOT
                ? node.served().replica()
                : shards.host().replica(shard);
    }

    @Override
    public LogFeed open(LogFeeds owner, int shard, KeyRange keys, long position, long part, long settled) {
        return new ShardFeed(this, owner, shard, keys, position, part, settled);
    }

    @Override
    public void start(Caller caller, KeyRange keys, @Nullable RevisionToken after, long deadlineNanos, Start start) {
        long position = node.revisionOf(after);
        caller.current()
                .require(Permission.READ, RangeQuery.between(keys.start(), keys.end())); // Before any shard is raised.
        new WatchStart(this, caller.tenant(), keys, position, deadlineNanos, start).begin();
    }

    @Override
    public long newestPosition() {
        return node.served().replica().timeMicros();
    }

    @Override
    public void holdStrings(int shard, long position) {
        pastStrings.hold(shard, position);
    }

    @Override
    public CompletableFuture<Optional<byte[]>> fetch(Tenant tenant, PastString wanted) {
        return pastStrings.fetch(tenant, wanted);
    }

    /** Returns whether a replica has writes after a position, or will get them. */
    static boolean isOfUse(Replica replica, long position) {
        if (!(replica instanceof ShardReplica hosted) || hosted.shard() == Descriptor.ROOT) {
            return true;
        }
        return !isFrozen(hosted)
                && (hosted.isServing()
                        || (position != LogFeed.NOW
                                && replica.store().revision() > position
                                && hosted.knowsGaps()
                                && hosted.hasUsers()));
    }

    /**
     * Returns whether a replica is the source of a merge whose outcome it does not know. Its revision may have passed
     * that of the merge, so no reader may take it. A caller reads the revision first, and the descriptor last.
     */
    static boolean isFrozen(ShardReplica replica) {
        return ShardParts.view(replica).prepared().frozen() != null;
    }

    /** Returns whether the replicas of a retired shard are deleted, with its log. */
    boolean isGone(int shard) {
        return shards.map().catalogue().isGone(shard);
    }

    /**
     * The source of a merge may stay frozen after its job. A node that has lost the root's leader does not know the
     * jobs, and may be cut off.
     */
    @Override
    public boolean isHeldByJob(int shard) {
        ShardReplica root = shards.isSharded() ? shards.host().replica(Descriptor.ROOT) : null;
        if (root == null || !root.isServing()) {
            return false;
        }
        Catalogue catalogue = shards.map().catalogue();
        return catalogue.isRetired(shard) || catalogue.jobs().stream().anyMatch(job -> job.mayHold(shard));
    }

    /** Returns the lineage with all splits that are visible in a replica. May wait for the disk. */
    Lineage lineage(ShardReplica replica) {
        long version = ShardParts.view(replica).descriptor().version();
        Lineage known = version == 0 ? Lineage.UNSHARDED : lineages.get(replica.shard());
        if (known == null || known.descriptor().version() < version) {
            known = Lineage.of(replica.store().state());
            if (!isGone(replica.shard())) {
                lineages.put(replica.shard(), known);
            }
        }
        return known;
    }

    @Override
    public List<Descriptor> rangesIn(KeyRange keys) {
        ShardMap map = shards.map();
        return map.isSharded()
                ? map.shardsIn(keys).stream().map(ShardMap.Shard::descriptor).toList()
                : List.of(Descriptor.UNSHARDED);
    }

    void learn(Descriptor descriptor) {
        shards.learn(descriptor);
    }

    /** No revision holds for all shards. */
    @Override
    public long applied() {
        return 0;
    }

    @Override
    public long answered() {
        return shards.router().answered();
    }

    @Override
    public void answered(long revision) {
        shards.router().answered(revision);
    }

    @Override
    public void later(Runnable task, long millis) {
        shards.calls().later(task, millis);
    }

    /**
     * Starts a task that asks replicas, once the tenant has its share of the memory for questions and answers. The task
     * holds that memory. A failure is reported after a pause, so that the caller may ask again at once.
     */
    <T> CompletableFuture<T> start(Tenant tenant, long bytes, Supplier<T> task) {
        FairBudget budget = isLarge(bytes) ? largeUnderWay : underWay;
        long amount = isLarge(bytes) ? atMostSure(Allocator.sizeOf(bytes)) : Math.max(bytes, QUESTION_BYTES);
        CompletableFuture<T> result = new CompletableFuture<>();
        var _ = budget.await(tenant, amount, () -> {
            var _ = peers().tasks().start(tenant, task).whenComplete((value, failure) -> {
                if (failure == null) {
                    budget.release(tenant, amount);
                    result.complete(value);
                } else { // A long queue of tasks that cannot start must not be served by recursion.
                    later(() -> budget.release(tenant, amount), 0);
                    later(() -> result.completeExceptionally(failure), RETRY_MILLIS);
                }
            });
        });
        return result;
    }

    /**
     * Asks the replicas of a shard in turn: this node's, the one that has answered last, the others. For tasks.
     *
     * @param bytes the size of the request or of the answer, whichever is larger
     * @throws Refusal if none has answered
     */
    <Q, A> A ask(FeedRpc<Q, A> message, int shard, Q request, int bytes) {
        Peers peers = peers();
        ShardRevisions known = revisions(shard);
        Peers.Answers<FeedRpc.Answer<A>> round = peers.inTurn(
                shard, known.lastNode, message.rpc(), request, peers.in(Integer.MAX_VALUE), FeedRpc.millisEach(bytes));
        Map.Entry<String, FeedRpc.Answer<A>> given = round.values().firstEntry();
        if (given == null) {
            throw Refusal.ofAll(round.failures(), peers.node());
        }
        known.lastNode = given.getKey();
        peers.awaitUsers(given.getValue().usersRevision(), peers.in(FeedRpc.WAIT_MILLIS_MAX));
        node.served().replica().store().state().users().awaitReported();
        return given.getValue().value();
    }

    @Override
    public <Q, A> CompletableFuture<A> askAny(Tenant tenant, FeedRpc<Q, A> message, int shard, Q question, int bytes) {
        return start(tenant, 2L * bytes, () -> ask(message, shard, question, bytes));
    }

    @Override
    public boolean isSettled(ShardReplica replica, long revision, List<byte[]> keys) {
        return replica.isServing()
                && replica.store().revision() >= revision
                && prepared(replica, keys).isEmpty();
    }

    private static List<KeyRange> prepared(ShardReplica replica, List<byte[]> keys) {
        PreparedKeys prepared = ShardParts.view(replica).prepared();
        long before = replica.store().revision();
        return keys.stream()
                .filter(key -> prepared.mayHave(key, before))
                .map(key -> KeyRange.closed(key, key))
                .toList();
    }

    @Override
    public <A> A readSettled(
            Tenant tenant, ShardReplica replica, long revision, List<byte[]> keys, Supplier<@Nullable A> read) {
        if (!replica.isServing()) {
            throw new Refusal();
        }
        long deadlineNanos = peers().in(FeedRpc.WAIT_MILLIS_MAX / 2).nanos();
        Tasks.await(done -> replica.awaitRevision(revision, deadlineNanos, done));
        CompletableFuture<Empty> finished = new CompletableFuture<>();
        Runnable cancel = ShardParts.view(replica)
                .prepared()
                .await(prepared(replica, keys), () -> finished.complete(Empty.EMPTY));
        if (!peers().in(FeedRpc.WAIT_MILLIS_MAX).await(finished)) {
            cancel.run();
            throw new Refusal();
        }
        return Tasks.join(this.<A>onPool(
                tenant, result -> result.accept(Optional.ofNullable(read.get()).orElseThrow(Refusal::new))));
    }

    @Override
    public int majorityOthers(int shard) {
        return shards.router().majorityOthers(shard);
    }

    @Override
    public void countApplied(Tenant tenant, Confirmed revision, int wanted, long deadlineNanos, IntConsumer counted) {
        shards.router()
                .countApplied(tenant, revision.range().id(), revision.revision(), wanted, deadlineNanos, counted);
    }

    @Override
    public String withoutLeader(int shard) {
        return shard == Descriptor.ROOT ? RemoteRanges.super.withoutLeader(shard) : Outage.of(shard);
    }

    /** Returns whether a question or an answer of this size needs memory of the allocator. */
    static boolean isLarge(long bytes) {
        return bytes > Allocator.LARGE_BYTES;
    }

    /** The wait for a larger amount might never end. Only a node with higher limits than this one can cause that. */
    private long atMostSure(long bytes) {
        return Math.min(bytes, node.allocator().sureBytes(Purpose.WORK));
    }

    /**
     * Returns how long a large answer to another node may wait for its memory. The asking node holds memory meanwhile.
     * If this node does so too, the two may be waiting for each other, so the wait must be short.
     */
    long memoryWaitMillis(int bytes) {
        return largeUnderWay.used() > 0 ? FeedRpc.WAIT_MILLIS_MAX : FeedRpc.millisEach(bytes) / 2;
    }

    /**
     * Runs a read with the memory for a large answer to another node, and holds that while the result is encoded.
     *
     * @param afterWait runs a task when the wait must end. The result then fails with a {@link Refusal}
     */
    <T> CompletableFuture<T> onPool(Tenant tenant, long bytes, Executor afterWait, Consumer<Consumer<T>> read) {
        long amount = atMostSure(bytes);
        CompletableFuture<T> result = new CompletableFuture<>();
        AtomicReference<@Nullable Runnable> giveUp = new AtomicReference<>();
        FairBudget.Waiter waiter = largePages.await(tenant, amount, () -> {
            var _ = onPool(tenant, read).whenComplete((value, failure) -> {
                var _ = failure == null ? result.complete(value) : result.completeExceptionally(failure);
                largePages.release(tenant, amount);
            });
        });
        giveUp.set(() -> {
            if (largePages.cancel(waiter)) {
                result.completeExceptionally(new Refusal());
            }
        });
        var _ = result.whenComplete((_, _) -> giveUp.set(null)); // The timer must not keep the answer.
        afterWait.execute(() -> Optional.ofNullable(giveUp.get()).ifPresent(Runnable::run));
        return result;
    }

    /** Runs a read that may wait for the disk. It passes its result on, or throws. */
    <T> CompletableFuture<T> onPool(Tenant tenant, Consumer<Consumer<T>> read) {
        CompletableFuture<T> result = new CompletableFuture<>();
        boolean begun = node.pool().begin(tenant, () -> {
            try {
                read.accept(result::complete);
            } catch (RuntimeException | Error e) { // Such as a lack of memory. The call must end all the same.
                result.completeExceptionally(e);
            }
        });
        return begun ? result : CompletableFuture.failedFuture(new Refusal());
    }

    ShardRevisions revisions(int shard) {
        Function<Integer, ShardRevisions> create = id -> new ShardRevisions(this, shards.calls(), id);
        return isGone(shard) ? create.apply(shard) : revisions.computeIfAbsent(shard, create);
    }

    @Override
    public void raise(int shard, long revision) {
        revisions(shard).raise(revision, false);
    }

    @Override
    public List<KeyRange> toFollow(Supplier<List<KeyRange>> keys) {
        return keys.get();
    }

    @Override
    public void confirm(
            List<KeyRange> keys, long deadlineNanos, BiConsumer<List<Confirmed>, @Nullable ServiceException> then) {
        Map<Integer, Descriptor> asked = new TreeMap<>();
        keys.forEach(range -> rangesIn(range).forEach(shard -> asked.put(shard.id(), shard)));
        Map<Integer, CompletableFuture<@Nullable Confirmed>> rounds = new TreeMap<>();
        asked.keySet().forEach(shard -> rounds.put(shard, revisions(shard).confirm(deadlineNanos)));
        sweepSoon();
        var _ = CompletableFuture.allOf(rounds.values().toArray(CompletableFuture<?>[]::new))
                .thenRun(() -> {
                    List<Confirmed> found = new ArrayList<>();
                    for (Descriptor shard : asked.values()) {
                        Confirmed now =
                                Objects.requireNonNull(rounds.get(shard.id())).join();
                        if (now != null && now.range().version() <= shard.version()) {
                            found.add(now);
                        } else if (nanos() - deadlineNanos < 0) { // The shard has changed, or is gone.
                            Optional.ofNullable(now).map(Confirmed::range).ifPresent(this::learn);
                        } else {
                            then.accept(List.of(), unavailable(shard));
                            return;
                        }
                    }
                    if (found.size() == asked.size()) {
                        then.accept(found, null);
                    } else {
                        later(() -> confirm(keys, deadlineNanos, then), LEARN_MILLIS);
                    }
                });
    }

    /** One timer ends the late confirmations of all shards. */
    private void sweepSoon() {
        if (!sweeps.getAndSet(true)) {
            later(this::sweep, SWEEP_MILLIS);
        }
    }

    private void sweep() {
        sweeps.set(false);
        for (ShardRevisions shard : revisions.values()) {
            if (shard.expire(nanos())) {
                sweepSoon();
            }
        }
    }

    private ServiceException unavailable(Descriptor shard) {
        if (shards.gaps().containAny(List.of(), List.of(shard.range()))) {
            return ServiceException.of(KnownGaps.failure());
        }
        return new ServiceException(
                ServiceException.Kind.NO_LEADER, Outage.of(shard.id()) + ". Try again, or use another node");
    }
}
