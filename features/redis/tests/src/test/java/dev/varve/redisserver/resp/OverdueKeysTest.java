package dev.varve.redisserver.resp;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.server.StoppedTime;
import dev.varve.server.VarveServer;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** No client sees a key after its deadline. {@code -Dvarve.overdue.rounds=10000} is the long form. */
class OverdueKeysTest {

    private static final int ROUNDS = Integer.getInteger("varve.overdue.rounds", 100);

    /** The deadline counts from before the reply, so it has passed after a pause of at least this length. */
    private static final Duration PAUSE = Duration.ofMillis(3);

    private final HttpClient http = HttpClient.newHttpClient();
    private VarveServer server;
    private RedisSocket client;

    @BeforeEach
    void start(@TempDir Path directory) throws IOException {
        server = VarveServer.start(options(directory));
        client = connect(server);
    }

    private static ServerOptions options(Path directory) {
        return ServerOptions.builder(directory.resolve("data"))
                .http("127.0.0.1", 0)
                .resp(new ClusterSettings.Address("127.0.0.1", 0))
                .build();
    }

    private static RedisSocket connect(VarveServer to) throws IOException {
        return new RedisSocket(Objects.requireNonNull(to.respAddress()).getPort());
    }

    @AfterEach
    void stop() throws IOException {
        http.close();
        client.close();
        server.close();
    }

    private static void pause(Duration time) {
        for (long end = System.nanoTime() + time.toNanos(); System.nanoTime() - end < 0; ) {
            LockSupport.parkNanos(end - System.nanoTime());
        }
    }

    private void expire() throws IOException {
        assertThat(client.call("SET", "k", "7", "PX", "1")).isEqualTo("+OK");
        pause(PAUSE);
    }

    private HttpResponse<String> http(String method, String target, String... headers) throws Exception {
        HttpRequest.Builder request = HttpRequest.newBuilder(
                        URI.create("http://127.0.0.1:" + server.httpAddress().getPort() + target))
                .method(method, HttpRequest.BodyPublishers.noBody());
        return http.send(
                (headers.length == 0 ? request : request.headers(headers)).build(),
                HttpResponse.BodyHandlers.ofString());
    }

    @Test
    void aKeyIsGoneAtItsDeadline() throws IOException {
        Object nil = client.call("GET", "none");
        for (int i = 0; i < ROUNDS; i++) {
            expire();
            assertThat(client.call("GET", "k")).as("round %d", i).isEqualTo(nil);
        }
    }

    @Test
    void everyRedisCommandAnswersAsForAMissingKey() throws IOException {
        for (String command : List.of(
                "MGET k k",
                "EXISTS k",
                "PTTL k",
                "TYPE k",
                "STRLEN k",
                "KEYS *",
                "SCAN 0",
                "DBSIZE",
                "RANDOMKEY",
                "DEL k",
                "DEL k k",
                "EXPIRE k 100",
                "PERSIST k",
                "GETDEL k",
                "GETEX k EX 100",
                "RENAME k l",
                "SET k 1 XX",
                "SET k 1 NX GET",
                "INCR k",
                "APPEND k 1")) {
            client.call("FLUSHALL");
            Object expected = client.call(command.split(" ", -1));
            for (int i = 0; i < 5; i++) {
                expire();
                assertThat(client.call(command.split(" ", -1))).as(command).isEqualTo(expected);
            }
        }
    }

    @Test
    void everyRouteAnswersAsForAMissingKey() throws Exception {
        for (int i = 0; i < 10; i++) {
            for (String consistency : List.of("", "&consistency=stale")) {
                expire();
                assertThat(http("GET", "/v1/key?key=k" + consistency).statusCode())
                        .isEqualTo(404);
                expire();
                assertThat(http("HEAD", "/v1/key?key=k" + consistency).statusCode())
                        .isEqualTo(404);
                expire();
                assertThat(http("GET", "/v1/keys?count_only=true" + consistency).body())
                        .contains("\"count\":0");
            }
            expire();
            assertThat(http("PUT", "/v1/key?key=k", "If-Match", "*").statusCode())
                    .isEqualTo(412);
        }
    }

    @Test
    void aWatchedKeyThatExpiresStopsTheTransaction(@TempDir Path directory) throws IOException {
        StoppedTime time = new StoppedTime();
        try (VarveServer stopped = time.start(options(directory));
                RedisSocket watching = connect(stopped)) {
            watching.call("SET", "k", "7", "PX", "300");
            watching.call("WATCH", "k");
            assertThat(watching.call("EXISTS", "k")).isEqualTo(":1");
            time.advance(Duration.ofMillis(301));
            watching.call("MULTI");
            watching.call("SET", "l", "1");
            assertThat(watching.call("EXEC")).isEqualTo("*-1");
            assertThat(watching.call("EXISTS", "l")).isEqualTo(":0");
        }
    }

    @Test
    void theLatestDeadlineIsInTheFuture() throws IOException {
        client.call("SET", "k", "v");
        client.call("PEXPIREAT", "k", Long.toString(Long.MAX_VALUE));
        assertThat(client.call("PEXPIRETIME", "k")).isEqualTo(":" + Long.MAX_VALUE);
        assertThat(client.call("EXPIRETIME", "k")).isEqualTo(":9223372036854776");
        client.call("PEXPIREAT", "k", Long.toString(Long.MAX_VALUE - 1));
        assertThat(client.call("PEXPIRETIME", "k")).isEqualTo(":" + Long.MAX_VALUE);
    }

    @Test
    void infoCountsTheKeysThatHaveExpired() throws IOException {
        expire();
        for (int i = 0; i < 3000 && !client.call("INFO", "stats").contains("expired_keys:1"); i++) {
            pause(Duration.ofMillis(10));
        }
        assertThat(client.call("INFO", "stats")).contains("expired_keys:1");
    }
}
