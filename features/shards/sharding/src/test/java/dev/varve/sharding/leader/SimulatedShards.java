package dev.varve.sharding.leader;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.sequencer.Command;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.SequencerMemory;
import dev.varve.sequencer.shards.AttemptId;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.WrongShard;
import dev.varve.sharding.protocol.MergeHost;
import dev.varve.sharding.protocol.ShardCalls;
import dev.varve.sharding.protocol.ShardReply;
import dev.varve.sharding.protocol.ShardRequest;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.Ticker;
import dev.varve.storage.memory.Allocator;
import dev.varve.testkit.SimulatedFileSystem;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.PriorityQueue;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiConsumer;
import java.util.function.BiPredicate;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.ToLongFunction;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * A sharded cluster in one thread: real sequencers on {@linkplain SimulatedGroup simulated logs}, with a simulated
 * network and clock. A seed decides everything. A run that waits for a reply lets the other events happen meanwhile.
 */
final class SimulatedShards {

    /** The faults that a test can plant, in what surrounds the leaders. */
    enum Bug {
        PREPARE_IGNORES_A_LOST_LOCK,
        PREPARE_IS_SKIPPED_WITHOUT_CHANGES,
        RESUME_FORGETS_PREPARED_LOCKS,
        HOME_ABORTS_AFTER_AN_UNKNOWN_OUTCOME,
        DEPOSED_PARTICIPANT_CONFIRMS,
        DECISION_ROW_GOES_EARLY,
        READ_IGNORES_PREPARED_KEYS,
        READ_CONFIRMS_NO_LOCK,
        ROUND_TWO_IGNORES_PREPARES,
        ROUND_TWO_IGNORES_PUTS,
        ROUND_TWO_IGNORES_DELETES,
        ROUND_TWO_IGNORES_RANGE_DELETES,
        ROUND_TWO_IGNORES_AN_EXPIRY,
        ROUND_TWO_IGNORES_A_SPLIT,
        ROUND_TWO_HAS_NO_READ_INDEX,
        DECISION_HAS_NO_FLOOR,
        FINISH_HAS_NO_FLOOR,
        SETTLED_REVISION_PASSES_A_PREPARE
    }

    static final Function<WriteBatch, FrameEncoder> ENCODER = encoder();

    private static final long TIMEOUT_MILLIS = 3000;

    /** A test that waits for longer has hung. */
    private static final long WAIT_NANOS_MAX = TimeUnit.MINUTES.toNanos(2);

    private record Event(long nanos, long number, Runnable action) {}

    final RandomGenerator random;
    final @Nullable Bug bug;
    final Map<Integer, SimulatedGroup> groups = new TreeMap<>();
    final List<String> violations = new ArrayList<>();

    int level = ClusterLevel.HIGHEST;

    /** The commit revision of the last write of each key. */
    final Map<String, Long> commitRevisions = new HashMap<>();

    /** The root's catalogue. Nodes learn from it only now and then. */
    final Node catalogue = new Node();

    /** If set, the shards that are split off from now on lie on one node, and share this memory. */
    @Nullable
    SequencerMemory memory;

    final Map<SequencerMemory, LockBudgets> lockBudgets = new HashMap<>();

    /** The heap of the nodes. A sequencer derives its budgets from it when its shard is split off. */
    long heapBytes = Long.MAX_VALUE;

    Allocator allocator = Allocator.unlimited();

    /** Whether messages are lost, repeated and very late. */
    boolean faulty;

    /** Whether the nodes run delayed tasks, such as renewals and the checks of leases. */
    boolean hasTimers = true;

    /** The requests that never arrive. */
    BiPredicate<Integer, ShardRequest> dropped = (shard, request) -> false;

    /** The shards that a recovery has made from a replica of another one, by the id of that donor. */
    Map<Integer, List<Integer>> heirs = Map.of();

    /** The time that replies to a request take longer than usual. */
    ToLongFunction<ShardRequest> replyMillis = request -> 0;

    /** Whether the faults include those after which keys stay locked for seconds. Few commands meet each other then. */
    private final boolean stalls;

    long nanos;

    /** The id of the next new shard. */
    int nextShard = 1;

    @Nullable
    MergeHost mergeHost;

    /** Sees each entry once it is in the log of its group. */
    BiConsumer<SimulatedGroup, SimulatedGroup.LogEntry> onCommit = (_, _) -> {};

    /** The number of tasks that have been given to the threads for waiting. */
    int waitingTasks;

    private final PriorityQueue<Event> events =
            new PriorityQueue<>(Comparator.comparingLong(Event::nanos).thenComparingLong(Event::number));
    private final Map<List<Object>, ShardRequest.Lock> lockRequests = new HashMap<>();
    private long numbers;

    /** Starts a cluster without shards. */
    SimulatedShards(long seed, @Nullable Bug bug) {
        this.random = new SplittableRandom(seed);
        this.bug = bug;
        this.stalls = random.nextInt(3) == 0;
        SimulatedGroup root = new SimulatedGroup(this, Descriptor.ROOT, List.of());
        groups.put(root.id, root);
        root.elect();
        runUntil(() -> root.leader != null);
    }

    private static Function<WriteBatch, FrameEncoder> encoder() {
        Environment environment =
                new Environment(new SimulatedFileSystem(), Ticker.system(), InstantSource.system(), new Random(1));
        try (Store store =
                Store.open(Path.of("/data"), StoreOptions.defaults().withSegmentBytes(1 << 20), environment)) {
            return store.writer()::encode;
        }
    }

    static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    // ---- Time ----

    /** Returns a number above all earlier ones. */
    long stamp() {
        return ++numbers;
    }

    void after(double millis, Runnable action) {
        events.add(new Event(nanos + (long) (millis * 1_000_000), stamp(), action));
    }

    /** Returns the time that a message, a commit or a thread takes. */
    double delayMillis() {
        double dice = faulty ? random.nextDouble() : 1;
        return random.nextDouble(dice < 0.001 && stalls ? 2500 : dice < 0.1 ? 40 : 1);
    }

    void soon(Runnable action) {
        after(delayMillis(), action);
    }

    void runUntil(BooleanSupplier condition) {
        long begin = nanos;
        while (!condition.getAsBoolean()) {
            Event next = events.poll();
            if (next == null || next.nanos - begin > WAIT_NANOS_MAX) {
                violations.add("the cluster hangs");
                throw new AssertionError("the cluster hangs: " + violations);
            }
            nanos = Math.max(nanos, next.nanos);
            try {
                next.action.run();
            } catch (RuntimeException | AssertionError e) { // A run that waits here would take it as its own.
                violations.add("an event has failed: " + e + " at "
                        + List.of(e.getStackTrace()).subList(0, 5));
            }
        }
    }

    void runFor(long millis) {
        AtomicBoolean over = new AtomicBoolean();
        after((double) millis, () -> over.set(true));
        runUntil(over::get);
    }

    // ---- Shards ----

    SimulatedGroup group(int id) {
        return Objects.requireNonNull(groups.get(id));
    }

    /** Returns the group that has a key by the catalogue. */
    SimulatedGroup groupWith(byte[] key) {
        return group(Objects.requireNonNull(catalogue.shardWith(key)).id());
    }

    /** Enables shards, and splits at some keys. */
    SimulatedShards splitAt(String... keys) {
        awaitSplit(null);
        for (String key : keys) {
            awaitSplit(bytes(key));
        }
        return this;
    }

    void awaitSplit(byte @Nullable [] key) {
        AtomicBoolean done = new AtomicBoolean();
        split(key, () -> done.set(true));
        runUntil(done::get);
    }

    /** Takes the steps of a split job. Each is repeated until it succeeds. */
    void split(byte @Nullable [] key, Runnable then) {
        Descriptor before = key == null ? Descriptor.UNSHARDED : Objects.requireNonNull(catalogue.shardWith(key));
        int child = nextShard++;
        Descriptor parent = before.split(key, child, List.of());
        order(
                before.id(),
                (leader, callback) -> leader.split(before.version(), key, child, List.of(), callback),
                () -> {
                    catalogue.learn(parent);
                    trim(child, 1, () -> trim(parent.id(), parent.version(), then));
                });
    }

    void trim(int shard, long version, Runnable then) {
        order(shard, (leader, callback) -> leader.trim(version, callback), then);
    }

    private interface Order {
        void give(ShardLeader leader, Consumer<Outcome> callback);
    }

    private void order(int shard, Order order, Runnable then) {
        SimulatedReplica replica = group(shard).believedLeader();
        if (replica == null) {
            after(20, () -> order(shard, order, then));
            return;
        }
        order.give(
                replica.leader,
                outcome -> after(20, outcome instanceof Outcome.Committed ? then : () -> order(shard, order, then)));
    }

    /**
     * Sends a command to the leader of its home, as a router does. It is sent again if it was certainly not taken, or
     * if it has a name.
     */
    void submit(Node node, Command command, Consumer<Outcome> callback) {
        submit(node, command, nanos + TimeUnit.SECONDS.toNanos(10), null, callback);
    }

    private void submit(
            Node node, Command command, long deadlineNanos, @Nullable Outcome doubt, Consumer<Outcome> callback) {
        Consumer<Outcome> answered = outcome -> {
            if (!(outcome instanceof Outcome.Failed(StoreException failure))) {
                callback.accept(outcome);
                return;
            }
            Descriptor moved = WrongShard.of(failure);
            if (moved != null) {
                node.learn(moved);
            }
            boolean again = moved != null
                    || failure.kind() == StoreException.Kind.NO_LEADER
                    || (failure.outcomeUnknown() && command.request() != null);
            Outcome unknown = failure.outcomeUnknown() ? outcome : doubt;
            if (again && nanos < deadlineNanos) {
                after(20, () -> submit(node, command, deadlineNanos, unknown, callback));
            } else {
                callback.accept(unknown == null ? outcome : unknown);
            }
        };
        Descriptor home = node.shardWith(command.homeKey());
        SimulatedReplica replica =
                group(home == null ? Descriptor.ROOT : home.id()).believedLeader();
        if (replica == null) {
            answered.accept(new Outcome.Failed(SimulatedReplica.notLeading()));
        } else {
            soon(() -> replica.decide(command, deadlineNanos, outcome -> soon(() -> answered.accept(outcome))));
        }
    }

    // ---- The network ----

    /** Returns whether a fault strikes now. Faults at random times would rarely meet the short steps of a commit. */
    boolean strikes() {
        return faulty && random.nextInt(25) == 0;
    }

    private void send(int shard, ShardRequest request, Consumer<ShardReply> caller) {
        if ((request instanceof ShardRequest.Prepare || request instanceof ShardRequest.Confirm) && strikes()) {
            group(shard).upset();
            after(random.nextDouble(150), () -> deliver(shard, request, caller));
        } else {
            deliver(shard, request, caller);
        }
    }

    private void deliver(int shard, ShardRequest request, Consumer<ShardReply> caller) {
        SimulatedReplica replica = group(shard).believedLeader();
        if (group(shard).isGone && (request instanceof ShardRequest.Ask || request instanceof ShardRequest.Finish)) {
            soon(() -> caller.accept(new ShardReply.Done(ShardRequest.Finish.ABORTED)));
            return;
        } else if (replica == null) {
            caller.accept(new ShardReply.Unavailable("no leader"));
            return;
        }
        AtomicBoolean answered = new AtomicBoolean();
        Consumer<ShardReply> once = reply -> {
            if (!answered.getAndSet(true)) {
                caller.accept(reply);
            }
        };
        after(TIMEOUT_MILLIS, () -> once.accept(new ShardReply.Unavailable("no answer")));
        if (!isLost() && !dropped.test(shard, request)) {
            soon(() -> replica.leader.handle(request, reply -> {
                if (!isLost()) {
                    after(delayMillis() + replyMillis.applyAsLong(request), () -> once.accept(reply));
                }
            }));
        }
        if (faulty && (stalls || !(request instanceof ShardRequest.Lock)) && random.nextInt(30) == 0) {
            after(random.nextDouble(random.nextInt(10) == 0 ? 3000 : 5), () -> replica.leader.handle(request, _ -> {}));
        }
    }

    private boolean isLost() {
        return faulty && stalls && random.nextInt(1000) == 0;
    }

    /** Sends a request as the planted bug would. */
    private void sendSpoilt(int shard, ShardRequest request, Consumer<ShardReply> caller) {
        if (bug == Bug.PREPARE_IGNORES_A_LOST_LOCK && request instanceof ShardRequest.Lock lock) {
            lockRequests.put(List.of(shard, lock.attempt()), lock);
        }
        if (bug == Bug.PREPARE_IGNORES_A_LOST_LOCK && request instanceof ShardRequest.Prepare prepare) {
            send(shard, request, reply -> {
                if (reply instanceof ShardReply.Lost) {
                    lockAgainAndPrepare(shard, prepare, caller);
                } else {
                    caller.accept(reply);
                }
            });
        } else if (bug == Bug.PREPARE_IS_SKIPPED_WITHOUT_CHANGES
                && request instanceof ShardRequest.Prepare prepare
                && prepare.slice().frames().length == 0) {
            send(shard, new ShardRequest.Confirm(prepare.attempt(), prepare.lock()), reply -> {
                long revision = group(shard).revision(); // So that no floor is missing.
                caller.accept(reply instanceof ShardReply.Done ? new ShardReply.Done(revision) : reply);
            });
        } else if (bug == Bug.DECISION_ROW_GOES_EARLY && request instanceof ShardRequest.Finish) {
            send(shard, request, _ -> {});
            caller.accept(new ShardReply.Done(0));
        } else {
            send(shard, request, caller);
        }
    }

    private void lockAgainAndPrepare(int shard, ShardRequest.Prepare prepare, Consumer<ShardReply> caller) {
        AttemptId attempt = prepare.attempt();
        send(shard, Objects.requireNonNull(lockRequests.get(List.of(shard, attempt))), reply -> {
            if (reply instanceof ShardReply.Locked locked) {
                send(shard, new ShardRequest.Prepare(attempt, locked.lock(), prepare.slice()), caller);
            } else {
                caller.accept(reply);
            }
        });
    }

    /** One node's view of the shards, and its calls to them. */
    final class Node implements ShardCalls {
        private final Map<Integer, Descriptor> known = new TreeMap<>();

        boolean hasPower = true;

        @Override
        public @Nullable Descriptor shardWith(byte[] key) {
            if (this != catalogue && (!faulty || known.isEmpty() || random.nextInt(200) == 0)) {
                List.copyOf(catalogue.known.values()).forEach(this::learn);
            }
            Descriptor found = known.values().stream()
                    .filter(shard -> shard.has(key))
                    .reduce((older, newer) -> newer)
                    .orElse(null);
            boolean isUnknown = found == null || group(found.id()).isGone;
            return isUnknown && this != catalogue ? catalogue.shardWith(key) : found;
        }

        @Override
        public void learn(Descriptor descriptor) {
            known.merge(descriptor.id(), descriptor, Descriptor::newer);
            descriptor.children().forEach(child -> known.putIfAbsent(child.id(), descriptor.first(child)));
        }

        @Override
        public List<Integer> heirsOf(int shard, int home) {
            return heirs.getOrDefault(shard, List.of());
        }

        @Override
        public void call(int shard, ShardRequest request, Consumer<ShardReply> reply) {
            if (hasPower) {
                sendSpoilt(shard, request, reply);
            } else { // A run that waits for ever would stop the simulation.
                soon(() -> reply.accept(new ShardReply.Unavailable("no power")));
            }
        }

        @Override
        public void later(Runnable task, long millis) {
            if (hasTimers || millis == 0) {
                after((double) millis, task);
            }
        }

        @Override
        public long nanos() {
            return nanos;
        }

        @Override
        public Executor waitingThreads() {
            return task -> {
                waitingTasks++;
                soon(task);
            };
        }

        @Override
        public <T> T await(CompletableFuture<T> result) {
            runUntil(result::isDone);
            return result.join();
        }
    }
}
