package dev.varve.server.resp;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.server.Accounts;
import dev.varve.storage.memory.Account;
import dev.varve.storage.memory.Allocator;
import dev.varve.storage.memory.Purpose;
import java.io.IOException;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Commands take their large buffers from the node's allocator. */
class LargeBuffersTest extends WaitingFixture {

    private static final String VALUE = "0123456789".repeat(30_000);

    /** It exceeds the limit for values, so it is stored in chunks. */
    private static final String LONG = "0123456789".repeat(1_000_000);

    private static void sendWith(RedisSocket client, String line, String value) throws IOException {
        client.send(Stream.of(line.split(" "))
                .map(word -> word.equals("VALUE") ? value : word)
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
