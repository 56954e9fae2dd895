package dev.varve.cli.transfer;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.cli.Shell;
import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.server.VarveServer;
import dev.varve.transfer.redis.RedisAddress;
import dev.varve.transfer.redis.RedisConnection;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("proof")
class FunctionBackupTest {

    private final Shell shell = new Shell();

    private static VarveServer serve(Path data) {
        return VarveServer.start(ServerOptions.builder(data)
                .http("127.0.0.1", 0)
                .resp(new ClusterSettings.Address("127.0.0.1", 0))
                .build());
    }

    private static @Nullable Object call(VarveServer server, String... command) throws IOException {
        int port = Objects.requireNonNull(server.respAddress()).getPort();
        RedisAddress address = RedisAddress.parse("redis://127.0.0.1:" + port, null);
        try (RedisConnection redis = RedisConnection.open(address, null, Duration.ofSeconds(30))) {
            return redis.call(command);
        }
    }

    @Test
    void aRestoreKeepsTheLibrariesEvenIfItDropsTheUsers(@TempDir Path directory) throws IOException {
        String repository = directory.resolve("repository").toString();
        Path restored = directory.resolve("restored");
        shell.environment.put("XDG_STATE_HOME", directory.resolve("state").toString());
        try (VarveServer server = serve(directory.resolve("data"))) {
            shell.environment.put(
                    "VARVE_URL", "http://127.0.0.1:" + server.httpAddress().getPort());
            call(server, "FUNCTION", "LOAD", "#!lua name=a\nredis.register_function('f', function() return 7 end)");
            assertThat(shell.run("user", "add", "ann")).as(shell::err).isZero();
            assertThat(shell.run("backup", "create", repository)).as(shell::err).isZero();
        }

        assertThat(shell.run("restore", repository, "--data", restored.toString(), "--drop-users"))
                .as(shell::err)
                .isZero();

        try (VarveServer server = serve(restored)) {
            assertThat(call(server, "FCALL", "f", "0")).isEqualTo(7L);
        }
    }
}
