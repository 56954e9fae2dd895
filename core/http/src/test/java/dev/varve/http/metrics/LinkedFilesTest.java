package dev.varve.http.metrics;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.io.Environment;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class LinkedFilesTest {

    @TempDir
    Path data;

    private Path in(String shard) throws IOException {
        return Files.createDirectory(data.resolve(shard)).resolve("table");
    }

    @Test
    void aLinkIsSharedButACopyOrADeletedFileIsNot() throws IOException {
        Path original = Files.createFile(in("1"));
        Path copy = Files.copy(original, in("2"));
        LinkedFiles linked = new LinkedFiles(Environment.system().files());

        assertThat(linked.add(Map.of(original, 7L))).isZero();
        assertThat(linked.add(Map.of(copy, 7L))).isZero();
        assertThat(linked.add(Map.of(in("3"), 7L))).isZero();
        assertThat(linked.add(Map.of(Files.createLink(in("4"), original), 7L))).isEqualTo(7);
        assertThat(linked.add(Map.of(Files.createLink(in("5"), copy), 7L))).isEqualTo(7);
    }
}
