package dev.varve.cli.backup;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.cli.Shell;
import dev.varve.client.CollectionPart;
import dev.varve.client.Entry;
import dev.varve.client.VarveClient;
import dev.varve.client.WriteBatch;
import dev.varve.http.options.ServerOptions;
import dev.varve.redis.StringItem;
import dev.varve.server.VarveServer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** The log listing and the return of keys treat a chunked string as any other string. */
@Tag("proof")
@Timeout(300)
class LongStringsBackupTest {

    private static final int MEDIUM = 300_000;
    private static final int LONG = StringItem.WHOLE_BYTES_MAX + 1;

    @TempDir
    private Path directory;

    private final Shell shell = new Shell();
    private VarveServer server;
    private VarveClient client;
    private String url;
    private String repository;

    @BeforeEach
    void backUp() {
        server = VarveServer.start(ServerOptions.builder(directory.resolve("data"))
                .http("127.0.0.1", 0)
                .build());
        url = "http://127.0.0.1:" + server.httpAddress().getPort();
        client = VarveClient.connect(url);
        repository = directory.resolve("repository").toString();
        shell.environment.putAll(Map.of("VARVE_URL", url, "TMPDIR", directory.toString()));
        putChunked("medium", MEDIUM, "x");
        putChunked("long", LONG, "x");
        client.put(bytes("short"), bytes("x"));
        assertThat(shell.run("backup", "create", repository)).as(shell::err).isZero();
    }

    @AfterEach
    void stop() {
        client.close();
        server.close();
    }

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    private void putChunked(String key, int length, String lastByte) {
        List<List<byte[]>> items = new StringItem(length - 1, bytes(lastByte), length).asPart();
        client.write(new WriteBatch().put(new CollectionPart(bytes(key), "string", 0, items, Duration.ofDays(1))));
    }

    private static byte[] value(int length) {
        byte[] value = new byte[length];
        value[length - 1] = 'x';
        return value;
    }

    private String undo(String... options) {
        List<String> line = new ArrayList<>(List.of("restore", repository, "--into", url, "--all", "--yes"));
        line.addAll(List.of(options));
        assertThat(shell.run(line.toArray(String[]::new)))
                .as(() -> shell.out() + shell.err())
                .isZero();
        return shell.out();
    }

    private void assertBack() {
        Map.of("medium", MEDIUM, "long", LONG).forEach((key, length) -> {
            Entry entry = Objects.requireNonNull(client.getEntry(bytes(key)));
            assertThat(Arrays.mismatch(entry.value(), value(length))).isEqualTo(-1);
            assertThat(entry.ttl()).isNotNull();
        });
    }

    @Test
    void lostStringsComeBackAlsoInAMerge() {
        client.deletePrefix(new byte[0]);
        assertThat(undo("--merge")).containsPattern("missing +3 ");
        assertBack();
    }

    @Test
    void stringsAreComparedByTheirBytesAndReplacedOnlyOnRequest() {
        client.put(bytes("medium"), value(MEDIUM));
        putChunked("short", 1, "x");
        assertThat(undo()).containsPattern("same +3 ");

        putChunked("medium", LONG, "x");
        putChunked("long", LONG, "y");
        assertThat(undo()).containsPattern("different +2 ");
        assertThat(undo("--overwrite")).endsWith("2 keys were written.\n");
        assertBack();
    }

    @Test
    void theLogShowsTheLength() throws InterruptedException {
        putChunked("later", 999, "x");
        Shell running = new Shell();
        running.environment.putAll(shell.environment);
        Thread run = Thread.ofPlatform()
                .daemon()
                .start(() -> running.run("backup", "run", repository, "--interval", "50ms"));
        try {
            while (shell.run("backup", "log", repository) != 0 || !shell.out().contains("later")) {
                assertThat(run.join(Duration.ofMillis(50))).as(running::err).isFalse();
            }
        } finally {
            run.interrupt();
            run.join();
        }
        assertThat(shell.out()).contains("later  999 bytes");
    }
}
