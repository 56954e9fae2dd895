package dev.varve.server;

import static dev.varve.server.RawClient.head;
import static dev.varve.server.SlowClientTest.awaitMetric;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import com.sun.management.ThreadMXBean;
import dev.varve.http.options.ServerOptions;
import dev.varve.redisserver.resp.RedisSocket;
import dev.varve.storage.CollectionChanges;
import dev.varve.storage.Durability;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.memory.Account;
import dev.varve.storage.memory.Allocator;
import dev.varve.storage.memory.Purpose;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The memory that readers of the log take for large writes. */
@Timeout(60)
class WatchMemoryTest {

    private static final int KIB = 1 << 10;
    private static final int MIB = 1 << 20;

    /** It exceeds the buffers of a socket, and takes 7 MiB of the heap, also as a record. */
    private static final String LARGE = "x".repeat(7 * MIB - KIB);

    private static final Duration STEP = Duration.ofMillis(500);

    @TempDir
    private Path directory = Path.of("");

    private final ManualTime time = new ManualTime();
    private final List<AutoCloseable> opened = new ArrayList<>();

    @AfterEach
    void close() throws Exception {
        for (AutoCloseable each : opened.reversed()) {
            each.close();
        }
    }

    private <T extends AutoCloseable> T closedLater(T closeable) {
        opened.add(closeable);
        return closeable;
    }

    private VarveServer start(StoreOptions store) {
        return closedLater(time.start(ServerOptions.builder(directory)
                .http("127.0.0.1", 0)
                .store(store)
                .requestMemoryBytes(16L * MIB)));
    }

    private static byte[] bytes(String text) {
        return text.getBytes(US_ASCII);
    }

    private static String after(Store store) {
        return "after=" + Long.toHexString(store.incarnation()) + "-" + store.revision();
    }

    /** Takes all memory for large requests. */
    private static Account fill(VarveServer server) {
        Allocator allocator = Accounts.of(server);
        Account all = allocator.open(Purpose.REQUEST);
        all.adopt(allocator.sureBytes(Purpose.REQUEST));
        return all;
    }

    private static void awaitWaiting(VarveServer server, int requests) throws IOException {
        awaitMetric(server.httpAddress(), "varve_requests_waiting_for_memory", requests);
    }

    /** Returns what each thread that reads for watches has allocated so far. */
    private static Map<Thread, Long> allocatedBytes() {
        ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
        return Thread.getAllStackTraces().keySet().stream()
                .filter(thread -> thread.getName().matches("varve-(watch|read\\b).*"))
                .collect(Collectors.toMap(each -> each, each -> threads.getThreadAllocatedBytes(each.threadId())));
    }

    private static void assertNoLargeValueSince(Map<Thread, Long> before) {
        Map<Thread, Long> now = allocatedBytes();
        assertThat(now).isNotEmpty();
        now.forEach((thread, bytes) -> assertThat(bytes - before.getOrDefault(thread, 0L))
                .as(thread.getName())
                .isLessThan(LARGE.length()));
    }

    @Test
    void noThreadLoadsALargeValueBeforeItsWatchHasTheMemory() throws IOException {
        VarveServer server = start(StoreOptions.defaults());
        Store store = server.store();
        String before = after(store);
        WatchClient live = closedLater(new WatchClient(server.httpAddress(), "?prefix=a/"));
        live.line();
        WatchClient resumed;

        try (Account _ = fill(server)) {
            Map<Thread, Long> allocated = allocatedBytes();
            store.put(bytes("b/small"), bytes("1")); // The resumed watch passes over it, and then finds the large one.
            store.put(bytes("a/large"), bytes(LARGE));
            resumed = closedLater(new WatchClient(server.httpAddress(), "?prefix=a/&" + before));
            awaitWaiting(server, 2);

            assertNoLargeValueSince(allocated);
        }

        assertThat(live.write().contains(LARGE)).isTrue();
        live.close();
        assertThat(resumed.write().contains(LARGE)).isTrue();
    }

    @Test
    void aLargeWriteToOtherKeysMakesNoWatchWaitForMemory() throws IOException {
        VarveServer server = start(StoreOptions.defaults());
        Store store = server.store();
        String before = after(store);
        WatchClient live = closedLater(new WatchClient(server.httpAddress(), "?prefix=a/"));
        live.line();

        try (Account _ = fill(server)) {
            store.write(
                    new WriteBatch().put(bytes("b/large"), bytes(LARGE)).put(bytes("a/1"), bytes("1")),
                    Durability.ACCEPTED);
            WatchClient resumed = closedLater(new WatchClient(server.httpAddress(), "?prefix=a/&" + before));

            assertThat(live.write()).contains("a/1");
            assertThat(resumed.write()).contains("a/1");
        }
    }

    @Test
    void manySmallChangesCountWithTheirObjects() throws IOException {
        VarveServer server = start(StoreOptions.defaults());
        String before = after(server.store());
        WriteBatch batch = new WriteBatch();
        for (int i = 0; i < 30_000; i++) { // The record has 0.6 MB, and its changes take 3 MB.
            batch.delete(bytes("" + i));
        }
        server.store().write(batch, Durability.ACCEPTED);
        WatchClient watch;

        try (Account _ = fill(server)) {
            watch = closedLater(new WatchClient(server.httpAddress(), "?" + before));
            awaitWaiting(server, 1);
        }

        assertThat(watch.write().split("delete", -1)).hasSize(30_001);
    }

    @Test
    void aWriteOfSeveralRecordsWaitsForTheMemoryOfItsLargestOne() throws IOException {
        VarveServer server = start(StoreOptions.defaults().withMaxBatchBytes(64 * KIB));
        String before = after(server.store());
        WriteBatch batch = new WriteBatch()
                .put(bytes("a"), bytes("1"))
                .put(bytes("b"), bytes(LARGE))
                .put(bytes("c"), bytes(LARGE.substring(4 * MIB)));
        CollectionChanges.of(batch).writeInParts(0);
        server.store().write(batch, Durability.ACCEPTED);
        WatchClient watch;

        try (Account _ = fill(server)) {
            watch = closedLater(new WatchClient(server.httpAddress(), "?large=size&" + before));
            awaitWaiting(server, 1);
        }

        assertThat(watch.write().replace(LARGE, "LARGE").replace(LARGE.substring(4 * MIB), "SHORTER"))
                .contains("\"a\",\"value\":\"1\"", "\"b\",\"value\":\"LARGE\"", "\"c\",\"value\":\"SHORTER\"");
    }

    @Test
    @Tag("proof")
    void withShardsNoThreadLoadsALargeValueBeforeItsWatchHasTheMemory() throws IOException {
        ShardedCluster cluster =
                closedLater(new ShardedCluster(directory, 3, options -> options.requestMemoryBytes(16L * MIB)));
        cluster.startSharded("a/m");
        WatchClient live = closedLater(new WatchClient(cluster.http("a"), "?prefix=a/"));
        String before = Objects.requireNonNull(live.line()).replaceAll(".*:\"|\"}", "");
        String writer = cluster.nodes().get(1);
        cluster.transfer(cluster.shardOf("a/large"), writer);
        RedisSocket redis = closedLater(cluster.redis(writer));
        WatchClient resumed;

        try (Account _ = fill(cluster.server("a"))) {
            Map<Thread, Long> allocated = allocatedBytes();
            assertThat(redis.call("SET", "a/large", LARGE)).isEqualTo("+OK");
            resumed = closedLater(new WatchClient(cluster.http("a"), "?prefix=a/&after=" + before));
            awaitWaiting(cluster.server("a"), 2);

            assertNoLargeValueSince(allocated);
        }

        assertThat(live.write().contains(LARGE)).isTrue();
        assertThat(resumed.write().contains(LARGE)).isTrue();
    }

    /** Sends a request whose answer nobody reads. */
    private RawClient stalled(VarveServer server, String path) throws IOException {
        return closedLater(new RawClient(server.httpAddress(), 4 * KIB)).send(head("GET " + path));
    }

    private static void awaitUnsent(VarveServer server) {
        HttpCluster.until("output waits for a client", () -> {
            try (RawClient client = new RawClient(server.httpAddress())) {
                return !client.exchange(head("GET /metrics")).text().contains("\nvarve_unsent_bytes 0");
            } catch (IOException e) {
                return false;
            }
        });
    }

    @Tag("proof")
    @ParameterizedTest
    @ValueSource(strings = {"/v1/watch?AFTER", "/v1/backup/log?from=0", "/range?start=a&end=z"})
    void aSlowReaderHoldsItsValueOnceAndOnlyUntilARequestHasWaitedForFiveSeconds(String path) throws IOException {
        VarveServer server = start(StoreOptions.defaults());
        String request = path.replace("AFTER", after(server.store()));
        server.store().put(bytes("k"), bytes(LARGE));
        RawClient slow = stalled(server, request);
        awaitUnsent(server);
        assertThat(Accounts.of(server).usedBytes(Purpose.REQUEST)).isBetween(7L * MIB, 8L * MIB);
        time.pass(STEP, 12); // Nobody waits, so this time does not count.

        RawClient other = closedLater(new RawClient(server.httpAddress()));
        try (Account rest = Accounts.of(server).open(Purpose.REQUEST)) {
            rest.adopt(Accounts.of(server).sureBytes(Purpose.REQUEST) - 10L * MIB);
            other.send(head("PUT /v1/key?key=other", "Content-Length: " + 4 * MIB + "\r\n"));
            awaitWaiting(server, 1);
            time.pass(STEP, 8);
            awaitWaiting(server, 1);
            time.pass(STEP, 4);
            awaitWaiting(server, 0);
        }

        assertThat(other.send(new byte[4 * MIB]).answer().status()).isEqualTo(204);
        assertThat(slow.rest()).as("the connection is reset").isNull();
    }

    @Test
    void slowWatchesThatWaitForEachOtherGetMoreTime() throws IOException {
        VarveServer server = start(StoreOptions.defaults());
        String query = "?" + after(server.store());
        server.store().put(bytes("k"), bytes(LARGE));
        WatchClient first = closedLater(new WatchClient(new RawClient(server.httpAddress(), 64 * KIB), query));
        awaitUnsent(server);

        try (Account _ = fill(server)) {
            stalled(server, "/v1/watch" + query);
            awaitWaiting(server, 1);
            time.pass(STEP, 14);
        }

        assertThat(first.write().contains(LARGE)).isTrue();
    }
}
