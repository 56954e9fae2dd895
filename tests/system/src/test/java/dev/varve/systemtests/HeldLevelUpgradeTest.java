package dev.varve.systemtests;

import static dev.varve.systemtests.ClusterProcesses.NAMES;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.client.ToolClient;
import dev.varve.client.VarveClient;
import dev.varve.client.VarveException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.api.io.TempDir;

/** Upgrades one node of a cluster of 0.6.0 in which another member still has {@code --max-level 5}. */
@Tag("proof")
@EnabledIfSystemProperty(named = TwoVersions.OLDER, matches = ".+")
class HeldLevelUpgradeTest {

    private static final Duration PAUSE = Duration.ofMillis(100);
    private static final byte[] KEY = "key".getBytes(UTF_8);

    @Test
    void theNewNodeServesNoClientAndRaisesNothingUntilTheOptionIsGone(@TempDir Path directory) throws Exception {
        TwoVersions versions = new TwoVersions(directory);
        versions.downgrade("n1", "--max-level=5");
        try (ClusterProcesses cluster = new ClusterProcesses(
                        directory, NAMES, List.of("--memory=40MiB"), (_, _, port) -> port, versions);
                VarveClient old = cluster.node("n2").client();
                VarveClient upgraded = cluster.node("n3").client()) {
            cluster.start().awaitWhole();
            ServerProcess node = cluster.node("n3");
            assertThat(node.stop()).isZero();
            versions.upgrade("n3");
            node.launch();
            node.awaitLive();

            node.await(
                    "readiness names the member",
                    PAUSE,
                    () -> ToolClient.of(upgraded).page("/readyz").text().contains("--max-level"));
            assertThat(ToolClient.of(upgraded).page("/readyz").text()).contains("n1");
            node.await("the log names the member", PAUSE, () -> node.log().matches("(?s).*n1[^\n]*--max-level.*"));
            letLeadAndHandOver(cluster, old);
            old.put(KEY, KEY);
            assertThat(ToolClient.of(upgraded).page("/readyz").status()).isEqualTo(503);
            assertThat(ToolClient.of(upgraded).page("/v1/key?key=key").status()).isEqualTo(503);
            for (String name : NAMES) {
                assertThat(ReleasedArchive.level(directory.resolve(name + "/data")))
                        .as(name)
                        .isEqualTo(5);
            }

            assertThat(cluster.node("n1").stop()).isZero();
            versions.downgrade("n1");
            cluster.node("n1").start();
            node.awaitReady();
            assertThat(upgraded.get(KEY)).isEqualTo(KEY);
            assertThat(NewestFormats.level(upgraded)).isEqualTo(9);
        }
    }

    /** A leader could write the level without asking any other node. */
    private static void letLeadAndHandOver(ClusterProcesses cluster, VarveClient old) {
        ServerProcess node = cluster.node("n3");
        node.await("the new node has led, and has handed over", PAUSE.multipliedBy(5), () -> {
            try {
                ToolClient.of(old).change("POST", "/v1/cluster/transfer-leadership?to=n3");
            } catch (VarveException e) { // The node has handed over before the answer, or has not caught up.
                System.out.println(e.getMessage());
            }
            return node.log().matches("(?s).*transferring leadership[^\n]*--max-level.*");
        });
        cluster.awaitLeader("n3");
    }
}
