package dev.varve.server;

import static dev.varve.server.RawClient.head;
import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.server.RawClient.Answer;
import java.io.IOException;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The header {@code Range}, and the headers that keep a browser from running a value, against a real server. */
class ValueRangeTest extends SharedServer {

    private static final String DIGITS = "0123456789";

    @BeforeEach
    void fill() {
        put(DIGITS);
    }

    private void put(String value) {
        server.store().put("k".getBytes(US_ASCII), value.getBytes(US_ASCII));
    }

    private Answer get(String... headers) throws IOException {
        return client.exchange(head("GET /v1/key?key=k", String.join("\r\n", headers) + "\r\n"));
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            bytes=0-0                       | 0-0 | 0
            bytes=2-4                       | 2-4 | 234
            bytes=7-                        | 7-9 | 789
            bytes=8-99999999999999999999999 | 8-9 | 89
            bytes=-3                        | 7-9 | 789
            bytes=-11                       | 0-9 | 0123456789
            BYTES=, 09-9 ,                  | 9-9 | 9
            """)
    void aRangeSelectsBytes(String range, String selected, String bytes) throws IOException {
        Answer part = get("Range: " + range);
        assertThat(part.status()).isEqualTo(206);
        assertThat(part.header("content-range")).isEqualTo("bytes " + selected + "/10");
        assertThat(part.text()).isEqualTo(bytes);
        Answer whole = get("Accept: */*");
        assertThat(whole.status()).isEqualTo(200);
        assertThat(whole.header("etag")).isEqualTo(part.header("etag"));
        assertThat(whole.text()).isEqualTo(DIGITS);
    }

    @Test
    void onlyTheFirstRangeOfALongValueReadsAllOfIt() throws IOException {
        String value = DIGITS.repeat(200_000);
        put(value);
        String tag = get("Range: bytes=0-0").header("etag");
        long load = server.store().state().resources().load();

        Answer part = get("Range: bytes=1000003-1000005", "If-Range: " + tag);

        assertThat(server.store().state().resources().load() - load).isLessThan(100); // The value would add 488.
        assertThat(part.status()).isEqualTo(206);
        assertThat(part.header("content-range")).isEqualTo("bytes 1000003-1000005/2000000");
        assertThat(part.header("etag")).isEqualTo(tag);
        assertThat(part.text()).isEqualTo("345");
        assertThat(get("Range: bytes=-300001").text()).isEqualTo(value.substring(1_699_999));
        assertThat(get("Range: bytes=1-").text()).isEqualTo(value.substring(1));
        assertThat(get("Range: bytes=1-2", "If-Range: W/" + tag).text()).isEqualTo(value);
        assertThat(get("Range: bytes=1-2", "If-None-Match: " + tag).status()).isEqualTo(304);
        assertProblem(get("Range: bytes=2000000-"), 416, "range-not-satisfiable");
    }

    @ParameterizedTest
    @ValueSource(strings = {"bytes=10-", "bytes=10-20", "bytes=-0", "bytes=99999999999999999999999-"})
    void aRangeWithoutBytesNamesTheLength(String range) throws IOException {
        Answer refused = get("Range: " + range);
        assertProblem(refused, 416, "range-not-satisfiable");
        assertThat(refused.header("content-range")).isEqualTo("bytes */10");
        assertThat(get("Accept: */*").text()).isEqualTo(DIGITS);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "",
                "bytes=",
                "bytes=-",
                "bytes=4-2",
                "bytes=a-",
                "bytes=0-1,4-5",
                "rows=0-1",
                "bytes=0-1\r\nRange: bytes=2-3"
            })
    void otherRangesAreIgnored(String range) throws IOException {
        Answer whole = get("Range: " + range);
        assertThat(whole.status()).isEqualTo(200);
        assertThat(whole.text()).isEqualTo(DIGITS);
    }

    @Test
    void soIsTheRangeOfHeadOfAnEmptyValueAndOfOtherRoutes() throws IOException {
        Answer length =
                client.send(head("HEAD /v1/key?key=k", "Range: bytes=0-1\r\n")).answerWithoutBody();
        assertThat(length.status()).isEqualTo(200);
        assertThat(length.header("content-length")).isEqualTo("10");
        assertThat(client.exchange(head("GET /read?key=k", "Range: bytes=0-1\r\n"))
                        .text())
                .isEqualTo(DIGITS);
        put("");
        assertThat(get("Range: bytes=0-1").status()).isEqualTo(200);
        assertThat(get("Range: bytes=-1").status()).isEqualTo(200);
    }

    @Test
    void ifRangeNeedsTheStrongTagAndOtherConditionsComeFirst() throws IOException {
        String tag = get("Accept: */*").header("etag");
        assertThat(get("Range: bytes=1-2", "If-Range: " + tag).text()).isEqualTo("12");
        assertThat(get("Range: bytes=1-2", "If-Range: W/" + tag).text()).isEqualTo(DIGITS);
        assertThat(get("Range: bytes=1-2", "If-Range: Sat, 01 Jan 2000 00:00:00 GMT")
                        .text())
                .isEqualTo(DIGITS);
        assertThat(get("Range: bytes=50-", "If-Match: \"1-1\"").status()).isEqualTo(412);
        assertThat(client.send(head("GET /v1/key?key=k", "Range: bytes=50-\r\nIf-None-Match: " + tag + "\r\n"))
                        .answerWithoutBody()
                        .status())
                .isEqualTo(304);
        put("new");
        assertThat(get("Range: bytes=50-", "If-Range: " + tag).text()).isEqualTo("new");
        assertProblem(
                client.exchange(head("DELETE /v1/key?key=k", "If-Range: " + tag + "\r\n")), 400, "malformed-request");
    }

    @Test
    void aPartOfALargeValueTakesSeveralPieces() throws IOException {
        String value = IntStream.range(0, 100_000).mapToObj(Integer::toString).collect(Collectors.joining());
        put(value);
        assertThat(get("Range: bytes=1000-300999").text()).isEqualTo(value.substring(1000, 301_000));
        assertThat(get("Range: bytes=-2").text()).isEqualTo("99");
        assertProblem(get("Range: bytes=9999999-"), 416, "range-not-satisfiable");
        assertThat(get("Accept: */*").text()).isEqualTo(value);
    }

    @ParameterizedTest
    @ValueSource(strings = {"/v1/key?key=k", "/read?key=k", "/range?start=a&end=z", "/v1/keys", "/v1/watch"})
    void aBrowserMustNotRunStoredBytes(String target) throws IOException {
        for (String header : new String[] {"Accept: */*", "Accept: application/json", "Range: bytes=0-1"}) {
            try (RawClient other = new RawClient(server.httpAddress())) {
                Answer answer =
                        other.send(head("GET " + target, header + "\r\n")).answerWithoutBody();
                assertThat(answer.header("content-security-policy")).isEqualTo("sandbox");
                assertThat(answer.header("x-content-type-options")).isEqualTo("nosniff");
            }
        }
    }
}
