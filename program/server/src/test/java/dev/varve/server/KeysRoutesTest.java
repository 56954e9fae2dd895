package dev.varve.server;

import static dev.varve.server.RawClient.head;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.server.RawClient.Answer;
import dev.varve.storage.WriteBatch;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The routes {@code /v1/keys}, against a real server. */
class KeysRoutesTest extends SharedServer {

    @BeforeEach
    void fill() throws IOException {
        delete("all=true");
        for (String key : new String[] {"app", "app/a", "app/b", "app/c", "app0", "b"}) {
            put(key, key.toUpperCase(java.util.Locale.ROOT));
        }
    }

    private void put(String key, String value) {
        server.store().put(bytes(key), bytes(value));
    }

    private static byte[] bytes(String latin) {
        return latin.getBytes(StandardCharsets.ISO_8859_1);
    }

    private Answer list(String query, String... headers) throws IOException {
        return client.exchange(head("GET /v1/keys?" + query, headers));
    }

    private Answer delete(String query) throws IOException {
        return client.exchange(head("DELETE /v1/keys?" + query));
    }

    private String revision() {
        return Long.toHexString(server.store().incarnation()) + "-"
                + server.store().revision();
    }

    // ---- Listing ----

    @Test
    void aPageSaysWhereTheNextOneBegins() throws IOException {
        Answer page = list("prefix=app/&limit=2");
        assertThat(page.status()).isEqualTo(200);
        assertThat(page.header("content-type")).isEqualTo("application/json");
        assertThat(page.header("varve-revision")).isEqualTo(revision());
        assertThat(page.text())
                .isEqualTo(
                        "{\"entries\":[{\"key\":\"app/a\",\"value\":\"APP/A\"},{\"key\":\"app/b\",\"value\":\"APP/B\"}],"
                                + "\"next\":\"app/b\"}\n");
        assertThat(list("prefix=app/&limit=2&after=app/b").text())
                .isEqualTo("{\"entries\":[{\"key\":\"app/c\",\"value\":\"APP/C\"}],\"next\":null,\"revision\":\""
                        + revision() + "\"}\n");
        assertThat(list("prefix=app/&limit=3").text())
                .as("exactly the last one")
                .contains("\"next\":null");
    }

    @Test
    void anAnswerInLinesHasTheSameEnd() throws IOException {
        Answer page = list("prefix=app/&limit=2", "Accept: application/x-ndjson\r\n");
        assertThat(page.header("content-type")).isEqualTo("application/x-ndjson");
        assertThat(page.text()).isEqualTo("""
                        {"key":"app/a","value":"APP/A"}
                        {"key":"app/b","value":"APP/B"}
                        {"next":"app/b"}
                        """);
        assertThat(list("prefix=app/&after=app/b", "Accept: application/x-ndjson\r\n")
                        .text())
                .isEqualTo("{\"key\":\"app/c\",\"value\":\"APP/C\"}\n{\"next\":null,\"revision\":\"" + revision()
                        + "\"}\n");
        assertThat(list("prefix=none", "Accept: application/x-ndjson\r\n").text())
                .isEqualTo("{\"next\":null,\"revision\":\"" + revision() + "\"}\n");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "'' | app app/a app/b app/c app0 b",
                "prefix=app | app app/a app/b app/c app0",
                "prefix=app/ | app/a app/b app/c",
                "start=app/b | app/b app/c app0 b",
                "end=app/b | app app/a",
                "start=app/a&end=app0 | app/a app/b app/c",
                "start=b&end=a | ''",
                "after=app/c | app0 b",
                "prefix=app/&after=b | ''",
                "prefix=app/&reverse=true | app/c app/b app/a",
                "prefix=app/&reverse=true&after=app/b | app/a",
                "prefix=app/&reverse=true&limit=2 | app/c app/b app/b",
                "prefix=app/&reverse=false&limit=1 | app/a app/a",
                "prefix64=YXBwLw==&after64=YXBwL2E= | app/b app/c",
                "start64=YXBwL2I&end64=YXBwMA | app/b app/c"
            })
    void aRangeHasItsBoundsAndItsOrder(String query, String keys) throws IOException {
        assertThat(list(query + "&keys_only=true")
                        .text()
                        .replaceAll("\\{\"key\":\"([^\"]*)\"}", "$1")
                        .replaceAll("^\\{\"entries\":\\[|],\"next\":null.*\n$|}\n$", "")
                        .replaceAll("],\"next\":", ",")
                        .replace("\"", "")
                        .replace(',', ' '))
                .isEqualTo(keys);
        assertThat(list(query + "&keys_only=true&consistency=stale&timeout=10s").text())
                .isEqualTo(list(query + "&keys_only=true").text());
    }

    @Test
    void keysAndValuesThatAreNoTextAreInBase64() throws IOException {
        put("x\u00ff", "\u0080");
        put("x\u00ff\u00ff", "tab\t");
        put("x\u00ff\u00ffy", "\0\0\0");
        assertThat(list("prefix64=eP8&limit=2").text())
                .isEqualTo("{\"entries\":[{\"key64\":\"eP8=\",\"value64\":\"gA==\"},"
                        + "{\"key64\":\"eP//\",\"value\":\"tab\\t\"}],\"next64\":\"eP//\"}\n");
        assertThat(list("prefix=x%FF&after64=eP__").text())
                .as("zero bytes, whose escapes are longer")
                .startsWith("{\"entries\":[{\"key64\":\"eP//eQ==\",\"value64\":\"AAAA\"}]");
        assertThat(client.exchange(head("GET /range?start=x&end=y")).text())
                .as("the older route")
                .contains("\"value\":\"\\u0000\\u0000\\u0000\"");
    }

    @Test
    void entriesAreCountedWithoutTheirValues() throws IOException {
        WriteBatch batch = new WriteBatch();
        for (int i = 0; i < 25_000; i++) {
            batch.put(bytes("count/" + i), bytes("x".repeat(i % 5_000 == 0 ? 300_000 : 1)));
        }
        server.store().write(batch, dev.varve.storage.Durability.LEADER);
        assertThat(list("prefix=count/&count_only=true").text()).isEqualTo("{\"count\":25000}\n");
        assertThat(list("prefix=count/&count_only=true&limit=7").text()).isEqualTo("{\"count\":7}\n");
        assertThat(list("prefix=none&count_only=true").text()).isEqualTo("{\"count\":0}\n");
        assertThat(list("prefix=count/&keys_only=true&limit=1").text())
                .isEqualTo("{\"entries\":[{\"key\":\"count/0\"}],\"next\":\"count/0\"}\n");
        Answer whole = list("prefix=count/");
        assertThat(whole.header("transfer-encoding")).isEqualTo("chunked");
        assertThat(whole.text()).endsWith("}],\"next\":null,\"revision\":\"" + revision() + "\"}\n");
        assertThat(whole.text().split("\"key\":", -1)).hasSize(25_001);
    }

    @Test
    void headHasTheHeadersOfTheAnswer() throws IOException {
        Answer answer = client.send(head("HEAD /v1/keys", "Accept: application/x-ndjson\r\n"))
                .answerWithoutBody();
        assertThat(answer.status()).isEqualTo(200);
        assertThat(answer.header("content-type")).isEqualTo("application/x-ndjson");
        assertThat(answer.header("varve-revision")).isEqualTo(revision());
    }

    @ParameterizedTest
    @ValueSource(strings = {"prefix=", "prefix", "prefix64="})
    void readsTakeAnEmptyPrefixForAllKeys(String prefix) throws IOException {
        for (String query : new String[] {"keys_only=true", "count_only=true", "delimiter=/", "start=app0"}) {
            assertThat(list(prefix + "&" + query).text()).isEqualTo(list(query).text());
        }
        assertThat(client.exchange(head("GET /v1/admin/usage?" + prefix)).text())
                .contains("app/");
        assertThat(client.send(head("GET /v1/watch?" + prefix))
                        .answerWithoutBody()
                        .status())
                .isEqualTo(200);
    }

    @Test
    void anEmptyPrefixDoesNotHideASecondOneFromADelete() throws IOException {
        assertProblem(delete("all=true&prefix=&prefix=app/"), 400, "repeated-parameter");
    }

    @ParameterizedTest
    @CsvSource({
        "start=, empty-parameter",
        "prefix=&prefix=a, repeated-parameter",
        "start=a&start=b, repeated-parameter",
        "start=a&start64=YQ, repeated-parameter",
        "prefix=a&start=b, malformed-parameter",
        "prefix=a&end=b, malformed-parameter",
        "limit=0, malformed-parameter",
        "reverse=1, malformed-parameter",
        "keys_only, empty-parameter",
        "count_only=yes, malformed-parameter",
        "after64=~, malformed-parameter",
        "limits=1, unknown-parameter",
        "all=true, unknown-parameter",
        "key=a, unknown-parameter"
    })
    void aMalformedQueryIs400(String query, String code) throws IOException {
        assertProblem(list(query), 400, code);
    }

    // ---- Deleting ----

    @ParameterizedTest
    @CsvSource({
        "prefix=app/, 'app,app0,b'",
        "start=app/b&end=app0, 'app,app/a,app0,b'",
        "prefix=app&durability=leader&timeout=10s, b",
        "all=true, ''",
        "all=true&prefix=, ''",
        "all=true&start=app/c, 'app,app/a,app/b'",
        "all=true&end=app0, 'app0,b'",
        "start=b&end=a, 'app,app/a,app/b,app/c,app0,b'"
    })
    void aRangeIsDeletedWhole(String query, String left) throws IOException {
        Answer deleted = delete(query);
        assertThat(deleted.status()).as(deleted.text()).isEqualTo(204);
        assertThat(deleted.header("varve-revision")).isEqualTo(revision());
        assertThat(deleted.headers()).doesNotContainKeys("etag", "content-length");
        assertThat(list("keys_only=true").text().replaceAll("\\{\"key\":\"([^\"]*)\"}", "$1"))
                .startsWith("{\"entries\":[" + left + "]");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "",
                "prefix=",
                "prefix",
                "prefix64=",
                "start=app",
                "end=app",
                "start=app&end=",
                "start=&end=app",
                "start=&end=",
                "all=false"
            })
    void aRangeWithoutBoundsIsDeletedOnlyIfThatIsMeant(String query) throws IOException {
        Answer refused = delete(query);
        assertProblem(refused, 400, "unbounded");
        assertThat(refused.text()).contains("all=true");
        assertThat(list("count_only=true").text()).isEqualTo("{\"count\":6}\n");
    }

    @Test
    void aMalformedDeleteIs400() throws IOException {
        assertProblem(delete("prefix=a&start=b&end=c"), 400, "malformed-parameter");
        assertProblem(delete("prefix=a&limit=1"), 400, "unknown-parameter");
        assertProblem(client.exchange(head("DELETE /v1/keys?prefix=a", "If-Match: *\r\n")), 400, "malformed-request");
    }

    @Test
    void aRepeatedDeleteDeletesNothingMore() throws IOException {
        String line = head("DELETE /v1/keys?prefix=app/", "Idempotency-Key: sweep\r\n");
        Answer first = client.exchange(line);
        put("app/new", "x");
        assertThat(client.exchange(line).header("varve-revision")).isEqualTo(first.header("varve-revision"));
        assertThat(list("prefix=app/&count_only=true").text()).isEqualTo("{\"count\":1}\n");
    }
}
