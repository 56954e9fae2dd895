package dev.varve.client;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.parallel.Isolated;

@Timeout(120)
@Isolated("It counts the threads of the process.")
class AsyncVarveClientTest {

    private static final byte[] KEY = "key".getBytes(UTF_8);

    private final CountDownLatch answers = new CountDownLatch(1);
    private final CountDownLatch full = new CountDownLatch(Transport.IN_FLIGHT_MAX);
    private final AtomicInteger waiting = new AtomicInteger();
    private final AtomicInteger waitingMax = new AtomicInteger();
    private HttpServer server;
    private VarveClient client;

    @BeforeEach
    void start() throws IOException {
        server = HttpServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 1_000);
        server.setExecutor(Executors.newVirtualThreadPerTaskExecutor());
        server.createContext("/put", exchange -> {
            waitingMax.accumulateAndGet(waiting.incrementAndGet(), Math::max);
            full.countDown();
            try {
                answers.await();
            } catch (InterruptedException e) {
                throw new IOException(e);
            }
            waiting.decrementAndGet();
            exchange.sendResponseHeaders(200, -1);
            exchange.close();
        });
        byte[] page = "{\"entries\":[{\"key\":\"a\",\"value\":\"1\"},{\"key\":\"b\",\"value\":\"2\"}],\"next\":null}"
                .getBytes(UTF_8);
        server.createContext("/v1/keys", exchange -> {
            exchange.getResponseHeaders().add("Varve-Revision", "7-1");
            exchange.sendResponseHeaders(200, page.length);
            exchange.getResponseBody().write(page);
            exchange.close();
        });
        server.start();
        client = VarveClient.connect("http://127.0.0.1:" + server.getAddress().getPort());
    }

    @AfterEach
    void stop() {
        answers.countDown();
        client.close();
        server.stop(0);
    }

    /** A thread or a connection for each would use up a program that starts many calls. */
    @Test
    void manyCallsAtATimeShareFewThreadsAndConnections() throws InterruptedException {
        int threads = Thread.getAllStackTraces().size();
        List<CompletableFuture<Void>> calls = new ArrayList<>();
        for (int i = 0; i < 3_000; i++) {
            calls.add(client.async().put(KEY, KEY));
        }
        full.await();
        assertThat(Thread.getAllStackTraces().size() - threads).isLessThan(100);
        answers.countDown();
        calls.forEach(CompletableFuture::join);
        assertThat(waitingMax).hasValue(Transport.IN_FLIGHT_MAX);
    }

    @Test
    void aCancelledCallMakesRoomForAnother() throws InterruptedException {
        List<CompletableFuture<Void>> calls = new ArrayList<>();
        for (int i = 0; i < Transport.IN_FLIGHT_MAX; i++) {
            calls.add(client.async().put(KEY, KEY));
        }
        full.await();
        calls.getFirst().cancel(true);
        assertThat(client.async().count(RangeQuery.prefix(KEY)))
                .failsWithin(java.time.Duration.ofSeconds(60)) // The page is no count.
                .withThrowableThat()
                .withCauseInstanceOf(InterruptedAnswerException.class);
    }

    @Test
    void aFutureFailsAsTheCallDoes() {
        assertThatThrownBy(() -> client.async().delete(KEY).join())
                .isInstanceOf(CompletionException.class)
                .hasCauseInstanceOf(RefusedException.class);
    }

    @Test
    void theEntriesOfARangeArriveInOrder() {
        List<String> keys = new ArrayList<>();
        String revision = client.async()
                .forEach(RangeQuery.prefix(KEY), entry -> keys.add(new String(entry.key(), UTF_8)))
                .join();
        assertThat(keys).containsExactly("a", "b");
        assertThat(revision).isEqualTo("7-1");
    }

    @Test
    void anActionThatFailsEndsTheRange() {
        CompletableFuture<String> range = client.async().forEach(RangeQuery.prefix(KEY), ignored -> {
            throw new IllegalStateException("enough");
        });
        assertThatThrownBy(range::join).hasCauseInstanceOf(IllegalStateException.class);
    }
}
