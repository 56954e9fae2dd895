package dev.varve.redisserver.resp;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.redisserver.resp.RedisSocket.Reply;
import dev.varve.server.VarveServer;
import dev.varve.testkit.Seeds;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;

/**
 * {@code DUMP} and {@code RESTORE}, with dumps of real servers. {@link RedisComparisonTest} sends dumps to Redis.
 *
 * <p>{@code -Dvarve.dump.tries} sets the number of damaged dumps; the long form has 1000000.
 */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class DumpTest {

    private record Sample(String origin, String commands, String dump) {}

    private final List<Sample> samples = new ArrayList<>();
    private VarveServer server;
    private RedisSocket redis;

    @BeforeAll
    void start(@TempDir Path data) throws IOException {
        try (InputStream in = Objects.requireNonNull(DumpTest.class.getResourceAsStream("dumps.txt"))) {
            new String(in.readAllBytes(), ISO_8859_1)
                    .lines()
                    .filter(line -> !line.startsWith("#"))
                    .map(line -> line.split(" \\| ", -1))
                    .forEach(cells -> samples.add(new Sample(cells[0], cells[1], bytes(cells[2]))));
        }
        server = VarveServer.start(ServerOptions.builder(data)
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

    @BeforeEach
    void clear() throws IOException {
        redis.call("FLUSHALL");
    }

    private static String bytes(String hex) {
        return new String(HexFormat.of().parseHex(hex), ISO_8859_1);
    }

    /** Adds a version and the checksum, which is computed bit by bit. */
    private static String sealed(String contents, int version) {
        StringBuilder dump = new StringBuilder(contents).append((char) version).append('\0');
        long crc = 0;
        for (int bit = 0; bit < 8 * dump.length(); bit++) {
            crc = (crc >>> 1) ^ (((crc ^ (dump.charAt(bit / 8) >> (bit % 8))) & 1) * 0x95AC9329AC4BC9B5L);
        }
        for (int i = 0; i < Long.BYTES; i++) {
            dump.append((char) ((crc >>> (8 * i)) & 0xff));
        }
        return dump.toString();
    }

    @Test
    void aGroupOfRedis6GetsItsCountOfReadEntries() throws Exception {
        Sample stream = samples.stream()
                .filter(sample -> sample.origin.equals("Redis 6.2") && sample.commands.contains("XGROUP CREATE k h $"))
                .findFirst()
                .orElseThrow();

        redis.call("RESTORE", "k", "0", stream.dump);

        assertThat(redis.call("XINFO", "GROUPS", "k")).endsWith("301-5 $12 entries-read :3 $3 lag :0");
    }

    @Test
    void theDumpsOfRealServersAreRestoredAndSurviveAnotherDump() throws Exception {
        for (Sample sample : samples) {
            redis.callAll(Stream.of(("DEL k;" + sample.commands).split(";", -1))
                    .map(command -> Stream.of(command.split(" ", -1))
                            .map(word -> word.startsWith("x*") ? "x".repeat(Integer.parseInt(word.substring(2))) : word)
                            .toList())
                    .toList());
            String what = sample.origin + ": " + sample.commands;

            assertThat(redis.call("RESTORE", "copy", "0", sample.dump, "REPLACE"))
                    .as(what)
                    .isEqualTo("+OK");
            assertThat(Dumps.contents(redis, "copy")).as(what).isEqualTo(Dumps.contents(redis, "k"));

            assertThat(Dumps.copy(redis, "copy", redis, "again")).isEqualTo("+OK");
            assertThat(Dumps.details(redis, "again")).as(what).isEqualTo(Dumps.details(redis, "copy"));
        }
    }

    @Test
    void theOptionsAreThoseOfRedis() throws IOException {
        String dump = sealed("\0\1a", 6);
        assertThat(redis.call("DUMP", "k")).isEqualTo("$-1");
        assertThat(redis.call("RESTORE", "k", "5000000", dump, "FREQ", "255")).isEqualTo("+OK");
        assertThat(redis.call("DUMP", "k")).isEqualTo("$13 " + dump.stripTrailing());
        assertThat(redis.call("TTL", "k")).matches(":[45]\\d{3}");
        assertThat(redis.call("RESTORE", "k", "0", "x")).startsWith("-BUSYKEY ");
        assertThat(redis.call("RESTORE", "n", "-1", "x")).isEqualTo("-ERR Invalid TTL value, must be >= 0");
        assertThat(redis.call("RESTORE", "n", "0", dump, "FREQ", "256")).startsWith("-ERR Invalid FREQ value");
        assertThat(redis.call("RESTORE", "n", "0", dump, "FREQ", "1", "IDLETIME", "1"))
                .isEqualTo("-ERR syntax error");
        assertThat(redis.call("RESTORE", "k", "0", dump, "REPLACE", "IDLETIME", "9"))
                .isEqualTo("+OK");
        assertThat(redis.call("TTL", "k")).isEqualTo(":-1");
        assertThat(redis.call("RESTORE", "k", "1000", dump, "ABSTTL", "REPLACE"))
                .isEqualTo("+OK");
        assertThat(redis.call("EXISTS", "k")).isEqualTo(":0");
    }

    @Test
    void aNewerDumpWithAKnownEncodingIsRestored() throws IOException {
        assertThat(redis.call("RESTORE", "k", "0", sealed("\0\1a", 15))).isEqualTo("+OK");
        assertThat(redis.call("GET", "k")).isEqualTo("$1 a");
    }

    @Test
    void aRefusedDumpNamesItsFlawAndLeavesTheKey() throws IOException {
        redis.call("SET", "k", "old");

        assertThat(refusal(sealed("\0\1a", 6).replace("\1a", "\1b"))).contains("checksum");
        assertThat(refusal("")).contains("checksum");
        assertThat(refusal(sealed("\35\1a", 15))).contains("no type with the number 29");
        assertThat(refusal(sealed("\34\1a", 14))).contains("Varve has no arrays");
        assertThat(refusal(sealed("\7\1", 9))).contains("module");
        assertThat(refusal(sealed("\26\0", 12))).contains("number 22");
        assertThat(refusal(sealed("\2\0", 9))).contains("empty");
        assertThat(refusal(sealed("\0\1ab", 9))).contains("bytes follow");
        assertThat(refusal(sealed("\3\2\1a\0011\1b\u00fd", 9))).contains("score");
        assertThat(refusal(sealed(bytes("00807fffffff61"), 9))).contains("ends early");
        assertThat(refusal(sealed(bytes("01817fffffffffffffff0161"), 9))).contains("ends early");
        assertThat(refusal(sealed(bytes("00c302801fffffff0061"), 9))).contains("compressed");
        // This is a true string of 26 MB.
        assertThat(refusal(sealed(bytes("00c380000493e2800192d5010061" + "e0ff00".repeat(100_000)), 9)))
                .contains("--max-batch-bytes");
    }

    private String refusal(String dump) throws IOException {
        String reply = redis.call("RESTORE", "k", "0", dump, "REPLACE");
        assertThat(redis.call("GET", "k")).isEqualTo("$3 old");
        assertThat(reply).startsWith("-ERR ");
        return reply;
    }

    @Test
    void aDamagedDumpIsRefusedOrBecomesASoundValue() throws Exception {
        int tries = Integer.getInteger("varve.dump.tries", Math.max(500, Seeds.count(5_000)));
        Random random = new Random(Seeds.first());
        int restored = 0;
        for (int done = 0; done < tries; done += 100) {
            List<List<String>> pipeline = new ArrayList<>(List.of(List.of("FLUSHALL")));
            for (int i = 0; i < 100; i++) {
                pipeline.add(List.of("RESTORE", "k" + i, "0", damaged(random)));
                pipeline.add(List.of("DUMP", "k" + i));
            }
            List<Reply> replies = redis.callAll(pipeline);
            List<List<String>> again = new ArrayList<>();
            for (int i = 1; i < pipeline.size(); i += 2) {
                String dump = replies.get(i + 1).text();
                String what = HexFormat.of().formatHex(pipeline.get(i).getLast().getBytes(ISO_8859_1));
                assertThat(replies.get(i).text() + dump)
                        .as(what)
                        .matches("(?s)\\+OK\\$.*|-ERR Bad data format: .*\\$-1");
                if (!dump.equals("$-1")) {
                    again.add(List.of("RESTORE", "again" + i, "0", dump.split(" ", 2)[1]));
                }
            }
            assertThat(redis.callAll(again)).extracting(Reply::text).allMatch("+OK"::equals);
            restored += again.size();
        }
        assertThat(restored).as("some dumps stay valid").isBetween(tries / 100, tries - tries / 10);
    }

    private String damaged(Random random) {
        String dump = samples.get(random.nextInt(samples.size())).dump;
        StringBuilder contents = new StringBuilder(dump.substring(0, dump.length() - 10));
        for (int changes = 1 + random.nextInt(2); changes > 0 && !contents.isEmpty(); changes--) {
            int at = random.nextInt(contents.length());
            switch (random.nextInt(8)) {
                case 0 -> contents.setLength(at);
                case 1 -> contents.deleteCharAt(at);
                case 2 -> contents.insert(at, bytes(random.nextBoolean() ? "807fffffff" : "81ffffffffffffffff"));
                case 3 -> contents.setCharAt(0, (char) random.nextInt(30));
                case 4, 5 -> contents.setCharAt(at, (char) (contents.charAt(at) ^ (1 << random.nextInt(8))));
                default -> contents.setCharAt(at, (char) random.nextInt(256));
            }
        }
        return sealed(contents.toString(), dump.charAt(dump.length() - 10));
    }
}
