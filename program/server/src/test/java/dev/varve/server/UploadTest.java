package dev.varve.server;

import static dev.varve.server.RawClient.head;
import static dev.varve.server.SharedServer.assertProblem;
import static dev.varve.server.Uploader.OK;
import static dev.varve.server.Uploader.PIECE_BYTES;
import static dev.varve.server.Uploader.PIECE_ROWS;
import static dev.varve.server.Uploader.PLAIN_BYTES_MAX;
import static dev.varve.server.Uploader.STRING_BYTES_MAX;
import static dev.varve.server.Uploader.awaitRows;
import static dev.varve.server.Uploader.summary;
import static dev.varve.server.Uploader.value;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.server.RawClient.Answer;
import dev.varve.server.Uploader.Way;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Uploads to one healthy server. Each test must leave no request memory in use. */
@Tag("proof")
@Timeout(120)
@SuppressWarnings("NullAway.Init")
class UploadTest {

    private static final String FIRST = value(3 * PIECE_BYTES);
    private static final String SECOND = value(2 * PIECE_BYTES);

    private VarveServer server;
    private QuotaClient client;

    @BeforeEach
    void start(@TempDir Path directory) throws IOException {
        server = VarveServer.start(
                Uploader.limits(QuotaClient.options(directory)).build());
        client = new QuotaClient(server);
    }

    @AfterEach
    void stop() throws IOException {
        try (VarveServer _ = server;
                QuotaClient _ = client) {
            HttpCluster.until(
                    "no request holds memory",
                    () -> client.http("GET /metrics").text().contains("\nvarve_request_memory_bytes 0.0\n"));
        }
    }

    private void assertStored(String key, String value) throws IOException {
        assertThat(Uploader.stored(server, key)).isEqualTo(summary(value));
    }

    @ParameterizedTest
    @EnumSource
    void valuesOfEachShapeArriveUnchanged(Way way) throws IOException {
        assertThat(Uploader.put(server, way, "k", value(PLAIN_BYTES_MAX))).isEqualTo(OK);
        awaitRows(server, "k", 0);
        String zeros = "\0".repeat(2 * PIECE_BYTES + 5);
        for (String value :
                List.of(value(PLAIN_BYTES_MAX + 1), FIRST, value(9 * PIECE_BYTES - 1), zeros, zeros + "x" + zeros)) {
            assertThat(Uploader.put(server, way, "k", value)).isEqualTo(OK);
            assertStored("k", value);
        }
        awaitRows(server, "k", 1);
    }

    @ParameterizedTest
    @EnumSource
    void aStalledUploadLetsOtherWritesOfItsKeyPassAndTheLastFinishWins(Way way) throws IOException {
        try (Uploader stalled = new Uploader(server, way, "k", FIRST)) {
            stalled.sendPieces(1);
            awaitRows(server, "k", PIECE_ROWS + 1);

            assertThat(client.call("APPEND", "k", "small")).isEqualTo(":5");
            assertThat(Uploader.put(server, way, "k", SECOND)).isEqualTo(OK);
            assertStored("k", SECOND);

            assertThat(stalled.finish()).isEqualTo(OK);
        }
        assertStored("k", FIRST);
        awaitRows(server, "k", 3 * PIECE_ROWS);
    }

    @ParameterizedTest
    @EnumSource
    void aClientThatLeavesChangesNothingAndLeavesNoRows(Way way) throws IOException {
        client.call("SET", "k", "old");
        try (Uploader leaving = new Uploader(server, way, "k", FIRST)) {
            leaving.sendPieces(1);
            awaitRows(server, "k", PIECE_ROWS + 1);
            leaving.sendPieces(2);
        }
        awaitRows(server, "k", 0);
        assertStored("k", "old");
    }

    @ParameterizedTest
    @EnumSource
    void aRangeDeleteAfterAnyPieceFailsTheUpload(Way way) throws IOException {
        for (int pieces = 1; pieces <= 3; pieces++) {
            try (Uploader uploader = new Uploader(server, way, "k", FIRST + "x")) {
                uploader.sendPieces(pieces);
                awaitRows(server, "k", pieces * PIECE_ROWS + 1);
                client.call("FLUSHALL");
                client.call("SET", "k", "later");

                assertThat(uploader.finish()).matches("(503 .*upload-lost|-LOADING).* was deleted .*");
                awaitRows(server, "k", 0);
            }
            assertStored("k", "later");
        }
    }

    @ParameterizedTest
    @EnumSource
    void aStringBeyondItsLimitIsRefused(Way way) throws IOException {
        String longest = "\0".repeat(STRING_BYTES_MAX);
        assertThat(Uploader.put(server, way, "k", longest)).isEqualTo(OK);
        assertThat(Uploader.put(server, way, "k", "x" + longest)).matches("(413|-ERR) .*--max-string-bytes.*");
        assertThat(client.call("STRLEN", "k")).isEqualTo(":" + STRING_BYTES_MAX);
        awaitRows(server, "k", 0);
    }

    @ParameterizedTest
    @EnumSource
    void aQuotaEndsAnUploadEarlyButLetsAValueBeReplaced(Way way) throws IOException {
        client.set("q", 1 << 20, "refuse");
        String refusal = "(507 .*quota-exceeded|-OOM).* quota of 1048576 .*";
        long before = server.served().replica().store().revision();
        assertThat(Uploader.put(server, way, "q1", "x".repeat(128 * PIECE_BYTES)))
                .matches(refusal)
                .contains("would add at least ");
        assertThat(server.served().replica().store().revision() - before).isLessThan(80);
        awaitRows(server, "q1", 0);

        assertThat(Uploader.put(server, way, "q1", FIRST + FIRST)).isEqualTo(OK);
        client.await("q", quota -> quota.usedBytes() > 2L * FIRST.length());
        assertThat(Uploader.put(server, way, "q2", SECOND)).matches(refusal);
        assertThat(Uploader.put(server, way, "q1", FIRST + SECOND)).isEqualTo(OK);
    }

    @ParameterizedTest
    @EnumSource
    void eachPieceNeedsTheRightToWrite(Way way) throws IOException {
        client.http("PUT /v1/users/root", "{\"rights\":[{\"admin\":true}]}");
        client.http("POST /v1/users/root/secrets");
        try (Uploader uploader = new Uploader(server, way, "k", FIRST)) {
            uploader.sendPieces(1);
            awaitRows(server, "k", PIECE_ROWS + 1);
            String rights = "{\"rights\":[{\"read\":\"\"},{\"write\":\"own\"},{\"monitor\":true}]}";
            assertThat(client.http("PUT /v1/users/anonymous", rights).status()).isEqualTo(200);

            assertThat(uploader.finish()).matches("(401|-NOAUTH) .*");
        }
        assertThat(Uploader.put(server, way, "k", FIRST)).matches("(401|-NOAUTH) .*");
        assertThat(Uploader.put(server, way, "own", FIRST)).isEqualTo(OK);
        assertStored("k", "");
        awaitRows(server, "k", PIECE_ROWS + 1); // The sweeper deletes these after their lease.
    }

    // ---- HTTP ----

    @Test
    void theConditionsAndTheTimeToLiveOfAPutApply() throws IOException {
        Answer created = client.http("PUT /v1/key?key=k&ttl=9h", FIRST, "If-None-Match: *\r\n");
        Answer refused = client.http("PUT /v1/key?key=k", SECOND, "If-None-Match: *\r\n");
        assertProblem(refused, 412, "precondition-failed");
        assertThat(refused.header("etag")).isEqualTo(created.header("etag"));
        assertProblem(client.http("PUT /put?key=k", SECOND, "If-None-Match: *\r\n"), 412, "precondition-failed");
        awaitRows(server, "k", 3 * PIECE_ROWS);
        assertThat(client.call("TTL", "k")).matches(":32\\d{3}");

        client.http("PUT /v1/key?key=k", SECOND, "If-Match: " + created.header("etag") + "\r\n");
        assertStored("k", SECOND);
        assertThat(client.call("TTL", "k")).isEqualTo(":-1");
    }

    @Test
    void aRepeatedUploadGetsItsFirstAnswer() throws IOException {
        String name = "Idempotency-Key: \"upload\"\r\n";
        String tag = client.http("PUT /v1/key?key=k", FIRST + "a", name).header("etag");
        client.call("APPEND", "k", "later");

        assertThat(client.http("PUT /v1/key?key=k", FIRST + "a", name).header("etag"))
                .isNotEmpty()
                .isEqualTo(tag);
        assertThat(client.http("PUT /v1/key?key=k", FIRST + "b", name).status()).isEqualTo(422);
        assertThat(client.http("PUT /v1/key?key=k&ttl=1h", FIRST + "a", name).status())
                .isEqualTo(422);
        awaitRows(server, "k", 3 * PIECE_ROWS + 1);
        assertStored("k", FIRST + "alater");
    }

    @Test
    void pipelinedRequestsKeepTheirOrderAfterTheClientHasEndedItsOutput() throws IOException {
        try (RawClient http = new RawClient(server.httpAddress())) {
            String length = "Content-Length: " + SECOND.length() + "\r\n";
            assertThat(http.exchange(head("PUT /put?key=j", length, "Expect: 100-continue\r\n"))
                            .status())
                    .isEqualTo(100);
            http.send(SECOND
                            + RawClient.put("j", "last")
                            + RawClient.put("k", "first")
                            + RawClient.put("k", FIRST + FIRST))
                    .endOutput();
            for (int i = 0; i < 4; i++) {
                assertThat(http.answer().status()).isEqualTo(200);
            }
        }
        assertStored("j", "last");
        assertStored("k", FIRST + FIRST);
    }

    // ---- Redis ----

    @Test
    void allOptionsOfSetApply() throws IOException {
        List<List<String>> commands = List.of(
                List.of("SET", "k", FIRST, "XX"),
                List.of("SET", "k", "old", "EX", "9000"),
                List.of("SETNX", "k", FIRST),
                List.of("SET", "k", FIRST, "IFEQ", "x".repeat(40_000)),
                List.of("SET", "k", FIRST, "IFNE", "old"),
                List.of("SET", "k", FIRST, "EX", "0"),
                List.of("SETNX", "k", FIRST, "more"),
                List.of("set", "k", SECOND, "IFEQ", "old", "GET", "KEEPTTL"),
                List.of("PERSIST", "k"));
        assertThat(client.callAll(commands))
                .containsExactly(
                        "$-1",
                        "+OK",
                        ":0",
                        "$-1",
                        "$-1",
                        "-ERR invalid expire time in 'set' command",
                        "-ERR wrong number of arguments for 'setnx' command",
                        "$3 old",
                        ":1");
        assertStored("k", SECOND);
        awaitRows(server, "k", 2 * PIECE_ROWS);
        assertThat(client.call("SET", "k", FIRST, "GET").equals(("$" + SECOND.length() + " " + SECOND).strip()))
                .isTrue();
        assertStored("k", FIRST);

        assertThat(client.call("SET", "k", FIRST, "EXAT", "1")).isEqualTo("+OK");
        assertThat(client.call("EXISTS", "k")).isEqualTo(":0");
        assertThat(client.call("PSETEX", "k", "50", FIRST)).isEqualTo("+OK");
        awaitRows(server, "k", 0);
    }

    @Test
    void aSetFollowsTheEarlierCommandsOfItsConnection() {
        List<List<String>> commands = List.of(
                List.of("SELECT", "3"),
                List.of("FLUSHDB"),
                List.of("SADD", "k", "member"),
                List.of("SETEX", "k", "9000", FIRST),
                List.of("APPEND", "k", "x"),
                List.of("PERSIST", "k"),
                List.of("SELECT", "0"),
                List.of("SETNX", "k", SECOND),
                List.of("MULTI"),
                List.of("SET", "k", FIRST));
        assertThat(client.callAll(commands))
                .containsExactly(
                        "+OK", "+OK", ":1", "+OK", ":" + (FIRST.length() + 1), ":1", "+OK", ":1", "+OK", "+QUEUED");
        assertThat(client.call("EXEC")).contains("--max-value-bytes");
    }

    @Test
    void onlyTheFinishHasEvents() throws IOException {
        client.call("CONFIG", "SET", "notify-keyspace-events", "KAn");
        try (QuotaClient listener = new QuotaClient(server)) {
            listener.call("SUBSCRIBE", "__keyspace@0__:k");
            client.call("SETEX", "k", "9000", FIRST);
            client.http("PUT /put?key=k", SECOND);
            client.call("DEL", "k");
            for (String event : List.of("new", "set", "expire", "set", "del")) {
                assertThat(listener.redis.reply()).endsWith(" " + event);
            }
        }
    }

    @Test
    void aLengthBeyondTheLimitOfRedisIsRefusedAtOnce() throws IOException {
        try (RawClient redis = new RawClient(requireNonNull(server.respAddress()))) {
            assertThat(redis.send("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$9000000000\r\n")
                            .line())
                    .startsWith("-ERR Protocol error: invalid bulk length")
                    .contains("--max-string-bytes");
        }
    }
}
