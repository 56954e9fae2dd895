package dev.varve.redisserver.resp;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.server.Accounts;
import dev.varve.server.VarveServer;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.memory.Account;
import dev.varve.storage.memory.Allocator;
import dev.varve.storage.memory.Purpose;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Commands take their large buffers from the node's allocator. */
class LargeBuffersTest extends WaitingFixture {

    private static final String VALUE = "0123456789".repeat(30_000);

    /** It exceeds the limit for values, so it is stored in chunks. */
    private static final String LONG = "0123456789".repeat(1_000_000);

    private static void sendWith(RedisSocket client, String line, String value) throws IOException {
        client.send(Stream.of(line.split(" "))
                .map(word -> word.replace("VALUE", value))
                .toList());
    }

    private String callWith(String line, String value) throws IOException {
        sendWith(other, line, value);
        return next(other).replace(value, "VALUE");
    }

    private Account fill() {
        Allocator allocator = Accounts.of(server);
        Account all = allocator.open(Purpose.WORK);
        all.adopt(allocator.clientBytes());
        return all;
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            HSET k f VALUE     | HGET k f                                  | VALUE
            HSET k f VALUE     | HGETALL k                                 | *2 f VALUE
            RPUSH k VALUE      | LINDEX k 0                                | VALUE
            ZADD k 1 a         | ZLEXCOUNT k - [VALUE                      | :0
            RPUSH k VALUE      | LPOS k VALUE                              | :0
            RPUSH k VALUE      | LPOP k                                    | VALUE
            RPUSH k VALUE      | BLPOP k 0                                 | *2 k VALUE
            RPUSH k VALUE      | LMOVE k l LEFT LEFT                       | VALUE
            XADD k 1-1 f VALUE | XRANGE k - +                              | *1 *2 1-1 *2 f VALUE
            XADD k 1-1 f VALUE | XREAD BLOCK 0 STREAMS k 0                 | *1 *2 k *1 *2 1-1 *2 f VALUE
            SET k VALUE        | MGET k k                                  | *2 VALUE VALUE
            SET k VALUE        | GETDEL k                                  | VALUE
            SET k VALUE        | EVAL_RO return#redis.call('get','k') 0    | :300000
            PING               | EVAL return#string.rep('a',900000) 0      | :900000
            PING               | HSET k f VALUE                            | :1
            """)
    void aCommandWaitsForTheAllocatorWhileSmallOnesGoOn(String setup, String command, String reply) throws Exception {
        callWith(setup, VALUE);
        RedisSocket client = connect();
        try (Account _ = fill()) {
            sendWith(client, command, VALUE);
            until("the command waits", () -> Accounts.of(server).waiting() > 0);

            assertThat(other.call("HSET", "small", "f", "v".repeat(2000))).isEqualTo(":1");
            assertThat(other.call("HSTRLEN", "small", "f")).isEqualTo(":2000");
        }

        assertThat(next(client).replace(VALUE, "VALUE")).isEqualTo(reply);
    }

    @Test
    void aReadWhoseClientLeavesWhileItWaitsKeepsNothing() throws Exception {
        callWith("HSET k f VALUE", VALUE);
        try (Account _ = fill()) {
            RedisSocket client = connect();
            send(client, "HGET k f");
            until("the read waits", () -> Accounts.of(server).waiting() > 0);
            client.close();
        }
        Accounts.awaitEmpty(server);
    }

    @Test
    void largeRepliesKeepTheirOrderAmongSmallOnes() throws Exception {
        callWith("MSET k VALUE s short", VALUE);
        send(other, "GET s", "MGET s k missing k s", "GET s", "GET k", "PING");

        for (String reply : List.of("short", "*5 short VALUE $-1 VALUE short", "short", "VALUE", "+PONG")) {
            assertThat(next(other).replace(VALUE, "VALUE")).isEqualTo(reply);
        }
    }

    /** A reply has more than the element: its length, and perhaps its key, its score or its id. */
    @Test
    void theLargestElementThatCanBeAddedCanBeTakenOut(@TempDir Path directory) throws IOException {
        int limit = 256 << 10;
        ServerOptions options = ServerOptions.builder(directory)
                .http("127.0.0.1", 0)
                .resp(new ClusterSettings.Address("127.0.0.1", 0))
                .store(StoreOptions.defaults().withMaxValueBytes(limit).withMaxBatchBytes(limit))
                .build();
        try (VarveServer small = VarveServer.start(options);
                RedisSocket client = new RedisSocket(
                        Objects.requireNonNull(small.respAddress()).getPort())) {
            other = client;
            for (String row : """
                    RPUSH k VALUE      | LPOP k                           | VALUE
                    RPUSH k VALUE      | RPOP k 2                         | *1 VALUE
                    RPUSH k VALUE      | BLPOP k 0                        | *2 k VALUE
                    RPUSH k VALUE      | LMPOP 1 k LEFT                   | *2 k *1 VALUE
                    RPUSH k VALUE      | LMOVE k l LEFT LEFT              | VALUE
                    SADD k VALUE       | SPOP k                           | VALUE
                    ZADD k 1 VALUE     | BZPOPMIN k 0                     | *3 k VALUE 1
                    HSET k f VALUE     | HGETDEL k FIELDS 1 f             | *1 VALUE
                    SET k VALUE        | GETSET k new                     | VALUE
                    XADD s 1-1 f VALUE | XREADGROUP GROUP g c STREAMS s > | *1 *2 s *1 *2 1-1 *2 f VALUE
                    """.lines().toList()) {
                String[] parts = row.split(" *\\| ", -1);
                client.call("FLUSHALL");
                client.call("XGROUP", "CREATE", "s", "g", "0", "MKSTREAM");
                String value = "v".repeat(limit);
                while (callWith(parts[0], value).startsWith("-")) {
                    value = value.substring(8);
                    assertThat(value.length()).as(row).isGreaterThan(limit - 256);
                }

                assertThat(callWith(parts[1], value)).as(row).isEqualTo(parts[2]);
            }
        }
    }

    @Test
    void commandsHoldAStringWholeThatExceedsTheLimitForValues() throws IOException {
        assertThat(callWith("SET k VALUE", LONG)).isEqualTo("+OK");
        assertThat(callWith("MGET k", LONG)).isEqualTo("*1 VALUE");
        assertThat(callWith("GETEX k EX 100", LONG)).isEqualTo("VALUE");
        assertThat(callWith("SET k new IFEQ other", LONG)).isEqualTo("$-1");
        assertThat(callWith("DELIFEQ k other", LONG)).isEqualTo(":0");
        for (List<String> last : List.of(
                List.of("GETDEL k", "VALUE", ":0"),
                List.of("DELIFEQ k VALUE", ":1", ":0"),
                List.of("SET k new IFEQ VALUE", "+OK", ":3"))) {
            assertThat(callWith("SET k VALUE", LONG)).isEqualTo("+OK");
            assertThat(callWith(last.getFirst(), LONG)).isEqualTo(last.get(1));
            assertThat(other.call("STRLEN", "k")).isEqualTo(last.getLast());
        }
    }
}
