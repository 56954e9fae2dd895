package dev.varve.server;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.redisserver.resp.RedisSocket;
import dev.varve.server.RawClient.Answer;
import java.io.DataInputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.FutureTask;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;

/** Reads of chunked strings on both ports. A subclass chooses the node to which the clients connect. */
@Timeout(180)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
abstract class DownloadCases {

    static final int MIB = 1 << 20;

    /** Far more than the buffers of two sockets take. */
    static final int LONG = 16 * MIB;

    private static final String TEXT =
            new String("a \"quoted\" é, 😀 and more\n".repeat(10_000).getBytes(UTF_8), ISO_8859_1);

    abstract VarveServer server();

    @BeforeEach
    void clear() throws IOException {
        assertThat(redis("FLUSHALL")).isEqualTo("+OK");
    }

    @Test
    void everyRouteAnswersAlikeForBothForms() throws IOException {
        redis("HSET", "h", "field", "value");
        redis("MSET", "j", "before", "l", "after");
        for (String value : List.of(TEXT, random(300_000), "\0".repeat(70_000) + "x")) {
            redis("SET", "k", value);
            List<String> plain = answers();
            chunk("k", value);
            assertThat(answers()).isEqualTo(plain);
        }
    }

    private List<String> answers() throws IOException {
        List<String> answers = new ArrayList<>();
        for (String target : List.of(
                "/read?key=k",
                "/v1/key?key=k",
                "/v1/items?key=k",
                "/range?start=a&end=z",
                "/v1/keys",
                "/v1/keys?reverse=true",
                "/v1/keys?start=j&limit=1&end=l",
                "/v1/keys?limit=2",
                "/v1/keys?keys_only=true",
                "/v1/keys?count_only=true",
                "/v1/keys?types=true",
                "/v1/keys?items=true",
                "/v1/keys?sizes=true",
                "/v1/keys?delimiter=/")) {
            Answer answer = get(target);
            assertThat(answer.status()).as(target).isEqualTo(target.startsWith("/v1/items") ? 409 : 200);
            answers.add(target + " " + summary(answer));
        }
        answers.add(summary(get("/read?key=k", "Accept: application/json\r\n")));
        answers.add(summary(get("/v1/keys", "Accept: application/x-ndjson\r\n")));
        for (String range : List.of("0-65535", "8191-8192", "100-", "-3", "9000000-")) {
            answers.add(summary(get("/v1/key?key=k", "Range: bytes=" + range + "\r\n")));
        }
        try (RawClient client = new RawClient(server().httpAddress())) {
            answers.add(client.send(RawClient.head("HEAD /v1/key?key=k"))
                    .answerWithoutBody()
                    .header("content-length"));
        }
        answers.add(redis("SCAN", "0", "TYPE", "string"));
        return answers;
    }

    private static String summary(Answer answer) {
        String body = new String(answer.body(), ISO_8859_1).replaceAll("\"revision\":\"[^\"]*\"", "");
        return answer.status() + " " + answer.header("content-type") + " " + answer.header("content-range") + " "
                + brief(body);
    }

    @Test
    void conditionsAndExpiryConcernTheWholeString() throws IOException {
        sparse("k", MIB);
        redis("EXPIRE", "k", "1000");
        Answer whole = get("/v1/key?key=k");
        String tag = whole.header("etag") + "\r\n";
        assertThat(whole.header("varve-expires-in")).isNotEmpty();
        assertThat(get("/v1/key?key=k", "If-None-Match: " + tag).status()).isEqualTo(304);
        assertThat(get("/v1/key?key=k", "If-Range: " + tag, "Range: bytes=-3\r\n")
                        .text())
                .isEqualTo("old");

        redis("SETRANGE", "k", "0", "new");
        assertThat(get("/v1/key?key=k", "If-Match: " + tag).status()).isEqualTo(412);
        assertThat(get("/v1/key?key=k", "If-Range: " + tag, "Range: bytes=-3\r\n")
                        .body()
                        .length)
                .isEqualTo(MIB);

        redis("PEXPIRE", "k", "0");
        assertThat(get("/v1/key?key=k").status()).isEqualTo(404);
    }

    @Test
    void longRepliesKeepTheirPlaceInAPipeline() throws IOException {
        String value = random(MIB + 100);
        redis("SET", "k", value);
        assertPipeline(value);
        chunk("k", value);
        assertPipeline(value);
    }

    private void assertPipeline(String value) throws IOException {
        redis("DEL", "n");
        try (RedisSocket client = connect()) {
            client.sendAll(Stream.of("INCR n", "GET k", "PING", "GETRANGE k 7 -9", "INCR n", "DEL k", "GET k")
                    .map(line -> List.of(line.split(" ")))
                    .toList());
            for (String expected : List.of(
                    ":1", bulk(value), "+PONG", bulk(value.substring(7, value.length() - 8)), ":2", ":1", "$-1")) {
                assertThat(brief(client.reply())).isEqualTo(brief(expected));
            }
        }
    }

    @Test
    @Tag("proof")
    void aStringAboveTheValueLimitIsStreamedBetweenWrites() throws IOException {
        int length = 65 * MIB;
        sparse("k", length);
        assertThat(redis("MGET", "k", "k", "k")).startsWith("-ERR").contains("--memory");
        try (RawClient client = slowRedis().send("INCR n\r\nGET k\r\nINCR n\r\n")) {
            assertThat(List.of(client.line(), client.line())).containsExactly(":1", "$" + length);
            assertThat(end(client, length)).isEqualTo("old");
            assertThat(List.of(client.line(), client.line())).containsExactly("", ":2");
        }
    }

    @Test
    @Tag("proof")
    void aDownloadKeepsItsValueWhenTheKeyIsEditedOrReplaced() throws IOException {
        assertThat(endsAfter("SETRANGE", "k", String.valueOf(LONG - 3), "new")).containsExactly("old", "old");
        assertThat(endsAfter("SET", "k", "plain")).containsExactly("old", "old");
    }

    /** Returns the last bytes of a download on each port, during which a command has run. */
    final List<String> endsAfter(String... command) throws IOException {
        sparse("k", LONG);
        try (RawClient http = beginHttp();
                RawClient resp = beginRedis(slowRedis(), LONG)) {
            assertThat(redis(command)).doesNotStartWith("-");
            return List.of(end(http, LONG), end(resp, LONG));
        }
    }

    @Test
    @Tag("proof")
    void aKeyThatKeepsChangingItsFormIsReadInOneOfThem() throws Exception {
        redis("SET", "k", "old");
        var stop = new AtomicBoolean();
        var writer = new FutureTask<>(() -> {
            try (RedisSocket client = connect()) {
                while (!stop.get()) {
                    client.call("SETRANGE", "k", String.valueOf(MIB), "old");
                    client.call("SET", "k", "old");
                }
            }
            return true;
        });
        Thread.startVirtualThread(writer);
        String chunked = "old" + "\0".repeat(MIB - 3) + "old";
        try {
            for (int i = 0; i < 30; i++) {
                assertThat(brief(get("/v1/key?key=k").text())).isIn("old", brief(chunked));
                assertThat(brief(redis("GET", "k"))).isIn("$3 old", brief(bulk(chunked)));
            }
        } finally {
            stop.set(true);
            writer.get();
        }
    }

    // ---- Tools ----

    final void chunk(String key, String value) throws IOException {
        redis("DEL", key);
        assertThat(redis("SETRANGE", key, "0", value)).isEqualTo(":" + value.length());
    }

    /** Makes a string of zeros that ends with {@code old}. */
    final void sparse(String key, int length) throws IOException {
        assertThat(redis("SETRANGE", key, String.valueOf(length - 3), "old")).isEqualTo(":" + length);
    }

    final RawClient beginHttp(String... headers) throws IOException {
        RawClient client = new RawClient(server().httpAddress(), 64 << 10);
        assertThat(client.send(RawClient.head("GET /v1/key?key=k", headers))
                        .answerWithoutBody()
                        .status())
                .isEqualTo(200);
        return client;
    }

    final RawClient slowRedis() throws IOException {
        return new RawClient(Objects.requireNonNull(server().respAddress()), 64 << 10);
    }

    static RawClient beginRedis(RawClient client, int length) throws IOException {
        assertThat(client.send("GET k\r\n").line()).isEqualTo("$" + length);
        return client;
    }

    /** Reads the rest of a value, and returns its last three bytes. */
    static String end(RawClient client, int restBytes) throws IOException {
        skip(client, restBytes - 3);
        return new String(client.input().readNBytes(3), ISO_8859_1);
    }

    static void skip(RawClient client, int bytes) throws IOException {
        DataInputStream in = new DataInputStream(client.input());
        byte[] buffer = new byte[64 << 10];
        for (int left = bytes; left > 0; left -= buffer.length) {
            in.readFully(buffer, 0, Math.min(left, buffer.length));
        }
    }

    final Answer get(String target, String... headers) throws IOException {
        try (RawClient client = new RawClient(server().httpAddress())) {
            return client.exchange(RawClient.head("GET " + target, headers));
        }
    }

    final String redis(String... command) throws IOException {
        try (RedisSocket client = connect()) {
            return client.call(command);
        }
    }

    private RedisSocket connect() throws IOException {
        return new RedisSocket(Objects.requireNonNull(server().respAddress()).getPort());
    }

    static String random(int length) {
        byte[] bytes = new byte[length];
        new Random(length).nextBytes(bytes);
        return new String(bytes, ISO_8859_1);
    }

    private static String bulk(String value) {
        return ("$" + value.length() + " " + value).strip();
    }

    /** Keeps the message of a failure short. */
    private static String brief(String text) {
        return text.length() < 500 ? text : text.length() + " bytes with the hash " + text.hashCode();
    }
}
