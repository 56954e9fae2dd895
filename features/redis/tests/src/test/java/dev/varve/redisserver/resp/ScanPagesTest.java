package dev.varve.redisserver.resp;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** {@code SCAN} in scripts and transactions. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class ScanPagesTest extends WaitingFixture {

    private static final String PAGE = "return redis.call('scan', ARGV[1], 'count', 7)";

    private static List<String> fill(RedisSocket client, int count) throws IOException {
        List<String> keys =
                IntStream.range(0, count).mapToObj(i -> "k" + (10_000 + i)).toList();
        assertThat(call(client, keys.stream().collect(Collectors.joining(" v ", "MSET ", " v"))))
                .isEqualTo("+OK");
        return keys;
    }

    @ParameterizedTest
    @ValueSource(strings = {"page[1]", "tonumber(page[1])", "tostring(tonumber(page[1]))"})
    void aScriptDeletesPageAfterPage(String cursor) throws Exception {
        fill(other, 2000);
        call(other, "SET other v");
        String script = """
                local at, pages, gone = 0, 0, 0
                repeat
                    local page = redis.call('scan', at, 'match', 'k*', 'count', 100)
                    at, pages = %s, pages + 1
                    gone = gone + redis.call('del', unpack(page[2]))
                until tonumber(at) == 0
                return {pages, gone, redis.call('dbsize')}""".formatted(cursor);
        assertThat(other.call("EVAL", script, "0")).isEqualTo("*3 :20 :2000 :1");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "#redis.call('keys', 'seat*') > 0",
                "#redis.call('scan', 0)[2] > 0",
                "redis.call('dbsize') > 0",
                "redis.call('randomkey')"
            })
    void concurrentScriptsSellOneSeat(String isSold) throws Exception {
        String script = "if " + isSold + " then return 0 end redis.call('set', KEYS[1], 1) return 1";
        List<RedisSocket> buyers = new ArrayList<>();
        while (buyers.size() < 8) {
            buyers.add(connect());
        }
        for (int round = 0; round < 10; round++) {
            call(other, "FLUSHALL");
            for (int i = 0; i < buyers.size(); i++) {
                buyers.get(i).sendAll(List.of(List.of("EVAL", script, "1", "seat" + i)));
            }
            List<String> replies = new ArrayList<>();
            for (RedisSocket buyer : buyers) {
                replies.add(buyer.reply());
            }
            assertThat(replies).containsOnly(":0", ":1").containsOnlyOnce(":1");
        }
    }

    @Test
    void aPageHasTheChangesThatWereMadeSinceTheLastOne() throws Exception {
        call(other, "MSET a v b v d v f v");
        call(other, "SADD g m");
        call(other, "SADD h m");
        String script = """
                local first = redis.call('scan', 0, 'count', 1)
                redis.call('del', 'b')
                redis.call('set', 'c', 'v')
                redis.call('append', 'd', 'v')
                redis.call('set', 'e', 'v')
                redis.call('del', 'e')
                redis.call('srem', 'g', 'm')
                redis.call('sadd', 'h', 'n')
                redis.call('lpush', 'i', 'v')
                local second = redis.call('scan', first[1], 'count', 2)
                local third = redis.call('scan', second[1])
                local again = redis.call('scan', first[1], 'type', 'set')
                redis.call('flushdb')
                redis.call('set', 'z', 'v')
                local last = redis.call('scan', first[1])
                return table.concat(first[2]) .. ',' .. table.concat(second[2]) .. ',' .. table.concat(third[2])
                    .. third[1] .. ',' .. table.concat(again[2]) .. ',' .. table.concat(last[2])""";
        assertThat(other.call("EVAL", script, "0")).endsWith(" a,cd,fhi0,h,z");
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 3})
    void scriptsTransactionsAndPlainScansContinueEachOther(int database) throws Exception {
        call(other, "MSET 0 v k0 v"); // The other databases lie between these keys.
        RedisSocket client = connect();
        call(client, "SELECT 4");
        call(client, "SET foreign v");
        call(client, "SELECT " + database);
        List<String> keys = new ArrayList<>(database == 0 ? List.of("0", "k0") : List.of());
        keys.addAll(fill(client, 100));
        List<String> found = new ArrayList<>();
        String cursor = "0";
        for (int i = 0; i == 0 || !cursor.equals("0"); i++) {
            String reply = switch (i % 4) {
                case 0 -> client.call("EVAL", PAGE, "0", cursor);
                case 1 -> client.call("SCAN", cursor, "COUNT", "7");
                case 2 -> client.call("EVAL_RO", PAGE.replace("ARGV[1]", "tonumber(ARGV[1])"), "0", cursor);
                default -> {
                    call(client, "MULTI");
                    call(client, "SCAN " + cursor + " COUNT 7");
                    yield client.call("EXEC");
                }
            };
            List<String> words = List.of(reply.replaceAll("[*$]\\d+ ", "").split(" ", -1));
            assertThat(words).as(reply).hasSizeBetween(2, 8);
            cursor = words.getFirst();
            found.addAll(words.subList(1, words.size()));
        }
        assertThat(found).isEqualTo(keys);
        assertThat(client.call("EVAL", PAGE, "0", "12345")).startsWith("-ERR invalid cursor");
    }
}
