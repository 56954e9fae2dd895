package dev.varve.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.redisserver.resp.RedisSocket;
import dev.varve.storage.StoreOptions;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** What watches and subscribers see of Redis commands that arrive together. The JSON in this class has ' for ". */
@Timeout(180)
class PipelineEventsTest {

    /** Commands, each with the changes of its line if it has one. With shards, the keys a and z lie apart. */
    private static final List<String> MIXED = """
            SET a 1 => a=1
            SET z 1 => z=1
            INCR a => a=2
            GET z
            SETNX z 2
            SET a2 1 EX 1000 => a2=1
            DEL a2 => {'delete':{'key':'a2'}}
            RPUSH zl x => {'put':{'key':'zl','type':'list','size':1}}
            MSET a 3 z 3 => a=3,z=3
            RPUSH zl y => {'put':{'key':'zl','type':'list','size':2}}
            MULTI
            INCR a
            INCR a
            EXEC => a=5
            EVAL redis.call('INCR','z');redis.call('INCR','z') 1 z => z=5
            DEL a zl => {'delete':{'key':'a'}},{'delete':{'key':'zl'}}
            APPEND z 0 => z=50
            DEL a
            """.lines().toList();

    /** These need no run. */
    private static final List<String> PLAIN =
            List.of("SET a 1 => a=1", "SET z 1 => z=1", "SET a 2 => a=2", "MSET a 3 z 3 => a=3,z=3", "SET a 4 => a=4");

    private static final List<String> EXPIRING = List.of("SET a 1 EX 1000 => a=1", "SETEX a 1000 2 => a=2");

    @TempDir
    private Path directory;

    private VarveServer start(StoreOptions options) {
        return VarveServer.start(ServerOptions.builder(directory)
                .http("127.0.0.1", 0)
                .resp(new ClusterSettings.Address("127.0.0.1", 0))
                .store(options)
                .build());
    }

    private static RedisSocket connect(VarveServer server) throws IOException {
        return new RedisSocket(Objects.requireNonNull(server.respAddress()).getPort());
    }

    private static void sendTogether(RedisSocket redis, List<String> rows) throws IOException {
        redis.sendAll(rows.stream()
                .map(row -> List.of(row.replaceFirst(" => .*", "").split(" ", -1)))
                .toList());
        for (String row : rows) {
            assertThat(redis.reply()).as(row).doesNotStartWith("-");
        }
    }

    private static String token(String line) {
        return line.replaceFirst("^\\{\"revision\":\"([^\"]*)\".*", "$1");
    }

    private static String changes(String line) {
        return line.substring(line.indexOf('[') + 1, line.lastIndexOf(']'))
                .replace('"', '\'')
                .replaceAll("\\{'put':\\{'key':'(\\w+)','value':'(\\w+)'}}", "$1=$2");
    }

    /** Sends a pipeline. A watch must get its lines, and a watch that resumes after any of them the next one. */
    private static List<String> check(RedisSocket redis, InetSocketAddress http, List<String> rows) throws IOException {
        List<String> lines = new ArrayList<>();
        try (WatchClient watch = new WatchClient(http, "")) {
            assertThat(watch.line()).doesNotContain("changes");
            sendTogether(redis, rows);
            for (String row : rows) {
                if (row.contains(" => ")) {
                    lines.add(watch.write());
                    assertThat(changes(lines.getLast())).as(row).isEqualTo(row.replaceFirst(".* => ", ""));
                }
            }
        }
        checkResuming(http, lines);
        return lines;
    }

    private static void checkResuming(InetSocketAddress http, List<String> lines) throws IOException {
        for (int i = 1; i < lines.size(); i++) {
            try (WatchClient resumed = new WatchClient(http, "?after=" + token(lines.get(i - 1)))) {
                assertThat(resumed.write()).isEqualTo(lines.get(i));
            }
        }
    }

    @Test
    void eachCommandIsAnEventAndAllShareOneRecord() throws IOException {
        List<String> lines;
        try (VarveServer server = start(StoreOptions.defaults());
                RedisSocket redis = connect(server)) {
            for (List<String> rows : List.of(PLAIN, EXPIRING)) {
                long records = server.store().state().log().lastIndex();
                check(redis, server.httpAddress(), rows);
                assertThat(server.store().state().log().lastIndex()).isEqualTo(records + 1);
            }
            lines = check(redis, server.httpAddress(), MIXED); // A script that is slow splits its pipeline.
        }
        try (VarveServer server = start(StoreOptions.defaults());
                RedisSocket redis = connect(server)) {
            checkResuming(server.httpAddress(), lines);
            assertThat(redis.call("MGET", "a", "z")).isEqualTo("*2 $-1 $2 50");
        }
    }

    @Test
    void eachEditOfAChunkedStringHasItsOwnValue() throws IOException {
        try (VarveServer server = start(StoreOptions.defaults());
                RedisSocket redis = connect(server)) {
            String start = "x".repeat(70_000);
            List<String> rows = Stream.of("a", "ab", "abc")
                    .map(end -> "SETRANGE k 70000 " + end + " => k=" + start + end)
                    .toList();
            redis.call("SET", "k", start);
            check(redis, server.httpAddress(), rows);
        }
    }

    @Test
    void subscribersGetTheEventOfAKeyThatAPipelineCreatesAndDeletes() throws IOException {
        try (VarveServer server = start(StoreOptions.defaults());
                RedisSocket redis = connect(server);
                RedisSocket events = connect(server)) {
            events.call("PSUBSCRIBE", "__keyevent@0__:*");
            sendTogether(redis, List.of("SET a 1", "DEL a", "SADD b 1", "DEL b", "SET c 1"));
            assertThat(redis.call("CONFIG", "SET", "notify-keyspace-events", "EAn"))
                    .isEqualTo("+OK");
            sendTogether(redis, List.of("SET a 1", "SET a 2"));
            sendTogether(redis, List.of("DEL a", "SET a 3"));
            for (String event : List.of("del a", "del b", "new a", "set a", "set a", "del a", "new a", "set a")) {
                assertThat(events.reply().replaceAll("\\$\\d+ ", "")).endsWith(":" + event);
            }
        }
    }

    @Test
    void aTrackingClientKnowsEachOfItsOwnCommands() throws IOException {
        try (VarveServer server = start(StoreOptions.defaults());
                RedisSocket redis = connect(server);
                RedisSocket other = connect(server)) {
            redis.call("HELLO", "3");
            assertThat(redis.call("CLIENT", "TRACKING", "ON", "BCAST", "NOLOOP"))
                    .isEqualTo("+OK");
            sendTogether(redis, List.of("SET a 1", "GET a", "SETNX a 2", "SET b 1", "INCR a", "GET b"));
            other.call("SET", "foreign", "1");
            assertThat(redis.reply()).endsWith("invalidate *1 $7 foreign");
        }
    }

    @Test
    void atLevelNineAPipelineIsOneEvent() throws IOException {
        try (VarveServer server = start(StoreOptions.defaults().withMaxLevel(9));
                RedisSocket redis = connect(server)) {
            check(redis, server.httpAddress(), List.of("SET a 1", "SETNX a 2", "INCR a => a=2"));
            assertThat(server.store().state().clusterLevel()).isEqualTo(9);
        }
    }

    @Test
    @Tag("proof")
    void eachCommandIsAnEventThroughAnyNodeAndAcrossShards() throws IOException {
        try (ShardedCluster cluster = new ShardedCluster(directory, 3, options -> options)) {
            cluster.startAll();
            checkEachNode(cluster);
            cluster.enable();
            cluster.split("m");
            checkEachNode(cluster);
        }
    }

    private static void checkEachNode(ShardedCluster cluster) throws IOException {
        List<String> watched = new ArrayList<>(cluster.nodes());
        Collections.rotate(watched, 1);
        for (String node : cluster.nodes()) {
            ShardedCluster.until(
                    "level 10", () -> cluster.server(node).store().state().clusterLevel() >= 10);
            InetSocketAddress http = cluster.http(watched.removeFirst());
            try (RedisSocket redis = cluster.redis(node)) {
                for (List<String> rows : List.of(PLAIN, EXPIRING, MIXED)) {
                    check(redis, http, rows);
                }
            }
        }
    }
}
