package dev.varve.cli.transfer;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.cli.ExitCode;
import dev.varve.client.Entry;
import dev.varve.client.Listed;
import dev.varve.client.RangeQuery;
import dev.varve.client.RangeReader;
import dev.varve.client.VarveClient;
import dev.varve.server.VarveServer;
import dev.varve.transfer.redis.RedisAddress;
import dev.varve.transfer.redis.RedisConnection;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Stream;
import org.assertj.core.api.SoftAssertions;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Each kind of stored thing comes back equal from each format, or its export exits with 1. */
@Tag("proof")
@Timeout(600)
class RoundTripTest extends AdviceFixture {

    private static final String REDIS = "redis";
    private static final Set<String> ALL = Set.of("ndjson", "csv", "dir", "zip", REDIS);
    private static final Set<String> ANY_KEY = Set.of("ndjson", "csv", REDIS);
    private static final Set<String> ANY_TYPE = Set.of("ndjson", REDIS);

    /** The first moment of the year 2100. */
    private static final String DEADLINE = "4102444800000";

    /**
     * @param keptBy the formats whose export must succeed
     * @param writes Redis commands. Each character is a byte
     * @param reads Redis commands that show what a listing of keys and strings does not
     */
    private record Thing(String name, Set<String> keptBy, List<List<String>> writes, List<String> reads) {}

    private static Thing thing(String name, Set<String> keptBy, String writes, String... reads) {
        List<List<String>> commands = Stream.of(writes.split(";"))
                .map(line -> List.of(line.strip().split(" ")))
                .toList();
        return new Thing(name, keptBy, commands, List.of(reads));
    }

    private static Thing key(Set<String> keptBy, String key) {
        String name = "the key " + key.substring(0, Math.min(key.length(), 20));
        return new Thing(name, keptBy, List.of(List.of("SET", key, "value")), List.of());
    }

    private static Thing values(String... values) {
        List<List<String>> writes = new ArrayList<>();
        for (String value : values) {
            writes.add(List.of("SET", "k" + writes.size(), value));
        }
        return new Thing("values such as " + values[0], ALL, writes, List.of());
    }

    private static List<Thing> things() {
        return List.of(
                new Thing("nothing", ALL, List.of(), List.of()),
                values(""),
                values(" leading", " blanks"),
                values("a,b", "a;b", "\"", "\"\"a", "two\nlines", "\r", "end\r\n", "\t", "trailing ", "'+x", "'", "#"),
                values("=1+1", "+1", "-1", "@x", "007", "null", "{\"key\":\"a\"}", "\u00fb\u00ef"),
                values(
                        "\0",
                        "\u00ff\u00fe",
                        "\u00ef\u00bb\u00bfmark",
                        "\u00ed\u00a0\u0080",
                        "\u00e2\u0080\u00a8",
                        "\u001a"),
                key(ALL, "key"),
                key(ALL, " a, \"b\"\n;%2F+ "),
                key(ALL, "=cmd"),
                key(ALL, "#comment"),
                key(ALL, "sep=;"),
                key(ALL, "back\\slash"),
                key(ALL, "\u00ef\u00bb\u00bf\u00c3\u00a9"),
                key(ALL, "a.part"),
                key(ALL, "@redis-db/3/k"),
                key(Set.of("ndjson", "csv", "dir", REDIS), "\u00ff"),
                key(ANY_KEY, "\0"),
                key(ANY_KEY, "../up"),
                key(ANY_KEY, "folder/"),
                key(ANY_KEY, "photos/.DS_Store"),
                key(ANY_KEY, "__MACOSX/a"),
                key(ANY_KEY, "\u00ff".repeat(4 << 10)),
                thing("a key and its folder", ANY_KEY, "MSET a 1 a/b 2"),
                thing("a counter", ALL, "INCRBY n 7"),
                thing(
                        "a bitmap in chunks",
                        ALL,
                        "SETBIT b 9000000 1; SETBIT b 3 1",
                        "STRLEN b",
                        "BITCOUNT b",
                        "BITPOS b 1 1"),
                thing("a HyperLogLog", ALL, "PFADD h a b c", "PFCOUNT h"),
                thing(
                        "a long string",
                        Set.of("ndjson", "dir", "zip", REDIS),
                        "SETRANGE s 67200000 end; SETRANGE s 0 begin",
                        "STRLEN s",
                        "BITCOUNT s",
                        "GETRANGE s -3 -1"),
                thing("a deadline", ANY_KEY, "SET a 1 PXAT " + DEADLINE),
                thing("a hash", ANY_TYPE, "HSET h f 1 \u00ff \0", "HMGET h f", "HLEN h"),
                thing("a hash with a deadline", ANY_TYPE, "HSET h f 1; PEXPIREAT h " + DEADLINE, "HGETALL h"),
                thing("a set", ANY_TYPE, "SADD s 1 b \u00ff", "SMEMBERS s"),
                thing("a list", ANY_TYPE, "RPUSH l b a b; LPUSH l \0", "LRANGE l 0 -1"),
                thing("a sorted set", ANY_TYPE, "ZADD z -inf a 0.1 b 1e300 c inf d", "ZRANGE z 0 -1 WITHSCORES"),
                thing("places", ANY_TYPE, "GEOADD g 17.64 59.86 Uppsala", "GEOPOS g Uppsala"),
                thing("an empty stream", ANY_TYPE, "XADD s 5-1 f v; XDEL s 5-1", "XINFO STREAM s"),
                thing(
                        "a stream with a group",
                        ANY_TYPE,
                        "XADD s 1-1 f v; XADD s 2-1 f w f x; XGROUP CREATE s g 0; XREADGROUP GROUP g ann COUNT 1 STREAMS s >",
                        "XRANGE s - +",
                        "XINFO GROUPS s",
                        "XPENDING s g"),
                thing("a hash in another database", ANY_TYPE, "SELECT 3; HSET h f 1", "SELECT 3", "HGETALL h"),
                new Thing(
                        "a library",
                        Set.of(REDIS),
                        List.of(List.of("FUNCTION", "LOAD", LIBRARY)),
                        List.of("FUNCTION LIST WITHCODE")));
    }

    static Stream<String> formats() {
        return Stream.concat(
                Stream.of(TransferFormat.values()).map(format -> format.name().toLowerCase(Locale.ROOT)),
                Stream.of(REDIS));
    }

    @ParameterizedTest
    @MethodSource("formats")
    void eachThingComesBackOrFailsItsExport(String format) throws Exception {
        RedisAddress redis = format.equals(REDIS) ? startRedis() : null;
        List<Thing> things = new ArrayList<>(things());
        things.add(thing(
                "a field with a deadline",
                redis == null || has(redis, "hpexpireat") ? ANY_TYPE : Set.of(),
                "HSET h f 1 g 2; HPEXPIREAT h " + DEADLINE + " FIELDS 1 f",
                "HPEXPIRETIME h FIELDS 2 f g"));
        SoftAssertions softly = new SoftAssertions();
        try (VarveServer copy = serve("copy")) {
            for (int i = 0; i < things.size(); i++) {
                Thing thing = things.get(i);
                for (RedisAddress each : Stream.of(varve(), resp(copy), redis)
                        .filter(Objects::nonNull)
                        .toList()) {
                    send(each, "FLUSHALL", "FUNCTION FLUSH");
                }
                store(thing);
                String place = redis != null ? as("", redis) : "./" + i + (format.equals("dir") ? "/" : "." + format);
                boolean isKept = thing.keptBy().contains(format);
                softly.assertThat(shell.run(words("export " + place)))
                        .as(thing.name() + ": " + said())
                        .isEqualTo(isKept ? ExitCode.OK : ExitCode.FAILED);
                if (isKept) {
                    String options = (redis != null ? " --all-databases" : "") + " --url " + url(copy);
                    // An empty directory is also what a failed export leaves.
                    boolean isRefused = format.equals("dir") && thing.name().equals("nothing");
                    softly.assertThat(shell.run(words("import " + place + options)))
                            .as(thing.name() + ": " + said())
                            .isEqualTo(isRefused ? ExitCode.FAILED : ExitCode.OK);
                    softly.assertThat(content(copy, thing)).as(thing.name()).isEqualTo(content(server, thing));
                }
            }
        }
        softly.assertAll();
    }

    private static RedisAddress resp(VarveServer server) {
        return RedisAddress.parse(
                "redis://127.0.0.1:"
                        + Objects.requireNonNull(server.respAddress()).getPort(),
                null);
    }

    private void store(Thing thing) throws Exception {
        try (RedisConnection redis = connect(varve())) {
            for (List<String> command : thing.writes()) {
                redis.send(
                        command.stream().map(word -> word.getBytes(ISO_8859_1)).toArray(byte[][]::new));
                redis.flush();
                assertThat(redis.receive() instanceof RedisConnection.Refusal refusal ? refusal.message() : "")
                        .as(thing.name())
                        .isEmpty();
            }
        }
    }

    /** Returns each key with the hash of its string and whether it expires, and the replies to the reads. */
    private static List<String> content(VarveServer server, Thing thing) throws Exception {
        List<String> content = new ArrayList<>();
        try (VarveClient client = VarveClient.connect(url(server));
                RangeReader reader = client.entriesWithTypes(RangeQuery.prefix(new byte[0]));
                RedisConnection redis = connect(resp(server))) {
            for (Listed listed = reader.nextListed(); listed != null; listed = reader.nextListed()) {
                content.add(new String(listed.key(), ISO_8859_1) + " has "
                        + (listed instanceof Entry entry ? Arrays.hashCode(entry.value()) : "items")
                        + (listed.ttl() == null ? "" : ", and expires"));
            }
            for (String read : thing.reads()) {
                content.addAll(reply(redis, read));
            }
        }
        return content;
    }
}
