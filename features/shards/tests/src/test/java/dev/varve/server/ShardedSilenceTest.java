package dev.varve.server;

import static dev.varve.server.ShardedCluster.until;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.Timeouts;
import dev.varve.protocol.ReplicaComparison;
import dev.varve.redisserver.resp.RedisSocket;
import dev.varve.replication.messages.MessageIds;
import dev.varve.replication.transport.CallHandler;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.sequencer.sharing.ThreadShare;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Reads through a node without a replica, while a disk, a client or a node has gone silent. */
@Tag("proof")
@Timeout(120)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class ShardedSilenceTest {

    private static final int READ_THREADS = 4;

    private ShardedCluster cluster;
    private int shard;

    /** Has no replica of the shard with the key "a". */
    private String outsider;

    @BeforeAll
    void start(@TempDir Path directory) throws IOException {
        Timeouts timeouts = Timeouts.defaults().withRequest(Duration.ofSeconds(60));
        cluster = new ShardedCluster(
                directory, 4, options -> options.timeouts(timeouts).readThreads(READ_THREADS));
        cluster.connectThroughProxies();
        cluster.startSharded("m");
        shard = cluster.shardOf("a");
        outsider = cluster.without(shard);
        until("the keys are written", () -> ask("MSET a first z last").equals("+OK"));
        assertThat(ask("DBSIZE")).isEqualTo(":2");
    }

    @AfterAll
    void stop() {
        cluster.close();
    }

    @Test
    @Order(1)
    void callsThatNeedNoDiskEndWhileTheReadPoolsAreStalled() {
        until(
                "each replica has the key",
                () -> cluster.nodesOf(shard).stream()
                        .allMatch(node ->
                                ask(node, "GET /v1/key?key=a&consistency=stale").equals("first")));
        CompletableFuture<Boolean> recovered = new CompletableFuture<>();
        try {
            stall(outsider, recovered);
            assertThat(ask("GET a")).isEqualTo("$5 first");

            cluster.nodesOf(shard).forEach(node -> stall(node, recovered));
            CompletableFuture<String> needsDisk = async("DBSIZE");
            assertThat(ask("GET /v1/key?key=a&consistency=stale")).isEqualTo("first");
            assertThat(ask("GET /v1/cluster")).contains("\"leader\"");
            assertThat(needsDisk).isNotDone();

            recovered.complete(true);
            assertThat(needsDisk.join()).isEqualTo(":2");
        } finally {
            recovered.complete(true);
        }
    }

    /** Lets all threads of a node's read pool wait. Other tenants than the first ones get the reserve threads. */
    private void stall(String node, CompletableFuture<Boolean> recovered) {
        AtomicInteger waiting = new AtomicInteger();
        int threads = READ_THREADS + ThreadShare.RESERVE_THREADS;
        for (int i = 0; i < threads; i++) {
            cluster.shards(node).blocking().execute(new ThreadShare.Task(Tenant.user("u" + i), () -> {
                waiting.incrementAndGet();
                var _ = recovered.join();
            }));
        }
        until("the read pool of " + node + " is stalled", () -> waiting.get() == threads);
    }

    @Test
    @Order(2)
    void aReadEndsWhenItsClientLeaves() throws IOException {
        Map<RaftTransport, CallHandler> usual = new HashMap<>();
        AtomicInteger asked = new AtomicInteger();
        for (String node : cluster.nodesOf(shard)) {
            RaftTransport transport =
                    Objects.requireNonNull(cluster.host(node).replica(shard)).transport();
            usual.put(transport, Objects.requireNonNull(transport.ownHandler(MessageIds.SHARD_READ)));
            transport.handle(MessageIds.SHARD_READ, (_, _, reply) -> {
                asked.incrementAndGet();
                reply.fail("not now");
            });
        }
        try {
            try (Socket client = new Socket(InetAddress.getLoopbackAddress(), cluster.resp(outsider))) {
                client.setSoLinger(true, 0);
                client.getOutputStream().write("GET a\r\n".getBytes(StandardCharsets.UTF_8));
                until("the read is repeated", () -> asked.get() > 10);
            }
            until("no replica is asked any more", () -> {
                int before = asked.get();
                cluster.host(outsider).peers().in(1000).sleep(1000);
                return asked.get() == before;
            });
        } finally {
            usual.forEach((transport, handler) -> transport.handle(MessageIds.SHARD_READ, handler));
        }
    }

    /** The leader is asked first. All requests begin at once, so none profits from what another one has found out. */
    @Test
    @Order(3)
    void readsGoOnWithTheNextReplicaWhenOneIsFrozen() {
        String frozen = cluster.leader(shard);
        cluster.transfer(0, outsider);
        Map<String, String> expected = Map.of(
                "GET a", "$5 first",
                "GET /v1/key?key=a", "first",
                "MGET a z", "*2 $5 first $4 last",
                "KEYS *", "*2 $1 a $1 z",
                "DBSIZE", ":2",
                "GET /v1/keys?prefix=a", "\"value\":\"first\"",
                "GET /v1/keys", "\"value\":\"last\"");
        until(
                "the outsider knows the leader",
                () -> frozen.equals(cluster.shards(outsider).router().leader(shard)));

        cluster.freeze(frozen);
        try {
            CompletableFuture<String> compared = async("POST /v1/cluster/compare");
            Map<String, CompletableFuture<String>> answers = new HashMap<>();
            expected.keySet().forEach(request -> answers.put(request, async(request)));

            answers.forEach(
                    (request, answer) -> assertThat(answer.join()).as(request).contains(expected.get(request)));
            assertThat(ReplicaComparison.parse(compared.join()).shards())
                    .hasSize(2)
                    .allSatisfy(each -> assertThat(each.comparison().replicas())
                            .as(compared.join())
                            .anyMatch(replica -> replica.trouble() == null));
        } finally {
            cluster.thaw();
        }
    }

    private CompletableFuture<String> async(String request) {
        return CompletableFuture.supplyAsync(() -> ask(request), Thread::startVirtualThread);
    }

    private String ask(String request) {
        return ask(outsider, request);
    }

    private String ask(String node, String request) {
        try {
            if (request.contains(" /v1/")) {
                return cluster.call(node, request, null, "").text();
            }
            try (RedisSocket client = cluster.redis(node)) {
                return client.call(request.split(" ", -1));
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
