package dev.varve.redisserver.resp;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.RespOptions;
import dev.varve.http.options.ServerOptions;
import dev.varve.server.StoppedTime;
import dev.varve.server.VarveServer;
import dev.varve.storage.StoreOptions;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Commands that arrive together, and numbered databases. */
@Timeout(180)
@SuppressWarnings("NullAway.Init") // Each test starts its server.
class PipelinesTest {

    @TempDir
    private Path directory;

    private VarveServer server;
    private RedisSocket client;

    private void start(UnaryOperator<ServerOptions.Builder> options) throws IOException {
        server = VarveServer.start(options.apply(ServerOptions.builder(directory)
                        .http("127.0.0.1", 0)
                        .resp(new ClusterSettings.Address("127.0.0.1", 0)))
                .build());
        client = connect();
    }

    private RedisSocket connect() throws IOException {
        return new RedisSocket(Objects.requireNonNull(server.respAddress()).getPort());
    }

    @AfterEach
    void stop() throws IOException {
        client.close();
        server.close();
    }

    /** Sends the commands in one piece, and returns their replies. */
    private List<String> together(String... commands) throws InterruptedException {
        return client
                .callAll(Stream.of(commands)
                        .map(command -> List.of(command.split(" ", -1)))
                        .toList())
                .stream()
                .map(RedisSocket.Reply::flat)
                .toList();
    }

    // ---- Pipelines ----

    @Test
    void readsWritesAndTransactionsAreOneRecordInTheirOrder() throws Exception {
        start(options -> options);
        long before = server.store().state().log().lastIndex();

        assertThat(together("GET a", "SET a x", "INCR a", "PING", "MULTI", "APPEND a y", "EXEC", "GETDEL a", "INCR b"))
                .containsExactly(
                        "$-1",
                        "+OK",
                        "-ERR value is not an integer or out of range",
                        "+PONG",
                        "+OK",
                        "+QUEUED",
                        "*1 :2",
                        "$2 xy",
                        ":1");
        assertThat(server.store().state().log().lastIndex()).isEqualTo(before + 1);
    }

    @Test
    void aCommandThatIsRefusedTakesNoOtherWithIt() throws Exception {
        start(options -> options.store(StoreOptions.defaults().withMaxKeyBytes(10)));

        for (String first : List.of("SET a 1", "INCR n")) { // Plain changes, and operations.
            List<String> replies = together(first, "SET much-too-long 2", "SET b 3");
            assertThat(replies.get(1)).startsWith("-ERR ");
            assertThat(replies.get(2)).isEqualTo("+OK");
        }
        assertThat(together("MGET a n b")).containsExactly("*3 $1 1 $1 1 $1 3");
    }

    /** The replies to all commands need no reserved memory, some of it, or more than a pipeline may have. */
    @ParameterizedTest
    @ValueSource(ints = {1_000, 20_000, 100_000})
    void largeRepliesArriveOnceAndInOrder(int valueBytes) throws Exception {
        start(options -> options);
        List<String> values = new ArrayList<>();
        for (char letter = 'a'; letter < 'a' + 12; letter++) {
            String value = String.valueOf(letter).repeat(valueBytes);
            assertThat(client.call("RPUSH", "list", value)).startsWith(":");
            values.add("$" + valueBytes + " " + value);
        }

        assertThat(together(Collections.nCopies(12, "LINDEX list 0").toArray(String[]::new)))
                .isEqualTo(Collections.nCopies(12, values.getFirst()));
        assertThat(together(Collections.nCopies(12, "LPOP list").toArray(String[]::new)))
                .isEqualTo(values);
        assertThat(client.call("EXISTS", "list")).isEqualTo(":0");
    }

    @Test
    void aPopThatFindsNothingWritesNothing() throws Exception {
        start(options -> options);
        long before = server.store().revision();

        assertThat(together("LPOP none", "GETDEL none")).containsExactly("$-1", "$-1");
        assertThat(server.store().revision()).isEqualTo(before);
    }

    @Test
    void stringCommandsLeaveACollectionAlone() throws Exception {
        start(options -> options);
        String wrong = "-WRONGTYPE Operation against a key holding the wrong kind of value";

        assertThat(together("SADD s m", "GETEX s EX 100", "TTL s", "TYPE s", "OBJECT ENCODING s", "COPY s t"))
                .containsExactly(":1", wrong, ":-1", "+set", "$8 listpack", ":1");
        assertThat(together("GET s", "STRLEN s", "MGET s", "TYPE t", "MEMORY USAGE none", "SET u v"))
                .containsExactly(wrong, wrong, "*1 $-1", "+set", "$-1", "+OK");
        assertThat(together("GET s", "MGET s u", "TYPE t", "SCAN 0 TYPE set", "DBSIZE"))
                .containsExactly(wrong, "*2 $-1 $1 v", "+set", "*2 $1 0 *2 $1 s $1 t", ":3");
    }

    // ---- Errors that make clients repeat a pipeline ----

    /** After LOADING, redis-py sends the whole pipeline again. So does go-redis, if that is the first reply. */
    @ParameterizedTest
    @ValueSource(ints = {1, 600})
    void loadingIsNeverSentBesideAWrite(int count) throws Exception {
        server = new StoppedTime()
                .start(ServerOptions.builder(directory)
                        .http("127.0.0.1", 0)
                        .resp(new ClusterSettings.Address("127.0.0.1", 0))
                        .build());
        client = connect();
        damageLibraries();
        List<String> refused = Collections.nCopies(count, "FCALL f 0");

        assertThat(codes(refused, List.of("GET a"))).containsExactly("-LOADING", "$-1");
        assertThat(codes(refused, List.of("SET a 1"))).containsExactly("-REFUSED", "+OK");
        assertThat(codes(List.of("SET a 1"), refused)).containsExactly("+OK", "-REFUSED");
        assertThat(codes(List.of("CLIENT REPLY SKIP", "SET a 1"), refused, 2)).containsExactly("-REFUSED");
        assertThat(codes(refused, List.of("MULTI", "SET a 2", "EXEC")))
                .containsExactly("-REFUSED", "+OK", "+QUEUED", "*1");
        assertThat(together("SET a 4")).containsExactly("+OK");
        assertThat(codes(refused, List.of())).containsExactly("-LOADING");
    }

    @Test
    void aHeldErrorDoesNotWaitForACommandWithoutEnd() throws Exception {
        start(options -> options);
        damageLibraries();

        client.sendAll(List.of(List.of("FCALL", "f", "0"), List.of("BLPOP", "l", "0")));

        assertThat(client.reply()).startsWith("-REFUSED ");
    }

    /** Calls of functions are then answered with LOADING. */
    private void damageLibraries() throws IOException {
        String marker = "damaged".repeat(100);
        String library = "#!lua name=%1$s\nredis.register_function('%1$s', function() return 1 end)";
        client.call("FUNCTION", "LOAD", library.formatted("f") + "--" + marker);
        FunctionsTest.damage(server.store(), marker);
        client.call("FUNCTION", "LOAD", library.formatted("g")); // The node reads all libraries again.
    }

    private List<String> codes(List<String> first, List<String> second) throws IOException {
        return codes(first, second, 0);
    }

    /** Sends commands on a connection that has all its replies. Returns the distinct first words of the replies. */
    private List<String> codes(List<String> first, List<String> second, int silent) throws IOException {
        client.sendAll(Stream.concat(first.stream(), second.stream())
                .map(command -> List.of(command.split(" ", -1)))
                .toList());
        List<String> codes = new ArrayList<>();
        for (int i = silent; i < first.size() + second.size(); i++) {
            codes.add(client.reply().split(" ", -1)[0]);
        }
        return codes.stream().distinct().toList();
    }

    // ---- Databases ----

    @Test
    void databasesAreSeparate() throws Exception {
        start(options -> options);

        assertThat(together("SET k 0", "SET @ 0", "SELECT 1", "SET k 1 EX 1000", "COPY k c DB 11", "MOVE k 0"))
                .containsExactly("+OK", "+OK", "+OK", "+OK", ":1", ":0");
        assertThat(server.store().get("@redis-db/11/c".getBytes(StandardCharsets.UTF_8)))
                .containsExactly('1');
        assertThat(together("KEYS *", "SCAN 0", "RANDOMKEY", "DBSIZE", "MULTI", "KEYS *", "SCAN 0", "DBSIZE", "EXEC"))
                .containsSubsequence("*1 $1 k", "*2 $1 0 *1 $1 k", "$1 k", ":1", "*3 *1 $1 k *2 $1 0 *1 $1 k :1");
        assertThat(together("SELECT 0", "KEYS *", "KEYS @*", "KEYS @redis-db/1*", "CONFIG GET databases"))
                .containsExactly("+OK", "*2 $1 @ $1 k", "*1 $1 @", "*0", "*2 $9 databases $2 16");
        assertThat(client.call("INFO", "keyspace"))
                .contains("db0:keys=2,expires=0", "db1:keys=1,expires=1", "db11:keys=1,expires=1");

        assertThat(together("FLUSHDB", "DBSIZE", "SELECT 1", "GET k", "FLUSHDB", "GET k", "SELECT 11", "MOVE c 0"))
                .containsExactly("+OK", ":0", "+OK", "$1 1", "+OK", "$-1", "+OK", ":1");
        assertThat(together("FLUSHALL", "RESET", "GET c")).containsExactly("+OK", "+RESET", "$-1");
    }

    @Test
    void aFlushLeavesTheOtherDatabasesAlone() throws Exception {
        start(options -> options);

        assertThat(together("SELECT 1", "SET k v", "SELECT 0", "FLUSHDB", "SELECT 1", "GET k"))
                .endsWith("$1 v");
    }

    @Test
    void aTransactionSelectsOnlyIfItsWatchedKeysAreUnchanged() throws Exception {
        start(options -> options);
        assertThat(together("SET k 0", "SELECT 1", "SET k 1", "WATCH k", "SET k 1"))
                .containsOnly("+OK");

        assertThat(together("MULTI", "SELECT 0", "GET k", "EXEC", "GET k")).endsWith("*-1", "$1 1");
        assertThat(together("WATCH k", "MULTI", "SELECT 0", "GET k", "EXEC", "GET k"))
                .endsWith("*2 +OK $1 0", "$1 0");
    }

    @Test
    void aSingleDatabaseIsTheWholeStore() throws Exception {
        RespOptions all = RespOptions.DEFAULT;
        start(options -> options.respOptions(
                new RespOptions(null, all.sentinelName(), 1, all.scriptTimeLimit(), all.scriptMemoryBytes())));

        assertThat(together("SELECT 1", "HSET @redis-db/1/h f v", "KEYS *", "FLUSHDB", "EXISTS @redis-db/1/h"))
                .containsExactly("-ERR DB index is out of range", ":1", "*1 $13 @redis-db/1/h", "+OK", ":0");
    }
}
