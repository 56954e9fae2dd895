package dev.varve.systemtests;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.github.luben.zstd.Zstd;
import dev.varve.client.VarveClient;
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

    /** The JVM's directory cannot exist here. A read-only one, or one in which no file may run, has the same effect. */
    @Test
    void zstdIsLoadedFromTmpdirIfTheUsualDirectoryIsUnfit() throws Exception {
        try (ServerProcess server = new ServerProcess(directory.resolve("server"), List.of()).start();
                VarveClient client = server.client()) {
            client.put(new byte[] {'k'}, new byte[1000]);
            String url = "--url=" + server.url();
            String work = "--work-dir=" + directory;
            String repository = directory.resolve("repository").toString();
            Path packed = Files.write(
                    directory.resolve("entries.json.zst"),
                    Zstd.compress("{\"key\":\"a\",\"value\":\"1\"}".getBytes(UTF_8)));
            List<List<String>> commands = List.of(
                    List.of("backup", "create", repository, url, work),
                    List.of("backup", "verify", repository),
                    List.of("restore", repository, "--data=" + directory.resolve("restored")),
                    List.of("import", packed.toString(), url));
            for (List<String> command : commands) {
                assertThat(runWithoutTmp("", command)).as("%s", command).isEqualTo(1);
                assertThat(directory.resolve("output"))
                        .content()
                        .contains("zstd cannot be loaded", "Set TMPDIR")
                        .doesNotContain("\tat ");
                assertThat(runWithoutTmp(directory.toString(), command))
                        .as("%s", command)
                        .isZero();
            }
            assertThat(runWithoutTmp(
                            "",
                            List.of("server", "--http=0", "--data=" + directory.resolve("data"), "--compression=zstd")))
                    .isNotZero();
            assertThat(directory.resolve("output")).content().contains("Set TMPDIR", "or choose LZ4");
        }
    }

    private int runWithoutTmp(String tmpdir, List<String> arguments) throws Exception {
        ProcessBuilder builder = new ProcessBuilder(
                        Program.command(List.of("-Djava.io.tmpdir=/dev/null/tmp"), arguments))
                .redirectErrorStream(true)
                .redirectOutput(directory.resolve("output").toFile());
        builder.environment().put("TMPDIR", tmpdir);
        return Program.exitCode(builder.start());
    }
}
