package dev.varve.redisserver.resp;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.server.ShardedCluster;
import dev.varve.server.VarveServer;
import dev.varve.storage.StoreOptions;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** The commands and options of Redis 8.8 and Valkey 9.1. {@link RedisComparisonTest} compares their details. */
@Timeout(180)
class LaterCommandsTest {

    private static final int LIMIT_BYTES = 256 << 10;

    private static final String JOBS = """
            XADD s 1 a 1 => 1-0
            XADD s 2 a 2 => 2-0
            XADD s 3 a 3 => 3-0
            XGROUP CREATE s g 0 => +OK
            XCLAIM s g ann 0 1 2 FORCE JUSTID LASTID 2 => *2 1-0 2-0
            """;

    @TempDir
    private Path directory = Path.of("");

    private VarveServer start() {
        return VarveServer.start(ServerOptions.builder(directory.resolve("server"))
                .http("127.0.0.1", 0)
                .resp(new ClusterSettings.Address("127.0.0.1", 0))
                .store(StoreOptions.defaults().withMaxValueBytes(LIMIT_BYTES).withMaxBatchBytes(LIMIT_BYTES))
                .build());
    }

    private static RedisSocket connect(VarveServer server) throws IOException {
        return new RedisSocket(Objects.requireNonNull(server.respAddress()).getPort());
    }

    private static String call(RedisSocket redis, String line) throws IOException {
        return redis.call(line.split(" ", -1)).replaceAll("\\$\\d+ ", "");
    }

    /** Each line has a command and its reply, without the lengths of strings. */
    private static void expect(RedisSocket redis, String lines) throws IOException {
        for (String line : lines.lines().toList()) {
            String[] parts = line.split(" => ", 2);
            assertThat(call(redis, parts[0])).as(parts[0]).isEqualTo(parts[1]);
        }
    }

    @Test
    void stringsChangeOnlyUnderTheirConditions() throws IOException {
        try (VarveServer server = start();
                RedisSocket redis = connect(server)) {
            expect(redis, """
                    MSETEX 2 a 1 b 3 NX EXAT 4000000000 => :1
                    MSETEX 2 c 1 b 1 NX => :0
                    EXPIRETIME b => :4000000000
                    DIGEST a => 65cd25028f98f158
                    SET a 2 IFDNE 65cd25028f98f158 => $-1
                    SET a 2 IFNE 2 GET => 1
                    BITOP ONE c a b => :1
                    BITCOUNT c => :1
                    DELEX a IFEQ 1 => :0
                    DELIFEQ a 2 => :1
                    INCREX b BYINT 5 UBOUND 7 => *2 :3 :0
                    INCREX b BYINT 5 UBOUND 7 SATURATE EX 60 ENX => *2 :7 :4
                    INCREX b BYFLOAT 0.1 => *2 7.1 0.1
                    EXPIRETIME b => :4000000000
                    DELEX b IFNE 7 => :1
                    CLIENT CAPA redirect => +OK
                    """);
            assertThat(call(redis, "XADD s IDMP producer 17 * a 1")).contains("does not support", "SET with NX");
            assertThat(call(redis, "INFO server")).contains("redis_version:7.4.");
        }
    }

    @Test
    void aCountAddsTheWeightsOfTheSetsThatHaveAMember() throws IOException {
        try (VarveServer server = start();
                RedisSocket redis = connect(server)) {
            expect(redis, """
                    ZADD x 7 a inf b => :2
                    SADD y b c => :2
                    ZUNION 2 x y AGGREGATE COUNT WITHSCORES => *6 a 1 c 1 b 2
                    ZINTERSTORE z 2 x y WEIGHTS 2 3 AGGREGATE COUNT => :1
                    ZSCORE z b => 5
                    """);
        }
    }

    @Test
    void releasedEntriesHaveNoConsumerAlsoAfterADump() throws IOException {
        try (VarveServer server = start();
                RedisSocket redis = connect(server)) {
            expect(redis, JOBS + "XNACK s g FATAL IDS 2 1 3 => :1\nXGROUP CREATECONSUMER s g  => :1");
            assertThat(Dumps.copy(redis, "s", redis, "copy")).isEqualTo("+OK");
            assertThat(Dumps.details(redis, "copy")).isEqualTo(Dumps.details(redis, "s"));
            expect(redis, """
                    XPENDING copy g => *4 :2 1-0 2-0 *1 *2 ann 1
                    XPENDING copy g - 1 9 => *1 *4 1-0  :-1 :9223372036854775807
                    XGROUP DELCONSUMER copy g  => :0
                    XAUTOCLAIM copy g bob 9000000000000 0 => *3 0-0 *1 *2 1-0 *2 a 1 *0
                    XNACK copy g SILENT IDS 1 1 => :1
                    XPENDING copy g - 1 9 => *1 *4 1-0  :-1 :9223372036854775806
                    XDELEX copy ACKED IDS 3 1 3 9 => *3 :2 :2 :2
                    XACKDEL copy g IDS 2 1 3 => *2 :1 :-1
                    XDELEX copy DELREF IDS 1 2 => *1 :1
                    XPENDING copy g => *4 :0 $-1 $-1 *-1
                    """);
        }
    }

    /** Every third entry stays pending. So the trims exceed their batches, and the size of a write. */
    @Test
    void aTrimOfAnySizeObeysTheGroups() throws IOException {
        try (VarveServer server = start();
                RedisSocket redis = connect(server)) {
            String fill = """
                    for id = ARGV[1] + 1, ARGV[1] + 600 do
                        redis.call('XADD', 's', id, 'f', 'v')
                        if id % 3 == 1 then redis.call('XCLAIM', 's', 'g', 'ann', 0, id, 'FORCE', 'JUSTID') end
                    end""";
            expect(redis, "XGROUP CREATE s g 5700 MKSTREAM => +OK");
            for (int first = 0; first < 6000; first += 600) {
                assertThat(redis.call("EVAL", fill, "0", "" + first)).isEqualTo("$-1");
            }
            expect(redis, """
                    XTRIM s ACKED MAXLEN ~ 0 LIMIT 5 => :5
                    XTRIM s ACKED MINID 3001 => :1995
                    XTRIM s ACKED MAXLEN 0 => :1800
                    XRANGE s 2 + COUNT 1 => *1 *2 4-0 *2 f v
                    XDEL s 4 => :1
                    XTRIM s DELREF MAXLEN 1 => :2198
                    XPENDING s g => *4 :1 4-0 4-0 *1 *2 ann 1
                    XRANGE s - + => *1 *2 6000-0 *2 f v
                    """);
        }
    }

    @Test
    @Tag("proof")
    void aNodeWithoutAReplicaComputesDigests() throws Exception {
        try (ShardedCluster cluster = new ShardedCluster(directory, 4, options -> options).startSharded("m");
                RedisSocket redis = cluster.redis(cluster.without(1))) {
            List<String> digests = new ArrayList<>();
            for (String key : List.of("a", "x")) {
                expect(redis, "SET %1$s 1 => +OK\nDIGEST %1$s => 65cd25028f98f158".formatted(key));
                redis.call("SET", key, "long".repeat(100_000));
                digests.add(call(redis, "DIGEST " + key));
            }
            assertThat(digests)
                    .allMatch(digest -> digest.matches("[0-9a-f]{16}"))
                    .containsOnly(digests.getFirst());
        }
    }
}
