package dev.varve.sharding;

import dev.varve.replication.group.AppliedQuestions;
import dev.varve.replication.group.BaseLevel;
import dev.varve.replication.group.CommandRouter;
import dev.varve.replication.group.ForwardingTurns;
import dev.varve.replication.group.GroupRequests;
import dev.varve.replication.group.MovedCommand;
import dev.varve.replication.node.NodeHost;
import dev.varve.replication.node.ShardReplica;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.sequencer.Command;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.operations.ValueLimits;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.GoneShards;
import dev.varve.sequencer.shards.WrongShard;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.sharding.catalogue.KnownGaps;
import dev.varve.sharding.protocol.ShardCalls;
import dev.varve.sharding.replicas.ShardHost;
import dev.varve.storage.StoreException;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.Ticker;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/**
 * Sends each write to the leader of its home: {@code docs/design/shards.md}. It has one {@link CommandRouter} for
 * each shard, whether this node has a replica or not. A write whose home has moved goes on to the next router under the
 * same name. {@link RootDrain} and {@link HomeOrder} keep the order meanwhile. The {@link RevisionClock} makes the
 * revisions of the writes agree with real time.
 *
 * <p>Until the cluster is sharded, this object sends nothing and sets no timer. Thread-safe, and never blocks.
 */
public final class ShardRouter {

    private static final long DRAIN_MILLIS = 2;

    /** How often a write that a retired shard has refused looks for the merged shard in the map. */
    private static final long MAP_MILLIS = 20;

    /** The router of a gone shard hands its writes over within this time, or gets a further period. */
    private static final long CLOSE_MILLIS = 5000;

    private final Shards shards;
    private final ShardHost host;
    private final Ticker ticker;
    private final RevisionClock clock;
    private final ShardLeaders leaders;
    private final LeaderCalls calls;
    private final HomeOrder order = new HomeOrder(this::shardWith);
    private final RootDrain<Write> drain;

    private final Map<Integer, Lane> lanes = new ConcurrentHashMap<>();

    /** The highest revision that this node has answered. */
    private final AtomicLong floor = new AtomicLong();

    /** Null until the root has started. */
    private volatile @Nullable Root root;

    /** The shards whose lanes and searches have been dropped. */
    private volatile GoneShards gone = GoneShards.NONE;

    /** The parts of the root's latest replica that stay in use after its end. */
    private record Root(ShardReplica replica, int writeBytesMax) {

        GroupRequests requests() {
            return replica.requests();
        }
    }

    /** The caller of one shard. It ends with the port of its transport. */
    private record Lane(RaftTransport transport, CommandRouter router, AppliedQuestions applied) {

        void close() {
            router.close();
            applied.close();
        }
    }

    /** Must be called before the first replica starts. */
    ShardRouter(Shards shards, ShardHost host, Environment environment, Executor waitingThreads, int readThreads) {
        this.shards = shards;
        this.host = host;
        this.ticker = environment.ticker();
        this.clock = ClockHost.serve(host, environment);
        this.leaders = new ShardLeaders(host, this::nodes, ticker, this::leaderChanged);
        this.calls = new LeaderCalls(shards, host, leaders, ticker, waitingThreads, readThreads);
        this.drain = new RootDrain<>(
                () -> root().requests().router().hasUnanswered(), task -> calls.later(task, DRAIN_MILLIS), this::begin);
        host.findLeadersBy(this::knowsLeader, this::leader, this::doubt);
        host.raiseBeforeStop(calls, this::floor);
        shards.onChange(this::dropGone);
        host.nodeHost().listen(new NodeHost.Listener() {
            @Override
            public void started(ShardReplica replica) {
                calls.serve(replica);
                if (replica.shard() == Descriptor.ROOT) {
                    rootStarted(replica);
                } else {
                    ShardLeaders.answerFor(replica);
                    replica.requests().stampBy(clock::micros);
                }
            }

            @Override
            public void ended(ShardReplica replica) {}
        });
    }

    private void rootStarted(ShardReplica replica) {
        replica.requests().router().handOverTo(new Successor(Descriptor.ROOT));
        root = new Root(replica, ValueLimits.of(replica.store().options()).writeBytesMax());
        lanes.forEach((shard, lane) -> {
            if (!lane.transport.equals(host.nodeHost().transport(shard))
                    && lanes.remove(shard, lane)) { // A node was rebuilt.
                leaders.clear();
                lane.close();
            }
        });
    }

    private void dropGone() {
        GoneShards now = shards.map().catalogue().gone();
        if (now.equals(gone)) {
            return;
        }
        gone = now;
        lanes.forEach((shard, lane) -> {
            if (now.contains(shard) && lanes.remove(shard, lane)) {
                closeWhenIdle(lane);
            }
        });
        leaders.forget(now::contains);
        host.forgetGone();
    }

    private void closeWhenIdle(Lane lane) {
        calls.later(
                () -> {
                    if (lane.router.hasUnanswered()) {
                        closeWhenIdle(lane);
                    } else {
                        lane.close();
                    }
                },
                CLOSE_MILLIS);
    }

    private Root root() {
        return Objects.requireNonNull(root, "the root has not started");
    }

    ShardCalls calls() {
        return calls;
    }

    // ---- Writes ----

    /**
     * Submits a command of a sharded cluster; see {@link dev.varve.replication.node.Replica#submit}. Across a split,
     * the commands of one thread keep their order if they name one and the same key. Other commands overtake one
     * that waits for a {@link ForwardingTurns turn}.
     */
    public void submit(Command command, long deadlineNanos, Consumer<Outcome> callback) {
        long bytes = command.sizeBytes();
        Root latest = root;
        String rootLeader = (bytes <= ForwardingTurns.FREE_BYTES || latest == null) ? null : latest.replica.leader();
        if (rootLeader == null) {
            submitNow(command, deadlineNanos, callback);
        } else {
            host.nodeHost()
                    .turns()
                    .inClusterTurn(
                            rootLeader,
                            command.sender().tenant(),
                            bytes,
                            deadlineNanos,
                            callback,
                            ending -> submitNow(command, deadlineNanos, ending));
        }
    }

    private void submitNow(Command command, long deadlineNanos, Consumer<Outcome> callback) {
        if (root().replica.level() < ClusterLevel.BASE) {
            callback.accept(new Outcome.Failed(BaseLevel.refusal()));
        } else {
            drain.submit(new Write(command, deadlineNanos, callback));
        }
    }

    private void begin(Write write) {
        if (root().replica.level() >= ClusterLevel.VERSION_0_7) {
            clock.start();
        }
        clock.beforeWrite(() -> order.submit(write));
    }

    /** Returns the revision that a write must exceed. */
    private long floor() {
        return Math.max(floor.get(), clock.floor());
    }

    /** Returns the highest revision that a client has got from this node. */
    public long answered() {
        return floor.get();
    }

    /** Notes a revision that a client gets from this node. Later writes through this node get higher ones. */
    public void answered(long revision) {
        if (revision > floor.get()) {
            floor.accumulateAndGet(revision, Math::max);
        }
    }

    /** A write from its submission to its answer, through any number of shards. */
    private final class Write extends HomeOrder.Write implements Consumer<Outcome> {

        private final Command command;
        private final long deadlineNanos;
        private final Consumer<Outcome> callback;

        /** The command as the last router has returned it; null if the write has not been sent yet. */
        private @Nullable MovedCommand moved;

        private final AtomicBoolean ended = new AtomicBoolean();

        Write(Command command, long deadlineNanos, Consumer<Outcome> callback) {
            super(command.homeKey());
            this.command = command;
            this.deadlineNanos = deadlineNanos;
            this.callback = callback;
        }

        @Override
        void send(int shard) {
            try {
                route(shard);
            } catch (RuntimeException | Error e) { // The later writes of its key would wait for ever.
                accept(new Outcome.Failed(new StoreException(
                        StoreException.Kind.OUTCOME_UNKNOWN, "the write failed unexpectedly: " + e, e)));
            }
        }

        private void route(int shard) {
            MovedCommand sent = moved;
            if (ticker.nanos() - command.deadlineNanos(sent == null ? deadlineNanos : sent.deadlineNanos()) > 0) {
                // Its client may have sent it again by now.
                StoreException late = ShardRoute.explain(shard, leaders, CommandRouter.late());
                accept(sent == null ? new Outcome.Failed(late) : sent.giveUp(late));
            } else if (shards.gaps().contain(home())) {
                accept(sent == null ? new Outcome.Failed(KnownGaps.failure()) : sent.giveUp(KnownGaps.failure()));
            } else if (sent == null) {
                lane(shard).router.submit(command, deadlineNanos, this);
            } else {
                lane(shard).router.resume(sent, this);
            }
        }

        @Override
        public void accept(Outcome outcome) {
            if (ended.getAndSet(true)) {
                return;
            }
            long revision = switch (outcome) {
                case Outcome.Committed committed -> committed.revision();
                case Outcome.ConditionFailed unmet -> unmet.keyRevision();
                case Outcome.Failed _ -> 0;
            };
            answered(revision);
            order.ended(this);
            clock.beforeAnswer(revision, () -> callback.accept(outcome));
        }
    }

    /** Takes the commands whose homes have left a shard, or the root. */
    private final class Successor implements MovedCommand.Successor {

        private final int shard;

        Successor(int shard) {
            this.shard = shard;
        }

        @Override
        public boolean hasMoved(Command command) {
            return shards.isSharded() && !command.staysInShard() && shardWith(command.homeKey()) != shard;
        }

        @Override
        public void take(MovedCommand moved, @Nullable Descriptor descriptor) {
            if (descriptor != null) {
                shards.learn(descriptor);
                if (!hasMoved(moved.command())) {
                    awaitMap(moved, descriptor);
                    return;
                }
            }
            if (moved.callback() instanceof Write write) {
                write.moved = moved;
                order.returned(write);
            } else {
                Write write = new Write(moved.command(), moved.deadlineNanos(), moved.callback());
                write.moved = moved;
                drain.returned(write, moved.number());
            }
        }

        /**
         * The map applies a merge only when it knows the former ranges of both partners. The write still counts as
         * sent meanwhile, so the later writes of its key stay behind it. Any other shard would refuse it for ever.
         */
        private void awaitMap(MovedCommand moved, Descriptor descriptor) {
            Command command = moved.command();
            long leftNanos = command.deadlineNanos(moved.deadlineNanos()) - ticker.nanos();
            if (descriptor.isRetired()
                    && !command.staysInShard()
                    && leftNanos > TimeUnit.MILLISECONDS.toNanos(2 * MAP_MILLIS)) {
                calls.later(() -> take(moved, descriptor), MAP_MILLIS);
            } else {
                moved.callback().accept(moved.giveUp(WrongShard.failure(descriptor)));
            }
        }
    }

    private int shardWith(byte[] key) {
        return shards.map().shardWith(key).id();
    }

    private Lane lane(int shard) {
        Lane known = lanes.get(shard);
        return known != null ? known : lanes.computeIfAbsent(shard, this::newLane);
    }

    private Lane newLane(int shard) {
        Root latest = root();
        RaftTransport transport = host.nodeHost().transport(shard);
        CommandRouter router = latest.requests()
                .routerOfShard(new ShardRoute(shard, host, latest.writeBytesMax, leaders, this::floor));
        router.handOverTo(new Successor(shard));
        return new Lane(transport, router, new AppliedQuestions(host.peers(), transport, () -> others(shard)));
    }

    // ---- Leaders ----

    /** Returns the node that leads a shard, perhaps this one. Returns null, and starts to ask, if it is unknown. */
    public @Nullable String leader(int shard) {
        return leaders.likely(shard);
    }

    /** Returns whether this node has lately heard from the leader of a shard. Otherwise it starts to ask. */
    public boolean hasRecentLeader(int shard) {
        return leaders.isRecent(shard);
    }

    /** Asks for the leader of a shard again, because a call to it has failed. */
    public void doubt(int shard) {
        leaders.doubt(shard);
    }

    /** Returns the nodes that have a replica of a shard, as far as this node knows. */
    public List<String> nodes(int shard) {
        return shards.map().nodes(shard);
    }

    private List<String> others(int shard) {
        return nodes(shard).stream().filter(node -> !node.equals(host.node())).toList();
    }

    private boolean knowsLeader() {
        return shards.isSharded() && shards.map().shards().stream().anyMatch(shard -> leader(shard.id()) != null);
    }

    private void leaderChanged(int shard, @Nullable String before) {
        Lane lane = lanes.get(shard);
        if (lane == null) {
            return;
        }
        if (before != null) { // A frozen leader would answer late, and then only that the outcome is unknown.
            Runnable giveUp = () -> {
                if (!before.equals(leader(shard))) {
                    lane.router.giveUpForwardedTo(before);
                }
            };
            calls.later(giveUp, root().requests().answerMillis());
        }
        lane.router.leaderChanged();
    }

    // ---- Replicas ----

    /** Returns how many replicas, besides the first one, certainly have an answered write of a shard. */
    public int majorityOthers(int shard) {
        return Math.max(0, nodes(shard).size() - 1) / 2; // The target of a move may be among the nodes.
    }

    /**
     * Counts the replicas, besides the first one, that have applied a revision of a shard.
     *
     * @param callback receives the count once it is at least {@code wanted}, else at the deadline; must not block
     */
    public void countApplied(
            Tenant tenant, int shard, long revision, int wanted, long deadlineNanos, IntConsumer callback) {
        AppliedQuestions others = lane(shard).applied;
        ShardReplica local = host.replica(shard);
        Runnable withoutThisNode = () -> others.count(
                tenant,
                revision,
                wanted == Integer.MAX_VALUE ? wanted : wanted + 1,
                deadlineNanos,
                count -> callback.accept(Math.max(0, count - 1)));
        if (local == null || !local.isServing()) {
            withoutThisNode.run();
            return;
        }
        local.awaitRevision(revision, deadlineNanos, failure -> {
            if (failure == null) {
                others.count(tenant, revision, wanted, deadlineNanos, callback);
            } else {
                withoutThisNode.run();
            }
        });
    }
}
