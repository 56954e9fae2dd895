package dev.varve.server;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.http.options.Timeouts;
import dev.varve.server.RawClient.Answer;
import java.io.IOException;
import java.io.InputStream;
import java.lang.management.ManagementFactory;
import java.net.SocketException;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Reads of chunked strings on a single server. */
class DownloadTest extends DownloadCases {

    private final ManualTime time = new ManualTime();
    private VarveServer server;

    @BeforeAll
    void start(@TempDir Path directory) {
        server = time.start(ServerOptions.builder(directory)
                .http("127.0.0.1", 0)
                .resp(new ClusterSettings.Address("127.0.0.1", 0))
                .timeouts(Timeouts.defaults().withWrite(Duration.ofHours(1))));
    }

    @AfterAll
    void stop() {
        server.close();
    }

    @Override
    VarveServer server() {
        return server;
    }

    @Test
    @Tag("proof")
    void theLargestStringNeedsLittleHeap() throws IOException {
        int step = 128 * MIB;
        chunk("k", random(4 * MIB));
        sparse("k", 4 * step);
        long before = liveBytes();
        try (RawClient http = beginHttp();
                RawClient resp = beginRedis(slowRedis(), 4 * step)) {
            for (int i = 0; i < 3; i++) {
                skip(http, step);
                skip(resp, step);
                assertThat(liveBytes() - before).isLessThan(8L * MIB);
            }
            assertThat(List.of(end(http, step), end(resp, step))).containsOnly("old");
        }
    }

    private static long liveBytes() {
        System.gc();
        return ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getUsed();
    }

    @Test
    void aClientThatLeavesFreesItsSnapshot() throws IOException {
        sparse("k", LONG);
        try (RawClient _ = beginHttp();
                RawClient _ = beginRedis(slowRedis(), LONG)) {
            assertThat(snapshots()).isGreaterThanOrEqualTo(2);
        }
        assertThat(get("/v1/key?key=k", "Range: bytes=" + LONG + "-\r\n").status())
                .isEqualTo(416);
        ShardedCluster.until("all snapshots are closed", () -> snapshots() == 0);
    }

    private int snapshots() {
        return server.served().replica().store().stats().openSnapshots();
    }

    @Test
    @Tag("proof")
    void aSlowDownloadUsesUpNoTimeOfItsOwnOrOfLaterCommands() throws IOException {
        sparse("k", LONG);
        try (RawClient http = beginHttp();
                RawClient resp = slowRedis().send("GET k\r\nINCR n\r\nDBSIZE\r\n")) {
            assertThat(resp.line()).isEqualTo("$" + LONG);
            time.pass(Duration.ofSeconds(3), 15);

            assertThat(List.of(end(http, LONG), end(resp, LONG))).containsOnly("old");
            assertThat(List.of(resp.line(), resp.line(), resp.line())).containsExactly("", ":1", ":2");
        }
    }

    @Test
    @Tag("proof")
    void pushesWaitBehindAStreamedReply() throws IOException {
        sparse("k", LONG);
        try (RawClient client = slowRedis();
                RawClient witness = slowRedis()) {
            assertThat(client.send("MONITOR\r\n").line()).isEqualTo("+OK");
            beginRedis(client, LONG);
            assertThat(witness.send("MONITOR\r\n").line()).isEqualTo("+OK");
            redis("SET", "other", "1");
            assertThat(witness.line()).contains("other");

            assertThat(end(client, LONG)).isEqualTo("old");
            assertThat(client.line()).isEmpty();
            String line = client.line();
            assertThat(line.contains("MONITOR") ? client.line() : line).contains("other");
        }
    }

    @Test
    void aDownloadEndsWhenItsUserLosesTheRight() throws IOException {
        sparse("k", LONG);
        change("PUT /v1/users/reader", "{\"rights\":[{\"read\":\"k\"}]}");
        String secret = Pattern.compile("vrv_[a-z0-9]{8}_[\\w-]{43}")
                .matcher(change("POST /v1/users/reader/secrets", ""))
                .results()
                .findFirst()
                .orElseThrow()
                .group();
        String authorization = "Authorization: Bearer " + secret + "\r\n";
        try (RawClient http = beginHttp(authorization);
                RawClient resp = slowRedis()) {
            assertThat(resp.send("AUTH " + secret + "\r\n").line()).isEqualTo("+OK");
            beginRedis(resp, LONG);
            change("PUT /v1/users/reader", "{\"rights\":[{\"read\":\"other\"}]}");

            assertThatThrownBy(() -> end(http, LONG)).isInstanceOf(SocketException.class);
            assertThatThrownBy(() -> end(resp, LONG)).isInstanceOf(SocketException.class);
        }
        assertThat(get("/v1/key?key=k", authorization).status()).isEqualTo(403);
    }

    private String change(String line, String body) throws IOException {
        try (RawClient client = new RawClient(server.httpAddress())) {
            Answer answer = client.exchange(RawClient.head(line, "Content-Length: " + body.length() + "\r\n") + body);
            assertThat(answer.status()).as(answer.text()).isBetween(200, 204);
            return answer.text();
        }
    }

    @Test
    void aSparseStringIsListedWithItsLengthAndCountedWithItsSpace() throws IOException {
        sparse("k", 100 * MIB);
        assertThat(get("/v1/keys?sizes=true").text()).contains("{\"key\":\"k\",\"bytes\":" + 100 * MIB + ",");
        assertThat(get("/v1/keys?types=true").text()).contains("\"type\":\"string\",\"size\":" + 100 * MIB + "}");
        assertThat(get("/v1/admin/usage").text()).containsPattern("\"keys\":1,\"bytes\":\\d{1,4},");
    }

    /** The client of 0.6.0 would pass over an entry with a type. */
    @Test
    void aListHasTheValueOfAVeryLongStringByDefault() throws IOException {
        sparse("k", 65 * MIB);
        URI keys = URI.create("http://127.0.0.1:" + server.httpAddress().getPort() + "/v1/keys");
        try (InputStream body = keys.toURL().openStream()) {
            assertThat(body.readNBytes(30)).asString(UTF_8).isEqualTo("{\"entries\":[{\"key\":\"k\",\"value6");
        }
    }
}
