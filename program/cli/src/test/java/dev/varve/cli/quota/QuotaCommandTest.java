package dev.varve.cli.quota;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.cli.Shell;
import dev.varve.http.options.ServerOptions;
import dev.varve.server.VarveServer;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("proof")
class QuotaCommandTest {

    private final Shell shell = new Shell();

    private VarveServer serve(Path data) {
        VarveServer server = VarveServer.start(
                ServerOptions.builder(data).http("127.0.0.1", 0).build());
        shell.environment.put(
                "VARVE_URL", "http://127.0.0.1:" + server.httpAddress().getPort());
        return server;
    }

    private String ok(String... arguments) {
        assertThat(shell.run(arguments)).as(shell::err).isZero();
        return shell.out();
    }

    private String fails(String... arguments) {
        assertThat(shell.run(arguments)).as(shell::out).isNotZero();
        return shell.err();
    }

    @Test
    void quotasAreSetListedRestoredAndRemoved(@TempDir Path directory) {
        String repository = directory.resolve("repository").toString();
        Path restored = directory.resolve("restored");
        shell.environment.put("XDG_STATE_HOME", directory.resolve("state").toString());
        try (VarveServer _ = serve(directory.resolve("data"))) {
            assertThat(ok("quota", "list")).startsWith("There are no quotas.");
            ok("put", "tenant/7/a", "x".repeat(2 << 20));
            assertThat(ok("quota", "set", "tenant/7/", "--max", "1MiB")).contains("QUOTA", "refuse", "tenant/7/");
            assertThat(ok("quota", "set", "1b", "--key-encoding=hex", "--max=20GiB", "--when-full=evict", "-o=json"))
                    .startsWith("{\"quotas\":[{\"id\":2,")
                    .contains("\"maxBytes\":21474836480,\"whenFull\":\"evict\"");
            assertThat(ok("quota", "list")).contains("evict").doesNotContain("\033");
            assertThat(ok("du", "tenant/")).contains("(total)", "refuse").doesNotContain("evict");

            assertThat(fails("quota", "set", "tenant/", "--max", "1GiB")).contains("overlaps", "\"tenant/7/\"");
            assertThat(fails("quota", "set", "a", "--max", "20")).contains("from 1 MiB");
            assertThat(fails("quota", "set", "", "--max", "1GiB")).contains("--all");
            assertThat(fails("quota", "remove", "--all")).contains("has no quota", "varve quota list");
            ok("backup", "create", repository);
        }
        ok("restore", repository, "--data", restored.toString(), "--drop-users");
        try (VarveServer _ = serve(restored)) {
            assertThat(fails("put", "tenant/7/b", "1")).contains("reached their quota", "varve quota set");
            assertThat(ok("quota", "set", "tenant/7/", "--max", "1MiB", "--when-full", "evict-expiring"))
                    .contains("EVICTABLE", "evict-expiring");
            assertThat(fails("put", "tenant/7/b", "1")).contains("reached their quota");
            assertThat(ok("quota", "remove", "tenant/7/")).contains("removed");
            ok("put", "tenant/7/b", "1");
            ok("quota", "remove", "1b", "--key-encoding=hex");
            assertThat(ok("quota", "set", "--all", "--max", "1GiB")).contains("(all keys)");
        }
    }
}
