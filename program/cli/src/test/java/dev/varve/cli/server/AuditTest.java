package dev.varve.cli.server;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import ch.qos.logback.classic.Logger;
import ch.qos.logback.classic.spi.ILoggingEvent;
import ch.qos.logback.core.read.ListAppender;
import dev.varve.client.ClientOptions;
import dev.varve.client.ToolClient;
import dev.varve.client.VarveClient;
import dev.varve.http.options.ServerOptions;
import dev.varve.server.VarveServer;
import dev.varve.service.AuditLog;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.UncheckedIOException;
import java.lang.management.ManagementFactory;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.Socket;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import org.slf4j.LoggerFactory;

class AuditTest {

    /** From so many addresses the flood comes. */
    private static final int ADDRESSES = 50;

    /** Between two requests of another client, so that their times take little of the heap. */
    private static final long PAUSE_NANOS = 2_000_000;

    @ParameterizedTest
    @ValueSource(ints = {1, 1000})
    void theRefusalsOfAMinuteShareALine(int refusals, @TempDir Path directory) {
        Logger logger = (Logger) LoggerFactory.getLogger(AuditLog.LOGGER);
        ListAppender<ILoggingEvent> log = new ListAppender<>();
        log.start();
        logger.addAppender(log);
        try (VarveServer server = VarveServer.start(
                        ServerOptions.builder(directory).http("127.0.0.1", 0).build());
                VarveClient client = VarveClient.connect(
                        "http://127.0.0.1:" + server.httpAddress().getPort())) {
            ToolClient.of(client).document("PUT", "/v1/users/anonymous?force=true", null, "{\"rights\":[]}");
            IntStream.range(0, refusals)
                    .parallel()
                    .forEach(i -> assertThat(
                                    ToolClient.of(client).page("/metrics").status())
                            .isEqualTo(401));
        } finally {
            logger.detachAppender(log);
        }
        assertThat(log.list)
                .extracting(ILoggingEvent::getFormattedMessage)
                .filteredOn(line -> line.contains("\"outcome\":\"unauthenticated\""))
                .singleElement()
                .asString()
                .contains("\"user\":null", "\"target\":\"/metrics\"", "\"count\":" + refusals + "}");
    }

    /**
     * A thousand wrong secrets a second, from many addresses. {@code -Dvarve.flood.seconds=60} makes the flood longer,
     * and demands that other clients and the heap do not notice it.
     */
    @Test
    @EnabledOnOs(OS.LINUX)
    @Tag("proof")
    void aFloodOfWrongSecretsHarmsNobody(@TempDir Path directory) throws Exception {
        int seconds = Integer.getInteger("varve.flood.seconds", 2);
        ListAppender<ILoggingEvent> log = new ListAppender<>();
        log.start();
        Logger logger = (Logger) LoggerFactory.getLogger(AuditLog.LOGGER);
        logger.addAppender(log);
        List<Long> latencies = new ArrayList<>();
        AtomicInteger refused = new AtomicInteger();
        try (VarveServer server = VarveServer.start(
                ServerOptions.builder(directory).http("127.0.0.1", 0).build())) {
            InetSocketAddress address = server.httpAddress();
            String url = "http://127.0.0.1:" + address.getPort();
            String secret;
            try (VarveClient client = VarveClient.connect(url)) {
                ToolClient.of(client).document("PUT", "/v1/users/ann", null, "{\"rights\":[{\"admin\":true}]}");
                secret = ToolClient.of(client)
                        .document("POST", "/v1/users/ann/secrets", null, null)
                        .text()
                        .replaceAll("(?s).*\"secret\":\"([^\"]*)\".*", "$1");
                ToolClient.of(client).document("PUT", "/v1/users/anonymous", null, "{\"rights\":[]}");
            }
            List<Thread> flood = new ArrayList<>();
            long begun = System.nanoTime();
            for (int i = 0; i < ADDRESSES; i++) {
                String from = "127.0.1." + (i + 1);
                flood.add(Thread.startVirtualThread(() -> flood(address, from, seconds, refused)));
            }
            long heapBytes = 0;
            try (VarveClient client =
                    VarveClient.connect(url, ClientOptions.defaults().withSecret(secret))) {
                while (flood.stream().anyMatch(Thread::isAlive)) {
                    long sent = System.nanoTime();
                    assertThat(client.get("key".getBytes(UTF_8))).isNull();
                    latencies.add(System.nanoTime() - sent);
                    LockSupport.parkNanos(PAUSE_NANOS);
                    if (heapBytes == 0 && System.nanoTime() - begun > seconds * 100_000_000L) {
                        heapBytes = usedBytes();
                    }
                }
            }
            assertThat(refused).hasValue(seconds * 1000);
            long grown = usedBytes() - heapBytes;
            latencies.sort(null);
            double p99Millis = latencies.get(latencies.size() * 99 / 100) / 1e6;
            System.out.printf(
                    Locale.ROOT,
                    "%d wrong secrets in %.1f s: p99 of other clients %.1f ms, heap grown by %d KiB%n",
                    refused.get(),
                    (System.nanoTime() - begun) / 1e9,
                    p99Millis,
                    grown >> 10);
            if (seconds >= 60) {
                assertThat(p99Millis).isLessThan(50);
                assertThat(grown).isLessThan(4 << 20);
            }
        } finally {
            logger.detachAppender(log);
        }
        assertThat(log.list)
                .extracting(ILoggingEvent::getFormattedMessage)
                .filteredOn(line -> line.contains("\"outcome\":\"unauthenticated\""))
                .hasSizeBetween(1, 1 + seconds / 60);
    }

    /** Sends its share of the flood from an address, each time with another secret. */
    private static void flood(InetSocketAddress server, String from, int seconds, AtomicInteger refused) {
        long pauseNanos = 1_000_000_000L * ADDRESSES / 1000;
        long next = System.nanoTime();
        try (Socket socket = new Socket(server.getAddress(), server.getPort(), InetAddress.ofLiteral(from), 0)) {
            BufferedReader answers = new BufferedReader(new InputStreamReader(socket.getInputStream(), UTF_8));
            for (int i = 0; i < seconds * 1000 / ADDRESSES; i++) {
                String wrong = "vrv_wrong%03d_%s%07d"
                        .formatted(
                                i % 1000,
                                from.replace('.', '-').concat("-".repeat(36)).substring(0, 36),
                                i);
                socket.getOutputStream()
                        .write(("HEAD /read?key=key HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer " + wrong
                                        + "\r\n\r\n")
                                .getBytes(UTF_8));
                String status = answers.readLine();
                for (String line = status; line != null && !line.isEmpty(); ) {
                    line = answers.readLine();
                }
                if (status != null && status.contains(" 401 ")) {
                    refused.incrementAndGet();
                }
                next += pauseNanos;
                LockSupport.parkNanos(next - System.nanoTime());
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static long usedBytes() {
        System.gc();
        return ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getUsed();
    }
}
