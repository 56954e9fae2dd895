package dev.varve.server;

import static dev.varve.server.RawClient.head;
import static dev.varve.server.RawClient.put;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ServerOptions;
import dev.varve.server.RawClient.Answer;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The routes {@code /v1/key}, against a real server. */
class KeyRoutesTest extends SharedServer {

    @Test
    void aKeyInThePathGetsAHint() throws IOException {
        for (String path : List.of("/v1/key/city", "/v1/keys/city")) {
            Answer answer = client.exchange(head("GET " + path));
            assertProblem(answer, 404, "no-such-route");
            assertThat(answer.text()).contains("use /v1/key?key=KEY");
        }
        assertThat(client.exchange(head("GET /v1/keyring")).text()).doesNotContain("?key=");
    }

    private Answer send(String line, String body, String... headers) throws IOException {
        String length = "Content-Length: " + body.length() + "\r\n";
        String all = String.join("\r\n", headers) + (headers.length > 0 ? "\r\n" : "");
        return client.exchange(head(line, all, length) + body);
    }

    private Answer get(String key, String... headers) throws IOException {
        return send("GET /v1/key?key=" + key, "", headers);
    }

    private Answer store(String key, String value, String... headers) throws IOException {
        return send("PUT /v1/key?key=" + key, value, headers);
    }

    /** The headers that a client looks at, without those of every answer. */
    private static Map<String, String> headers(Answer answer) {
        Map<String, String> headers = new TreeMap<>(answer.headers());
        assertThat(headers.remove("cache-control")).isEqualTo("no-store, no-transform");
        headers.remove("date");
        headers.remove("varve-leader");
        return headers;
    }

    private static String token(Answer answer) {
        return answer.header("varve-revision");
    }

    private static String tag(Answer answer) {
        return answer.header("etag");
    }

    // ---- Answers ----

    @Test
    void aPutAnswersWithTheRevisionOfTheKey() throws IOException {
        Answer stored = store("session/7", "ann");
        assertThat(stored.status()).isEqualTo(204);
        assertThat(token(stored)).matches("[0-9a-f]+-[0-9]+");
        assertThat(headers(stored))
                .isEqualTo(Map.of("etag", "\"" + token(stored) + "\"", "varve-revision", token(stored)));
    }

    @Test
    void aGetAnswersWithTheValueItsRevisionAndThatOfTheState() throws IOException {
        Answer stored = store("read", "ann");
        Answer later = store("other", "x");
        Answer read = get("read");
        assertThat(read.status()).isEqualTo(200);
        assertThat(read.text()).isEqualTo("ann");
        Map<String, String> expected = Map.of(
                "etag", tag(stored),
                "varve-revision", token(later),
                "content-length", "3",
                "content-type", "application/octet-stream",
                "x-content-type-options", "nosniff",
                "content-security-policy", "sandbox");
        assertThat(headers(read)).isEqualTo(expected);
        assertThat(get("read", "Accept: application/json").text()).isEqualTo("ann");
        assertThat(headers(client.send(head("HEAD /v1/key?key=read")).answerWithoutBody()))
                .isEqualTo(expected);
        assertProblem(get("none"), 404, "key-not-found");
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 300, 40_000, 2_000_000})
    void valuesOfEverySizeHaveARevision(int length) throws IOException {
        String value = "v".repeat(length);
        String tag = tag(store("sized", value));
        assertThat(tag(get("sized"))).isEqualTo(tag);
        assertThat(get("sized").text()).isEqualTo(value);
        assertThat(get("sized", "If-None-Match: " + tag).status()).isEqualTo(304);
        Answer head = client.send(head("HEAD /v1/key?key=sized")).answerWithoutBody();
        assertThat(tag(head)).isEqualTo(tag);
        assertThat(head.header("content-length")).isEqualTo("" + length);
    }

    @Test
    void aDeleteAnswersWithItsRevision() throws IOException {
        store("deleted", "x");
        Answer deleted = send("DELETE /v1/key?key=deleted", "");
        assertThat(deleted.status()).isEqualTo(204);
        assertThat(headers(deleted)).containsOnlyKeys("varve-revision");
        assertProblem(send("DELETE /v1/key?key=deleted", ""), 404, "key-not-found");
        assertProblem(send("DELETE /v1/key?key=deleted", "", "If-Match: *"), 412, "precondition-failed");
    }

    // ---- Conditions ----

    @Test
    void aReadOfTheRevisionThatTheClientHasIs304() throws IOException {
        String tag = tag(store("cached", "one"));
        Answer same = get("cached", "If-None-Match: " + tag);
        assertThat(same.status()).isEqualTo(304);
        assertThat(headers(same)).isEqualTo(Map.of("etag", tag));
        assertThat(get("cached", "if-none-match: W/" + tag).status()).isEqualTo(304);
        assertThat(client.send(head("HEAD /v1/key?key=cached", "If-None-Match: " + tag + "\r\n"))
                        .answerWithoutBody()
                        .status())
                .isEqualTo(304);
        store("cached", "two");
        assertThat(get("cached", "If-None-Match: " + tag).text()).isEqualTo("two");
        send("DELETE /v1/key?key=cached", "");
        assertProblem(get("cached", "If-None-Match: " + tag), 404, "key-not-found");
    }

    @Test
    void aKeyIsChangedOnlyIfItHasTheRevisionOfIfMatch() throws IOException {
        String first = tag(store("match", "one"));
        Answer second = store("match", "two", "If-Match: " + first);
        assertThat(second.status()).isEqualTo(204);

        Answer refused = store("match", "three", "If-Match: " + first);
        assertProblem(refused, 412, "precondition-failed");
        assertThat(tag(refused)).isEqualTo(tag(second));
        refused = send("DELETE /v1/key?key=match", "", "If-Match: " + first);
        assertProblem(refused, 412, "precondition-failed");
        assertThat(tag(refused)).isEqualTo(tag(second));
        assertThat(get("match").text()).isEqualTo("two");

        assertThat(send("DELETE /v1/key?key=match", "", "If-Match: W/" + tag(second))
                        .status())
                .isEqualTo(204);
        refused = store("match", "three", "If-Match: " + tag(second));
        assertProblem(refused, 412, "precondition-failed");
        assertThat(refused.headers()).as("of a missing key").doesNotContainKey("etag");
    }

    @Test
    void aKeyIsChangedOnlyIfItExistsOrOnlyIfNot() throws IOException {
        assertProblem(store("exists", "one", "If-Match: *"), 412, "precondition-failed");
        Answer created = store("exists", "one", "If-None-Match: *");
        assertThat(created.status()).isEqualTo(204);
        Answer refused = store("exists", "two", "If-None-Match: *");
        assertProblem(refused, 412, "precondition-failed");
        assertThat(tag(refused)).isEqualTo(tag(created));
        assertThat(store("exists", "two", "If-Match: *").status()).isEqualTo(204);
        assertThat(get("exists").text()).isEqualTo("two");
        assertThat(send("DELETE /v1/key?key=exists", "", "If-Match: *").status())
                .isEqualTo(204);
    }

    @Test
    void aRevisionOfAnotherIncarnationIsNeverThatOfAKey() throws IOException {
        String tag = tag(store("restored", "one"));
        String other = "\"1" + tag.substring(tag.indexOf('-'));
        assertThat(get("restored", "If-None-Match: " + other).text()).isEqualTo("one");
        Answer refused = store("restored", "two", "If-Match: " + other);
        assertProblem(refused, 412, "precondition-failed");
        assertThat(tag(refused)).isEqualTo(tag);
        assertProblem(get("restored", "Varve-Min-Revision: 1-1"), 400, "malformed-request");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "PUT | If-None-Match: \"c3b1c-1\"",
                "PUT | If-Match: \"c3b1c-1\", \"c3b1c-2\"",
                "PUT | If-Match: * & If-None-Match: *",
                "PUT | If-Unmodified-Since: Thu, 01 Jan 1970 00:00:00 GMT",
                "PUT | If-Match: * & If-Unmodified-Since: Thu, 01 Jan 1970 00:00:00 GMT",
                "PUT | If-Whatever: 1",
                "DELETE | If-None-Match: *",
                "DELETE | If-Match: \"\""
            })
    void anyOtherConditionIs400(String method, String headers) throws IOException {
        store("conditions", "one");
        assertProblem(send(method + " /v1/key?key=conditions", "", headers.split(" & ")), 400, "malformed-request");
        assertThat(get("conditions").text()).isEqualTo("one");
    }

    /** RFC 9110, section 13. {@code TAG} stands for the ETag of the key without its quotation marks. */
    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
                304 | If-None-Match: *
                304 | If-None-Match: W/"TAG"
                304 | If-None-Match: "1-1", "TAG"
                304 | If-None-Match: "TAG","1-999999", "a,b"
                304 | If-None-Match: "1-1" & If-None-Match: "TAG"
                304 | If-None-Match: "TAG" & If-Modified-Since: Thu, 01 Jan 1970 00:00:00 GMT
                304 | If-None-Match: "TAG" & If-Match: "TAG"
                200 | If-None-Match: "1-1", "1-2"
                200 | If-None-Match: "TAG-gzip"
                200 | If-None-Match: "0TAG"
                200 | If-None-Match: TAG
                200 | If-Modified-Since: Fri, 01 Jan 2100 00:00:00 GMT
                200 | If-Unmodified-Since: Thu, 01 Jan 1970 00:00:00 GMT
                200 | If-Range: "1-1" & Range: bytes=0-0
                200 | If-Match: *
                200 | If-Match: "1-1", "TAG"
                412 | If-Match: "1-1"
                412 | If-Match: W/"TAG"
                412 | If-Match: "1-1" & If-None-Match: "TAG"
                """)
    void aReadEvaluatesItsConditions(int status, String headers) throws IOException {
        for (String value : List.of("one", "x".repeat(100_000))) {
            Answer stored = store("conditional", value);
            String[] lines = headers.replace("TAG", token(stored)).split(" & ");

            Answer read = get("conditional", lines);
            client.send(head("HEAD /v1/key?key=conditional", String.join("\r\n", lines) + "\r\n"));

            assertThat(read.status()).isEqualTo(status);
            assertThat(client.answerWithoutBody().status()).isEqualTo(status);
            if (status != 412) {
                assertThat(tag(read)).isEqualTo(tag(stored));
                assertThat(read.text()).isEqualTo(status == 200 ? value : "");
            }
            assertProblem(get("missing", lines), 404, "key-not-found");
        }
    }

    // ---- Parameters ----

    @ParameterizedTest
    @ValueSource(
            strings = {
                "GET /v1/key?key=a&tll=30s",
                "GET /v1/key?key=a&durability=leader",
                "PUT /v1/key?key=a&tll=30s",
                "PUT /v1/key?key=a&consistency=stale",
                "PUT /v1/key?Key=a",
                "DELETE /v1/key?key=a&x",
                "DELETE /v1/key?key=a&=b"
            })
    void anUnknownParameterIs400(String line) throws IOException {
        Answer answer = send(line, "");
        assertProblem(answer, 400, "unknown-parameter");
        assertThat(answer.text()).contains("Its parameters are key, key64, ");
        assertProblem(get("a"), 404, "key-not-found");
    }

    @Test
    void aKeyMayBeInBase64() throws IOException {
        assertThat(send("PUT /v1/key?key64=-_8", "bytes").status()).isEqualTo(204);
        assertThat(get("%FB%FF").text()).isEqualTo("bytes");
        for (String text : new String[] {"%2b/8=", "%2B%2F8", "-_8=", "-_8"}) {
            assertThat(send("GET /v1/key?key64=" + text, "").text()).isEqualTo("bytes");
        }
        assertProblem(send("GET /v1/key?key64=+/8=", ""), 400, "malformed-parameter");
        assertProblem(send("GET /v1/key?key64=x", ""), 400, "malformed-parameter");
        assertProblem(send("GET /v1/key?key64==", ""), 400, "malformed-parameter");
        assertProblem(send("GET /v1/key?key64=", ""), 400, "empty-parameter");
        assertProblem(send("GET /v1/key?key=a&key64=YQ", ""), 400, "repeated-parameter");
        assertProblem(send("GET /v1/key", ""), 400, "missing-parameter");
        assertProblem(send("PUT /v1/key?key64=" + "aaaa".repeat(1366), ""), 413, "key-too-large");
    }

    @Test
    void theTermsOfTheFirstRoutesHoldHereToo() throws IOException {
        Answer stored = send("PUT /v1/key?key=terms&durability=accepted&timeout=10s", "x");
        assertThat(stored.header("varve-durability")).isEqualTo("accepted");
        assertThat(send("GET /v1/key?key=terms&consistency=stale", "", "Varve-Min-Revision: " + token(stored))
                        .text())
                .isEqualTo("x");
        assertProblem(send("PUT /v1/key?key=terms&durability=none", "y"), 400, "malformed-parameter");
        client.exchange(put("terms", "z"));
        assertThat(get("terms").text()).isEqualTo("z");
    }

    // ---- Keys that end ----

    @Test
    void aKeyMayEndAfterATime() throws IOException {
        Answer stored = send("PUT /v1/key?key=ends&ttl=30s", "x");
        assertThat(stored.status()).as(stored.text()).isEqualTo(204);
        Answer head = client.send(head("HEAD /v1/key?key=ends")).answerWithoutBody();
        for (Answer answer : List.of(get("ends"), head, get("ends", "If-None-Match: " + tag(stored)))) {
            assertThat(Integer.parseInt(answer.header("varve-expires-in"))).isBetween(1, 30_000);
        }
        assertThat(send("GET /v1/keys?prefix=ends", "").text())
                .matches("(?s)\\{\"entries\":\\[\\{\"key\":\"ends\",\"value\":\"x\",\"ttl\":\"\\d+ms\"}].*");
        assertThat(send("GET /v1/keys?prefix=ends&keys_only=true", "").text()).contains("\"ttl\":\"");
        assertThat(send("GET /read?key=ends", "").headers()).doesNotContainKey("varve-expires-in");

        store("ends", "y"); // A put without a time to live.
        assertThat(get("ends").headers()).doesNotContainKey("varve-expires-in");
        assertThat(send("GET /v1/keys?prefix=ends", "").text()).doesNotContain("ttl");
    }

    @Test
    void aKeyIsGoneWhenItsTimeIsOver(@TempDir Path directory) throws IOException {
        StoppedTime time = new StoppedTime();
        try (VarveServer own =
                time.start(ServerOptions.builder(directory).http("127.0.0.1", 0).build())) {
            client.close();
            client = new RawClient(own.httpAddress());
            assertThat(send("PUT /v1/key?key=short&ttl=100ms", "x").status()).isEqualTo(204);
            assertThat(send("GET /v1/keys?prefix=short", "").text()).contains("\"ttl\":\"500ms\"");
            time.advance(Duration.ofMillis(101));
            assertThat(get("short").status()).isEqualTo(404);
            assertThat(store("short", "y", "If-None-Match: *").status()).isEqualTo(204);
        }
    }

    @ParameterizedTest
    @ValueSource(
            strings = {"30", "s", "0s", "0ms", "-1s", "1.5s", "30 s", "30S", "106751992d", "999999999999999999d", "1w"})
    void aTimeToLiveHasAUnitAndBounds(String ttl) throws IOException {
        assertProblem(send("PUT /v1/key?key=ttl&ttl=" + ttl.replace(" ", "%20"), "x"), 400, "malformed-parameter");
        assertProblem(get("ttl"), 404, "key-not-found");
    }

    @ParameterizedTest
    @CsvSource({"500ms, 500", "3m, 180000", "12h, 43200000", "36500d, 3153600000000", "365000d, 31536000000000"})
    void aTimeToLiveIsUnderstood(String ttl, long millis, @TempDir Path directory) throws IOException {
        try (VarveServer own = new StoppedTime()
                .start(ServerOptions.builder(directory).http("127.0.0.1", 0).build())) {
            client.close();
            client = new RawClient(own.httpAddress());
            assertThat(send("PUT /v1/key?key=unit&ttl=" + ttl, "x").status()).isEqualTo(204);
            assertThat(get("unit").header("varve-expires-in")).isEqualTo(Long.toString(millis));
            client.close();
        }
    }

    // ---- Counters ----

    @Test
    void anIncrementAnswersWithTheNewValue() throws IOException {
        Answer first = send("POST /v1/increment?key=hits&by=5", "");
        assertThat(first.status()).as(first.text()).isEqualTo(200);
        assertThat(first.text()).isEqualTo("5");
        assertThat(headers(first))
                .isEqualTo(Map.of(
                        "etag",
                        "\"" + token(first) + "\"",
                        "varve-revision",
                        token(first),
                        "content-length",
                        "1",
                        "content-type",
                        "text/plain; charset=utf-8"));
        assertThat(send("POST /v1/increment?key=hits", "").text()).isEqualTo("6");
        assertThat(send("POST /v1/increment?key64=aGl0cw&by=-10", "").text()).isEqualTo("-4");
        assertThat(get("hits").text()).isEqualTo("-4");
        store("hits", "9223372036854775806");
        assertThat(send("POST /v1/increment?key=hits", "").text()).isEqualTo("9223372036854775807");
        assertProblem(send("POST /v1/increment?key=hits", ""), 409, "out-of-range");
        store("hits", "1.5");
        assertProblem(send("POST /v1/increment?key=hits", ""), 409, "not-a-number");
        assertThat(get("hits").text()).isEqualTo("1.5");
    }

    @Test
    void anIncrementKeepsTheDeadline() throws IOException {
        send("PUT /v1/key?key=limited&ttl=1h", "1");
        assertThat(send("POST /v1/increment?key=limited", "").text()).isEqualTo("2");
        assertThat(get("limited").header("varve-expires-in")).isNotEmpty();
    }

    @Test
    void aRepeatedIncrementCountsOnce() throws IOException {
        String name = "Idempotency-Key: count";
        Answer first = send("POST /v1/increment?key=once-counted&by=2", "", name);
        send("POST /v1/increment?key=once-counted", "");
        Answer again = send("POST /v1/increment?key=once-counted&by=2", "", name);
        assertThat(again.text()).isEqualTo("2");
        assertThat(headers(again)).isEqualTo(headers(first));
        assertThat(get("once-counted").text()).isEqualTo("3");
    }

    @ParameterizedTest
    @CsvSource({
        "key=a&by=x, malformed-parameter",
        "key=a&by=1.0, malformed-parameter",
        "key=a&by=9223372036854775808, malformed-parameter",
        "by=1, missing-parameter",
        "key=a&ttl=keep, malformed-parameter"
    })
    void aMalformedIncrementIs400(String query, String code) throws IOException {
        assertProblem(send("POST /v1/increment?" + query, ""), 400, code);
        assertProblem(send("POST /v1/increment?key=a", "", "If-Match: *"), 400, "malformed-request");
    }

    // ---- Idempotency-Key ----

    @Test
    void aRepetitionGetsTheFirstAnswer() throws IOException {
        String name = "Idempotency-Key: v1-put";
        Answer first = store("once", "one", name);
        store("once", "two");
        assertThat(headers(store("once", "one", name))).isEqualTo(headers(first));
        assertThat(get("once").text()).isEqualTo("two");

        Answer refused = store("once", "three", "Idempotency-Key: v1-refused", "If-None-Match: *");
        store("once", "four");
        Answer again = store("once", "three", "Idempotency-Key: v1-refused", "If-None-Match: *");
        assertProblem(again, 412, "precondition-failed");
        assertThat(tag(again)).isEqualTo(tag(refused)).isNotEmpty();

        assertProblem(send("DELETE /v1/key?key=once2", "", "Idempotency-Key: v1-delete"), 404, "key-not-found");
        store("once2", "there");
        assertProblem(send("DELETE /v1/key?key=once2", "", "Idempotency-Key: v1-delete"), 404, "key-not-found");
        assertThat(get("once2").text()).isEqualTo("there");
    }
}
