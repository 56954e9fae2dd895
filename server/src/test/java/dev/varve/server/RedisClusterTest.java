package dev.varve.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.server.resp.RedisSocket;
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

    @Test
    void anyNodeContinuesAScanAndRepliesWithoutAMajorityToo(@TempDir Path directory) throws Exception {
        ClusterSettings.Address free = new ClusterSettings.Address("127.0.0.1", 0);
        try (HttpCluster cluster = new HttpCluster(directory, options -> options.resp(free))) {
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
                String reply = clients.get(i % 3).call("SCAN", cursor);
                cursor = cursor(reply);
                Matcher key = Pattern.compile("key:\\d+").matcher(reply);
                while (key.find()) {
                    found.add(key.group());
                }
            }
            assertThat(found).containsExactlyElementsOf(keys);

            String forgotten = cursor(clients.getFirst().call("SCAN", "0"));
            cluster.stop("a");
            cluster.awaitReady("c");
            assertThat(clients.getLast().call("SCAN", forgotten)).isEqualTo("-ERR invalid cursor");
            assertThat(clients.getLast().call("WAIT", "2", "200"))
                    .as("one node is away")
                    .isEqualTo(":1");

            // Otherwise clients would close the connection and send the command again.
            cluster.stop("b");
            for (int i = 0; i < 3; i++) { // The first one may still find a leader, which then steps down.
                long begin = System.nanoTime();
                assertThat(clients.getLast().call("INCR", "n")).matches("-(LOADING|UNKNOWN) .*");
                assertThat(Duration.ofNanos(System.nanoTime() - begin)).isLessThan(Duration.ofSeconds(3));
            }
            for (RedisSocket client : clients) {
                client.close();
            }
        }
    }

    private static String cursor(String reply) {
        Matcher cursor = Pattern.compile("^\\*2 \\$\\d+ (\\d+) ").matcher(reply);
        assertThat(cursor.find()).as(reply).isTrue();
        return cursor.group(1);
    }
}
