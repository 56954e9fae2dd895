package dev.varve.redisserver.resp;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.RespOptions;
import dev.varve.http.options.ServerOptions;
import dev.varve.server.VarveServer;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.time.Duration;
import java.util.HexFormat;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(120)
class ScriptCommandsTest {

    private static final String SET = "return redis.call('set', KEYS[1], ARGV[1])";
    private static final String ENDLESS = "redis.call('set', KEYS[1], 1) while true do end";

    @TempDir
    private Path directory;

    private VarveServer start(Duration timeLimit) {
        return VarveServer.start(ServerOptions.builder(directory)
                .http("127.0.0.1", 0)
                .resp(new ClusterSettings.Address("127.0.0.1", 0))
                .respOptions(new RespOptions(null, "varve", 16, timeLimit, 4 << 20))
                .build());
    }

    private static RedisSocket connect(VarveServer server) throws IOException {
        return new RedisSocket(Objects.requireNonNull(server.respAddress()).getPort());
    }

    @Test
    void aTransactionLoadsItsScriptsOnlyIfItRuns() throws Exception {
        String name = "e0e1f9fabfc9d4800c877a703b823ac0578ff8db";
        try (VarveServer server = start(Duration.ofMinutes(1));
                RedisSocket client = connect(server)) {
            for (boolean aborted : List.of(true, false)) {
                client.call("WATCH", "k");
                client.call("SET", aborted ? "k" : "other", "1");
                client.call("MULTI");
                client.call("SCRIPT", "EXISTS", name);
                client.call("EVAL", "return 1", "0");
                client.call("EVALSHA", name, "0");
                assertThat(client.callAll(List.of(List.of("EXEC"), List.of("EVALSHA", name, "0"))))
                        .satisfiesExactly(
                                exec -> assertThat(exec.text()).isEqualTo(aborted ? "*-1" : "*3"),
                                call -> assertThat(call.text()).startsWith(aborted ? "-NOSCRIPT" : ":1"));
                assertThat(client.call("SCRIPT", "EXISTS", name)).isEqualTo(aborted ? "*1 :0" : "*1 :1");
            }
        }
    }

    @Test
    void scriptsAreLoadedCalledAndFlushed() throws Exception {
        try (VarveServer server = start(Duration.ofMinutes(1));
                RedisSocket client = connect(server)) {
            String name = client.call("SCRIPT", "LOAD", SET).substring("$40 ".length());
            client.call("SELECT", "2");
            assertThat(client.call("EVALSHA", name.toUpperCase(Locale.ROOT), "2", "k", "", "v"))
                    .isEqualTo("+OK");
            assertThat(client.call("EVAL_RO", "return redis.call('get', 'k')", "0"))
                    .isEqualTo("$1 v");
            assertThat(client.call("EVALSHA_RO", name, "1", "k", "w")).startsWith("-ERR Write commands are not");
            assertThat(client.call("EVAL", "#!lua flags=no-writes\n" + SET, "1", "k", "w"))
                    .startsWith("-ERR Write commands are not")
                    .endsWith("@user_script:2.");
            assertThat(client.call("EVAL_RO", "#!lua\nreturn 1", "0")).startsWith("-ERR Can not execute a script");
            assertThat(client.call("EVAL", SET, "2", "k")).startsWith("-ERR Number of keys can't be greater");
            assertThat(client.call("EVAL", "return #('x'):rep(5e6)", "0")).contains("--script-memory-limit");
            assertThat(client.call("EVAL_RO", "return ('x'):rep(1e6)", "0")).startsWith("$1000000 x");
            assertThat(client.call("EVAL", "local t = {} t[1] = t return t", "0"))
                    .endsWith("*1 -ERR reached lua stack limit");
            String large = client.call("SCRIPT", "LOAD", "return 7 --" + "x".repeat(100_000));
            assertThat(client.call("EVALSHA", large.substring("$40 ".length()), "0"))
                    .isEqualTo(":7");

            assertThat(client.call("SCRIPT", "KILL")).startsWith("-NOTBUSY ");
            assertThat(client.call("SCRIPT", "EXISTS", name, "0")).isEqualTo("*2 :1 :0");
            assertThat(client.call("SCRIPT", "FLUSH")).isEqualTo("+OK");
            assertThat(client.call("INFO", "memory")).contains("number_of_cached_scripts:0");
            assertThat(client.call("EVALSHA", name, "0")).startsWith("-NOSCRIPT ");
        }
    }

    @Test
    void anEndlessScriptFailsAloneInAPipelineAndWithItsTransaction() throws Exception {
        try (VarveServer server = start(Duration.ofMillis(100));
                RedisSocket client = connect(server)) {
            List<String> endless = List.of("EVAL", ENDLESS, "1", "k");
            List<String> count = List.of("INCR", "n");

            assertThat(client.callAll(List.of(count, endless, count)))
                    .extracting(RedisSocket.Reply::flat)
                    .containsExactly(
                            ":1",
                            "-ERR the script has run longer than the limit of 100 ms (--script-time-limit); nothing was"
                                    + " written",
                            ":2");
            assertThat(client.callAll(List.of(List.of("MULTI"), count, endless, List.of("EXEC")))
                            .getLast()
                            .flat())
                    .contains("--script-time-limit");
            assertThat(client.call("EVAL_RO", "while true do end", "0")).contains("--script-time-limit");
            assertThat(client.call("MGET", "k", "n")).isEqualTo("*2 $-1 $1 2");
        }
    }

    @Test
    void scriptKillEndsAReadOnlyScriptInAPipeline() throws Exception {
        try (VarveServer server = start(Duration.ofMinutes(10));
                RedisSocket client = connect(server);
                RedisSocket killer = connect(server);
                ExecutorService thread = Executors.newSingleThreadExecutor()) {
            Future<List<RedisSocket.Reply>> replies = thread.submit(
                    () -> client.callAll(List.of(List.of("GET", "k"), List.of("EVAL_RO", "while true do end", "0"))));
            while (!killer.call("SCRIPT", "KILL").equals("+OK")) {
                assertThat(replies).isNotDone();
            }

            assertThat(replies.get())
                    .extracting(RedisSocket.Reply::flat)
                    .containsExactly("$-1", "-ERR Script killed by user with SCRIPT KILL");
        }
    }

    @Test
    void aTransactionWithMuchTextIsNotCompiledOnTheEventLoop() throws Exception {
        String padding = " --" + "x".repeat(30_000);
        String wrong = "return )" + padding;
        String name = HexFormat.of()
                .formatHex(MessageDigest.getInstance("SHA-1").digest(wrong.getBytes(StandardCharsets.US_ASCII)));
        try (VarveServer server = start(Duration.ofMinutes(1));
                RedisSocket client = connect(server)) {
            List<RedisSocket.Reply> replies = client.callAll(List.of(
                    List.of("MULTI"),
                    List.of("EVAL", "return 1" + padding, "0"),
                    List.of("EVAL_RO", "return 2" + padding, "0"),
                    List.of("SCRIPT", "LOAD", wrong),
                    List.of("SCRIPT", "EXISTS", name), // The event loop answers it, before the error is known.
                    List.of("EXEC")));

            assertThat(replies.getLast().flat())
                    .startsWith("*4 :1 :2 -ERR Error compiling script")
                    .endsWith("*1 :1");
            assertThat(client.call("SCRIPT", "EXISTS", name)).isEqualTo("*1 :0");
        }
    }
}
