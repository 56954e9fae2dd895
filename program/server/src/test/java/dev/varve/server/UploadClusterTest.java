package dev.varve.server;

import static dev.varve.server.ShardedCluster.until;
import static dev.varve.server.Uploader.OK;
import static dev.varve.server.Uploader.PIECE_BYTES;
import static dev.varve.server.Uploader.PIECE_ROWS;
import static dev.varve.server.Uploader.stored;
import static dev.varve.server.Uploader.summary;
import static dev.varve.server.Uploader.value;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.Timeouts;
import dev.varve.sequencer.Sender;
import dev.varve.server.Uploader.Way;
import dev.varve.sharding.catalogue.Job;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Uploads through each node, while leaders and shards change. A piece is in flight when a change begins. */
@Tag("proof")
@Timeout(240)
@SuppressWarnings("NullAway.Init")
class UploadClusterTest {

    private static final int PIECES = 5;
    private static final String VALUE = value(PIECES * PIECE_BYTES + 1);
    private static final int ROWS = PIECES * PIECE_ROWS + 1;

    private final List<Uploader> uploaders = new ArrayList<>();

    @TempDir
    private Path directory;

    private ShardedCluster cluster;

    private void start(int nodes) throws IOException {
        Timeouts patient = Timeouts.defaults().withBody(Duration.ofMinutes(3));
        cluster = new ShardedCluster(
                directory, nodes, options -> Uploader.limits(options).timeouts(patient));
        cluster.startAll();
    }

    @AfterEach
    void stop() throws IOException {
        try (ShardedCluster _ = cluster) {
            for (Uploader uploader : uploaders) {
                uploader.close();
            }
        }
    }

    private static String key(String node, Way way) {
        return "m/" + node + way;
    }

    private void beginThrough(List<String> nodes) throws IOException {
        for (String node : nodes) {
            for (Way way : Way.values()) {
                uploaders.add(new Uploader(cluster.server(node), way, key(node, way), VALUE));
            }
        }
    }

    private void sendPieces(int count) throws IOException {
        for (Uploader uploader : uploaders) {
            uploader.sendPieces(count);
        }
    }

    private void finishThrough(List<String> nodes) throws IOException {
        for (Uploader uploader : uploaders) {
            assertThat(uploader.finish()).isEqualTo(OK);
        }
        for (String node : nodes) {
            for (Way way : Way.values()) {
                assertThat(stored(cluster.server(node), key(node, way))).isEqualTo(summary(VALUE));
            }
        }
    }

    private void awaitRows(int shard, String key, int count) {
        until(
                key + " has " + count + " rows",
                () -> Uploader.rows(
                                requireNonNull(cluster.host(cluster.leader(shard))
                                                .replica(shard))
                                        .store(),
                                key)
                        == count);
    }

    @Test
    void uploadsSurviveANewLeaderAtEachPieceButNotTheCrashOfTheirNode() throws IOException {
        start(3);
        List<String> survivors = List.of("a", "c");
        assertThat(Uploader.put(cluster.server("b"), Way.PUT, "lost", "old")).isEqualTo(OK);
        try (Uploader lost = new Uploader(cluster.server("b"), Way.PUT, "lost", VALUE)) {
            lost.sendPieces(1);
            awaitRows(0, "lost", PIECE_ROWS + 1);
            beginThrough(survivors);
            for (int pieces = 1; pieces < PIECES; pieces++) {
                sendPieces(pieces);
                cluster.transfer(0, cluster.nodes().get(pieces % 3));
            }
            sendPieces(PIECES);
            cluster.kill("b");
        }
        finishThrough(survivors);
        assertThat(stored(cluster.server("a"), "lost")).isEqualTo("old");
    }

    @Test
    void eachNodeTestsAConditionAndAQuotaBeforeTheBody() throws IOException {
        start(3);
        assertThat(Uploader.put(cluster.server("a"), Way.PUT, "k", VALUE)).isEqualTo(OK);
        try (QuotaClient client = new QuotaClient(cluster.server("a"))) {
            client.set("q", 1 << 20, "refuse");
        }
        for (String node : cluster.nodes()) {
            assertThat(firstStatus(node, "k", "If-None-Match: *\r\n")).isEqualTo(412);
            assertThat(firstStatus(node, "k", "If-Match: *\r\n")).isEqualTo(100);
            assertThat(firstStatus(node, "q", "")).isEqualTo(507);
        }
    }

    private int firstStatus(String node, String key, String condition) throws IOException {
        try (RawClient http = new RawClient(cluster.http(node))) {
            String size = "Content-Length: " + Uploader.STRING_BYTES_MAX + "\r\nExpect: 100-continue\r\n";
            return http.exchange(RawClient.head("PUT /v1/key?key=" + key, size, condition))
                    .status();
        }
    }

    @Test
    void theRowsOfAnUploadFollowTheirKeyThroughSplitsAMoveAndAMerge() throws IOException {
        start(4);
        beginThrough(cluster.nodes());
        sendPieces(1);
        cluster.enable();
        assertThat(cluster.call("a", "POST /v1/shards/balancer?paused=true", null, "")
                        .status())
                .isLessThan(300);
        sendPieces(2);
        int lower = cluster.split("m");
        sendPieces(3);
        int upper = cluster.split("m/c");
        sendPieces(4);
        merge(lower, upper);
        sendPieces(5);
        int merged = cluster.shardOf("m");
        cluster.move(merged, cluster.leader(merged), cluster.without(merged));

        finishThrough(cluster.nodes());
        awaitRows(merged, key("d", Way.SET), ROWS);

        try (Uploader uploader = new Uploader(cluster.server(cluster.without(merged)), Way.PUT, "z", VALUE)) {
            uploader.sendPieces(1);
            awaitRows(merged, "z", PIECE_ROWS + 1);
            assertThat(cluster.call("a", "DELETE /v1/keys?start=a&end=zz", null, "")
                            .status())
                    .isLessThan(300);
            assertThat(uploader.finish()).startsWith("503").contains("upload-lost");
            awaitRows(merged, "z", 0);
        }
    }

    private void merge(int lower, int upper) {
        long deadline = System.nanoTime() + TimeUnit.MINUTES.toNanos(2);
        List<Job> begun = new ArrayList<>();
        until(
                "the merge begins",
                () -> cluster.shards("a")
                        .admin()
                        .merge(lower, upper, Sender.SYSTEM, deadline)
                        .handle((job, refusal) -> refusal == null && begun.add(job))
                        .join());
        for (String node : cluster.nodes()) {
            cluster.shards(node)
                    .admin()
                    .await(begun.getFirst().number(), deadline)
                    .join();
        }
        assertThat(cluster.shardOf("m")).isEqualTo(cluster.shardOf("z"));
    }
}
