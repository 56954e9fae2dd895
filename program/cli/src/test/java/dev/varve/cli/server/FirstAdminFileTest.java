package dev.varve.cli.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.cli.ExitCode;
import dev.varve.cli.Shell;
import dev.varve.cli.Usage;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class FirstAdminFileTest {

    private static final String SECRET = "vrv_k3v9x0ab_Zk1yT0b7m2Qd8sWc5vNf3xRg6hJp9uLa4eKi1oXtBzE";

    /** Nobody needs the secret on the disk for ever. */
    @Test
    void theFileMayBeDeletedOnceThereIsAStore(@TempDir Path directory) throws IOException {
        Path file = directory.resolve("first-admin");
        Path data = Files.createDirectory(directory.resolve("data"));
        assertThatThrownBy(() -> FirstAdminFile.read(file, data))
                .isInstanceOf(Usage.class)
                .hasMessageContaining("does not exist");
        Store.open(data, StoreOptions.defaults()).close();
        assertThat(FirstAdminFile.read(file, data)).isNull();
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "ann:correct horse battery | was not made by 'varve secret'",
                "ann:vrv_k3v9x0ab_Zk1yT0b7 | was not made by 'varve secret'",
                "'' | must have one line, NAME:SECRET",
                SECRET + " | must have one line, NAME:SECRET",
                "Ann:" + SECRET + " | the name of the first administrator must have",
            })
    void theServerDoesNotStartWithAnythingElse(String content, String words, @TempDir Path directory)
            throws IOException {
        Path file = Files.writeString(directory.resolve("first-admin"), content);
        Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-------"));
        Path data = directory.resolve("data");
        Shell shell = new Shell();
        assertThat(shell.run("server", "--data=" + data, "--http=127.0.0.1:0", "--first-admin-file=" + file))
                .isEqualTo(ExitCode.USAGE);
        assertThat(shell.err()).contains("--first-admin-file", words).doesNotContain("horse", "Zk1yT0b7");
        assertThat(data).doesNotExist();
    }
}
