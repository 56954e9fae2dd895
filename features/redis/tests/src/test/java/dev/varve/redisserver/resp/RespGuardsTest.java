package dev.varve.redisserver.resp;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.http.options.Timeouts;
import dev.varve.server.VarveServer;
import dev.varve.storage.Durability;
import dev.varve.storage.WriteBatch;
import io.netty.buffer.ByteBufAllocator;
import io.netty.buffer.ByteBufAllocatorMetric;
import io.netty.buffer.ByteBufAllocatorMetricProvider;
import java.io.EOFException;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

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
                .requestMemoryBytes(64 << 20)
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
    void repliesThatRepeatALargeArgumentKeepTheirOrder() throws Exception {
        String text = "0123456789".repeat(30_000);
        other.sendAll(List.of(
                List.of("ECHO", "a"),
                List.of("ECHO", text),
                List.of("PING", text),
                List.of("MULTI"),
                List.of("INCR", "n"),
                List.of("ECHO", text),
                List.of("INCR", "n"),
                List.of("EXEC"),
                List.of("ECHO", "z")));

        List<String> replies = new ArrayList<>();
        for (int i = 0; i < 9; i++) {
            replies.add(other.reply().replace(text, "TEXT"));
        }
        assertThat(String.join(", ", replies))
                .isEqualTo("$1 a, $300000 TEXT, $300000 TEXT, +OK, +QUEUED, +QUEUED, +QUEUED,"
                        + " *3 :1 $300000 TEXT :2, $1 z");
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

    /** Sends everything before it reads a reply, as redis-py does. */
    private static void sendPairs(RedisSocket client, int pairs, String value) throws IOException {
        for (int i = 0; i < pairs; i++) {
            client.sendAll(List.of(List.of("SET", "k" + i % 100, value), List.of("GET", "k" + i % 100)));
        }
    }

    @Test
    @Timeout(value = 120, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
    void aPipelineThatIsSentBeforeAnyReplyIsReadGetsAllReplies() throws Exception {
        String value = "v".repeat(30_000);
        try (RedisSocket client = connect()) {
            sendPairs(client, 1000, value);
            othersAreServed();
            for (int i = 0; i < 1000; i++) {
                assertThat(client.reply()).isEqualTo("+OK");
                assertThat(client.reply()).isEqualTo("$30000 " + value);
            }
            assertThat(client.call("PING")).isEqualTo("+PONG");
        }
    }

    @Test
    @Tag("proof")
    @Timeout(value = 120, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
    void aPipelineBeyondTheLimitGetsAnErrorForEachCommandThatHasNotRun() throws Exception {
        String value = "v".repeat(30_000);
        try (RedisSocket client = connect()) {
            for (int i = 0; i < 3000; i++) {
                client.sendAll(List.of(List.of("INCR", "run"), List.of("ECHO", value)));
            }
            int run = 0;
            int replies = 1;
            String reply = client.reply();
            for (; !reply.startsWith("-"); reply = client.reply(), replies++) {
                run += reply.startsWith(":") ? 1 : 0;
            }
            assertThat(reply).contains("the pipeline is too long", "41943040 bytes", "--memory");
            for (; replies < 6000; replies++) {
                assertThat(client.reply()).isEqualTo(reply);
            }
            assertThat(other.call("INCRBY", "run", "0")).isEqualTo(":" + run);
            assertThatThrownBy(client::reply).isInstanceOf(EOFException.class);
        }
        assertThat(other.call("SET", "large", "x".repeat(8_000_000))).isEqualTo("+OK");
    }

    /** Each of these commands waits until the long reply is sent. */
    @ParameterizedTest
    @ValueSource(strings = {"SET k LONG", "HSET k f LONG", "BLPOP k 1", "SCAN 0", "SUBSCRIBE k"})
    @Tag("proof")
    @Timeout(value = 120, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
    void aPipelineBeyondTheLimitIsAlsoRefusedBehindAStreamedReply(String line) throws Exception {
        String value = "v".repeat(9_000_000);
        assertThat(other.call("SETRANGE", "long", "29999999", "x")).isEqualTo(":30000000");
        try (RedisSocket client = connect()) {
            client.sendAll(List.of(
                    List.of("GET", "long"), List.of(line.replace("LONG", value).split(" "))));
            for (int i = 0; i < 10; i++) {
                client.sendAll(List.of(List.of("SET", "k", value)));
            }
            assertThat(other.call("SET", "large", "x".repeat(8_000_000))).isEqualTo("+OK");
            assertThat(client.reply().length()).isEqualTo("$30000000 ".length() + 30_000_000);
            for (int i = 0; i < 11; i++) {
                assertThat(client.reply()).contains("the pipeline is too long");
            }
            assertThatThrownBy(client::reply).isInstanceOf(EOFException.class);
        }
        assertThat(other.call("EXISTS", "k")).isEqualTo(":0");
    }

    @Test
    void aClientThatEndsItsSideGetsTheRepliesOfAllCommands() throws Exception {
        other.call("SET", "large", "x".repeat(30_000));
        try (RedisSocket client = connect()) {
            client.sendAll(Collections.nCopies(500, List.of("GET", "large")));
            client.endOutput();
            othersAreServed();
            for (int i = 0; i < 500; i++) {
                assertThat(client.reply()).hasSize(30_007);
            }
        }
    }

    @Test
    void largeRepliesThatNobodyReadsWaitForMemory() throws Exception {
        other.call("SET", "large", "x".repeat(8_000_000));
        long before = memoryBytes();
        List<RedisSocket> clients = new ArrayList<>();
        for (int i = 0; i < 20; i++) {
            clients.add(connect());
            clients.getLast().send(List.of("GET", "large"));
            othersAreServed();
        }
        assertThat(memoryBytes() - before).as("of 160 MB").isLessThan(100 << 20);
        try (ExecutorService readers = Executors.newVirtualThreadPerTaskExecutor()) {
            for (Future<String> reply : readers.invokeAll(clients.stream()
                    .<Callable<String>>map(client -> () -> {
                        try (client) {
                            return client.reply().substring(0, 10);
                        }
                    })
                    .toList())) {
                assertThat(reply.get()).isEqualTo("$8000000 x");
            }
        }
    }

    @Test
    void pipelinedWritesThatReturnLargeValuesKeepTheirOrder() throws Exception {
        String large = "x".repeat(100_000);
        other.call("MSET", "a", large, "b", large + "b", "c", "small");
        other.sendAll(List.of(
                List.of("INCR", "n"),
                List.of("GETSET", "a", "new"),
                List.of("GETDEL", "b"),
                List.of("GETDEL", "c"),
                List.of("SET", "b", "after"),
                List.of("APPEND", "a", "er"),
                List.of("MGET", "a", "b", "c")));

        assertThat(other.reply()).isEqualTo(":1");
        assertThat(other.reply()).isEqualTo("$100000 " + large);
        assertThat(other.reply()).isEqualTo("$100001 " + large + "b");
        assertThat(other.reply()).isEqualTo("$5 small");
        assertThat(other.reply()).isEqualTo("+OK");
        assertThat(other.reply()).isEqualTo(":5");
        assertThat(other.reply()).isEqualTo("*3 $5 newer $5 after $-1");
    }

    @Test
    void aWriteThatReturnsALargeValueKeepsItsOrderWithWatchedKeys() throws Exception {
        String large = "x".repeat(100_000);
        other.call("MSET", "a", large, "b", large);

        other.call("WATCH", "a");
        other.sendAll(List.of(List.of("GETDEL", "a"), List.of("MULTI"), List.of("SET", "c", "1"), List.of("EXEC")));
        assertThat(other.reply()).isEqualTo("$100000 " + large);
        assertThat(List.of(other.reply(), other.reply(), other.reply())).containsExactly("+OK", "+QUEUED", "*-1");

        other.call("WATCH", "a");
        other.sendAll(List.of(List.of("MULTI"), List.of("GETDEL", "b"), List.of("EXEC"), List.of("SET", "a", "1")));
        assertThat(List.of(other.reply(), other.reply(), other.reply(), other.reply()))
                .containsExactly("+OK", "+QUEUED", "*1 $100000 " + large, "+OK");
    }

    @Test
    @Timeout(value = 120, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
    void aPipelineDoesNotWaitForTheMemoryOfItsOwnLaterCommands() throws Exception {
        other.call("SET", "large", "x".repeat(8_000_000));
        List<List<String>> pipeline = new ArrayList<>();
        pipeline.add(List.of("MGET", "large", "large"));
        pipeline.add(List.of("MGET", "large", "large", "large", "large", "large"));
        pipeline.addAll(Collections.nCopies(2000, List.of("ECHO", "e".repeat(8000))));
        try (ExecutorService sender = Executors.newVirtualThreadPerTaskExecutor();
                RedisSocket client = connect()) {
            CountDownLatch sent = new CountDownLatch(1);
            var _ = sender.submit(() -> {
                client.sendAll(pipeline);
                sent.countDown();
                return null;
            });
            var _ = sent.await(1, TimeUnit.SECONDS); // Small socket buffers take the end only when the client reads.

            assertThat(client.read().elements()).hasSize(2);
            assertThat(client.read().text()).isEqualTo("*5");
            for (int i = 0; i < 2000; i++) {
                assertThat(client.reply()).hasSize(8006);
            }
        }
    }

    @Test
    void growingTransactionsDoNotWaitForTheMemoryOfEachOther() throws Exception {
        String value = "x".repeat(3_900_000);
        List<RedisSocket> clients = new ArrayList<>();
        for (int i = 0; i < 12; i++) { // Leaves too little for one more value.
            clients.add(connect());
            clients.getLast().call("MULTI");
            assertThat(clients.getLast().call("SET", "first", value)).isEqualTo("+QUEUED");
        }
        for (RedisSocket client : clients) {
            try (client) {
                assertThat(client.call("SET", "second", value)).isEqualTo("+QUEUED");
                assertThat(client.call("EXEC")).isEqualTo("*2 +OK +OK");
            }
        }
    }

    @Test
    void aTransactionBeyondTheLimitIsDiscarded() throws Exception {
        String value = "x".repeat(1 << 20);
        other.call("MULTI");
        for (int i = 0; i < 15; i++) {
            assertThat(other.call("SET", "k" + i, value)).isEqualTo("+QUEUED");
        }
        assertThat(other.call("SET", "k15", value))
                .startsWith("-ERR the transaction has ")
                .contains("--max-batch-bytes");
        assertThat(other.call("SET", "k16", value)).isEqualTo("+QUEUED");
        assertThat(other.call("EXEC")).startsWith("-EXECABORT ");
        assertThat(other.call("EXISTS", "k0", "k16")).isEqualTo(":0");
    }

    @Test
    @Tag("proof")
    void idleTransactionsGiveWayToRequestsThatWaitForMemory() throws Exception {
        String value = "x".repeat(8_000_000);
        List<RedisSocket> idle = new ArrayList<>();
        for (int i = 0; i < 6; i++) {
            idle.add(connect());
            idle.getLast().call("MULTI");
            assertThat(idle.getLast().call("SET", "idle", value)).isEqualTo("+QUEUED");
        }
        assertThat(other.call("SET", "large", value)).isEqualTo("+OK");
        List<String> replies = new ArrayList<>();
        for (RedisSocket client : idle) {
            try (client) {
                replies.add(client.call("EXEC"));
            }
        }
        assertThat(replies)
                .as("any of them may give way")
                .anySatisfy(reply -> assertThat(reply).startsWith("-EXECABORT ").contains("--memory"));
    }

    @Test
    void aWatchBeyondTheLimitLetsNoTransactionThrough() throws Exception {
        List<String> watch = new ArrayList<>(List.of("WATCH"));
        IntStream.rangeClosed(0, 65_535).forEach(i -> watch.add("k" + i));

        assertThat(other.call(watch.toArray(String[]::new))).contains("the limit is 65535");
        other.call("MULTI");
        other.call("SET", "k0", "1");
        assertThat(other.call("EXEC")).isEqualTo("*-1");
    }

    /** A node closes its store when a checkpoint of the leader replaces it. */
    @Test
    void commandsAboutTheServerAreAnsweredWhileItsStoreIsClosed() throws Exception {
        server.store().close();

        for (String command : List.of("INFO", "LASTSAVE", "TIME", "DBSIZE", "ROLE")) {
            assertThat(other.call(command)).as(command).matches("(?s)(-LOADING |[$:*]).*");
        }
        assertThat(other.call("PING")).isEqualTo("+PONG");
    }

    @Test
    void errorsAreOneLineOfUtf8() throws Exception {
        String name = new String("不上č\r\n\u001b".getBytes(UTF_8), ISO_8859_1);

        String error = new String(other.call(name, "\u00ff").getBytes(ISO_8859_1), UTF_8);

        assertThat(error).isEqualTo("-ERR unknown command '不上č   ', with args beginning with: '\ufffd'");
        assertThat(other.call("PING")).isEqualTo("+PONG");
    }

    @Test
    @Tag("proof")
    void aSlowPatternEndsAtItsDeadline() throws Exception {
        stop();
        server = VarveServer.start(ServerOptions.builder(directory.resolve("other"))
                .http("127.0.0.1", 0)
                .resp(new ClusterSettings.Address("127.0.0.1", 0))
                .timeouts(Timeouts.defaults().withRequest(Duration.ofSeconds(2)))
                .readThreads(1)
                .build());
        other = connect();
        for (int batch = 0; batch < 10; batch++) {
            WriteBatch keys = new WriteBatch();
            for (int i = 0; i < 1000; i++) {
                keys.put(("a".repeat(4000) + batch + "/" + i).getBytes(UTF_8), new byte[0]);
            }
            server.store().write(keys, Durability.ACCEPTED);
        }

        assertThat(other.call("KEYS", "*".repeat(4097))).contains("the limit is 4096");
        assertThat(other.call("KEYS", "*" + "a".repeat(2000) + "b"))
                .startsWith("-LOADING ")
                .contains("deadline");
        assertThat(other.call("SCAN", "0", "COUNT", "1"))
                .as("the only thread is free")
                .startsWith("*2 ");
    }
}
