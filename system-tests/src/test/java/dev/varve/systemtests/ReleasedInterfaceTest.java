package dev.varve.systemtests;

import static dev.varve.systemtests.ReleasedLists.released;
import static org.assertj.core.api.Assertions.assertThat;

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
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.FieldSource;

/**
 * What the released versions offered to programs and dashboards is still there. The lists are in {@code released}; a
 * line may never be taken out of them. A test of module {@code cli} does the same for commands and options, and
 * {@link ReleasedShardsInterfaceTest} for what needs shards.
 */
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class ReleasedInterfaceTest {

    /** The versions that have a folder with what they added. */
    static final List<String> VERSIONS = List.of("0.2.0", "0.3.0", "0.4.0", "0.5.0", "0.6.0");

    private static ServerProcess server;
    private static int redisPort;

    private final HttpClient http =
            HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();

    @TempDir
    private Path directory;

    /** Starts a cluster of one node. It has a certificate for the sake of its metric, and also takes plain requests. */
    @BeforeAll
    static void start(@TempDir Path home) throws Exception {
        SelfSignedCertificate tls = SelfSignedCertificate.create(home);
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
        server.start();
    }

    @AfterAll
    static void stop() {
        server.close();
    }

    @Test
    void aProgramUsesAStoreAsBefore() {
        assertThat(ReleasedProgram.embedded(directory.resolve("store"), directory.resolve("copy")))
                .containsExactly("revisions 4", "b=2", "e=5", "c=3", "b=2", "a was 1", "TOO_LARGE");
        assertThat(SecondReleasedProgram.embedded(directory.resolve("second")))
                .containsExactly(
                        "deadline true", "hits 5", "hits [6], repeated true", "condition 1", "hits=5", "NOT_A_NUMBER");
    }

    @Test
    void aProgramUsesTheClientAsBefore() {
        assertThat(ReleasedProgram.remote(server.url()))
                .containsExactly("gone", "program/b=2", "program/c=3", "not found");
        assertThat(SecondReleasedProgram.remote(server.url()))
                .containsExactly(
                        "ttl true, revision true",
                        "exists",
                        "hits 5",
                        "hits [6]",
                        "3 keys, next second/b",
                        "copied 3",
                        "second/hits=5",
                        "0 keys");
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
                    () -> client.page("/metrics").text().contains("\nvarve_keys_with_deadline "));
            String page = client.page("/metrics").text();
            client.change("DELETE", "/v1/quotas?prefix=metrics/");
            client.change("DELETE", "/v1/backup/status?repository=/metrics");
            ReleasedLists.checkMetrics(page, "metrics.txt");
        }
    }

    @ParameterizedTest
    @FieldSource("VERSIONS")
    void errorsHaveTheirCodesAndStatuses(String version) throws IOException {
        assertThat(Stream.of(ErrorCode.values()).map(error -> error.status() + " " + error.code()))
                .containsAll(released(version + "/errors.txt"));
    }

    @ParameterizedTest
    @FieldSource("VERSIONS")
    void requestsGetTheAnswersThatTheyGot(String version) throws Exception {
        ReleasedLists.checkRequests(http, server, version + "/http.txt", () -> {});
    }

    @ParameterizedTest
    @FieldSource("VERSIONS")
    void redisCommandsGetTheRepliesThatTheyGot(String version) throws IOException {
        ReleasedLists.checkCommands(redisPort, version + "/redis.txt");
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
