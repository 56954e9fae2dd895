package dev.varve.server;

import static dev.varve.server.RawClient.head;
import static dev.varve.server.SharedServer.assertProblem;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.http.options.AllowedOrigins;
import dev.varve.http.options.ServerOptions;
import dev.varve.server.RawClient.Answer;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** {@code --allow-origin}. The tests of the console try it in a browser. */
class OriginsTest {

    private static final String APP = "Origin: http://app.example\r\n";
    private static final String STRANGER = "Origin: http://app.example:3000\r\n";
    private static final String PREFLIGHT = "Access-Control-Request-Method: PUT\r\n";
    private static final String ALLOWED = "access-control-allow-origin";

    @TempDir
    private Path directory = Path.of("");

    private VarveServer start(String... origins) {
        return VarveServer.start(ServerOptions.builder(directory)
                .http("127.0.0.1", 0)
                .allowedOrigins(List.of(origins))
                .build());
    }

    private static Answer call(VarveServer server, String line, String... headers) throws IOException {
        try (RawClient client = new RawClient(server.httpAddress())) {
            return client.exchange(head(line, headers));
        }
    }

    @Test
    void onlyAListedOriginMayChangeKeysAndReadAnswers() throws IOException {
        try (VarveServer server = start("HTTP://App.Example:80/")) {
            Answer preflight = call(server, "OPTIONS /v1/key?key=a", APP, PREFLIGHT);
            assertThat(preflight.header(ALLOWED)).isEqualTo("http://app.example");
            assertThat(preflight.header("access-control-allow-methods")).contains("PUT", "DELETE");
            assertThat(preflight.header("access-control-allow-headers"))
                    .contains("Authorization", "If-Match")
                    .doesNotContain("*", "X-Requested-With");
            assertThat(preflight.headers()).doesNotContainKey("access-control-allow-credentials");

            assertThat(call(server, "POST /v1/increment?key=a", APP).header("access-control-expose-headers"))
                    .contains("ETag", "Varve-Revision");
            assertThat(call(server, "GET /v1/key?key=none", APP).headers()).containsKey(ALLOWED);
            assertProblem(
                    call(server, "POST /v1/increment?key=a", APP, "Authorization: Basic YTpi\r\n"), 403, "cross-site");

            for (String line : List.of("OPTIONS /v1/key", "POST /v1/increment", "PUT /v1/key", "DELETE /v1/key")) {
                Answer refused = call(server, line + "?key=a", STRANGER, PREFLIGHT);
                assertThat(refused.text()).contains("cross-site", "--allow-origin");
                assertThat(refused.headers()).doesNotContainKey(ALLOWED);
            }
            Answer hidden = call(server, "GET /v1/key?key=a", STRANGER);
            assertThat(hidden.text()).isEqualTo("1");
            assertThat(hidden.headers()).doesNotContainKey(ALLOWED);
        }
    }

    @Test
    void byDefaultAPreflightIsToldTheOption() throws IOException {
        try (VarveServer server = start()) {
            assertThat(call(server, "OPTIONS /v1/key", APP, PREFLIGHT).text()).contains("403", "--allow-origin");
        }
    }

    @Test
    void theStarNeverGivesAPageTheRightsOfAnonymous() throws IOException {
        try (VarveServer server = start("*")) {
            assertThat(call(server, "OPTIONS /v1/key", APP, PREFLIGHT).header(ALLOWED))
                    .isEqualTo("*");
            for (String origin : List.of(APP, "Origin: null\r\n", "Origin: *\r\n")) {
                assertProblem(call(server, "GET /v1/keys", origin), 401, "unauthenticated");
                assertProblem(
                        call(server, "PUT /v1/key?key=a", origin, "Authorization: Bearer any\r\n"),
                        401,
                        "unauthenticated");
            }
            assertThat(call(server, "GET /v1/keys").text()).contains("[]");
        }
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "",
                "null",
                "localhost:3000",
                "http://a/app",
                "http://*.example",
                "http://u@a",
                "http://a?b",
                "//a"
            })
    void anythingButAnOriginIsRefused(String url) {
        assertThatThrownBy(() -> new AllowedOrigins(List.of(url))).hasMessageContaining("--allow-origin");
    }
}
