package dev.varve.cli.backup;

import static java.nio.charset.StandardCharsets.UTF_16LE;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.backup.format.BackupException;
import dev.varve.backup.repository.DirectoryRepository;
import dev.varve.backup.repository.ObjectCipher;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.backup.repository.Repository;
import dev.varve.cli.Console;
import dev.varve.cli.Usage;
import dev.varve.cli.bucket.FakeBucket;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.Ticker;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import picocli.CommandLine;

class RepositoryOptionsTest {

    private static final String KEY = "vrv_abcdefgh_" + "A".repeat(43);
    private static final String OTHER_KEY = "vrv_abcdefgh_B" + "A".repeat(42);

    private final Environment system = Environment.system();
    private final Map<String, String> variables = new HashMap<>();
    private final Console console = new Console(
            InputStream.nullInputStream(),
            OutputStream.nullOutputStream(),
            new PrintStream(OutputStream.nullOutputStream(), true, UTF_8),
            false,
            variables,
            Ticker.system());
    private Path directory;
    private String location;

    @BeforeEach
    void chooseDirectory(@TempDir Path temporary) {
        directory = temporary;
        location = temporary.resolve("backups").toString();
    }

    @Test
    void anEncryptedRepositoryOpensOnlyWithItsKey() throws IOException {
        assertThat(open(location, keyOption(KEY + "\n")).isEncrypted()).isTrue();
        assertThatThrownBy(() -> open(location, keyOption(OTHER_KEY)))
                .isInstanceOf(BackupException.class)
                .hasMessageContaining("is encrypted with another key");
        assertThatThrownBy(() -> open(location))
                .isInstanceOf(BackupException.class)
                .hasMessageContaining("Give its key with --encryption-key-file");
    }

    @Test
    void aPlainRepositoryRefusesAKey() throws IOException {
        assertThat(open(location).isEncrypted()).isFalse();
        assertThatThrownBy(() -> open(location, keyOption(KEY))).hasMessageContaining("is not encrypted");
    }

    @Test
    void theKeyIsTheSameAfterAnEditorHasSavedIt() throws IOException {
        open(location, keyOption(KEY));
        for (byte[] saved : List.of(
                (" " + KEY + " \r\n\r\n").getBytes(UTF_8),
                ("\uFEFF" + KEY).getBytes(UTF_8),
                ("\uFEFF" + KEY + "\r\n").getBytes(UTF_16LE))) {
            variables.put("VARVE_ENCRYPTION_KEY_FILE", keyFile(saved).toString());
            assertThat(open(location).isEncrypted()).isTrue();
        }
    }

    @Test
    void aPasswordIsRefusedAndNotShown() {
        assertThatThrownBy(() -> open(location, keyOption("correct horse battery staple\n")))
                .isInstanceOf(Usage.class)
                .hasMessageContaining("Passwords are refused")
                .hasMessageNotContaining("horse");
        assertThat(Path.of(location)).doesNotExist();
    }

    @Test
    void aKeyFileMustExistAndBeHidden() throws IOException {
        assertThatThrownBy(() -> open(location, "--encryption-key-file=" + directory.resolve("none")))
                .hasMessageContaining("does not exist");
        Path file = Files.setPosixFilePermissions(
                keyFile(KEY.getBytes(UTF_8)), PosixFilePermissions.fromString("rw-r--r--"));
        assertThatThrownBy(() -> open(location, "--encryption-key-file=" + file))
                .hasMessageContaining("chmod 600");
    }

    @ParameterizedTest
    @CsvSource({
        "'', , must be a directory or s3://",
        "s3:/bucket/kv, , must be a directory or s3://",
        "s3:bucket, , must be a directory or s3://",
        "gs://bucket/kv, , must be a directory or s3://",
        "host:/srv/kv, , write ./NAME",
        "backup@10.0.0.1:/srv/kv, , write ./NAME",
        "id:hidden@host:kv, , write ./NAME",
        "[::1]:/srv/kv, , write ./NAME",
        "b2:bucket/kv, , write ./NAME",
        ":sftp:kv, , write ./NAME",
        "nas:, , write ./NAME",
        "s3://, http://127.0.0.1:1, valid bucket name",
        "s3://id:hidden@bucket/kv, http://127.0.0.1:1, valid bucket name",
        "s3://bucket/a//b, http://127.0.0.1:1, two slashes in a row",
        "s3://bucket/../b, http://127.0.0.1:1, two slashes in a row",
        "s3://bucket/kv, 127.0.0.1:1, must be a URL",
        "s3://bucket/kv, '', must be a URL",
        "s3://bucket/kv, http://id:hidden@127.0.0.1:1, must not contain keys",
        "s3://bucket/kv, http://127.0.0.1:1, Set the environment variables AWS_ACCESS_KEY_ID",
        "bucket/kv, http://127.0.0.1:1, is a directory"
    })
    void aWrongLocationIsRefusedWithoutARequest(String given, String endpoint, String message) {
        RepositoryOptions options = endpoint == null ? parse(given) : parse(given, "--s3-endpoint", endpoint);
        assertThatThrownBy(() -> options.repository(console, system))
                .isInstanceOf(Usage.class)
                .hasMessageContaining(message)
                .hasMessageNotContaining("hidden");
    }

    @Test
    void aColonAfterASlashBelongsToADirectory() throws IOException {
        for (String given : List.of("./name:x", "backups/10:00", "/mnt/a:b")) {
            try (Repository repository = parse(given).repository(console, system)) {
                assertThat(repository).isInstanceOf(DirectoryRepository.class);
            }
        }
    }

    @Test
    void onlyABucketWithoutAnEndpointNeedsTheDefaultChains() throws IOException {
        variables.putAll(FakeBucket.KEYS);
        assertThatThrownBy(() -> parse("s3://bucket/kv").repository(console, system))
                .hasMessageContaining("must not use the default chains");
        try (FakeBucket bucket = new FakeBucket()) {
            variables.put("VARVE_S3_ENDPOINT", bucket.endpoint() + "/");
            open("s3://bucket/a b/kv/");
            open("s3://bucket/other");
            open(location);
            assertThat(bucket.objects).containsOnlyKeys("a b/kv/varve-repository", "other/varve-repository");
        }
    }

    private static RepositoryOptions parse(String... arguments) {
        return CommandLine.populateCommand(new RepositoryOptions(), arguments);
    }

    private OpenRepository open(String... arguments) throws IOException {
        RepositoryOptions options = parse(arguments);
        try (Repository repository = options.repository(console, system)) {
            ObjectCipher cipher = options.cipher(console, system);
            OpenRepository existing = OpenRepository.find(repository, cipher);
            return existing != null ? existing : OpenRepository.create(repository, cipher, system.random());
        }
    }

    private String keyOption(String text) throws IOException {
        return "--encryption-key-file=" + keyFile(text.getBytes(UTF_8));
    }

    /** Only the owner can read a temporary file. */
    private Path keyFile(byte[] contents) throws IOException {
        return Files.write(Files.createTempFile(directory, "key", null), contents);
    }
}
