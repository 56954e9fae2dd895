package dev.varve.server;

import static dev.varve.server.RawClient.head;
import static dev.varve.server.ShardedCluster.until;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assertions.assertAll;

import dev.varve.http.options.ServerOptions;
import dev.varve.redisserver.resp.RedisSocket;
import dev.varve.replication.node.ShardReplica;
import dev.varve.server.RawClient.Answer;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.io.Environment;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Clients that have seen a lost write are told to read again, with and without shards. */
@Tag("proof")
@Timeout(300)
class ShardedLostWritesTest {

    private static final String ABORTED = "*-1";

    @TempDir
    private Path directory = Path.of("");

    /** Repeats a request while the answer is "try again". */
    private static Answer call(InetSocketAddress server, String line, String body, String... headers) {
        List<Answer> answers = new ArrayList<>();
        until(line, () -> {
            String more = String.join("", headers) + "Content-Length: " + body.length() + "\r\n";
            try (RawClient client = new RawClient(server)) {
                answers.add(client.exchange(head(line, more) + body));
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
            return answers.getLast().status() < 500;
        });
        return answers.getLast();
    }

    private static String put(InetSocketAddress server, String key, String value) {
        Answer answer = call(server, "PUT /v1/key?key=" + key, value);
        assertThat(answer.status()).as(answer.text()).isLessThan(300);
        return answer.header("varve-revision");
    }

    private static Answer readAfter(InetSocketAddress server, String target, String revision) {
        return call(server, "GET " + target, "", "Varve-Min-Revision: " + revision + "\r\n");
    }

    private static WatchClient watch(InetSocketAddress server, String prefix, String after) throws IOException {
        while (true) {
            WatchClient watch = new WatchClient(server, "?prefix=" + prefix + "&after=" + after);
            if (watch.status() != 503) {
                return watch;
            }
            watch.close();
        }
    }

    private static void assertWatchIsLost(InetSocketAddress server, String prefix, String after) throws IOException {
        try (WatchClient watch = watch(server, prefix, after)) {
            assertThat(watch.status()).isEqualTo(410);
        }
    }

    private static void assertResumes(InetSocketAddress server, String prefix, String after, String next)
            throws IOException {
        try (WatchClient watch = watch(server, prefix, after)) {
            assertThat(watch.status()).isEqualTo(200);
            assertThat(watch.write()).contains(next);
        }
    }

    private static void copy(Path from, Path to) throws IOException {
        try (Stream<Path> files = Files.walk(from)) {
            for (Path file : files.toList()) {
                Files.copy(file, to.resolve(from.relativize(file)));
            }
        }
    }

    /** Checks a store that had the price 10 at {@code kept}, and has lost the price 20. */
    private static void assertPutBack(InetSocketAddress server, String kept, String lost) throws IOException {
        assertWatchIsLost(server, "price", lost);
        put(server, "price", "99");
        String tag = ": \"" + lost + "\"\r\n";
        assertThat(call(server, "GET /v1/key?key=price", "", "If-None-Match" + tag)
                        .text())
                .isEqualTo("99");
        assertThat(call(server, "PUT /v1/key?key=price", "21", "If-Match" + tag).status())
                .isEqualTo(412);
        assertWatchIsLost(server, "price", lost);
        assertThat(readAfter(server, "/v1/key?key=price", lost).text()).contains("may have been lost");
        assertThat(readAfter(server, "/v1/key?key=price", kept).status()).isEqualTo(200);
        assertResumes(server, "price", kept, "\"99\"");
    }

    private VarveServer start(String data) {
        return VarveServer.start(ServerOptions.builder(directory.resolve(data))
                .http("127.0.0.1", 0)
                .build());
    }

    @Test
    void aSingleServerStartsOnAnOldCopy() throws IOException {
        String kept;
        try (VarveServer server = start("data")) {
            kept = put(server.httpAddress(), "price", "10");
        }
        copy(directory.resolve("data"), directory.resolve("copy"));
        String lost;
        try (VarveServer server = start("data")) {
            lost = put(server.httpAddress(), "price", "20");
            assertResumes(server.httpAddress(), "price", kept, lost);
        }
        try (VarveServer server = start("copy")) {
            assertPutBack(server.httpAddress(), kept, lost);
        }
    }

    @Test
    void allNodesOfAClusterStartOnOldCopies() throws IOException {
        Path data = directory.resolve("data");
        String kept;
        try (HttpCluster cluster = new HttpCluster(data, options -> options)) {
            cluster.startAll();
            awaitLevel(cluster);
            kept = put(cluster.http("a"), "price", "10");
            cluster.stop("a");
            String elected = put(cluster.http("b"), "other", "");
            assertThat(Long.parseLong(elected.split("-", -1)[1]))
                    .as("an election skips no revision")
                    .isLessThan(1000);
        }
        copy(data, directory.resolve("copy"));
        String lost;
        try (HttpCluster cluster = new HttpCluster(data, options -> options)) {
            cluster.startAll();
            lost = put(cluster.http("a"), "price", "20");
            assertResumes(cluster.http("b"), "price", kept, lost);
        }
        try (HttpCluster cluster = new HttpCluster(directory.resolve("copy"), options -> options)) {
            cluster.startAll();
            assertPutBack(cluster.http("c"), kept, lost);
        }
    }

    /** Starts the shards 1 and 2, which meet at "m". */
    private static ShardedCluster startTwoShards(Path data) throws IOException {
        ShardedCluster cluster = ShardedCluster.start(data, 3, "m");
        awaitLevel(cluster);
        return cluster;
    }

    private static void awaitLevel(ShardedCluster cluster) {
        for (String node : cluster.nodes()) {
            until(
                    node + " has the level",
                    () -> Stream.concat(
                                    Stream.ofNullable(cluster.host(node).replica(0)),
                                    cluster.host(node).replicas().stream())
                            .allMatch(replica -> replica.level() == ClusterLevel.HIGHEST));
        }
    }

    private static ShardedCluster restart(Path data) throws IOException {
        return restart(data, Duration.ZERO);
    }

    private static ShardedCluster restart(Path data, Duration skew) throws IOException {
        ShardedCluster cluster = new ShardedCluster(data, 3, options -> options);
        if (!skew.isZero()) {
            Environment system = Environment.system();
            Clock wall = Clock.offset(Clock.systemUTC(), skew);
            cluster.setEnvironments(_ -> new Environment(system.files(), system.ticker(), wall, system.random()));
        }
        cluster.startAll();
        return cluster;
    }

    private static void assertReadsAreRefused(InetSocketAddress server, String prefix, String revision) {
        for (String target : List.of("/v1/key?key=" + prefix, "/v1/keys?prefix=" + prefix, "/v1/keys?prefix=")) {
            assertThat(readAfter(server, target, revision).text()).as(target).contains("may have been lost");
        }
    }

    private static void assertReadsPass(InetSocketAddress server, String revision) {
        for (String target : List.of("/v1/key?key=apple", "/v1/key?key=price", "/v1/keys?prefix=")) {
            Answer answer = readAfter(server, target, revision);
            assertThat(answer.status()).as(answer.text()).isEqualTo(200);
        }
    }

    @Test
    void allNodesOfAClusterWithShardsStartOnOldCopies() throws IOException {
        Path data = directory.resolve("data");
        String kept;
        try (ShardedCluster cluster = startTwoShards(data)) {
            put(cluster.http("a"), "apple", "1");
            kept = put(cluster.http("c"), "price", "10");
            cluster.nodes().forEach(cluster::stop); // Shard 1 is idle, and the last node has no majority.
        }
        copy(data, directory.resolve("copy"));
        String lost;
        try (ShardedCluster cluster = restart(data)) {
            lost = put(cluster.http("a"), "price", "20");
            assertResumes(cluster.http("a"), "", kept, lost);
            assertResumes(cluster.http("b"), "apple", kept, put(cluster.http("a"), "apple", "2"));
            assertReadsPass(cluster.http("b"), kept);
            assertReadsPass(cluster.http("b"), lost);
            assertOnlyNewWatchesHold(List.of(), cluster, "b");
        }
        try (ShardedCluster cluster = restart(directory.resolve("copy"))) {
            InetSocketAddress server = cluster.http("a");
            assertReadsAreRefused(server, "price", lost);
            assertWatchIsLost(server, "", lost);
            assertPutBack(server, kept, lost);
            assertResumes(server, "", kept, "\"99\"");

            cluster.split("p");
            assertReadsAreRefused(server, "price", lost);
            assertWatchIsLost(server, "price", lost);
            assertReadsPass(server, kept);
        }
    }

    @Test
    void theCopiesOfTheShardsAreFromDifferentMoments() throws IOException {
        Path data = directory.resolve("data");
        Path copy = directory.resolve("copy");
        String kept;
        try (ShardedCluster cluster = startTwoShards(data)) {
            put(cluster.http("a"), "apple", "1");
            kept = put(cluster.http("a"), "price", "1".repeat(200_000)); // The smaller shard is the source of a merge.
        }
        copy(data, copy);
        String later;
        try (ShardedCluster cluster = restart(data)) {
            put(cluster.http("a"), "apple", "2");
            later = put(cluster.http("a"), "price", "20");
        }
        for (String node : HttpCluster.NODES) {
            Path first = Path.of(node, "shards", "1");
            Files.move(data.resolve(first), directory.resolve(node));
            Files.move(copy.resolve(first), data.resolve(first));
        }
        try (ShardedCluster cluster = restart(data)) {
            InetSocketAddress server = cluster.http("b");
            assertWatchIsLost(server, "", later);
            assertReadsAreRefused(server, "apple", later);
            assertThat(readAfter(server, "/v1/key?key=price", later).text()).isEqualTo("20");
            assertResumes(server, "price", later, put(server, "price", "2".repeat(200_000)));
            assertReadsPass(server, kept);

            cluster.merge(1, 2);
            cluster.split("b");
            assertReadsAreRefused(server, "apple", later);
        }
        try (ShardedCluster cluster = restart(data)) {
            InetSocketAddress server = cluster.http("c");
            assertReadsAreRefused(server, "apple", later);
            assertWatchIsLost(server, "", later);
            assertReadsPass(server, kept);
        }
    }

    @Test
    void shardsAreEnabledAgainOnCopiesFromBeforeThem() throws IOException {
        Path data = directory.resolve("data");
        String kept;
        try (ShardedCluster cluster = restart(data)) {
            awaitLevel(cluster);
            kept = put(cluster.http("a"), "price", "10");
        }
        copy(data, directory.resolve("copy"));
        String lost;
        try (ShardedCluster cluster = restart(data)) {
            cluster.enable();
            lost = put(cluster.http("a"), "price", "20");
            assertResumes(cluster.http("b"), "price", kept, lost);
        }
        try (ShardedCluster cluster = restart(directory.resolve("copy"))) {
            cluster.enable();
            assertReadsAreRefused(cluster.http("b"), "price", lost);
            assertPutBack(cluster.http("a"), kept, lost);
        }
    }

    private static long gapsEnd(ShardedCluster cluster, String node) {
        return requireNonNull(cluster.host(node).replica(1))
                .store()
                .state()
                .gaps()
                .end();
    }

    @Test
    void onlyTheNodesOfOneShardStartOnOldCopies() throws IOException {
        Path data = directory.resolve("data");
        try (ShardedCluster cluster = ShardedCluster.start(data, 5)) {
            awaitLevel(cluster);
            List<String> nodes = cluster.nodesOf(1);
            String outsider = cluster.without(1);
            InetSocketAddress server = cluster.http(outsider);
            String kept = put(server, "price", "10");
            long gapsEnd = gapsEnd(cluster, cluster.leader(1));
            for (String node : nodes) { // The root and the shard keep their majorities.
                cluster.stop(node);
                copy(data.resolve(node, "shards", "1"), directory.resolve(node));
                cluster.start(node);
                until(node + " serves", () -> {
                    ShardReplica replica = cluster.host(node).replica(1);
                    return replica != null && replica.isServing();
                });
            }
            String lost = put(server, "price", "20");
            assertResumes(server, "price", kept, lost);
            assertThat(gapsEnd(cluster, cluster.leader(1)))
                    .as("a rolling restart makes no gap")
                    .isEqualTo(gapsEnd);

            cluster.transfer(0, outsider);
            nodes.forEach(cluster::stop);
            for (String node : nodes) {
                Files.move(data.resolve(node, "shards", "1"), directory.resolve(node + ".lost"));
                Files.move(directory.resolve(node), data.resolve(node, "shards", "1"));
            }
            cluster.forgetHistory();
            nodes.forEach(cluster::start);
            assertReadsAreRefused(server, "price", lost);
            assertPutBack(server, kept, lost);
        }
    }

    @Test
    void theClocksAreBehindTheLostWrites() throws IOException {
        Path data = directory.resolve("data");
        String kept;
        try (ShardedCluster cluster = startTwoShards(data)) {
            kept = put(cluster.http("a"), "price", "10");
        }
        copy(data, directory.resolve("copy"));
        String lost;
        try (ShardedCluster cluster = restart(data, Duration.ofDays(1))) {
            lost = put(cluster.http("a"), "price", "20");
        }
        try (ShardedCluster cluster = restart(directory.resolve("copy"), Duration.ofDays(-1))) {
            InetSocketAddress server = cluster.http("a");
            String resume = "GET /v1/watch?prefix=price&timeout=5s&after=" + lost;
            String next = put(server, "price", "99");
            assertResumes(server, "", kept, next);
            assertThat(cluster.call("a", resume, null, "").status()).isEqualTo(410);
            assertWatchIsLost(server, "", lost);
            for (String target : List.of("/v1/key?key=price&timeout=1s", "/v1/keys?prefix=&timeout=1s")) {
                try (RawClient client = new RawClient(server)) {
                    String request = head("GET " + target, "Varve-Min-Revision: " + lost + "\r\n");
                    assertThat(client.exchange(request).status()).as(target).isEqualTo(503);
                }
            }
        }
    }

    @Test
    void aCrashOfAllNodesKeepsThePositionOfAListing() throws IOException {
        String listed;
        try (ShardedCluster cluster = startTwoShards(directory)) {
            put(cluster.http("a"), "apple", "1");
            put(cluster.http("a"), "price", "10");
            listed = call(cluster.http("a"), "GET /v1/keys?prefix=", "").header("varve-revision");
            cluster.nodes().forEach(cluster::kill);
        }
        try (ShardedCluster cluster = restart(directory)) {
            assertReadsPass(cluster.http("b"), listed);
            assertResumes(cluster.http("b"), "", listed, put(cluster.http("c"), "apple", "2"));
        }
    }

    private static void awaitLevel(HttpCluster cluster) {
        HttpCluster.NODES.forEach(node -> until(
                node + " has the level",
                () -> cluster.server(node).served().replica().level() == ClusterLevel.HIGHEST));
    }

    /** A connection that watches some keys, and the command for its transaction. */
    private record Transaction(RedisSocket client, String watch, String command) {

        String exec() throws IOException {
            try (client) {
                client.call("MULTI");
                client.call(command.split(" ", -1));
                return client.call("EXEC");
            }
        }
    }

    /** Watches each key of shard 2: for a read, for a write in that shard, and for a write whose home is shard 1. */
    private static List<Transaction> watchAll(ShardedCluster cluster, String node) throws IOException {
        List<Transaction> all = new ArrayList<>();
        for (String key : List.of("x", "y", "z")) {
            for (String command : List.of("GET w", "SET w 1", "MSET b 1 c 1")) {
                String watch = (command.startsWith("MSET") ? "WATCH a " : "WATCH ") + key;
                RedisSocket client = cluster.redis(node);
                all.add(new Transaction(client, watch, command));
                assertThat(client.call(watch.split(" ", -1))).isEqualTo("+OK");
            }
        }
        return all;
    }

    private static void assertOnlyNewWatchesHold(List<Transaction> old, ShardedCluster cluster, String node)
            throws IOException {
        assertAll(old.stream()
                .map(each -> () -> assertThat(each.exec()).as(each.toString()).isEqualTo(ABORTED)));
        for (Transaction fresh : watchAll(cluster, node)) {
            assertThat(fresh.exec()).as(fresh.toString()).startsWith("*1 ");
        }
    }

    @Test
    void aShardIsRecoveredFromAReplicaThatLacksAWrite() throws IOException {
        try (ShardedCluster cluster = ShardedCluster.start(directory, 5, "m")) {
            List<String> nodes = cluster.nodesOf(2);
            String survivor = nodes.getFirst();
            List<String> others = cluster.nodes().stream()
                    .filter(node -> !nodes.contains(node))
                    .toList();
            String outsider = others.getFirst();
            cluster.move(1, nodes.get(1), outsider);
            cluster.move(1, nodes.get(2), others.getLast());
            InetSocketAddress remote = cluster.http(outsider);
            until(
                    "the shard has the level",
                    () -> requireNonNull(cluster.host(survivor).replica(2)).level() == ClusterLevel.HIGHEST);
            put(remote, "large", "1".repeat(200_000)); // The smaller shard is the source of a merge.
            put(remote, "y", "deleted later");
            String kept = put(remote, "x", "old");
            assertThat(call(cluster.http(survivor), "GET /v1/key?key=x", "").text())
                    .isEqualTo("old");
            until("the survivor has it", () -> {
                long revision = Long.parseLong(kept.split("-", -1)[1]);
                return requireNonNull(cluster.host(survivor).replica(2)).store().revision() >= revision;
            });
            cluster.stop(survivor);
            String lost = put(remote, "x", "new");
            put(remote, "z", "created");
            assertThat(call(remote, "DELETE /v1/key?key=y", "").status()).isLessThan(300);
            List<Transaction> held = watchAll(cluster, outsider);
            List<Transaction> heldLonger = watchAll(cluster, outsider);
            cluster.stop(nodes.get(1));
            cluster.stop(nodes.get(2));
            cluster.start(survivor);
            String recover = "POST /v1/shards/recover?timeout=30s&shard=2&confirm=true&from=" + survivor;
            until(recover, () -> call(remote, recover, "").status() < 300);

            for (InetSocketAddress server : List.of(remote, cluster.http(survivor))) {
                assertThat(call(server, "GET /v1/key?key=x", "").text()).isEqualTo("old");
                assertWatchIsLost(server, "x", lost);
                assertWatchIsLost(server, "", lost);
                for (String target : List.of("/v1/key?key=x", "/v1/keys?prefix=x", "/v1/keys?prefix=")) {
                    assertThat(readAfter(server, target, lost).text()).contains("may have been lost");
                    assertThat(readAfter(server, target, kept).status()).isEqualTo(200);
                }
            }
            assertOnlyNewWatchesHold(held, cluster, outsider);
            String listed = call(remote, "GET /v1/keys?prefix=", "").header("varve-revision");
            put(remote, "x", "later");
            assertResumes(remote, "x", kept, "later");
            assertResumes(remote, "", listed, "later");

            cluster.merge(1, 2);
            assertOnlyNewWatchesHold(heldLonger, cluster, outsider);
            assertReadsAreRefused(remote, "x", lost);
            assertThat(readAfter(remote, "/v1/key?key=x", kept).status()).isEqualTo(200);

            List<String> returning = nodes.subList(1, 3);
            cluster.nodes().stream().filter(node -> !returning.contains(node)).forEach(cluster::stop);
            returning.forEach(cluster::start);
            until(
                    "the old replicas have a leader",
                    () -> returning.stream()
                            .map(node -> cluster.host(node).replica(2))
                            .allMatch(replica -> replica != null && replica.leader() != null));
            assertThat(cluster.call(returning.getFirst(), "GET /v1/key?key=x&timeout=2s", null, "")
                            .status())
                    .as("a read of the replicas that have not heard of the recovery")
                    .isEqualTo(503);
        }
    }
}
