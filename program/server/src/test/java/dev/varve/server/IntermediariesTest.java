package dev.varve.server;

import static dev.varve.server.RawClient.head;
import static dev.varve.server.RawClient.put;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.server.RawClient.Answer;
import java.io.IOException;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** What browsers, proxies, caches, probes and upload tools take for granted because HTTP says so. */
class IntermediariesTest extends SharedServer {

    // ---- Headers by which the body is not the value ----

    @ParameterizedTest
    @ValueSource(
            strings = {
                "Content-Range: bytes 6-9/10",
                "content-range: bytes */10",
                "Content-Encoding: gzip",
                "Content-Encoding: identity\r\nContent-Encoding: br",
                "Content-Encoding: aws-chunked"
            })
    void aBodyThatIsNotTheValueItselfIsRefused(String header) throws IOException {
        boolean encoded = header.startsWith("Content-Encoding");
        int status = encoded ? 415 : 400;
        client.exchange(put("whole", "abcdefghij"));
        Answer answer = client.exchange(head("PUT /put?key=whole", "Content-Length: 4\r\n", header + "\r\n") + "ghij");
        assertProblem(answer, status, encoded ? "unsupported-encoding" : "malformed-request");
        assertThat(answer.text()).contains("Content-");
        assertThat(client.exchange(head("GET /read?key=whole")).text()).isEqualTo("abcdefghij");

        String batch = "{\"whole\":\"x\"}";
        assertThat(client.exchange(head("POST /batchput", "Content-Length: 13\r\n", header + "\r\n") + batch)
                        .status())
                .isEqualTo(status);
        String chunked = head("PUT /put?key=whole", "Transfer-Encoding: chunked\r\n", "Trailer: X\r\n");
        assertThat(client.exchange(chunked + "4\r\nghij\r\n0\r\n" + header + "\r\n\r\n")
                        .status())
                .as("in a trailer")
                .isEqualTo(status);
        assertThat(client.isClosed()).as("behind a refused chunked body").isTrue();
        assertThat(server.store().get("whole".getBytes(java.nio.charset.StandardCharsets.US_ASCII)))
                .hasSize(10);
    }

    @Test
    void aBodyWithHeadersThatDoNotChangeItIsStored() throws IOException {
        String headers = "Content-Encoding: identity\r\nContent-Type: text/plain\r\nExpect:\r\nContent-Length: 1\r\n";
        assertThat(client.exchange(head("PUT /put?key=plain", headers) + "x").status())
                .isEqualTo(200);
        assertThat(client.exchange(head("PUT /put?key=trailer", "Transfer-Encoding: chunked\r\n")
                                + "1\r\nx\r\n0\r\nServer-Timing: a\r\n\r\n")
                        .status())
                .isEqualTo(200);
        assertThat(client.exchange(head("GET /read?key=plain", "Content-Range: bytes 0-1/2\r\n"))
                        .text())
                .isEqualTo("x");
    }

    @Test
    void anExpectationBesides100ContinueIs417() throws IOException {
        String two = "Expect: 100-continue\r\nExpect: miracles\r\n";
        assertThat(client.exchange(head("PUT /put?key=a", "Content-Length: 1\r\n", two))
                        .status())
                .isEqualTo(417);
    }

    // ---- Browsers ----

    @ParameterizedTest
    @ValueSource(
            strings = {"GET /read?key=a", "PUT /put?key=a", "GET /livez", "GET /metrics", "OPTIONS /", "GET /none"})
    void aPageWhoseNameResolvesToThisMachineIsRefused(String line) throws IOException {
        int port = server.httpAddress().getPort();
        Answer answer = client.exchange(line + " HTTP/1.1\r\nHost: evil.example:" + port + "\r\n\r\n");
        assertThat(answer.status()).isEqualTo(403);
        assertThat(answer.text()).contains("\"code\":\"unknown-host\"", "--allowed-hosts");
        assertThat(client.exchange("GET /livez HTTP/1.1\r\nHost: LOCALHOST:" + port + "\r\n\r\n")
                        .status())
                .isEqualTo(200);
    }

    @Test
    void aHostIsCheckedAgainOnTheSameConnection() throws IOException {
        int port = server.httpAddress().getPort();
        for (String host : new String[] {"localhost", "evil.example", "evil.example", "localhost", "localhost"}) {
            Answer answer = client.exchange("GET /livez HTTP/1.1\r\nHost: " + host + ":" + port + "\r\n\r\n");
            assertThat(answer.status()).as(host).isEqualTo(host.equals("localhost") ? 200 : 403);
        }
    }

    @Test
    void aProxyMaySendTheNameOfItsUpstream() throws IOException {
        assertThat(client.exchange("GET /livez HTTP/1.1\r\nHost: varve_backend\r\n\r\n")
                        .status())
                .isEqualTo(200);
        assertThat(client.exchange("GET http://varve_backend/livez HTTP/1.1\r\nHost: evil.example\r\n\r\n")
                        .text())
                .as("the name in the target does not excuse the header")
                .contains("\"code\":\"unknown-host\"");
        assertThat(client.exchange("POST /batchput HTTP/1.1\r\nHost: varve_backend\r\nOrigin: http://evil.example\r\n"
                                + "Content-Length: 2\r\n\r\n{}")
                        .text())
                .contains("\"code\":\"cross-site\"");
    }

    // ---- Caches ----

    @ParameterizedTest
    @ValueSource(
            strings = {
                "GET /read?key=cached",
                "HEAD /read?key=cached",
                "GET /read?key=none",
                "GET /range?start=a&end=z",
                "PUT /put?key=empty",
                "PUT /put",
                "DELETE /delete?key=none",
                "GET /v1/key?key=cached",
                "HEAD /v1/key?key=cached",
                "GET /v1/key?key=none",
                "PUT /v1/key?key=empty",
                "DELETE /v1/key?key=empty",
                "GET /v1/keys",
                "DELETE /v1/keys",
                "POST /v1/batch",
                "POST /v1/increment?key=counted",
                "GET /openapi.json",
                "GET /",
                "GET /livez",
                "GET /readyz",
                "GET /metrics",
                "GET /v1/cluster",
                "GET /v1/cluster/digests",
                "GET /v1/admin/damage",
                "POST /v1/admin/scrub",
                "POST /v1/cluster/compare",
                "GET /nowhere",
                "POST /read?key=a",
                "GET /read\u0001"
            })
    void noAnswerMayBeKeptOrChangedOnItsWay(String line) throws IOException {
        client.exchange(put("cached", "x"));
        client.send(head(line));
        Answer answer = line.startsWith("HEAD") ? client.answerWithoutBody() : client.answer();
        assertThat(answer.header("cache-control")).isEqualTo("no-store, no-transform");
    }

    // ---- Probes and proxies ----

    @ParameterizedTest
    @CsvSource({
        "*, 'GET, HEAD, PUT, POST, DELETE, OPTIONS'",
        "/, 'GET, HEAD, OPTIONS'",
        "/read, 'GET, HEAD, OPTIONS'",
        "/put, 'PUT, OPTIONS'",
        "/v1/cluster/members/a/promote, 'POST, OPTIONS'"
    })
    void optionsTellsTheMethods(String target, String allow) throws IOException {
        Answer answer = client.exchange(head("OPTIONS " + target));
        assertThat(answer.status()).isEqualTo(200);
        assertThat(answer.header("allow")).isEqualTo(allow);
        assertThat(answer.header("content-length")).isEqualTo("0");
        // As HAProxy does by default.
        assertThat(client.exchange("OPTIONS " + target + " HTTP/1.0\r\n\r\n").status())
                .isEqualTo(200);
    }

    @Test
    void headOfARangeIsItsHeadAlone() throws IOException {
        client.exchange(put("ranged", "x"));
        Answer answer = client.send(head("HEAD /range?start=a&end=z")).answerWithoutBody();
        assertThat(answer.status()).isEqualTo(200);
        assertThat(answer.header("content-type")).isEqualTo("application/json");
        assertThat(answer.header("varve-revision")).isNotEmpty();
        assertThat(client.send(head("HEAD /range?start=a")).answerWithoutBody().status())
                .isEqualTo(400);
        assertThat(client.exchange(head("GET /livez")).text()).isEqualTo("ok\n");
    }

    @ParameterizedTest
    @CsvSource({
        "/%72ead, 200",
        "/%72%65%61%64, 200",
        "/%7Eread, 404",
        "/read%2F, 404",
        "%2Fread, 404",
        "/rea%6, 404",
        "/rea%6x, 404"
    })
    void aPathMayBeEscapedWhereItNeedNot(String path, int status) throws IOException {
        client.exchange(put("escaped", "x"));
        assertThat(client.exchange(head("GET " + path + "?key=escaped")).status())
                .isEqualTo(status);
    }
}
