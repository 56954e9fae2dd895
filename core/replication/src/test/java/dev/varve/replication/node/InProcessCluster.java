package dev.varve.replication.node;

import dev.varve.replication.members.ClusterOptions;
import dev.varve.replication.members.ClusterView;
import dev.varve.replication.members.NodeCredentials;
import dev.varve.replication.members.NodeProfile;
import dev.varve.replication.raft.InterceptedFiles;
import dev.varve.replication.repair.DamagedRead;
import dev.varve.replication.transport.Peers;
import dev.varve.sequencer.Command;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.operations.EncodedOperation;
import dev.varve.storage.Durability;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.FileSystem;
import dev.varve.storage.io.Ticker;
import dev.varve.storage.memory.Allocator;
import dev.varve.testkit.EmptyAccounts;
import dev.varve.testkit.Eventually;
import dev.varve.testkit.SimulatedFileSystem;
import dev.varve.testkit.cluster.Invariants;
import dev.varve.testkit.network.FreePort;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Three nodes of a cluster in this process, each on a simulated disk of its own. */
public final class InProcessCluster implements AutoCloseable {

    public static final List<String> NAMES = List.of("n1", "n2", "n3");
    public static final Path DATA = Path.of("/data");
    public static final long RETENTION_BYTES = 64 << 20;
    public static final StoreOptions SIZES = StoreOptions.defaults()
            .withSegmentBytes(1 << 20)
            .withMemtableBytes(1 << 20)
            .withCheckpoint(1 << 20, 150)
            .withCacheBytes(1 << 20);
    private static final long PATIENCE_NANOS = TimeUnit.SECONDS.toNanos(60);

    private static final int CALM_ELECTION_MILLIS = 3000;

    /** The cluster that a thread has started last. */
    private static final ThreadLocal<@Nullable InProcessCluster> LATEST = new ThreadLocal<>();

    private final Map<String, InetSocketAddress> addresses = new LinkedHashMap<>();
    /** Where the others are told that a node is. */
    private final Map<String, InetSocketAddress> told = new ConcurrentHashMap<>();

    /** Which nodes a node is told of when it is started, if not all that were there when it was started first. */
    private final Map<String, List<String>> given = new ConcurrentHashMap<>();

    private final Map<String, SimulatedFileSystem> disks = new TreeMap<>();
    private final Map<String, ClusterNode> nodes = new TreeMap<>();

    /** The allocator of each node's last start. */
    private final Map<String, Allocator> allocators = new ConcurrentHashMap<>();

    private final Invariants invariants = new Invariants();
    private final ExecutorService threads = Executors.newCachedThreadPool();

    /** Whether what may wait for a disk has to wait for ever, as behind many reads. */
    private volatile boolean busy;

    private final @Nullable AtomicBoolean damaged;
    private final long retentionBytes;
    private final int electionMillis;

    /** Runs on the thread that hands a task to the pool of a node. It may throw to reject the task. */
    volatile Runnable beforeTask = () -> {};

    /** Runs on the thread that calls a disk, before that disk is locked. */
    public volatile Runnable beforeDiskCall = () -> {};

    /** Gets the name of the node before a merge or garbage collection creates a file there. */
    volatile Consumer<String> beforeMergeFile = node -> {};

    /** Runs for each node that starts, before its replicas do. */
    private final Consumer<NodeHost> install;

    /** How long each sync takes on the disk of a node, if not no time at all. */
    private final Map<String, Long> syncNanos = new ConcurrentHashMap<>();

    /** How far the wall clock of a node is ahead of the machine's. */
    private final Map<String, Duration> forward = new ConcurrentHashMap<>();

    /** How long the machines have slept. */
    private final AtomicLong asleepNanos = new AtomicLong();

    /** The node that is started with {@code --force-new-cluster}, or null. */
    private @Nullable String forced;

    /** Whether nodes that are started from now on give up a store that is damaged. */
    private boolean rebuilds;

    /** The {@code --max-level} of nodes that are started from now on. One below 9 stands for a node of 0.6.0. */
    final Map<String, Integer> maxLevels = new ConcurrentHashMap<>();

    public InProcessCluster() throws Exception {
        this(environment -> {});
    }

    /** @param prepare is done with the disk of the node that founds the cluster, before anything is started */
    public InProcessCluster(Consumer<Environment> prepare) throws Exception {
        this(RETENTION_BYTES, null, prepare, disk -> {}, ClusterOptions.ELECTION_MILLIS_DEFAULT);
    }

    private InProcessCluster(
            long retentionBytes,
            @Nullable AtomicBoolean damaged,
            Consumer<Environment> prepare,
            Consumer<SimulatedFileSystem> disk,
            int electionMillis)
            throws Exception {
        this(retentionBytes, damaged, prepare, disk, electionMillis, ClusterLevel.HIGHEST, _ -> {});
    }

    private InProcessCluster(
            long retentionBytes,
            @Nullable AtomicBoolean damaged,
            Consumer<Environment> prepare,
            Consumer<SimulatedFileSystem> disk,
            int electionMillis,
            int maxLevel,
            Consumer<NodeHost> install)
            throws Exception {
        LATEST.set(this);
        this.install = install;
        NAMES.forEach(name -> maxLevels.put(name, maxLevel));
        this.retentionBytes = retentionBytes;
        this.electionMillis = electionMillis;
        this.damaged = damaged;
        for (String name : NAMES) {
            place(name);
        }
        disks.values().forEach(disk);
        prepare.accept(environment(NAMES.getFirst()));
        startAll();
    }

    /** Starts a cluster whose nodes allow only the base level. */
    static InProcessCluster atBaseLevel() throws Exception {
        return new InProcessCluster(
                RETENTION_BYTES,
                null,
                _ -> {},
                _ -> {},
                ClusterOptions.ELECTION_MILLIS_DEFAULT,
                ClusterLevel.BASE,
                _ -> {});
    }

    /** Grows a cluster from a store that has a key as its own value. Its nodes allow no rise, and are not ready. */
    static InProcessCluster atLevelZero(byte[] key) throws Exception {
        Consumer<Environment> prepare = environment -> {
            try (Store store = Store.open(DATA, SIZES, environment)) {
                store.put(key, key);
            }
        };
        return new InProcessCluster(
                RETENTION_BYTES, null, prepare, _ -> {}, ClusterOptions.ELECTION_MILLIS_DEFAULT, 0, _ -> {});
    }

    /** Starts a cluster whose disks have this size. */
    static InProcessCluster onDisksOf(long bytes) throws Exception {
        return new InProcessCluster(
                RETENTION_BYTES,
                null,
                environment -> {},
                disk -> disk.setCapacityBytes(bytes),
                ClusterOptions.ELECTION_MILLIS_DEFAULT);
    }

    /** Starts a cluster whose leader outlasts short stalls of the machine. Use it unless elections are the subject. */
    public static InProcessCluster calm() throws Exception {
        return calm(RETENTION_BYTES, null);
    }

    /**
     * Starts a calm cluster that keeps so much log for members that are away.
     *
     * @param damaged if given, one bit of what is sent of a checkpoint is wrong, once; set when that has happened
     */
    public static InProcessCluster calm(long retentionBytes, @Nullable AtomicBoolean damaged) throws Exception {
        return new InProcessCluster(retentionBytes, damaged, environment -> {}, disk -> {}, CALM_ELECTION_MILLIS);
    }

    /** Starts a cluster, and passes each node that starts to a feature. */
    public static InProcessCluster with(Consumer<NodeHost> install) throws Exception {
        return new InProcessCluster(
                RETENTION_BYTES,
                null,
                _ -> {},
                _ -> {},
                ClusterOptions.ELECTION_MILLIS_DEFAULT,
                ClusterLevel.HIGHEST,
                install);
    }

    /** Like {@link #with}, for a {@linkplain #calm calm} cluster that keeps so much log. */
    public static InProcessCluster calmWith(long retentionBytes, Consumer<NodeHost> install) throws Exception {
        return new InProcessCluster(
                retentionBytes, null, _ -> {}, _ -> {}, CALM_ELECTION_MILLIS, ClusterLevel.HIGHEST, install);
    }

    /** Starts all nodes, which wait for each other, and waits until they are members and know who leads. */
    public void startAll() throws Exception {
        Map<String, Future<ClusterNode>> starting = new TreeMap<>();
        for (String name : NAMES) {
            starting.put(name, threads.submit(() -> create(name)));
        }
        for (Map.Entry<String, Future<ClusterNode>> each : starting.entrySet()) {
            nodes.put(each.getKey(), each.getValue().get(60, TimeUnit.SECONDS));
        }
        if (maxLevels.values().stream().allMatch(level -> level >= ClusterLevel.BASE)) {
            NAMES.forEach(this::awaitReady);
        } else {
            NAMES.forEach(name -> until(
                    name + " knows all voters",
                    () -> node(name).view().members().stream()
                                    .filter(ClusterView.MemberView::voter)
                                    .count()
                            == NAMES.size()));
        }
    }

    public void start(String name) throws IOException {
        startUnready(name);
        awaitReady(name);
    }

    /** Starts a node and does not wait for it. */
    public void startUnready(String name) throws IOException {
        nodes.put(name, create(name));
    }

    /** A node is started with {@code --force-new-cluster} from now on. */
    public void force(String name) {
        forced = name;
    }

    /** Nodes that are started from now on give up a store that is damaged. */
    public void rebuildDamaged() {
        rebuilds = true;
    }

    /** Gives a node that is down another disk, an empty one. */
    public void wipe(String name) {
        disks.put(name, new SimulatedFileSystem());
    }

    /** Gives a node that is down another disk. */
    void replaceDisk(String name, SimulatedFileSystem disk) {
        disks.put(name, disk);
    }

    /** See {@link Invariants#ignoreEntries}. */
    void ignoreEntries() {
        invariants.ignoreEntries();
    }

    /** Starts a node that none of the others has been told of, and does not wait for it. */
    public void startStranger(String name) throws Exception {
        place(name);
        startUnready(name);
    }

    private void place(String name) throws IOException {
        InetSocketAddress address = freeAddress();
        addresses.put(name, address);
        told.put(name, address);
        disks.put(name, new SimulatedFileSystem());
    }

    /** The same for a node that is told of these nodes only. */
    public void startStranger(String name, String... through) throws Exception {
        given.put(name, List.of(through));
        startStranger(name);
    }

    /** Gives a node that is down another address, of which the others are not told. */
    void move(String name) throws IOException {
        addresses.put(name, freeAddress());
    }

    /** Starts a second node under the name of one that runs, with a disk and an address of its own. */
    ClusterNode startNamesake(String name) throws IOException {
        Map<String, InetSocketAddress> peers = peers(name);
        peers.put(name, freeAddress());
        String disk = name + " again";
        disks.put(disk, new SimulatedFileSystem());
        return create(name, peers, environment(disk));
    }

    private Map<String, InetSocketAddress> peers(String name) {
        Map<String, InetSocketAddress> peers = new TreeMap<>();
        for (String peer : given.computeIfAbsent(name, first -> List.copyOf(addresses.keySet()))) {
            // What the others are told of a node does not change when it moves.
            peers.put(peer, Objects.requireNonNull(told.get(peer)));
        }
        peers.put(name, Objects.requireNonNull(addresses.get(name)));
        return peers;
    }

    private Environment environment(String name) {
        FileSystem files =
                damaged == null ? disk(name) : DamagedRead.of(disk(name), DATA.resolve("held/transfer"), damaged);
        return new Environment(
                InterceptedFiles.wrap(files, method -> delay(name, method)),
                new SleepingTicker(),
                () -> Instant.now().plus(forward.getOrDefault(name, Duration.ZERO)),
                new Random());
    }

    /** A monotonic clock that stands still while the machines sleep, and one that does not. */
    private final class SleepingTicker implements Ticker {

        @Override
        public long nanos() {
            return Ticker.system().nanos();
        }

        @Override
        public long elapsedNanos() {
            return Ticker.system().elapsedNanos() + asleepNanos.get();
        }
    }

    private static InetSocketAddress freeAddress() throws IOException {
        return new InetSocketAddress(InetAddress.getLoopbackAddress(), FreePort.find());
    }

    private ClusterNode create(String name) throws IOException {
        return create(name, peers(name), environment(name));
    }

    private ClusterNode create(String name, Map<String, InetSocketAddress> peers, Environment environment)
            throws IOException {
        allocators.put(name, environment.allocator());
        return new ClusterNode(
                new ClusterOptions(
                        name,
                        Objects.requireNonNull(peers.get(name)),
                        peers,
                        name.equals("n1"),
                        null,
                        NodeCredentials.NONE,
                        electionMillis,
                        retentionBytes,
                        ClusterOptions.CATCH_UP_BYTES_PER_SECOND_DEFAULT,
                        rebuilds,
                        name.equals(forced),
                        new NodeProfile(
                                maxLevels.getOrDefault(name, ClusterLevel.HIGHEST),
                                List::of,
                                EncodedOperation.Decoder.NONE)),
                DATA,
                SIZES,
                environment.witnessedBy(invariants),
                task -> {
                    if (!busy) {
                        beforeTask.run();
                        threads.execute(task);
                    }
                },
                words -> {},
                install);
    }

    public ClusterNode node(String name) {
        return Objects.requireNonNull(nodes.get(name), name + " is down");
    }

    /** Returns the open connections that the other nodes have made to a node. */
    public Set<Object> connectionsTo(String name) {
        return Peers.connections(node(name).transport());
    }

    public SimulatedFileSystem disk(String name) {
        return Objects.requireNonNull(disks.get(name));
    }

    public void stop(String name) {
        ClusterNode node = nodes.remove(name);
        if (node != null) {
            node.close();
        }
    }

    public void stopAll() {
        NAMES.forEach(this::stop);
    }

    /** A disk has no more space than it uses now, or as much as it wants. */
    public void setFull(String name, boolean full) throws IOException {
        SimulatedFileSystem disk = disk(name);
        long used = full ? SimulatedFileSystem.UNBOUNDED - disk.usableBytes(DATA) : SimulatedFileSystem.UNBOUNDED;
        disk.setCapacityBytes(used);
    }

    /** Sets the wall clock of a node ahead of the machine's. */
    public void setForward(String name, Duration duration) {
        forward.put(name, duration);
    }

    /** Lets all machines sleep. */
    public void sleep(Duration duration) {
        asleepNanos.addAndGet(duration.toNanos());
        NAMES.forEach(name -> forward.merge(name, duration, Duration::plus));
    }

    /** From now on no thread is free for what may wait for a disk. */
    void occupyThreads() {
        busy = true;
    }

    /** From now on each sync takes so long on the disk of a node. */
    public void setSyncMillis(String name, long millis) {
        syncNanos.put(name, TimeUnit.MILLISECONDS.toNanos(millis));
    }

    private void delay(String name, String method) {
        beforeDiskCall.run();
        if (method.equals("create") && Thread.currentThread().getName().startsWith("varve-compactor-")) {
            beforeMergeFile.accept(name);
        }
        long nanos = method.equals("sync") ? syncNanos.getOrDefault(name, 0L) : 0;
        for (long end = System.nanoTime() + nanos, left = nanos; left > 0; left = end - System.nanoTime()) {
            LockSupport.parkNanos(left);
        }
    }

    private void awaitReady(String name) {
        String[] why = {""};
        try {
            until(name + " is ready", () -> (why[0] = node(name).unready()) == null);
        } catch (AssertionError e) {
            throw new AssertionError(e.getMessage() + ": " + why[0], e);
        }
    }

    /** Waits until some running node leads, other than this one, and all running nodes say so. */
    public String awaitLeader(@Nullable String except) {
        String[] found = new String[1];
        until("there is a leader", () -> {
            List<@Nullable String> said = new ArrayList<>();
            nodes.values().forEach(node -> said.add(node.view().leader()));
            String first = said.getFirst();
            found[0] = first;
            return first != null
                    && !first.equals(except)
                    && nodes.containsKey(first)
                    && said.stream().allMatch(first::equals);
        });
        return found[0];
    }

    /** Some node that runs and is none of these. */
    public String other(String... than) {
        return NAMES.stream()
                .filter(name -> nodes.containsKey(name) && !List.of(than).contains(name))
                .findFirst()
                .orElseThrow();
    }

    /** Returns what each running node says, a line each. */
    private String state() {
        return nodes.entrySet().stream()
                .map(each -> each.getKey() + ": revision "
                        + each.getValue().replica().store().revision() + ", unready: "
                        + each.getValue().unready() + ", " + each.getValue().view())
                .collect(Collectors.joining("\n"));
    }

    /**
     * Sends a put or delete to a node. Returns the revision, or throws the {@link StoreException} as the cause. If the
     * leader changes meanwhile, the outcome is unknown. Then the command is sent again, and may be written twice.
     */
    public static long write(ServedStore node, Command command) throws Exception {
        while (true) {
            try {
                return writeOnce(node, command);
            } catch (ExecutionException e) {
                boolean unknown = e.getCause() instanceof StoreException failure
                        && failure.kind() == StoreException.Kind.OUTCOME_UNKNOWN;
                if (!unknown) {
                    throw e;
                }
            }
        }
    }

    private static long writeOnce(ServedStore node, Command command) throws Exception {
        CompletableFuture<Long> ended = new CompletableFuture<>();
        long deadline = System.nanoTime() + PATIENCE_NANOS;
        node.replica().submit(command, Durability.MAJORITY, deadline, answered -> {
            switch (answered) {
                case Outcome.Committed(long revision, var _) -> {
                    ended.complete(revision);
                }
                case Outcome.ConditionFailed(int condition, var _) -> {
                    ended.completeExceptionally(new AssertionError("condition " + condition));
                }
                case Outcome.Failed(StoreException failure) -> {
                    ended.completeExceptionally(failure);
                }
            }
        });
        return ended.get(90, TimeUnit.SECONDS);
    }

    /** Waits until it is so. If it never is, the failure names the state of the nodes that this thread has started. */
    public static void until(String words, BooleanSupplier condition) {
        InProcessCluster cluster = LATEST.get();
        Eventually.USUAL.await(words, condition::getAsBoolean, () -> cluster == null ? "" : cluster.state());
    }

    /** The last node usually leads, and waits a second for a successor. The test goes on meanwhile. */
    @Override
    public void close() {
        allocators.keySet().retainAll(nodes.keySet());
        EmptyAccounts.stop(allocators, this::stopForGood);
    }

    private void stopForGood() {
        nodes.keySet().stream().limit(Math.max(0, nodes.size() - 1)).toList().forEach(this::stop);
        List<ClusterNode> last = List.copyOf(nodes.values());
        nodes.clear();
        threads.execute(() -> {
            try {
                last.forEach(ClusterNode::close);
            } finally {
                threads.shutdownNow();
            }
        });
        LATEST.remove();
        invariants.close();
    }
}
