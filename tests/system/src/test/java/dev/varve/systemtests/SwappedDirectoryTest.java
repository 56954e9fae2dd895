package dev.varve.systemtests;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.client.ToolClient;
import dev.varve.client.VarveClient;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("proof")
class SwappedDirectoryTest {

    @Test
    void anIdleLeaderBecomesUnreadyLeavesTheOtherDirectoryEmptyAndReturnsWithItsOwn(@TempDir Path directory)
            throws Exception {
        try (ClusterProcesses cluster = new ClusterProcesses(directory).start()) {
            String name = cluster.awaitLeader(null);
            ServerProcess leader = cluster.node(name);
            Path data = directory.resolve(name).resolve("data");
            Path former = directory.resolve("former");
            try (VarveClient client = cluster.client(name);
                    VarveClient probe = leader.client()) {
                client.put("before".getBytes(UTF_8), new byte[] {'1'});

                Files.move(data, former);
                Files.createDirectory(data);

                leader.await(
                        "it says why it is not ready",
                        () -> ToolClient.of(probe).page("/readyz").text().contains("was moved, replaced or deleted"));
                client.put("after".getBytes(UTF_8), new byte[] {'2'});
            }
            assertThat(leader.stop()).isZero();
            assertThat(data).isEmptyDirectory();

            Files.delete(data);
            Files.move(former, data);
            leader.start();
            cluster.awaitCaughtUp();
            assertThat(cluster.read(name, "before")).isEqualTo("1");
            assertThat(cluster.read(name, "after")).isEqualTo("2");
        }
    }
}
