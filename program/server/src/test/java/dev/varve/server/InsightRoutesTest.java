package dev.varve.server;

import static dev.varve.server.RawClient.head;
import static dev.varve.server.RawClient.put;
import static dev.varve.server.SharedServer.assertProblem;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.InsightOptions;
import dev.varve.http.options.ServerOptions;
import dev.varve.protocol.FindingsReport;
import dev.varve.protocol.History;
import dev.varve.protocol.HistorySeries;
import dev.varve.protocol.NodeFacts;
import dev.varve.protocol.NodeReports;
import dev.varve.protocol.SlowRequests;
import dev.varve.protocol.SpaceUsage;
import dev.varve.protocol.TopLoad;
import dev.varve.server.RawClient.Answer;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The routes for history, slow requests, load and space. Every request counts as slow here. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class InsightRoutesTest {

    private static final InsightOptions ALL_SLOW = new InsightOptions(Duration.ZERO, true);
    private static final String HALF = "{\"rights\":[{\"monitor\":true},{\"read\":\"app/own/\"}]}";

    private VarveServer server;

    @BeforeAll
    void start(@TempDir Path directory) {
        server = VarveServer.start(ServerOptions.builder(directory)
                .http("127.0.0.1", 0)
                .nodeId("n")
                .insight(ALL_SLOW)
                .build());
    }

    @AfterAll
    void stop() {
        server.close();
    }

    private Answer call(String line, @Nullable String secret, String body) {
        try (RawClient client = new RawClient(server.httpAddress())) {
            String authorization = secret == null ? "" : "Authorization: Bearer " + secret + "\r\n";
            return client.exchange(head(line, authorization, "Content-Length: " + body.length() + "\r\n") + body);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private String get(String target) {
        Answer answer = call("GET " + target, null, "");
        assertThat(answer.status()).as(answer.text()).isEqualTo(200);
        return answer.text();
    }

    private static String secret(Answer answer) {
        return answer.text().replaceAll("(?s).*\"secret\":\"([^\"]*)\".*", "$1");
    }

    @Test
    void theHistoryShowsRequestsAndSizes() {
        HttpCluster.until("the history has puts", () -> {
            call("PUT /put?key=k", null, "value");
            History history = History.FORM.parse(get("/v1/admin/history")).own();
            return history.of(HistorySeries.PUTS).last() > 0
                    && history.of(HistorySeries.FSYNCS).last() > 0
                    && history.of(HistorySeries.WRITTEN_BYTES).last() > 0;
        });

        NodeReports<History> answer = History.FORM.parse(get("/v1/admin/history?nodes=all"));

        assertThat(answer.nodes()).map(NodeReports.Node::node).containsExactly("n");
        assertThat(answer.missing()).isEmpty();
        History history = answer.own();
        assertThat(history.series()).hasSameSizeAs(HistorySeries.values());
        for (HistorySeries series : List.of(
                HistorySeries.FILE_BYTES,
                HistorySeries.KEPT_LOG_BYTES,
                HistorySeries.FREE_BYTES,
                HistorySeries.HEAP_BYTES,
                HistorySeries.LEADER)) {
            assertThat(history.of(series).last()).as("%s", series).isPositive();
        }
        assertThat(history.of(HistorySeries.RESIDENT_BYTES).last() > 0)
                .isEqualTo(Files.exists(Path.of("/proc/self/status")));
        long last = history.times().getLast();
        assertThat(History.FORM
                        .parse(get("/v1/admin/history?after=" + last))
                        .own()
                        .times())
                .allMatch(time -> time > last);
        assertThat(History.FORM.parse(get("/v1/admin/history?period=1d")).own().stepSeconds())
                .isEqualTo(60);
    }

    @Test
    void findingsHaveTheMeasurementsOfTheNode() {
        FindingsReport report = FindingsReport.parse(get("/v1/admin/findings?nodes=all"));
        assertThat(report.nodes()).map(NodeFacts::node).containsExactly("n");
    }

    @ParameterizedTest
    @CsvSource({
        "history?period=2h, malformed-parameter",
        "history?after=yesterday, malformed-parameter",
        "slow?limit=0, malformed-parameter",
        "top?nodes=n2, malformed-parameter",
        "top?prefix=a, unknown-parameter",
        "usage?separator=, empty-parameter",
        "usage?separator64===, malformed-parameter",
    })
    void wrongParametersAreRefused(String target, String code) {
        assertProblem(call("GET /v1/admin/" + target, null, ""), 400, code);
    }

    @Test
    void aUserSeesOnlyKeysAndPrefixesWithinTheirRights() {
        call("PUT /v1/users/half", null, HALF);
        String half = secret(call("POST /v1/users/half/secrets", null, ""));
        HttpCluster.until("the keys are among the busiest", () -> {
            call("GET /read?key=app/own/a", null, "");
            call("GET /read?key=app/PLANTED", null, "");
            String top = get("/v1/admin/top");
            return top.contains("app/own/a") && top.contains("app/PLANTED") && top.contains("\"app/\"");
        });

        for (String route : List.of("slow", "top")) {
            assertThat(call("GET /v1/admin/" + route, half, "").text())
                    .contains("app/own/a", "\"hidden\":true")
                    .doesNotContain("PLANTED", "\"app/\"");
        }
        assertThat(call("GET /v1/admin/usage?prefix=app/own/", half, "").status())
                .isEqualTo(200);
        for (String query : List.of("", "?prefix=app/own", "?prefix64=YXBwLw")) {
            assertProblem(call("GET /v1/admin/usage" + query, half, ""), 403, "not-allowed");
        }
    }

    /** Otherwise a user could confirm the name of a hidden key, by asking for it until its count rises. */
    @Test
    void refusedRequestsDoNotCountForTheirKey() throws IOException {
        call("PUT /v1/users/guesser", null, HALF);
        String secret = secret(call("POST /v1/users/guesser/secrets", null, ""));
        try (RawClient client = new RawClient(server.httpAddress())) {
            for (int i = 0; i < 300; i++) {
                client.exchange(head("GET /read?key=GUESS/ED", "Authorization: Bearer " + secret + "\r\n"));
            }
        }
        assertThat(get("/v1/admin/top")).doesNotContain("GUESS");
    }

    @Test
    void theProbeForAnUnfinishedMoveIsNoLoad() throws IOException {
        try (RawClient client = new RawClient(server.httpAddress())) {
            for (int i = 0; i < 300; i++) {
                client.exchange(head("GET /v1/keys?prefix=%40redis-db/move/&limit=1000&consistency=stale"));
            }
        }
        assertThat(get("/v1/admin/top")).doesNotContain("@redis-db");
        assertThat(get("/v1/admin/slow")).doesNotContain("@redis-db");
    }

    @Test
    void aLargeAnswerArrivesWholeAndItsMemoryComesBack() throws IOException {
        String keys = IntStream.range(0, 300)
                .mapToObj(i -> "\"large:" + i + "k".repeat(2000) + ":\":\"v\"")
                .collect(Collectors.joining(",", "{", "}"));
        assertThat(call("POST /batchput", null, keys).status()).isEqualTo(200);
        String target = "/v1/admin/usage?prefix=large:&separator=:&limit=5000";

        try (RawClient client = new RawClient(server.httpAddress())) {
            client.send(head("HEAD " + target) + head("GET " + target) + put("after", "1"));
            assertThat(client.answerWithoutBody().status()).isEqualTo(200);
            SpaceUsage usage = SpaceUsage.FORM.parse(client.answer().text()).own();
            assertThat(client.answer().status()).isEqualTo(200);
            assertThat(usage.keys()).isEqualTo(300);
            assertThat(usage.omitted())
                    .isPositive()
                    .isEqualTo(300 - usage.children().size());
            assertThat(usage.children()).allMatch(SpaceUsage.Child::folder);
        }
        try (RawClient leaving = new RawClient(server.httpAddress(), 1024)) {
            leaving.send(head("GET " + target).repeat(3)).line();
        }

        HttpCluster.until("no memory is held", () -> get("/metrics").contains("\nvarve_request_memory_bytes 0.0\n"));
    }

    @Test
    @Tag("proof")
    void allNodesAnswerWithTheRightsOfTheAskerOrAreNamed(@TempDir Path directory) throws IOException {
        try (HttpCluster cluster = new HttpCluster(directory, options -> options.insight(ALL_SLOW))) {
            cluster.startAll();
            HttpCluster.until(
                    "the user exists",
                    () -> cluster.status("a", "PUT /v1/users/half", null, HALF) == 200
                            || cluster.status("a", "GET /v1/users/half", null, "") == 200);
            String half = secret(cluster.call("a", "POST /v1/users/half/secrets", null, ""));
            for (String route : List.of("slow", "top")) {
                String line = "GET /v1/admin/" + route + "?nodes=all";
                HttpCluster.until("a shows the keys of c", () -> {
                    cluster.status("c", "PUT /put?key=app/own/a", null, "1");
                    cluster.status("c", "PUT /put?key=PLANTED", null, "1");
                    String hidden = text(cluster, line, half);
                    assertThat(hidden).doesNotContain("PLANTED");
                    return hidden.contains("app/own/a")
                            && hidden.contains("\"hidden\":true")
                            && text(cluster, line, null).contains("PLANTED");
                });
            }
            assertThat(TopLoad.FORM
                            .parse(text(cluster, "GET /v1/admin/top", null))
                            .nodes())
                    .hasSize(1);
            HttpCluster.until(
                    "each node counts both keys",
                    () -> SpaceUsage.FORM.parse(text(cluster, "GET /v1/admin/usage?nodes=all", null)).nodes().stream()
                                    .filter(node -> node.report().keys() == 2)
                                    .count()
                            == 3);
            HttpCluster.until("the history of each node has its fsyncs", () -> {
                cluster.status("c", "PUT /put?key=app/own/a", null, "1");
                return History.FORM.parse(text(cluster, "GET /v1/admin/history?nodes=all", null)).nodes().stream()
                                .map(node -> node.report().of(HistorySeries.FSYNC_P99))
                                .filter(fsyncs -> Arrays.stream(fsyncs.values()).anyMatch(value -> value > 0))
                                .count()
                        == 3;
            });

            cluster.stop("b");
            cluster.stop("c");

            NodeReports<SlowRequests> alone =
                    SlowRequests.FORM.parse(text(cluster, "GET /v1/admin/slow?nodes=all", half));
            assertThat(alone.nodes()).map(NodeReports.Node::node).containsExactly("a");
            assertThat(alone.missing())
                    .map(missing -> missing.node() + " " + missing.reason())
                    .containsExactly("b silent", "c silent");
            assertThat(FindingsReport.parse(text(cluster, "GET /v1/admin/findings?nodes=all", half))
                            .missing())
                    .isEqualTo(alone.missing());
        }
    }

    private static String text(HttpCluster cluster, String line, @Nullable String secret) {
        try {
            return cluster.call("a", line, secret, "").text();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
