package dev.varve.sharding.jobs;

import static dev.varve.sharding.jobs.Scene.bytes;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.replication.members.ClusterOptions;
import dev.varve.replication.members.NodeCredentials;
import dev.varve.replication.members.NodeProfile;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.node.ClusterNode;
import dev.varve.replication.node.ShardReplica;
import dev.varve.replication.rpc.Tasks;
import dev.varve.sequencer.Command;
import dev.varve.sequencer.Consistency;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.Write;
import dev.varve.sequencer.operations.EncodedOperation;
import dev.varve.sequencer.shards.Descriptor;
import dev.varve.sequencer.shards.WrongShard;
import dev.varve.sharding.Shards;
import dev.varve.sharding.admin.ShardAdmin;
import dev.varve.sharding.catalogue.Catalogue;
import dev.varve.sharding.catalogue.Job;
import dev.varve.sharding.replicas.ShardHost;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.FileSystem;
import dev.varve.storage.io.StoreFile;
import dev.varve.storage.io.Ticker;
import dev.varve.testkit.CrashMode;
import dev.varve.testkit.Eventually;
import dev.varve.testkit.IoCall;
import dev.varve.testkit.SimulatedCrash;
import dev.varve.testkit.SimulatedFileSystem;
import dev.varve.testkit.cluster.Invariants;
import dev.varve.testkit.network.FreePort;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BiConsumer;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The nodes a, b, c and so on in this process, each on a simulated disk. A client writes keys all the time. */
final class SimulatedCluster implements AutoCloseable {

    static final Path DATA = Path.of("/data");

    private static final long PATIENCE_NANOS = TimeUnit.SECONDS.toNanos(40);
    private static final long WRITE_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(40);
    private static final int ELECTION_MILLIS = 700;
    private static final StoreOptions SIZES = StoreOptions.defaults()
            .withSegmentBytes(1 << 20)
            .withMemtableBytes(1 << 20)
            .withCheckpoint(1 << 20, 1000)
            .withCacheBytes(1 << 20);

    final List<String> names;

    /** The jobs whose end a leader has reported. */
    final List<Job> ended = new CopyOnWriteArrayList<>();

    /** The highest levels of the nodes that start from now on, if limited. */
    final Map<String, Integer> maxLevels = new ConcurrentHashMap<>();

    volatile long retentionBytes = 64 << 20;
    volatile EncodedOperation.Decoder decoder = EncodedOperation.Decoder.NONE;

    /** Runs before each call of a disk, with the name of its node. */
    volatile BiConsumer<String, IoCall> beforeCall = (_, _) -> {};

    /** The starts and ends of outages that the nodes have reported, such as {@code a down [1]}. */
    final List<String> outages = new CopyOnWriteArrayList<>();

    /** Runs when the catalogue of a node changes. */
    volatile Consumer<Catalogue> onChange = _ -> {};

    private final Map<String, InetSocketAddress> addresses = new TreeMap<>();
    private final Map<String, SimulatedFileSystem> disks = new ConcurrentHashMap<>();
    private final Map<String, ClusterNode> nodes = new ConcurrentSkipListMap<>();
    private final Invariants invariants = new Invariants();
    private final ExecutorService threads = Executors.newCachedThreadPool();
    private final Set<String> acknowledged = ConcurrentHashMap.newKeySet();
    private volatile boolean closed;

    SimulatedCluster(int size) throws IOException {
        names = IntStream.range(0, size)
                .mapToObj(i -> Character.toString('a' + i))
                .toList();
        for (String name : names) {
            addresses.put(name, new InetSocketAddress(InetAddress.getLoopbackAddress(), FreePort.find()));
            wipe(name);
        }
    }

    /** Starts all nodes and the client. */
    SimulatedCluster begin() {
        start(names);
        until("all nodes are ready", () -> nodes.values().stream().allMatch(node -> node.unready() == null));
        threads.execute(() -> {
            for (int i = 0; !closed; i++) {
                var _ = tryPut((char) ('a' + i * 7 % 26) + "/" + i);
                LockSupport.parkNanos(WRITE_PAUSE_NANOS);
            }
        });
        return this;
    }

    // ---- Nodes ----

    void start(Collection<String> which) {
        sideBySide(which, name -> nodes.put(name, create(name)));
    }

    void stop(Collection<String> which) {
        sideBySide(which, name -> Objects.requireNonNull(nodes.remove(name)).close());
    }

    private void sideBySide(Collection<String> which, Consumer<String> task) {
        CompletableFuture.allOf(which.stream()
                        .map(name -> CompletableFuture.runAsync(() -> task.accept(name), threads))
                        .toArray(CompletableFuture<?>[]::new))
                .orTimeout(PATIENCE_NANOS, TimeUnit.NANOSECONDS)
                .join();
    }

    private JobListener listener(String name) {
        return new JobListener() {
            @Override
            public void ended(Job job) {
                ended.add(job);
            }

            @Override
            public void leaderless(List<Integer> shards, Duration time, String cause) {
                outages.add(name + " down " + shards);
            }

            @Override
            public void led(List<Integer> shards, Duration time) {
                outages.add(name + " up " + shards);
            }
        };
    }

    private ClusterNode create(String name) {
        NodeProfile profile = new NodeProfile(maxLevels.getOrDefault(name, ClusterLevel.HIGHEST), List::of, decoder);
        ClusterOptions options = new ClusterOptions(
                name,
                Objects.requireNonNull(addresses.get(name)),
                addresses,
                name.equals("a"),
                null,
                NodeCredentials.NONE,
                ELECTION_MILLIS,
                retentionBytes,
                ClusterOptions.CATCH_UP_BYTES_PER_SECOND_DEFAULT,
                false,
                false,
                profile);
        disk(name).watch(call -> beforeCall.accept(name, call));
        Environment environment = new Environment(
                        failingAfterCrash(FileSystem.class, disk(name)),
                        Ticker.system(),
                        InstantSource.system(),
                        new Random())
                .witnessedBy(invariants);
        try {
            return new ClusterNode(options, DATA, SIZES, environment, threads, _ -> {}, host -> {
                Shards shards = Shards.install(host, environment, threads, listener(name));
                shards.onChange(() -> onChange.accept(shards.map().catalogue()));
            });
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** A node in this process outlives its machine, and must be closed. So its calls fail, and its threads go on. */
    private static <T> T failingAfterCrash(Class<T> type, T target) {
        InvocationHandler handler = (_, method, arguments) -> {
            try {
                Object result = method.invoke(target, arguments);
                return switch (result) {
                    case StoreFile file -> failingAfterCrash(StoreFile.class, file);
                    case AutoCloseable lock -> failingAfterCrash(AutoCloseable.class, lock);
                    case null, default -> result;
                };
            } catch (InvocationTargetException e) {
                throw e.getCause() instanceof SimulatedCrash ? new IOException("no power", e.getCause()) : e.getCause();
            }
        };
        return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, handler));
    }

    SimulatedFileSystem disk(String name) {
        return Objects.requireNonNull(disks.get(name));
    }

    void wipe(String name) {
        replaceDisk(name, new SimulatedFileSystem());
    }

    void replaceDisk(String name, SimulatedFileSystem disk) {
        disks.put(name, disk);
    }

    /** Cuts the power of a machine. Any thread may do that, also within a call of a disk. */
    void cutPower(String name) {
        disk(name).faults().crash();
    }

    List<String> withoutPower() {
        return names.stream().filter(name -> disk(name).faults().crashed()).toList();
    }

    /** Closes the nodes without power, and gives them the disks that they would find. Returns their names. */
    List<String> restorePower(RandomGenerator random) {
        List<String> cut = withoutPower();
        stop(cut);
        for (String name : cut) {
            CrashMode mode = List.of(CrashMode.values()).get(random.nextInt(CrashMode.values().length));
            disks.put(name, disk(name).afterPowerCut(random, mode));
        }
        return cut;
    }

    ClusterNode node(String name) {
        return Objects.requireNonNull(nodes.get(name), name + " is down");
    }

    /** Returns a node with power that leads a group, or null. */
    @Nullable
    String leader(int shard) {
        for (Map.Entry<String, ClusterNode> node : nodes.entrySet()) {
            ShardReplica replica = ShardHost.of(node.getValue()).replica(shard);
            if (replica != null
                    && replica.leadingTerm() != 0
                    && !disk(node.getKey()).faults().crashed()) {
                return node.getKey();
            }
        }
        return null;
    }

    ShardReplica awaitLeader(int shard) {
        return await("shard " + shard + " has a leader", () -> {
            String name = leader(shard);
            return name == null ? null : ShardHost.of(node(name)).replica(shard);
        });
    }

    // ---- Jobs ----

    static long soon() {
        return System.nanoTime() + PATIENCE_NANOS / 2;
    }

    ShardAdmin admin(String name) {
        return Shards.of(node(name)).admin();
    }

    /** Returns the newest catalogue of any node. */
    Catalogue catalogue() {
        return nodes.values().stream()
                .max((one, other) -> Long.compare(
                        one.replica().store().revision(),
                        other.replica().store().revision()))
                .map(node -> Shards.of(node).map().catalogue())
                .orElse(Catalogue.EMPTY);
    }

    /** Starts a job through a node, and waits until it is done. */
    Job run(String name, Function<ShardAdmin, CompletableFuture<Job>> request) {
        Job job = admin(name)
                .await(request.apply(admin(name)).join().number(), soon())
                .join();
        assertThat(job.step()).as(this::state).isEqualTo(Job.Step.DONE);
        return job;
    }

    void enable() {
        run("a", admin -> admin.enable(3, Sender.SYSTEM, soon()));
    }

    /** Returns a node that has no replica of a shard. */
    String without(int shard) {
        return names.stream()
                .filter(name -> !catalogue().nodes(shard).contains(name))
                .findFirst()
                .orElseThrow();
    }

    // ---- Keys ----

    /** Sends a command to the leader of its home. Returns null unless it is committed. */
    Outcome.@Nullable Committed trySubmit(Command command) {
        for (ClusterNode node : nodes.values()) {
            Shards shards = Shards.of(node);
            ShardReplica replica = ShardHost.of(node)
                    .replica(shards.map().shardWith(command.homeKey()).id());
            if (replica != null && replica.leadingTerm() != 0) {
                CompletableFuture<@Nullable Outcome> ending = new CompletableFuture<>();
                replica.requests().decide(command, ending::complete);
                Outcome outcome =
                        ending.completeOnTimeout(null, 3, TimeUnit.SECONDS).join();
                if (outcome instanceof Outcome.Committed committed) {
                    return committed;
                }
                Descriptor newer = outcome instanceof Outcome.Failed failed ? WrongShard.of(failed.failure()) : null;
                if (newer != null) {
                    shards.learn(newer);
                }
            }
        }
        return null;
    }

    Outcome.Committed submit(Command command) {
        return await("a command is committed", () -> trySubmit(command));
    }

    private boolean tryPut(String key) {
        boolean committed = trySubmit(new Write().put(bytes(key), bytes(key)).command(Sender.SYSTEM)) != null;
        if (committed) {
            acknowledged.add(key);
        }
        return committed;
    }

    /** Lets {@link #verify} miss the keys so far, except those that {@link #putEverywhere} wrote with a suffix. */
    void forgetAcknowledged(String keptSuffix) {
        acknowledged.removeIf(key -> !key.endsWith("/" + keptSuffix));
    }

    /** Writes a key for each letter. */
    void putEverywhere(String suffix) {
        for (char letter = 'a'; letter <= 'z'; letter++) {
            String key = letter + "/" + suffix;
            until(key + " is written", () -> tryPut(key));
        }
    }

    /**
     * Waits until no job runs, and each node has just the replicas that the catalogue names. Then checks that each
     * acknowledged key is in all replicas of its shard, and in no other one.
     */
    void verify() {
        awaitCatalogue();
        until("the nodes agree with the catalogue", this::isSettled);
        List<String> keys = List.copyOf(acknowledged);
        for (Catalogue.Listed shard : catalogue().listed()) {
            for (String voter : shard.voters()) {
                verify(MessageIds.node(voter), shard.descriptor(), keys);
            }
        }
        verify("a", Scene.ROOT, keys);
    }

    private ShardReplica current(String name, int shard) {
        return await(name + " is current in shard " + shard, () -> {
            ShardReplica replica = ShardHost.of(node(name)).replica(shard);
            if (replica == null) {
                return null;
            }
            return Tasks.future(done -> replica.awaitCurrent(Consistency.LINEARIZABLE, System.nanoTime(), done))
                    .<@Nullable ShardReplica>handle((_, failure) -> failure == null ? replica : null)
                    .join();
        });
    }

    private void verify(String name, Descriptor shard, List<String> keys) {
        ShardReplica current = current(name, shard.id());
        assertThat(keys.stream().filter(key -> (current.store().get(bytes(key)) != null) != shard.has(bytes(key))))
                .as("lost or foreign keys in shard %d on %s", shard.id(), name)
                .isEmpty();
    }

    /** Waits until a node has applied all that the root has committed. */
    void awaitCatalogue() {
        var _ = current("a", Descriptor.ROOT);
    }

    /** Returns whether a job has ended, and the replicas that it has left behind are deleted. */
    boolean isSettledAfter(long job) {
        return catalogue().job(job) != null && isSettled();
    }

    private boolean isSettled() {
        Catalogue catalogue = catalogue();
        return catalogue.isEnabled()
                && catalogue.runningJobs().isEmpty()
                && catalogue.listed().stream()
                        .allMatch(shard -> names.stream()
                                .map(name -> ShardHost.of(node(name)).replica(shard.id()))
                                .filter(Objects::nonNull)
                                .map(replica -> replica.store().nodeId())
                                .toList()
                                .equals(shard.voters()));
    }

    // ---- Waiting ----

    void until(String words, BooleanSupplier condition) {
        new Eventually(Duration.ofNanos(PATIENCE_NANOS), Duration.ofMillis(10))
                .await(words, condition::getAsBoolean, this::state);
    }

    private <T> T await(String words, Supplier<@Nullable T> result) {
        List<T> found = new ArrayList<>();
        until(words, () -> found.addAll(Stream.ofNullable(result.get()).toList()));
        return found.getFirst();
    }

    private String state() {
        StringBuilder state = new StringBuilder();
        nodes.forEach((name, node) -> state.append(
                name + ": " + node.unready() + " " + ShardHost.of(node).reports() + "\n"));
        try {
            return state
                    + String.valueOf(
                            admin(nodes.keySet().iterator().next()).list().join());
        } catch (RuntimeException e) {
            return state + e.toString();
        }
    }

    static StoreException refusal(CompletableFuture<?> request) {
        Throwable failure = request.handle((_, cause) -> cause).join();
        assertThat(failure).as("the failure of the request").isNotNull();
        return Tasks.reason(Objects.requireNonNull(failure));
    }

    /** Leaders wait for successors that never come. The test goes on meanwhile. */
    @Override
    public void close() {
        closed = true;
        beforeCall = (_, _) -> {};
        onChange = _ -> {};
        threads.execute(() -> {
            try {
                stop(List.copyOf(nodes.keySet()));
            } finally {
                threads.shutdown();
            }
        });
        invariants.close();
    }
}
