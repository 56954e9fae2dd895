package dev.varve.server;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.Ticker;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** The connections of an event loop take turns, however many requests they have sent. */
@Timeout(120)
class TurnsTest {

    private static final int REQUESTS = 40;
    private static final Pattern PROCESSED = Pattern.compile("total_commands_processed:(\\d+)");

    private final AtomicLong nanos = new AtomicLong();
    private final AtomicBoolean holds = new AtomicBoolean();
    private final Semaphore held = new Semaphore(0);
    private final Semaphore released = new Semaphore(0);

    /** For the event loop, each look at the clock takes half a millisecond. */
    private long tick() {
        if (!Thread.currentThread().getName().startsWith("varve-http")) {
            return nanos.get();
        } else if (holds.getAndSet(false)) {
            held.release();
            released.acquireUninterruptibly();
        }
        return nanos.addAndGet(500_000);
    }

    private static Socket connect(InetSocketAddress address, String request) throws IOException {
        Socket socket = new Socket(address.getAddress(), address.getPort());
        socket.getOutputStream().write(request.getBytes(US_ASCII));
        assertThat(socket.getInputStream().read()).isPositive();
        return socket;
    }

    private static void sendAndEnd(Socket socket, String request) throws IOException {
        socket.getOutputStream().write(request.repeat(REQUESTS).getBytes(US_ASCII));
        socket.shutdownOutput();
    }

    private static String answers(Socket socket) throws IOException {
        return new String(socket.getInputStream().readAllBytes(), US_ASCII);
    }

    /** Returns for each reply how many requests the server had answered before. */
    private static List<Integer> places(Socket socket) throws IOException {
        return PROCESSED
                .matcher(answers(socket))
                .results()
                .map(found -> Integer.valueOf(found.group(1)))
                .toList();
    }

    @Test
    void pipelinesOfBothProtocolsAreAnsweredInParts(@TempDir Path directory) throws Exception {
        Environment system = Environment.system();
        Ticker ticker = this::tick;
        ServerOptions options = ServerOptions.builder(directory)
                .http("127.0.0.1", 0)
                .resp(new ClusterSettings.Address("127.0.0.1", 0))
                .eventLoops(1)
                .build();
        String probe = "GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\n";
        try (VarveServer server = VarveServer.start(
                        options, new Environment(system.files(), ticker, system.wallClock(), system.random()));
                Socket redis = connect(Objects.requireNonNull(server.respAddress()), "PING\r\n");
                Socket http = connect(server.httpAddress(), probe)) {
            holds.set(true);
            held.acquire();
            sendAndEnd(redis, "INFO stats\r\n");
            sendAndEnd(http, probe);
            released.release();

            List<Integer> places = places(redis);
            assertThat(places).hasSize(REQUESTS);
            assertThat(answers(http).split("\r\n\r\nok\n", -1)).hasSize(REQUESTS + 2);
            assertThat(places.getLast() - places.getFirst())
                    .as("probes are answered between the commands")
                    .isGreaterThan(REQUESTS);
            for (int i = 1; i < REQUESTS; i++) {
                assertThat(places.get(i) - places.get(i - 1))
                        .as("probes in one turn")
                        .isLessThan(REQUESTS / 2);
            }
        }
    }
}
