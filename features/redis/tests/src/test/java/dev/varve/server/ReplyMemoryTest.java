package dev.varve.server;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatNoException;

import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.http.options.Timeouts;
import dev.varve.redisserver.resp.RedisSocket;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.Ticker;
import dev.varve.storage.memory.Account;
import dev.varve.storage.memory.Allocator;
import dev.varve.storage.memory.Purpose;
import dev.varve.testkit.Eventually;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Commands keep their arguments while they wait for the memory of further ones or of a reply, or for {@code EXEC}. */
@Tag("proof")
@Timeout(120)
class ReplyMemoryTest {

    private static final int MIB = 1 << 20;

    /** The requests have room for two of these, but not for three. */
    private static final String VALUE = "x".repeat(8 * MIB);

    private VarveServer server;
    private RedisSocket first;
    private RedisSocket second;

    /** No deadline passes within the test's time. */
    @BeforeEach
    void start(@TempDir Path directory) throws IOException {
        start(directory, 32 * MIB, 96 * MIB);
    }

    private void start(Path directory, long requestBytes, long heapBytes) throws IOException {
        start(
                directory,
                options -> options,
                requestBytes,
                heapBytes,
                Environment.system().ticker());
    }

    private void start(
            Path directory, UnaryOperator<ServerOptions.Builder> more, long requestBytes, long heapBytes, Ticker ticker)
            throws IOException {
        Environment real = Environment.system();
        server = VarveServer.start(
                more.apply(ServerOptions.builder(directory))
                        .http("127.0.0.1", 0)
                        .resp(new ClusterSettings.Address("127.0.0.1", 0))
                        .requestMemoryBytes(requestBytes)
                        .timeouts(Timeouts.defaults().withRequest(Duration.ofHours(1)))
                        .build(),
                new Environment(real.files(), ticker, real.wallClock(), real.random(), heapBytes));
        first = new RedisSocket(port());
        second = new RedisSocket(port());
        assertThat(first.call("HSET", "hash", "a", VALUE)).isEqualTo(":1");
        Accounts.awaitEmpty(server);
    }

    @AfterEach
    void stop() throws IOException {
        first.close();
        second.close();
        server.close();
    }

    @Test
    void commandsWhoseRepliesDoNotFitBesideEachOthersArgumentsTakeTurns() throws IOException {
        first.call("SET", "a", VALUE);

        assertThat(sendAtOnce(4, List.of("GETSET", "a", VALUE))).allMatch(reply -> reply.contains(VALUE));
    }

    @Test
    void theLeastMemoryForRequestsTakesAGetsetOfTheValueLimit(@TempDir Path directory) throws IOException {
        stop();
        String value = VALUE.repeat(2);
        start(directory, options -> options.maxValueBytes(value.length()), value.length(), 128 * MIB, Ticker.system());
        first.call("GETSET", "a", value);

        assertThat(sendAtOnce(1, List.of("GETSET", "a", value))).allMatch(reply -> reply.contains(value));
    }

    /** The keys of each command take 3 MB, and the reply 12. */
    @Test
    void manyLargeMgetsWaitForTheirMemory() throws IOException {
        first.call("SET", "a", VALUE.substring(0, 1000));
        List<String> command = new ArrayList<>(List.of("MGET"));
        command.addAll(Collections.nCopies(12_000, "a"));

        assertThat(sendAtOnce(16, command)).allMatch(reply -> reply.startsWith("*12000"));
    }

    @ParameterizedTest
    @CsvSource({"MSET, 4096, 1024", "MSET, 4, 1048576", "HSET, 1024, 4096"})
    void manyLargeWritesWaitForTheMemoryOfAllTheirArguments(String name, int values, int bytes) throws IOException {
        List<String> command = new ArrayList<>(name.equals("HSET") ? List.of(name, "other") : List.of(name));
        for (int i = 0; i < values; i++) {
            command.addAll(List.of("key" + i, VALUE.substring(0, bytes)));
        }

        assertThat(sendAtOnce(16, command)).allMatch(reply -> reply.matches("\\+OK|:\\d+"));
    }

    /** Sends a command on many connections at once. Returns the replies, none of which may be an error. */
    private List<String> sendAtOnce(int clients, List<String> command) throws IOException {
        byte[] bytes = encoded(command);
        CountDownLatch mayEnd = new CountDownLatch(1);
        AtomicInteger sent = new AtomicInteger();
        List<Future<String>> replies = new ArrayList<>();
        try (ExecutorService threads = Executors.newCachedThreadPool()) {
            for (int i = 0; i < clients; i++) {
                replies.add(threads.submit(() -> {
                    try (RedisSocket client = new RedisSocket(port())) {
                        client.write(Arrays.copyOf(bytes, bytes.length - 1));
                        sent.incrementAndGet();
                        mayEnd.await();
                        client.write(new byte[] {'\n'});
                        return client.reply();
                    }
                }));
            }
            try {
                Eventually.until("a client waits for the end of its command", () -> sent.get() > 0);
            } finally {
                mayEnd.countDown();
            }
        }
        List<String> all = replies.stream().map(Future::resultNow).toList();
        assertThat(all).filteredOn(reply -> reply.startsWith("-")).isEmpty();
        Accounts.awaitEmpty(server);
        return all;
    }

    private static byte[] encoded(List<String> command) {
        StringBuilder text = new StringBuilder("*" + command.size() + "\r\n");
        command.forEach(word -> text.append('$')
                .append(word.length())
                .append("\r\n")
                .append(word)
                .append("\r\n"));
        return text.toString().getBytes(ISO_8859_1);
    }

    private int port() {
        return Objects.requireNonNull(server.respAddress()).getPort();
    }

    @Test
    void aCommandWaitsForTheMemoryOfALaterArgument() throws IOException {
        Allocator allocator = Accounts.of(server);
        byte[] bytes = encoded(List.of("MSET", "a", VALUE.substring(0, 2 * MIB), "b", VALUE.substring(0, 2 * MIB)));
        CompletableFuture<Void> sent;
        try (Account others = allocator.open(Purpose.REQUEST)) {
            first.write(Arrays.copyOf(bytes, 100));
            Eventually.until("the first value has memory", () -> allocator.usedBytes(Purpose.REQUEST) >= 2 * MIB);
            others.adopt(allocator.sureBytes(Purpose.REQUEST));
            sent = writeInBackground(Arrays.copyOfRange(bytes, 100, bytes.length));
            Eventually.until("the command waits", () -> allocator.isWanted(Purpose.REQUEST));
        }
        assertThat(first.reply()).isEqualTo("+OK");
        sent.join();
    }

    @Test
    void aCommandThatBeginsToArriveAndStopsLeavesRoomForOthersAndItsPermitEndsWithIt() throws IOException {
        first.write(Arrays.copyOf(encoded(List.of("GETSET", "a", VALUE)), 100));
        Eventually.until("it has memory", () -> Accounts.of(server).usedBytes(Purpose.REQUEST) >= 8 * MIB);

        assertThat(second.call("MSET", "a", VALUE.substring(0, MIB), "b", "1")).isEqualTo("+OK");
        first.close();
        assertThat(second.call("MSET", "a", VALUE, "b", "1")).isEqualTo("+OK");
    }

    @Test
    void aCommandThatGetsNoMemoryBeforeItsDeadlineKeepsItsConnection(@TempDir Path directory) throws IOException {
        stop();
        AtomicLong skippedNanos = new AtomicLong();
        start(directory, options -> options, 32 * MIB, 96 * MIB, () -> System.nanoTime() + skippedNanos.get());
        Allocator allocator = Accounts.of(server);
        try (Account others = allocator.open(Purpose.REQUEST)) {
            others.charge(allocator.sureBytes(Purpose.REQUEST));
            CompletableFuture<Void> sent = writeInBackground(encoded(List.of("GETSET", "a", VALUE)));
            Eventually.until("the command waits", () -> allocator.isWanted(Purpose.REQUEST));
            skippedNanos.set(Duration.ofHours(2).toNanos());

            assertThat(first.reply()).startsWith("-LOADING ").contains("memory");
            sent.join();
        }
        assertThat(first.call("GETSET", "a", VALUE)).doesNotStartWith("-");
    }

    private CompletableFuture<Void> writeInBackground(byte[] bytes) {
        return CompletableFuture.runAsync(() -> assertThatNoException().isThrownBy(() -> first.write(bytes)));
    }

    @Test
    void aReplyThatCannotFitBesideItsArgumentsGetsAFinalError(@TempDir Path directory) throws IOException {
        stop();
        start(directory, 29 * MIB, 96 * MIB); // A reply gets 18.1 MiB, and 32.6 together with the arguments.
        first.call("SET", "a", VALUE.substring(0, 6 * MIB - 1000));
        first.call("MULTI");
        first.call("HEXISTS", "hash", VALUE.substring(1000));
        first.call("HEXISTS", "hash", VALUE.substring(1000));
        first.call("MGET", "a", "a", "a");
        assertThat(first.call("EXEC")).contains("-ERR ", "beside the command's arguments", "--memory");
    }

    /** The keys take 8 MB and the reply 19, which is more than requests get together. */
    @ParameterizedTest
    @CsvSource({"0, 0, 0", "1, 0, 0", "0, 100, 0", "0, 0, 5000", "1, 100, 5000"})
    void aReplyThatExceedsTheRestOfTheMemoryIsSentAndCounted(String database, int watched, int channels)
            throws IOException {
        String key = "k".repeat(4000);
        String value = "v".repeat(10_000);
        first.call("SELECT", database);
        first.call("SET", key, value);
        for (int i = 0; i < watched; i++) {
            first.call("WATCH", "watched" + i);
        }
        for (int i = 0; i < channels; i++) {
            second.call("SUBSCRIBE", "channel" + i);
        }
        List<String> command = new ArrayList<>(List.of("MGET"));
        command.addAll(Collections.nCopies(2000, key));
        first.sendAll(List.of(command));
        Allocator allocator = Accounts.of(server);
        Eventually.until("the reply has begun", () -> first.available() > 0);
        assertThat(allocator.usedBytes(Purpose.REQUEST)).isGreaterThan(10 * MIB);

        String reply = first.reply();
        assertThat(reply.substring(0, 100)).startsWith("*2000");
        assertThat(reply.length()).isGreaterThan(2000 * value.length());
        first.close();
        second.close();
        Accounts.awaitEmpty(server);
    }

    /** Each field takes two regions of the heap. */
    @Test
    void aTransactionThatHoldsAllMemoryOfRequestsGetsItsReply() throws IOException {
        first.call("SET", "a", VALUE.substring(0, 100_000));
        first.call("MULTI");
        for (int i = 0; i < 14; i++) {
            first.call("HEXISTS", "hash", VALUE.substring(0, MIB));
        }
        first.call("GET", "a");
        assertThat(first.call("EXEC")).startsWith("*15");
    }

    @ParameterizedTest
    @ValueSource(strings = {"EVAL", "EVAL_RO"})
    void aLoneScriptIsNeverToldToTryAgain(String command) throws IOException {
        String script = "return #ARGV[1] .. redis.call('hget', KEYS[1], 'a')";
        for (int bytes = MIB - 100; bytes < 8 * MIB; bytes += MIB) {
            Accounts.awaitEmpty(server);
            String reply = first.call(command, script, "1", "hash", VALUE.substring(0, bytes));
            assertThat(reply.contains(VALUE) ? "" : reply)
                    .as("the error for an argument of %d bytes", bytes)
                    .matches("|-ERR .*--memory.*");
        }
    }

    @Test
    void aLoneScriptWithManyArgumentsIsNeverToldToTryAgain() throws IOException {
        for (int mebibytes = 1; mebibytes < 20; mebibytes++) {
            Accounts.awaitEmpty(server);
            String script = "local t = {} for i = 1, 2 * " + mebibytes + " do t[i] = ARGV[1] .. i end return #t";
            List<String> command = new ArrayList<>(List.of("EVAL", script, "0"));
            command.addAll(Collections.nCopies(7, VALUE.substring(0, MIB)));
            assertThat(first.call(command.toArray(String[]::new))).doesNotStartWith("-LOADING");
        }
    }

    @Test
    void aLaterCommandOfAPipelineLeavesRoomForTheReplyOfAWrite() throws IOException {
        first.call("RPUSH", "queue", VALUE);
        Accounts.awaitEmpty(server);
        Allocator allocator = Accounts.of(server);
        CompletableFuture<Void> sent;
        try (Account work = allocator.open(Purpose.WORK)) {
            work.await(allocator.clientBytes() - 20 * MIB, () -> {});
            sent = CompletableFuture.runAsync(() -> assertThatNoException()
                    .isThrownBy(() -> first.sendAll(
                            List.of(List.of("LPOP", "queue"), List.of("EVAL", "return #ARGV[1]", "0", VALUE)))));
            Eventually.until("LPOP waits", () -> allocator.isWanted(Purpose.WORK));
        }
        String popped = first.reply();
        assertThat(popped.contains(VALUE) ? "" : popped).isEmpty();
        assertThat(first.reply()).isEqualTo(":" + VALUE.length());
        sent.join();
    }

    @Test
    void aScriptOrTransactionSetsAStringOfTheValueLimit() throws IOException {
        assertThat(first.call("MSET", "a", VALUE, "b", "1")).isEqualTo("+OK");
        assertThat(first.call("EVAL", "return redis.call('set', KEYS[1], ARGV[1])", "1", "a", VALUE))
                .isEqualTo("+OK");
        first.call("MULTI");
        first.call("SET", "a", VALUE);
        first.call("EXPIRE", "a", "100");
        assertThat(first.call("EXEC")).doesNotStartWith("-");
    }

    /** Its bytes are skipped, so they must not count as the input of its connection. */
    @Test
    void aCommandThatIsTooLargeGetsItsError() throws IOException {
        assertThat(first.call("HSET", "hash", "a", VALUE.repeat(3))).startsWith("-ERR the command has ");
    }

    @Test
    void anInlineCommandWaitsForTheMemoryOfItsWords() throws IOException {
        Allocator allocator = Accounts.of(server);
        try (Account others = allocator.open(Purpose.REQUEST)) {
            others.charge(allocator.sureBytes(Purpose.REQUEST));
            first.write(("RPUSH list" + " a".repeat(30_000) + "\r\n").getBytes(ISO_8859_1));
            Eventually.until("the command waits", () -> allocator.isWanted(Purpose.REQUEST));
        }
        assertThat(first.reply()).isEqualTo(":30000");
        first.write(("SET a \"" + "a ".repeat(200) + "\"\r\n").getBytes(ISO_8859_1));
        assertThat(first.reply()).isEqualTo("+OK");
        assertThat(first.call("STRLEN", "a")).isEqualTo(":400");
    }

    @Test
    void aLoneTransactionDoesNotWaitForItsOwnMemory() throws IOException {
        first.call("MULTI");
        for (int i = 0; i < 7; i++) {
            assertThat(first.call("EVAL", "return #ARGV[1]", "0", VALUE.substring(0, MIB)))
                    .isEqualTo("+QUEUED");
        }
        assertThat(first.call("EXEC")).doesNotStartWith("-").contains(String.valueOf(MIB));
    }

    @Test
    void aTransactionKeepsTheMemoryOfItsCommandFromARequestThatWaits() throws IOException {
        Allocator allocator = Accounts.of(server);
        try (Account others = allocator.open(Purpose.REQUEST);
                Account waiting = allocator.open(Purpose.REQUEST)) {
            others.charge(9 * MIB);
            first.call("MULTI");
            first.write(("*3\r\n$3\r\nSET\r\n$1\r\na\r\n$" + VALUE.length() + "\r\n").getBytes(ISO_8859_1));
            Eventually.until("the command has its memory", () -> allocator.usedBytes(Purpose.REQUEST) >= 17 * MIB);
            waiting.await(9 * MIB, () -> {});

            first.write((VALUE + "\r\n").getBytes(ISO_8859_1));

            assertThat(first.reply()).isEqualTo("+QUEUED");
        }
        first.call("EXEC");
    }
}
