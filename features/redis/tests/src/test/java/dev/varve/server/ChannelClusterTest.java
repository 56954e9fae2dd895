package dev.varve.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.redisserver.resp.RedisSocket;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Four nodes, of which one has no replica of the shard from "m" on. So its clients' writes are always forwarded. */
@Tag("proof")
@Timeout(120)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@SuppressWarnings("NullAway.Init")
class ChannelClusterTest {

    private final List<RedisSocket> clients = new ArrayList<>();
    private ShardedCluster cluster;
    private String outside;

    @BeforeAll
    void start(@TempDir Path directory) throws IOException {
        cluster = ShardedCluster.start(directory, 4, "m");
        outside = cluster.without(cluster.shardOf("m"));
    }

    @AfterEach
    void closeClients() throws IOException {
        for (RedisSocket client : clients) {
            client.close();
        }
        clients.clear();
    }

    @AfterAll
    void stop() {
        cluster.close();
    }

    private RedisSocket redis(String node) throws IOException {
        clients.add(cluster.redis(node));
        return clients.getLast();
    }

    /** Repeats a command while there is no leader. */
    private static String call(RedisSocket client, String... command) throws IOException {
        String reply = client.call(command);
        for (int i = 0; i < 1000 && reply.startsWith("-LOADING "); i++) {
            reply = client.call(command);
        }
        return reply.replaceAll("\\$\\d+ ?", "");
    }

    private String secret(String user, String prefix) throws IOException {
        cluster.call("a", "PUT /v1/users/" + user, null, "{\"rights\":[{\"write\":\"" + prefix + "\"}]}");
        return cluster.call("a", "POST /v1/users/" + user + "/secrets", null, "")
                .text()
                .replaceAll("(?s).*\"secret\":\"([^\"]*)\".*", "$1");
    }

    private RedisSocket login(String node, String secret) throws IOException {
        RedisSocket client = redis(node);
        assertThat(call(client, "AUTH", secret)).isEqualTo("+OK");
        return client;
    }

    @Test
    void publishCountsTheSubscribersOfTheClientsNode() throws IOException {
        call(redis(outside), "SUBSCRIBE", "news");
        call(redis(outside), "PSUBSCRIBE", "new*");
        call(redis(outside), "SSUBSCRIBE", "news");
        RedisSocket client = redis(outside);

        assertThat(call(client, "PUBLISH", "news", "1")).isEqualTo(":2");
        assertThat(call(client, "SPUBLISH", "news", "1")).isEqualTo(":1");
        assertThat(call(client, "PUBLISH", "other", "1")).isEqualTo(":0");

        String script = "local n = 0 for _, last in ipairs({'s', 's', 'er'}) do"
                + " n = n * 10 + redis.call('publish', 'new' .. last, 1) end"
                + " return {n, select(2, pcall(redis.call, 'spublish', 'news', 1))}";
        assertThat(call(client, "EVAL", script, "1", "m")).isEqualTo("*2 :221 :1");
        String library =
                "#!lua name=tell\nredis.register_function('tell', function() return redis.call('publish', 'news', 1) end)";
        assertThat(call(client, "FUNCTION", "LOAD", "REPLACE", library)).isEqualTo("tell");
        assertThat(call(client, "FCALL", "tell", "1", "m")).isEqualTo(":2");

        String reply;
        do {
            client.call("MULTI");
            client.call("SET", "m", "1");
            client.call("SET", "a", "1");
            client.call("PUBLISH", "news", "1");
            client.call("SPUBLISH", "news", "1");
            reply = client.call("EXEC");
        } while (reply.startsWith("-LOADING "));
        assertThat(reply).isEqualTo("*4 +OK +OK :2 :1");
    }

    @Test
    void eachSubscriberCountsOnceAlsoIfThePatternsTakeLong() throws IOException {
        String channel = "wide" + "x".repeat(4000);
        for (String node : cluster.nodes()) {
            call(redis(node), "PSUBSCRIBE", "wide*" + "x".repeat(1000));
        }
        for (String node : cluster.nodes()) {
            String count = call(redis(node), "PUBLISH", channel, "1");

            assertThat(count).as(node).isIn(node.equals(outside) ? List.of(":2") : List.of(":1", ":2"));
        }
    }

    @Test
    void theMessagesOfADatabaseStayAmongItsUsersOnEveryNode() throws IOException {
        String jobs = secret("jobs", "@redis-db/3/");
        String rooms = secret("rooms", "room:");
        List<RedisSocket> workers = new ArrayList<>();
        List<RedisSocket> guests = new ArrayList<>();
        for (String node : cluster.nodes()) {
            workers.add(login(node, jobs));
            guests.add(login(node, rooms));
            call(workers.getLast(), "SUBSCRIBE", "room:1");
            call(guests.getLast(), "SUBSCRIBE", "room:1");
        }
        RedisSocket worker = login(outside, jobs);
        RedisSocket guest = login(outside, rooms);
        // The key of the script lies in the other shard.
        String script =
                "redis.call('select', 3) redis.call('set', 'k', 1) return redis.call('publish', 'room:1', 'job')";

        assertThat(call(guest, "PUBLISH", "room:1", "words")).isEqualTo(":2");
        assertThat(call(worker, "EVAL", script, "0")).isIn(":1", ":2");
        assertThat(call(guest, "PUBLISH", "room:1", "more")).isEqualTo(":2");

        for (int i = 0; i < workers.size(); i++) {
            assertThat(workers.get(i).reply()).endsWith(" job");
            assertThat(guests.get(i).reply()).endsWith(" words");
            assertThat(guests.get(i).reply()).endsWith(" more");
        }
        assertThat(call(worker, "PUBSUB", "NUMSUB", "room:1")).isEqualTo("*2 room:1 :4");
    }
}
