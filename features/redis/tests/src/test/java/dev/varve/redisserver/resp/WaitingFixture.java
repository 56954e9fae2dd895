package dev.varve.redisserver.resp;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.server.Accounts;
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
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A server for tests of clients that wait. After each test, closed connections must have left nothing behind. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(120)
abstract class WaitingFixture {

    private final HttpClient http = HttpClient.newHttpClient();
    private final List<RedisSocket> opened = new ArrayList<>();
    VarveServer server;

    /** A connection that never waits. */
    RedisSocket other;

    static VarveServer start(Path directory) {
        return VarveServer.start(ServerOptions.builder(directory)
                .http("127.0.0.1", 0)
                .resp(new ClusterSettings.Address("127.0.0.1", 0))
                .eventLoops(2)
                .requestMemoryBytes(32 << 20)
                .build());
    }

    @BeforeAll
    void startServer(@TempDir Path directory) {
        server = start(directory);
    }

    @AfterAll
    void stopServer() {
        server.close();
        http.close();
    }

    @BeforeEach
    void emptyStore() throws IOException {
        other = connect();
        assertThat(other.call("FLUSHALL")).isEqualTo("+OK");
    }

    @AfterEach
    void nothingIsLeft() throws Exception {
        for (RedisSocket client : opened) {
            client.close();
        }
        opened.clear();
        for (String name : List.of(
                "redis_blocked_clients",
                "redis_subscribers",
                "redis_waiting_bytes",
                "request_memory_bytes",
                "unsent_bytes")) {
            awaitMetric("varve_" + name, 0);
        }
        Accounts.awaitEmpty(server);
    }

    RedisSocket connect() throws IOException {
        opened.add(new RedisSocket(Objects.requireNonNull(server.respAddress()).getPort()));
        return opened.getLast();
    }

    /** Creates a user, and returns a connection that has logged in. */
    RedisSocket connectAs(String user, String rights) throws Exception {
        grant(user, rights);
        String answer = http("POST", "/v1/users/" + user + "/secrets", "");
        RedisSocket client = connect();
        assertThat(client.call("AUTH", answer.replaceAll("(?s).*\"secret\":\"([^\"]*)\".*", "$1")))
                .isEqualTo("+OK");
        return client;
    }

    void grant(String user, String rights) throws Exception {
        http("PUT", "/v1/users/" + user, "{\"rights\":[" + rights.replace('\'', '"') + "]}");
    }

    String http(String method, String target, String body) throws Exception {
        URI uri = URI.create("http://127.0.0.1:" + server.httpAddress().getPort() + target);
        HttpResponse<String> answer = http.send(
                HttpRequest.newBuilder(uri)
                        .method(method, BodyPublishers.ofString(body))
                        .build(),
                BodyHandlers.ofString());
        assertThat(answer.statusCode()).as(answer.body()).isLessThan(300);
        return answer.body();
    }

    void awaitMetric(String name, long value) throws Exception {
        String line = "\n" + name + " " + value + ".0\n";
        until(line, () -> http("GET", "/metrics", "").contains(line));
    }

    static void until(String what, Callable<Boolean> condition) throws Exception {
        long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(60);
        while (!condition.call()) {
            assertThat(System.nanoTime() - end).as("in time: %s", what).isNegative();
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(2));
        }
    }

    static void send(RedisSocket client, String... lines) throws IOException {
        client.sendAll(List.of(lines).stream()
                .map(line -> List.of(line.split(" ", -1)))
                .toList());
    }

    /** Returns the next reply without the lengths of its strings. */
    static String next(RedisSocket client) throws IOException {
        return client.reply().replaceAll("\\$\\d+ ?", "");
    }

    static String call(RedisSocket client, String line) throws IOException {
        send(client, line);
        return next(client);
    }
}
