package dev.varve.systemtests.steps;

import static java.nio.charset.StandardCharsets.UTF_8;

import dev.varve.cli.CommandRun;
import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ClusterSettings.Address;
import dev.varve.http.options.ServerOptions;
import dev.varve.replication.node.ServedStore;
import dev.varve.server.VarveServer;
import dev.varve.sharding.Shards;
import dev.varve.sharding.replicas.ReplicaReport;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.format.FileName;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.FileSystem;
import dev.varve.storage.io.StoreFile;
import dev.varve.storage.io.Ticker;
import dev.varve.storage.io.Witness;
import dev.varve.testkit.CrashMode;
import dev.varve.testkit.SimulatedCrash;
import dev.varve.testkit.SimulatedFileSystem;
import dev.varve.testkit.network.FreePort;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.Proxy;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** A server in this process, with its simulated disk. Thread-safe. */
final class Machine {

    static final String HOST = "127.0.0.1";

    private static final Duration SLOW_SYNC = Duration.ofSeconds(1);
    static final StoreOptions SIZES = StoreOptions.defaults()
            .withSegmentBytes(1 << 20)
            .withMemtableBytes(1 << 20)
            .withCacheBytes(1 << 20);

    /** @param status 0 if no answer has come */
    record Answer(int status, String body) {

        boolean isSuccess() {
            return status / 100 == 2;
        }
    }

    final String name;
    final Path data;
    final int httpPort = FreePort.find();
    final int respPort = FreePort.find();
    final int raftPort = FreePort.find();

    /** The last request that the server has failed, with its answer. */
    volatile String lastFailure = "";

    private final AtomicInteger powerCuts = new AtomicInteger();
    private volatile SimulatedFileSystem disk;
    private volatile boolean slow;

    /** The start of the server, which may wait for other nodes. Null while the machine is off. */
    private volatile @Nullable CompletableFuture<VarveServer> started;

    private volatile @Nullable Thread starter;
    private volatile CompletableFuture<?> closed = CompletableFuture.completedFuture(true);

    /** @param data the directory on that disk. It also exists as a real one, where the server puts its admin secret */
    Machine(String name, SimulatedFileSystem disk, Path data) throws IOException {
        this.name = name;
        this.data = Files.createDirectories(data);
        this.disk = disk;
    }

    // ---- Power ----

    /** Begins to start the server, once the previous one has closed: JRaft allows a member only once in a process. */
    void start(Map<String, Address> peers, String advertisedHttp, Witness witness) {
        var _ = closed.join();
        ServerOptions options = options(peers).advertisedHttp(advertisedHttp).build();
        Environment environment = environment().witnessedBy(witness);
        CompletableFuture<VarveServer> server = new CompletableFuture<>();
        started = server;
        starter = Thread.ofPlatform().name("start-" + name).daemon().start(() -> {
            try {
                Method start = VarveServer.class.getDeclaredMethod("start", ServerOptions.class, Environment.class);
                start.setAccessible(true);
                server.complete((VarveServer) start.invoke(null, options, environment));
            } catch (ReflectiveOperationException e) {
                server.completeExceptionally(e);
            }
        });
    }

    /** Starts a cluster of one node on real files. */
    VarveServer startAlone() {
        return VarveServer.start(
                options(Map.of(name, new Address(HOST, raftPort))).build());
    }

    private ServerOptions.Builder options(Map<String, Address> peers) {
        ClusterSettings cluster = new ClusterSettings(
                HOST,
                raftPort,
                peers,
                name.equals("a"),
                null,
                ClusterSettings.Credentials.NONE,
                64 << 20,
                32 << 20,
                false,
                false);
        return ServerOptions.builder(data)
                .nodeId(name)
                .http(HOST, httpPort)
                .resp(new Address(HOST, respPort))
                .cluster(cluster)
                .store(SIZES)
                .readsByLease(name.charAt(0) % 2 == 1) // Each trial has both kinds of reads.
                .eventLoops(1)
                .readThreads(2);
    }

    /** Cuts the power. The server closes in the background, and changes the disk no more. */
    synchronized void cutPower(RandomGenerator random) {
        CompletableFuture<VarveServer> server = started;
        Thread waiting = starter;
        if (server == null || waiting == null) {
            return;
        }
        started = null;
        powerCuts.incrementAndGet();
        disk = disk.afterPowerCut(random, List.of(CrashMode.values()).get(random.nextInt(CrashMode.values().length)));
        waiting.interrupt();
        closed = server.thenAcceptAsync(VarveServer::close, Thread.ofPlatform().daemon()::start)
                .handle((_, failure) -> failure == null);
    }

    void awaitClosed() {
        var _ = closed.join();
    }

    boolean isOn() {
        return started != null;
    }

    // ---- The disk ----

    /** Returns the disk of a machine that is off. */
    SimulatedFileSystem disk() {
        return disk;
    }

    void wipe() {
        disk = new SimulatedFileSystem();
    }

    /** Returns what a program on this machine sees, until the power is cut. */
    Environment environment() {
        return new Environment(seen(FileSystem.class, disk), Ticker.system(), InstantSource.system(), new Random());
    }

    /** Deletes the directory of a shard. The machine must be off. */
    void deleteReplica(int shard) {
        Path shards = data.resolve(FileName.SHARDS);
        try {
            deleteTree(shards.resolve(Integer.toString(shard)));
            disk.syncDirectory(shards);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void deleteTree(Path tree) throws IOException {
        if (disk.isDirectory(tree)) {
            for (String entry : disk.list(tree)) {
                deleteTree(tree.resolve(entry));
            }
            disk.syncDirectory(tree);
        }
        disk.delete(tree);
    }

    /** Sets whether each fsync takes a second. */
    void setSlow(boolean wanted) {
        slow = wanted;
    }

    /** Slows the fsyncs. After a power cut the calls fail in the usual way, so that the server can be closed. */
    private <T> T seen(Class<T> type, T target) {
        InvocationHandler handler = (_, method, arguments) -> {
            if (slow && method.getName().startsWith("sync")) {
                Thread.sleep(SLOW_SYNC);
            }
            try {
                Object result = method.invoke(target, arguments);
                return switch (result) {
                    case StoreFile file -> seen(StoreFile.class, file);
                    case AutoCloseable lock when method.getName().equals("lock") -> seen(AutoCloseable.class, lock);
                    case null, default -> result;
                };
            } catch (InvocationTargetException e) {
                if (!(e.getCause() instanceof SimulatedCrash)) {
                    throw e.getCause();
                } else if (!method.getName().equals("close")) {
                    throw new IOException("no power", e.getCause());
                }
                return null;
            }
        };
        return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, handler));
    }

    // ---- The server ----

    /** Returns the shards of the server, or null unless it has opened its store. */
    @Nullable
    Shards shards() {
        CompletableFuture<VarveServer> server = started;
        if (server == null || !server.isDone()) {
            return null;
        }
        try {
            Method served = VarveServer.class.getDeclaredMethod("served");
            served.setAccessible(true);
            return Shards.of((ServedStore) served.invoke(server.join()));
        } catch (ReflectiveOperationException e) {
            throw new LinkageError("cannot look into the server", e);
        }
    }

    /** Returns the reports of the root and of the other replicas. */
    List<ReplicaReport> reports() {
        Shards shards = shards();
        return shards != null
                ? Stream.concat(Stream.ofNullable(shards.host().report(0)), shards.host().reports().stream())
                        .toList()
                : List.of();
    }

    boolean isReady() {
        return call("GET /readyz").isSuccess();
    }

    Answer call(String line) {
        return call(line, "", "");
    }

    /** Sends a request with the admin secret of the node, which also works without a leader. */
    Answer administer(String line, String body) {
        try {
            return call(line, adminSecret(), body);
        } catch (IOException e) {
            return new Answer(0, "no admin secret: " + e);
        }
    }

    private String adminSecret() throws IOException {
        return Files.readAllLines(data.resolve(FileName.ADMIN_SECRET)).getLast();
    }

    /** Runs a command of {@code varve} on this machine, with the admin secret. */
    CommandRun command(String... arguments) throws IOException {
        return CommandRun.of(
                Map.of("VARVE_URL", "http://" + HOST + ":" + httpPort, "VARVE_SECRET", adminSecret()), arguments);
    }

    /** Sends a request on a connection of its own. An answer after a power cut does not count. */
    Answer call(String line, String secret, String body) {
        int cuts = powerCuts.get();
        Answer answer = isOn() ? exchange(line, secret, body) : new Answer(0, "off");
        if (answer.status() / 100 == 5 && !line.equals("GET /readyz")) {
            lastFailure = line + " " + body + " -> " + answer.body().strip();
        }
        return cuts == powerCuts.get() ? answer : new Answer(0, "off");
    }

    Answer exchange(String line, String secret, String body) {
        try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), httpPort)) {
            socket.setSoTimeout((int) Cluster.PATIENCE.toMillis());
            String authorization = secret.isEmpty() ? "" : "Authorization: Bearer " + secret + "\r\n";
            String head = line + " HTTP/1.0\r\n" + authorization + "Content-Length: " + body.length() + "\r\n\r\n";
            socket.getOutputStream().write((head + body).getBytes(UTF_8));
            String[] parts = new String(socket.getInputStream().readAllBytes(), UTF_8).split("\r\n\r\n", 2);
            return parts.length < 2
                    ? new Answer(0, "closed")
                    : new Answer(Integer.parseInt(parts[0].split(" ", 3)[1]), parts[1]);
        } catch (IOException e) {
            return new Answer(0, e.toString());
        }
    }
}
