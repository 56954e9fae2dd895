package dev.varve.bench.peers;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.BufferedReader;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class RedisProcessTest {

    @Test
    void aServerIsIdleOnlyAfterItsChildHasEnded(@TempDir Path directory) throws IOException {
        Process server = new ProcessBuilder("sh", "-c", "(echo forked; sleep 1; : > rewritten); read line")
                .directory(directory.toFile())
                .start();
        try (BufferedReader output = server.inputReader()) {
            assertThat(output.readLine()).isEqualTo("forked");

            RedisService.awaitIdle(List.of(server));

            assertThat(directory.resolve("rewritten")).exists();
        } finally {
            server.destroyForcibly();
        }
    }
}
