package dev.varve.systemtests.requests;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.client.VarveClient;
import dev.varve.systemtests.ServerProcess;
import dev.varve.systemtests.requests.Row.Need;
import dev.varve.systemtests.requests.Wire.Answer;
import dev.varve.testkit.Seeds;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;

/**
 * Every request with large input, against nodes with {@code --memory 256MiB}. Each gets its answer, or a refusal that
 * names the limit. The nodes stay ready and keep their leader, another client writes all the time, and all memory comes
 * back.
 *
 * <p>In the short form the rows take turns between the leader and a follower, and the sizes are just large enough to
 * exceed the limits and the heap. It sends only a {@linkplain Requests#sample sample} of the rows.
 * {@code -Dvarve.sizes.full} sends each row to both, with the full sizes.
 */
@Tag("proof")
@Isolated // A busy test beside it would cause elections.
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class SizesTest {

    private static final boolean FULL = Boolean.getBoolean("varve.sizes.full");

    private static final int KEY_BYTES_MAX = 4 << 10;
    private static final int STRING_KEY_BYTES_MAX = 16 << 10;
    private static final int BATCH_BYTES_MAX = 8 << 20;
    private static final int LARGE_VALUES = FULL ? 200 : 30;
    private static final int EXCESS = FULL ? 10 : 2;

    /** So many short keys fit into the memory for one Redis command. */
    private static final int REDIS_ARGUMENTS_MAX = 90_000;

    private static final int BATCH_MEMORY_BYTES_MAX = 32 << 20;

    private static final String LARGE = "v".repeat(4 << 20);
    private static final Input SHORT = Input.under("app/");
    private static final Input LARGE_KEYS =
            SHORT.withKeys(LARGE_VALUES, i -> "large/" + i).withPrefix("large/");

    /** They divide the two short keys, the large values, the many keys, and a pipeline. */
    private static final List<String> BOUNDARIES = List.of("app/l", "large/2", "m103", "piped/1048576/n2/2");

    /** What an error about a size must name: the option, or the limit if there is no option. */
    private static final Pattern NAMES_LIMIT = Pattern.compile(
            "(?s).*(--[a-z]+|(limit is|route is|at most|more than|longer than|exceeds|size from) \\d|\\d characters).*");

    /** The rows whose only value may exceed the limit of values. */
    private static final Pattern UPLOADS =
            Pattern.compile("PUT /(put|v1/key)\\?.*|(set|setnx|p?setex) \\$key (\\d+ )?\\$value[a-z ]*");

    private static final Pattern ABOUT_SIZE =
            Pattern.compile("(?s).*(bytes|limit|(?<!max)memory|too large|too long|too many).*");

    private final List<Row> rows = FULL ? Requests.chosen() : Requests.sample();
    private final List<String> faults = new ArrayList<>();
    private final AtomicLong otherWrites = new AtomicLong();
    private volatile boolean stopping;
    private volatile @Nullable RuntimeException otherFailure;
    private Nodes nodes;
    private List<String> targets;
    private Thread other;
    private int turn = Seeds.offset(2);
    private double term;

    /** What is sent for a row, on a connection of its own. */
    private interface Trial {
        void run(Row row, Wire wire, String what) throws Exception;
    }

    @BeforeAll
    void start(@TempDir Path directory) throws IOException {
        nodes = new Nodes(directory);
        targets = nodes.start(BOUNDARIES);
        other = Thread.ofPlatform().start(() -> {
            try (VarveClient client = nodes.processes().node(targets.getLast()).client()) {
                while (!stopping) {
                    client.put("other".getBytes(UTF_8), new byte[100]);
                    otherWrites.incrementAndGet();
                    LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(10));
                }
            } catch (RuntimeException e) {
                otherFailure = e;
            }
        });
    }

    @AfterAll
    void stop() throws InterruptedException {
        stopping = true;
        other.join();
        nodes.close();
    }

    @BeforeEach
    void noteTerm() {
        term = term(nodes.processes().awaitLeader(null));
    }

    private double term(String name) {
        ServerProcess node = nodes.processes().node(name);
        try (VarveClient client = node.client()) {
            return node.metric(client, "varve_raft_term");
        }
    }

    @AfterEach
    void nothingIsWrong() {
        List<String> found = faults.stream().distinct().limit(30).toList();
        faults.clear();
        assertThat(found).isEmpty();
        for (String name : nodes.names()) {
            ServerProcess node = nodes.processes().node(name);
            node.awaitReady();
            assertThat(node.log()).doesNotContain("OutOfMemory", "OutOfDirectMemory", "unexpected error");
            assertThat(term(name))
                    .as(() -> "the term of " + name + "\n" + logs())
                    .isEqualTo(term);
        }
    }

    private void forRows(Predicate<Row> wanted, Trial trial) throws Exception {
        for (Row row : rows.stream().filter(wanted).toList()) {
            for (String target : FULL ? targets : List.of(targets.get(turn++ % 2))) {
                String what = (target.equals(targets.getFirst()) ? "leader: " : "follower: ") + row;
                ServerProcess node = nodes.processes().node(target);
                Wire wire = nodes.connect(target, row.isRedis(), null);
                try (VarveClient client = node.client()) {
                    if (row.has("$sha")) {
                        wire.call("SCRIPT", "LOAD", Row.SCRIPT);
                    } else if (row.callsFunction()) {
                        wire.call("FUNCTION", "LOAD", "REPLACE", Row.LIBRARY);
                    }
                    trial.run(row, wire, what);
                    if (row.isRedis() && !row.isFor("quit")) {
                        assertThat(wire.call("RESET").text()).as(what).startsWith("+RESET");
                    } else {
                        wire.close();
                    }
                    long before = otherWrites.get();
                    node.await(
                            "another client's write after " + what,
                            () -> otherWrites.get() > before || otherFailure != null);
                    assertThat(otherFailure).as(() -> what + "\n" + logs()).isNull();
                    // The other client has a small write in progress.
                    node.await(
                            "free memory after " + what,
                            () -> node.metric(client, "varve_request_memory_bytes") < 1000
                                    && node.metric(client, "varve_commands_in_flight_bytes") < 1000);
                } catch (IOException e) {
                    throw new AssertionError(what + " " + faults + "\n" + logs(), e);
                } finally {
                    wire.close();
                }
            }
        }
    }

    private String logs() {
        return nodes.processes()
                .logs()
                .lines()
                .filter(line -> line.matches("(----|Termin|.*(WARN|ERROR|leads)).*"))
                .collect(Collectors.joining("\n"));
    }

    /** Sends requests while it reads, since a refusal may come before all is sent. Returns the last answer. */
    private Answer exchange(Wire wire, Row row, List<List<byte[]>> requests, String what) throws Exception {
        Thread sender = Thread.ofPlatform().start(() -> {
            try {
                wire.send(requests.stream().flatMap(List::stream).toList());
            } catch (IOException e) {
                // The answers show what has happened.
            }
        });
        Answer answer;
        int left = requests.size();
        int unknown = 0;
        do {
            answer = wire.answer(row);
            unknown += answer.text().startsWith("-UNKNOWN") ? 1 : 0;
            judge(what, row, answer);
        } while (--left > 0 && !answer.text().contains("Connection: close"));
        if (unknown > 1 && unknown == requests.size()) {
            faults.add(what + ": no write of the pipeline has succeeded");
        }
        if (!row.isRedis() && answer.text().contains("Connection: close")) {
            wire.close();
        }
        sender.join();
        return answer;
    }

    private Answer exchange(Wire wire, Row row, Input input, String what) throws Exception {
        return exchange(wire, row, List.of(row.bytes(input, null)), what);
    }

    private void judge(String what, Row row, Answer answer) {
        String words = answer.status() == 0 ? answer.text() : answer.body();
        if (!answer.isError()
                || row.line().startsWith("HEAD ")
                || words.startsWith("-UNKNOWN")
                || words.contains("key-not-found")
                || words.contains("not-leader")) {
            return; // On a busy machine a large write takes longer than Redis clients wait.
        }
        boolean failed = answer.status() >= 500 || words.startsWith("-LOADING");
        if (failed
                || words.length() > 2000
                || (ABOUT_SIZE.matcher(words).matches()
                        && !NAMES_LIMIT.matcher(words).matches())) {
            faults.add(what + " gets " + answer);
        }
    }

    private static boolean namesKeys(Row row) {
        return row.has("$key") || row.has("$prefix");
    }

    private static Input withKeyOf(int bytes) {
        return SHORT.withKey("k".repeat(bytes)).withOther("o".repeat(bytes)).withPrefix("p".repeat(bytes - 1));
    }

    @Test
    void theLongestKeysAndLongerOnes() throws Exception {
        forRows(SizesTest::namesKeys, (row, wire, what) -> {
            Answer longest = exchange(wire, row, withKeyOf(KEY_BYTES_MAX), what);
            if (row.line().startsWith("PUT /v1/quotas")) {
                assertThat(longest.toString()).as(what).contains("the limit is 256");
            } else {
                assertThat(longest.toString()).as(what).doesNotContain("limit");
            }
        });
        forRows(
                row -> row.has("<") && !row.isRedis(),
                (row, wire, what) -> exchange(wire, row, SHORT.withKey("k".repeat(15 << 20)), what));
        for (int bytes : List.of(STRING_KEY_BYTES_MAX, 10 * KEY_BYTES_MAX, 70_000)) {
            forRows(SizesTest::namesKeys, (row, wire, what) -> exchange(wire, row, withKeyOf(bytes), what));
        }
    }

    @Test
    void theLargestValuesAndLargerOnes() throws Exception {
        Input largest = SHORT.withBytes("1".repeat(BATCH_BYTES_MAX - 100));
        Input larger = SHORT.withBytes("1".repeat(EXCESS * BATCH_BYTES_MAX));
        forRows(row -> row.has("$value") || row.has("$text"), (row, wire, what) -> exchange(wire, row, largest, what));
        forRows(row -> true, (row, wire, what) -> {
            boolean takesBytes = row.has("$value") || row.has("$text");
            Row padded = takesBytes
                    ? row
                    : row.isRedis()
                            ? new Row(row.need(), row.line().replaceAll("[<>]", "") + " $value", null)
                            : new Row(row.need(), row.line(), "$value");
            if (row.has("get keepttl")) { // It returns the former value, which must be a string.
                plant(SHORT, 1);
            }
            Answer answer = exchange(wire, padded, larger, what);
            if (UPLOADS.matcher(row.line()).matches()) {
                assertThat(answer.isError() && !answer.text().startsWith("-UNKNOWN"))
                        .as(what + " gets " + answer)
                        .isFalse();
                plant(SHORT, 1);
            } else {
                assertThat(answer.isError()).as(what).isTrue();
            }
        });
    }

    @Test
    void theMostKeysAndMoreAndOneKeyManyTimes() throws Exception {
        Predicate<Row> repeats = row -> row.has("<");
        forRows(repeats, (row, wire, what) -> exchange(wire, row, distinct(most(row)), what));
        forRows(repeats, (row, wire, what) -> exchange(wire, row, distinct(EXCESS * most(row)), what));
        forRows(repeats, (row, wire, what) -> {
            plant(SHORT, 1);
            exchange(wire, row, SHORT.withKeys(100_000, SHORT.key()), what);
        });
        forRows(row -> row.isRedis() && !row.endsTransaction(), (row, wire, what) -> {
            plant(SHORT, row.has("$key") ? 1 : 0);
            inTransaction(wire, row, Collections.nCopies(FULL ? 100_000 : 2_000, row.bytes(SHORT, null)), what);
        });
    }

    /** The command takes most of the memory for requests. A node that lacks the shard needs more for the answer. */
    @Test
    void aLargeCommandReadsALargeValueThroughEachNode() throws Exception {
        Row row = new Row(Need.READ, "pfcount <$key>", null);
        plant(SHORT, 1);
        for (String target : targets) {
            try (Wire wire = nodes.connect(target, true, null)) {
                assertThat(exchange(wire, row, SHORT.withKeys(100_000, SHORT.key()), target)
                                .text())
                        .startsWith("-WRONGTYPE");
            }
        }
    }

    /** The arguments and the reply each take most of a connection's share. */
    @Test
    void aLargeCommandGetsALargeReplyThroughEachNode() throws Exception {
        Row row = new Row(Need.READ, "mget <$key>", null);
        for (String target : targets) {
            try (Wire wire = nodes.connect(target, true, null)) {
                wire.call("SET", "wide", "v".repeat(300));
                Answer answer = exchange(wire, row, SHORT.withKeys(60_000, _ -> "wide"), target);
                assertThat(answer.bytes()).as("%s", answer).isEqualTo(60_000L * 300);
            }
        }
    }

    /** The arguments and the reply together exceed the memory of all requests, so the transactions take turns. */
    @Test
    void manyClientsGetLargeRepliesToLargeTransactions() throws Exception {
        plant(LARGE_KEYS, 1);
        List<byte[]> large = Wire.command(List.of("HEXISTS", "large/0/hash", "f".repeat(7_500 << 10)));
        List<byte[]> read = Wire.command(List.of(("MGET" + " large/0".repeat(4)).split(" ")));
        List<Callable<Answer>> clients = IntStream.range(0, 16)
                .<Callable<Answer>>mapToObj(i -> () -> execute(targets.get(i % targets.size()), large, large, read))
                .toList();
        try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            for (Future<Answer> answer : threads.invokeAll(clients)) {
                assertThat(answer.get().bytes()).as("%s", answer.get()).isEqualTo(4L * LARGE.length());
            }
        }
    }

    /** Repeats a transaction until its answer is final. */
    @SafeVarargs
    private Answer execute(String node, List<byte[]>... commands) throws IOException {
        try (Wire wire = nodes.connect(node, true, null)) {
            Answer answer;
            do {
                wire.call("MULTI");
                for (List<byte[]> command : commands) {
                    wire.send(command);
                    assertThat(wire.reply().text()).matches("(?s)(\\+QUEUED|-LOADING).*");
                }
                answer = wire.call("EXEC");
            } while (answer.text().matches("(?s)-(LOADING|UNKNOWN|EXECABORT) .*"));
            return answer;
        }
    }

    private static int most(Row row) {
        if (row.isRedis()) {
            return REDIS_ARGUMENTS_MAX / (row.has("$value") ? 2 : 1);
        }
        boolean computed = row.has("\"if\"") || row.has("increment") || row.has("ttl");
        return row.has("deleteRange") ? 8192 : BATCH_MEMORY_BYTES_MAX / (computed ? 600 : 200) - 10;
    }

    private static Input distinct(int keys) {
        return SHORT.withKeys(keys, i -> "m" + Integer.toString(1_679_616 + i, 36));
    }

    /** Only the memory for requests holds these back, and a cluster copies each value several times. */
    @Test
    void pipelinesOfLargeWritesThroughAllNodesAtOnce() throws Exception {
        for (int bytes : List.of(256 << 10, 1 << 20, FULL ? 8_000_000 : 4 << 20)) {
            byte[] value = new byte[bytes];
            new SplittableRandom(bytes).nextBytes(value);
            String prefix = "piped/" + bytes + "/";
            List<Callable<Map<String, String>>> pipelines = nodes.names().stream()
                    .<Callable<Map<String, String>>>map(name -> () -> pipeline(name, prefix + name + "/", value))
                    .toList();
            try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor();
                    VarveClient client = nodes.processes().client(targets.getLast())) {
                for (Future<Map<String, String>> replies : threads.invokeAll(pipelines)) {
                    assertThat(replies.get()).containsValue("+OK");
                    replies.get().forEach((key, reply) -> readBack(client, key, value, reply));
                }
                client.deletePrefix(prefix.getBytes(UTF_8));
            }
        }
    }

    /** Sets many keys to a value in one pipeline. Returns the first word of the reply for each key. */
    private Map<String, String> pipeline(String node, String prefix, byte[] value) throws IOException {
        List<String> keys = IntStream.range(0, ((FULL ? 96 : 24) << 20) / value.length)
                .mapToObj(i -> prefix + i)
                .toList();
        try (Wire wire = nodes.connect(node, true, null)) {
            for (String key : keys) {
                String head = "*3\r\n$3\r\nSET\r\n$" + key.length() + "\r\n" + key + "\r\n$" + value.length + "\r\n";
                wire.send(List.of(head.getBytes(UTF_8), value, "\r\n".getBytes(UTF_8)));
            }
            Map<String, String> replies = new LinkedHashMap<>();
            for (String key : keys) {
                String reply = wire.reply().text();
                assertThat(reply).as(key).matches("(?s)\\+OK.*|-(UNKNOWN|LOADING|REFUSED) .*");
                replies.put(key, reply.split("\\s", 2)[0]);
            }
            assertThat(wire.call("PING").text()).startsWith("+PONG");
            return replies;
        }
    }

    /** A write that takes longer than Redis clients wait is refused, or has an unknown outcome. */
    private static void readBack(VarveClient client, String key, byte[] value, String reply) {
        byte[] found = client.get(key.getBytes(UTF_8));
        boolean right = found == null
                ? !reply.equals("+OK")
                : !reply.matches("-LOADING|-REFUSED") && Arrays.equals(found, value);
        assertThat(right)
                .as("%s got %s, and has %s", key, reply, found == null ? "no value" : found.length + " bytes")
                .isTrue();
    }

    /** The transaction ends with a key that is too long. So all its commands run, and nothing changes. */
    private void inTransaction(Wire wire, Row row, List<List<byte[]>> commands, String what) throws Exception {
        List<List<byte[]>> all = new ArrayList<>(List.of(Wire.command(List.of("MULTI"))));
        all.addAll(commands);
        if (row.need() == Need.WRITE || row.need() == Need.ALL_KEYS) {
            all.add(Wire.command(List.of("SET", "k".repeat(STRING_KEY_BYTES_MAX + 1), "v")));
        }
        all.add(Wire.command(List.of("EXEC")));
        exchange(wire, row, all, what + " in a transaction");
    }

    /** Gives the first keys of an input a large value, unless they have one. */
    private void plant(Input input, int keys) throws IOException {
        try (Wire wire = nodes.connect(targets.getFirst(), false, null)) {
            for (int i = 0; i < keys; i++) {
                String target = "/v1/key?key=" + input.key().apply(i);
                if (!wire.http("HEAD " + target, "", null).text().matches("(?s).*Content-Length: 4\\d{6}\r.*")) {
                    Row put = new Row(Need.WRITE, "PUT " + target, "$value");
                    assertThat(wire.call(put, input.withBytes(LARGE), null).status())
                            .as(this::logs)
                            .isEqualTo(204);
                }
            }
        }
    }

    /** One request for each of the first keys. */
    private static List<List<byte[]>> forEachKey(Row row, Input input, int keys) {
        return IntStream.range(0, keys)
                .mapToObj(i -> row.bytes(input.withKey(input.key().apply(i)), null))
                .toList();
    }

    @Test
    void manyLargeValues() throws Exception {
        plant(LARGE_KEYS, LARGE_VALUES);
        // Requests that change nothing take all values at once, in a pipeline, and in a transaction.
        forRows(row -> row.need() != Need.WRITE && row.need() != Need.ALL_KEYS, (row, wire, what) -> {
            // The answer to a watch never ends, so no request can follow it.
            boolean pipelined = row.has("$key") && !row.has("<") && !row.isFor("GET /v1/watch");
            exchange(
                    wire,
                    row,
                    pipelined ? forEachKey(row, LARGE_KEYS, LARGE_VALUES) : List.of(row.bytes(LARGE_KEYS, null)),
                    what);
        });
        forRows(
                row -> row.isRedis() && row.has("$key") && !row.endsTransaction(),
                (row, wire, what) -> inTransaction(wire, row, forEachKey(row, LARGE_KEYS, LARGE_VALUES), what));
        forRows(
                row -> row.has("\"if\"") || row.has("\"increment\"") || row.isFor("msetnx"),
                (row, wire, what) -> exchange(wire, row, LARGE_KEYS, what));
        // Each write that replaces a value needs a new one, so these get fewer.
        int few = FULL ? 12 : 2;
        forRows(row -> row.need() == Need.WRITE && row.has("$key"), (row, wire, what) -> {
            plant(LARGE_KEYS, few);
            exchange(wire, row, forEachKey(row, LARGE_KEYS, few), what);
        });
        plant(LARGE_KEYS, LARGE_VALUES);
        try (Wire wire = nodes.connect(targets.getLast(), true, null)) {
            Row expire = new Row(Need.WRITE, "expire $key 1000", null);
            exchange(wire, expire, forEachKey(expire, LARGE_KEYS, LARGE_VALUES), "a pipeline that rewrites all values");
            assertThat(wire.call(new Row(Need.READ, "exists <$key>", null), LARGE_KEYS, null)
                            .text())
                    .isEqualTo(":" + LARGE_VALUES + "\r\n");
            assertThat(wire.call(
                                    new Row(Need.READ, "mget <$key>", null),
                                    LARGE_KEYS.withKeys(4, LARGE_KEYS.key()),
                                    null)
                            .bytes())
                    .isEqualTo(4L * LARGE.length());
            assertThat(wire.call(new Row(Need.WRITE, "del <$key>", null), LARGE_KEYS, null)
                            .text())
                    .containsAnyOf(":" + LARGE_VALUES + "\r\n", "-UNKNOWN");
        }
    }
}
