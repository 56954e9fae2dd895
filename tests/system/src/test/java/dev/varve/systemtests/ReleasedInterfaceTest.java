package dev.varve.systemtests;

import static dev.varve.systemtests.ReleasedLists.released;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.client.ToolClient;
import dev.varve.client.VarveClient;
import dev.varve.protocol.ErrorCode;
import dev.varve.testkit.network.FreePort;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * What the last release offered to programs and dashboards is still there. {@link ReleasedLists} has its requests,
 * replies and metrics, and {@link ReleasedPrograms} its Java calls. A test of module {@code cli} does the same for
 * commands and options, and {@link ReleasedShardsInterfaceTest} for what needs shards.
 */
@Timeout(300)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class ReleasedInterfaceTest {

    private static ServerProcess server;
    private static int redisPort;
    private static SelfSignedCertificate tls;
    private static ReleasedPrograms programs;

    private final HttpClient http =
            HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();

    @TempDir
    private Path directory;

    /** Starts a cluster of one node. It has a certificate, and also takes plain requests. */
    @BeforeAll
    static void start(@TempDir Path home) throws Exception {
        tls = SelfSignedCertificate.create(home);
        redisPort = FreePort.find();
        server = new ServerProcess(
                home,
                List.of("-Xmx160m", "-XX:TieredStopAtLevel=1"),
                "--memory=40MiB",
                "--node-id=n1",
                "--raft=127.0.0.1:" + FreePort.find(),
                "--bootstrap",
                "--resp=127.0.0.1:" + redisPort,
                "--tls-cert=" + tls.certificate(),
                "--tls-key=" + tls.key(),
                "--insecure");
        server.launch();
        programs = ReleasedPrograms.compile(home.resolve("classes"));
        server.awaitReady();
    }

    @AfterAll
    static void stop() {
        server.close();
    }

    @Test
    void theExamplesRunUnchanged() throws Exception {
        assertThat(programs.run("FirstSteps", directory.resolve("planets"))).isEqualToNormalizingNewlines("""
                pluto: not a planet
                planet/3/earth: 12756 km
                planet/4/mars: 6792 km
                """);
        assertThat(programs.run("Inbox", directory.resolve("inbox"))).isEqualToNormalizingNewlines("""
                before: 5, now: 6
                newest: [one more, message 5 to Ada]
                imported: 3
                """);
    }

    @Test
    void theDocumentedCallsOfTheEmbeddedStoreRunUnchanged() throws Exception {
        ReleasedArchive.unpack("0.6.0/server", directory);
        assertThat(programs.run("EmbeddedCalls", directory.resolve("server/data"), directory))
                .isEqualToNormalizingNewlines("""
                key: 1, none: null
                hits: 1, updates: false, true
                long value: 0
                session=ann
                change: session=ann
                backup: true
                copied: true
                copy: 3
                moved/list is a list of 2
                collections: 2
                wrong-type
                chunked: true
                wrong-type
                """);
    }

    @Test
    void theDocumentedCallsOfTheClientRunUnchanged() throws Exception {
        String url = server.url().replace("http:", "https:");
        assertThat(programs.run("ClientCalls", url, tls.certificate(), directory.resolve("value")))
                .isEqualToNormalizingNewlines("""
                a: 1, hits: 1, none: null
                condition failed
                refreshed: 2, expires: true
                batch: [2], 5
                page: 2 of 3, next: calls/b
                calls/a=2
                calls/b=3
                calls/hits=5
                revisions: true, true
                stays: calls/a
                watch: calls/w=1, connected: true
                action: calls/w=2
                follow: calls/w deleted, ended: false
                copy: 1
                position lost
                from a file: 11, true
                sizes: calls/a=streamed, []
                types: calls/list is a list of 1, ttl null
                refused: wrong-type
                calls/list is a list of 1, ttl null, one of 2
                calls/a=streamed
                calls/list is a list of 1, ttl null
                calls/a=streamed
                calls/list has x
                left: 0
                unreachable
                """);
    }

    @Test
    void theFirstRoutesAndHeadersAreThere() throws Exception {
        for (String line : released("routes.txt")) {
            String[] route = line.split(" ", -1);
            assertThat(send(route[0], server.url() + route[1]).statusCode())
                    .as(line)
                    .isNotIn(404, 405);
        }
        headersMeanWhatTheyMeant(server.url());
    }

    @Test
    @Order(1) // The first key with a deadline hides a metric for ten seconds.
    void metricsHaveTheirNamesTypesAndLabels() throws Exception {
        ReleasedLists.checkRequests(http, server, "before-metrics.txt", () -> {});
        try (VarveClient client = server.client()) {
            server.await(
                    "the keys with a deadline are counted",
                    Duration.ofMillis(100),
                    () -> ToolClient.of(client).page("/metrics").text().contains("\nvarve_keys_with_deadline "));
            String page = ToolClient.of(client).page("/metrics").text();
            ToolClient.of(client).change("DELETE", "/v1/quotas?prefix=metrics/");
            ToolClient.of(client).change("DELETE", "/v1/backup/status?repository=/metrics");
            ReleasedLists.checkMetrics(page, "metrics.txt");
        }
    }

    @Test
    void errorsHaveTheirCodesAndStatuses() throws IOException {
        assertThat(Stream.of(ErrorCode.values()).map(error -> error.status() + " " + error.code()))
                .containsAll(released("errors.txt"));
    }

    @Test
    void requestsGetTheAnswersThatTheyGot() throws Exception {
        ReleasedLists.checkRequests(http, server, "http.txt", () -> {});
    }

    @Test
    void redisCommandsGetTheRepliesThatTheyGot() throws IOException {
        ReleasedLists.checkCommands(redisPort, "redis.txt");
    }

    private void headersMeanWhatTheyMeant(String url) throws Exception {
        HttpResponse<String> first = send("PUT", url + "/put?key=a", "Idempotency-Key", "once");
        String revision = first.headers().firstValue("Varve-Revision").orElseThrow();
        assertThat(first.headers().firstValue("Varve-Leader"))
                .hasValueSatisfying(leader -> assertThat(leader).startsWith("n1="));
        send("PUT", url + "/put?key=b");

        assertThat(send("PUT", url + "/put?key=a", "Idempotency-Key", "once")
                        .headers()
                        .firstValue("Varve-Revision"))
                .contains(revision);
        assertThat(send("PUT", url + "/put?key=a", "If-None-Match", "*").statusCode())
                .isEqualTo(412);
        assertThat(send("GET", url + "/read?key=a", "Varve-Min-Revision", revision)
                        .statusCode())
                .isEqualTo(200);
        assertThat(send("GET", url + "/read?key=a&consistency=stale").headers().firstValue("Varve-Lag"))
                .isPresent();
        assertThat(send("PUT", url + "/put?key=a&durability=accepted").headers().firstValue("Varve-Durability"))
                .contains("majority");
        assertThat(send("GET", url + "/read?key=a", "Accept", "application/json")
                        .body())
                .isEqualToIgnoringWhitespace("{\"value\":\"\"}");
    }

    private HttpResponse<String> send(String method, String url, String... headers)
            throws IOException, InterruptedException {
        HttpRequest.Builder request = HttpRequest.newBuilder(URI.create(url)).method(method, BodyPublishers.noBody());
        List<String> given = new ArrayList<>(List.of(headers));
        while (!given.isEmpty()) {
            request.header(given.removeFirst(), given.removeFirst());
        }
        return http.send(request.build(), BodyHandlers.ofString());
    }
}
