package dev.varve.systemtests;

import static dev.varve.systemtests.ClusterProcesses.NAMES;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.client.BatchResult;
import dev.varve.client.Change;
import dev.varve.client.Changes;
import dev.varve.client.Entry;
import dev.varve.client.PutOptions;
import dev.varve.client.ToolClient;
import dev.varve.client.VarveClient;
import dev.varve.client.Watch;
import dev.varve.client.WriteBatch;
import dev.varve.testkit.network.FreePort;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * The clusters of all releases become sharded under load, with boundaries inside their keys. Their keys keep their
 * {@code ETag}s. Running watches report each write once and no trim, and so do later watches from an earlier revision.
 * After a kill of all nodes, the shards have all that {@link ReleasedStoresContract} demands of the released stores.
 */
@Tag("proof")
@Timeout(300)
class ReleasedStoresShardsTest {

    private static final int WRITES_PER_STAGE = 10;

    /** The load increments these in one batch. They lie below and above all released keys. */
    private static final List<String> COUNTERS = List.of("!counter", "~counter");

    @TempDir
    private Path directory;

    private final ExecutorService threads = Executors.newCachedThreadPool();
    private final Map<String, Integer> redisPorts = new HashMap<>();

    /** The line that a watch must have for each write of the load. */
    private final List<String> written = new CopyOnWriteArrayList<>();

    private volatile boolean stopped;

    @AfterEach
    void end() {
        stopped = true;
        threads.shutdownNow();
    }

    @ParameterizedTest
    @ValueSource(strings = {"0.1.0", "0.2.0", "0.3.0", "0.4.0", "0.5.0", "0.6.0"})
    void aReleasedClusterBecomesShardedUnderLoad(String version) throws Exception {
        ReleasedArchive archive = ReleasedArchive.unpack(version + "/cluster", directory);
        for (String name : NAMES) {
            redisPorts.put(name, FreePort.find());
        }
        try (ClusterProcesses cluster =
                        ReleasedServers.cluster(directory, redisPorts).connectWith(archive.clientOptions());
                VarveClient client = cluster.start().client("n1")) {
            check(cluster, "n1", archive, false);
            List<String> tags = tags(client);
            Entry upper = Objects.requireNonNull(client.getEntry(bytes(keyAt(archive, 0.9))));

            shardUnderLoad(cluster, client, archive);

            assertThat(tags(client)).isEqualTo(tags);
            NAMES.forEach(name -> cluster.node(name).kill());
            cluster.start();
            for (String name : NAMES) {
                try (VarveClient own = cluster.client(name)) {
                    assertThat(tags(own)).as(name).isEqualTo(tags);
                }
            }
            client.write(
                    new WriteBatch() // The home is the first shard, and the condition lies in another.
                            .ifAbsent(bytes(COUNTERS.getFirst()))
                            .ifRevision(upper.key(), Objects.requireNonNull(upper.revision()))
                            .delete(bytes(COUNTERS.getFirst())));
            for (String name : NAMES) {
                check(cluster, name, archive, true);
            }
            ReleasedServers.checkReplicas(cluster);
        }
    }

    private void check(ClusterProcesses cluster, String name, ReleasedArchive archive, boolean again) throws Exception {
        ReleasedServers.check(cluster.node(name), Objects.requireNonNull(redisPorts.get(name)), archive, again);
    }

    /** Returns each key with its type, size and revision. */
    private static List<String> tags(VarveClient client) {
        String keys = ToolClient.of(client)
                .document("GET", "/v1/keys?sizes=true", null, null)
                .text();
        List<String> tags = List.of(keys.substring(0, keys.lastIndexOf(']'))
                .replaceAll(",\"ttl\":\"\\w+\"", "")
                .split("},", -1));
        assertThat(tags).hasSizeGreaterThan(100).allMatch(tag -> tag.contains("\"revision\":"));
        return tags;
    }

    /** Returns the released key of text that has this share of them below it. */
    private static String keyAt(ReleasedArchive archive, double share) throws IOException {
        List<String> keys = archive.list("keys", " ").stream()
                .filter(fields -> fields.length == 2 && !fields[1].equals("none"))
                .map(fields -> new String(HexFormat.of().parseHex(fields[0]), UTF_8))
                .filter(key -> key.matches("[\\w/-]+"))
                .sorted()
                .toList();
        return keys.get((int) (share * keys.size()));
    }

    private void shardUnderLoad(ClusterProcesses cluster, VarveClient client, ReleasedArchive archive)
            throws Exception {
        String before = client.put(bytes(COUNTERS.getFirst()), bytes("0"), PutOptions.defaults());
        List<Future<List<String>>> watches = new ArrayList<>();
        NAMES.forEach(name -> watches.add(threads.submit(() -> watch(cluster, name, before))));
        Future<?> load = threads.submit(() -> write(cluster));
        ShardChanges shards = new ShardChanges(client, cluster.node("n1"));
        awaitWrites(cluster, load);
        shards.enable();
        awaitWrites(cluster, load);
        // The last one lies among the Redis types of database 3, if the version has them.
        for (String key : List.of(keyAt(archive, 0.3), keyAt(archive, 0.7), "@redis-db/3/types/first/3/long")) {
            shards.split(key);
            awaitWrites(cluster, load);
        }
        stopped = true;
        load.get();
        WriteBatch last = new WriteBatch();
        COUNTERS.forEach(key -> last.delete(bytes(key)));
        client.write(last);

        assertThat(shards.status().shards()).hasSize(4);
        for (Future<List<String>> watch : watches) {
            assertThat(watch.get()).as("a running watch").isEqualTo(written);
        }
        assertThat(watch(cluster, "n3", before)).as("a watch from before").isEqualTo(written);
    }

    private void write(ClusterProcesses cluster) {
        WriteBatch batch = new WriteBatch();
        COUNTERS.forEach(key -> batch.increment(bytes(key), 1));
        try (VarveClient client = cluster.client("n2")) {
            for (long count = 1; !stopped; count++) {
                BatchResult result = client.write(batch);
                assertThat(result.counters()).containsExactly(count, count);
                String value = "=" + count;
                written.add(result.revision() + " "
                        + COUNTERS.stream().map(key -> key + value).toList());
            }
        }
    }

    private void awaitWrites(ClusterProcesses cluster, Future<?> load) {
        int goal = written.size() + WRITES_PER_STAGE;
        cluster.node("n2").await("writes", Duration.ofMillis(20), () -> {
            if (load.isDone()) {
                throw new AssertionError("the load has failed\n" + cluster.logs(), load.exceptionNow());
            }
            return written.size() >= goal;
        });
    }

    /** Watches all keys, and returns the lines before the one that deletes the counters. */
    private static List<String> watch(ClusterProcesses cluster, String node, String after) {
        List<String> lines = new ArrayList<>();
        try (VarveClient client = cluster.client(node);
                Watch watch = client.watch(new byte[0], after)) {
            while (true) {
                Changes line = Objects.requireNonNull(watch.next());
                if (line.changes().stream().allMatch(Change.Delete.class::isInstance)) {
                    assertThat(line.changes()).hasSameSizeAs(COUNTERS);
                    return lines;
                }
                lines.add(line.revision() + " "
                        + line.changes().stream()
                                .map(change -> change instanceof Change.Put put
                                        ? new String(put.key(), UTF_8) + "=" + new String(put.value(), UTF_8)
                                        : change.toString())
                                .sorted()
                                .toList());
            }
        }
    }

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }
}
