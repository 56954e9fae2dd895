package dev.varve.client;

import static dev.varve.client.ScriptedServer.answer;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;

@Timeout(60)
@Execution(ExecutionMode.CONCURRENT)
class StreamedValuesTest {

    private static final byte[] KEY = {'k'};
    private static final PutOptions PLAIN = PutOptions.defaults();
    private static final String TAG = "ETag: \"7-1\"\r\n";
    private static final String STORED = answer("200 OK", "Varve-Revision: 7-2\r\n", "");

    private final PatientWaiter waiter = new PatientWaiter();

    /** Reads "abcdef" from a server that breaks off after "ab", and then from the given one. */
    private String restFrom(ScriptedServer second) throws IOException {
        try (second;
                ScriptedServer first =
                        ScriptedServer.stalling("HTTP/1.1 200 OK\r\n" + TAG + "Content-Length: 6\r\n\r\nab");
                VarveClient client = waiter.connect(first.url() + "," + second.url());
                ValueStream value = requireNonNull(client.open(KEY))) {
            assertThat(value.length()).isEqualTo(6);
            assertThat(value.revision()).isEqualTo("7-1");
            assertThat(value.readNBytes(2)).asString(UTF_8).isEqualTo("ab");
            first.stopListening();
            first.closeConnections();
            try {
                return new String(value.readAllBytes(), UTF_8);
            } catch (IOException e) {
                assertThatThrownBy(value::read).isSameAs(e);
                throw e;
            }
        }
    }

    private static String part(String range, String bytes) {
        return answer("206 Partial Content", TAG + "Content-Range: bytes " + range + "/6\r\n", bytes);
    }

    @Test
    void aDownloadResumesOnTheNextServer() throws IOException {
        ScriptedServer second = new ScriptedServer(part("2-3", "cd"), part("4-5", "ef"));
        assertThat(restFrom(second)).isEqualTo("cdef");
        assertThat(second.headers("Range")).containsExactly("bytes=2-", "bytes=4-");
        assertThat(second.headers("If-Range")).containsOnly("\"7-1\"");
    }

    @Test
    void aDownloadResumesOnAServerThatIgnoresRanges() throws IOException {
        assertThat(restFrom(new ScriptedServer(answer("200 OK", TAG, "abcdef"))))
                .isEqualTo("cdef");
    }

    @Test
    void aDownloadNeitherEndsEarlyNorMixesTwoValues() {
        Map.of(
                        "has changed", answer("200 OK", "ETag: \"7-2\"\r\n", "ABCDEF"),
                        "another part", part("1-5", "bcdef"),
                        "connection broke", part("2-5", ""),
                        "is gone",
                                answer("404 Not Found", "", "{\"code\":\"key-not-found\",\"detail\":\"It is gone.\"}"))
                .forEach((reason, next) -> assertThatThrownBy(() -> restFrom(new ScriptedServer(next, next, next)))
                        .isInstanceOf(IOException.class)
                        .hasMessageContainingAll("after 2 bytes", reason));
    }

    @Test
    void aFileIsSentAgainUnderTheSameNameAfterALostAnswer(@TempDir Path directory) throws IOException {
        Path file = Files.writeString(directory.resolve("value"), "abcdef");
        try (ScriptedServer server = new ScriptedServer("", STORED);
                VarveClient client = waiter.connect(server.url())) {
            assertThat(client.put(KEY, file)).isEqualTo("7-2");
            assertThatThrownBy(() -> client.put(KEY, directory)).hasMessageContaining("not a regular file");
            assertThatThrownBy(() -> client.async()
                            .put(KEY, directory.resolve("none"), PLAIN)
                            .join())
                    .hasRootCauseInstanceOf(NoSuchFileException.class);
            assertThat(server.requests()).hasSize(2).containsOnly("PUT /v1/key?key=k HTTP/1.1\nabcdef");
            assertThat(server.names().getLast())
                    .isNotEmpty()
                    .isEqualTo(server.names().getFirst());
        }
    }

    @Test
    void aSourceOfAnotherLengthFailsAndIsClosed() throws IOException {
        AtomicInteger closed = new AtomicInteger();
        ValueSource source = () -> new ByteArrayInputStream(new byte[6]) {
            @Override
            public synchronized int read(byte[] bytes, int offset, int length) {
                return super.read(bytes, offset, 1);
            }

            @Override
            public void close() {
                closed.incrementAndGet();
            }
        };
        try (ScriptedServer server = new ScriptedServer(STORED, STORED);
                VarveClient client = waiter.connect(server.url())) {
            for (int length : new int[] {5, 7}) {
                assertThatThrownBy(() -> client.put(KEY, length, source, PLAIN))
                        .isInstanceOf(IOException.class)
                        .hasMessageContaining("the expected " + length + " bytes");
            }
            assertThat(closed).hasValue(2);
        }
    }

    @Test
    void theOutcomeStaysUnknownIfTheSourceCannotStartAgain() throws IOException {
        AtomicInteger opened = new AtomicInteger();
        ValueSource once = () -> {
            if (opened.incrementAndGet() > 1) {
                throw new IOException("used up");
            }
            return new ByteArrayInputStream(KEY);
        };
        try (ScriptedServer server = new ScriptedServer("");
                VarveClient client = waiter.connect(server.url())) {
            assertThatThrownBy(() -> client.put(KEY, 1, once, PLAIN)).isInstanceOf(OutcomeUnknownException.class);
        }
    }

    @Test
    void anUploadTimesOutIfTheServerTakesNothing() throws IOException {
        try (ServerSocket hanging = new ServerSocket(0, 50, InetAddress.getLoopbackAddress());
                VarveClient client = waiter.connect(
                        "http://127.0.0.1:" + hanging.getLocalPort(),
                        ClientOptions.defaults().withRequestTimeout(Duration.ofMillis(100)))) {
            waiter.runWhile(() -> true);
            assertThatThrownBy(() -> client.put(KEY, 1 << 30, InputStream::nullInputStream, PLAIN))
                    .isInstanceOf(InterruptedAnswerException.class)
                    .hasMessageContainingAll("within 100 ms", "nothing was stored");
        }
    }

    @Test
    void eachReadOfTheSourceRestartsTheTimeout() throws IOException {
        Upload upload = new Upload(new Upload.Content(() -> new ByteArrayInputStream(KEY), 1), waiter);
        waiter.skip(Duration.ofSeconds(2));
        assertThat(upload.isStalled(Duration.ofSeconds(1))).isTrue();
        assertThat(upload.read()).isEqualTo('k');
        assertThat(upload.isStalled(Duration.ofSeconds(1))).isFalse();
    }
}
