package dev.varve.client;

import static dev.varve.client.ScriptedServer.answer;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.net.InetAddress;
import java.net.URI;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

@Timeout(120)
@Execution(ExecutionMode.CONCURRENT)
class VarveClientTest {

    private static final ClientOptions IMPATIENT = ClientOptions.defaults().withRequestTimeout(Duration.ofMillis(300));

    private static final byte[] KEY = "key".getBytes(UTF_8);
    private static final String OK = answer("200 OK", "", "");
    private static final String BUSY = answer(
            "503 Service Unavailable", "Retry-After: 3\r\n", "{\"code\":\"overloaded\",\"detail\":\"Too busy.\"}");

    private static final String GATEWAY = answer("503 x", "", "upstream connect error");
    private static final String UNKNOWN =
            answer("504 x", "", "{\"code\":\"outcome-unknown\",\"detail\":\"Who knows.\"}");

    /** Its pauses take no real time. */
    private static final class FakeWaiter extends PatientWaiter {
        private final List<Duration> pauses = new ArrayList<>();
        private Runnable beforeSleep = () -> {};

        @Override
        public void sleep(Duration pause, BooleanSupplier ended) {
            beforeSleep.run();
            pauses.add(pause);
            skip(pause);
        }
    }

    private final FakeWaiter waiter = new FakeWaiter();

    private VarveClient client(String urls) {
        return waiter.connect(urls);
    }

    @Test
    void putSendsAnyBytesAsTheKeyAndTheRawValue() throws IOException {
        try (ScriptedServer server = new ScriptedServer(OK);
                VarveClient client = client(server.url())) {
            client.put(new byte[] {0, (byte) 0xFF, ' ', '/', '&', '+', '%', 'a'}, "value".getBytes(UTF_8));
            assertThat(server.requests()).containsExactly("PUT /put?key=%00%FF%20%2F%26%2B%25a HTTP/1.1\nvalue");
        }
    }

    @Test
    void writesWhoseAnswerIsLostAreRepeatedUnderTheSameName() throws IOException {
        try (ScriptedServer server = new ScriptedServer(
                        "", answer("200 OK", "", "5"), "", OK, "", OK, "", answer("200 OK", "", "{}"));
                VarveClient client = client(server.url())) {
            assertThat(client.increment(KEY, 5)).isEqualTo(5);
            client.put(KEY, "v".getBytes(UTF_8), new PutOptions(Duration.ofSeconds(30), "7-1", false));
            client.deletePrefix(KEY);
            assertThat(client.batch("{}".getBytes(UTF_8))).isEqualTo("{}");
            List<String> requests = server.requests();
            assertThat(requests)
                    .containsExactly(
                            requests.get(0),
                            "POST /v1/increment?key=key&by=5 HTTP/1.1\n",
                            requests.get(2),
                            "PUT /v1/key?key=key&ttl=30000ms HTTP/1.1\nv",
                            requests.get(4),
                            "DELETE /v1/keys?prefix=key HTTP/1.1\n",
                            requests.get(6),
                            "POST /v1/batch HTTP/1.1\n{}");
            for (int i = 0; i < requests.size(); i += 2) {
                assertThat(requests.get(i)).isEqualTo(requests.get(i + 1));
                assertThat(server.names().get(i))
                        .isNotEmpty()
                        .isEqualTo(server.names().get(i + 1));
            }
        }
    }

    @Test
    void getReturnsTheBytesOrNullForAMissingKey() throws IOException {
        String missing = answer("404 Not Found", "", "{\"code\":\"key-not-found\",\"title\":\"There is no such key\"}");
        try (ScriptedServer server = new ScriptedServer(answer("200 OK", "", "value"), missing);
                VarveClient client = client(server.url())) {
            assertThat(client.get(KEY)).isEqualTo("value".getBytes(UTF_8));
            assertThat(client.get(KEY)).isNull();
        }
    }

    @Test
    void anEmptyValueIsNotAMissingKey() throws IOException {
        try (ScriptedServer server = new ScriptedServer(answer("200 OK", "", ""));
                VarveClient client = client(server.url())) {
            assertThat(client.get(KEY)).isEmpty();
        }
    }

    @Test
    void aNotFoundOfAnotherKindIsNoMissingKey() throws IOException {
        String stranger = answer("404 Not Found", "", "<html>nginx</html>");
        try (ScriptedServer server = new ScriptedServer(stranger);
                VarveClient client = client(server.url())) {
            assertThatThrownBy(() -> client.get(KEY))
                    .isInstanceOf(RefusedException.class)
                    .hasMessageContaining("404")
                    .hasMessageContaining("nginx");
        }
    }

    @Test
    void deleteOfAMissingKeyIsToldByItsCodeThoughTheStatusIs500() throws IOException {
        String missing = answer("500 x", "", "{\"code\":\"key-not-found\",\"title\":\"There is no such key\"}");
        try (ScriptedServer server = new ScriptedServer(missing);
                VarveClient client = client(server.url())) {
            assertThatThrownBy(() -> client.delete(KEY)).isInstanceOf(NotFoundException.class);
        }
    }

    @Test
    void theNextServerIsUsedWhenOneCannotBeReached() throws IOException {
        try (ScriptedServer server = new ScriptedServer(OK, OK);
                ClosedPort nobody = new ClosedPort();
                VarveClient client = client(nobody.url() + "," + server.url())) {
            client.put(KEY, KEY);
            client.put(KEY, KEY);
            assertThat(server.requests()).hasSize(2);
        }
    }

    @Test
    void nobodyReachableIsSaidWithTheAddressesAndWhatToDo() throws IOException {
        try (ClosedPort nobody = new ClosedPort();
                VarveClient client = client(nobody.url())) {
            assertThatThrownBy(() -> client.put(KEY, KEY))
                    .isInstanceOf(UnreachableException.class)
                    .hasMessageContaining(nobody.url())
                    .hasMessageContaining("varve server");
        }
    }

    @Test
    void aWriteWhoseAnswerIsLostIsSentAgainUnderTheSameName() throws IOException {
        try (ScriptedServer server = new ScriptedServer("", GATEWAY, UNKNOWN, OK, OK);
                VarveClient client = client(server.url())) {
            client.put(KEY, KEY);
            client.put(KEY, KEY);

            String name = server.names().getFirst();
            assertThat(name).matches("@[A-Za-z0-9_-]{22}/0/1");
            String next = name.substring(0, name.length() - 1) + 2;
            assertThat(server.names()).containsExactly(name, name, name, name, next);
        }
    }

    @Test
    void whatTheServerSaysOfARepetitionCounts() throws IOException {
        String missing = answer("500 x", "", "{\"code\":\"key-not-found\",\"title\":\"There is no such key\"}");
        try (ScriptedServer server = new ScriptedServer(GATEWAY, missing);
                VarveClient client = client(server.url())) {
            assertThatThrownBy(() -> client.delete(KEY)).isInstanceOf(NotFoundException.class);
        }
    }

    @Test
    void theOutcomeStaysUnknownIfNoRepetitionSettlesIt() throws IOException {
        String[] unknown = new String[12];
        Arrays.fill(unknown, UNKNOWN);
        unknown[11] = BUSY; // This response says nothing about the first attempt.
        try (ScriptedServer server = new ScriptedServer(unknown);
                VarveClient client = client(server.url())) {
            assertThatThrownBy(() -> client.put(KEY, KEY))
                    .isInstanceOf(OutcomeUnknownException.class)
                    .hasMessage("Who knows.");
            assertThat(waiter.pauses).hasSizeLessThan(12);
        }
    }

    @Test
    void aChangeOfTheClusterHasNoNameAndIsNotSentAgain() throws IOException {
        try (ScriptedServer server = new ScriptedServer(GATEWAY);
                VarveClient client = client(server.url())) {
            assertThatThrownBy(() -> ToolClient.of(client).change("DELETE", "/v1/cluster/members?id=n3"))
                    .isInstanceOf(OutcomeUnknownException.class)
                    .hasMessageContaining("upstream")
                    .hasMessageContaining("gateway");
            assertThat(server.names()).containsExactly("");
        }
    }

    @Test
    void aWriteKeepsItsNameIfTheServerRemembersTooMany() throws IOException {
        String full = answer(
                "429 x", "Retry-After: 6\r\n", "{\"code\":\"too-many-idempotency-keys\",\"title\":\"Too many\"}");
        try (ScriptedServer server = new ScriptedServer(full, full, OK);
                VarveClient client = client(server.url())) {
            assertThatThrownBy(() -> client.put(KEY, KEY))
                    .isInstanceOf(OverloadedException.class)
                    .hasMessage("Too many");
            assertThat(server.names()).hasSize(2).allMatch(name -> name.endsWith("/0/1"));
        }
    }

    @Test
    void aGatewaysRefusalOfARepetitionIsNotFinal() throws IOException {
        String noRoute = answer("404 x", "", "404 page not found");
        String ownCode = answer("502 x", "", "{\"code\":\"BadGateway\"}");
        try (ScriptedServer server =
                        new ScriptedServer(ownCode, noRoute, answer("403 x", "", ""), answer("200 OK", "", "1"));
                VarveClient client = client(server.url())) {
            assertThat(client.increment(KEY, 1)).isEqualTo(1);
            assertThat(server.names()).hasSize(4).containsOnly(server.names().getFirst());
        }
    }

    @ParameterizedTest
    @CsvSource({
        "401, unauthenticated, false",
        "403, not-allowed, false",
        "404, no-such-route, false",
        "507, disk-full, false",
        "422, idempotency-key-reused, false",
        "412, precondition-failed, true",
        "409, not-a-number, true"
    })
    void onlyAnAnswerAboutTheWriteSettlesALostAttempt(int status, String code, boolean settles) throws IOException {
        String refusal = answer(status + " x", "", "{\"code\":\"" + code + "\",\"title\":\"No\"}");
        try (ScriptedServer server = new ScriptedServer("", refusal);
                VarveClient client = client(server.url())) {
            assertThatThrownBy(() -> client.increment(KEY, 1))
                    .isInstanceOf(settles ? RefusedException.class : OutcomeUnknownException.class)
                    .hasMessageEndingWith("No");
        }
    }

    @Test
    void anyDeadlineIsReadAndCanBePutBack() throws IOException {
        long longest = Long.MAX_VALUE / 1000;
        String list = "{\"entries\":[{\"key\":\"a\",\"value\":\"\",\"ttl\":\"" + longest + "ms\"}],\"next\":null}";
        try (ScriptedServer server = new ScriptedServer(
                        answer("200 OK", "", list),
                        answer("200 OK", "Varve-Expires-In: " + longest + "\r\n", ""),
                        answer("200 OK", "Varve-Expires-In: 0\r\n", ""),
                        OK,
                        OK);
                VarveClient client = client(server.url())) {
            Duration listed =
                    client.list(RangeQuery.prefix(KEY)).entries().getFirst().ttl();
            assertThat(listed).isEqualTo(Duration.ofMillis(longest));
            assertThat(requireNonNull(client.getEntry(KEY)).ttl()).isEqualTo(listed);
            Duration ending = requireNonNull(client.getEntry(KEY)).ttl();
            client.put(KEY, KEY, PutOptions.defaults().withTtl(listed));
            client.put(KEY, KEY, PutOptions.defaults().withTtl(ending));
            assertThat(server.requests().get(3)).contains("ttl=" + longest + "ms ");
            assertThat(server.requests().get(4)).contains("ttl=1ms ");
        }
    }

    @Test
    void aRangeToTheLastKeyHasNoEnd() {
        assertThat(RangeQuery.between(KEY, RangeQuery.endOf(new byte[0]))
                        .keysTarget()
                        .text())
                .isEqualTo("/v1/keys?start=key");
    }

    @Test
    void aBusyServerIsTriedAgainAfterThePauseItAsksFor() throws IOException {
        try (ScriptedServer server = new ScriptedServer(BUSY, BUSY, OK);
                VarveClient client = client(server.url())) {
            client.put(KEY, KEY);
            assertThat(waiter.pauses).containsExactly(Duration.ofSeconds(3), Duration.ofSeconds(3));
        }
    }

    @Test
    void aServerThatStaysBusyIsGivenUpInBoundedTime() throws IOException {
        try (ScriptedServer server = new ScriptedServer(BUSY, BUSY, BUSY, BUSY, BUSY, BUSY);
                VarveClient client = client(server.url())) {
            assertThatThrownBy(() -> client.put(KEY, KEY))
                    .isInstanceOfSatisfying(
                            OverloadedException.class,
                            e -> assertThat(e.retryAfter()).isEqualTo(Duration.ofSeconds(3)))
                    .hasMessage("Too busy.");
            assertThat(waiter.pauses).hasSize(3);
        }
    }

    @Test
    void aRefusalCarriesStatusCodeAndRemedy() throws IOException {
        String refusal = answer(
                "413 x",
                "",
                "{\"type\":\"t\",\"status\":413,\"code\":\"value-too-large\",\"title\":\"The value is too large\","
                        + "\"detail\":\"9 bytes, limit 8\",\"remedy\":\"Raise --max-value.\"}");
        try (ScriptedServer server = new ScriptedServer(refusal);
                VarveClient client = client(server.url())) {
            assertThatThrownBy(() -> client.put(KEY, KEY))
                    .isInstanceOfSatisfying(RefusedException.class, e -> {
                        assertThat(e.status()).isEqualTo(413);
                        assertThat(e.code()).isEqualTo("value-too-large");
                    })
                    .hasMessage("9 bytes, limit 8. Raise --max-value.");
        }
    }

    @Test
    void aRangeWhoseChunkedAnswerBreaksOffIsAnError() throws IOException {
        String head = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n";
        String entry = "[{\"key\":\"a\",\"value\":\"1\"}]";
        String chunk = Integer.toHexString(entry.length()) + "\r\n" + entry + "\r\n";
        try (ScriptedServer server = ScriptedServer.stalling(head + chunk, head + chunk + "0\r\n\r\n");
                VarveClient client = client(server.url())) {
            try (RangeReader broken = client.range(RangeQuery.prefix(KEY))) {
                assertThat(broken.next()).isNotNull();
                server.closeConnections();
                assertThatThrownBy(broken::next).isInstanceOf(InterruptedAnswerException.class);
                assertThat(broken.lastKey()).isEqualTo(new byte[] {'a'});
            }
            try (RangeReader whole = client.range(RangeQuery.prefix(KEY))) {
                assertThat(whole.next()).isNotNull();
                assertThat(whole.next()).isNull();
            }
        }
    }

    @Test
    void theNextRequestGoesToAnotherServerThanTheOneThatDidNotAnswer() throws IOException {
        try (ScriptedServer silent = ScriptedServer.stalling("", "");
                ScriptedServer well = new ScriptedServer(answer("200 OK", "", "v"));
                VarveClient client = waiter.connect(
                        waiter.silent(silent.url()) + "," + well.url(), IMPATIENT.withRetryFor(Duration.ZERO))) {
            assertThatThrownBy(() -> client.get(KEY)).isInstanceOf(InterruptedAnswerException.class);
            assertThat(client.get(KEY)).isEqualTo(new byte[] {'v'});
        }
    }

    @Test
    void aReadWhoseAnswerIsLostIsSentToTheNextServer() throws IOException {
        // The JDK repeats such a read by itself, and newer versions do so more often.
        try (ScriptedServer broken = new ScriptedServer("", "", "", "", "", "");
                ScriptedServer well = new ScriptedServer(answer("200 OK", "", "v"));
                VarveClient client = client(broken.url() + "," + well.url())) {
            assertThat(client.get(KEY)).isEqualTo(new byte[] {'v'});
        }
    }

    @Test
    void aServerThatWasThereIsAwaited() throws IOException {
        try (ScriptedServer server = new ScriptedServer(BUSY);
                VarveClient client = client(server.url())) {
            waiter.beforeSleep = server::stopListening;
            assertThatThrownBy(() -> client.put(KEY, KEY)).isInstanceOf(UnreachableException.class);
            assertThat(waiter.pauses).hasSizeGreaterThan(3);
            assertThat(waiter.nanoTime())
                    .isLessThanOrEqualTo(Duration.ofSeconds(10).toNanos());
        }
    }

    @Test
    void aWriteIsNotRepeatedWhenItsNameMayBeForgotten() throws IOException {
        String[] unknown = new String[1_200];
        Arrays.fill(unknown, UNKNOWN);
        ClientOptions patient = ClientOptions.defaults().withRetryFor(Duration.ofDays(1));
        try (ScriptedServer server = new ScriptedServer(unknown);
                VarveClient client = waiter.connect(server.url(), patient)) {
            assertThatThrownBy(() -> client.put(KEY, KEY)).isInstanceOf(OutcomeUnknownException.class);
            assertThat(waiter.nanoTime())
                    .isBetween(
                            Duration.ofMinutes(49).toNanos(),
                            Duration.ofMinutes(51).toNanos());
        }
    }

    @Test
    void aServerThatStopsSendingWithinAValueIsGivenUpAfterTheTimeout() throws IOException {
        String begun = "HTTP/1.1 200 OK\r\nContent-Length: 10\r\n\r\n12345";
        try (ScriptedServer server = ScriptedServer.stalling(begun);
                VarveClient client = waiter.connect(server.url(), IMPATIENT)) {
            waiter.runWhile(() -> true);
            assertThatThrownBy(() -> client.get(KEY))
                    .isInstanceOf(InterruptedAnswerException.class)
                    .hasMessageContaining("GET /read")
                    .hasMessageContaining("within 300 ms");
        }
    }

    @Test
    void aServerThatStopsSendingWithinTheAnswerToAWriteLeavesItsOutcomeUnknown() throws IOException {
        String begun = "HTTP/1.1 200 OK\r\nContent-Length: 10\r\n\r\n12345";
        try (ScriptedServer server = ScriptedServer.stalling(begun);
                VarveClient client = waiter.connect(server.url(), IMPATIENT)) {
            waiter.runWhile(() -> true);
            assertThatThrownBy(() -> client.put(KEY, KEY)).isInstanceOf(OutcomeUnknownException.class);
            assertThat(server.requests()).as("it is not repeated").hasSizeLessThan(2);
        }
    }

    @Test
    void aServerThatStopsSendingWithinARangeIsGivenUpAfterTheTimeout() throws IOException {
        String entry = "[{\"key\":\"a\",\"value\":\"1\"},";
        String begun = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n" + Integer.toHexString(entry.length())
                + "\r\n" + entry + "\r\n";
        try (ScriptedServer server = ScriptedServer.stalling(begun);
                VarveClient client = waiter.connect(server.url(), IMPATIENT);
                RangeReader range = client.range(RangeQuery.prefix(KEY))) {
            assertThat(range.next()).isNotNull();
            waiter.runWhile(() -> true);
            assertThatThrownBy(range::next)
                    .isInstanceOf(InterruptedAnswerException.class)
                    .hasMessageContaining("after the key 'a'")
                    .hasMessageContaining("no more data for 300 ms");
            assertThat(range.lastKey()).isEqualTo(new byte[] {'a'});
        }
    }

    @Test
    void aRangeAsksForItsPage() throws IOException {
        try (ScriptedServer server = new ScriptedServer(answer("200 OK", "", "[]"));
                VarveClient client = client(server.url())) {
            RangeQuery page = RangeQuery.between(KEY, new byte[] {(byte) 0xFF})
                    .withAfter(new byte[] {'k', 0})
                    .withLimit(7);
            try (RangeReader reader = client.range(page)) {
                assertThat(reader.next()).isNull();
            }
            assertThat(server.requests()).containsExactly("GET /range?start=key&end=%FF&after=k%00&limit=7 HTTP/1.1\n");
        }
    }

    @Test
    void aServerOnThisMachineIsReachedByItsAddress() throws IOException {
        assertThat(HostNames.reachable(URI.create("http://localhost:8080")).getHost())
                .isIn("127.0.0.1", "[::1]", "[0:0:0:0:0:0:0:1]");
        URI tls = URI.create("https://localhost:8080");
        assertThat(HostNames.reachable(tls)).isEqualTo(tls);
    }

    @Test
    void anythingButAServersUrlIsRefused() {
        for (String url : List.of("", ",", "ftp://a", "http://", "http://a b", "http://a?x", "http://a#b")) {
            assertThatThrownBy(() -> VarveClient.connect(url))
                    .as(url)
                    .isInstanceOf(IllegalArgumentException.class)
                    .hasMessageContaining("http://HOST:PORT");
        }
        try (VarveClient client = VarveClient.connect("localhost:1, https://b:2/x/")) {
            assertThat(client.servers()).map(Object::toString).containsExactly("http://localhost:1", "https://b:2/x");
        }
    }

    /** Docker gives such names to the services of a stack. */
    @Test
    void aHostMayHaveAnUnderscore() throws IOException {
        try (VarveClient client = VarveClient.connect("http://stack_varve:8080,my_node.my_net/x")) {
            assertThat(client.servers())
                    .map(Object::toString)
                    .containsExactly("http://stack_varve:8080", "http://my_node.my_net/x");
            URI server = client.servers().getFirst();
            assertThat(HostNames.withAddress(server, InetAddress.getByAddress(new byte[] {10, 0, 0, 7}), 8080))
                    .hasToString("http://10.0.0.7:8080");
            assertThat(HostNames.withAddress(client.servers().getLast(), InetAddress.getByAddress(new byte[16]), 80))
                    .hasToString("http://[0:0:0:0:0:0:0:0]:80/x");
        }
        for (String url : List.of("http://a_b:x", "http://a_b:123456", "http://u@a_b", "http://a_b%20c")) {
            assertThatThrownBy(() -> VarveClient.connect(url)).as(url).isInstanceOf(IllegalArgumentException.class);
        }
    }
}
