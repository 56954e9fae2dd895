package dev.varve.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ClusterSettings;
import dev.varve.redisserver.resp.RedisSocket;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.Ticker;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Redis clients of a cluster, which may send each command to another node. */
@Tag("proof")
class RedisClusterTest {

    private static final int KEYS = 60;

    /** Some clients send a command again after three seconds without a reply. */
    private static final Duration WITHIN_THREE_SECONDS = Duration.ofSeconds(3).minusMillis(1);

    /** The clock of a node's timeouts. It follows the machine's clock, except while the test has paused it. */
    private static final class PausedTicker implements Ticker {

        private boolean paused;

        /** The time while it is paused, and otherwise its distance to the machine's clock. */
        private long nanos;

        synchronized void pause() {
            nanos += System.nanoTime();
            paused = true;
        }

        synchronized void advance(Duration time) {
            nanos += time.toNanos();
        }

        synchronized void resume() {
            nanos -= System.nanoTime();
            paused = false;
        }

        @Override
        public synchronized long nanos() {
            return paused ? nanos : nanos + System.nanoTime();
        }

        @Override
        public long elapsedNanos() {
            return Ticker.system().elapsedNanos();
        }
    }

    @Test
    void anyNodeContinuesAScanAndRepliesWithoutAMajorityToo(@TempDir Path directory) throws Exception {
        ClusterSettings.Address free = new ClusterSettings.Address("127.0.0.1", 0);
        try (HttpCluster cluster = new HttpCluster(directory, options -> options.resp(free))) {
            PausedTicker ticker = new PausedTicker();
            Environment real = Environment.system();
            cluster.setEnvironments(node ->
                    node.equals("c") ? new Environment(real.files(), ticker, real.wallClock(), real.random()) : real);
            cluster.startAll();
            List<RedisSocket> clients = new ArrayList<>();
            for (String node : HttpCluster.NODES) {
                clients.add(new RedisSocket(cluster.resp(node)));
            }
            long now = Instant.now().getEpochSecond();
            for (RedisSocket client : clients) {
                assertThat(Long.parseLong(client.call("LASTSAVE").substring(1))).isBetween(now - 600, now + 600);
                assertThat(Long.parseLong(client.call("TIME").split(" ", -1)[2]))
                        .isBetween(now - 600, now + 600);
                assertThat(client.call("SET", "waited", "1")).isEqualTo("+OK");
                assertThat(client.call("WAIT", "2", "0")).isEqualTo(":2");
                assertThat(client.call("DEL", "waited")).isEqualTo(":1");
                assertThat(client.call("DEL", "waited")).isEqualTo(":0");
            }

            List<String> keys = new ArrayList<>();
            for (int i = 0; i < KEYS; i++) {
                keys.add("key:" + (100 + i));
            }
            List<String> batch = new ArrayList<>(List.of("MSET"));
            keys.forEach(key -> batch.addAll(List.of(key, "v")));
            assertThat(clients.getFirst().call(batch.toArray(String[]::new))).isEqualTo("+OK");

            List<String> found = new ArrayList<>();
            String cursor = "0";
            for (int i = 0; i == 0 || !cursor.equals("0"); i++) {
                RedisSocket client = clients.get(i % 3);
                String reply = i % 2 == 0
                        ? client.call("SCAN", cursor)
                        : client.call(
                                i % 4 == 1 ? "EVAL" : "EVAL_RO", "return redis.call('scan', ARGV[1])", "0", cursor);
                cursor = cursor(reply);
                Matcher key = Pattern.compile("key:\\d+").matcher(reply);
                while (key.find()) {
                    found.add(key.group());
                }
            }
            assertThat(found).containsExactlyElementsOf(keys);
            assertThat(clients.getFirst().call("EXPIRE", keys.getFirst(), "1000"))
                    .isEqualTo(":1");
            for (RedisSocket client : clients) {
                assertThat(client.call("DBSIZE")).isEqualTo(":" + KEYS);
                assertThat(client.call("INFO", "keyspace")).contains("db0:keys=" + KEYS + ",expires=1,");
            }

            String forgotten = cursor(clients.getFirst().call("SCAN", "0"));
            cluster.stop("a");
            cluster.awaitReady("c");
            assertThat(clients.getLast().call("SCAN", forgotten)).isEqualTo("-ERR invalid cursor");
            assertThat(clients.getLast().call("WAIT", "2", "200"))
                    .as("one node is away")
                    .isEqualTo(":1");

            cluster.stop("b");
            for (int i = 0; i < 3; i++) { // The first one may still find a leader, which then steps down.
                assertThat(incrementWithinThreeSeconds(clients.getLast(), ticker))
                        .matches("-(LOADING|UNKNOWN) .*");
            }
            for (RedisSocket client : clients) {
                client.close();
            }
        }
    }

    /** Returns the reply. The node's clock stops short of three seconds, so a later reply never comes. */
    private static String incrementWithinThreeSeconds(RedisSocket client, PausedTicker ticker) throws IOException {
        ticker.pause();
        try {
            client.sendAll(List.of(List.of("PING"), List.of("INCR", "n")));
            assertThat(client.reply()).as("the node has read both commands").isEqualTo("+PONG");
            ticker.advance(WITHIN_THREE_SECONDS);
            return client.reply();
        } finally {
            ticker.resume();
        }
    }

    private static String cursor(String reply) {
        Matcher cursor = Pattern.compile("^\\*2 \\$\\d+ (\\d+) ").matcher(reply);
        assertThat(cursor.find()).as(reply).isTrue();
        return cursor.group(1);
    }
}
