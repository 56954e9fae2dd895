package dev.varve.cli.bucket;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.cli.ExitCode;
import dev.varve.cli.Shell;
import dev.varve.client.VarveClient;
import dev.varve.http.options.ServerOptions;
import dev.varve.server.VarveServer;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Random;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The commands with a real server and a fake bucket. {@code packaging/tests/buckets} uses real stores. */
@Tag("proof")
class BucketCommandsTest {

    private static final String REPOSITORY = "s3://bucket/kv";
    private static final int WAIT_MILLIS_MAX = 120_000;

    private final Shell shell = new Shell();
    private final Random random = new Random(1);
    private Path directory;
    private FakeBucket bucket;
    private VarveServer server;
    private VarveClient client;

    @BeforeEach
    void start(@TempDir Path temporary) throws IOException {
        directory = temporary;
        bucket = new FakeBucket();
        server = VarveServer.start(ServerOptions.builder(directory.resolve("data"))
                .http("127.0.0.1", 0)
                .build());
        String url = "http://127.0.0.1:" + server.httpAddress().getPort();
        client = VarveClient.connect(url);
        shell.environment.putAll(FakeBucket.KEYS);
        shell.environment.putAll(Map.of(
                "VARVE_URL", url, "VARVE_S3_ENDPOINT", bucket.endpoint().toString(), "TMPDIR", directory.toString()));
    }

    @AfterEach
    void stop() {
        client.close();
        server.close();
        bucket.close();
    }

    /** The plain repository shows that the search would find them. Random bytes survive compression. */
    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void keysAndValuesAreVisibleOnlyWithoutEncryption(boolean encrypted) throws Exception {
        if (encrypted) {
            useNewKey();
        }
        byte[] inBackup = bytes(32);
        byte[] inArchive = bytes(32);
        byte[] value = bytes(20_000);
        client.put(inBackup, value);
        Thread run = Thread.ofPlatform().start(() -> shell.run("backup", "run", REPOSITORY, "--interval", "50ms"));
        try {
            awaitObject("kv/backups/", 0, run);
            client.put(inArchive, value);
            awaitObject("kv/log/", value.length, run);
        } finally {
            run.interrupt();
            run.join();
        }

        String part = text(value).substring(100, 132);
        assertThat(List.of(
                        objects("kv/files/").contains(text(inBackup)),
                        objects("kv/files/").contains(part),
                        objects("kv/log/").contains(text(inArchive)),
                        objects("kv/log/").contains(part)))
                .containsOnly(!encrypted);
        if (encrypted) {
            assertThat(objects("")).doesNotContain(text(inBackup), text(inArchive), part, "127.0.0.1");
        }

        bucket.faults.addAll(List.of(FakeBucket.error(503, "SlowDown"), FakeBucket.hangUp(), bucket.half()));
        Path restored = directory.resolve("restored");
        assertThat(shell.run("restore", REPOSITORY, "--data", restored.toString()))
                .as(shell::err)
                .isEqualTo(ExitCode.OK);
        try (Store store = Store.open(restored, StoreOptions.defaults())) {
            assertThat(store.get(inBackup)).isEqualTo(value);
            assertThat(store.get(inArchive)).isEqualTo(value);
        }
    }

    @Test
    void aWrongKeyEndsEachCommandAfterOneRequest() throws IOException {
        useNewKey();
        assertThat(shell.run("backup", "create", REPOSITORY)).as(shell::err).isEqualTo(ExitCode.OK);
        assertThat(shell.err()).containsIgnoringCase("key");
        useNewKey();
        Path restored = directory.resolve("restored");
        for (String[] command : List.of(
                new String[] {"backup", "create", REPOSITORY},
                new String[] {"backup", "run", REPOSITORY},
                new String[] {"backup", "prune", REPOSITORY, "--keep", "1s", "--yes"},
                new String[] {"restore", REPOSITORY, "--data", restored.toString()})) {
            bucket.requests.clear();
            assertThat(shell.run(command)).isEqualTo(ExitCode.FAILED);
            assertThat(shell.err()).contains("is encrypted with another key");
            assertThat(bucket.requests).hasSize(1);
        }
        assertThat(restored).doesNotExist();
    }

    @Test
    void aBucketThatRefusesEndsTheFirstRun() {
        bucket.faults.add(FakeBucket.error(403, "AccessDenied"));
        assertThat(shell.run("backup", "run", REPOSITORY)).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err())
                .contains("varve: Cannot read s3://bucket/kv/varve-repository", "403 AccessDenied", "Check the keys");
        assertThat(bucket.objects).isEmpty();
    }

    private void useNewKey() throws IOException {
        shell.run("secret");
        Path file = Files.write(Files.createTempFile(directory, "key", null), shell.outBytes());
        shell.environment.put("VARVE_ENCRYPTION_KEY_FILE", file.toString());
    }

    /** Waits until the objects of a folder have more than so many bytes. */
    private void awaitObject(String folder, int bytes, Thread run) throws InterruptedException {
        for (int millis = 0; objects(folder).length() <= bytes; millis += 10) {
            assertThat(millis).as(shell::err).isLessThan(WAIT_MILLIS_MAX);
            assertThat(run.join(Duration.ofMillis(10))).as(shell::err).isFalse();
        }
    }

    /** Returns the bytes of all objects in a folder. */
    private String objects(String folder) {
        StringBuilder all = new StringBuilder();
        bucket.objects
                .subMap(folder, folder + Character.MAX_VALUE)
                .values()
                .forEach(object -> all.append(text(object)));
        return all.toString();
    }

    private static String text(byte[] bytes) {
        return new String(bytes, ISO_8859_1);
    }

    private byte[] bytes(int size) {
        byte[] bytes = new byte[size];
        random.nextBytes(bytes);
        return bytes;
    }
}
