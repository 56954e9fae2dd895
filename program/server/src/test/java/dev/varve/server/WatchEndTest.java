package dev.varve.server;

import static dev.varve.server.RawClient.head;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.http.options.ServerOptions;
import dev.varve.http.options.Timeouts;
import dev.varve.server.RawClient.Answer;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A watch reports no write that follows the loss of its right, and does not outlive the contact with the leader. */
@Timeout(120)
class WatchEndTest {

    private static final String RIGHTS = "\"rights\":[{\"read\":\"conf/\"}]";
    private static final String NOT_ALLOWED = "{\"end\":{\"code\":\"not-allowed\"}}";
    private static final String NO_LEADER = "{\"end\":{\"code\":\"no-leader\"}}";

    /** More than the heartbeats that a test collects before its watch must end. */
    private static final int LINES_MAX = 60;

    /** The ways to lose the right to watch. */
    private enum Loss {
        REMOVED,
        DISABLED,
        NARROWED,
        SECRET_REMOVED,
        SECRET_EXPIRED
    }

    @TempDir
    private Path directory = Path.of("");

    private VarveServer start(StoppedTime time) {
        return time.start(ServerOptions.builder(directory).http("127.0.0.1", 0).build());
    }

    private static Answer call(RawClient client, String line, String body) throws IOException {
        Answer answer = client.exchange(head(line, "Content-Length: " + body.length() + "\r\n") + body);
        assertThat(answer.status()).as(answer.text()).isLessThan(300);
        return answer;
    }

    private static String member(Answer answer, String name) {
        return answer.text().replaceAll("(?s).*\"" + name + "\":\"([^\"]+)\".*", "$1");
    }

    private static String bearer(Answer secret) {
        return "Authorization: Bearer " + member(secret, "secret") + "\r\n";
    }

    /** Reads a watch to its end, and returns the beginning of each line. */
    private static List<String> rest(WatchClient watch) throws IOException {
        List<String> lines = new ArrayList<>();
        for (String line = watch.line(); line != null; line = watch.line()) {
            lines.add(line.substring(0, Math.min(200, line.length())));
            assertThat(lines).as("the watch does not end").hasSizeLessThan(LINES_MAX);
        }
        return lines;
    }

    /** @param expire lets five seconds pass if the clock of the server stands still */
    private static void checkEveryLoss(InetSocketAddress written, InetSocketAddress watched, Runnable expire)
            throws IOException {
        for (Loss loss : Loss.values()) {
            try (RawClient admin = new RawClient(written)) {
                String user = "/v1/users/" + loss.name().toLowerCase(Locale.ROOT);
                call(admin, "PUT " + user, "{" + RIGHTS + "}");
                Answer secret = call(
                        admin, "POST " + user + "/secrets" + (loss == Loss.SECRET_EXPIRED ? "?expires=5s" : ""), "");
                try (WatchClient watch = new WatchClient(watched, "?prefix=conf/", bearer(secret))) {
                    assertThat(watch.line()).startsWith("{\"revision\"");
                    switch (loss) {
                        case REMOVED -> call(admin, "DELETE " + user, "");
                        case DISABLED -> call(admin, "PUT " + user, "{\"disabled\":true," + RIGHTS + "}");
                        case NARROWED -> call(admin, "PUT " + user, "{\"rights\":[{\"read\":\"conf/open/\"}]}");
                        case SECRET_REMOVED -> call(admin, "DELETE " + user + "/secrets/" + member(secret, "id"), "");
                        case SECRET_EXPIRED -> {
                            expire.run();
                            HttpCluster.until("the secret expires", () -> isRefused(written, secret));
                        }
                    }
                    call(admin, "PUT /put?key=conf/db", "new-password");
                    assertThat(rest(watch)).as(loss.name()).containsExactly(NOT_ALLOWED);
                }
            }
        }
    }

    private static boolean isRefused(InetSocketAddress server, Answer secret) {
        try (RawClient client = new RawClient(server)) {
            return client.exchange(head("GET /v1/whoami", bearer(secret))).status() == 401;
        } catch (IOException e) {
            return false;
        }
    }

    @Test
    void aRevokedSecretClosesItsWatchesAndItsStreamedAnswers() throws IOException {
        ServerOptions patient = ServerOptions.builder(directory)
                .http("127.0.0.1", 0)
                .timeouts(Timeouts.defaults().withWrite(Duration.ofHours(1)))
                .build();
        try (VarveServer server = VarveServer.start(patient);
                RawClient admin = new RawClient(server.httpAddress());
                RawClient watching = new RawClient(server.httpAddress());
                RawClient reading = new RawClient(server.httpAddress(), 4096)) {
            for (int i = 0; i < 16; i++) {
                call(admin, "PUT /put?key=conf/" + i, "x".repeat(1 << 20));
            }
            call(admin, "PUT /v1/users/ann", "{" + RIGHTS + "}");
            Answer secret = call(admin, "POST /v1/users/ann/secrets", "");
            WatchClient watch = new WatchClient(watching, "?prefix=conf/", bearer(secret));
            assertThat(reading.send(head("GET /v1/keys?prefix=conf/", bearer(secret)))
                            .line())
                    .contains("200");

            call(admin, "DELETE /v1/users/ann/secrets/" + member(secret, "id"), "");

            assertThat(rest(watch)).endsWith(NOT_ALLOWED);
            assertThat(watching.isClosed()).isTrue();
            SlowClientTest.awaitMetric(server.httpAddress(), "varve_request_memory_bytes", 0);
            assertThatThrownBy(() -> reading.skip(16 << 20)).isInstanceOf(IOException.class);
        }
    }

    @Test
    void noWriteFollowsTheLossOfTheRight() throws IOException {
        StoppedTime time = new StoppedTime();
        try (VarveServer server = start(time)) {
            checkEveryLoss(server.httpAddress(), server.httpAddress(), () -> time.advance(Duration.ofMillis(5001)));
        }
    }

    /** One test, since a cluster takes long to start. */
    @Test
    @Tag("proof")
    void theWatchesOfAClusterEndWithTheirRightAndWithoutALeader() throws IOException {
        try (HttpCluster cluster = new HttpCluster(directory, options -> options)) {
            cluster.startAll();
            String leader = cluster.leader("a");
            List<String> followers = new ArrayList<>(HttpCluster.NODES);
            followers.remove(leader);
            String removed = followers.getFirst();
            try (WatchClient stays = new WatchClient(cluster.http(leader), "?prefix=k&heartbeat=1s");
                    WatchClient leaves = new WatchClient(cluster.http(removed), "?prefix=k&heartbeat=1s")) {
                checkEveryLoss(cluster.http(leader), cluster.http(removed), () -> {});

                HttpCluster.until(
                        "the node is removed",
                        () -> cluster.status(leader, "DELETE /v1/cluster/members?id=" + removed, null, "") / 100 == 2);
                assertThat(rest(leaves)).last().isEqualTo(NO_LEADER);
                cluster.call(leader, "PUT /put?key=k", null, "1");
                assertThat(stays.write()).as("a watch with a leader goes on").contains("\"k\"");

                cluster.stop(followers.getLast());
                assertThat(rest(stays)).last().as("without a majority").isEqualTo(NO_LEADER);
            }
            for (String node : List.of(leader, removed)) {
                try (WatchClient refused = new WatchClient(cluster.http(node), "?timeout=200ms")) {
                    assertThat(refused.status()).as(node).isEqualTo(503);
                }
            }
        }
    }
}
