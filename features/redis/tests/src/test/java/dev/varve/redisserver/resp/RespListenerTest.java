package dev.varve.redisserver.resp;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.http.options.Timeouts;
import dev.varve.server.ManualTime;
import dev.varve.server.StoppedTime;
import dev.varve.server.VarveServer;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class RespListenerTest {

    @TempDir
    private Path directory;

    private VarveServer server;
    private RedisSocket client;

    @BeforeEach
    void start() throws IOException {
        server = new StoppedTime()
                .start(ServerOptions.builder(directory.resolve("data"))
                        .http("127.0.0.1", 0)
                        .resp(new ClusterSettings.Address("127.0.0.1", 0))
                        .build());
        client = connect();
    }

    @AfterEach
    void stop() throws IOException {
        client.close();
        server.close();
    }

    private RedisSocket connect() throws IOException {
        return new RedisSocket(Objects.requireNonNull(server.respAddress()).getPort());
    }

    private String revision(String key) throws Exception {
        return send("GET", "/v1/key?key=" + key, "")
                .headers()
                .firstValue("ETag")
                .orElseThrow();
    }

    private String http(String method, String target, String body) throws Exception {
        return send(method, target, body).body();
    }

    private HttpResponse<String> send(String method, String target, String body) throws Exception {
        HttpRequest request = HttpRequest.newBuilder(
                        URI.create("http://127.0.0.1:" + server.httpAddress().getPort() + target))
                .method(method, BodyPublishers.ofString(body))
                .build();
        try (HttpClient http = HttpClient.newHttpClient()) {
            return http.send(request, BodyHandlers.ofString());
        }
    }

    @Test
    void redisAndHttpClientsSeeTheSameKeys() throws Exception {
        assertThat(client.call("SET", "city", "Uppsala")).isEqualTo("+OK");
        assertThat(http("GET", "/v1/key?key=city", "")).isEqualTo("Uppsala");
        http("PUT", "/v1/key?key=n", "41");
        assertThat(client.call("INCR", "n")).isEqualTo(":42");
    }

    @Test
    void theReplyToHelloHasAllFields() throws Exception {
        assertThat(client.call("HELLO", "3"))
                .startsWith("%7 $6 server $5 redis $7 version $5 7.4.7 $5 proto :3 $2 id :")
                .endsWith("$4 mode $10 standalone $4 role $6 master $7 modules *0");
        assertThat(client.call("GET", "none")).isEqualTo("_");
        assertThat(client.call("HELLO", "2")).startsWith("*14 ").contains("$5 proto :2");
        assertThat(client.call("GET", "none")).isEqualTo("$-1");
        assertThat(client.call("HELLO", "4")).isEqualTo("-NOPROTO unsupported protocol version");
    }

    @Test
    @Tag("proof")
    void pipelinedCommandsAreAnsweredInOrder() throws Exception {
        StringBuilder sent = new StringBuilder();
        for (int i = 0; i < 1000; i++) {
            sent.append("INCR n\r\nSET k ").append(i).append("\r\nGET k\r\nPING\r\n");
        }
        client.write(sent.toString().getBytes(ISO_8859_1));
        for (int i = 0; i < 1000; i++) {
            assertThat(List.of(client.reply(), client.reply(), client.reply(), client.reply()))
                    .containsExactly(
                            ":" + (i + 1), "+OK", "$" + Integer.toString(i).length() + " " + i, "+PONG");
        }
    }

    @Test
    void commandsThatArriveTogetherAreOneRecord() throws Exception {
        long records = server.store().state().log().lastIndex();
        client.sendAll(List.of(
                List.of("SET", "a", "1"),
                List.of("SET", "b", "2"),
                List.of("SET", "a", "3"),
                List.of("SET", "", "4"),
                List.of("SET", "c", "5"),
                List.of("INCR", "a"),
                List.of("SET", "d", "6"),
                List.of("GET", "a")));

        assertThat(List.of(client.reply(), client.reply(), client.reply())).containsOnly("+OK");
        assertThat(client.reply()).startsWith("-ERR ");
        assertThat(List.of(client.reply(), client.reply(), client.reply(), client.reply()))
                .containsExactly("+OK", ":4", "+OK", "$1 4");
        assertThat(List.of(revision("b"), revision("c"), revision("d"))).doesNotHaveDuplicates();
        assertThat(server.store().state().log().lastIndex()).isEqualTo(records + 1);
    }

    @Test
    void largeValuesComeBackWhole() throws Exception {
        String value = "0123456789".repeat(100_000);
        assertThat(client.call("SET", "large", value)).isEqualTo("+OK");
        assertThat(client.call("GET", "large")).isEqualTo("$1000000 " + value);
        assertThat(client.call("MGET", "large", "large").length()).isGreaterThan(2_000_000);
        String tooLarge = "x".repeat(20 << 20);
        assertThat(client.call("GETSET", "large", tooLarge)).startsWith("-ERR ");
        assertThat(client.call("STRLEN", "large")).isEqualTo(":1000000");
    }

    @Test
    void aScanReturnsEveryKeyOnce() throws Exception {
        Set<String> keys = new TreeSet<>();
        for (int i = 0; i < 137; i++) {
            keys.add("app:" + i);
            client.call("SET", "app:" + i, "v");
            client.call("SET", "other:" + i, "v");
        }
        List<String> found = new ArrayList<>();
        String cursor = "0";
        do {
            String reply = client.call("SCAN", cursor, "MATCH", "app:*", "COUNT", "10");
            Matcher next = Pattern.compile("^\\*2 \\$\\d+ (\\d+) \\*\\d+").matcher(reply);
            assertThat(next.find()).as(reply).isTrue();
            cursor = next.group(1);
            Matcher key = Pattern.compile("app:\\d+").matcher(reply);
            while (key.find()) {
                found.add(key.group());
            }
        } while (!cursor.equals("0"));
        assertThat(found).containsExactlyInAnyOrderElementsOf(keys);
        assertThat(client.call("SCAN", "12345")).isEqualTo("-ERR invalid cursor");
        assertThat(client.call("DBSIZE")).isEqualTo(":274");
    }

    @Test
    void aChangeOfAWatchedKeyStopsTheTransaction() throws Exception {
        client.call("SET", "k", "1");
        client.call("WATCH", "k");
        try (RedisSocket other = connect()) {
            other.call("SET", "k", "2");
        }
        client.call("MULTI");
        client.call("SET", "k", "3");
        assertThat(client.call("EXEC")).isEqualTo("*-1");
        assertThat(client.call("GET", "k")).isEqualTo("$1 2");
    }

    @Test
    void aLockIsReleasedAndRenewedByItsOwnerOnly() throws Exception {
        String release = """
                if redis.call("get",KEYS[1]) == ARGV[1] then
                    return redis.call("del",KEYS[1])
                else
                    return 0
                end""";
        String renew = """
                -- renews
                local token = redis.call('GET', KEYS[1])
                if not token or token ~= ARGV[1] then
                  return 0
                end
                redis.call('PEXPIRE', KEYS[1], tonumber(ARGV[2]))
                return 1
                """;
        client.call("SET", "lock", "mine", "NX", "PX", "60000");

        assertThat(client.call("EVAL", release, "1", "lock", "other")).isEqualTo(":0");
        assertThat(client.call("EVAL", renew, "1", "lock", "other", "90000")).isEqualTo(":0");
        assertThat(client.call("EVAL", renew, "1", "lock", "mine", "90000")).isEqualTo(":1");
        assertThat(client.call("TTL", "lock")).isEqualTo(":90");
        String extend = """
                local token = redis.call('get', KEYS[1])
                if not token or token ~= ARGV[1] then
                    return 0
                end
                local expiration = redis.call('pttl', KEYS[1])
                if not expiration then
                    expiration = 0
                end
                if expiration < 0 then
                    return 0
                end

                local newttl = ARGV[2]
                if ARGV[3] == "0" then
                    newttl = ARGV[2] + expiration
                end
                redis.call('pexpire', KEYS[1], newttl)
                return 1
                """;
        assertThat(client.call("EVAL", extend, "1", "lock", "mine", "10000", "0"))
                .isEqualTo(":1");
        assertThat(client.call("TTL", "lock")).isEqualTo(":100");
        String name = client.call("SCRIPT", "LOAD", release).split(" ", -1)[1];
        assertThat(client.call("EVALSHA", name, "1", "lock", "mine")).isEqualTo(":1");
        assertThat(client.call("EXISTS", "lock")).isEqualTo(":0");

        assertThat(client.call("EVALSHA", "0".repeat(40), "1", "lock", "mine"))
                .isEqualTo("-NOSCRIPT No matching script. Please use EVAL.");
        assertThat(client.call("EVAL", "return 1", "0")).isEqualTo(":1");
    }

    @Test
    void aClientCanDoWithoutRepliesForAWhile() throws Exception {
        client.send(List.of("CLIENT", "REPLY", "OFF"));
        client.send(List.of("SET", "k", "1"));
        assertThat(client.call("CLIENT", "REPLY", "ON")).isEqualTo("+OK");
        client.send(List.of("CLIENT", "REPLY", "SKIP"));
        client.send(List.of("INCR", "k"));
        assertThat(client.call("GET", "k")).isEqualTo("$1 2");
    }

    /** A web page can make a browser send it, with a command as its method or in its body. */
    @ParameterizedTest
    @ValueSource(strings = {"POST", "SET"})
    void anHttpRequestClosesTheConnection(String method) throws Exception {
        client.write((method + " /stolen HTTP/1.1\r\nHost: localhost\r\n\r\nSET stolen 1\r\n").getBytes(ISO_8859_1));
        assertThat(client.reply()).startsWith("-ERR Protocol error: this port is for Redis clients");
        assertThatThrownBy(client::reply).isInstanceOf(IOException.class);
        try (RedisSocket other = connect()) {
            assertThat(other.call("EXISTS", "stolen", "/stolen")).isEqualTo(":0");
        }
    }

    @Test
    void idleConnectionsStayOpen() throws IOException {
        ManualTime time = new ManualTime();
        stop();
        server = time.start(ServerOptions.builder(directory.resolve("data"))
                .http("127.0.0.1", 0)
                .resp(new ClusterSettings.Address("127.0.0.1", 0)));
        client = connect();
        assertThat(client.call("PING")).isEqualTo("+PONG");
        time.pass(Timeouts.defaults().idle(), 3); // The limit for HTTP.
        assertThat(client.call("PING")).isEqualTo("+PONG");
    }

    @Test
    void usersReachTheirOwnKeysOnly() throws Exception {
        client.call("SET", "app/a", "1");
        client.call("SET", "other", "1");
        String admin = secret("ann", "{\"rights\":[{\"admin\":true}]}");
        String app = secret("app", "{\"rights\":[{\"write\":\"app/\"}]}");
        client.call("AUTH", admin);
        http("PUT", "/v1/users/anonymous", "{\"rights\":[]}");

        try (RedisSocket stranger = connect()) {
            assertThat(stranger.call("GET", "app/a")).isEqualTo("-NOAUTH Authentication required.");
            assertThat(stranger.call("AUTH", "wrong")).startsWith("-WRONGPASS ");
            assertThat(stranger.call("HELLO", "3", "AUTH", "default", app)).startsWith("%7");
            assertThat(stranger.call("GET", "app/a")).isEqualTo("$1 1");
            assertThat(stranger.call("GET", "other")).startsWith("-NOPERM ");
            stranger.sendAll(
                    List.of(List.of("SET", "app/a", "1"), List.of("SET", "other", "2"), List.of("SET", "app/a", "1")));
            assertThat(stranger.reply()).isEqualTo("+OK");
            assertThat(stranger.reply()).startsWith("-NOPERM ");
            assertThat(stranger.reply()).isEqualTo("+OK");
            assertThat(stranger.call("FLUSHALL")).startsWith("-NOPERM ");
            assertThat(stranger.call("RENAME", "app/a", "other")).startsWith("-NOPERM ");
            assertThat(stranger.call("KEYS", "*")).isEqualTo("*1 $5 app/a");
            assertThat(stranger.call("DBSIZE")).isEqualTo(":1");
        }
        assertThat(client.call("DBSIZE")).isEqualTo(":2");
    }

    private String secret(String user, String rights) throws Exception {
        http("PUT", "/v1/users/" + user, rights);
        Matcher secret = Pattern.compile("vrv_[a-z0-9]{8}_[A-Za-z0-9_-]{43}")
                .matcher(http("POST", "/v1/users/" + user + "/secrets", ""));
        assertThat(secret.find()).isTrue();
        return secret.group();
    }
}
