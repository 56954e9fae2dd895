package dev.varve.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.InsightOptions;
import dev.varve.http.options.ServerOptions;
import dev.varve.server.RawClient.Answer;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** How the files of the console are served. The tests in {@code tests/system/console} use them in a browser. */
@Timeout(120)
class ConsoleTest extends SharedServer {

    private static final String BROWSER = "Accept: text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8";

    private static String head(String line, String... headers) {
        return RawClient.head(line, headers.length == 0 ? "" : String.join("\r\n", headers) + "\r\n");
    }

    @ParameterizedTest
    @CsvSource({
        "/console/, text/html; charset=utf-8",
        "/console/?from=mail, text/html; charset=utf-8",
        "/console/index.html, text/html; charset=utf-8",
        "/console/uplot/uPlot.js, text/javascript; charset=utf-8",
        "/console/uplot/uPlot.min.css, text/css; charset=utf-8",
        "/console/uplot/LICENSE, text/plain; charset=utf-8"
    })
    void aFileHasItsTypeAndThePolicy(String path, String type) throws IOException {
        Answer answer = client.exchange(head("GET " + path));

        assertThat(answer.status()).isEqualTo(200);
        assertThat(answer.body()).isNotEmpty();
        assertThat(answer.header("content-type")).isEqualTo(type);
        assertThat(answer.header("x-content-type-options")).isEqualTo("nosniff");
        assertThat(answer.header("content-security-policy"))
                .contains("default-src 'none';", "script-src 'self';", "style-src 'self';", "frame-ancestors 'none'")
                .doesNotContain("unsafe", "*");
        assertThat(answer.headers()).doesNotContainKeys("set-cookie", "access-control-allow-origin");
    }

    @Test
    void aBrowserRevalidatesItsCopy() throws IOException {
        Answer first = client.exchange(head("GET /console/"));
        assertThat(first.header("cache-control")).isEqualTo("no-cache");

        Answer same = client.send(head("GET /console/", "If-None-Match: " + first.header("etag")))
                .answerWithoutBody();
        assertThat(same.status()).isEqualTo(304);
        assertThat(same.header("etag")).isEqualTo(first.header("etag"));
        assertThat(same.header("content-security-policy")).isEqualTo(first.header("content-security-policy"));

        Answer upgraded = client.exchange(head("GET /console/", "If-None-Match: \"older\""));
        assertThat(upgraded.body()).isEqualTo(first.body());
        assertProblem(client.exchange(head("GET /console/", "If-Match: \"older\"")), 412, "precondition-failed");
    }

    @Test
    void headHasTheLengthAndNoBody() throws IOException {
        Answer head = client.send(head("HEAD /console/")).answerWithoutBody();

        Answer get = client.exchange(head("GET /console/"));
        assertThat(head.header("content-length")).isEqualTo(Integer.toString(get.body().length));
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "/console/missing.js",
                "/console/ConsoleFiles.class",
                "/console/../console/index.html",
                "/console/%2e%2e/console/index.html",
                "/console/..%2fconsole%2findex.html",
                "/console//index.html",
                "/consoles"
            })
    void otherPathsAreNotFound(String path) throws IOException {
        assertProblem(client.exchange(head("GET " + path)), 404, "no-such-route");
    }

    @Test
    void filesCannotBeChanged() throws IOException {
        Answer answer = client.exchange(head("DELETE /console/index.html"));

        assertProblem(answer, 405, "method-not-allowed");
        assertThat(answer.header("allow")).isEqualTo("GET, HEAD, OPTIONS");
    }

    @ParameterizedTest
    @ValueSource(strings = {"/", "/console"})
    void aBrowserIsRedirectedByARelativeAddress(String path) throws IOException {
        Answer answer = client.exchange(head("GET " + path, BROWSER));

        assertThat(answer.status()).isEqualTo(302);
        assertThat(answer.header("location")).isEqualTo("console/");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "User-Agent: sends no Accept",
                "Accept: */*",
                "Accept: text/*",
                "Accept: text/html;q=0, */*",
                "Accept: text/html, image/gif, image/jpeg, *; q=.2, */*; q=.2"
            })
    void otherClientsGetTheListOfRoutes(String header) throws IOException {
        Answer answer = client.exchange(head("GET /", header));

        assertThat(answer.status()).isEqualTo(200);
        assertThat(answer.text()).startsWith("Varve: ");
    }

    /** On plain HTTP a browser sends no {@code Sec-Fetch-Site}, and the proxy has replaced {@code Host}. */
    @Test
    void theConsoleMayPostThroughAProxyAndOtherSitesMayNot() throws IOException {
        String post = "POST /v1/increment?key=visits";
        String origin = "Origin: http://varve.example";
        String mark = "X-Requested-With: varve";

        assertThat(client.exchange(head(post, origin, mark)).text()).isEqualTo("1");
        assertProblem(client.exchange(head(post, origin)), 403, "cross-site");
        assertProblem(client.exchange(head(post, origin, mark, "Sec-Fetch-Site: cross-site")), 403, "cross-site");
        Answer preflight = client.exchange(
                head("OPTIONS /v1/increment", origin, "Access-Control-Request-Headers: x-requested-with"));
        assertThat(preflight.headers().keySet()).noneMatch(name -> name.startsWith("access-control-"));
    }

    @Test
    void filesNeedNoSecret(@TempDir Path directory) throws IOException {
        try (VarveServer closed = VarveServer.start(
                        ServerOptions.builder(directory).http("127.0.0.1", 0).build());
                RawClient stranger = new RawClient(closed.httpAddress())) {
            String noRights = "{\"rights\":[]}";
            stranger.exchange(
                    head("PUT /v1/users/anonymous?force=true", "Content-Length: " + noRights.length()) + noRights);
            assertThat(stranger.exchange(head("GET /v1/key?key=k")).status()).isEqualTo(401);

            assertThat(stranger.exchange(head("GET /", BROWSER)).status()).isEqualTo(302);
            assertThat(stranger.exchange(head("GET /console/")).status()).isEqualTo(200);
            assertThat(stranger.exchange(head("GET /console/", "Authorization: Bearer wrong"))
                            .status())
                    .isEqualTo(200);
        }
    }

    @Test
    void theConsoleCanBeTurnedOff(@TempDir Path directory) throws IOException {
        try (VarveServer plain = VarveServer.start(ServerOptions.builder(directory)
                        .http("127.0.0.1", 0)
                        .insight(new InsightOptions(Duration.ofSeconds(1), false))
                        .build());
                RawClient browser = new RawClient(plain.httpAddress())) {
            assertThat(browser.exchange(head("GET /", BROWSER)).text()).startsWith("Varve: ");
            for (String path : new String[] {"/console", "/console/", "/console/uplot/uPlot.js"}) {
                Answer answer = browser.exchange(head("GET " + path, BROWSER));
                assertProblem(answer, 404, "no-such-route");
                assertThat(answer.text()).contains("--console=off");
            }
        }
    }
}
