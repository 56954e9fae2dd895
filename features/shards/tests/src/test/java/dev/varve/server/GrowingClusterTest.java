package dev.varve.server;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ServerOptions;
import dev.varve.protocol.ShardStatus;
import dev.varve.server.RawClient.Answer;
import dev.varve.storage.StoreOptions;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.IntSummaryStatistics;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;

/**
 * A cluster grows from three nodes to six, loses one, gets another, and has one drained, while clients write. No
 * command names a shard.
 * The nodes have zones, and the shards are tiny. Seven servers in one process need two idle processors.
 */
@Tag("proof")
@Timeout(1800)
@Isolated
class GrowingClusterTest {

    private static final long DISK_BYTES = 1 << 30;

    private static final long FIRST_BYTES = 3 << 20;
    private static final long ALL_BYTES = 4 << 20;

    private static final int VALUE_BYTES = 16 << 10;
    private static final int RANDOM_PUTS = 600;
    private static final Pattern LOGGED = Pattern.compile("(?m)^varve_log_synced_bytes_total (\\S+)");
    private static final int WRITERS = 2;
    private static final long WRITE_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(10);
    private static final long IDLE_PAUSE_NANOS = TimeUnit.MILLISECONDS.toNanos(100);
    private static final long PATIENCE_NANOS = TimeUnit.MINUTES.toNanos(3);
    private static final Map<String, String> ZONES =
            Map.of("a", "x", "b", "y", "c", "z", "d", "x", "e", "y", "f", "z", "g", "y");

    private final Map<String, SmallDisk> disks = new ConcurrentSkipListMap<>();

    /** The nodes that clients use. */
    private final List<String> served = new CopyOnWriteArrayList<>(List.of("a", "b", "c"));

    /** The size of each acknowledged value, by the number of its key. */
    private final Map<Integer, Integer> ledger = new ConcurrentHashMap<>();

    private final Set<String> rules = ConcurrentHashMap.newKeySet();
    private final AtomicInteger keys = new AtomicInteger();
    private final AtomicInteger turns = new AtomicInteger();
    private final AtomicLong writtenBytes = new AtomicLong();
    private final long begunNanos = System.nanoTime();
    private volatile long wantedBytes;
    private volatile boolean stopped;
    private List<CompletableFuture<Void>> writers = List.of();
    private ShardStatus last = new ShardStatus(0, List.of(), List.of(), List.of(), List.of());
    private ShardedCluster cluster;

    @BeforeEach
    void prepare(@TempDir Path directory) throws IOException {
        cluster = new ShardedCluster(directory, 3, GrowingClusterTest::options);
        cluster.setEnvironments(node -> disks.computeIfAbsent(
                        node, _ -> new SmallDisk(directory.resolve(node), DISK_BYTES))
                .environment());
    }

    @Test
    void aClusterUsesNewNodesReplacesALostOneAndEmptiesADrainedOne() throws IOException {
        try (ShardedCluster _ = cluster) {
            cluster.startAll();
            order("POST /v1/shards/enable?confirm=true", "enabled already");
            order("POST /v1/shards/balancer?rest=2&max_shard_bytes=1048576");
            writers = Stream.generate(() -> CompletableFuture.runAsync(this::write, Thread::startVirtualThread))
                    .limit(WRITERS)
                    .toList();
            try {
                live();
            } finally {
                stopped = true;
            }
            writers.forEach(CompletableFuture::join);
            checkLedger();
            assertThat(disks.values()).allMatch(disk -> disk.highestFullness() < 1);
        }
    }

    @Test
    void theBusiestOfSixNodesLogsLittleMoreThanHalfOfWhatOneOfThreeDoes() throws IOException {
        String[] boundaries = LongStream.range(1, 12)
                .mapToObj(part -> "%08x".formatted((part << 32) / 12))
                .toArray(String[]::new);
        try (ShardedCluster _ = cluster.startSharded(boundaries)) {
            double ofThree = logRandomPuts();
            for (String node : List.of("d", "e", "f")) {
                join(node);
            }
            order("POST /v1/shards/balancer?rest=2&paused=false");
            awaitRest("twelve shards are balanced", status -> status.nodes().size() == 6 && isSpread(status));
            double ofSix = logRandomPuts();

            System.out.printf(
                    Locale.ROOT, "the busiest of three nodes logs %.0f bytes, and of six %.0f%n", ofThree, ofSix);
            assertThat(last.shards()).hasSize(12);
            assertThat(ofThree).isGreaterThan(RANDOM_PUTS * VALUE_BYTES * 0.9);
            assertThat(ofSix / ofThree).isLessThanOrEqualTo(0.65);
        }
    }

    /** Returns how many bytes the busiest node logs meanwhile. */
    private double logRandomPuts() throws IOException {
        Map<String, Double> before = loggedBytes();
        SplittableRandom random = new SplittableRandom(served.size());
        String value = new String(value(0, VALUE_BYTES), ISO_8859_1);
        for (int i = 0; i < RANDOM_PUTS; i++) {
            Answer answer = request("PUT /put?key=" + key(random.nextInt()), value);
            assertThat(answer.status()).as(answer::text).isIn(200, 204);
        }
        Map<String, Double> after = loggedBytes();
        before.forEach((node, bytes) -> after.merge(node, -bytes, Double::sum));
        return Collections.max(after.values());
    }

    private Map<String, Double> loggedBytes() throws IOException {
        Map<String, Double> bytes = new HashMap<>();
        for (String node : served) {
            Matcher metric =
                    LOGGED.matcher(cluster.call(node, "GET /metrics", null, "").text());
            assertThat(metric.find()).isTrue();
            bytes.put(node, Double.valueOf(metric.group(1)));
        }
        return bytes;
    }

    private static ServerOptions.Builder options(ServerOptions.Builder builder) {
        int segmentBytes = 1 << 20;
        return builder.zone(Objects.requireNonNull(ZONES.get(builder.build().nodeId())))
                .eventLoops(1)
                .store(StoreOptions.defaults()
                        .withSegmentBytes(segmentBytes)
                        .withMemtableBytes(1 << 20)
                        .withCheckpoint(segmentBytes, 10_000)
                        .withCacheBytes(1 << 20));
    }

    private void live() throws IOException {
        fill(FIRST_BYTES);
        awaitRest("three nodes have split their data", status -> status.shards().size() >= 3);

        for (String node : List.of("d", "e", "f")) {
            join(node);
        }
        awaitRest("six nodes share the replicas", status -> status.nodes().size() == 6 && isSpread(status));
        fill(ALL_BYTES);
        awaitRest("six nodes hold all data", status -> voters(status).size() == 5);

        // A move to a node that dies would be cancelled only after a minute.
        order("POST /v1/shards/balancer?paused=true&replace_after=5");
        awaitRest(
                "the balancer is paused",
                status -> Objects.requireNonNull(status.balancer()).paused());
        String lost = voters(last).contains("b") ? "b" : "e";
        served.remove(lost);
        cluster.kill(lost);
        until(
                lost + " is silent",
                () -> list().nodes().stream().anyMatch(node -> node.name().equals(lost) && node.silentSeconds() > 0));
        order("POST /v1/shards/balancer?paused=false");
        awaitRest(
                lost + " is replaced",
                status -> isEmpty(status, lost) && voters(status).size() == 5);
        order("POST /v1/shards/balancer?replace_after=600");
        order("DELETE /v1/cluster/members?id=" + lost);

        join("g");
        String drained = cluster.leader(0);
        order("PUT /v1/shards/drained?id=" + drained);
        awaitRest(
                drained + " is drained",
                status -> isEmpty(status, drained) && voters(status).size() == 5);
        assertThat(cluster.host(drained).reports()).isEmpty();
        served.remove(drained);
        order("DELETE /v1/cluster/members?id=" + drained);
        cluster.stop(drained);
        until(
                "the drain is forgotten",
                () -> cluster.shards(served.getFirst())
                        .map()
                        .catalogue()
                        .drained()
                        .isEmpty());
        awaitRest("five nodes remain", status -> status.nodes().size() == 5);

        assertThat(rules).contains("size", "spread", "replace");
        assertThat(last.shards()).allMatch(shard -> zones(shard) == 3);
    }

    private void join(String node) throws IOException {
        order("POST /v1/cluster/members?id=" + node);
        cluster.join(node);
        served.add(node);
    }

    // ---- The state of the cluster ----

    /** Waits until a condition holds, no job runs, and each shard is small enough and has three serving replicas. */
    private void awaitRest(String what, Predicate<ShardStatus> condition) {
        until(what, () -> {
            last = list();
            last.jobs().forEach(job -> rules.add(String.valueOf(job.rule())));
            ShardStatus.Balancer balancer = last.balancer();
            return balancer != null
                    && last.shards().size() * balancer.splitBytes() >= wantedBytes
                    && last.jobs().stream().noneMatch(job -> job.isRunning())
                    && last.shards().stream().allMatch(GrowingClusterTest::hasThreeReplicas)
                    && condition.test(last);
        });
        System.out.printf(
                Locale.ROOT,
                "%d s: %s; %d MiB in %d shards; %s%n",
                TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - begunNanos),
                what,
                writtenBytes.get() >> 20,
                last.shards().size(),
                served.stream().map(this::describe).collect(Collectors.joining(", ")));
    }

    private ShardStatus list() {
        return ShardStatus.parse(request("GET /v1/shards", "").text());
    }

    private String describe(String name) {
        SmallDisk disk = Objects.requireNonNull(disks.get(name));
        ShardStatus.Node node = last.node(name);
        return String.format(
                Locale.ROOT,
                "%s has %d, and is %.0f %% full (%.0f %% at most)",
                name,
                node == null ? 0 : node.replicas(),
                100 * disk.fullness(),
                100 * disk.highestFullness());
    }

    private static boolean hasThreeReplicas(ShardStatus.Shard shard) {
        return shard.replicas().size() == 3 && shard.replicas().stream().allMatch(ShardStatus.Replica::serves);
    }

    private static boolean isSpread(ShardStatus status) {
        IntSummaryStatistics counts =
                status.nodes().stream().mapToInt(ShardStatus.Node::replicas).summaryStatistics();
        return counts.getMax() - counts.getMin() < 2;
    }

    private static boolean isEmpty(ShardStatus status, String name) {
        ShardStatus.Node node = status.node(name);
        return node != null && node.replicas() == 0 && !node.votes();
    }

    private static List<String> voters(ShardStatus status) {
        return status.nodes().stream()
                .filter(ShardStatus.Node::votes)
                .map(ShardStatus.Node::name)
                .toList();
    }

    private static long zones(ShardStatus.Shard shard) {
        return shard.replicas().stream()
                .map(replica -> ZONES.get(replica.node()))
                .distinct()
                .count();
    }

    private void until(String what, BooleanSupplier condition) {
        long end = System.nanoTime() + PATIENCE_NANOS;
        while (!condition.getAsBoolean()) {
            writers.stream().filter(CompletableFuture::isDone).forEach(CompletableFuture::join);
            assertThat(end - System.nanoTime())
                    .as(() -> "still not: " + what + "\n" + last.toJson())
                    .isPositive();
            LockSupport.parkNanos(2 * IDLE_PAUSE_NANOS);
        }
    }

    // ---- Clients ----

    /** Repeats a request through the nodes in turn, while its answer allows that. */
    private Answer request(String line, String body) {
        long end = System.nanoTime() + PATIENCE_NANOS;
        while (true) {
            List<String> nodes = List.copyOf(served);
            String failure;
            try {
                Answer answer = cluster.call(nodes.get(turns.getAndIncrement() % nodes.size()), line, null, body);
                if (answer.status() != 503 && answer.status() != 504) {
                    return answer;
                }
                failure = answer.text();
            } catch (IOException e) {
                failure = e.toString();
            }
            assertThat(end - System.nanoTime()).as("%s: %s", line, failure).isPositive();
            LockSupport.parkNanos(IDLE_PAUSE_NANOS);
        }
    }

    /** @param repeated the words of a refusal that only a repetition gets */
    private void order(String line, String... repeated) {
        Answer answer = request(line, "");
        if (Stream.of(repeated).noneMatch(answer.text()::contains)) {
            assertThat(answer.status()).as("%s: %s", line, answer.text()).isIn(200, 204);
        }
    }

    private void fill(long bytes) {
        wantedBytes = bytes;
        until(bytes + " bytes are written", () -> writtenBytes.get() >= bytes);
    }

    /** Writes large values while the cluster is being filled, and otherwise a few small ones. */
    private void write() {
        while (!stopped) {
            boolean fills = writtenBytes.get() < wantedBytes;
            int number = keys.getAndIncrement();
            int size = fills ? VALUE_BYTES : 16;
            Answer answer = request("PUT /put?key=" + key(number), new String(value(number, size), ISO_8859_1));
            assertThat(answer.status()).as(answer::text).isIn(200, 204);
            ledger.put(number, size);
            writtenBytes.addAndGet(size);
            LockSupport.parkNanos(fills ? WRITE_PAUSE_NANOS : WRITERS * IDLE_PAUSE_NANOS);
        }
    }

    /** Spreads the keys evenly. */
    private static String key(int number) {
        return "%08x".formatted(Integer.reverse(number));
    }

    private static byte[] value(int number, int size) {
        byte[] value = new byte[size];
        new SplittableRandom(number).nextBytes(value);
        return value;
    }

    private void checkLedger() {
        ledger.forEach((number, size) -> {
            Answer answer = request("GET /v1/key?key=" + key(number), "");
            assertThat(Arrays.equals(answer.body(), value(number, size)))
                    .as("key %s: %d", key(number), answer.status())
                    .isTrue();
        });
        assertThat(request("GET /v1/keys?count_only=true", "").text())
                .containsPattern("\"count\":" + ledger.size() + "\\D");
    }
}
