package dev.varve.cli.shell;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LineHistoryTest {

    @Test
    void secretsAreRecognised() {
        assertThat(List.of(
                        "put backup/ann vrv_abcdefgh_0123456789",
                        "get a --url https://ann:pass@host:8080",
                        "get a --secret xyz",
                        "get a --secret=xyz",
                        "get a --cluster-secret 'x y'",
                        "VARVE_SECRET=xyz get a"))
                .allMatch(LineHistory::hasSecret);
        assertThat(List.of("get a --secret-file ~/.varve", "user secret ann --expires 90d", "secret", "get secret"))
                .noneMatch(LineHistory::hasSecret);
    }

    @Test
    void onlyTheOwnerCanReadTheFile(@TempDir Path home) throws IOException {
        Path file = LineHistory.file(Map.of("HOME", home.toString()));
        assertThat(file).startsWith(home.resolve(".local/state"));
        assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(file)))
                .isEqualTo("rw-------");
        Files.setPosixFilePermissions(file, PosixFilePermissions.fromString("rw-r--r--"));
        LineHistory.file(Map.of("HOME", home.toString()));
        assertThat(PosixFilePermissions.toString(Files.getPosixFilePermissions(file)))
                .isEqualTo("rw-------");
        assertThatThrownBy(() ->
                        LineHistory.file(Map.of("HOME", home.resolve("none").toString())))
                .isInstanceOf(IOException.class);
    }
}
