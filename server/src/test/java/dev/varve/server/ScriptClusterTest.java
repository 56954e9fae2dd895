package dev.varve.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.server.resp.RedisSocket;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Tag("proof")
@Timeout(300)
class ScriptClusterTest {

    private static final String ADD = "redis.call('sadd', KEYS[1], ARGV[1]) return redis.call('smembers', KEYS[1])";

    @TempDir
    private Path directory;

    @Test
    void aScriptThatAFollowerKnowsRunsUnderEveryLeader() throws Exception {
        ClusterSettings.Address free = new ClusterSettings.Address("127.0.0.1", 0);
        RespOptions patient = new RespOptions(null, "varve", 16, Duration.ofMinutes(1), 4 << 20);
        try (HttpCluster cluster =
                new HttpCluster(directory, options -> options.resp(free).respOptions(patient))) {
            cluster.startAll();
            String leader = cluster.leader("a");
            List<String> followers = new ArrayList<>(HttpCluster.NODES);
            followers.remove(leader);
            try (RedisSocket first = new RedisSocket(cluster.resp(followers.getFirst()));
                    RedisSocket second = new RedisSocket(cluster.resp(followers.getLast()))) {
                // Each follower knows a script that the other lacks, whichever of them leads next.
                String firstName = first.call("SCRIPT", "LOAD", ADD).substring("$40 ".length());
                String secondName = second.call("SCRIPT", "LOAD", ADD + " ").substring("$40 ".length());
                assertThat(second.call("EVALSHA", firstName, "1", "s", "a")).startsWith("-NOSCRIPT ");
                assertThat(settled(first, "EVALSHA", firstName, "1", "s", "a")).isEqualTo("*1 $1 a");
                assertThat(settled(first, "EVAL", "redis.call('del', 's') return ('x'):rep(1e7)", "0"))
                        .contains("--script-memory-limit");

                cluster.stop(leader);

                assertThat(settled(first, "EVALSHA", firstName, "1", "s", "b")).isEqualTo("*2 $1 a $1 b");
                assertThat(settled(second, "EVALSHA", secondName, "1", "s", "c"))
                        .isEqualTo("*3 $1 a $1 b $1 c");
            }
        }
    }

    /** Repeats a command while there is no leader. */
    private static String settled(RedisSocket client, String... command) throws IOException {
        String reply = client.call(command);
        for (int i = 0; i < 1000 && reply.matches("-(LOADING|UNKNOWN) .*"); i++) {
            reply = client.call(command);
        }
        return reply;
    }
}
