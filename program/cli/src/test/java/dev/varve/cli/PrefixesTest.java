package dev.varve.cli;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ServerOptions;
import dev.varve.server.VarveServer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Each command whose prefix grants, limits, deletes or replaces keys checks it. */
@Tag("proof")
class PrefixesTest {

    private static final List<String> COMMANDS = List.of(
            "quota set PREFIX --max 1MiB --when-full evict",
            "user add app --write PREFIX",
            "user grant app --read PREFIX",
            "restore DIR/repository --prefix PREFIX --overwrite --yes --into URL --work-dir DIR",
            "restore DIR/repository --all --as PREFIX --into URL --work-dir DIR",
            "export DIR/out.ndjson --prefix PREFIX --strip-prefix",
            "del --prefix PREFIX --yes");

    private final Shell shell = new Shell();

    @TempDir
    private Path directory = Path.of("");

    private VarveServer server;
    private String url = "";

    @BeforeEach
    void start() throws IOException {
        server = VarveServer.start(ServerOptions.builder(directory.resolve("data"))
                .http("127.0.0.1", 0)
                .build());
        url = "http://127.0.0.1:" + server.httpAddress().getPort();
        shell.environment.put("VARVE_URL", url);
        shell.environment.put("XDG_STATE_HOME", directory.resolve("state").toString());
        Files.writeString(directory.resolve("in.ndjson"), "{\"key\":\"2/queue\",\"value\":\"other\"}\n");
        assertThat(run("put @redis-db/12/queue job", "")).isZero();
        assertThat(run("put @redis-db/1/queue job", "")).isZero(); // An undo fails if it finds no key.
        assertThat(run("put cache:*page text", "")).isZero();
        assertThat(run("backup create DIR/repository", "")).as(shell::err).isZero();
    }

    @AfterEach
    void stop() {
        server.close();
    }

    private int run(String command, String prefix) {
        return shell.run(Arrays.stream(command.split(" "))
                .map(word -> word.replace("PREFIX", prefix).replace("URL", url).replace("DIR", directory.toString()))
                .toArray(String[]::new));
    }

    private void assertRefused(String command) {
        assertThat(run(command, "@redis-db/1")).as(command).isEqualTo(ExitCode.USAGE);
        assertThat(shell.err()).as(command).contains("Give \"@redis-db/1/\" for database 1.");
    }

    @Test
    void aPrefixWithoutItsSlashIsRefusedAndTheAdvisedOneWorks() {
        assertRefused("shards keep PREFIX");
        assertRefused("import DIR/in.ndjson --prefix PREFIX");
        for (String command : COMMANDS) {
            assertRefused(command);
            assertThat(run(command, "@redis-db/1/")).as(shell::err).isZero();
            assertThat(shell.err()).doesNotContain("Warning: A prefix");
        }
        assertThat(run("get @redis-db/12/queue", "")).isZero();
        assertThat(shell.out()).startsWith("job");
    }

    @Test
    void aPatternGetsAWarning() {
        for (String command : COMMANDS) {
            assertThat(run(command, "cache:*")).as(shell::err).isZero();
            assertThat(shell.err()).as(command).contains("A prefix is no pattern");
        }
    }

    @Test
    void aPatternThatCoversNoKeyFailsADeleteOrAnExport() {
        for (String command : List.of("del --prefix PREFIX --yes", "export - --prefix PREFIX")) {
            assertThat(run(command, "@redis-db/12/*")).as(command).isEqualTo(ExitCode.FAILED);
            assertThat(shell.err()).as(command).contains("A prefix is no pattern", "No key has this prefix");
            assertThat(run(command, "nothing/")).as(shell::err).isZero();
        }
    }
}
