package dev.varve.cli.insight;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.cli.ExitCode;
import dev.varve.cli.Shell;
import dev.varve.client.VarveClient;
import dev.varve.http.options.InsightOptions;
import dev.varve.http.options.ServerOptions;
import dev.varve.server.VarveServer;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** {@code top}, {@code slow} and {@code du} against a server in this process, on which every request counts as slow. */
class RealServerTest {

    @TempDir
    private static Path data;

    private static VarveServer server;

    private final Shell shell = new Shell();

    @BeforeAll
    static void start() {
        server = VarveServer.start(ServerOptions.builder(data)
                .http("127.0.0.1", 0)
                .nodeId("node1")
                .insight(new InsightOptions(Duration.ZERO, false))
                .build());
        try (VarveClient client = VarveClient.connect(url())) {
            client.put("logs/1".getBytes(UTF_8), new byte[9_000]);
            client.put("shop/1".getBytes(UTF_8), new byte[988]);
        }
    }

    @AfterAll
    static void stop() {
        server.close();
    }

    private static String url() {
        return "http://127.0.0.1:" + server.httpAddress().getPort();
    }

    @BeforeEach
    void connect() {
        shell.environment.put("VARVE_URL", url());
    }

    private String out(String... arguments) {
        assertThat(shell.run(arguments)).as(shell.err()).isEqualTo(ExitCode.OK);
        return shell.out();
    }

    @Test
    void theCommandsShowTheServer() {
        assertThat(out("du")).containsPattern("(?s)90% +█+ +logs/\n.*10% +█+ +shop/\n");
        assertThat(out("slow", "--limit", "256")).contains("logs/1", "127.0.0.1:", "Largest stage");
        assertThat(out("top")).contains("single server node1").containsPattern("\nnode1 +leader ");
        assertThat(out("top", "-o", "json")).contains("\"nodes\":[{\"node\":\"node1\"");
    }

    @Test
    void duEndsFoldersAtSlashesAndColons(@TempDir Path directory) {
        try (VarveServer own = VarveServer.start(
                ServerOptions.builder(directory).http("127.0.0.1", 0).build())) {
            String url = "http://127.0.0.1:" + own.httpAddress().getPort();
            shell.environment.put("VARVE_URL", url);
            try (VarveClient client = VarveClient.connect(url)) {
                for (int i = 0; i < 10; i++) {
                    client.put(("mail:trace:" + i).getBytes(UTF_8), new byte[100]);
                }
                client.put("conf/1".getBytes(UTF_8), new byte[100]);
                client.put("conf/2".getBytes(UTF_8), new byte[100]);
                assertThat(out("du")).containsPattern("NAME\n.* 10 .* mail:\n.* 2 .* conf/\n");
                assertThat(out("du", "--separator", "/")).contains("conf/\n", "mail:trace:1\n");

                client.put("conf/a:3".getBytes(UTF_8), new byte[2_000]);
                assertThat(out("du")).containsPattern("NAME\n.* 3 .* conf/\n.* 10 .* mail:\n");
                assertThat(out("du", "conf/")).contains("conf/a:\n", "conf/1\n");
            }
        }
    }

    @Test
    void aMissingRightIsNamedWithItsRemedy() {
        String reader = out("user", "add", "reader", "--read", "shop/", "--data", data.toString());
        String monitor = out("user", "add", "monitor", "--read", "shop/", "--monitor", "--data", data.toString());

        shell.environment.put("VARVE_SECRET", reader.strip());
        for (String command : new String[] {"top", "slow", "du"}) {
            assertThat(shell.run(command)).isEqualTo(ExitCode.FAILED);
            assertThat(shell.err()).contains("'reader'", "right monitor", "'varve user grant NAME --monitor");
            assertThat(shell.err()).doesNotContain("Give a PREFIX");
        }
        shell.environment.put("VARVE_SECRET", monitor.strip());
        assertThat(shell.run("du")).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("may not read", "Give a PREFIX that you may read", "--read \"\"");
        assertThat(out("ls", "--folders", "-o", "raw")).isEqualTo("shop/\n");
        assertThat(out("ls", "--folders", "--after", "shop/", "-o", "raw")).isEmpty();
        assertThat(shell.run("ls", "logs/", "--folders")).isNotEqualTo(ExitCode.OK);
        assertThat(shell.err()).contains("may not read");
        assertThat(out("du", "shop/")).contains("shop/1");
        assertThat(out("slow", "--limit", "256")).contains("shop/1", "(hidden)").doesNotContain("logs/");
        assertThat(out("top")).doesNotContain("logs/");
    }
}
