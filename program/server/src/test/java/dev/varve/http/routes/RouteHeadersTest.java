package dev.varve.http.routes;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ServerOptions;
import dev.varve.protocol.BackupHold;
import dev.varve.protocol.Routes;
import dev.varve.server.AllRoutes;
import dev.varve.server.VarveServer;
import java.io.InputStream;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/**
 * No route ignores a condition or an {@code Idempotency-Key}. The routes come from the server's table, so a new route
 * is tested too.
 */
@Timeout(120)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class RouteHeadersTest {

    private static final String OUTDATED = "\"1-1\"";
    private static final String LONG_AGO = "Thu, 01 Jan 1970 00:00:00 GMT";

    private final HttpClient client = HttpClient.newHttpClient();
    private VarveServer server;

    /** The path of a file of a hold. */
    private String heldFile = "";

    private record Answer(int status, String tag, String problem) {}

    @BeforeAll
    void start(@TempDir Path directory) throws Exception {
        server = VarveServer.start(
                ServerOptions.builder(directory).http("127.0.0.1", 0).build());
        server.store().put(new byte[1], new byte[1]);
        URI holds = URI.create("http://127.0.0.1:" + server.httpAddress().getPort() + Routes.BACKUP_HOLDS);
        BackupHold hold = BackupHold.parse(client.send(
                        HttpRequest.newBuilder(holds)
                                .POST(BodyPublishers.noBody())
                                .build(),
                        BodyHandlers.ofString())
                .body());
        heldFile = Routes.BACKUP_HOLDS + "/" + hold.id() + "/"
                + hold.files().getFirst().name();
    }

    @AfterAll
    void stop() {
        server.close();
        client.close();
    }

    @BeforeEach
    void createKeyAndUser() throws Exception {
        assertThat(send("POST /v1/batch").status()).isEqualTo(200);
        assertThat(send("PUT /v1/key").status()).isEqualTo(204);
        assertThat(send("PUT /v1/users/{id}").status()).isEqualTo(200);
    }

    private static Stream<String> routes() {
        return AllRoutes.TABLE.all().stream()
                .flatMap(endpoint -> endpoint.methods().stream().map(method -> method + " " + endpoint.path()));
    }

    private static boolean isRead(String route) {
        return route.startsWith("GET ") || route.startsWith("HEAD ");
    }

    static Stream<String> reads() {
        return routes().filter(RouteHeadersTest::isRead);
    }

    static Stream<String> changes() {
        return routes().filter(route -> !isRead(route));
    }

    private Answer send(String route, String... headers) throws Exception {
        String[] parts = route.split(" ", -1);
        String target = parts[1].equals(Routes.BACKUP_FILE) ? heldFile : SampleRequests.target(route);
        String body = SampleRequests.body(route);
        HttpRequest.Builder request = HttpRequest.newBuilder(
                        URI.create("http://127.0.0.1:" + server.httpAddress().getPort() + target))
                .method(parts[0], BodyPublishers.ofString(body));
        if (headers.length > 0) {
            request.headers(headers);
        }
        HttpResponse<InputStream> answer = client.send(request.build(), BodyHandlers.ofInputStream());
        try (InputStream text = answer.body()) { // A watch does not end by itself.
            return new Answer(
                    answer.statusCode(),
                    answer.headers().firstValue("ETag").orElse(""),
                    answer.statusCode() < 400 ? "" : new String(text.readAllBytes(), UTF_8));
        }
    }

    @ParameterizedTest
    @MethodSource("reads")
    void everyReadEvaluatesConditions(String route) throws Exception {
        Answer plain = send(route);
        assertThat(plain.status()).as(plain.problem()).isEqualTo(200);

        assertThat(send(route, "If-Match", OUTDATED).status()).isEqualTo(412);
        assertThat(send(route, "If-Match", "*").status()).isEqualTo(200);
        assertThat(send(route, "If-None-Match", "*").status()).isEqualTo(304);
        assertThat(send(route, "If-None-Match", OUTDATED).status()).isEqualTo(200);
        assertThat(send(route, "If-Modified-Since", LONG_AGO, "Idempotency-Key", "read")
                        .status())
                .isEqualTo(200);
        if (!plain.tag().isEmpty()) {
            assertThat(send(route, "If-Match", plain.tag()).status()).isEqualTo(200);
            assertThat(send(route, "If-None-Match", plain.tag())).isEqualTo(new Answer(304, plain.tag(), ""));
        }
    }

    @ParameterizedTest
    @MethodSource("changes")
    void noChangeIsMadeAgainstACondition(String route) throws Exception {
        long revision = server.store().revision();
        for (List<String> unmet : List.of(
                List.of("If-Match", OUTDATED),
                List.of("If-None-Match", "*"),
                List.of("If-Unmodified-Since", LONG_AGO))) {
            Answer answer = send(route, unmet.getFirst(), unmet.getLast());

            if (answer.status() != 412) {
                assertThat(answer.problem()).as("%s", unmet).contains("malformed-request", "If-");
            }
            assertThat(server.store().revision()).as("%s", unmet).isEqualTo(revision);
        }
    }

    @ParameterizedTest
    @MethodSource("changes")
    void noChangeIsMadeTwiceWithOneIdempotencyKey(String route) throws Exception {
        long before = server.store().revision();
        String[] header = {"Idempotency-Key", route.replace(' ', '-')};
        Answer first = send(route, header);
        long revision = server.store().revision();

        assertThat(send(route, header)).isEqualTo(first);

        assertThat(server.store().revision()).isEqualTo(revision);
        if (first.status() >= 400) {
            assertThat(first.problem()).contains("takes no Idempotency-Key");
            assertThat(revision).isEqualTo(before);
        }
    }

    @Test
    void theTagOfAUserHoldsOnlyInItsStore() throws Exception {
        String tag = send("GET /v1/users/{id}").tag();

        assertThat(send("PUT /v1/users/{id}", "If-Match", tag.replaceFirst("\\w+-", "1-"))
                        .status())
                .isEqualTo(412);
        assertThat(send("PUT /v1/users/{id}", "If-Match", tag).status()).isEqualTo(200);
    }
}
