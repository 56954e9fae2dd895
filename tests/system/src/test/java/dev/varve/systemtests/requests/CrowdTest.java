package dev.varve.systemtests.requests;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.Collectors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * Nearly the most connections each send a little to a server with 256 MiB, which has no users. It must live, and serve
 * a further client. Each way in which a connection keeps input has a row.
 */
@Tag("proof")
class CrowdTest {

    private static final int CONNECTIONS = 9_000;
    private static final String VALUE = "x".repeat(15_000);
    private static final String HEAD = "PUT /v1/key?key=k HTTP/1.1\r\nHost: 127.0.0.1\r\n";
    private static final String PUT = HEAD + "Content-Length: " + VALUE.length() + "\r\n\r\n" + VALUE;

    @SuppressWarnings("ImmutableEnumChecker") // Nothing changes the array.
    enum Crowd {
        PIPELINES(true, command("SET", "k", VALUE).repeat(3), "+OK\r\n"),
        TRANSACTIONS(
                true,
                command("MULTI") + command("SET", "k", VALUE.substring(12_000)).repeat(4) + command("EXEC"),
                "+OK\r\n" + "+QUEUED\r\n".repeat(4) + "*4\r\n"),
        PUTS(false, PUT.repeat(2), "HTTP/1.1 2"),
        UNFINISHED_COMMANDS(true, command("SET", "k", VALUE).substring(0, 100), ""),
        UNFINISHED_LINES(true, "SET k " + VALUE.repeat(3), ""),
        OPEN_TRANSACTIONS(true, command("MULTI") + command("SET", "k", VALUE), ""),
        COMMANDS_BEHIND_A_WAIT(
                true, command("BLPOP", "none", "0") + command("SET", "k", VALUE).repeat(3), ""),
        UNFINISHED_HEADS(false, HEAD + ("Cookie: " + VALUE.substring(14_100) + "\r\n").repeat(8), ""),
        IDLE_AFTER_LONG_LINES(false, "GET /v1/key?key=" + VALUE.repeat(2) + " HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n", "");

        final boolean isRedis;
        final byte[] request;

        /** With what the answers of each connection must begin. */
        final String answer;

        Crowd(boolean isRedis, String request, String answer) {
            this.isRedis = isRedis;
            this.request = request.getBytes(ISO_8859_1);
            this.answer = answer;
        }
    }

    private final FloodServers servers = new FloodServers(256, "--max-connections=100000");
    private final List<Socket> sockets = new ArrayList<>();

    private static String command(String... words) {
        return Wire.command(List.of(words)).stream()
                .map(piece -> new String(piece, ISO_8859_1))
                .collect(Collectors.joining());
    }

    @AfterEach
    void stop() throws IOException {
        for (Socket socket : sockets) {
            socket.close();
        }
        servers.close();
    }

    @ParameterizedTest
    @EnumSource
    void theServerLivesAndServes(Crowd crowd, @TempDir Path directory) throws IOException {
        servers.launch(directory, false);
        long startNanos = System.nanoTime();
        try {
            send(crowd);
            for (Socket socket : sockets) {
                assertThat(socket.getInputStream().readNBytes(crowd.answer.length()))
                        .asString(ISO_8859_1)
                        .isEqualTo(crowd.answer);
            }
            try (Wire modest = servers.connect(0, true)) {
                assertThat(modest.call("SET", "modest", "1")).hasToString("+OK");
            }
        } finally {
            servers.assertSound();
        }
        servers.sampleMemory();
        long seconds = TimeUnit.NANOSECONDS.toSeconds(System.nanoTime() - startNanos);
        System.out.println("crowd: " + servers.takePeaks() + " MiB, " + seconds + " s: " + crowd);
    }

    /** The connection stays open for some seconds after its error. */
    @Test
    void aMalformedCommandKeepsNoArguments(@TempDir Path directory) throws IOException {
        servers.launch(directory, false);
        String sound = command("ECHO", "x".repeat(8_000_000), "y");
        byte[] malformed = (sound.substring(0, sound.lastIndexOf('$')) + "?").getBytes(ISO_8859_1);
        for (int i = 0; i < 32; i++) {
            Socket socket = connect(true);
            socket.getOutputStream().write(malformed);
            assertThat(socket.getInputStream().readAllBytes()).asString().startsWith("-ERR Protocol error");
        }
        servers.assertSound();
    }

    /** These clients are never silent, and hold more than the budget for input. */
    @Test
    void clientsThatKeepTheirInputDoNotShutOthersOut(@TempDir Path directory) throws Exception {
        servers.launch(directory, false);
        for (int i = 0; i < 560; i++) {
            connect(true).getOutputStream().write(command("WATCH", VALUE).getBytes(ISO_8859_1));
        }
        try (Wire modest = servers.connect(0, true)) {
            FutureTask<Wire.Answer> set = new FutureTask<>(() -> modest.call("SET", "modest", VALUE));
            Flood.THREADS.execute(set);
            while (!set.isDone()) {
                sockets.forEach(CrowdTest::ping);
                LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(300));
            }
            assertThat(set.get()).hasToString("+OK");
        }
    }

    @Test
    void theServerShowsTheLimitsThatItsMemorySets(@TempDir Path directory) throws IOException {
        servers.launch(directory, false);
        try (Wire redis = servers.connect(0, true);
                Wire http = servers.connect(0, false)) {
            assertThat(redis.call("CONFIG", "GET", "maxclients").text()).containsPattern("\\b10\\d{3}\\b");
            assertThat(http.http("GET /metrics", "", null).body())
                    .contains("\nvarve_unfinished_input_bytes ", "\nvarve_unfinished_input_limit_bytes 8388608");
        }
    }

    private static void ping(Socket socket) {
        try {
            socket.getOutputStream().write(command("PING").getBytes(ISO_8859_1));
        } catch (IOException _) {
            // The server may close it.
        }
    }

    private Socket connect(boolean toRedis) throws IOException {
        Socket socket = new Socket(InetAddress.getLoopbackAddress(), servers.port(0, toRedis));
        sockets.add(socket);
        socket.setSoLinger(true, 0);
        socket.setSoTimeout((int) TimeUnit.MINUTES.toMillis(2));
        return socket;
    }

    private void send(Crowd crowd) throws IOException {
        for (int i = 0; i < CONNECTIONS; i++) {
            connect(crowd.isRedis);
        }
        for (Socket socket : sockets) {
            socket.getOutputStream().write(crowd.request);
        }
    }
}
