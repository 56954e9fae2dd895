package dev.varve.server;

import static dev.varve.server.RawClient.head;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.http.options.Timeouts;
import dev.varve.redisserver.resp.RedisSocket;
import dev.varve.server.RawClient.Answer;
import dev.varve.storage.CollectionChanges;
import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.WriteBatch;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Watches, against a real server. */
@Timeout(60)
class WatchTest {

    private static final int KIB = 1 << 10;

    @TempDir
    private Path directory = Path.of("");

    private @Nullable VarveServer server;

    @AfterEach
    void stop() {
        if (server != null) {
            server.close();
        }
    }

    private VarveServer start(StoreOptions store) {
        return start(store, Timeouts.defaults());
    }

    private static Timeouts impatient() {
        Duration brief = Duration.ofMillis(300);
        return Timeouts.defaults().withIdle(brief).withWrite(brief);
    }

    private VarveServer start(StoreOptions store, Timeouts timeouts) {
        VarveServer started = VarveServer.start(ServerOptions.builder(directory)
                .http("127.0.0.1", 0)
                .timeouts(timeouts.withShutdown(Duration.ofSeconds(2)))
                .store(store)
                .build());
        server = started;
        return started;
    }

    private VarveServer start() {
        return start(StoreOptions.defaults());
    }

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    private static String token(Store store, long revision) {
        return Long.toHexString(store.incarnation()) + "-" + revision;
    }

    private static long put(Store store, String key, String value) {
        return store.put(bytes(key), bytes(value));
    }

    @Test
    void eachWriteIsOneLineWithTheChangesOfThePrefix() throws IOException {
        VarveServer running = start();
        Store store = running.store();
        long before = store.revision();
        try (WatchClient watch = new WatchClient(running.httpAddress(), "?prefix=app/")) {
            assertThat(watch.status()).isEqualTo(200);
            assertThat(watch.header("content-type")).isEqualTo("application/x-ndjson");
            assertThat(watch.header("x-accel-buffering")).isEqualTo("no");
            assertThat(watch.line()).isEqualTo("{\"revision\":\"" + token(store, before) + "\"}");

            put(store, "other", "0");
            long first = put(store, "app/a", "1");
            long batch = store.write(
                    new WriteBatch()
                            .deleteRange(KeyRange.closedOpen(bytes("a"), bytes("app/5")))
                            .put(bytes("app/a"), new byte[] {(byte) 0xff})
                            .delete(bytes("app/b"))
                            .put(bytes("b"), bytes("2")),
                    Durability.LEADER);
            long all = store.deleteRange(KeyRange.all());
            assertThat(watch.write())
                    .isEqualTo("{\"revision\":\"" + token(store, first)
                            + "\",\"changes\":[{\"put\":{\"key\":\"app/a\",\"value\":\"1\"}}]}");
            assertThat(watch.write())
                    .isEqualTo("{\"revision\":\"" + token(store, batch)
                            + "\",\"changes\":[{\"deleteRange\":{\"start\":\"app/\",\"end\":\"app/5\"}},"
                            + "{\"put\":{\"key\":\"app/a\",\"value64\":\"/w==\"}},{\"delete\":{\"key\":\"app/b\"}}]}");
            assertThat(watch.write())
                    .isEqualTo("{\"revision\":\"" + token(store, all)
                            + "\",\"changes\":[{\"deleteRange\":{\"start\":\"app/\",\"end\":\"app0\"}}]}");
        }
    }

    @Test
    void aWriteOfSeveralRecordsIsOneLine() throws IOException {
        VarveServer running =
                start(StoreOptions.defaults().withMaxValueBytes(8 * KIB).withMaxBatchBytes(8 * KIB));
        Store store = running.store();
        long before = put(store, "other", "0");
        WriteBatch batch = new WriteBatch();
        List<String> changes = new ArrayList<>();
        for (int i = 1000; i < 3000; i++) {
            batch.delete(bytes("a/" + i)).delete(bytes("b/" + i)).delete(bytes("c/" + i));
            changes.add("{\"delete\":{\"key\":\"b/" + i + "\"}}");
        }
        CollectionChanges.of(batch).writeInParts(0);
        String line =
                "{\"revision\":\"" + token(store, before + 1) + "\",\"changes\":[" + String.join(",", changes) + "]}";

        try (WatchClient live = new WatchClient(running.httpAddress(), "?prefix=b/");
                WatchClient other = new WatchClient(running.httpAddress(), "?prefix=d/")) {
            assertThat(live.line()).isEqualTo(other.line());
            store.write(batch, Durability.LEADER);
            put(store, "b/next", "1");
            put(store, "d/next", "1");

            assertThat(live.write()).isEqualTo(line);
            assertThat(live.write()).contains("b/next");
            assertThat(other.write()).contains("d/next");
        }
        try (WatchClient late = new WatchClient(running.httpAddress(), "?prefix=b/&after=" + token(store, before))) {
            assertThat(late.write()).isEqualTo(line);
            assertThat(late.write()).contains("b/next");
        }
    }

    @Test
    void aWriteInPiecesIsOneLineAndItsFoldIsNone() throws IOException {
        VarveServer running = VarveServer.start(ServerOptions.builder(directory)
                .http("127.0.0.1", 0)
                .resp(new ClusterSettings.Address("127.0.0.1", 0))
                .store(StoreOptions.defaults().withMaxValueBytes(8 * KIB).withMaxBatchBytes(8 * KIB))
                .build());
        server = running;
        Store store = running.store();
        try (RedisSocket redis =
                new RedisSocket(Objects.requireNonNull(running.respAddress()).getPort())) {
            for (int i = 0; i < 10; i++) {
                redis.call(("RPUSH old" + " a b".repeat(50)).split(" "));
            }
            long before = store.revision();
            try (WatchClient live = new WatchClient(running.httpAddress(), "?types=true")) {
                assertThat(live.line()).doesNotContain("changes");
                assertThat(redis.call("RENAME", "old", "new")).startsWith("+OK");
                assertThat(redis.call("LREM", "new", "0", "a")).startsWith(":500");
                assertThat(redis.call("LREM", "new", "400", "b")).startsWith(":400"); // Folds the first patch.
                assertThat(redis.call("SET", "end", "1")).startsWith("+OK");
                assertThat(store.revision() - before).as("writes").isGreaterThan(30);

                try (WatchClient late =
                        new WatchClient(running.httpAddress(), "?types=true&after=" + token(store, before))) {
                    for (WatchClient watch : List.of(live, late)) {
                        assertThat(watch.write())
                                .endsWith(changes("{'put':{'key':'new','type':'list','size':1000}},"
                                        + "{'delete':{'key':'old'}}"));
                        assertThat(watch.write()).endsWith(changes("{'put':{'key':'new','type':'list','size':500}}"));
                        assertThat(watch.write()).endsWith(changes("{'put':{'key':'new','type':'list','size':100}}"));
                        assertThat(watch.write()).endsWith(changes("{'put':{'key':'end','value':'1'}}"));
                    }
                }
            }
        }
    }

    /** Returns the end of a line with these changes. */
    private static String changes(String json) {
        return ("'changes':[" + json + "]}").replace('\'', '"');
    }

    @Test
    void aKeyWhoseTimeHasComeIsReportedAsExpired() throws IOException {
        VarveServer running = start();
        try (WatchClient watch = new WatchClient(running.httpAddress(), "?prefix=s");
                RawClient client = new RawClient(running.httpAddress())) {
            assertThat(client.exchange(head("PUT /v1/key?key=s&ttl=500ms", "Content-Length: 1\r\n") + "1")
                            .status())
                    .isEqualTo(204);
            assertThat(watch.write()).endsWith("\"changes\":[{\"put\":{\"key\":\"s\",\"value\":\"1\"}}]}");
            assertThat(watch.write()).endsWith("\"changes\":[{\"expire\":{\"key\":\"s\"}}]}");
        }
    }

    @Test
    void aWatchGoesOnBehindAPositionAndLinesOfAnySizeAreWhole() throws IOException {
        VarveServer running = start();
        Store store = running.store();
        long after = put(store, "a", "0");
        int[] sizes = {10, 15 * KIB, 17 * KIB, 1, 3 << 20, 5};
        for (int size : sizes) {
            put(store, "k" + size, "x".repeat(size));
        }
        try (WatchClient watch = new WatchClient(running.httpAddress(), "?after=" + token(store, after))) {
            for (int round = 0; round < 2; round++) { // At first from the log, then as they are written.
                for (int size : sizes) {
                    if (round == 1) {
                        put(store, "k" + size, "x".repeat(size));
                    }
                    assertThat(watch.write())
                            .endsWith("\"changes\":[{\"put\":{\"key\":\"k" + size + "\",\"value\":\"" + "x".repeat(size)
                                    + "\"}}]}");
                }
            }
        }
    }

    @Test
    void aPositionThatTheLogNoLongerHasIs410() throws IOException {
        VarveServer running =
                start(StoreOptions.defaults().withSegmentBytes(256 * KIB).withLogRetentionBytes(256 * KIB));
        Store store = running.store();
        for (int i = 0; i < 20; i++) {
            store.put(bytes("k"), new byte[100 * KIB]);
        }
        store.flush();
        try (WatchClient watch = new WatchClient(running.httpAddress(), "?after=" + token(store, 1))) {
            assertThat(watch.status()).isEqualTo(410);
            String oldest = watch.header("varve-oldest-revision");
            assertThat(oldest).startsWith(token(store, 0).replaceAll("0$", ""));
            try (WatchClient again = new WatchClient(running.httpAddress(), "?after=" + oldest)) {
                assertThat(again.write()).contains("\"put\"");
            }
        }
        try (RawClient client = new RawClient(running.httpAddress())) {
            Answer other = client.exchange(head("GET /v1/watch?after=77-1"));
            assertThat(other.status()).isEqualTo(410);
            assertThat(other.text()).contains("\"code\":\"other-incarnation\"");
            Answer lost = client.exchange(head("GET /v1/watch?after=" + token(store, 1000)));
            assertThat(lost.status()).isEqualTo(410);
            assertThat(lost.text()).contains("\"code\":\"compacted\"");
            assertThat(client.exchange(head("GET /v1/watch?after=x")).status()).isEqualTo(400);
            assertThat(client.exchange(head("GET /v1/watch?heartbeat=100ms")).status())
                    .isEqualTo(400);
            assertThat(client.send(head("HEAD /v1/watch")).answerWithoutBody().status())
                    .isEqualTo(200);
        }
    }

    /** What the log no longer has is announced by 410 or by the end of the watch. All other changes arrive. */
    @Test
    @Tag("proof")
    void aWatchWhileTheLogIsCompactedAtEachRevisionMissesNothingInSilence() throws Exception {
        VarveServer running = start(
                StoreOptions.defaults().withSegmentBytes(256 * KIB).withLogRetentionBytes(256 * KIB),
                Timeouts.defaults());
        Store store = running.store();
        int last = 120;
        CompletableFuture<Void> writer = CompletableFuture.runAsync(() -> {
            for (int i = 1; i <= last; i++) {
                store.put(bytes("k"), new byte[40 * KIB]);
                store.flush();
            }
        });
        while (store.revision() < 20) {
            Thread.onSpinWait();
        }
        int compacted = 0;
        int arrived = 0;
        long position = 1;
        for (int connection = 0; position < last; connection++) {
            try (WatchClient watch =
                    new WatchClient(running.httpAddress(), "?heartbeat=1s&after=" + token(store, position))) {
                if (watch.status() == 410) {
                    long oldest = revision(watch.header("varve-oldest-revision"));
                    assertThat(oldest).isGreaterThan(position);
                    position = oldest;
                    compacted++;
                    continue;
                }
                for (int i = 0; i <= connection % 5 && position < last; i++) {
                    String line = watch.line();
                    if (line == null || line.startsWith("{\"end\":{\"code\":\"compacted\"")) {
                        break;
                    }
                    if (line.contains("\"changes\"")) {
                        assertThat(revision(line.replaceFirst("\",.*", ""))).isEqualTo(++position);
                        arrived++;
                    } else if (!line.isEmpty()) {
                        assertThat(revision(line.replaceFirst("\"}.*", ""))).isEqualTo(position);
                    }
                }
            }
        }
        writer.join();
        assertThat(compacted).isPositive();
        assertThat(arrived).isPositive();
    }

    /** The number at the end of a token. */
    private static long revision(String token) {
        return Long.parseLong(token.substring(token.lastIndexOf('-') + 1));
    }

    @Test
    @Tag("proof")
    void anIdleWatchGetsProgressAndHeartbeatsAndOutlivesTheTimeouts() throws IOException {
        VarveServer running = start(StoreOptions.defaults(), impatient());
        Store store = running.store();
        try (WatchClient watch = new WatchClient(running.httpAddress(), "?prefix=a&heartbeat=1s&timeout=10ms")) {
            watch.line();
            assertThat(watch.line()).isEmpty();
            long revision = put(store, "b", "1");
            assertThat(watch.line()).isEqualTo("{\"revision\":\"" + token(store, revision) + "\"}");
            assertThat(watch.line()).isEmpty();
        }
    }

    @Test
    void aSlowClientMissesNothingAndIsNotDisconnected() throws Exception {
        ManualTime time = new ManualTime();
        VarveServer running =
                time.start(ServerOptions.builder(directory).http("127.0.0.1", 0).timeouts(impatient()));
        server = running;
        Store store = running.store();
        int writes = 3000;
        try (WatchClient watch = new WatchClient(new RawClient(running.httpAddress(), 4 * KIB), "")) {
            watch.line();
            for (int i = 0; i < writes; i++) {
                store.put(bytes("k" + i), new byte[KIB], Durability.ACCEPTED);
            }
            time.pass(Duration.ofMillis(200), 8); // Longer than the timeout of a client that takes nothing.
            for (int i = 0; i < writes; i++) {
                assertThat(watch.write()).contains("\"key\":\"k" + i + "\"");
            }
        }
    }

    @Test
    void theServerEndsItsWatchesWhenItStops() throws IOException {
        // A server that waits for the watch takes longer than the test may.
        VarveServer running = VarveServer.start(ServerOptions.builder(directory)
                .http("127.0.0.1", 0)
                .timeouts(Timeouts.defaults().withShutdown(Duration.ofMinutes(2)))
                .build());
        server = running;
        try (WatchClient watch = new WatchClient(running.httpAddress(), "")) {
            watch.line();

            CompletableFuture<Void> stopped = CompletableFuture.runAsync(running::close);
            assertThat(watch.line()).isEqualTo("{\"end\":{\"code\":\"shutting-down\"}}");
            assertThat(watch.line()).isNull();
            assertThat(watch.isClosed()).isTrue();
            assertThat(stopped).succeedsWithin(Duration.ofSeconds(50));
        }
    }

    @Test
    void aWatchEndsWithTheRightToReadItsKeys() throws IOException {
        VarveServer running = start();
        try (RawClient client = new RawClient(running.httpAddress())) {
            String all = "{\"rights\":[{\"read\":\"app/\"}]}";
            assertThat(client.exchange(head("PUT /v1/users/ann", "Content-Length: " + all.length() + "\r\n") + all)
                            .status())
                    .isEqualTo(200);
            String secret = client.exchange(head("POST /v1/users/ann/secrets", "Content-Length: 0\r\n"))
                    .text()
                    .replaceAll("(?s).*\"secret\":\"([^\"]+)\".*", "$1");
            String authorization = "Authorization: Bearer " + secret + "\r\n";
            assertThat(client.exchange(head("GET /v1/watch?prefix=other", authorization))
                            .status())
                    .isEqualTo(403);
            assertThat(client.exchange(head("GET /v1/watch", authorization)).status())
                    .isEqualTo(403);
            try (WatchClient watch = new WatchClient(running.httpAddress(), "?prefix=app/x", authorization)) {
                watch.line();
                put(running.store(), "app/x", "1");
                assertThat(watch.write()).contains("app/x");
                String none = "{\"rights\":[]}";
                client.exchange(head("PUT /v1/users/ann", "Content-Length: " + none.length() + "\r\n") + none);
                assertThat(watch.line()).isEqualTo("{\"end\":{\"code\":\"not-allowed\"}}");
                assertThat(watch.line()).isNull();
                assertThat(watch.exchange(head("GET /livez")).status()).isEqualTo(200);
            }
        }
    }

    /** Each of many watches gets each write of its prefix once and in order, while writes go on. */
    @Test
    void manyWatchesGetEachChangeOnceAndInOrder() throws Exception {
        VarveServer running = start();
        Store store = running.store();
        int watches = 100;
        int writes = 4_000;
        List<CompletableFuture<List<String>>> reading = new ArrayList<>();
        for (int i = 0; i < watches; i++) {
            String prefix = "w" + (1000 + i) + "/";
            WatchClient watch = new WatchClient(
                    running.httpAddress(),
                    i % 2 == 0
                            ? "?prefix=" + prefix
                            : "?prefix=" + prefix + "&after=" + token(store, store.revision()));
            CompletableFuture<List<String>> lines = new CompletableFuture<>();
            reading.add(lines);
            Thread.startVirtualThread(() -> {
                try (watch) {
                    List<String> found = new ArrayList<>();
                    while (found.isEmpty() || !found.getLast().contains("\"last\"")) {
                        found.add(watch.write());
                    }
                    lines.complete(found);
                } catch (IOException | RuntimeException | Error e) {
                    lines.completeExceptionally(e);
                }
            });
        }
        for (int i = 0; i < writes; i++) {
            store.put(bytes("w" + (1000 + i % watches) + "/k"), bytes("n" + i), Durability.ACCEPTED);
        }
        for (int i = 0; i < watches; i++) {
            store.put(bytes("w" + (1000 + i) + "/k"), bytes("last"), Durability.ACCEPTED);
        }
        for (int i = 0; i < watches; i++) {
            List<String> lines = reading.get(i).join();
            assertThat(lines).hasSize(writes / watches + 1);
            for (int n = 0; n < writes / watches; n++) {
                assertThat(lines.get(n)).contains("\"value\":\"n" + (n * watches + i) + "\"");
            }
        }
    }
}
