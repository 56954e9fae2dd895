package dev.varve.client;

import static dev.varve.client.ScriptedServer.answer;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Timeout(120)
@Execution(ExecutionMode.CONCURRENT)
@SuppressWarnings("FutureReturnValueIgnored") // Some watches end with their client.
class WatchTest {

    private static final byte[] PREFIX = "a/".getBytes(UTF_8);
    private static final String COMPACTED = answer("410 x", "", "{\"code\":\"compacted\",\"title\":\"Gone\"}");
    private static final String SHUTTING_DOWN = "{\"end\":{\"code\":\"shutting-down\"}}";

    private final PatientWaiter waiter = new PatientWaiter();

    /** An answer that ends with its connection. */
    private static String lines(String... lines) {
        return "HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n" + String.join("\n", lines) + "\n";
    }

    private static String put(int revision) {
        return "{\"revision\":\"7-" + revision + "\",\"changes\":[{\"put\":{\"key\":\"a/x\",\"value\":\"1\"}}]}";
    }

    private static String progress(int revision) {
        return "{\"revision\":\"7-" + revision + "\"}";
    }

    private static String revision(Watch watch) {
        return Objects.requireNonNull(watch.next()).revision();
    }

    @Test
    void eachWriteIsReportedOnceWhicheverServerHasIt() throws IOException {
        try (ScriptedServer first = new ScriptedServer(lines(put(2), "", progress(5)), lines(put(8), put(9)));
                ScriptedServer second = new ScriptedServer(lines(put(7), SHUTTING_DOWN));
                VarveClient client = waiter.connect(first.url() + "," + second.url());
                Watch watch = client.watch(PREFIX, "7-1")) {
            assertThat(List.of(revision(watch), revision(watch), revision(watch), revision(watch)))
                    .containsExactly("7-2", "7-7", "7-8", "7-9");
            String request = "GET /v1/watch?prefix=a%2F&heartbeat=10000ms&types=true&after=7-";
            assertThat(first.requests()).containsExactly(request + "1 HTTP/1.1\n", request + "7 HTTP/1.1\n");
            assertThat(second.requests()).containsExactly(request + "5 HTTP/1.1\n");
        }
    }

    @Test
    void theProgramMustReadTheKeysAgainOnlyIfNoServerHasTheChanges() throws IOException {
        String ends = "{\"end\":{\"code\":\"compacted\",\"oldest\":\"7-9\"}}";
        try (ScriptedServer first = new ScriptedServer(COMPACTED, lines(ends));
                ScriptedServer second = new ScriptedServer(lines(put(2)), COMPACTED);
                VarveClient client = waiter.connect(first.url() + "," + second.url());
                Watch watch = client.watch(PREFIX, "7-1")) {
            assertThat(revision(watch)).isEqualTo("7-2");
            assertThatThrownBy(watch::next).isInstanceOf(PositionLostException.class);
            assertThat(watch.revision()).isEqualTo("7-2");
        }
    }

    @Test
    void aRestoredStoreIsNotMistakenForTheOldOne() throws IOException {
        String other = answer("410 x", "", "{\"code\":\"other-incarnation\",\"title\":\"Another store\"}");
        try (ScriptedServer server = new ScriptedServer(other);
                ScriptedServer unasked = new ScriptedServer(lines(put(2)));
                VarveClient client = waiter.connect(server.url() + "," + unasked.url())) {
            assertThatThrownBy(() -> client.watch(PREFIX, "6-1")).isInstanceOf(PositionLostException.class);
            assertThat(unasked.requests()).isEmpty();
        }
    }

    @Test
    void aUserWithoutTheRightIsTold() throws IOException {
        try (ScriptedServer server = new ScriptedServer(lines("{\"end\":{\"code\":\"not-allowed\"}}"));
                VarveClient client = waiter.connect(server.url());
                Watch watch = client.watch(PREFIX, "7-1")) {
            assertThatThrownBy(watch::next)
                    .isInstanceOfSatisfying(
                            RefusedException.class, e -> assertThat(e.status()).isEqualTo(403));
        }
    }

    @Test
    void aServerWithoutHeartbeatsIsGivenUp() throws IOException {
        String chunk = progress(3) + "\n";
        String begun = "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n" + Integer.toHexString(chunk.length())
                + "\r\n" + chunk + "\r\n";
        try (ScriptedServer silent = ScriptedServer.stalling(begun);
                ScriptedServer well = new ScriptedServer(lines(put(4)));
                VarveClient client = waiter.connect(
                        silent.url() + "," + well.url(),
                        ClientOptions.defaults().withRequestTimeout(Duration.ofSeconds(3)));
                Watch watch = client.watch(PREFIX, null)) {
            assertThat(watch.revision())
                    .as("a watch that starts now says where")
                    .isEqualTo("7-3");
            waiter.runWhile(() -> well.requests().isEmpty());
            assertThat(revision(watch)).isEqualTo("7-4");
            assertThat(well.requests()).first().asString().contains("heartbeat=1000ms&types=true&after=7-3 ");
        }
    }

    @ParameterizedTest
    @ValueSource(booleans = {true, false})
    void aClosedWatchOrAnInterruptReleasesTheThread(boolean close) throws Exception {
        try (ScriptedServer server = ScriptedServer.stalling("HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n", "");
                VarveClient client = waiter.connect(server.url())) {
            Watch watch = client.watch(PREFIX, "7-1");
            CompletableFuture<String> ended = new CompletableFuture<>();
            Thread waiting = Thread.ofPlatform().start(() -> {
                try {
                    ended.complete("returned " + watch.next());
                } catch (InterruptedAnswerException e) {
                    ended.complete("interrupted " + Thread.currentThread().isInterrupted());
                }
            });
            while (waiting.getState() == Thread.State.RUNNABLE || waiting.getState() == Thread.State.NEW) {
                Thread.sleep(1); // Ends with an exception when the test has taken too long.
            }
            if (close) {
                watch.close();
            } else {
                waiting.interrupt();
            }
            assertThat(ended)
                    .succeedsWithin(Duration.ofSeconds(60))
                    .isEqualTo(close ? "returned null" : "interrupted true");
        }
    }

    @Test
    void aFutureReportsTheChanges() throws IOException {
        CompletableFuture<String> first = new CompletableFuture<>();
        try (ScriptedServer server = new ScriptedServer(lines(put(2)));
                VarveClient client = waiter.connect(server.url())) {
            CompletableFuture<Void> watch =
                    client.async().watch(PREFIX, "7-1", changes -> first.complete(changes.revision()));
            assertThat(first).succeedsWithin(Duration.ofSeconds(60)).isEqualTo("7-2");
            assertThat(watch.cancel(true)).isTrue();
        }
    }

    @Test
    void aWriteWaitsUntilAnEarlierWatchHasStarted() throws Exception {
        try (ScriptedServer server = ScriptedServer.stalling("", answer("200 OK", "", "v"), answer("200 OK", "", ""));
                VarveClient client = waiter.connect(server.url())) {
            CompletableFuture<String> reported = new CompletableFuture<>();
            client.async().watch(PREFIX, null, changes -> reported.complete(changes.revision()));
            CompletableFuture<Void> put = client.async().put(PREFIX, PREFIX);
            server.awaitRequests(1);
            client.get(PREFIX);
            assertThat(server.requests()).as("reads do not wait").hasSize(2).allMatch(line -> line.startsWith("GET"));

            server.send(0, lines(progress(1), put(2)));
            put.get();
            assertThat(reported.get()).isEqualTo("7-2");
        }
    }

    @Test
    void aWatchThatCannotStartNowFailsAndLetsTheWritesGo() throws Exception {
        String full = answer("503 x", "", "{\"code\":\"too-many-watches\",\"title\":\"Too many\"}");
        try (ScriptedServer server = new ScriptedServer(full, answer("200 OK", "", ""));
                VarveClient client =
                        waiter.connect(server.url(), ClientOptions.defaults().withRetryFor(Duration.ZERO))) {
            CompletableFuture<Void> watch = client.async().watch(PREFIX, null, changes -> {});
            client.put(PREFIX, PREFIX);
            assertThatThrownBy(watch::get).hasCauseInstanceOf(OverloadedException.class);
        }
    }

    @Test
    void aProgramCanWaitForTheStart() throws Exception {
        try (ScriptedServer server = ScriptedServer.stalling(lines(progress(1), put(2)));
                VarveClient client = waiter.connect(server.url())) {
            Watch watch = client.async().watch(PREFIX, null).get();
            assertThat(watch.revision()).isEqualTo("7-1");
            CompletableFuture<String> reported = new CompletableFuture<>();
            client.async().follow(watch, changes -> reported.complete(changes.revision()));
            assertThat(reported.get()).isEqualTo("7-2");
        }
    }

    @Test
    void aLineThatIsNotUnderstoodIsNotSkipped() throws IOException {
        try (ScriptedServer server = new ScriptedServer(lines("{\"revision\":\"7-2\",\"chan", put(3)), lines(put(2)));
                VarveClient client = waiter.connect(server.url());
                Watch watch = client.watch(PREFIX, "7-1")) {
            assertThatThrownBy(watch::next).isInstanceOf(InterruptedAnswerException.class);
            assertThat(revision(watch)).isEqualTo("7-2");
        }
    }

    /** A 503 makes the second watch pause for longer than the test may take. */
    @ParameterizedTest
    @ValueSource(strings = {"200 OK", "503 x\r\nRetry-After: 9999\r\nContent-Length: 0"})
    void closingTheClientEndsItsWatches(String second) throws Exception {
        String head = "HTTP/1.1 200 OK\r\n\r\n";
        try (ScriptedServer server = ScriptedServer.stalling(head, "HTTP/1.1 " + second + "\r\n\r\n")) {
            VarveClient client = waiter.connect(server.url());
            Watch watch = client.watch(PREFIX, "7-1");
            FutureTask<Changes> next = new FutureTask<>(watch::next);
            Thread.startVirtualThread(next);
            CompletableFuture<Void> future = client.async().watch(PREFIX, "7-1", changes -> {});
            server.awaitRequests(2);
            assertThat(watch.isConnected()).isTrue();

            client.close();

            assertThat(watch.isConnected()).isFalse();
            for (ThrowingCallable call : List.<ThrowingCallable>of(
                    next::get,
                    future::get,
                    () -> client.get(PREFIX),
                    () -> client.put(PREFIX, PREFIX),
                    () -> ToolClient.of(client).page("/readyz"),
                    () -> client.watch(PREFIX, null))) {
                assertThatThrownBy(call).hasMessageEndingWith("The client is closed.");
            }
        }
    }

    @Test
    void aCopyTakesEveryKindOfChange() {
        TreeMap<byte[], byte[]> copy = new TreeMap<>(Arrays::compareUnsigned);
        for (String key : List.of("a", "b", "c", "d", "e")) {
            copy.put(key.getBytes(UTF_8), new byte[0]);
        }
        WatchLine line = WatchLine.parse(
                "{\"revision\":\"7-2\",\"changes\":[{\"put\":{\"key64\":\"AP8=\",\"value\":\"1\"}},"
                        + "{\"delete\":{\"key\":\"a\"}},{\"expire\":{\"key\":\"b\"}},"
                        + "{\"deleteRange\":{\"start\":\"c\",\"end\":\"d\"}},{\"deleteRange\":{\"start\":\"e\",\"end\":null}}]}");
        line.changes().forEach(change -> change.applyTo(copy));
        assertThat(copy.keySet()).containsExactly(new byte[] {0, (byte) 0xFF}, new byte[] {'d'});
        assertThat(line.changes().get(2))
                .isInstanceOfSatisfying(
                        Change.Delete.class,
                        delete -> assertThat(delete.expired()).isTrue());
    }
}
