package dev.varve.server.resp;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.server.ClusterSettings;
import dev.varve.server.ServerOptions;
import dev.varve.server.VarveServer;
import io.netty.buffer.ByteBufAllocator;
import io.netty.buffer.ByteBufAllocatorMetric;
import io.netty.buffer.ByteBufAllocatorMetricProvider;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Clients that send bad input, or do not read their replies, disturb no other client. */
class RespGuardsTest {

    @TempDir
    private Path directory;

    private VarveServer server;
    private RedisSocket other;

    @BeforeEach
    void start() throws IOException {
        server = VarveServer.start(ServerOptions.builder(directory.resolve("data"))
                .http("127.0.0.1", 0)
                .resp(new ClusterSettings.Address("127.0.0.1", 0))
                .build());
        other = connect();
    }

    @AfterEach
    void stop() throws IOException {
        other.close();
        server.close();
    }

    private RedisSocket connect() throws IOException {
        return new RedisSocket(Objects.requireNonNull(server.respAddress()).getPort());
    }

    private void othersAreServed() throws IOException {
        assertThat(other.call("SET", "other", "1")).isEqualTo("+OK");
        assertThat(other.call("GET", "other")).isEqualTo("$1 1");
    }

    private static long memoryBytes() {
        ByteBufAllocatorMetric metric = ((ByteBufAllocatorMetricProvider) ByteBufAllocator.DEFAULT).metric();
        return metric.usedDirectMemory() + metric.usedHeapMemory();
    }

    @Test
    void anInvalidLengthEndsOnlyItsConnection() throws Exception {
        for (String bad :
                List.of("*9999999999\r\n", "*1\r\n$-5\r\n", "*1\r\n$999999999999\r\n", "*2\r\n$4\r\nPING\r\nx\r\n")) {
            try (RedisSocket client = connect()) {
                client.write(("SET k 1\r\n" + bad + "SET k 2\r\n").getBytes(ISO_8859_1));
                assertThat(client.reply()).isEqualTo("+OK");
                assertThat(client.reply()).startsWith("-ERR Protocol error: ");
                assertThatThrownBy(client::reply).isInstanceOf(IOException.class);
            }
            assertThat(other.call("GET", "k")).isEqualTo("$1 1");
        }
    }

    @Test
    void halfACommandHoldsOnlyTheMemoryThatHasArrived() throws Exception {
        List<RedisSocket> clients = new ArrayList<>();
        long before = memoryBytes();
        for (int i = 0; i < 50; i++) {
            RedisSocket client = connect();
            clients.add(client);
            client.write("SET half 1\r\n*3\r\n$3\r\nSET\r\n$4\r\nhalf\r\n$8000\r\nabc".getBytes(ISO_8859_1));
            assertThat(client.reply()).isEqualTo("+OK");
        }
        othersAreServed();
        assertThat(memoryBytes() - before).isLessThan(32 << 20);
        for (RedisSocket client : clients) {
            client.write(("x".repeat(7997) + "\r\n").getBytes(ISO_8859_1));
            assertThat(client.reply()).isEqualTo("+OK");
            client.close();
        }
        assertThat(other.call("STRLEN", "half")).isEqualTo(":8000");
    }

    @Test
    void clientsThatLeaveInTheMiddleOfACommandHoldNoMemory() throws Exception {
        for (int i = 0; i < 300; i++) {
            try (RedisSocket client = connect()) {
                client.write("PING\r\n*3\r\n$3\r\nSET\r\n$4\r\nhalf\r\n$4000000\r\nabc".getBytes(ISO_8859_1));
                assertThat(client.reply()).isEqualTo("+PONG");
            }
        }
        assertThat(other.call("SET", "large", "x".repeat(4_000_000))).isEqualTo("+OK");
    }

    @Test
    @Tag("proof")
    void repliesThatNobodyReadsTakeLittleMemory() throws Exception {
        int commands = 10_000;
        other.call("SET", "large", "x".repeat(20_000));
        long before = memoryBytes();
        try (RedisSocket client = connect()) {
            Thread sender = Thread.startVirtualThread(() -> {
                try {
                    client.sendAll(Collections.nCopies(commands, List.of("GET", "large")));
                } catch (IOException e) {
                    // The replies are missing then.
                }
            });
            for (int i = 0; i < 100; i++) {
                othersAreServed();
                assertThat(memoryBytes() - before).as("of 200 MB").isLessThan(32 << 20);
            }
            for (int i = 0; i < commands; i++) {
                assertThat(client.reply()).hasSize(20_007);
            }
            sender.join();
        }
    }
}
