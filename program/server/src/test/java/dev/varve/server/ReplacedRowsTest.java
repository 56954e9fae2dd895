package dev.varve.server;

import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.redisserver.resp.RedisSocket;
import dev.varve.storage.Store;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.List;
import java.util.function.Supplier;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** The rows of a key go without a pass of the sweeper, whichever write replaces or deletes their head. */
@Timeout(300)
class ReplacedRowsTest {

    /** Commands that give the key "z" rows. */
    private static final List<String> HEADS = List.of(
            "SETRANGE z 70000 x",
            "HSET z field " + "v".repeat(200),
            "SADD z " + "m".repeat(1100),
            "RPUSH z " + "e".repeat(200),
            "ZADD z 1 " + "m".repeat(1100),
            "XADD z * field " + "v".repeat(1100));

    /** Redis commands, or the line and body of an HTTP request. With shards, "a" is in another shard. */
    private static final List<String> WRITES = List.of(
            "SET z 1",
            "SET z 1 EX 100",
            "SETEX z 100 1",
            "SET z 1 XX",
            "MSET y 1 z 1",
            "MSET a 1 z 1",
            "DEL z",
            "UNLINK a z",
            "PEXPIRE z 1",
            "SET y 1;RENAME y z",
            "SET a 1;COPY a z REPLACE",
            "RENAME z a;DEL a",
            "MULTI;SET z 1;EXEC",
            "EVAL return(redis.call('SET',KEYS[1],1)) 1 z",
            "FLUSHALL",
            "PUT /v1/key?key=z|1",
            "PUT /v1/key?key=z&ttl=100s|1",
            "PUT /put?key=z|1",
            "DELETE /v1/key?key=z|",
            "DELETE /delete?key=z|",
            "DELETE /v1/keys?prefix=z|",
            "POST /batchput|{\"a\":\"1\",\"z\":\"1\"}",
            "POST /v1/batch|{\"do\":[{\"put\":{\"key\":\"y\",\"value\":\"1\"}},{\"delete\":{\"key\":\"z\"}}]}",
            "POST /v1/batch|{\"do\":[{\"increment\":{\"key\":\"n\",\"by\":1}},{\"put\":{\"key\":\"z\",\"value\":\"1\"}}]}",
            "POST /v1/batch|{\"if\":[{\"key\":\"z\",\"exists\":true}],\"do\":[{\"delete\":{\"key\":\"z\"}}]}");

    private static void call(RedisSocket redis, String commands) throws IOException {
        for (String command : commands.split(";", -1)) {
            assertThat(redis.call(command.split(" ", -1))).as(command).doesNotStartWith("-");
        }
    }

    private static void send(InetSocketAddress http, String line, String body) throws IOException {
        try (RawClient client = new RawClient(http)) {
            String request = RawClient.head(line, "Content-Length: " + body.length() + "\r\n") + body;
            assertThat(client.exchange(request).status()).as(line).isBetween(200, 204);
        }
    }

    /** Each write meets {@code headsEach} of the heads, and each head meets some of the writes. */
    private static void check(InetSocketAddress http, RedisSocket redis, Supplier<Store> leader, int headsEach)
            throws IOException {
        int round = 0;
        for (String write : WRITES) {
            for (int i = 0; i < headsEach; i++) {
                String head = HEADS.get(round++ % HEADS.size());
                call(redis, "DEL z;" + head);
                assertThat(Uploader.rows(leader.get(), "z")).as(head).isPositive();
                String[] request = write.split("\\|", -1);
                if (request.length == 2) {
                    send(http, request[0], request[1]);
                } else {
                    call(redis, write);
                }
                HttpCluster.until(write + " deletes the rows", () -> Uploader.rows(leader.get(), "z") == 0);
            }
        }
    }

    @Test
    void onOneServer(@TempDir Path directory) throws IOException {
        ServerOptions options = ServerOptions.builder(directory)
                .http("127.0.0.1", 0)
                .resp(new ClusterSettings.Address("127.0.0.1", 0))
                .build();
        try (VarveServer server = VarveServer.start(options);
                RedisSocket redis =
                        new RedisSocket(requireNonNull(server.respAddress()).getPort())) {
            check(server.httpAddress(), redis, server::store, 2);

            for (int i = 0; i < 20; i++) { // The key has a new head whenever the sweeper looks.
                call(redis, "SET z 1;SETRANGE z 70000 x");
            }
            Uploader.awaitRows(server, "z", 2);
            assertThat(redis.call("GETRANGE", "z", "70000", "70000")).contains("x");
        }
    }

    @Test
    @Tag("proof")
    void inAShardAndAfterAChangeOfItsLeader(@TempDir Path directory) throws IOException {
        try (ShardedCluster cluster = new ShardedCluster(directory, 3, options -> options)) {
            cluster.startSharded("m");
            int shard = cluster.shardOf("z");
            Supplier<Store> leader =
                    () -> requireNonNull(cluster.host(cluster.leader(shard)).replica(shard))
                            .store();
            try (RedisSocket redis = cluster.redis("a")) {
                check(cluster.http("b"), redis, leader, 1);
                cluster.transfer(shard, cluster.leader(shard).equals("c") ? "b" : "c");
                check(cluster.http("b"), redis, leader, 1);
            }
        }
    }
}
