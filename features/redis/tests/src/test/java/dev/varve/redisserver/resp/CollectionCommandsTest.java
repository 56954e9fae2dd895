package dev.varve.redisserver.resp;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.redisserver.resp.RedisSocket.Reply;
import dev.varve.server.VarveServer;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import java.util.zip.CRC32C;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;

/** What a comparison with Redis cannot show: random members, pages of scans, and limits. Each test has its own keys. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class CollectionCommandsTest {

    private VarveServer server;
    private RedisSocket redis;

    @BeforeAll
    void start(@TempDir Path directory) throws IOException {
        server = VarveServer.start(ServerOptions.builder(directory)
                .http("127.0.0.1", 0)
                .resp(new ClusterSettings.Address("127.0.0.1", 0))
                .build());
        redis = new RedisSocket(Objects.requireNonNull(server.respAddress()).getPort());
    }

    @AfterAll
    void stop() throws IOException {
        redis.close();
        server.close();
    }

    @Test
    void randomPopsReturnEachMemberOnce() throws IOException {
        List<String> members = fill("SADD pops", 300, i -> "m" + i);
        List<String> popped = new ArrayList<>();
        for (int count : new int[] {1, 5, 10, 100, 170, 5, 1000}) {
            popped.addAll(strings(call("SPOP pops " + count)));
        }
        assertThat(popped).containsExactlyInAnyOrderElementsOf(members);
        assertThat(redis.call("EXISTS", "pops")).isEqualTo(":0");
    }

    @Test
    void membersThatDifferOnlyAfter256BytesComeInTheOrderOfTheirBytes() throws IOException {
        String stem = "u".repeat(260);
        for (int i = 0; i < 10; i++) {
            call("ZADD ties 0 " + stem + i);
        }
        for (String line : List.of(
                "ZRANGE ties 0 -1 => 0123456789",
                "ZREVRANGE ties 2 4 => 765",
                "ZRANGEBYLEX ties (~3 + LIMIT 1 2 => 56",
                "ZREVRANGEBYSCORE ties 0 0 LIMIT 3 2 => 65",
                "SORT ties BY nosort LIMIT 1 3 => 123",
                "ZRANGESTORE part ties 4 5 => :2",
                "ZRANGE part 0 -1 => 45",
                "ZRANK ties ~2 => :2",
                "ZREVRANK ties ~2 => :7",
                "ZLEXCOUNT ties [~2 (~7 => :5",
                "ZREMRANGEBYRANK ties 3 5 => :3",
                "ZPOPMIN ties 2 => 0010",
                "ZPOPMAX ties => 90",
                "ZRANGE ties 0 -1 => 2678")) {
            String[] parts = line.split(" => ", -1);
            var reply = call(parts[0].replace("~", stem));
            String found = reply.elements().isEmpty() ? reply.text() : String.join("", strings(reply));
            assertThat(found.replace(stem, "")).as(parts[0]).isEqualTo(parts[1]);
        }
    }

    @Test
    void drawsAreDistinctEvenIfAllNamesHaveOneChecksum() throws IOException {
        List<String> members = fill("SADD alike", 400, i -> withOwnChecksum("m" + i));
        assertThat(strings(call("SRANDMEMBER alike 20")))
                .hasSize(20)
                .doesNotHaveDuplicates()
                .isSubsetOf(members);
        assertThat(strings(call("SRANDMEMBER alike -20"))).hasSize(20).isSubsetOf(members);
    }

    @Test
    void repeatedDrawsReachEveryMemberWithItsValue() throws IOException {
        call("ZADD draws 1 a 2 b 3 " + "c".repeat(300));
        List<String> reply = strings(call("ZRANDMEMBER draws -200 WITHSCORES"));
        Set<String> pairs = new HashSet<>();
        for (int i = 0; i < reply.size(); i += 2) {
            pairs.add(reply.get(i) + reply.get(i + 1));
        }
        assertThat(pairs).containsExactlyInAnyOrder("a1", "b2", "c".repeat(300) + "3");
    }

    @Test
    void aScanReturnsALargeSetInPagesAndIntegersComeInOrder() throws IOException {
        List<String> members = fill("SADD pages", 200, i -> Integer.toString(100 - i));
        List<String> seen = new ArrayList<>();
        String cursor = "0";
        for (int page = 1; page <= 8; page++) {
            Reply reply = call("SSCAN pages " + cursor + " COUNT 25");
            cursor = strings(reply).getFirst();
            seen.addAll(strings(reply.elements().getLast()));
            assertThat(cursor.equals("0")).isEqualTo(page == 8);
        }
        assertThat(seen).containsExactlyInAnyOrderElementsOf(members);
        assertThat(strings(call("SMEMBERS pages"))).isEqualTo(members.reversed());
    }

    @Test
    void onlyTheScanOfAHashCanLeaveOutValues() throws IOException {
        call("HSET valued a 1 b 2 ab 3");
        call("ZADD scored 1 a");
        Reply page = call("HSCAN valued 0 NOVALUES MATCH a* COUNT 9");
        assertThat(strings(page.elements().getLast())).containsExactly("a", "ab");
        for (String scan : List.of("ZSCAN scored 0 NOVALUES", "SCAN 0 NOVALUES")) {
            assertThat(call(scan).text()).isEqualTo("-ERR NOVALUES option can only be used in HSCAN");
        }
    }

    @Test
    void rotatingAListOfOneElementKeepsItsDeadline() throws IOException {
        call("RPUSH rotated a");
        call("EXPIRE rotated 100000");
        call("LMOVE rotated rotated LEFT RIGHT");
        assertThat(redis.call("PERSIST", "rotated")).isEqualTo(":1");
    }

    @Test
    void aCommandThatWouldTakeTooMuchIsRefusedAndChangesNothing() throws IOException {
        String large = "v".repeat(1 << 20);
        call("SADD huge " + large);
        call("RPUSH elements" + " 1".repeat(40));
        call("SET value:1 " + large);
        call("SET kept old");
        assertThat(call("SRANDMEMBER huge -1099511627776").text()).startsWith("-ERR the reply would have more than");
        assertThat(call("SRANDMEMBER huge -1000000000").text())
                .startsWith("-ERR")
                .contains("--memory");
        assertThat(call("SSCAN huge 0 MATCH *" + "v".repeat(4000) + "x").text())
                .contains("Use a pattern of at most 1024");
        assertThat(call("SORT elements GET value:* STORE kept").text())
                .startsWith("-ERR")
                .contains("--max-batch-bytes");
        assertThat(call("GET kept").text()).isEqualTo("$3 old");
    }

    /** Each command keeps 1 MB or more, and a write may keep 16 MiB. */
    @Test
    void theCommandsOfATransactionFreeTheirMemoryOneAfterTheOther() throws IOException {
        fill("SADD summed", 10, i -> i + "v".repeat(100_000));
        call("MULTI");
        call("INCR summing");
        for (int i = 0; i < 20; i++) {
            call("SUNIONSTORE sum summed");
            call("DEL sum");
        }
        assertThat(call("EXEC").elements()).hasSize(41).extracting(Reply::text).containsOnly(":1", ":10");
    }

    @Test
    void lsetCutsAnIndexTo32BitsAsRedisDoes() throws IOException {
        call("RPUSH cut a b c");
        assertThat(redis.call("LSET", "cut", "9223372036854775807", "z")).isEqualTo("+OK");
        assertThat(redis.call("LSET", "cut", "4294967297", "y")).isEqualTo("+OK");
        assertThat(redis.call("LSET", "cut", "4294967299", "x")).isEqualTo("-ERR index out of range");
        assertThat(redis.call("LINDEX", "cut", "4294967297")).isEqualTo("$-1");
        assertThat(strings(call("LRANGE cut 0 -1"))).containsExactly("a", "y", "z");
    }

    @Test
    void sortFindsNothingUnderAKeyThatCannotExist() throws IOException {
        redis.call("RPUSH", "odd", "", "k".repeat(100_000));
        assertThat(call("SORT odd BY * GET *->field").elements())
                .extracting(Reply::text)
                .containsExactly("$-1", "$-1");
    }

    private List<String> fill(String command, int count, IntFunction<String> member) throws IOException {
        List<String> members = IntStream.range(0, count).mapToObj(member).toList();
        List<String> words = new ArrayList<>(List.of(command.split(" ", -1)));
        words.addAll(members);
        redis.send(words);
        assertThat(redis.read().text()).isEqualTo(":" + count);
        return members;
    }

    private Reply call(String line) throws IOException {
        redis.send(List.of(line.split(" ", -1)));
        return redis.read();
    }

    private static List<String> strings(Reply array) {
        return array.elements().stream()
                .map(element -> element.text().substring(element.text().indexOf(' ') + 1))
                .toList();
    }

    /** A text that is followed by its own CRC32C always has the same CRC32C. */
    private static String withOwnChecksum(String text) {
        CRC32C crc = new CRC32C();
        crc.update(text.getBytes(StandardCharsets.ISO_8859_1));
        ByteBuffer checksum = ByteBuffer.allocate(Integer.BYTES).order(ByteOrder.LITTLE_ENDIAN);
        return text + new String(checksum.putInt((int) crc.getValue()).array(), StandardCharsets.ISO_8859_1);
    }
}
