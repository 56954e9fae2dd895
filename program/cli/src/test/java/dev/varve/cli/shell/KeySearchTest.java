package dev.varve.cli.shell;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.cli.KeyEncoding;
import dev.varve.cli.Shell;
import dev.varve.client.VarveClient;
import dev.varve.client.WriteBatch;
import dev.varve.http.options.ServerOptions;
import dev.varve.server.VarveServer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class KeySearchTest {

    private static final Duration PATIENCE = Duration.ofSeconds(60);

    /** Returns the proposals, each key with the blank that the shell adds after it. */
    private static List<String> find(KeySearch keys, String typed) {
        return keys.find(typed, KeyEncoding.UTF8).stream()
                .map(key -> key.text() + (key.folder() ? "" : " "))
                .toList();
    }

    @Test
    void keysAreCompletedFolderByFolder(@TempDir Path data) {
        try (VarveServer server = VarveServer.start(
                ServerOptions.builder(data).http("127.0.0.1", 0).build())) {
            String url = "http://127.0.0.1:" + server.httpAddress().getPort();
            WriteBatch batch = new WriteBatch();
            for (int i = 100; i < 700; i++) {
                batch.put(("app/logs/" + i).getBytes(UTF_8), new byte[0]);
                batch.put(("user:" + i + ":name").getBytes(UTF_8), new byte[0]);
            }
            Stream.of("app/conf", "app/\033[2J", "app/\u202e", "city", "zoo")
                    .forEach(key -> batch.put(key.getBytes(UTF_8), new byte[0]));
            try (VarveClient client = VarveClient.connect(url)) {
                client.write(batch);
            }
            try (KeySearch keys = new KeySearch(Map.of("VARVE_URL", url), PATIENCE)) {
                assertThat(find(keys, "")).containsExactly("app/", "city ", "user:", "zoo ");
                assertThat(find(keys, "app/")).containsExactly("app/conf ", "app/logs/");
                assertThat(find(keys, "user:100")).containsExactly("user:100:");
                assertThat(find(keys, "app/logs/"))
                        .hasSize(51)
                        .startsWith("app/logs/100 ")
                        .endsWith("app/logs/699 ");
            }

            Shell shell = new Shell();
            shell.run("user", "add", "app", "--read", "app/logs/", "--url", url, "--data", data.toString());
            try (KeySearch keys = new KeySearch(
                    Map.of("VARVE_URL", url, "VARVE_SECRET", shell.out().strip()), PATIENCE)) {
                assertThat(find(keys, "")).containsExactly("app/");
                assertThat(find(keys, "app/")).containsExactly("app/logs/");
            }
        }
    }
}
