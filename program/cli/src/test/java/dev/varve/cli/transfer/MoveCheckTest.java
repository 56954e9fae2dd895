package dev.varve.cli.transfer;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.cli.ExitCode;
import dev.varve.protocol.FindingsReport;
import dev.varve.transfer.check.CommandSupport;
import dev.varve.transfer.redis.RedisAddress;
import dev.varve.transfer.redis.RedisConnection;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** {@code import --check} against a real Redis. */
class MoveCheckTest extends RedisFixture {

    /** Returns the severity and the id of each finding that needs action. */
    private List<String> check(int exitCode, String url) {
        run(exitCode, "import", url, "--all-databases", "--check", "-o", "json");
        return FindingsReport.parse(shell.out()).findings().stream()
                .filter(finding -> finding.needsAction())
                .map(finding -> finding.severity().text() + " " + finding.id())
                .toList();
    }

    @Test
    void theCheckKnowsTheCommandsOfTheServer() throws Exception {
        try (RedisConnection varve = connect(varve())) {
            List<String> commands = reply(varve, "COMMAND LIST").stream()
                    .filter(name -> !name.matches("acl\\|(setuser|deluser|genpass|dryrun|load|save|log)"))
                    .toList();
            assertThat(CommandSupport.supported()).containsExactlyInAnyOrderElementsOf(commands);
        }
    }

    @Test
    @Tag("proof")
    void whatWouldNotWorkIsListedWithItsRemedy() throws Exception {
        RedisAddress redis = startRedis("databases 20", "user app on >s3cret ~app:* +@read +select");
        String url = as("default", redis);
        send(redis, "SET app:1 a", "RPUSH app:jobs a b", "CLIENT UNPAUSE", "CONFIG SET notify-keyspace-events Egx");
        run(ExitCode.OK, "import", url, "--check");
        assertThat(shell.out().replaceAll("\\s+", " "))
                .contains("would copy 2 keys", "'app:jobs' (list, 2 B)", "CLIENT UNPAUSE (1 call)", "2 users")
                .endsWith("Nothing needs action. ");

        send(
                redis,
                "SWAPDB 8 9",
                "RPUSH big " + "x".repeat(9_000_000),
                "SADD " + "k".repeat(5000) + " a",
                "SET  empty");
        send(redis, "CONFIG SET maxmemory 1gb", "CONFIG SET maxmemory-policy allkeys-lru");
        send(redis, "CONFIG SET notify-keyspace-events KEAm", "SELECT 17", "SET far 1");
        assertThat(check(ExitCode.FAILED, url))
                .containsExactlyInAnyOrder(
                        "error command",
                        "error database",
                        "error key",
                        "error long-key",
                        "warning large-value",
                        "warning eviction",
                        "warning events");
        assertThat(shell.out()).contains("SWAPDB (1 call)", "'big' (list, 8.6 MiB)", "--max-value-bytes");
        assertThat(check(ExitCode.FAILED, as("app", redis)))
                .containsExactlyInAnyOrder("error forbidden", "warning unchecked", "warning follow-rights");
        assertThat(stored()).isEmpty();
    }

    /** The Redis of the other tests has no modules. */
    @Test
    void modulesAreFoundByTheirNamesCommandsAndKeys() throws Exception {
        String calls = "cmdstat_JSON.SET:calls=1200,usec=1\r\ncmdstat_arset:calls=1\r\ncmdstat_swapdb:calls=0";
        Map<String, String> replies = Map.of(
                "INFO commandstats", "$" + calls.length() + "\r\n" + calls,
                "MODULE LIST", "*1\r\n*2\r\n$4\r\nname\r\n$6\r\nReJSON",
                "SCAN 0", "*2\r\n$1\r\n0\r\n*1\r\n$3\r\ndoc",
                "TYPE doc", "+ReJSON-RL");
        try (ServerSocket listener = new ServerSocket(0, 3, InetAddress.getLoopbackAddress())) {
            for (int connections = 0; connections < 3; connections++) {
                Thread.ofVirtual().start(() -> answer(listener, replies));
            }
            assertThat(check(ExitCode.FAILED, "redis://127.0.0.1:" + listener.getLocalPort()))
                    .containsExactly(
                            "error command", "error command", "error type", "warning module", "warning follow");
        }
        assertThat(shell.out())
                .contains("JSON.SET (1,200 calls)", "JSON documents", "ARSET", "support arrays", "1 ReJSON-RL")
                .doesNotContain("SWAPDB");
    }
}
