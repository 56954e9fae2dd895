package dev.varve.redisserver.resp;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;

/** Strings that one script, transaction or pipeline changes many times, and long ones that edits store in chunks. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class EditedStringsTest extends WaitingFixture {

    private static final List<String> COMMANDS = List.of(("APPEND K xyz|APPEND K q|SETRANGE K N ab|SETBIT K N 1"
                    + "|SETBIT K N 0|BITFIELD K INCRBY u7 N 3 GET u8 0|BITFIELD K OVERFLOW FAIL INCRBY u2 N 9|GET K"
                    + "|GETRANGE K -3 -1|GETRANGE K 1 N|GETRANGE K N -1|STRLEN K|GETBIT K N|BITCOUNT K -2 -1"
                    + "|BITPOS K 0 -1|COPY K K REPLACE|RENAME K K|BITOP XOR K K K|PEXPIRE K 9999999|PERSIST K|DEL K"
                    + "|SET K 12|INCR K|GETSET K old|MGET K K|PFADD K N|PFCOUNT K")
            .split("\\|", -1));

    @BeforeEach
    void allowSlowMachines() throws Exception {
        call(other, "CONFIG SET lua-time-limit 60000");
    }

    @Test
    void aTransactionRepliesAsItsCommandsDoOneByOne() throws Exception {
        Random random = new Random(1);
        List<String> lines = new ArrayList<>();
        for (int i = 0; i < 600; i++) {
            String line = COMMANDS.get(random.nextInt(random.nextBoolean() ? 6 : COMMANDS.size()));
            line = line.replace(" N", " " + random.nextInt(40));
            while ((line + " ").contains(" K ")) {
                line = line.replaceFirst(" K\\b", " k" + random.nextInt(2));
            }
            lines.add(line);
        }
        StringBuilder expected = new StringBuilder("*" + lines.size());
        for (String line : lines) {
            expected.append(' ').append(other.call(line.split(" ", -1)).strip());
        }
        String stored = call(other, "MGET k0 k1");

        call(other, "DEL k0 k1");
        call(other, "MULTI");
        for (String line : lines) {
            call(other, line);
        }
        assertThat(other.call("EXEC")).isEqualToNormalizingWhitespace(expected.toString());
        assertThat(call(other, "MGET k0 k1")).isEqualTo(stored);
    }

    /** Redisson's filter for a million entries has about ten million bits, and sets seven for an entry. */
    @Test
    void aBloomFilterTakesAThousandEntriesInOneScript() throws Exception {
        String loop = "local n = 0 for i = 1, 7000 do n = n + redis.call(%s) end return n";
        String set = loop.formatted("'setbit', KEYS[1], i * 1369, 1");
        String get = loop.formatted("'getbit', KEYS[1], i * 1369");
        assertThat(other.call("EVAL", set, "1", "filter")).isEqualTo(":0");
        assertThat(other.call("EVAL", set.replace("1369", "1369 + 1"), "1", "filter"))
                .isEqualTo(":0");
        assertThat(other.call("EVAL", get, "1", "filter")).isEqualTo(":7000");
        assertThat(other.call("EVAL_RO", get, "1", "filter")).isEqualTo(":7000");
        assertThat(call(other, "BITCOUNT filter")).isEqualTo(":14000");
        assertThat(call(other, "STRLEN filter")).isEqualTo(":" + (7000 * 1369 / 8 + 1));

        String[] reads = new String[100];
        for (int i = 0; i < reads.length; i++) {
            reads[i] = "GETBIT filter " + (1369 + i);
        }
        send(other, reads);
        for (int i = 0; i < reads.length; i++) {
            assertThat(next(other)).isEqualTo(i < 2 ? ":1" : ":0");
        }
    }

    @Test
    void aBitmapHasTheOffsetsOfRedis() throws Exception {
        assertThat(call(other, "SETBIT ids 4294967295 1")).isEqualTo(":0");
        assertThat(call(other, "SETBIT ids 70000000 1")).isEqualTo(":0");
        assertThat(call(other, "RENAME ids seen")).isEqualTo("+OK");

        assertThat(call(other, "TYPE seen")).isEqualTo("+string");
        assertThat(call(other, "STRLEN seen")).isEqualTo(":" + (512 << 20));
        assertThat(call(other, "BITCOUNT seen")).isEqualTo(":2");
        assertThat(call(other, "BITPOS seen 1 70000001 -1 BIT")).isEqualTo(":4294967295");
        assertThat(call(other, "BITPOS seen 0 70000000 -1 BIT")).isEqualTo(":70000001");
        assertThat(call(other, "HLEN seen")).startsWith("-WRONGTYPE");
        assertThat(call(other, "APPEND seen x")).contains("--max-string-bytes");
        for (String whole : List.of("MGET seen", "GETDEL seen", "DUMP seen", "GETSET seen x")) {
            assertThat(call(other, whole)).as(whole).startsWith("-ERR").contains("--max-value-bytes");
        }
        assertThat(call(other, "GETBIT seen 70000000")).isEqualTo(":1");
    }

    /** The sources end in different parts of the result. */
    @Test
    void bitopCombinesPlainAndChunkedSourcesAndMayReplaceOne() throws Exception {
        String script = """
                redis.call('set', 'plain', string.rep('\\3', 200000))
                redis.call('del', 'chunked')
                redis.call('setrange', 'chunked', 150000, string.rep('\\5', 150000))
                redis.call('bitop', ARGV[1], 'chunked', 'chunked', 'plain')
                local function run(byte, length) return string.rep(string.char(tonumber(byte)), length) end
                return redis.call('get', 'chunked') == run(ARGV[2], 150000) .. run(ARGV[3], 50000) .. run(ARGV[4], 100000)""";

        for (String row : List.of(
                "AND 0 1 0", "OR 3 7 5", "XOR 3 6 5", "DIFF 0 4 5", "DIFF1 3 2 0", "ANDOR 0 1 0", "ONE 3 6 5")) {
            String[] words = row.split(" ", -1);
            assertThat(other.call("EVAL", script, "0", words[0], words[1], words[2], words[3]))
                    .as(row)
                    .isEqualTo(":1");
        }
    }

    @Test
    void aStringKeepsItsDeadlineWhenItBecomesChunked() throws Exception {
        call(other, "SET kept a EXAT 4000000000");
        call(other, "SETRANGE kept 99999 z");
        other.call(
                "EVAL", "redis.call('set', 'brief', 'a', 'px', 20) redis.call('setrange', 'brief', 99999, 'z')", "0");

        assertThat(call(other, "EXPIRETIME kept")).isEqualTo(":4000000000");
        assertThat(call(other, "GETRANGE kept 0 0")).isEqualTo("a");
        until("the other key has expired", () -> call(other, "DBSIZE").equals(":1"));
    }

    @Test
    void aScriptAppendsOneHundredThousandTimes() throws Exception {
        String script = "for i = 1, 100000 do redis.call('append', KEYS[1], '0123456789') end"
                + " return redis.call('getrange', KEYS[1], -3, -1)";
        assertThat(other.call("EVAL", script, "1", "log")).isEqualTo("$3 789");
        assertThat(call(other, "STRLEN log")).isEqualTo(":1000000");
    }

    @Test
    void aDenseHyperLogLogChangesInPlaceAsItDoesAsAWhole() throws Exception {
        String script = """
                local all = {}
                for i = 1, 6000 do all[i] = i end
                redis.call('pfadd', 'whole', unpack(all))
                redis.call('pfadd', 'single', unpack(all, 1, 3000))
                local half = redis.call('get', 'single')
                redis.call('copy', 'single', 'half')
                for i = 3001, 6000, 2 do redis.call('pfadd', 'single', i, i + 1) end
                return {#half, redis.call('get', 'half') == half, redis.call('pfadd', 'single', 6000),
                    redis.call('get', 'single') == redis.call('get', 'whole')}""";
        assertThat(other.call("EVAL", script, "0")).isEqualTo("*4 :12304 :1 :0 :1");
    }
}
