package dev.varve.bench.check;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.bench.harness.Processes;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("proof")
class BuildTest {

    private static final String COMMIT = "git init -q && chmod +x varve && git add varve && git -c user.name=test"
            + " -c user.email=test@example.org -c commit.gpgsign=false commit -q -m first";

    @Test
    void theCheckoutOfACommitIsKept(@TempDir Path directory) throws IOException {
        Path clone = Files.createDirectory(directory.resolve("clone"));
        Path kept = directory.resolve("kept");
        try (Processes processes = new Processes(clone)) {
            Path own = Files.writeString(clone.resolve("varve"), "committed");
            var _ = processes.run("commit", List.of("sh", "-c", COMMIT), 60);
            Files.writeString(own, "changed");

            Path launcher = Build.launcher("HEAD", clone, kept, processes);
            assertThat(launcher).startsWith(kept).hasContent("committed");
            Files.writeString(launcher, "built");
            assertThat(Build.launcher("HEAD~0", clone, kept, processes)).hasContent("built");

            assertThat(Build.launcher(own.toString(), clone, kept, processes)).isEqualTo(own);
            assertThatThrownBy(() -> Build.launcher("nothing", clone, kept, processes))
                    .hasMessageContaining("neither a commit");
        }
    }
}
