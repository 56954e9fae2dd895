package dev.varve.systemtests.chaos;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.client.VarveClient;
import dev.varve.systemtests.ClusterProcesses;
import dev.varve.systemtests.Program;
import dev.varve.testkit.network.Conditions;
import java.nio.file.Path;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("proof")
class UnreachableLeaderTest {

    private static final List<String> NAMES = List.of("n1", "n2", "n3");

    @TempDir
    private Path directory;

    @Test
    void aLeaderToWhichNobodyCanConnectHandsOver() throws Exception {
        try (FaultNetwork network = new FaultNetwork(new Random(1));
                ClusterProcesses cluster = new ClusterProcesses(
                        directory,
                        NAMES,
                        List.of("--memory=40MiB"),
                        network,
                        (name, jvmOptions, arguments) -> Program.command(jvmOptions, arguments))) {
            String leader = cluster.start().awaitLeader(null);
            List<String> others =
                    NAMES.stream().filter(name -> !name.equals(leader)).toList();

            others.forEach(other -> network.opened(other, leader, Conditions.CUT));

            cluster.awaitLeader(leader);
            try (VarveClient client = cluster.node(others.getFirst()).client()) {
                client.put("k".getBytes(UTF_8), "v".getBytes(UTF_8));
            }
            assertThat(cluster.get(others.getLast(), "/v1/key?key=k").body()).isEqualTo("v");
        }
    }
}
