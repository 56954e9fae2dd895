package dev.varve.client;

import static dev.varve.client.ScriptedServer.answer;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.time.Duration;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

@Timeout(60)
@Execution(ExecutionMode.CONCURRENT)
class PrefixCopyTest {

    private final PatientWaiter waiter = new PatientWaiter();

    private static String entries(String entries, String revision) {
        return answer(
                "200 OK",
                "Varve-Revision: " + revision + "\r\n",
                "{\"entries\":[" + entries + "],\"next\":null,\"revision\":\"" + revision + "\"}");
    }

    private static String entry(String key, String value) {
        return "{\"key\":\"" + key + "\",\"value\":\"" + value + "\"}";
    }

    private static Map<String, String> text(PrefixCopy copy) {
        Map<String, String> text = new TreeMap<>();
        copy.entries().forEach((key, value) -> text.put(new String(key, UTF_8), new String(value, UTF_8)));
        return text;
    }

    private static String write(int revision, String change) {
        return "{\"revision\":\"7-" + revision + "\",\"changes\":[{" + change + "}]}\n";
    }

    @Test
    void aLargeStringIsReadOnceForManyEditsAndNeverGoesBack() throws Exception {
        String large = "{\"key\":\"a\",\"type\":\"string\",\"size\":9}";
        String changes = "HTTP/1.1 200 OK\r\n\r\n" + write(2, "\"put\":" + large) + write(3, "\"put\":" + large)
                + write(4, "\"put\":" + entry("a", "older")) + write(5, "\"deleteRange\":{\"start\":\"\",\"end\":null}")
                + write(6, "\"put\":" + large) + write(7, "\"put\":" + entry("c", "3"));
        try (ScriptedServer server = ScriptedServer.stalling(
                        entries(large + "," + entry("b", "2"), "7-1"),
                        answer("200 OK", "ETag: \"7-1\"\r\n", "first"),
                        changes,
                        answer("200 OK", "ETag: \"7-6\"\r\n", "newest"));
                VarveClient client = waiter.connect(server.url());
                PrefixCopy copy = client.copy(new byte[0])) {
            while (!text(copy).containsKey("c")) {
                Thread.sleep(1); // Ends with an exception when the test has taken too long.
            }
            assertThat(text(copy)).isEqualTo(Map.of("a", "newest", "c", "3"));

            server.send(2, write(8, "\"put\":" + large.replace("string", "set")));
            while (text(copy).containsKey("a")) {
                Thread.sleep(1);
            }
        }
    }

    @Test
    void aLargeStringThatIsAheadOfTheWatchIsReadAgainAfterAnInterruption() throws Exception {
        String large = "{\"key\":\"a\",\"type\":\"string\",\"size\":9}";
        String watch = "HTTP/1.1 200 OK\r\n\r\n";
        try (ScriptedServer server = ScriptedServer.stalling(
                        entries("", "7-1"),
                        watch + write(2, "\"put\":" + large) + "{\"end\":{\"code\":\"shutting-down\"}}\n",
                        answer("200 OK", "ETag: \"7-3\"\r\n", "lost"),
                        watch + write(900, "\"put\":" + entry("c", "3")),
                        answer("200 OK", "ETag: \"7-2\"\r\n", "kept"));
                VarveClient client = waiter.connect(server.url());
                PrefixCopy copy = client.copy(new byte[0])) {
            while (!text(copy).containsKey("c")) {
                Thread.sleep(1); // Ends with an exception when the test has taken too long.
            }
            assertThat(text(copy)).isEqualTo(Map.of("a", "kept", "c", "3"));
        }
    }

    @Test
    void itSaysWhenItsConnectionIsSilentAndFailsWithItsClient() throws Exception {
        try (ScriptedServer server =
                ScriptedServer.stalling(entries(entry("a", "1"), "7-1"), "HTTP/1.1 200 OK\r\n\r\n", "")) {
            VarveClient client =
                    waiter.connect(server.url(), ClientOptions.defaults().withRequestTimeout(Duration.ofSeconds(3)));
            PrefixCopy copy = client.copy(new byte[0]);
            while (!copy.isConnected()) {
                Thread.sleep(1); // Ends with an exception when the test has taken too long.
            }
            waiter.runWhile(() -> true);
            server.awaitRequests(3);
            assertThat(copy.isConnected()).isFalse();
            assertThat(text(copy)).containsOnlyKeys("a");

            client.close();
            assertThatThrownBy(copy::entries).hasMessage("The client is closed.");
        }
    }

    @Test
    void itFollowsTheChangesAndReadsAllAgainIfSomeAreLost() throws Exception {
        String changes = "HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n"
                + "{\"revision\":\"7-2\",\"changes\":[{\"delete\":{\"key\":\"a\"}},{\"put\":" + entry("c", "3")
                + "}]}\n"
                + "{\"end\":{\"code\":\"compacted\"}}\n";
        try (ScriptedServer server = new ScriptedServer(
                        entries(entry("a", "1") + "," + entry("b", "2"), "7-1"),
                        changes,
                        entries(entry("b", "4") + "," + entry("d", "5"), "7-9"));
                VarveClient client = waiter.connect(server.url());
                PrefixCopy copy = client.copy(new byte[0])) {
            while (!text(copy).equals(Map.of("b", "4", "d", "5"))) {
                Thread.sleep(1); // Ends with an exception when the test has taken too long.
            }
            assertThat(server.requests())
                    .containsExactly(
                            "GET /v1/keys?types=true HTTP/1.1\n",
                            "GET /v1/watch?heartbeat=10000ms&types=true&large=size&after=7-1 HTTP/1.1\n",
                            "GET /v1/keys?types=true HTTP/1.1\n");
        }
    }
}
