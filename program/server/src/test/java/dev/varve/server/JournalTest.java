package dev.varve.server;

import static dev.varve.server.HttpCluster.until;
import static dev.varve.server.RawClient.head;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.backupserver.RestoreEvent;
import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.protocol.BackupOverview;
import dev.varve.protocol.ClusterStatus;
import dev.varve.protocol.Event;
import dev.varve.protocol.EventList;
import dev.varve.server.RawClient.Answer;
import dev.varve.service.journal.Journal;
import dev.varve.storage.io.Environment;
import dev.varve.testkit.CallKind;
import dev.varve.testkit.CrashMode;
import dev.varve.testkit.FaultPlan;
import dev.varve.testkit.SimulatedEnvironment;
import dev.varve.testkit.SimulatedFileSystem;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Events and the status of backups, through the routes of real servers. */
@Timeout(180)
class JournalTest {

    private static final String STATUS = "/v1/backup/status";

    private static VarveServer start(Path data, Environment environment) {
        return VarveServer.start(
                ServerOptions.builder(data)
                        .http("127.0.0.1", 0)
                        .resp(new ClusterSettings.Address("127.0.0.1", 0))
                        .build(),
                environment);
    }

    private static VarveServer start(Path data) {
        return start(data, Environment.system());
    }

    private static Answer send(InetSocketAddress http, String line, @Nullable String secret, String body) {
        try (RawClient client = new RawClient(http)) {
            String authorization = secret == null ? "" : "Authorization: Bearer " + secret + "\r\n";
            return client.exchange(head(line, authorization, "Content-Length: " + body.length() + "\r\n") + body);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static String ok(InetSocketAddress http, String line, String body) {
        Answer answer = send(http, line, null, body);
        assertThat(answer.status()).as(answer.text()).isBetween(200, 204);
        return answer.text();
    }

    private static List<Event> events(InetSocketAddress http, String query) {
        return EventList.parse(ok(http, "GET /v1/admin/events?" + query, "")).events();
    }

    private static List<String> actions(InetSocketAddress http, String kinds) {
        return events(http, "kind=" + kinds).stream().map(Event::action).toList();
    }

    private static void report(InetSocketAddress http, String location, Instant time) {
        ok(
                http,
                "PUT " + STATUS,
                "{\"repository\":{\"location\":\"%s\",\"host\":\"db1\"},\"backup\":\"%s\",\"verified\":\"%s\"}"
                        .formatted(location, time, Instant.now()));
    }

    private static List<String> repositories(InetSocketAddress http) {
        BackupOverview overview = BackupOverview.parse(ok(http, "GET " + STATUS, ""));
        return overview.repositories().stream().map(overview::name).toList();
    }

    @Test
    void aDeadRepositoryIsFoundAfterARestartAndBesideALiveOneUntilItIsDropped(@TempDir Path data) {
        try (VarveServer server = start(data)) {
            report(server.httpAddress(), "s3://key:secret@dead/x", Instant.ofEpochSecond(1_000));
            report(server.httpAddress(), "/live", Instant.now());
            assertThat(server.store().revision()).isZero();
        }
        try (VarveServer server = start(data)) {
            InetSocketAddress http = server.httpAddress();
            assertThat(ok(http, "GET /v1/admin/findings", ""))
                    .containsOnlyOnce("old-backup")
                    .contains("varve backup drop s3://dead/x");
            assertThat(ok(http, "GET /metrics", ""))
                    .contains("varve_repository_backup_timestamp_seconds{repository=\"s3://dead/x\"} 1000.0");
            assertThat(send(http, "DELETE " + STATUS + "?repository=/typo", null, "")
                            .status())
                    .isEqualTo(400);
            ok(http, "DELETE " + STATUS + "?repository=s3://dead/x", "");
        }
        try (VarveServer server = start(data)) {
            assertThat(repositories(server.httpAddress())).containsExactly("/live");
            assertThat(actions(server.httpAddress(), "backup")).containsExactlyInAnyOrder("made", "made", "dropped");
            assertThat(actions(server.httpAddress(), "start"))
                    .containsExactly("first", "stop", "clean", "stop", "clean");
        }
    }

    @Test
    void theJournalOfAnotherStoreClaimsNoBackups(@TempDir Path directory) throws IOException {
        try (VarveServer server = start(directory.resolve("old"))) {
            report(server.httpAddress(), "/backups", Instant.now());
        }
        Path data = Files.createDirectory(directory.resolve("new"));
        Files.copy(directory.resolve("old/journal"), data.resolve("journal"), StandardCopyOption.REPLACE_EXISTING);
        try (VarveServer server = start(data)) {
            assertThat(repositories(server.httpAddress())).isEmpty();
        }
    }

    @Test
    void aPowerCutIsToldAndAFullDiskOrDamageOnlyCostsTheJournal() throws IOException {
        Path data = Path.of("/data");
        SimulatedFileSystem files = new SimulatedFileSystem();
        SimulatedFileSystem cut;
        try (VarveServer server = start(data, on(files))) {
            files.faults().failFrom(FaultPlan.kinds(CallKind.CHANGES, "journal.tmp"), 1, FaultPlan::diskFull);
            report(server.httpAddress(), "/backups", Instant.now());
            ok(server.httpAddress(), "PUT /v1/key?key=k", "v");
            files.faults().heal();
            until(
                    "the status is durable",
                    () -> !new Journal(
                                    on(new SimulatedFileSystem(
                                            files.disk().afterPowerCut(new Random(1), CrashMode.FORGET_UNSYNCED))),
                                    data,
                                    "a")
                            .repositories()
                            .overview()
                            .repositories()
                            .isEmpty());
            cut = new SimulatedFileSystem(files.disk().afterPowerCut(new Random(1), CrashMode.FORGET_UNSYNCED));
        }
        try (VarveServer server = start(data, on(cut))) {
            assertThat(repositories(server.httpAddress())).containsExactly("/backups");
            assertThat(actions(server.httpAddress(), "start")).containsExactly("first", "unclean");
        }
        cut.disk().flipBit(data.resolve("journal"), 400);
        try (VarveServer server = start(data, on(cut))) {
            assertThat(actions(server.httpAddress(), "start")).containsExactly("first");
            assertThat(ok(server.httpAddress(), "GET /v1/key?key=k", "")).isEqualTo("v");
        }
    }

    private static Environment on(SimulatedFileSystem files) {
        Environment real = Environment.system();
        return new Environment(files, real.ticker(), real.wallClock(), real.random());
    }

    @Test
    void aSaveThatFailsAtAnyCallLeavesAWholeFile() throws IOException {
        Path data = Path.of("/data");
        Path file = data.resolve("journal");
        SimulatedEnvironment good = SimulatedEnvironment.create(1);
        good.files().createDirectories(data);
        RestoreEvent.write(good.environment(), data, Instant.EPOCH);
        byte[] before = good.files().disk().bytes(file);
        SimulatedEnvironment whole =
                good.with(new SimulatedFileSystem(good.files().disk().copy()));
        RestoreEvent.write(whole.environment(), data, Instant.ofEpochSecond(1));
        byte[] after = whole.files().disk().bytes(file);
        long calls = whole.files().calls(CallKind.CHANGES);
        assertThat(calls).isGreaterThan(3);

        for (int call = 1; call <= calls; call++) {
            SimulatedEnvironment bad =
                    good.with(new SimulatedFileSystem(good.files().disk().copy()));
            bad.files().faults().failOnce(FaultPlan.kinds(CallKind.CHANGES), call, FaultPlan::inputOutputError);
            assertThatThrownBy(() -> RestoreEvent.write(bad.environment(), data, Instant.ofEpochSecond(1)))
                    .isInstanceOf(IOException.class);
            for (CrashMode mode : CrashMode.values()) {
                assertThat(bad.files()
                                .disk()
                                .afterPowerCut(new Random(call), mode)
                                .bytes(file))
                        .isIn(before, after);
            }
            RestoreEvent.write(bad.environment(), data, Instant.ofEpochSecond(1));
        }
    }

    @Test
    void deletesAreRecordedWhenTheyHappenAndShownByRights(@TempDir Path data) throws IOException {
        try (VarveServer server = start(data);
                RawClient redis = new RawClient(Objects.requireNonNull(server.respAddress()))) {
            InetSocketAddress http = server.httpAddress();
            ok(http, "PUT /v1/users/half", "{\"rights\":[{\"monitor\":true},{\"read\":\"own/\"}]}");
            ok(http, "PUT /v1/users/planted", "{\"rights\":[{\"write\":\"PLANTED/\"}]}");
            String half = secret(http, "half");
            String planted = secret(http, "planted");
            ok(http, "DELETE /v1/keys?prefix=own/a", "");
            assertThat(send(http, "DELETE /v1/keys?prefix=PLANTED/", planted, "")
                            .status())
                    .isBetween(200, 204);
            assertThat(send(http, "DELETE /v1/keys?prefix=own/refused", planted, "")
                            .status())
                    .isEqualTo(403);
            String restored = "POST /v1/admin/events/restores?to=2026-01-01T00:00:00Z&prefix=";
            assertThat(send(http, restored + "PLANTED/", planted, "").status()).isEqualTo(204);
            assertThat(send(http, restored + "own/", planted, "").status()).isEqualTo(403);
            redis.send("EVAL \"if false then redis.call('flushall') end\" 0\r\n")
                    .line();
            redis.send("SELECT 2\r\nEVAL \"return redis.call('flushdb')\" 0\r\n");
            assertThat(List.of(redis.line(), redis.line())).containsOnly("+OK");
            redis.send("MULTI\r\nFLUSHALL\r\nSET k v\r\nEXEC\r\n");
            for (int line = 0; line < 6; line++) {
                assertThat(redis.line()).doesNotStartWith("-");
            }

            assertThat(events(http, "kind=delete,restore"))
                    .extracting(event -> event.action() + " " + event.user())
                    .containsExactlyInAnyOrder(
                            "range anonymous",
                            "range planted",
                            "keys planted",
                            "flushdb anonymous",
                            "flushall anonymous");
            assertThat(actions(http, "user")).containsOnly("user-change", "secret-add");
            assertThat(send(http, "GET /v1/admin/events", half, "").text())
                    .contains("own/a", "The user half got a new secret.", "A user got a new secret.")
                    .doesNotContainIgnoringCase("planted");
            assertThat(send(http, "DELETE " + STATUS + "?repository=x", half, "")
                            .status())
                    .isEqualTo(403);

            List<Event> all = events(http, "");
            assertThat(events(http, "limit=2")).isEqualTo(all.subList(all.size() - 2, all.size()));
            assertThat(events(http, "to=" + all.getFirst().time())).startsWith(all.getFirst());
            assertThat(events(http, "from=" + all.getLast().time().plusMillis(1)))
                    .isEmpty();
            for (String wrong : List.of("kind=elections", "from=yesterday", "limit=0")) {
                assertThat(send(http, "GET /v1/admin/events?" + wrong, null, "").status())
                        .isEqualTo(400);
            }
        }
    }

    private static String secret(InetSocketAddress http, String user) {
        return ok(http, "POST /v1/users/" + user + "/secrets", "").replaceAll("(?s).*\"secret\":\"([^\"]*)\".*", "$1");
    }

    private static ClusterStatus members(InetSocketAddress http, String method, String query) {
        Answer[] answer = new Answer[1];
        until("the leader takes the change", () -> {
            answer[0] = send(http, method + " /v1/cluster/members" + query, null, "");
            return answer[0].status() < 500;
        });
        assertThat(answer[0].status()).as(answer[0].text()).isEqualTo(200);
        return ClusterStatus.parse(answer[0].text());
    }

    private static List<String> messages(InetSocketAddress http, String member) {
        return events(http, "kind=member").stream()
                .filter(event -> member.equals(event.subject()))
                .map(Event::message)
                .toList();
    }

    @Test
    @Tag("proof")
    void anAddedNodeIsAwaitedAndBecomesAnEventWhenItHasJoined(@TempDir Path directory) throws IOException {
        try (HttpCluster cluster = new HttpCluster(directory, options -> options)) {
            cluster.startAll();
            String follower = cluster.leader("a").equals("a") ? "b" : "a";
            InetSocketAddress http = cluster.http(follower);
            ClusterStatus.Awaited learner = new ClusterStatus.Awaited("d", true);

            assertThat(members(http, "POST", "?id=d&learner=true").absent()).containsExactly(learner);
            assertThat(messages(http, "d")).isEmpty();
            assertThat(ok(http, "GET /v1/admin/findings?nodes=all", "")).contains("d was added, but has not joined.");
            cluster.stop(follower);
            cluster.start(follower);
            cluster.awaitReady(follower);
            assertThat(ClusterStatus.parse(ok(http, "GET /v1/cluster", "")).awaited())
                    .containsExactly(learner);

            cluster.prepare("d");
            cluster.start("d");
            until("d has joined", () -> !messages(http, "d").isEmpty());
            assertThat(members(http, "POST", "?id=d&learner=true").awaited()).isEmpty();
            members(http, "POST", "/d/promote");
            until("d votes", () -> messages(http, "d").size() > 1);
            assertThat(members(http, "POST", "?id=d").awaited()).isEmpty();
            members(http, "DELETE", "?id=d");
            members(http, "DELETE", "?id=d");
            assertThat(messages(http, "d"))
                    .containsExactly("d joined as a learner.", "d became a voter.", "d was removed from the cluster.");

            for (int i = 0; i < 64; i++) {
                members(http, "POST", "?id=typo" + i);
            }
            assertThat(send(http, "POST /v1/cluster/members?id=e", null, "").text())
                    .contains("64 added nodes");
            members(http, "DELETE", "?id=typo0");
            assertThat(messages(http, "typo0")).containsExactly("typo0 was removed before it had joined.");
            assertThat(members(http, "POST", "?id=e").awaits("typo0")).isFalse();
        }
    }

    @Test
    @Tag("proof")
    void anyNodeTellsOfLeadersThatAreGone(@TempDir Path directory) throws IOException {
        try (HttpCluster cluster = new HttpCluster(directory, options -> options)) {
            cluster.startAll();
            String first = cluster.leader("a");
            List<String> others = HttpCluster.NODES.stream()
                    .filter(node -> !node.equals(first))
                    .toList();
            InetSocketAddress last = cluster.http(others.getLast());
            String second = others.getFirst();
            report(cluster.http(first), "/backups", Instant.now());
            until("the status has spread", () -> !repositories(last).isEmpty());
            until(
                    "the delete is made",
                    () -> send(last, "DELETE /v1/keys?prefix=a", null, "").status() < 300);
            until("the leader is handed over", () -> {
                send(last, "POST /v1/cluster/transfer-leadership?to=" + second, null, "");
                return events(last, "kind=election").stream()
                        .anyMatch(event -> event.action().equals("handover")
                                && event.node().equals(second));
            });
            cluster.stop(first);
            cluster.stop(second);
            until("the outage is recorded", () -> actions(last, "election").contains("none"));
            cluster.stop(others.getLast());

            cluster.start(first);
            cluster.start(others.getLast());
            until(
                    "the outage is known",
                    () -> actions(cluster.http(first), "election").contains("none"));
            assertThat(actions(cluster.http(first), "election,delete,backup")).contains("handover", "range", "made");
        }
    }
}
