package dev.varve.cli.transfer;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.cli.ExitCode;
import dev.varve.client.CollectionPart;
import dev.varve.client.VarveClient;
import dev.varve.storage.io.Ticker;
import dev.varve.transfer.Outage;
import dev.varve.transfer.compare.Comparison;
import dev.varve.transfer.compare.StoredKeys;
import dev.varve.transfer.importer.Item;
import dev.varve.transfer.redis.RedisAddress;
import dev.varve.transfer.redis.RedisScope;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** {@code import --verify} against a real Redis. */
@Tag("proof")
class VerificationTest extends RedisFixture {

    private void verify(int exitCode, RedisAddress redis, String... options) {
        List<String> line = new ArrayList<>(List.of("import", as("default", redis), "--all-databases", "--verify"));
        line.addAll(List.of("--tolerance", "10m"));
        line.addAll(List.of(options));
        run(exitCode, line.toArray(String[]::new));
    }

    @Test
    void eachKindOfDifferenceIsFoundAndNothingIsWritten() throws Exception {
        RedisAddress redis = startRedis("databases 20");
        eval(redis, """
                for i = 1, 300 do
                    redis.call('HSET', 'hash', 'f' .. i, i)
                    redis.call('SADD', 'set', 'm' .. i)
                    redis.call('RPUSH', 'list', i)
                    redis.call('ZADD', 'zset', i / 10, 'm' .. i)
                    redis.call('XADD', 'stream', i .. '-0', 'n', i)
                end""");
        send(redis, "XGROUP CREATE stream g 0", "XREADGROUP GROUP g ann COUNT 9 STREAMS stream >", "PFADD hll a");
        send(redis, "MSET text a kind a gone a \u001b a", "SET session a EX 50000", "SET late a EX 50000");
        send(redis, "SELECT 3", "SET three 1", "SELECT 17", "SET far 1");
        run(ExitCode.OK, "import", as("default", redis), "--all-databases");
        call(redis, "PFCOUNT hll");
        verify(ExitCode.OK, redis);
        assertThat(shell.out().strip()).isEqualTo("Compared 14 keys: no difference.");

        send(varve(), "HSET hash f7 x", "SREM set m7", "LMOVE list list LEFT RIGHT", "ZINCRBY zset 1 m7");
        send(varve(), "XACK stream g 1-0", "SET text b", "DEL kind gone \u001b", "SADD kind a", "PERSIST session");
        send(varve(), "EXPIRE late 60000", "SELECT 5", "SET new 1");
        verify(ExitCode.FAILED, redis, "-o", "raw");
        assertThat(shell.out().replace('\t', ' ').lines())
                .containsExactly(
                        "missing \\x1b",
                        "surplus @redis-db/5/new",
                        "missing gone",
                        "value hash",
                        "type kind",
                        "deadline late",
                        "value list",
                        "deadline session",
                        "value set",
                        "groups stream",
                        "value text",
                        "value zset");
        verify(ExitCode.FAILED, redis);
        assertThat(shell.out())
                .contains("'kind': a string in Redis, a set in Varve", "300 members in Redis, 299 members in Varve")
                .contains("never in Varve", "Compared 15 keys: 12 differ (missing: 2, surplus: 1, type: 1, value: 5,");
        verify(ExitCode.FAILED, redis, "-o", "json");
        assertThat(shell.out().replace('"', '\''))
                .startsWith("{'equal':false,'compared':15,'counts':{'missing':2,")
                .contains("{'kind':'surplus','key':'@redis-db/5/new','detail':'only Varve has it'}");

        run(ExitCode.OK, "import", as("default", redis), "--all-databases", "--mirror", "--yes");
        verify(ExitCode.OK, redis);
    }

    @Test
    void functionsAndKeysThatCannotBeReadCount() throws Exception {
        RedisAddress redis = startRedis("user app on >s3cret ~app:* +@all");
        loadLibrary(redis, LIBRARY);
        verify(ExitCode.FAILED, redis);
        assertThat(shell.out()).contains("Only Redis has the library shop");
        loadLibrary(varve(), LIBRARY.replace('7', '8'));
        verify(ExitCode.FAILED, redis);
        assertThat(shell.out()).contains("has other code");
        call(redis, "FUNCTION FLUSH");
        verify(ExitCode.FAILED, redis);
        assertThat(shell.out()).contains("Only Varve has the library shop");
        verify(ExitCode.OK, redis, "--prefix", "part/");

        call(redis, "SET other 1");
        run(ExitCode.FAILED, "import", as("app", redis), "--verify");
        assertThat(shell.out()).contains("may not read", "'other'").doesNotContain("no difference");
    }

    @Test
    void allMastersOfAClusterAreComparedAndChecked() throws Exception {
        List<RedisAddress> masters = startCluster();
        call(masters.getFirst(), "SET b 1");
        send(masters.getLast(), "SET a 2", "LOLWUT");
        call(varve(), "SET b 1");

        verify(ExitCode.FAILED, masters.getFirst(), "-o", "raw");
        assertThat(shell.out().strip()).isEqualTo("missing\ta");
        run(ExitCode.OK, "import", as("default", masters.getFirst()), "--check", "-o", "raw");
        assertThat(shell.out()).contains("--resp-cluster", "LOLWUT (1 call)", "would copy 2 keys");
    }

    /** Redis is read at the time 0, and Varve 100 seconds later. */
    @Test
    void keysAndFieldsThatExpireBetweenTheTwoReadsAreNoDifference() throws Exception {
        send(varve(), "HSET partly a 1", "HSET unequal a 1");
        Instant[] now = {Instant.EPOCH};
        InstantSource clock = () -> now[0];
        List<String> found = new ArrayList<>();
        RedisScope scope = new RedisScope(new byte[0], null, false);
        try (VarveClient client = VarveClient.connect(url(server));
                Comparison comparison = Comparison.ofContents(scope, directory, clock, Duration.ofSeconds(1))) {
            comparison.add(Item.of(0, "ended".getBytes(UTF_8), new byte[1], Duration.ofSeconds(50), 1));
            comparison.add(Item.of(0, "lost".getBytes(UTF_8), new byte[1], Duration.ofSeconds(150), 1));
            comparison.add(hash("emptied", "b 2 50000"));
            comparison.add(hash("lostHash", "b 2 50000", "c 3 150000"));
            comparison.add(hash("partly", "a 1", "b 2 50000"));
            comparison.add(hash("unequal", "a 1", "b 2 150000"));
            now[0] = Instant.EPOCH.plusSeconds(100);

            comparison.compare(
                    new StoredKeys(client, new Outage(TIMEOUT, Ticker.system(), _ -> {}), clock),
                    SILENT,
                    difference -> found.add(new String(difference.key(), UTF_8)));

            assertThat(comparison.expired()).isEqualTo(3);
        }
        assertThat(found).containsExactly("lost", "lostHash", "unequal");
    }

    private static Item hash(String key, String... fields) {
        List<List<byte[]>> items = Stream.of(fields)
                .map(field -> Stream.of(field.split(" ", -1))
                        .map(word -> word.getBytes(UTF_8))
                        .toList())
                .toList();
        return Item.of(0, new CollectionPart(key.getBytes(UTF_8), "hash", 0, items, null), 1);
    }
}
