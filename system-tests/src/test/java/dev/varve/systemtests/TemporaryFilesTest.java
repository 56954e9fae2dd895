package dev.varve.systemtests;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.testkit.network.FreePort;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The JVM itself ignores {@code TMPDIR}, so only a process of its own shows where temporary files go. */
@Tag("proof")
class TemporaryFilesTest {

    @TempDir
    Path directory;

    @Test
    void theyAreInTmpdirUnlessThePropertyNamesAnotherDirectory() throws Exception {
        Path named = Files.createDirectory(directory.resolve("named"));
        Path given = Files.createDirectory(directory.resolve("given"));
        assertThat(importFromPipe(named, List.of())).contains("journal " + named.resolve("varve-import-"));
        assertThat(importFromPipe(named, List.of("-Djava.io.tmpdir=" + given)))
                .contains("journal " + given.resolve("varve-import-"));
    }

    /** The import names its journal before it needs a server. */
    private String importFromPipe(Path tmpdir, List<String> jvmOptions) throws Exception {
        String url = "--url=http://127.0.0.1:" + FreePort.find();
        Path output = directory.resolve("output");
        ProcessBuilder builder = new ProcessBuilder(
                        Program.command(jvmOptions, List.of("import", "-", "--wait=1ms", url)))
                .redirectInput(Files.writeString(directory.resolve("input"), "{\"key\":\"a\",\"value\":\"1\"}")
                        .toFile())
                .redirectErrorStream(true)
                .redirectOutput(output.toFile());
        builder.environment().put("TMPDIR", tmpdir.toString());
        assertThat(Program.exitCode(builder.start())).isEqualTo(1);
        return Files.readString(output);
    }
}
