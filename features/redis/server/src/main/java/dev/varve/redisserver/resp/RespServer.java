package dev.varve.redisserver.resp;

import dev.varve.http.net.EventLoops;
import dev.varve.http.net.PortContext;
import dev.varve.http.net.PortSecurity;
import dev.varve.http.options.RespOptions;
import dev.varve.http.options.ServerOptions;
import dev.varve.http.traffic.SlowLog;
import dev.varve.protocol.ClusterStatus;
import dev.varve.protocol.ErrorCode;
import dev.varve.redis.RedisNode;
import dev.varve.redis.script.Scripts;
import dev.varve.sequencer.operations.Times;
import dev.varve.service.SizeLimits;
import dev.varve.service.admin.ClusterAdmin;
import dev.varve.service.admin.Questions.Topic;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.time.InstantSource;
import java.time.temporal.ChronoUnit;
import java.util.HexFormat;
import java.util.Objects;
import java.util.Optional;
import java.util.SplittableRandom;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/** The state that all connections of Redis clients share. Thread-safe. */
final class RespServer extends PortContext {

    /** The memory of a command besides its keys and values, for a transaction of many small writes. */
    private static final long ARGUMENTS_BYTES = 1 << 20;

    /** Separates the ids of connections to different nodes. */
    private static final long IDS_OF_NODE = 1_000_000_000L;

    private static final byte[] SWITCH_MASTER = "+switch-master".getBytes(StandardCharsets.US_ASCII);

    /** What {@code INFO} counts besides the {@link NodeCounts}. */
    record Counts(long connections, long expiredKeys, long evictedKeys) {}

    private final EventLoops loops;
    private final RespOptions options;
    private final Scripts scripts;
    private final Configuration configuration;
    private final boolean isInCluster;
    private final long firstId;
    private final String version;
    private final long startSeconds;
    private final InstantSource wallClock;
    private final AtomicLong connections = new AtomicLong();
    private final AtomicLong peakBytes = new AtomicLong();
    private final CommandCounts commandCounts;
    private final NodeCounts nodeCounts;
    private final int connectionsMax;
    private final String runId;
    private final BlockingKeys blockingKeys = new BlockingKeys();
    private final BlockingKeys keysOfBlockedGroups = new BlockingKeys();
    private final Monitors monitors = new Monitors();
    private final RandomGenerator random;

    private volatile int port;
    private volatile long savedSeconds;
    private volatile long savedWrites;
    private volatile Counts atReset = new Counts(0, 0, 0);

    /** Null until the store is open. */
    private volatile @Nullable Sentinel sentinel;

    /** Null until the store is open. */
    private volatile @Nullable RedisServices redis;

    /** @param version the version of this program */
    RespServer(
            EventLoops loops,
            PortSecurity security,
            SizeLimits limits,
            ServerOptions all,
            Scripts scripts,
            String version,
            InstantSource wallClock,
            RandomGenerator random) {
        super(limits, security);
        this.loops = loops;
        this.options = all.respOptions();
        this.connectionsMax = loops.network().connectionLimit().max();
        this.configuration = new Configuration(
                options,
                connectionsMax,
                scripts,
                slowLog(),
                () -> redis().keyEvents(),
                () -> redis().waits().tracking());
        this.nodeCounts = new NodeCounts(loops.metrics(), loops.network().now());
        this.runId = runId(wallClock.instant(), loops.network().now());
        this.commandCounts = new CommandCounts(loops.metrics());
        this.isInCluster = all.cluster() != null;
        this.firstId = all.cluster() == null ? 0 : IDS_OF_NODE * random.nextLong(1, 1_000_000);
        this.scripts = scripts;
        this.version = version;
        this.wallClock = wallClock;
        this.startSeconds = wallClock.instant().getEpochSecond();
        this.random = random;
    }

    /** The id is no secret, and a secure source of random numbers would delay the start. */
    private static String runId(Instant start, long nanos) {
        byte[] id = new byte[20];
        new SplittableRandom((ChronoUnit.MICROS.between(Instant.EPOCH, start) << 12) ^ nanos).nextBytes(id);
        return HexFormat.of().formatHex(id);
    }

    /** 40 hexadecimal digits that differ for each start of a node. */
    String runId() {
        return runId;
    }

    boolean isInCluster() {
        return isInCluster;
    }

    int connectionsMax() {
        return connectionsMax;
    }

    RespOptions options() {
        return options;
    }

    /** What {@code HELLO} and {@code INFO} call this server. */
    String mode() {
        return options.cluster() ? "cluster" : "standalone";
    }

    RedisNode node() {
        return scripts.node();
    }

    void setPort(int number) {
        port = number;
    }

    int port() {
        return port;
    }

    /** The time on this node, by both clocks. */
    Times now() {
        if (awaited() != null) {
            long micros = wallMicros();
            return new Times(micros, micros);
        }
        return keys().times();
    }

    long wallMicros() {
        return ChronoUnit.MICROS.between(Instant.EPOCH, wallClock.instant());
    }

    /**
     * Tells the audit log of a command that was refused because of its sender.
     *
     * @param user the name of the user; null if the client has not logged in
     */
    void refused(@Nullable String user, String address, Request request, ErrorCode code) {
        byte[] key = request.key();
        String target = key == null ? "" : new String(key, StandardCharsets.UTF_8);
        services().audit().refused(user, address, request.command(), target, code.code());
    }

    /**
     * Returns the error for a command or a transaction that can never be carried out; null if it is not too large.
     *
     * @param memoryBytes the memory that it needs
     */
    @Nullable
    String tooLarge(String what, boolean mayExceedValue, long sizeBytes, long memoryBytes) {
        long max = commandBytesMax(mayExceedValue);
        if (sizeBytes > max) {
            return "ERR " + what + " has " + sizeBytes + " bytes, but at most " + max
                    + " are allowed. The server's options --max-batch-bytes and --max-value-bytes set the limit. The"
                    + " default of the latter grows with --memory"
                    + (limits().stringBytesMax() > max
                            ? ". Only a SET outside a transaction may be larger, if its key has at most 4 KiB"
                            : "");
        }
        return memoryBytes > shareBytes() ? "ERR " + exceedsShare(what, memoryBytes) : null;
    }

    /**
     * Like {@link #tooLarge(String, boolean, long, long)}, for one command. Its bytes and its objects must each fit
     * into the share. Together they may take all that a lone request can get, as in released versions.
     */
    @Nullable
    String tooLarge(CommandDecoder command) {
        CommandSize size = command.size();
        long memoryBytes = size.memoryBytes();
        long largerPart = Math.max(size.bytes(), memoryBytes - size.bytes());
        boolean fits = largerPart <= shareBytes()
                && memoryBytes <= loops.network().memory().partBytes();
        return tooLarge("the command", command.mayExceedValue(), size.bytes(), fits ? largerPart : memoryBytes);
    }

    /** The maximum size of a command. See {@link CommandDecoder#mayExceedValue}; a transaction may too. */
    long commandBytesMax(boolean mayExceedValue) {
        long bytes = Math.max(limits().writeBytesMax(), limits().valueBytesMax()) + ARGUMENTS_BYTES;
        return mayExceedValue ? Math.max(bytes, 2L * limits().valueBytesMax()) : bytes;
    }

    /** The memory that one command, one reply or one transaction may take. */
    long shareBytes() {
        return loops.network().memory().shareBytes();
    }

    /** Says that something needs more than {@link #shareBytes}. */
    String exceedsShare(String what, long memoryBytes) {
        return what + " needs " + memoryBytes + " bytes of memory, the limit is " + shareBytes()
                + ". Start the server with a larger --memory";
    }

    /** The error for something that would fit, but not beside the requests of other clients. */
    static String noMemory(String what) {
        return "LOADING the server has too little free memory for " + what + " (--memory). Send it again later";
    }

    Scripts scripts() {
        return scripts;
    }

    RandomGenerator random() {
        return random;
    }

    long nextConnectionId() {
        return firstId + connections.incrementAndGet();
    }

    /** Returns the counts since the start, or since they were reset. */
    Counts counts() {
        Counts now = totals();
        Counts before = atReset;
        return new Counts(
                now.connections - before.connections,
                Math.max(0, now.expiredKeys - before.expiredKeys),
                now.evictedKeys - before.evictedKeys);
    }

    void resetCounts() {
        atReset = totals();
        commandCounts.reset();
        nodeCounts.reset(loops.network().now());
        peakBytes.set(0);
    }

    NodeCounts nodeCounts() {
        return nodeCounts;
    }

    CommandCounts commandCounts() {
        return commandCounts;
    }

    SlowLog slowLog() {
        return loops.network().traffic().slow();
    }

    /** See {@link Clients#find}. */
    CompletionStage<Optional<RespConnection>> connection(long id, String login) {
        return Clients.find(loops, id, login);
    }

    Monitors monitors() {
        return monitors;
    }

    BlockingKeys blockingKeys() {
        return blockingKeys;
    }

    /** The keys that {@code XREADGROUP} waits for. Only their waits end if the key is deleted. */
    BlockingKeys keysOfBlockedGroups() {
        return keysOfBlockedGroups;
    }

    /** Notes how much memory is in use, and returns the most that was noted. */
    long peakBytes(long usedBytes) {
        return peakBytes.accumulateAndGet(usedBytes, Math::max);
    }

    private Counts totals() {
        return new Counts(
                connections.get(),
                keys().expiredKeys(),
                services().evictedKeys().get());
    }

    String version() {
        return version;
    }

    long uptimeSeconds() {
        return wallClock.instant().getEpochSecond() - startSeconds;
    }

    /** So many other members have each write that was answered, because they make a majority with one more. */
    int majorityOthers() {
        return (int) admin().status().members().stream()
                        .filter(ClusterStatus.Member::voter)
                        .count()
                / 2;
    }

    /** Notes a command that saves. Programs then wait for a change of {@code LASTSAVE}, even within a second. */
    void saved() {
        long now = wallClock.instant().getEpochSecond();
        savedSeconds = savedSeconds() < now ? now : now + 1;
        ClusterAdmin.LogStatus log = admin().logStatus();
        savedWrites = log == null ? 0 : log.writes();
    }

    /** The writes since the last command that saves. A store that is opened again counts from 0. */
    long writesSinceSave(ClusterAdmin.LogStatus log) {
        return Math.max(0, log.writes() - savedWrites);
    }

    /** The time of the last write in a checkpoint of this node, or of a later save, in seconds since 1970. */
    long savedSeconds() {
        return Math.max(savedSeconds, TimeUnit.MICROSECONDS.toSeconds(admin().checkpointMicros()));
    }

    Configuration configuration() {
        return configuration;
    }

    /** The store must be open. */
    RedisServices redis() {
        return Objects.requireNonNull(redis, "there is no store yet");
    }

    /** The store must be open. */
    Sentinel sentinel() {
        return Objects.requireNonNull(sentinel, "there is no store yet");
    }

    /** Returns whether this node is the master of {@code --resp-cluster}. Its clients expect to read their writes. */
    boolean isClusterMaster() {
        Sentinel known = sentinel;
        return options.cluster() && known != null && known.isMaster();
    }

    /** Starts to follow the leader, and to answer the other nodes' questions about this port and its clients. */
    void join(ClusterAdmin admin, RedisServices started, String address) {
        redis = started;
        Sentinel following = new Sentinel(
                options.sentinelName(),
                address,
                admin,
                message ->
                        started.waits().channels().announce(SWITCH_MASTER, message.getBytes(StandardCharsets.UTF_8)));
        sentinel = following;
        loops.repeat(following::look, Sentinel.LOOK_MILLIS);
        loops.repeat(() -> nodeCounts.sample(loops.network().now()), NodeCounts.SAMPLE_MILLIS);
        admin.questions().answer(Topic.CONNECTIONS, question -> Clients.answer(loops, question));
    }
}
