package dev.varve.sharding.replicas;

import dev.varve.replication.rpc.Deadline;
import dev.varve.replication.rpc.Empty;
import dev.varve.replication.rpc.Peers;
import dev.varve.replication.rpc.Rpc;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.sequencer.sharing.Tenant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * Asks shards to write the revision of the users. It asks all nodes of a shard, since only they know its leader, until
 * one says that the {@linkplain ShardUsers row} is committed. The leader of the root keeps asking every shard, and its
 * successor asks them all again.
 *
 * <p>The child of a split may not exist yet. So its parent is asked too, whether the child will inherit the row. Either
 * answer is enough. Thread-safe.
 */
public final class UserSpread {

    private static final long LOOK_MILLIS = 200;
    private static final long ANSWER_MILLIS = 2 * ShardUsers.WAIT_MILLIS;

    /** A shard is overdue when so many looks in a row have found that it lacks the revision. */
    private static final int OVERDUE_LOOKS = 5;

    /** Clients can cause many waits. So the questions, which end those waits, have a share of their own. */
    private static final Tenant QUESTIONS = Tenant.user("(users of shards)");

    private static final Tenant WAITS = Tenant.user("(waits for shards)");

    private final Peers peers;
    private final ShardPlaces places;
    private final LongSupplier revision;

    /** The highest revision that each shard is known to have. */
    private final Map<Group, Long> written = new ConcurrentHashMap<>();

    /** For each shard that lacks the leader's revision, the number of looks that have found that. */
    private final Map<Integer, Integer> looks = new ConcurrentHashMap<>();

    /** The shards for which a wait has failed, until they have the leader's revision. */
    private final Set<Integer> missed = ConcurrentHashMap.newKeySet();

    /** The questions without an answer. A silent node delays no question to another one. */
    private final Set<Question> open = ConcurrentHashMap.newKeySet();

    /** Completes when the next shard confirms a revision. */
    private final AtomicReference<CompletableFuture<Empty>> progress = new AtomicReference<>(new CompletableFuture<>());

    /**
     * A recovery may lose the row, so an answer holds for one epoch.
     *
     * @param child the child that will inherit the row of the shard, or 0 for the shard itself
     */
    private record Group(int shard, int epoch, int child) {}

    private record Question(int shard, int child, String node) {}

    /** @param revision returns the revision of the users if this node leads the root, and else 0 */
    public UserSpread(Peers peers, ShardPlaces places, LongSupplier revision) {
        this.peers = peers;
        this.places = places;
        this.revision = revision;
    }

    /** Starts to look for shards that lack the revision, until the transport is closed. */
    public void start(RaftTransport node) {
        node.repeatOnWorker(node::isClosed, LOOK_MILLIS, this::look);
    }

    /**
     * Waits until all shards have a revision. Never blocks.
     *
     * @param lacking receives the shards that have not confirmed it in time. They get it later
     */
    public void await(long wanted, long timeoutMillis, Consumer<List<Integer>> lacking) {
        await(this::shards, wanted, timeoutMillis, lacking);
    }

    /** Asks one shard to write a revision. The callback learns whether it has done so in time. Never blocks. */
    public void require(int shard, long wanted, Consumer<Boolean> callback) {
        await(() -> List.of(shard), wanted, ANSWER_MILLIS, lacking -> callback.accept(lacking.isEmpty()));
    }

    /** Returns whether a shard has confirmed a revision to this node. */
    public boolean has(int shard, long wanted) {
        return wanted == 0 || written.getOrDefault(group(shard, 0), 0L) >= wanted;
    }

    /** Returns the shards that have not confirmed the users for about a second. Only the root's leader knows any. */
    public List<Integer> overdue() {
        return lacking(shards(), revision.getAsLong()).stream()
                .filter(shard -> looks.getOrDefault(shard, 0) >= OVERDUE_LOOKS)
                .toList();
    }

    /** Returns whether this leader has waited for a shard in vain. Another overdue shard may have the users. */
    public boolean hasMissed(int shard) {
        return missed.contains(shard);
    }

    private void await(
            Supplier<List<Integer>> shards, long wanted, long timeoutMillis, Consumer<List<Integer>> callback) {
        Deadline deadline = peers.in(timeoutMillis);
        peers.run(WAITS, () -> askUntilConfirmed(shards, wanted, deadline), _ -> {
            List<Integer> lacking = lacking(shards.get(), wanted);
            missed.addAll(lacking);
            // While its parent lacks the row, it is unknown whether a child exists.
            callback.accept(lacking.stream()
                    .filter(shard -> !lacking.contains(places.splittingParent(shard)))
                    .toList());
        });
    }

    private void askUntilConfirmed(Supplier<List<Integer>> shards, long wanted, Deadline deadline) {
        Deadline nextRound = peers.in(0);
        while (true) {
            CompletableFuture<Empty> confirmed = Objects.requireNonNull(progress.get());
            List<Integer> lacking = lacking(shards.get(), wanted);
            if (lacking.isEmpty() || deadline.hasPassed()) {
                return;
            } else if (nextRound.hasPassed()) {
                ask(lacking, Math.max(wanted, revision.getAsLong()));
                nextRound = deadline.atMost(LOOK_MILLIS);
            }
            var _ = nextRound.await(confirmed);
        }
    }

    private void look() {
        long wanted = revision.getAsLong();
        List<Integer> lacking = lacking(shards(), wanted);
        looks.keySet().retainAll(lacking);
        missed.retainAll(lacking);
        written.keySet().removeIf(group -> places.isGone(group.shard) || places.isGone(group.child));
        lacking.forEach(shard -> looks.merge(shard, 1, (before, one) -> Math.min(OVERDUE_LOOKS, before + one)));
        ask(lacking, wanted);
    }

    /** A child that is only planned will inherit the row of its parent. A retired shard serves no user. */
    private List<Integer> shards() {
        return places.shards().stream()
                .filter(shard -> !places.isPlanned(shard) && !places.isRetired(shard))
                .toList();
    }

    private List<Integer> lacking(List<Integer> shards, long wanted) {
        return shards.stream()
                .filter(shard -> !has(shard, wanted) && !inherits(shard, wanted))
                .toList();
    }

    private boolean inherits(int child, long wanted) {
        int parent = places.splittingParent(child);
        return parent != 0 && written.getOrDefault(group(parent, child), 0L) >= wanted;
    }

    private Group group(int shard, int child) {
        return new Group(shard, places.epoch(shard), child);
    }

    private void ask(List<Integer> shards, long wanted) {
        for (int shard : shards) {
            places.nodes(shard).forEach(node -> ask(new Question(shard, 0, node), wanted));
            int parent = places.splittingParent(shard);
            if (parent != 0) {
                places.nodes(parent).forEach(node -> ask(new Question(parent, shard, node), wanted));
            }
        }
    }

    private void ask(Question question, long wanted) {
        if (!open.add(question)) {
            return;
        }
        Group group = group(question.shard, question.child);
        Rpc<ShardUsers.Request, Boolean> rpc = question.child == 0 ? ShardUsers.WRITE : ShardUsers.WRITE_FOR_CHILD;
        ShardUsers.Request request = new ShardUsers.Request(wanted, question.child);
        var _ = peers.tasks()
                .start(
                        QUESTIONS,
                        () -> peers.call(question.node, question.shard, rpc, request, peers.in(ANSWER_MILLIS)))
                .whenComplete((yes, failure) -> {
                    open.remove(question);
                    if (failure == null && yes) {
                        written.merge(group, wanted, Math::max);
                        Objects.requireNonNull(progress.getAndSet(new CompletableFuture<>()))
                                .complete(Empty.EMPTY);
                    }
                });
    }
}
