package dev.varve.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.redisserver.resp.RedisSocket;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.util.HexFormat;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Tag("proof")
@Timeout(180)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@SuppressWarnings("NullAway.Init")
class SharedScriptsClusterTest {

    /** Makes a script so long that it is compiled later, and travels in pieces. */
    private static final String PADDING = " --" + "x".repeat(600_000);

    private ShardedCluster cluster;

    @BeforeAll
    void start(@TempDir Path directory) throws IOException {
        cluster = new ShardedCluster(directory, 3, options -> options);
        cluster.connectThroughProxies();
        cluster.startAll();
    }

    @BeforeEach
    void flush() {
        ShardedCluster.until("all nodes share a script", () -> {
            String name = load("a", "return 0");
            return cluster.nodes().stream().allMatch(node -> cached(node) > 0 && exists(node, name));
        });
        assertThat(call("a", "SCRIPT", "FLUSH")).isEqualTo("+OK");
        ShardedCluster.until(
                "all caches are empty", () -> cluster.nodes().stream().allMatch(node -> cached(node) == 0));
    }

    @AfterAll
    void stop() {
        cluster.close();
    }

    /** Repeats a command while there is no leader. */
    private String call(String node, String... command) {
        try (RedisSocket client = cluster.redis(node)) {
            String reply = client.call(command);
            for (int i = 0; i < 1000 && reply.matches("-(LOADING|UNKNOWN) .*"); i++) {
                reply = client.call(command);
            }
            return reply;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private String load(String node, String script) {
        return call(node, "SCRIPT", "LOAD", script).substring("$40 ".length());
    }

    private boolean exists(String node, String name) {
        return call(node, "SCRIPT", "EXISTS", name).equals("*1 :1");
    }

    /** Counts the scripts of a node without making it fetch any. */
    private int cached(String node) {
        return Integer.parseInt(
                call(node, "INFO", "memory").replaceAll("(?s).*number_of_cached_scripts:(\\d+).*", "$1"));
    }

    private static String sha1(String script) throws Exception {
        return HexFormat.of()
                .formatHex(MessageDigest.getInstance("SHA-1").digest(script.getBytes(StandardCharsets.US_ASCII)));
    }

    @Test
    void aLoadedScriptSurvivesItsNodeAndARollingRestart() throws IOException {
        String small = load("a", "return 1");
        String large = load("a", "return 2" + PADDING);
        try (RedisSocket client = cluster.redis("a")) {
            client.call("MULTI");
            client.call("SCRIPT", "LOAD", "return 3");
            assertThat(client.call("EXEC")).startsWith("*1 $40 ");
        }
        assertThat(cached("b")).isEqualTo(3);

        for (String node : cluster.nodes()) {
            cluster.stop(node);
            String other = node.equals("c") ? "a" : "c";
            assertThat(call(other, "EVALSHA", small, "0")).isEqualTo(":1");
            assertThat(call(other, "EVALSHA_RO", large, "0")).isEqualTo(":2");
            cluster.start(node);
            cluster.awaitReady(node);
            ShardedCluster.until(node + " has the scripts again", () -> cached(node) == 3);
        }
    }

    @Test
    void aNodeFetchesTheScriptsOfEvalInTheOrderOfItsCommands() throws Exception {
        for (int i = 1; i <= 3; i++) {
            assertThat(call("a", "EVAL_RO", "return " + i, "0")).isEqualTo(":" + i);
        }
        try (RedisSocket client = cluster.redis("b")) {
            List<List<String>> commands = List.of(
                    List.of("ECHO", "first"),
                    List.of("EVALSHA_RO", sha1("return 1"), "0"),
                    List.of("EVALSHA", sha1("unknown"), "0"),
                    List.of("SCRIPT", "EXISTS", sha1("unknown"), sha1("return 2"), "short"),
                    List.of("MULTI"),
                    List.of("EVALSHA_RO", sha1("return 3"), "0"),
                    List.of("EXEC"),
                    List.of("ECHO", "last"));
            client.sendAll(commands);

            for (String reply :
                    List.of("$5 first", ":1", "-NOSCRIPT ", "*3 :0 :1 :0", "+OK", "+QUEUED", "*1 :3", "$4 last")) {
                assertThat(client.reply()).startsWith(reply);
            }
        }
    }

    @Test
    void aScriptThatDoesNotCompileReachesNoNode() throws Exception {
        for (String broken : List.of("return return", "return return" + PADDING)) {
            assertThat(call("a", "SCRIPT", "LOAD", broken)).startsWith("-ERR Error compiling");
            for (String node : cluster.nodes()) {
                assertThat(exists(node, sha1(broken))).as(node).isFalse();
            }
        }
    }

    @Test
    void aFlushReachesAllNodesAndKeepsLaterScripts() throws Exception {
        String flushed = load("a", "return 1");
        try (RedisSocket client = cluster.redis("b")) {
            client.call("MULTI");
            client.call("SCRIPT", "FLUSH");
            client.call("SCRIPT", "LOAD", "return 2");
            assertThat(client.call("EXEC")).startsWith("*2 +OK ");
        }
        for (String node : cluster.nodes()) {
            assertThat(call(node, "SCRIPT", "EXISTS", flushed, sha1("return 2")))
                    .as(node)
                    .isEqualTo("*2 :0 :1");
        }
    }

    @Test
    void aNodeThatHasMissedAFlushBringsNoScriptBack() {
        String flushed = load("c", "return 1");
        String kept;
        cluster.freeze("c");
        try {
            assertThat(call("a", "SCRIPT", "FLUSH")).isEqualTo("+OK");
            kept = load("a", "return 2");
        } finally {
            cluster.thaw();
        }

        assertThat(exists("a", flushed)).isFalse();
        ShardedCluster.until("c has learned of the flush", () -> !exists("c", flushed));
        ShardedCluster.until("c has the later script", () -> exists("c", kept));
        assertThat(exists("b", flushed)).isFalse();
    }
}
