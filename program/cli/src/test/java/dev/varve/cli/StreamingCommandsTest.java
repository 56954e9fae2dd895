package dev.varve.cli;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.client.PrefixCopy;
import dev.varve.client.VarveClient;
import dev.varve.client.Watch;
import dev.varve.http.options.ServerOptions;
import dev.varve.server.VarveServer;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Random;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Large values in {@code put}, {@code get} and the client, against a real server. */
@Tag("proof")
@Timeout(120)
class StreamingCommandsTest {

    private static final int STRING_BYTES_MAX = 65 << 20;

    private final Shell shell = new Shell();
    private VarveServer server;
    private String url;
    private Path file;

    @BeforeEach
    void start(@TempDir Path directory) {
        server = VarveServer.start(ServerOptions.builder(directory.resolve("data"))
                .http("127.0.0.1", 0)
                .maxStringBytes(STRING_BYTES_MAX)
                .build());
        url = "http://127.0.0.1:" + server.httpAddress().getPort();
        shell.environment.put("VARVE_URL", url);
        file = directory.resolve("value");
    }

    @AfterEach
    void stop() {
        server.close();
    }

    private void run(int exitCode, String... arguments) {
        assertThat(shell.run(arguments)).as(shell::err).isEqualTo(exitCode);
    }

    private Path zeros(int length) throws IOException {
        try (RandomAccessFile sparse = new RandomAccessFile(file.toFile(), "rw")) {
            sparse.setLength(length);
        }
        return file;
    }

    @Test
    void aFileAndAPipeComeBackUnchanged() throws IOException {
        byte[] value = new byte[9 << 20];
        new Random(1).nextBytes(value);
        run(ExitCode.OK, "put", "file", "--file", Files.write(file, value).toString());
        shell.input(value);
        run(ExitCode.OK, "put", "pipe", "--if-absent");
        run(ExitCode.CONDITION, "put", "pipe", "--if-absent");
        run(
                ExitCode.FAILED,
                "put",
                "file",
                "--file",
                zeros(STRING_BYTES_MAX + 1).toString());
        assertThat(shell.err()).contains("--max-string-bytes");

        for (String key : new String[] {"file", "pipe"}) {
            run(ExitCode.OK, "get", key);
            assertThat(Arrays.mismatch(shell.outBytes(), value)).isEqualTo(-1);
        }
    }

    @Test
    void aStringAboveEveryValueLimitIsWatchedCopiedAndShown() throws IOException {
        byte[] key = "k".getBytes(UTF_8);
        try (VarveClient client = VarveClient.connect(url);
                Watch watch = client.watchWithSizes(key, null)) {
            String revision = client.put(key, zeros(STRING_BYTES_MAX));
            assertThat(watch.next().revision()).isEqualTo(revision);
            assertThat(watch.collections().getFirst().size()).isEqualTo(STRING_BYTES_MAX);
            try (PrefixCopy copy = client.copy(key)) {
                assertThat(copy.entries().get(key).length).isEqualTo(STRING_BYTES_MAX);
            }
            run(ExitCode.OK, "get", "k", "-o", "table");
            assertThat(shell.out() + shell.err()).contains("(string, ", "-o raw");
            run(ExitCode.OK, "get", "k", "-o", "json");
            assertThat(shell.out()).startsWith("{\"key\":\"k\",\"type\":\"string\",\"items\":[[");

            client.put(key, zeros(0));
            assertThat(client.get(key)).isEmpty();
        }
    }
}
