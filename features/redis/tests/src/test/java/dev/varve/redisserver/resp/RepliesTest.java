package dev.varve.redisserver.resp;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.server.StoppedTime;
import dev.varve.server.VarveServer;
import dev.varve.service.ServiceException;
import dev.varve.testkit.MissingTool;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.MethodSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Edge cases of single commands, and mistakes of other servers that kept clients from working. */
class RepliesTest {

    /**
     * One test a line: commands and their replies, separated by bars. A reply that ends with dots is the beginning of
     * one. Time stands still, except that AWAIT lets 2 ms pass and waits until a key is gone.
     */
    private static final String CASES = """
            SET k a | SET k b NX = $-1 | GET k = $1 a
            SET k b XX = $-1 | EXISTS k = :0
            SET k a | SET k b GET = $1 a | SET new b GET = $-1
            SET k a | SET k b NX GET = $1 a | GET k = $1 a
            SET k a | SET k b IFEQ x = $-1 | SET k b IFEQ a = +OK | GET k = $1 b
            SET k a EX 100 | SET k b | TTL k = :-1
            SET k a EX 100 | SET k b KEEPTTL | TTL k = :100
            SET k a EX 5 EX 100 = +OK | TTL k = :100 | SET k a EX 5 PX 100 = -ERR syntax error
            SET k a | GETEX k EX 5 EX 100 = $1 a | TTL k = :100 | GETEX k PERSIST PERSIST = $1 a | TTL k = :-1
            SET k 1 EX 100 | INCR k = :2 | APPEND k 0 = :2 | SETRANGE k 0 3 = :2 | GET k = $2 30 | TTL k = :100
            SET k 5 PX 1 | AWAIT k | INCR k = :1
            SET k x | INCR k = -ERR value is not an integer or out of range
            SET k 9223372036854775807 | INCR k = -ERR increment or decrement would overflow
            MSET a 1 b = -ERR wrong number of arguments for 'mset' command | EXISTS a = :0
            MSET a 1 b 2 = +OK | MSETNX b 3 c 4 = :0 | MGET a b c = *3 $1 1 $1 2 $-1
            SET k abcdef | GETRANGE k -3 -1 = $3 def | GETRANGE none 0 -1 = $0
            TTL k = :-2 | SET k v | TTL k = :-1 | EXPIRETIME k = :-1 | PERSIST k = :0
            SET k v | EXPIRE k 0 = :1 | EXISTS k = :0 | EXPIRE k 0 = :0
            SET k v | EXPIRE k -5 = :1 | EXISTS k = :0
            SET k v | EXPIREAT k 1000000000 = :1 | EXISTS k = :0
            SET k v | EXPIREAT k 4000000000 = :1 | EXPIRETIME k = :4000000000
            SET k v EX 100 | EXPIRE k 50 GT = :0 | EXPIRE k 50 NX = :0 | EXPIRE k 50 LT = :1 | TTL k = :50
            RENAME a b = -ERR no such key | SET a 1 EX 100 | RENAME a b = +OK | TTL b = :100 | EXISTS a = :0
            MSET a 1 b 2 | RENAMENX a b = :0 | COPY a b = :0 | COPY a b REPLACE = :1 | GET b = $1 1
            MSET a 1 b 2 | FLUSHDB = +OK | DBSIZE = :0
            MSET app:1 v app:2 v apq v | KEYS app:* = *2 $5 app:1 $5 app:2 | KEYS none* = *0
            MSET app:1 v other v | SCAN 0 MATCH app:* = *2 $1 0 *1 $5 app:1 | SCAN 0 TYPE hash = *2 $1 0 *0
            SCAN 12345 = -ERR invalid cursor | SCAN x = -ERR invalid cursor | SCAN 0 COUNT 0 = -ERR syntax error
            SET '' v = -ERR the key is empty... | GET '' = $-1
            MULTI | INCR k = +QUEUED | GET k = +QUEUED | EXEC = *2 :1 $1 1
            MULTI | INCR k | NONE = -ERR unknown command... | EXEC = -EXECABORT ... | EXISTS k = :0
            SET k x | MULTI | INCR k | SET l 1 | EXEC = *2 -ERR value is not an integer or out of range +OK | GET l = $1 1
            WATCH k | SET k 1 | MULTI | GET k | EXEC = *-1
            MULTI | TIME | SET k v | EXEC = *2 *2 $10 1...
            MSET a 1 b 2 | DBSIZE = :2 | WAIT 1 100 = :0 | LASTSAVE = :...
            SET k v PXAT 9223372036854775807 | PEXPIRETIME k = :9223372036854775807 | TTL k = :922337...
            WAIT 0 9223372036854775807 = -ERR timeout is out of range
            HELLO 4 = -NOPROTO unsupported protocol version | HELLO x = -ERR Protocol version is not an integer...
            READONLY = +OK | GET none = $-1 | READWRITE = +OK
            SELECT 0 = +OK | SELECT 16 = -ERR DB index is out of range
            CONFIG GET save = *2 $4 save $0 | CONFIG GET appendo* = *2 $10 appendonly $3 yes
            CONFIG SET maxmemory-policy noeviction timeout 0 = +OK | CONFIG SET timeout 5 = -ERR CONFIG SET cannot...
            CONFIG SET lua-time-limit -1 = -ERR CONFIG SET failed... | CONFIG SET list-max-listpack-size -2 = +OK
            CONFIG SET timeout 0 save = -ERR syntax error | CONFIG GET cluster-e* = *2 $15 cluster-enabled $2 no
            CLIENT SETNAME a | HELLO 2 SETNAME b NONE = -ERR Syntax error... | CLIENT GETNAME = $1 a
            ROLE = *3 $6 master... | TYPE none = +none | OBJECT ENCODING none = $-1
            EVALSHA 0123456789012345678901234567890123456789 1 k v = -NOSCRIPT No matching script. Please use EVAL.
            """;

    /** The same for mistakes of other servers that kept clients from working. */
    private static final String PITFALLS = """
            HELLO 3 SETNAME me = %7 $6 server $5 redis $7 version $5 7.4.7 $5 proto :3... | CLIENT GETNAME = $2 me
            HELLO 2 = *14 $6 server $5 redis $7 version $5 7.4.7 $5 proto :2...
            GET none = $-1 | KEYS none = *0 | CONFIG GET none = *0 | MGET none = *1 $-1
            HELLO 3 = %7... | GET none = _ | KEYS none = *0 | CONFIG GET none = %0 | MGET none = *1 _
            LPISH queue job = -ERR unknown command 'LPISH', with args beginning with: 'queue' 'job'
            COMMAND INFO get none = *2 *10 $3 get :2 *2 +readonly +fast :1 :1 :1...
            COMMAND INFO none = *1 $-1 | COMMAND DOCS get = *0
            CONFIG SET notify-keyspace-events Ex = +OK | CONFIG GET notify* = *2 $22 notify-keyspace-events $2 xE
            CLIENT TRACKING ON = +OK | CLIENT GETREDIR = :0 | CLIENT TRACKING OFF = +OK
            CLUSTER SLOTS = -ERR This instance has cluster support disabled
            CLIENT MAINT_NOTIFICATIONS ON = -ERR unknown subcommand 'MAINT_NOTIFICATIONS'. Try CLIENT HELP.
            CLIENT SETINFO LIB-NAME jedis = +OK | CLIENT SETINFO LIB-VER 8 = +OK
            GEOADD m 13.361389 38.115556 p 15.087269 37.502669 c = :2 | ZSCORE m p = $16 3479099956230698 | GEODIST m p c km = $8 166.2742 | GEOHASH m c = *1 $11 sqdtr74hyu0 | GEOSEARCH m FROMLONLAT 15 37 BYRADIUS 200 km COUNT 1 WITHDIST = *1 *2 $1 c $7 56.4413
            SWAPDB 0 1 = -ERR unknown command 'SWAPDB', since Varve does not support swapping...
            JSON.SET album $ 1 = -ERR unknown command 'JSON.SET', since Varve does not support JSON documents...
            ft.create albums = -ERR unknown command 'ft.create', since Varve does not support search indexes...
            BF.ADD seen a = -ERR unknown command 'BF.ADD', since Varve does not support Bloom filters...
            TS.ADD t 1 1 = -ERR unknown command 'TS.ADD', since Varve does not support time series...
            VSIM v = -ERR unknown command 'VSIM', since Varve does not support vector sets...
            ARSET a 0 x = -ERR unknown command 'ARSET', since Varve does not support arrays...
            EVAL return(redis.call('get','undeclared')) 0 = $-1
            """;

    private static final StoppedTime TIME = new StoppedTime();

    private static VarveServer server;
    private static RedisSocket client;

    @BeforeAll
    static void start(@TempDir Path directory) throws IOException {
        server = TIME.start(ServerOptions.builder(directory)
                .http("127.0.0.1", 0)
                .resp(new ClusterSettings.Address("127.0.0.1", 0))
                .build());
        client = new RedisSocket(Objects.requireNonNull(server.respAddress()).getPort());
    }

    @AfterAll
    static void stop() throws IOException {
        client.close();
        server.close();
    }

    static List<String> cases() {
        return (CASES + PITFALLS).lines().toList();
    }

    @ParameterizedTest
    @MethodSource("cases")
    void commandsGetTheirReplies(String line) throws Exception {
        assertThat(client.call("RESET")).isEqualTo("+RESET");
        assertThat(client.call("FLUSHALL")).isEqualTo("+OK");
        for (String step : line.split(" \\| ", -1)) {
            String[] parts = step.split(" = ", 2);
            String[] command = parts[0].replace("''", "").split(" ", -1);
            if (command[0].equals("AWAIT")) {
                awaitEnd(command[1]);
                continue;
            }
            String reply = client.call(command);
            if (parts.length == 1) {
                assertThat(reply).as(step).doesNotStartWith("-");
            } else if (parts[1].endsWith("...")) {
                assertThat(reply).as(step).startsWith(parts[1].substring(0, parts[1].length() - 3));
            } else {
                assertThat(reply).as(step).isEqualTo(parts[1]);
            }
        }
    }

    private static void awaitEnd(String key) throws IOException {
        TIME.advance(Duration.ofMillis(2));
        long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(60);
        while (!client.call("EXISTS", key).equals(":0")) {
            assertThat(System.nanoTime()).as("the key is deleted").isLessThan(end);
        }
    }

    /** Skipped if the Debian package redis-server is missing. */
    @ParameterizedTest
    @ValueSource(ints = {1, 16})
    @Tag("proof")
    void redisBenchmarkGetsNoErrors(int pipelined) throws Exception {
        int port = Objects.requireNonNull(server.respAddress()).getPort();
        String command = "redis-benchmark -p " + port + " -t ping,set,get,incr,mset -n 1000 -c 10 -q -P " + pipelined;
        Process benchmark;
        try {
            benchmark = new ProcessBuilder(command.split(" ", -1))
                    .redirectErrorStream(true)
                    .start();
        } catch (IOException e) {
            Assumptions.abort(MissingTool.skip("redis-benchmark is not installed: " + e.getMessage()));
            throw e;
        }
        String output = new String(benchmark.getInputStream().readAllBytes(), ISO_8859_1);
        assertThat(benchmark.waitFor()).as(output).isZero();
        assertThat(output)
                .contains("PING_INLINE", "PING_MBULK", "SET", "GET", "INCR", "MSET")
                .doesNotContainIgnoringCase("error")
                .doesNotContain("WARNING");
    }

    /** What {@code redis-cli --stat} reads. */
    @Test
    void infoHasTheFiguresThatRedisCliShows() throws Exception {
        client.call("SET", "k", "v");
        assertThat(client.call("INFO"))
                .containsPattern("\\sused_memory:[1-9]")
                .containsPattern("\\sconnected_clients:[1-9]")
                .containsPattern("\\sblocked_clients:0")
                .containsPattern("\\stotal_commands_processed:[1-9]")
                .containsPattern("\\stotal_connections_received:[1-9]")
                .containsPattern("\\sdb0:keys=[1-9]");
    }

    @Test
    void theLastSaveIsTheLastCheckpoint() throws Exception {
        long begun = lastSave();
        long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(60);
        while (lastSave() == begun) { // Until the next second.
            assertThat(System.nanoTime()).as("a checkpoint is seen").isLessThan(end);
            TIME.advance(Duration.ofMillis(250));
            client.call("SET", "k", "v");
            server.store().flush();
        }
        assertThat(lastSave()).isBetween(begun + 1, System.currentTimeMillis() / 1000 + 1);
    }

    private static long lastSave() throws IOException {
        return Long.parseLong(client.call("LASTSAVE").substring(1));
    }

    @Test
    void aRandomKeyIsNotAlwaysAmongTheFirst() throws Exception {
        assertThat(client.call("FLUSHALL")).isEqualTo("+OK");
        List<String> command = new ArrayList<>(List.of("MSET"));
        for (int i = 100; i < 300; i++) {
            command.addAll(List.of("key" + i, "v"));
        }
        assertThat(client.call(command.toArray(String[]::new))).isEqualTo("+OK");
        Set<String> drawn = new TreeSet<>();
        for (int i = 0; i < 100; i++) {
            drawn.add(client.call("RANDOMKEY"));
        }
        assertThat(drawn).hasSizeGreaterThan(10).anyMatch(reply -> reply.compareTo("$6 key200") >= 0);
    }

    @Test
    @Tag("proof")
    void keysThatAreTooManyForOneReplyNeedAScan() throws Exception {
        assertThat(client.call("RESET")).isEqualTo("+RESET");
        String longest = "x".repeat(4090);
        for (int batch = 0; batch < 17; batch++) {
            List<String> command = new ArrayList<>(List.of("MSET"));
            for (int i = 0; i < 1000; i++) {
                command.add("%06d".formatted(1000 * batch + i) + longest);
                command.add("");
            }
            assertThat(client.call(command.toArray(String[]::new))).isEqualTo("+OK");
        }
        assertThat(client.call("KEYS", "*"))
                .startsWith("-ERR the matching keys need more memory")
                .contains("--memory", "Use SCAN");
        assertThat(client.call("KEYS", "000001*")).startsWith("*1 $4096 000001");
    }

    /** Clients decide by the first word whether they send a command again. */
    @ParameterizedTest
    @CsvSource({
        "NO_LEADER, LOADING",
        "OVERLOADED, LOADING",
        "NOT_READY, LOADING",
        "STOPPING, LOADING",
        "OUTCOME_UNKNOWN, UNKNOWN",
        "DISK_FULL, OOM",
        "CORRUPTION, ERR corruption",
        "TOO_LARGE, ERR",
        "UNAUTHENTICATED, NOAUTH",
        "NOT_ALLOWED, NOPERM"
    })
    void errorsBeginWithTheWordThatClientsKnow(ServiceException.Kind kind, String beginning) {
        assertThat(Errors.text(new ServiceException(kind, "why"))).startsWith(beginning);
    }
}
