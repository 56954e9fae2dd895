package dev.varve.server;

import static dev.varve.server.RawClient.head;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.Node;
import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.redisserver.RedisFeature;
import dev.varve.replication.node.StandaloneStore;
import dev.varve.service.ReadPool;
import dev.varve.service.journal.Journal;
import dev.varve.storage.Store;
import dev.varve.storage.io.Environment;
import dev.varve.testkit.CallKind;
import dev.varve.testkit.FaultPlan;
import dev.varve.testkit.SimulatedEnvironment;
import dev.varve.testkit.SimulatedFileSystem;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A request with many keys or members that are not in memory waits for the device a few times, not for each. */
@Timeout(120)
class ColdBatchesTest {

    private static final int COUNT = 100;

    /** Each value has pages of its own. */
    private static final String VALUE = "v".repeat(5000);

    private final SimulatedEnvironment machine = SimulatedEnvironment.create(1);
    private final SimulatedFileSystem files = machine.files();
    private final ExecutorService reads = Executors.newCachedThreadPool();

    private StandaloneStore served;
    private Node ports;
    private RawClient redis;

    @BeforeEach
    void start() throws IOException {
        Path directory = Path.of("/data");
        ServerOptions options = ServerOptions.builder(directory)
                .http("127.0.0.1", 0)
                .resp(new ClusterSettings.Address("127.0.0.1", 0))
                .build();
        Environment environment = machine.environment();
        served = new StandaloneStore(Store.open(directory, options.store(), environment), "a", reads);
        RedisFeature redisPort = new RedisFeature(options, environment);
        ports = new Node(
                options, environment, new ReadPool(reads, 100), VarveServer.features(options, redisPort), null);
        ports.serve(served, new Journal(environment, options.data(), null), null, List.of());
        redis = new RawClient(Objects.requireNonNull(redisPort.address()));
    }

    @AfterEach
    void stop() throws IOException {
        redis.close();
        ports.close();
        served.close();
        reads.close();
    }

    /** Repeats a pattern with the numbers from 0 on in place of {@code #}. */
    private static String each(String pattern, int count, String separator) {
        return IntStream.range(0, count)
                .mapToObj(number -> pattern.replace("#", Integer.toString(number)))
                .collect(Collectors.joining(separator));
    }

    /** Runs a write for each number, and then empties the page cache. */
    private void fill(String write, int count) throws IOException {
        for (String command : each(write + " " + VALUE + "\r\n", count, "|").split("\\|", -1)) {
            redis.send(command);
            assertThat(redis.line()).doesNotStartWith("-");
        }
        served.store().flush();
        files.dropPageCache();
    }

    /** Sends commands, and counts the lines of their replies that begin with a text. */
    private int count(String commands, String start) throws IOException {
        redis.send(commands + "\r\nECHO end\r\n");
        int count = 0;
        for (String line = redis.line(); !line.equals("end"); line = redis.line()) {
            assertThat(line).doesNotStartWith("-");
            count += line.startsWith(start) ? 1 : 0;
        }
        return count;
    }

    private void assertFewWaits(int count) {
        assertThat(files.deviceWaits()).isBetween(1L, count / 5L);
    }

    @ParameterizedTest
    @CsvSource({
        "SET k#, MGET, k#, 100",
        "SET k#, 'EVAL \"return redis.call(''mget'', unpack(KEYS))\" 100', k#, 100",
        "HSET h f#, HMGET h, f#, 100",
        "HSET h f#, HMGET h, f#, 40",
        "HSET h f#, HGETEX h FIELDS 100, f#, 100",
        "HSET h f#, HGETDEL h FIELDS 100, f#, 100",
        "HSET h f#, HGETALL h, '', 100",
        "HSET h f#, HGETALL h, '', 40",
        "RPUSH l, LRANGE l 0 -1, '', 100"
    })
    void oneCommand(String write, String command, String argument, int count) throws IOException {
        fill(write, count);
        assertThat(count(command + " " + each(argument, count, " "), VALUE)).isEqualTo(count);
        assertFewWaits(count);
    }

    /** Members have no values, so only the blocks of a large set are cold. */
    @Test
    void membersOfASet() throws IOException {
        redis.send("EVAL \"for i = 0, 19999 do redis.call('sadd', 's', string.rep('m', 100) .. i) end\" 0\r\n");
        assertThat(redis.line()).doesNotStartWith("-");
        fill("SADD s", 1);
        assertThat(count("SMISMEMBER s " + each("m".repeat(100) + "#", 100, " "), ":1"))
                .isEqualTo(100);
        assertFewWaits(100);
    }

    @ParameterizedTest
    @CsvSource({
        "SET k#, GET k#, vvv",
        "HSET h# f, HGET h# f, vvv",
        "SET k#, APPEND k# w, :5001",
        "SET k#, SET k# w NX GET, vvv"
    })
    void aTransaction(String write, String command, String reply) throws IOException {
        fill(write, COUNT);
        assertThat(count("MULTI\r\n" + each(command, COUNT, "\r\n") + "\r\nEXEC", reply))
                .isEqualTo(COUNT);
        assertFewWaits(COUNT);
    }

    @ParameterizedTest
    @CsvSource({"GET k#, vvv", "APPEND k# w, :5001"})
    void aPipeline(String command, String reply) throws IOException {
        fill("SET k#", COUNT);
        assertThat(count(each(command, COUNT, "\r\n"), reply)).isEqualTo(COUNT);
        assertFewWaits(COUNT);
    }

    @Test
    void theConditionsOfAnHttpBatch() throws IOException {
        fill("SET k#", COUNT);
        String body = "{\"if\":[" + each("{\"key\":\"k#\",\"value\":\"" + VALUE + "\"}", COUNT, ",")
                + "],\"do\":[{\"put\":{\"key\":\"a\",\"value\":\"1\"}}]}";
        try (RawClient http = new RawClient(ports.http().address())) {
            assertThat(http.exchange(head("POST /v1/batch", "Content-Length: " + body.length() + "\r\n") + body)
                            .text())
                    .contains("results");
        }
        assertFewWaits(COUNT);
    }

    @Test
    void aBatchInMemoryGetsNoHints() throws IOException {
        fill("SET k#", COUNT);
        String command = "MGET " + each("k#", COUNT, " ");
        assertThat(count(command, VALUE)).isEqualTo(COUNT);
        long hints = files.calls(Set.of(CallKind.READ_AHEAD));
        assertThat(count(command, VALUE)).isEqualTo(COUNT);
        assertThat(files.calls(Set.of(CallKind.READ_AHEAD))).isPositive().isEqualTo(hints);
    }

    @ParameterizedTest
    @CsvSource({"GET k#, vvv", "APPEND k# w, :5001"})
    void refusedHintsChangeNoReply(String command, String reply) throws IOException {
        fill("SET k#", COUNT);
        files.faults().failFrom(FaultPlan.kinds(Set.of(CallKind.READ_AHEAD)), 1, FaultPlan::inputOutputError);
        assertThat(count(each(command, COUNT, "\r\n"), reply)).isEqualTo(COUNT);
        assertThat(files.calls(Set.of(CallKind.READ_AHEAD))).isPositive();
    }
}
