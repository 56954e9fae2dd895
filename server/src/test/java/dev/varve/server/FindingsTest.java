package dev.varve.server;

import static dev.varve.server.HttpCluster.NODES;
import static dev.varve.server.HttpCluster.until;
import static dev.varve.server.RawClient.head;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.protocol.BackupProgress;
import dev.varve.protocol.Finding;
import dev.varve.protocol.FindingsReport;
import dev.varve.protocol.NodeFacts;
import dev.varve.protocol.NodeReports;
import dev.varve.server.RawClient.Answer;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Gives real servers real problems, and asks them for their findings. */
@Timeout(300)
class FindingsTest {

    @TempDir
    private Path directory;

    private final Map<String, FaultyMachine> machines =
            Map.of("a", new FaultyMachine(), "b", new FaultyMachine(), "c", new FaultyMachine());

    private FaultyMachine machine(String node) {
        return Objects.requireNonNull(machines.get(node));
    }

    private VarveServer startServer() {
        return VarveServer.start(
                ServerOptions.builder(directory)
                        .nodeId("a")
                        .http("127.0.0.1", 0)
                        .build(),
                machine("a").environment());
    }

    private HttpCluster startCluster() throws IOException {
        HttpCluster cluster = new HttpCluster(directory, options -> options);
        cluster.setEnvironments(node -> machine(node).environment());
        cluster.startAll();
        return cluster;
    }

    private static Answer send(InetSocketAddress server, String line, String body) {
        try (RawClient client = new RawClient(server)) {
            return client.exchange(head(line, "Content-Length: " + body.length() + "\r\n") + body);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static FindingsReport report(InetSocketAddress server) {
        Answer answer = send(server, "GET /v1/admin/findings?nodes=all", "");
        assertThat(answer.status()).as(answer.text()).isEqualTo(200);
        return FindingsReport.parse(answer.text());
    }

    /** Returns id and node of each finding that needs action. */
    private static List<String> problems(InetSocketAddress server) {
        return report(server).findings().stream()
                .filter(Finding::needsAction)
                .map(finding -> finding.id() + (finding.node() == null ? "" : " " + finding.node()))
                .toList();
    }

    private static void awaitProblems(InetSocketAddress server, String... expected) {
        until("the problems are " + List.of(expected), () -> problems(server).equals(List.of(expected)));
    }

    /** Writes until the disks have been measured. */
    private static void writeUntilProblems(InetSocketAddress server, String... expected) {
        until("the problems are " + List.of(expected), () -> {
            send(server, "PUT /v1/key?key=k", "v");
            return problems(server).equals(List.of(expected));
        });
    }

    @Test
    void aFreshServerNeedsNoActionUntilItsDiskFails() {
        machine("a").fileSystem = "tmpfs";
        try (VarveServer server = startServer()) {
            InetSocketAddress http = server.httpAddress();
            FindingsReport fresh = report(http);
            assertThat(fresh.needsAction()).as("%s", fresh).isFalse();
            assertThat(fresh.findings()).extracting(Finding::id).contains("file-system", "no-backup");
            assertThat(fresh.nodes()).extracting(NodeFacts::directory).containsExactly(directory.toString());

            machine("a").freeBytes = 200 << 20;
            assertThat(problems(http)).containsExactly("disk-low a");
            machine("a").freeBytes = 1L << 39;
            machine("a").syncsFail = true;
            send(http, "PUT /v1/key?key=k", "v");
            awaitProblems(http, "log-failed a");
        }
    }

    @Test
    void aScrubFindsDamage() throws IOException {
        try (VarveServer server = startServer()) {
            Random random = new Random(1);
            for (int i = 0; i < 1_000; i++) {
                byte[] value = new byte[100];
                random.nextBytes(value);
                server.store().put(("key" + i).getBytes(UTF_8), value);
            }
            server.store().compact();
        }
        try (DirectoryStream<Path> tables = Files.newDirectoryStream(directory, "*.table")) {
            for (Path table : tables) {
                byte[] bytes = Files.readAllBytes(table);
                bytes[bytes.length / 3] ^= 1;
                Files.write(table, bytes);
            }
        }
        try (VarveServer server = startServer()) {
            send(server.httpAddress(), "POST /v1/admin/scrub", "");
            awaitProblems(server.httpAddress(), "damage a");
        }
    }

    @Test
    @Tag("proof")
    void oneFollowerHasASlowDiskThenAWrongClockThenNoSpace() throws IOException {
        try (HttpCluster cluster = startCluster()) {
            String leader = cluster.leader("a");
            List<String> followers =
                    NODES.stream().filter(node -> !node.equals(leader)).toList();
            String faulty = followers.getFirst();
            InetSocketAddress asked = cluster.http(followers.getLast());
            NODES.forEach(node -> awaitProblems(cluster.http(node)));

            machine(faulty).syncTime = Duration.ofMillis(50);
            writeUntilProblems(asked, "slow-disk " + faulty);
            awaitProblems(cluster.http(faulty), "slow-disk " + faulty);
            machine(faulty).syncTime = Duration.ZERO;
            writeUntilProblems(asked);

            machine(faulty).clockAhead = Duration.ofMinutes(10);
            NODES.forEach(node -> awaitProblems(cluster.http(node), "clock " + faulty));
            machine(faulty).clockAhead = Duration.ZERO;

            machine(faulty).freeBytes = 200 << 20;
            awaitProblems(asked, "disk-low " + faulty);
        }
    }

    @Test
    @Tag("proof")
    void aFollowerLagsThenStopsAndThenTheLeaderIsAlone() throws IOException {
        try (HttpCluster cluster = startCluster()) {
            String leader = cluster.leader("a");
            List<String> followers =
                    NODES.stream().filter(node -> !node.equals(leader)).toList();
            String faulty = followers.getFirst();
            InetSocketAddress asked = cluster.http(leader);
            awaitProblems(asked);

            machine(faulty).syncsHang = true;
            try {
                writeUntilProblems(asked, "lagging-node " + faulty);
            } finally {
                machine(faulty).syncsHang = false;
            }
            awaitProblems(asked);

            cluster.stop(faulty);
            awaitProblems(asked, "silent-node " + faulty);
            assertThat(report(asked).missing()).contains(new NodeReports.Missing(faulty, "silent"));
            until("the node is removed", () -> {
                send(asked, "DELETE /v1/cluster/members?id=" + faulty, "");
                return problems(asked).equals(List.of("even-voters"));
            });

            cluster.stop(followers.getLast());
            awaitProblems(asked, "no-leader", "silent-node " + followers.getLast(), "even-voters");
        }
    }

    @Test
    @Tag("proof")
    void aNodeLearnsTheAgeOfBackupsFromTheOthers() throws IOException {
        try (HttpCluster cluster = startCluster()) {
            String old = "2020-01-01T00:00:00Z";
            send(
                    cluster.http("b"),
                    "PUT /v1/backup/status",
                    "{\"backup\":\"" + old + "\",\"verified\":\"" + old + "\"}");
            awaitProblems(cluster.http("a"), "old-backup", "unverified-backup");
            assertThat(send(cluster.http("a"), "GET /v1/backup/status", "").text())
                    .doesNotContain(old);
            until(
                    "a has the status of b",
                    () -> BackupProgress.parse(send(cluster.http("a"), "GET /v1/backup/status?nodes=all", "")
                                            .text())
                                    .backup()
                            != null);
        }
    }
}
