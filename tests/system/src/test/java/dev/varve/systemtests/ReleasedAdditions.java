package dev.varve.systemtests;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import dev.varve.client.ToolClient;
import dev.varve.client.VarveClient;
import dev.varve.protocol.QuotaList;
import dev.varve.protocol.ShownKey;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Pattern;
import org.assertj.core.groups.Tuple;

/**
 * Checks what {@code WriteStores040} has stored besides keys: the deadlines of fields, functions, quotas and the
 * setting of keyspace events. {@code WriteStores050} adds a quota, released entries of streams, and the revisions of
 * chunked strings. The checks leave no change behind.
 */
final class ReleasedAdditions {

    private static final Pattern LIBRARY = Pattern.compile("\"library_name\", \"(\\w+)\"");
    private static final Duration PAUSE = Duration.ofMillis(50);

    private ReleasedAdditions() {}

    /** The client and the connection are those of an administrator. */
    static void check(ServerProcess server, VarveClient client, RedisConnection redis, ReleasedArchive archive)
            throws IOException {
        for (String[] fields : archive.list("fields", " ")) { // Unlike a key, a field stores its wall-clock deadline.
            String key = new String(HexFormat.of().parseHex(fields[0]), ISO_8859_1);
            assertThat(deadline(redis, key, fields[1]))
                    .as("deadline of %s in %s", fields[1], key)
                    .isEqualTo(Long.parseLong(fields[2]));
        }
        checkFunctions(redis);
        List<Tuple> quotas = new ArrayList<>(List.of(
                tuple(ShownKey.of("quota/cache/"), 2_000_000_000L, QuotaList.EVICT),
                tuple(ShownKey.of("quota/full/"), 1L << 20, QuotaList.REFUSE)));
        if (!archive.chunked().isEmpty()) {
            quotas.add(tuple(ShownKey.of("quota/expiring/"), 3_000_000_000L, QuotaList.EVICT_EXPIRING));
            checkLevel9(client, redis, archive.chunked());
        }
        checkQuotas(server, client, redis, quotas);
        assertThat(redis.call("CONFIG", "GET", "notify-keyspace-events"))
                .isEqualTo("[\"notify-keyspace-events\", \"hE\"]");
        await(server, redis, "[\"stays\", \"value\"]", "HGETALL", "fields/some");
        await(server, redis, ":0", "EXISTS", "fields/all");
        assertThat(redis.call("LRANGE", "moved/list", "0", "-1")).isEqualTo("[\"a\", \"b\"]");
        assertThat(redis.call("HGETALL", "moved/hash")).isEqualTo("[\"dated\", \"1\", \"plain\", \"2\"]");
    }

    /** A merge must keep the revisions of the keys that it copies. */
    private static void checkLevel9(VarveClient client, RedisConnection redis, Map<String, String> revisions)
            throws IOException {
        revisions.forEach(
                (key, revision) -> assertThat(Objects.requireNonNull(client.getEntry(key.getBytes(ISO_8859_1)))
                                .revision())
                        .as("revision of %s", key)
                        .endsWith("-" + revision));
        assertThat(redis.call("XPENDING", "types/first/0/released-stream", "billing", "-", "+", "9"))
                .startsWith("[[\"1-1\", \"\", :-1, :1], [\"2-1\", \"\", :-1, :0], [\"4-1\", \"ann\", ");
    }

    private static void checkFunctions(RedisConnection redis) throws IOException {
        String list = redis.call("FUNCTION", "LIST");
        assertThat(LIBRARY.matcher(list).results().map(library -> library.group(1)))
                .containsExactlyInAnyOrder("shop", "replaced");
        assertThat(list).contains("\"Reads a key\"", "no-writes");
        assertThat(redis.call("FCALL", "replaced", "0")).isEqualTo("\"second\"");
        assertThat(redis.call("FCALL", "visit", "1", "types/first/0/visits", "0"))
                .isEqualTo(":5");
        assertThat(redis.call("FCALL_RO", "peek", "1", "types/second/0/visits")).isEqualTo("\"5\"");
    }

    private static void checkQuotas(
            ServerProcess server, VarveClient client, RedisConnection redis, List<Tuple> expected) throws IOException {
        server.await(
                "the quotas are counted",
                PAUSE,
                () -> quotas(client).quotas().stream().allMatch(quota -> quota.counted() && quota.keys() > 0));
        assertThat(quotas(client).quotas())
                .extracting(QuotaList.Item::prefix, QuotaList.Item::maxBytes, QuotaList.Item::whenFull)
                .containsExactlyInAnyOrderElementsOf(expected);
        assertThat(redis.call("SET", "quota/full/more", "value")).startsWith("-OOM");
    }

    private static QuotaList quotas(VarveClient client) {
        return QuotaList.parse(
                ToolClient.of(client).document("GET", "/v1/quotas", null, null).text());
    }

    /** Returns the deadline of a field in milliseconds since 1970, or -1 if it has none, or -2 if it is missing. */
    static long deadline(RedisConnection redis, String key, String field) throws IOException {
        String reply = RedisContents.call(redis, "HPEXPIRETIME", key, "FIELDS", "1", field);
        return Long.parseLong(reply.substring("[:".length(), reply.length() - 1));
    }

    /** Repeats a command until it has this reply. */
    static void await(ServerProcess server, RedisConnection redis, String reply, String... command) {
        server.await(String.join(" ", command) + " => " + reply, PAUSE, () -> {
            try {
                return redis.call(command).equals(reply);
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        });
    }
}
