package dev.varve.server;

import static dev.varve.server.HttpCluster.NODES;
import static dev.varve.server.HttpCluster.until;
import static dev.varve.server.RawClient.head;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ServerOptions;
import dev.varve.insight.findings.Machine;
import dev.varve.protocol.BackupProgress;
import dev.varve.protocol.Finding;
import dev.varve.protocol.FindingsReport;
import dev.varve.protocol.NodeFacts;
import dev.varve.protocol.NodeReports;
import dev.varve.protocol.ReplicaComparison;
import dev.varve.server.RawClient.Answer;
import dev.varve.storage.StoreOptions;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.function.UnaryOperator;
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
        return startServer(options -> options);
    }

    private VarveServer startServer(UnaryOperator<ServerOptions.Builder> options) {
        return VarveServer.start(
                options.apply(ServerOptions.builder(directory).nodeId("a").http("127.0.0.1", 0))
                        .build(),
                machine("a").environment());
    }

    /** A few writes make such a store need a new file. */
    private static ServerOptions.Builder smallSegments(ServerOptions.Builder options) {
        return options.store(StoreOptions.defaults().withSegmentBytes(256 << 10));
    }

    private HttpCluster startCluster() throws IOException {
        return startCluster(options -> options);
    }

    private HttpCluster startCluster(UnaryOperator<ServerOptions.Builder> options) throws IOException {
        HttpCluster cluster = new HttpCluster(directory, options);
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
        return problems(report(server));
    }

    private static List<String> problems(FindingsReport report) {
        return report.findings().stream()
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

    /** Writes until the store needs a new file. A write may time out meanwhile. */
    private static void fillUntilProblems(InetSocketAddress server, String... expected) {
        until("the problems are " + List.of(expected), () -> {
            send(server, "PUT /v1/key?key=k&timeout=200ms", "v".repeat(64 << 10));
            return problems(server).equals(List.of(expected));
        });
    }

    private static List<String> ids(InetSocketAddress server) {
        return report(server).findings().stream().map(Finding::id).toList();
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
    void aFullDiskIsFoundUntilThereIsSpace() {
        try (VarveServer server = startServer(FindingsTest::smallSegments)) {
            machine("a").freeBytes = 0;
            fillUntilProblems(server.httpAddress(), "disk-full a");
            machine("a").freeBytes = 1L << 39;
            writeUntilProblems(server.httpAddress());
        }
    }

    @Test
    void aStoreThatCannotCreateFilesIsFoundUntilItCan() {
        try (VarveServer server = startServer(FindingsTest::smallSegments)) {
            machine("a").createsFail = true;
            try {
                fillUntilProblems(server.httpAddress(), "store-blocked a");
            } finally {
                machine("a").createsFail = false;
            }
            writeUntilProblems(server.httpAddress());
        }
    }

    @Test
    @Tag("proof")
    void requestsThatKeepFailingAreFoundUntilTheyWork() {
        try (VarveServer server = startServer()) {
            InetSocketAddress http = server.httpAddress();
            reportBackups(http, Instant.now(), 1); // This error explains no failure.
            machine("a").syncsHang = true;
            try {
                until("the failures are found", () -> {
                    send(http, "PUT /v1/key?key=k&timeout=50ms", "v");
                    return problems(http).contains("requests-fail a");
                });
            } finally {
                machine("a").syncsHang = false;
            }
            until("the failures are over", () -> !problems(http).contains("requests-fail a"));
        }
    }

    @Test
    @Tag("proof")
    void requestsDoNotPileUpWhileACheckHangs() {
        try (VarveServer server = startServer()) {
            machine("a").checksHang = true;
            try {
                until(
                        "requests no longer wait",
                        () -> send(server.httpAddress(), "GET /v1/admin/findings?timeout=1s", "")
                                .text()
                                .contains("Check the disk of its data"));
            } finally {
                machine("a").checksHang = false;
            }
            until(
                    "the checks work",
                    () -> send(server.httpAddress(), "GET /v1/admin/findings", "")
                                    .status()
                            == 200);
        }
    }

    @Test
    void aServerMeasuresTheFsyncsOfItsLog() {
        try (VarveServer server = startServer()) {
            machine("a").syncTime = Duration.ofMillis(25);
            until("the fsyncs are slow", () -> {
                send(server.httpAddress(), "PUT /v1/key?key=k", "v");
                return ids(server.httpAddress()).contains("slow-fsync");
            });
            machine("a").syncTime = Duration.ZERO;
        }
    }

    @Test
    void moreMemoryThanTheMachineHasIsFound() {
        // The heap, the cache and the memtables come on top of the budget for requests.
        long machineBytes = Objects.requireNonNull(Machine.memoryBytes());
        try (VarveServer server = startServer(options -> options.requestMemoryBytes(machineBytes))) {
            assertThat(problems(server.httpAddress())).containsExactly("memory a");
        }
    }

    private static void reportBackups(InetSocketAddress server, Instant time, int damagedObjects) {
        BackupProgress progress = new BackupProgress(time, time, time, List.of(), List.of(), damagedObjects, null);
        assertThat(send(server, "PUT /v1/backup/status", progress.toJson()).status())
                .isBetween(200, 204);
    }

    @Test
    void backupsGrowOldAndAreDamaged() {
        try (VarveServer server = startServer()) {
            InetSocketAddress http = server.httpAddress();
            Instant made = Instant.now();
            reportBackups(http, made, 0);
            assertThat(problems(http)).isEmpty();
            assertThat(ids(http)).doesNotContain("no-backup");

            machine("a").clockAhead = Duration.ofHours(2);
            assertThat(problems(http)).containsExactly("old-archive");
            machine("a").clockAhead = Duration.ofDays(2);
            assertThat(problems(http)).containsExactly("old-backup", "old-archive");
            machine("a").clockAhead = Duration.ofDays(9);
            assertThat(problems(http)).containsExactly("old-backup", "old-archive", "unverified-backup");

            reportBackups(http, made.plus(Duration.ofDays(9)), 1);
            assertThat(problems(http)).containsExactly("damaged-backup");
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

            machine(faulty).checksFail = true;
            awaitProblems(asked, "unchecked-node " + faulty);
            machine(faulty).checksFail = false;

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

    /** Changes a key in the log of a stopped node, and keeps its checksums valid. */
    private void changeUnnoticed(String node, String key) throws IOException {
        byte[] polynomial = HexFormat.of().parseHex("f176ec0501"); // Adding its polynomial does not change a CRC32C.
        int changed = 0;
        try (DirectoryStream<Path> segments = Files.newDirectoryStream(directory.resolve(node), "*.log")) {
            for (Path segment : segments) {
                byte[] bytes = Files.readAllBytes(segment);
                int offset = new String(bytes, ISO_8859_1).indexOf(key);
                if (offset >= 0) {
                    for (int i = 0; i < polynomial.length; i++) {
                        bytes[offset + i] ^= polynomial[i];
                    }
                    Files.write(segment, bytes);
                    changed++;
                }
            }
        }
        assertThat(changed).as("segments with the key").isPositive();
    }

    /** Compares the replicas until all could be read. */
    private static boolean replicasAreEqual(InetSocketAddress server) {
        until("all replicas are compared", () -> {
            if (send(server, "POST /v1/cluster/compare", "").status() >= 300) {
                return false;
            }
            List<ReplicaComparison.Replica> replicas = lastComparison(server).replicas();
            return replicas.stream()
                            .filter(replica -> replica.trouble() == null)
                            .count()
                    == NODES.size();
        });
        return Objects.requireNonNull(lastComparison(server).equal());
    }

    private static ReplicaComparison lastComparison(InetSocketAddress server) {
        return ReplicaComparison.parse(
                send(server, "GET /v1/cluster/digests", "").text());
    }

    @Test
    @Tag("proof")
    void aFollowerHasOtherDataAndThenIsRemoved() throws IOException {
        try (HttpCluster cluster = startCluster(FindingsTest::smallSegments)) {
            InetSocketAddress asked = cluster.http("a");
            assertThat(replicasAreEqual(asked)).isTrue();
            awaitProblems(asked);

            // A node flushes when it learns the addresses of the members. A key that is in a table by then does not
            // change with the log, so the test takes another key.
            cluster.invariants().ignoreEntries();
            int attempts = 0;
            do {
                assertThat(attempts++).isLessThan(20);
                String key = "key-" + attempts + "-of-the-test";
                until("the key is written", () -> cluster.status("a", "PUT /v1/key?key=" + key, null, "v") == 204);
                until("c has the key", () -> cluster.status("c", "GET /v1/key?key=" + key, null, "") == 200);
                cluster.stop("c");
                changeUnnoticed("c", key);
                cluster.start("c");
                cluster.awaitReady("c");
            } while (replicasAreEqual(asked));
            awaitProblems(asked, "replicas-differ a");
            awaitProblems(cluster.http("b"), "replicas-differ a");

            send(asked, "PUT /v1/users/ops", "{\"rights\":[{\"monitor\":true}]}");
            String ops = send(asked, "POST /v1/users/ops/secrets", "")
                    .text()
                    .replaceAll("(?s).*\"secret\":\"([^\"]*)\".*", "$1");
            assertThat(lastComparison(asked).differences()).anyMatch(range -> !(range.start() + range.end()).isEmpty());
            try (RawClient client = new RawClient(asked)) {
                Answer shown =
                        client.exchange(head("GET /v1/cluster/digests", "Authorization: Bearer " + ops + "\r\n"));
                assertThat(ReplicaComparison.parse(shown.text()).differences())
                        .containsExactly(new ReplicaComparison.Difference("c", "", ""));
            }

            until("c knows that it is removed", () -> {
                send(asked, "DELETE /v1/cluster/members?id=c", "");
                return problems(cluster.http("c")).contains("not-a-member c");
            });
        }
    }

    @Test
    @Tag("proof")
    void theLogOfAFollowerFails() throws IOException {
        try (HttpCluster cluster = startCluster()) {
            String leader = cluster.leader("a");
            String faulty = leader.equals("c") ? "b" : "c";
            InetSocketAddress asked = cluster.http(leader);
            awaitProblems(asked);

            machine(faulty).syncsFail = true;
            // The leader alone does not know the cause.
            until("the leader sees the failure", () -> {
                send(asked, "PUT /v1/key?key=k", "v");
                String own = send(asked, "GET /v1/admin/findings", "").text();
                return problems(FindingsReport.parse(own)).equals(List.of("failed-node " + faulty));
            });
            awaitProblems(asked, "log-failed " + faulty);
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
            until(
                    "a has the status of b",
                    () -> BackupProgress.parse(send(cluster.http("a"), "GET /v1/backup/status?nodes=all", "")
                                            .text())
                                    .backup()
                            != null);
        }
    }
}
