package dev.varve.redisserver.resp;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.redisserver.resp.RedisSocket.Reply;
import dev.varve.server.VarveServer;
import dev.varve.storage.StoreOptions;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** What {@link RedisComparisonTest} cannot compare, such as limits and times, and a few replies without Redis. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(120)
class StreamsAndBitsTest {

    private static final int LIMIT_BYTES = 256 << 10;

    private VarveServer server;
    private RedisSocket client;

    @BeforeAll
    void start(@TempDir Path directory) throws IOException {
        server = VarveServer.start(ServerOptions.builder(directory)
                .http("127.0.0.1", 0)
                .resp(new ClusterSettings.Address("127.0.0.1", 0))
                .store(StoreOptions.defaults().withMaxValueBytes(LIMIT_BYTES).withMaxBatchBytes(LIMIT_BYTES))
                .maxStringBytes(LIMIT_BYTES)
                .build());
        client = new RedisSocket(Objects.requireNonNull(server.respAddress()).getPort());
    }

    @AfterAll
    void stop() throws IOException {
        client.close();
        server.close();
    }

    private String call(String line) throws IOException {
        return client.call(line.split(" ", -1));
    }

    private Reply reply(String line) throws IOException {
        client.send(List.of(line.split(" ", -1)));
        return client.read();
    }

    /** Each line has a command and its reply, without the lengths of strings. */
    private void expect(String lines) throws IOException {
        for (String line : lines.lines().toList()) {
            String[] parts = line.split(" => ", 2);
            assertThat(call(parts[0]).replaceAll("\\$\\d+ ", "")).as(parts[0]).isEqualTo(parts[1]);
        }
    }

    @Test
    void aGroupDeliversClaimsAndAcknowledges() throws IOException {
        expect("""
                XGROUP CREATE s g $ MKSTREAM => +OK
                TYPE s => +stream
                XADD s 1-* a 1 => 1-0
                XADD s 1-* b 2 => 1-1
                XADD s 2 c 3 => 2-0
                XREADGROUP GROUP g ann COUNT 2 STREAMS s > => *1 *2 s *2 *2 1-0 *2 a 1 *2 1-1 *2 b 2
                XDEL s 1-0 => :1
                XREADGROUP GROUP g ann STREAMS s 0 => *1 *2 s *2 *2 1-0 *-1 *2 1-1 *2 b 2
                XAUTOCLAIM s g bob 1000000000 0 => *3 0-0 *0 *1 1-0
                XAUTOCLAIM s g bob 0 0 JUSTID => *3 0-0 *1 1-1 *0
                XPENDING s g => *4 :1 1-1 1-1 *1 *2 bob 1
                XINFO GROUPS s => *1 *12 name g consumers :2 pending :1 last-delivered-id 1-1 entries-read :2 lag :1
                XACK s g 1-1 1-1 => :1
                XTRIM s MAXLEN 0 => :2
                XGROUP DESTROY s g => :1
                EXISTS s => :1
                MULTI => +OK
                XGROUP DESTROY s => -ERR wrong number of arguments for 'xgroup|destroy' command
                DISCARD => +OK
                XADD s 2 d 4 => -ERR The ID specified in XADD is equal or smaller than the target stream top item
                """);
    }

    @Test
    void aPlusReadsTheNewestEntryThatIsLeft() throws IOException {
        expect("""
                XADD newest 1-0 a 1 => 1-0
                XADD newest 2-0 b 2 => 2-0
                XADD newest 3-0 c 3 => 3-0
                XREAD COUNT 5 STREAMS none newest + + => *1 *2 newest *1 *2 3-0 *2 c 3
                XDEL newest 3-0 => :1
                XREAD BLOCK 0 STREAMS newest + => *1 *2 newest *1 *2 2-0 *2 b 2
                XTRIM newest MAXLEN 0 => :2
                XREAD BLOCK 1 STREAMS newest + => *-1
                XGROUP CREATE newest g 0 => +OK
                """);
        assertThat(call("XREADGROUP GROUP g c STREAMS newest +")).startsWith("-ERR The + ID is meaningless");
    }

    @Test
    void wrongRangesOfBitsAreRefusedWithoutAKeyToo() throws IOException {
        expect("""
                BITCOUNT none 0 -1 BIT => :0
                BITCOUNT none 0 => -ERR syntax error
                BITCOUNT none -1 -2 WORD => -ERR syntax error
                BITPOS none 0 5 9 => :0
                BITPOS none 0 5 x => -ERR value is not an integer or out of range
                """);
    }

    @Test
    void automaticIdsComeFromTheClockAndAlwaysRise() throws IOException {
        String id = call("XADD clock * f v");

        assertThat(id).matches("\\$\\d+ \\d{13}-0");
        expect("""
                XSETID clock 9000000000000-18446744073709551615 => +OK
                XADD clock * f v => 9000000000001-0
                """);
    }

    @Test
    void aConsumerWithoutCountWorksThroughABacklogThatIsLargerThanAWrite() throws Exception {
        String key = "backlog" + "k".repeat(150); // Each row repeats the key.
        int entries = 2_000;
        List<List<String>> adds = Collections.nCopies(entries, List.of("XADD", key, "0-*", "f", "v"));
        assertThat(client.callAll(adds).getLast().text()).endsWith(" 0-" + entries);
        call("XGROUP CREATE " + key + " g 0");

        int delivered = 0;
        for (int calls = 0; delivered < entries && calls < 20; calls++) {
            Reply reply = reply("XREADGROUP GROUP g c STREAMS " + key + " >");
            assertThat(reply.text()).isEqualTo("*1");
            delivered +=
                    reply.elements().getFirst().elements().getLast().elements().size();
        }

        assertThat(delivered).isEqualTo(entries);
        Reply again = reply("XREADGROUP GROUP g c STREAMS " + key + " 0");
        assertThat(again.elements().getFirst().elements().getLast().elements()).hasSize(entries);
        assertThat(call("XTRIM " + key + " MAXLEN 1")).isEqualTo(":" + (entries - 1));
        assertThat(call("XGROUP DELCONSUMER " + key + " g c")).isEqualTo(":" + entries);
        assertThat(call("XPENDING " + key + " g")).startsWith("*4 :0 ");
    }

    @Test
    void bitsKeepTheDeadlineAndEndAtTheLargestValue() throws IOException {
        expect("""
                SET bits a EXAT 4000000000 => +OK
                SETBIT bits 6 1 => :0
                BITFIELD bits OVERFLOW SAT INCRBY u8 #1 300 SET i8 16 -9223372036854775808 GET i8 16 => *3 :255 :0 :-128
                BITCOUNT bits => :13
                BITPOS bits 0 1 => :17
                EXPIRETIME bits => :4000000000
                SETBIT bits 2097152 1 => -ERR string exceeds maximum allowed size (--max-string-bytes)
                BITFIELD bits SET u8 2097148 1 => -ERR string exceeds maximum allowed size (--max-string-bytes)
                GETBIT bits 4294967295 => :0
                BITOP NOT bits bits => :3
                TTL bits => :-1
                """);
    }

    @Test
    void bitcountIsRightForEachRangeAcrossThreeWords() throws IOException {
        String value = "abcdefghijklmnopqrstuvwxyz";
        call("SET letters " + value);
        for (int first = 0; first < 16; first++) {
            int ones = 0;
            for (int last = first; last < 8 * value.length(); last++) {
                ones += (value.charAt(last / 8) >> (7 - last % 8)) & 1;
                assertThat(call("BITCOUNT letters " + first + " " + last + " BIT"))
                        .as("bits %d to %d", first, last)
                        .isEqualTo(":" + ones);
            }
        }
    }

    @Test
    void aSourceOfBitopCountsEachTimeThatItIsNamed() throws IOException {
        call("SET wide " + "x".repeat(100_000));
        call("SETRANGE chunked " + (LIMIT_BYTES - 1) + " x");

        assertThat(call("BITOP OR union wide wide" + " missing".repeat(1_000))).isEqualTo(":100000");
        assertThat(call("BITOP OR union wide wide wide")).contains("--max-batch-bytes");
        assertThat(call("BITOP OR union" + " chunked".repeat(16))).isEqualTo(":" + LIMIT_BYTES);
        assertThat(call("BITOP OR union" + " chunked".repeat(17))).contains("--max-string-bytes");
    }

    @Test
    void aCommonSubsequenceHasTheLimitOfRedis() throws IOException {
        expect("""
                MSET one ohmytext two mynewtext => +OK
                LCS one two => mytext
                LCS one two IDX MINMATCHLEN 4 => *4 matches *1 *2 *2 :4 :7 *2 :5 :8 len :6
                SETRANGE one 11585 x => :11586
                LCS one one => -ERR Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len
                """);
    }

    /** The counts are those of Redis 7.2. */
    @Test
    void aHyperLogLogCountsAsRedisDoesWhenSparseAndWhenDense() throws IOException {
        addNumbers("few", 0, 1_000);
        addNumbers("many", 500, 20_000);

        expect("""
                PFCOUNT few => :1001
                STRLEN few => :1923
                PFCOUNT many => :19371
                STRLEN many => :12304
                PFMERGE few many => +OK
                PFCOUNT few => :19891
                PFADD damaged a => :1
                APPEND damaged x => :22
                PFCOUNT damaged => -INVALIDOBJ Corrupted HLL object detected
                PFADD damaged a => :0
                PFADD damaged b => :1
                PFADD damaged a b => :0
                PFCOUNT damaged => -INVALIDOBJ Corrupted HLL object detected
                SETRANGE short 15 x => :16
                BITFIELD short SET u40 0 310735817729 => *1 :0
                PFADD short => :0
                PFADD short b => -INVALIDOBJ Corrupted HLL object detected
                """);
    }

    private void addNumbers(String key, int from, int to) throws IOException {
        List<String> command = new ArrayList<>(List.of("PFADD", key));
        IntStream.range(from, to).mapToObj(Integer::toString).forEach(command::add);
        assertThat(client.call(command.toArray(String[]::new))).isEqualTo(":1");
    }
}
