package dev.varve.cli.transfer;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.cli.ExitCode;
import dev.varve.client.CollectionPart;
import dev.varve.client.VarveClient;
import dev.varve.storage.io.Ticker;
import dev.varve.testkit.network.FreePort;
import dev.varve.transfer.Outage;
import dev.varve.transfer.redis.OwnStore;
import dev.varve.transfer.redis.RedisAddress;
import dev.varve.transfer.redis.RedisConnection;
import dev.varve.transfer.redis.RedisSink;
import dev.varve.transfer.redis.RedisTarget;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Exports to a real Redis, and compares the replies of both servers. */
@Tag("proof")
class RedisExportTest extends RedisFixture {

    private void assertSameReplies(RedisAddress redis, String... commands) throws Exception {
        try (RedisConnection source = connect(varve());
                RedisConnection target = connect(redis)) {
            for (String command : commands) {
                assertThat(reply(target, command)).as(command).isEqualTo(reply(source, command));
            }
        }
    }

    @Test
    void everyTypeOfEveryDatabaseArrivesWithItsDeadline() throws Exception {
        RedisAddress redis = startRedis();
        eval(varve(), """
                for i = 1, 700 do
                    local long = string.rep(string.char(i % 256), 1000) .. i
                    redis.call('HSET', 'hash', 'f' .. i, long)
                    redis.call('SADD', 'set', long)
                    redis.call('RPUSH', 'list', long)
                    redis.call('ZADD', 'zset', i / 4, long)
                    redis.call('SET', 'k' .. i, i)
                end""");
        send(varve(), "ZADD zset -inf low", "EXPIRE list 5000", "SET session ann EX 5000", "SET @redis-db/move/at 1");
        send(varve(), "SELECT 3", "SADD tags a", "SELECT 12", "SET far 1");

        run(ExitCode.OK, "export", as("default", redis));

        assertThat(shell.err()).contains("Exported 70").doesNotContain("s3cret", "unctions");
        assertSameReplies(redis, "HGETALL hash", "SMEMBERS set", "LRANGE list 0 -1", "ZRANGE zset 0 -1 WITHSCORES");
        assertSameReplies(redis, "DBSIZE", "MGET k1 k700 session", "TTL hash", "TTL k1");
        assertSameReplies(redis, "SELECT 3", "KEYS *", "SMEMBERS tags", "SELECT 12", "GET far");
        assertThat(List.of(call(redis, "TTL list"), call(redis, "TTL session")))
                .allSatisfy(ttl -> assertThat(Long.parseLong(ttl)).isBetween(4000L, 5000L));
    }

    @Test
    void streamsKeepTheirGroupsAlsoForDeletedEntries() throws Exception {
        RedisAddress redis = startRedis();
        eval(varve(), "for i = 1, 400 do redis.call('XADD', 's', i .. '-0', 'n', string.rep('x', 1000)) end");
        send(
                varve(),
                "XGROUP CREATE s idle $",
                "XGROUP CREATECONSUMER s idle cy",
                "XGROUP CREATE s other 0",
                "XREADGROUP GROUP other ann COUNT 2 STREAMS s >",
                "XGROUP CREATE s workers 0",
                "XREADGROUP GROUP workers ann COUNT 300 STREAMS s >",
                "XCLAIM s workers bob 0 7-0 IDLE 90000000 RETRYCOUNT 4",
                "XDEL s 9-0 400-0",
                "XTRIM s MINID 4",
                "XGROUP CREATE empty g $ MKSTREAM",
                "XADD bare MAXLEN 0 5-5 a b");

        run(ExitCode.OK, "export", as("default", redis));

        assertSameReplies(redis, "XRANGE s - +", "XPENDING s workers", "XPENDING s other", "XLEN bare", "TYPE bare");
        try (RedisConnection target = connect(redis)) {
            List<String> old = reply(target, "XPENDING s workers IDLE 80000000 - + 10");
            assertThat(old).hasSize(4).startsWith("7-0", "bob").endsWith("4");
            assertThat(reply(target, "XINFO CONSUMERS s idle")).contains("cy");
            assertThat(reply(target, "XINFO STREAM bare")).containsSequence("last-generated-id", "5-5");
            if (has(redis, "EXPIRETIME")) {
                assertThat(reply(target, "XINFO STREAM s"))
                        .containsSequence("max-deleted-entry-id", "400-0", "entries-added", "400");
                assertThat(reply(target, "XINFO GROUPS s")).containsSequence("300-0", "entries-read", "300");
            }
        }
        assertSameReplies(
                redis,
                "XREADGROUP GROUP workers ann COUNT 1 STREAMS s >",
                "XREADGROUP GROUP idle cy STREAMS s >",
                "XREADGROUP GROUP g cy STREAMS empty >");
    }

    @Test
    void aStreamBeyondTheMemoryReportsThePendingEntriesThatItLoses() throws Exception {
        RedisAddress redis = startRedis();
        for (int i = 1; i <= 18; i++) {
            call(varve(), "XADD s " + i + "-0 n " + "x".repeat(1 << 20));
        }
        send(varve(), "XGROUP CREATE s g 0", "XREADGROUP GROUP g ann COUNT 2 STREAMS s >");
        run(ExitCode.OK, "export", as("default", redis));
        assertSameReplies(redis, "XLEN s", "XPENDING s g");

        call(varve(), "XDEL s 1-0");
        run(ExitCode.FAILED, "export", as("default", redis), "--overwrite");
        assertThat(shell.err()).contains("large streams lack", "'s'");
        assertThat(call(redis, "XPENDING s g")).startsWith("[1, ");
    }

    @Test
    void fieldDeadlinesAndFunctionsArriveOrAreReported() throws Exception {
        RedisAddress redis = startRedis();
        send(varve(), "HSET h a 1 b 2", "HPEXPIREAT h 4000000000000 FIELDS 1 a");
        loadLibrary(varve(), LIBRARY);
        boolean isNew = has(redis, "HPEXPIREAT");

        run(isNew ? ExitCode.OK : ExitCode.FAILED, "export", as("default", redis));

        assertSameReplies(redis, "HGETALL h");
        if (isNew) {
            assertThat(call(redis, "HPEXPIRETIME h FIELDS 2 a b")).isEqualTo("[4000000000000, -1]");
        } else {
            assertThat(shell.err()).contains("too old for fields that expire", "'h'", "Redis 7.4");
        }
        if (has(redis, "FCALL")) {
            assertThat(shell.err()).contains("Loaded 1 library");
            assertThat(call(redis, "FCALL seven 0")).isEqualTo("7");
        } else {
            assertThat(shell.err()).contains("too old for functions", "'shop'");
        }
        run(ExitCode.FAILED, "export", as("default", redis), "--resp", "127.0.0.1:" + redis.port());
        assertThat(shell.err()).contains("a Redis answers there", "--resp must name");
        run(ExitCode.USAGE, "export", as("default", redis), "--resp", "6380");
        run(ExitCode.USAGE, "export", "-", "--resp", resp());
    }

    @Test
    void aTargetThatCannotTakeTheKeysIsNamedWithItsRemedy() throws Exception {
        RedisAddress redis = startRedis("databases 4", "user reader on >s3cret ~* +@read");
        String url = as("default", redis);
        eval(varve(), "for i = 1, 40 do redis.call('SET', 'k' .. i, string.rep('x', 100000)) end");

        send(redis, "SELECT 2", "SET old 1");
        run(ExitCode.FAILED, "export", url);
        assertThat(shell.err()).contains("/2 is not empty: it has 1 key", "--overwrite");
        call(redis, "FLUSHALL");
        run(ExitCode.FAILED, "export", url.replace("default:s3cret@", ""));
        assertThat(shell.err()).contains("NOAUTH", "REDISCLI_AUTH");
        run(ExitCode.FAILED, "export", as("reader", redis));
        assertThat(shell.err()).contains("refused SET of 'k1'", "+@write");
        call(redis, "REPLICAOF 127.0.0.1 " + FreePort.find());
        run(ExitCode.FAILED, "export", url);
        assertThat(shell.err()).contains("is a replica", "REPLICAOF NO ONE");

        send(redis, "REPLICAOF NO ONE", "CONFIG SET maxmemory 3mb");
        run(ExitCode.FAILED, "export", url);
        assertThat(shell.err()).contains("OOM", "Raise its maxmemory", "only a part of the keys");
        call(redis, "CONFIG SET maxmemory-policy allkeys-lru");
        run(ExitCode.FAILED, "export", url, "--overwrite");
        assertThat(shell.err()).contains("has evicted").doesNotContain("Exported");

        send(redis, "CONFIG SET maxmemory 0", "FLUSHALL");
        send(varve(), "SELECT 7", "SET lost 1");
        run(ExitCode.FAILED, "export", url);
        assertThat(shell.err()).contains("refuses database 7", "'databases'");
        assertThat(call(redis, "EXISTS lost")).isEqualTo("0");
    }

    @Test
    void aRedisWithoutStreamsIsTooOld() throws Exception {
        try (ServerSocket listener = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            Map<String, String> replies = Map.of("PING", "+PONG", "XADD", "-ERR unknown command 'XADD'");
            Thread answering = Thread.ofVirtual().start(() -> {
                answer(listener, replies);
                answer(listener, replies);
            });
            run(ExitCode.FAILED, "export", "redis://127.0.0.1:" + listener.getLocalPort());
            answering.join(TIMEOUT);
        }
        assertThat(shell.err()).contains("too old", "Redis 5.0");
    }

    @Test
    void aUserExportsOneDatabaseBesideTheKeysOfOthers() throws Exception {
        RedisAddress redis = startRedis();
        String url = as("default", redis);
        send(varve(), "SET mine 0", "SELECT 3", "RPUSH jobs a b");
        run(ExitCode.FAILED, "export", url + "/1");
        assertThat(shell.err()).contains("not in database 0", "'@redis-db/3/jobs'");

        loadLibrary(varve(), LIBRARY);
        becomeUserOf("@redis-db/3/");
        run(ExitCode.FAILED, "export", url + "/2");
        assertThat(shell.err()).contains("with --prefix");
        run(ExitCode.OK, "export", url, "--prefix", "@redis-db/3/", "--leave-out", "functions");
        assertThat(shell.err()).contains("Functions were not exported", "admin");
        run(
                ExitCode.OK,
                "export",
                url + "/5",
                "--prefix",
                "@redis-db/3/",
                "--strip-prefix",
                "--leave-out",
                "functions");
        assertThat(call(redis, "INFO keyspace").lines().skip(1).map(line -> line.replaceFirst(",.*", "")))
                .containsExactly("db1:keys=1", "db3:keys=1", "db5:keys=1");

        run(ExitCode.FAILED, "export", url, "--prefix", "@redis-db/3/", "--overwrite", "--resp", resp());
        assertThat(shell.err()).contains("functions cannot be read", "admin", "Leave out --resp");
    }

    @Test
    void eachMasterOfAClusterGetsItsKeysAndAllFunctions() throws Exception {
        List<RedisAddress> masters = startCluster();
        send(varve(), "MSET a 1 b 2 x{a} 3 x{b}{a} 4 {}b 5 }{b} 6 {b 7 äö 8");
        loadLibrary(varve(), LIBRARY);

        run(ExitCode.OK, "export", as("default", masters.getFirst()), "--resp", resp());

        long keys = 0;
        for (RedisAddress master : masters) {
            keys += Long.parseLong(call(master, "DBSIZE"));
            assertThat(call(master, "FCALL seven 0")).isEqualTo("7");
        }
        assertThat(keys).isEqualTo(8);
    }

    /** After an outage of Varve, the exporter repeats a collection, or withdraws it by an empty first part. */
    @Test
    void aCollectionThatComesAgainIsNotDoubled() throws Exception {
        RedisAddress redis = startRedis();
        try (VarveClient client = VarveClient.connect(url(server));
                RedisSink sink = new RedisSink(
                        new RedisTarget(
                                redis,
                                node -> RedisConnection.open(node, null, TIMEOUT),
                                new OwnStore(client, url(server), new Outage(TIMEOUT, Ticker.system(), _ -> {}))),
                        Map.of(),
                        false,
                        SILENT)) {
            sink.write(part("again", "list", "a"), null);
            sink.write(part("again", "list", "b"), null);
            sink.write(part("gone", "stream", "group", "g", "0-0", "0"), null);
            sink.write(new CollectionPart(bytes("gone"), "set", 0, List.of(), null), null);
            sink.finish();
        }
        try (RedisConnection connection = connect(redis)) {
            assertThat(reply(connection, "KEYS *")).containsExactly("again");
            assertThat(reply(connection, "LRANGE again 0 -1")).containsExactly("b");
        }
    }

    private static CollectionPart part(String key, String type, String... item) {
        return new CollectionPart(
                bytes(key),
                type,
                0,
                List.of(Stream.of(item).map(RedisExportTest::bytes).toList()),
                null);
    }

    private static byte[] bytes(String text) {
        return text.getBytes(StandardCharsets.UTF_8);
    }
}
