package dev.varve.http.routes;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ServerOptions;
import dev.varve.protocol.Routes;
import dev.varve.server.AllRoutes;
import dev.varve.server.VarveServer;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Named;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * No route that changes something ignores a part of its request. The routes come from the server's table, so a new
 * route is tested too.
 */
@Tag("proof")
@Timeout(120)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class RouteParametersTest {

    private static final String USER = "/v1/users/someone";

    private final HttpClient client =
            HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
    private VarveServer server;

    @BeforeAll
    void start(@TempDir Path directory) throws Exception {
        server = VarveServer.start(
                ServerOptions.builder(directory).http("127.0.0.1", 0).build());
        assertThat(send("PUT", "/put?key=k", "1").statusCode()).isEqualTo(200);
        assertThat(send("PUT", USER, "{\"rights\":[]}").statusCode()).isEqualTo(200);
        assertThat(send("POST", USER + "/secrets", "").statusCode()).isEqualTo(200);
    }

    @AfterAll
    void stop() {
        server.close();
        client.close();
    }

    static Stream<Named<Endpoint>> changes() {
        return AllRoutes.TABLE.all().stream()
                .filter(endpoint -> !endpoint.methods().contains("GET"))
                .map(endpoint -> Named.of(route(endpoint), endpoint));
    }

    /** The contract of {@code /delete} is fixed, and it discards a body. */
    static Stream<Named<Endpoint>> changesThatReadTheirBody() {
        return changes().filter(each -> !each.getPayload().path().equals(Routes.DELETE));
    }

    static Stream<Named<Endpoint>> changesWithoutBody() {
        return changesThatReadTheirBody()
                .filter(each -> SampleRequests.body(each.getName()).isEmpty());
    }

    private static String route(Endpoint endpoint) {
        return endpoint.methods().getFirst() + " " + endpoint.path();
    }

    private HttpResponse<String> send(String method, String target, String body, String... headers) throws Exception {
        HttpRequest.Builder request = HttpRequest.newBuilder(
                        URI.create("http://127.0.0.1:" + server.httpAddress().getPort() + target))
                .method(method, BodyPublishers.ofString(body));
        return client.send((headers.length == 0 ? request : request.headers(headers)).build(), BodyHandlers.ofString());
    }

    /** Returns the text of a refusal, after a check that the request has changed nothing. */
    private String refused(int status, String method, String target, String body, String... headers) throws Exception {
        List<Object> before = state();
        HttpResponse<String> answer = send(method, target, body, headers);
        assertThat(answer.statusCode()).as("%s: %s", target, answer.body()).isEqualTo(status);
        assertThat(state()).isEqualTo(before);
        return answer.body();
    }

    private String refusedWith(Endpoint endpoint, String parameters) throws Exception {
        String target = SampleRequests.target(route(endpoint));
        return refused(
                400,
                endpoint.methods().getFirst(),
                target + (target.contains("?") ? "&" : "?") + parameters,
                SampleRequests.body(route(endpoint)));
    }

    /** Keys, users and quotas are rows of the store. Backups are in memory. */
    private List<Object> state() throws Exception {
        return List.of(
                server.store().revision(), send("GET", Routes.BACKUP_STATUS, "").body());
    }

    @ParameterizedTest
    @MethodSource("changes")
    void anUnknownParameterIsRefused(Endpoint endpoint) throws Exception {
        for (String unknown : List.of("surprise=1", "surprise")) {
            assertThat(refusedWith(endpoint, unknown))
                    .contains("unknown-parameter", "\\\"surprise\\\"", "%26")
                    .contains(String.join(", ", Objects.requireNonNull(endpoint.query())));
        }
    }

    @Test
    void anAmpersandAtTheEndOfAKeyIsRefused() throws Exception {
        for (String target : List.of("/delete?key=k&", "/v1/key?key=k&&timeout=5s", "/v1/keys?prefix=k&")) {
            assertThat(refused(400, "DELETE", target, "")).contains("unknown-parameter", "an & without", "%26");
        }
    }

    /** A parameter that the route accepts, but never reads, would pass. */
    @ParameterizedTest
    @MethodSource("changes")
    void aRepeatedParameterIsRefused(Endpoint endpoint) throws Exception {
        for (String name : Objects.requireNonNull(endpoint.query())) {
            assertThat(refusedWith(endpoint, name + "=1&" + name + "=1")).contains("repeated-parameter", name);
        }
    }

    @ParameterizedTest
    @MethodSource("changesWithoutBody")
    void parametersInABodyAreRefused(Endpoint endpoint) throws Exception {
        String target = SampleRequests.target(route(endpoint));
        for (String body : List.of("5", "{\"expires\":\"1s\"}")) {
            assertThat(refused(400, endpoint.methods().getFirst(), target, body))
                    .contains("malformed-body", "takes no body");
        }
    }

    @Test
    void anEmptyObjectCountsAsNoBody() throws Exception {
        assertThat(send("POST", "/v1/increment?key=n", "{}").body()).contains("1");
    }

    @ParameterizedTest
    @MethodSource("changesThatReadTheirBody")
    void anEncodedBodyGets415(Endpoint endpoint) throws Exception {
        String target = SampleRequests.target(route(endpoint));
        assertThat(refused(415, endpoint.methods().getFirst(), target, "{}", "Content-Encoding", "gzip"))
                .contains("unsupported-encoding", "Content-Encoding");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
        PUT    | /put?key=k&value=Turku           | Send the value as the body
        PUT    | /put?key=k&ttl=1s                | PUT /v1/key?key=KEY&ttl=30s
        PUT    | /v1/key?key=k&expires=1s         | ttl=30s
        POST   | /batchput?ttl=1s                 | POST /v1/batch
        DELETE | /delete?key=k&D                  | & in a key or another value as %26
        DELETE | /delete?prefix=k                 | DELETE /v1/keys
        POST   | /v1/users/someone/secrets?ttl=1s | expires=90d
        """)
    void theRefusalSaysWhatToSendInstead(String method, String target, String hint) throws Exception {
        assertThat(refused(400, method, target, "")).contains(hint);
    }

    @Test
    void theFirstRoutesStillIgnoreUnknownParametersOfReads() throws Exception {
        assertThat(send("GET", "/read?key=k&cache=1", "").body()).isEqualTo("1");
    }

    @Test
    void aUserMayBeSentBackButNotWithAnotherNameOrOtherSecrets() throws Exception {
        String user =
                send("GET", "/v1/users", "").body().replaceFirst("(?s).*(\\{\"name\":\"someone\".*})]}\\s*", "$1");
        assertThat(send("PUT", USER, user).statusCode()).as(user).isEqualTo(200);

        assertThat(refused(400, "PUT", USER, user.replace("someone", "other"))).contains("cannot be renamed");
        for (String secrets : List.of("[]", "[{\"secret\":\"mine\"}]", "[\"mine\"]")) {
            assertThat(refused(400, "PUT", USER, "{\"rights\":[],\"secrets\":" + secrets + "}"))
                    .contains("\\\"secrets\\\"");
        }
        assertThat(refused(400, "PUT", USER, "{\"rights\":[],\"rights\":[{\"admin\":true}]}"))
                .contains("more than once");
    }

    @Test
    void theLimitOfRightsIsNamedHoweverManyThereAre() throws Exception {
        assertThat(refused(400, "PUT", USER, withRights(1001))).contains("1000 rights at most");
        assertThat(refused(413, "PUT", USER, withRights(4000))).contains("1000 rights at most", "65536 bytes");
    }

    @Test
    void theLimitOfAReportIsNamed() throws Exception {
        assertThat(refused(413, "PUT", Routes.BACKUP_STATUS, " ".repeat(70_000)))
                .contains("has 70000 bytes", "65536 bytes");
    }

    private static String withRights(int count) {
        return IntStream.range(0, count)
                .mapToObj(number -> "{\"read\":\"tenant/" + number + "/\"}")
                .collect(Collectors.joining(",", "{\"rights\":[", "]}"));
    }
}
