package dev.varve.server;

import static dev.varve.server.RawClient.head;
import static dev.varve.server.SharedServer.assertProblem;
import static dev.varve.server.Uploader.OK;
import static dev.varve.server.Uploader.PIECE_BYTES;
import static dev.varve.server.Uploader.PIECE_ROWS;
import static dev.varve.server.Uploader.awaitRows;
import static dev.varve.server.Uploader.summary;
import static dev.varve.server.Uploader.value;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ServerOptions;
import dev.varve.http.options.Timeouts;
import dev.varve.server.RawClient.Answer;
import dev.varve.server.Uploader.Way;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.io.Environment;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Uploads and downloads beside other requests. Each test must leave no memory in use. */
@Tag("proof")
@Timeout(180)
@SuppressWarnings("NullAway.Init")
class UploadSharingTest {

    private static final int MIB = 1 << 20;

    /** As with {@code --memory 256MiB}. One user then has room for 18 slow uploads. */
    private static final int TRANSFER_BYTES = 6 * MIB;

    private static final int UPLOADS_OF_ONE_USER = 18;
    private static final String EXPECT = "Expect: 100-continue\r\n";
    private static final String CHUNKED = "Transfer-Encoding: chunked\r\n";

    /** It is far longer than the buffers of two sockets. */
    private static final String LONG = value(16 * MIB);

    @TempDir
    private Path directory;

    private VarveServer server;
    private QuotaClient client;
    private final List<AutoCloseable> open = new ArrayList<>();

    private void start(Duration timeout) throws IOException {
        Timeouts timeouts = Timeouts.defaults()
                .withRequest(timeout)
                .withBody(Duration.ofHours(1))
                .withWrite(Duration.ofHours(1));
        ServerOptions options = QuotaClient.options(directory)
                .store(StoreOptions.defaults())
                .requestMemoryBytes(16 * MIB)
                .timeouts(timeouts)
                .build();
        server = VarveServer.start(options, Uploader.withTransferBytes(Environment.system(), TRANSFER_BYTES));
        client = new QuotaClient(server);
    }

    private void start() throws IOException {
        start(Duration.ofSeconds(60));
    }

    @AfterEach
    void stop() throws Exception {
        try (VarveServer _ = server;
                QuotaClient _ = client) {
            closeAll();
            awaitMetric("varve_request_memory_bytes", 0);
            awaitMetric("varve_requests_waiting_for_memory", 0);
        }
    }

    private void closeAll() throws Exception {
        for (AutoCloseable each : open) {
            each.close();
        }
        open.clear();
    }

    private void awaitMetric(String name, long value) throws IOException {
        SlowClientTest.awaitMetric(server.httpAddress(), name, value);
    }

    private long waiting() {
        String metrics = client.http("GET /metrics").text();
        return Long.parseLong(metrics.replaceAll("(?s).*\nvarve_requests_waiting_for_memory (\\d+).*", "$1"));
    }

    private RawClient connect(boolean redis) throws IOException {
        RawClient connected =
                new RawClient(redis ? requireNonNull(server.respAddress()) : server.httpAddress(), 64 << 10);
        open.add(connected);
        return connected;
    }

    private static String length(int bytes) {
        return "Content-Length: " + bytes + "\r\n";
    }

    /** Returns the header with the secret of a new administrator. Clients without a secret keep their rights. */
    private String addUser(String name) {
        client.http("PUT /v1/users/" + name, "{\"rights\":[{\"admin\":true}]}");
        String created = client.http("POST /v1/users/" + name + "/secrets").text();
        return "Authorization: Bearer " + created.replaceAll("(?s).*\"secret\":\"([^\"]*)\".*", "$1") + "\r\n";
    }

    private void stallUploads(int count, String user) throws IOException {
        for (int i = 0; i < count; i++) {
            connect(false).send(head("PUT /put?key=slow" + i, length(100 * MIB), user) + "x");
        }
    }

    // ---- Memory ----

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void stalledDownloadsDelayNoLargeRequestOrReply(boolean redis) throws IOException {
        start();
        assertThat(Uploader.put(server, Way.PUT, "long", LONG)).isEqualTo(OK);
        for (int i = 0; i < 16; i++) {
            RawClient stalled = connect(redis).send(redis ? "GET long\r\n" : head("GET /read?key=long"));
            assertThat(stalled.line()).isIn("$" + LONG.length(), "HTTP/1.1 200 OK");
        }

        assertLargeRequestsPass("");
    }

    private void assertLargeRequestsPass(String user) throws IOException {
        String whole = LONG.substring(0, 7 * MIB);
        assertThat(client.http("PUT /put?key=whole", whole, user).status()).isEqualTo(200);
        assertThat(client.http("GET /read?key=whole", "", user).body()).hasSize(whole.length());
        assertThat(client.call("HSET", "hash", "field", whole)).isEqualTo(":1");
        assertThat(client.call("HGET", "hash", "field")).startsWith("$" + whole.length());
    }

    @Test
    void theSlowUploadsOfOneUserDelayNeitherLargeRequestsNorTheTransfersOfAnother() throws IOException {
        start();
        String media = addUser("media");
        String shop = addUser("shop");
        stallUploads(70, media);
        awaitMetric("varve_requests_waiting_for_memory", 70 - UPLOADS_OF_ONE_USER);

        assertLargeRequestsPass(media);
        assertThat(client.http("PUT /put?key=long", LONG, shop).status()).isEqualTo(200);
        assertThat(client.http("GET /read?key=long", "", shop).body()).isEqualTo(LONG.getBytes(ISO_8859_1));
    }

    @Test
    void transfersThatGetNoMemoryAreToldSo() throws Exception {
        start(Duration.ofSeconds(5));
        HttpCluster.until(
                "a long string is stored",
                () -> client.http("PUT /put?key=long", LONG).status() == 200);
        stallUploads(40, ""); // Each connection counts as a user, so these take the reserve too.
        awaitMetric("varve_request_memory_bytes", TRANSFER_BYTES - PIECE_BYTES);

        RawClient put = connect(false).send(head("PUT /put?key=k", length(LONG.length()), EXPECT));
        RawClient set = connect(true).send("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$" + LONG.length() + "\r\nx");
        RawClient read = connect(false).send(head("GET /read?key=long"));
        RawClient get = connect(true).send("GET long\r\n");
        for (RawClient http : List.of(put, read)) {
            Answer answer = http.answer();
            assertProblem(answer, 503, "overloaded");
            assertThat(answer.text()).contains("memory for transfers");
        }
        assertThat(List.of(set.line(), get.line())).allMatch(line -> line.matches("-LOADING .*memory for transfers.*"));
    }

    @Test
    void transfersThatWaitGoOnWhenOthersHaveEnded() throws Exception {
        start();
        assertThat(Uploader.put(server, Way.PUT, "long", LONG)).isEqualTo(OK);
        stallUploads(23, "");
        awaitMetric("varve_request_memory_bytes", TRANSFER_BYTES - PIECE_BYTES);
        try (RawClient put = new RawClient(server.httpAddress());
                RawClient read = new RawClient(server.httpAddress());
                RawClient get = new RawClient(requireNonNull(server.respAddress()))) {
            put.send(head("PUT /put?key=k", length(LONG.length()), EXPECT));
            read.send(head("GET /read?key=long"));
            get.send("GET long\r\n");
            awaitMetric("varve_requests_waiting_for_memory", 3);
            closeAll();

            assertThat(put.answer().status()).isEqualTo(100);
            assertThat(put.exchange(LONG).status()).isEqualTo(200);
            assertThat(read.answer().body()).isEqualTo(LONG.getBytes(ISO_8859_1));
            assertLong(get);
        }
    }

    private static void assertLong(RawClient redis) throws IOException {
        assertThat(redis.line()).isEqualTo("$" + LONG.length());
        assertThat(summary(new String(redis.input().readNBytes(LONG.length()), ISO_8859_1)))
                .isEqualTo(summary(LONG));
        assertThat(redis.line()).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(ints = {5 * MIB, 12 * MIB})
    void bodiesWithoutALengthAreNotRefusedForLackOfMemory(int bytes) throws Exception {
        start();
        String value = LONG.substring(0, bytes);
        List<Callable<String>> pipes = new ArrayList<>();
        for (int i = 0; i < 10; i++) {
            Uploader pipe = new Uploader(server, Way.PUT_WITHOUT_LENGTH, "k" + i, value);
            open.add(pipe);
            pipes.add(pipe::finish);
        }
        try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            assertThat(threads.invokeAll(pipes)).map(Future::resultNow).containsOnly(OK);
        }
        for (int i = 0; i < pipes.size(); i++) {
            assertThat(client.http("GET /read?key=k" + i).body()).isEqualTo(value.getBytes(ISO_8859_1));
        }
    }

    @Test
    void aShortBodyWithoutALengthWaitsForMemoryAndStaysWhole() throws Exception {
        start();
        String user = addUser("media");
        for (int i = 0; i < 4; i++) {
            connect(false).send(head("PUT /put?key=a", length(SlowClientTest.EIGHT_REGIONS), user));
        }
        awaitMetric("varve_requests_waiting_for_memory", 2);
        String value = LONG.substring(0, 100_000);
        try (RawClient pipe = new RawClient(server.httpAddress());
                ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            Future<Answer> answer = threads.submit(() -> pipe.exchange(head("PUT /put?key=k", CHUNKED, user)
                    + Integer.toHexString(value.length()) + "\r\n" + value + "\r\n0\r\n\r\n"));
            HttpCluster.until("the pipe waits", () -> waiting() > 2 || answer.isDone());
            closeAll();
            assertThat(answer.get().status()).isEqualTo(200);
        }
        assertThat(Uploader.stored(server, "k")).isEqualTo(summary(value));
        awaitRows(server, "k", 0);
    }

    @Test
    void aPipelineThatIsRefusedBehindADownloadGetsWholeReplies() throws IOException {
        start();
        assertThat(Uploader.put(server, Way.PUT, "long", LONG)).isEqualTo(OK);
        RawClient redis = connect(true);
        redis.send("GET long\r\n*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$" + 3 * LONG.length() + "\r\n");
        for (String part : Collections.nCopies(3, LONG)) {
            redis.send(part);
        }
        redis.send("\r\n");

        assertLong(redis);
        assertThat(redis.line()).startsWith("-ERR not run: the pipeline is too long");
    }

    // ---- Conditions and quotas ----

    @ParameterizedTest
    @ValueSource(ints = {-1, MIB, 16 * MIB})
    void aConditionIsTestedBeforeTheBodyAndAgainAfterIt(int bytes) throws IOException {
        start();
        String tag = client.http("PUT /v1/key?key=k", "old").header("etag");
        String size = bytes < 0 ? CHUNKED : length(bytes);
        String body = bytes < 0 ? "3\r\nnew\r\n0\r\n\r\n" : LONG.substring(0, bytes);

        Answer refused = connect(false).exchange(head("PUT /v1/key?key=k", size, EXPECT, "If-None-Match: *\r\n"));
        assertProblem(refused, 412, "precondition-failed");
        assertThat(refused.header("etag")).isEqualTo(tag);
        assertThat(connect(false)
                        .exchange(head("PUT /v1/key?key=j", size, EXPECT, "If-Match: *\r\n"))
                        .status())
                .isEqualTo(412);

        String ifUnchanged = head("PUT /v1/key?key=k", size, EXPECT, "If-Match: " + tag + "\r\n");
        RawClient first = connect(false);
        RawClient second = connect(false);
        assertThat(first.exchange(ifUnchanged).status()).isEqualTo(100);
        assertThat(second.exchange(ifUnchanged).status()).isEqualTo(100);
        assertThat(first.exchange(body).status()).isEqualTo(204);
        assertThat(second.exchange(body).status()).isEqualTo(412);
        assertThat(client.call("STRLEN", "k")).isEqualTo(":" + (bytes < 0 ? 3 : bytes));
    }

    @Test
    void aRepeatedRequestGetsItsFirstAnswerAlthoughItsConditionNoLongerHolds() throws IOException {
        start();
        String named = head(
                "PUT /v1/key?key=k",
                length(LONG.length()),
                EXPECT,
                "If-None-Match: *\r\n",
                "Idempotency-Key: \"a\"\r\n");
        for (int i = 0; i < 2; i++) {
            RawClient http = connect(false);
            assertThat(http.exchange(named).status()).isEqualTo(100);
            assertThat(http.exchange(LONG).status()).isEqualTo(204);
        }
    }

    private Answer announce(String key, int bytes) throws IOException {
        return connect(false).exchange(head("PUT /v1/key?key=" + key, length(bytes), EXPECT));
    }

    @Test
    void aQuotaJudgesTheAnnouncedLengthAndKeepsItsRoom() throws Exception {
        start();
        client.set("q", 20 * MIB, "refuse");
        client.await("q", _ -> true);
        assertProblem(announce("q1", 100 * MIB), 507, "quota-exceeded");
        awaitRows(server, "q1", 0);

        assertThat(announce("q1", 21 * MIB).status()).isEqualTo(100);
        assertProblem(announce("q2", 9 * MIB), 507, "quota-exceeded");
        closeAll();
        awaitRows(server, "q1", 0);
        assertThat(announce("q2", 9 * MIB).status()).isEqualTo(100);
    }

    @ParameterizedTest
    @EnumSource
    void anUnfinishedUploadCountsInItsQuota(Way way) throws IOException {
        start();
        client.set("q", 8 * MIB, "refuse");
        client.await("q", _ -> true);
        int pieces = 9 * MIB / PIECE_BYTES;
        try (Uploader stalled = new Uploader(server, way, "q1", LONG)) {
            stalled.sendPieces(pieces);
            awaitRows(server, "q1", pieces * PIECE_ROWS + 1);

            assertThat(Uploader.put(server, way, "q2", LONG)).matches("(507 .*quota-exceeded|-OOM).*");
            assertThat(client.call("SET", "q3", "small")).startsWith("-OOM");
        }
        awaitRows(server, "q1", 0);
        assertThat(Uploader.put(server, way, "q2", LONG)).isEqualTo(OK);
    }
}
