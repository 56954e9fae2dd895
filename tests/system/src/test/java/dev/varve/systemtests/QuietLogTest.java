package dev.varve.systemtests;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.client.ClientOptions;
import dev.varve.client.ToolClient;
import dev.varve.client.VarveClient;
import dev.varve.sequencer.users.Secret;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Normal operation of a cluster under load logs no warning and no error. {@code -Dvarve.quiet.rounds=10} repeats the
 * operations.
 */
@Tag("proof")
class QuietLogTest {

    private static final int ROUNDS = Integer.getInteger("varve.quiet.rounds", 1);
    private static final String SECRET = Secret.generate(new Random(1));
    private static final int WRITERS = 6;
    private static final int WRITES_BETWEEN_STEPS = 50;

    @Test
    void foundingTransfersRestartsAndChangesOfMembersLogNoComplaint(@TempDir Path directory) throws Exception {
        Path admin = Files.createFile(
                directory.resolve("admin"),
                PosixFilePermissions.asFileAttribute(PosixFilePermissions.fromString("rw-------")));
        Files.writeString(admin, "ann:" + SECRET);
        try (ClusterProcesses cluster = new ClusterProcesses(directory, "--first-admin-file=" + admin)
                .connectWith(ClientOptions.defaults().withSecret(SECRET))
                .start()) {
            try (VarveClient client = cluster.client("n1");
                    Acknowledgements writers = new Acknowledgements(cluster, WRITERS)) {
                for (int round = 0; round < ROUNDS; round++) {
                    operate(cluster, client, writers);
                }
                assertThat(cluster.node("n1").stop()).isZero();
                cluster.assertNoComplaints();
                assertThat(cluster.node("n2").stop()).isZero();
                assertThat(cluster.node("n3").stop()).isZero();
            }
            assertThat(cluster.node("n2").complaints()).isEmpty();
            assertThat(cluster.node("n3").complaints())
                    .as("the last node may notice that it is alone")
                    .allMatch(line -> line.contains("a majority of the voters has not answered"));
        }
    }

    private static void operate(ClusterProcesses cluster, VarveClient client, Acknowledgements writers)
            throws Exception {
        ServerProcess first = cluster.node("n1");
        for (String name : cluster.names().reversed()) {
            writers.await(WRITES_BETWEEN_STEPS, first);
            lead(cluster, client, name);
        }

        assertThat(first.stop()).as("the leader stops").isZero();
        writers.await(WRITES_BETWEEN_STEPS, cluster.node("n2"));
        first.start();

        lead(cluster, client, "n1");
        ServerProcess wiped = cluster.node("n2");
        assertThat(wiped.stop()).as("a follower stops").isZero();
        first.await("the leader misses it", () -> first.log().contains("node n2 gets no log"));
        wiped.wipe();
        wiped.start();

        ServerProcess removed = cluster.node("n3");
        cluster.awaitWhole();
        ToolClient.of(client).change("DELETE", "/v1/cluster/members?id=n3");
        try (VarveClient asked = removed.client()) {
            removed.await(
                    "it knows of its removal",
                    () -> ToolClient.of(asked).page("/readyz").text().contains("was removed"));
        }
        assertThat(removed.stop()).isZero();
        removed.wipe();
        ToolClient.of(client).change("POST", "/v1/cluster/members?id=n3");
        removed.start();
        writers.await(WRITES_BETWEEN_STEPS, removed);
    }

    private static void lead(ClusterProcesses cluster, VarveClient client, String name) {
        cluster.awaitWhole();
        ToolClient.of(client).change("POST", "/v1/cluster/transfer-leadership?to=" + name);
    }
}
