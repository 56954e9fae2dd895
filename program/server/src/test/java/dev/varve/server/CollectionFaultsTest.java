package dev.varve.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.redisserver.resp.RedisSocket;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.Ticker;
import dev.varve.testkit.CallKind;
import dev.varve.testkit.CrashMode;
import dev.varve.testkit.Seeds;
import dev.varve.testkit.SimulatedDisk;
import dev.varve.testkit.SimulatedFileSystem;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Collections of every type, small and large, through power cuts, a full disk, damage and an outage.
 *
 * <p>{@code -Dvarve.cuts} sets the number of power cuts; the long form has 100.
 */
@Tag("proof")
@Timeout(300)
class CollectionFaultsTest {

    private static final int CUTS = Integer.getInteger("varve.cuts", 4);
    private static final int LARGE = 100;
    private static final ClusterSettings.Address ANY_PORT = new ClusterSettings.Address("127.0.0.1", 0);

    /** Makes a few hundred writes reach tables. */
    private static final StoreOptions SMALL = StoreOptions.defaults()
            .withMaxValueBytes(64 << 10)
            .withMaxBatchBytes(128 << 10)
            .withSegmentBytes(256 << 10)
            .withMemtableBytes(64 << 10)
            .withCheckpoint(128 << 10, 200);

    private static VarveServer start(SimulatedFileSystem files, StoreOptions store) {
        return VarveServer.start(
                ServerOptions.builder(Path.of("/data"))
                        .http("127.0.0.1", 0)
                        .resp(ANY_PORT)
                        .store(store)
                        .build(),
                new Environment(files, Ticker.system(), InstantSource.system(), new Random()));
    }

    private static RedisSocket connect(VarveServer server) throws IOException {
        return new RedisSocket(Objects.requireNonNull(server.respAddress()).getPort());
    }

    /** Every tenth member is too long for the index, and for the key of a row. */
    private static String member(int number) {
        byte[] bytes = new byte[number % 10 == 0 ? 400 : 8];
        new Random(number).nextBytes(bytes);
        return HexFormat.of().formatHex(bytes);
    }

    /** Adds one member to a collection of each type, in one write. */
    private static void add(RedisSocket redis, String name, int number) throws IOException {
        String member = member(number);
        redis.call("MULTI");
        redis.call("HSET", name + ":hash", member, member);
        redis.call("SADD", name + ":set", member);
        redis.call("RPUSH", name + ":list", member);
        redis.call("ZADD", name + ":zset", String.valueOf(number), member);
        redis.call("XADD", name + ":stream", number + "-0", "field", member);
        assertThat(redis.call("EXEC")).startsWith("*5 :1 :1 :" + number + " :1 ");
    }

    private static void fill(RedisSocket redis, String name, int members) throws IOException {
        for (int number = 1; number <= members; number++) {
            add(redis, name, number);
        }
    }

    /** Checks that the collections have the same first members, and returns their number. */
    private static int check(RedisSocket redis, String name) throws IOException {
        int count = Integer.parseInt(redis.call("LLEN", name + ":list").strip().substring(1));
        List<String> members = new ArrayList<>();
        for (int number = 1; number <= count; number++) {
            members.add(member(number));
        }
        assertThat(members(redis.call("LRANGE", name + ":list", "0", "-1"))).isEqualTo(members);
        assertThat(members(redis.call("ZRANGE", name + ":zset", "0", "-1"))).isEqualTo(members);
        assertThat(members(redis.call("XRANGE", name + ":stream", "-", "+"))).isEqualTo(members);
        assertThat(members(redis.call("SMEMBERS", name + ":set"))).containsExactlyInAnyOrderElementsOf(members);
        assertThat(members(redis.call("HVALS", name + ":hash"))).containsExactlyInAnyOrderElementsOf(members);
        return count;
    }

    private static List<String> members(String reply) {
        assertThat(reply).startsWith("*");
        return Stream.of(reply.split(" ", -1))
                .filter(word -> word.matches("\\p{XDigit}{16,}"))
                .toList();
    }

    @Test
    void aPowerCutKeepsEveryAcknowledgedWriteWhole() throws IOException {
        record Cut(SimulatedDisk disk, int acknowledged) {}
        SimulatedFileSystem files = new SimulatedFileSystem();
        List<Cut> cuts = new CopyOnWriteArrayList<>();
        AtomicInteger acknowledged = new AtomicInteger();
        CrashMode[] modes = CrashMode.values();
        AtomicInteger calls = new AtomicInteger();
        try (VarveServer server = start(files, SMALL);
                RedisSocket redis = connect(server)) {
            files.watch(call -> {
                if (CallKind.CHANGES.contains(call.kind()) && calls.incrementAndGet() % 41 == 0) {
                    int before = acknowledged.get();
                    CrashMode mode = modes[cuts.size() % modes.length];
                    cuts.add(new Cut(files.disk().afterPowerCut(Seeds.random(cuts.size()), mode), before));
                }
            });
            while (cuts.size() < CUTS || acknowledged.get() < LARGE) {
                add(redis, "jobs", acknowledged.get() + 1);
                acknowledged.incrementAndGet();
            }
            files.watch(call -> {});
        }
        for (int i = 0; i < CUTS; i++) {
            Cut cut = cuts.get(i * (cuts.size() - 1) / (CUTS - 1));
            try (VarveServer server = start(new SimulatedFileSystem(cut.disk), SMALL);
                    RedisSocket redis = connect(server)) {
                int count = check(redis, "jobs");
                assertThat(count).isGreaterThanOrEqualTo(cut.acknowledged);
                add(redis, "jobs", count + 1);
            }
        }
    }

    @Test
    void onAFullDiskMembersAreRemovedAndAQueueDrains() throws IOException {
        SimulatedFileSystem files = new SimulatedFileSystem();
        files.setCapacityBytes(48 << 20);
        try (VarveServer server = start(files, StoreOptions.defaults());
                RedisSocket redis = connect(server)) {
            fill(redis, "small", 3);
            fill(redis, "large", LARGE);
            int jobs = 0;
            for (int bytes = 256 << 10; bytes >= 16; bytes /= 16) {
                byte[] job = new byte[bytes / 2];
                new Random(bytes).nextBytes(job);
                String reply = ":";
                for (; reply.startsWith(":"); jobs += reply.startsWith(":") ? 1 : 0) {
                    reply = redis.call("RPUSH", "queue", HexFormat.of().formatHex(job));
                }
                assertThat(reply).startsWith("-OOM");
            }
            for (String name : List.of("small", "large")) {
                assertThat(List.of(
                                redis.call("HDEL", name + ":hash", member(1)),
                                redis.call("SREM", name + ":set", member(1)),
                                redis.call("LREM", name + ":list", "1", member(1)),
                                redis.call("ZREM", name + ":zset", member(1)),
                                redis.call("XDEL", name + ":stream", "1-0")))
                        .allMatch(reply -> reply.strip().equals(":1"));
            }
            for (int popped = 0; popped < jobs; popped++) {
                String job = redis.call("LPOP", "queue");
                assertThat(job.substring(0, Math.min(300, job.length())))
                        .as("job %d of %d", popped, jobs)
                        .matches("\\$\\d+ .*");
            }
            HttpCluster.until(
                    "the space is free again",
                    () -> call(redis, "RPUSH", "queue", "x".repeat(1 << 20)).startsWith(":"));
        }
    }

    private static String call(RedisSocket redis, String... command) {
        try {
            return redis.call(command);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Test
    void aClusterRepairsDamagedTablesAndSendsItsStateToALateNode(@TempDir Path directory) throws IOException {
        try (HttpCluster cluster =
                new HttpCluster(directory, options -> options.resp(ANY_PORT).store(SMALL), 1 << 20)) {
            cluster.startAll();
            String leader = cluster.leader("a");
            List<String> followers = HttpCluster.NODES.stream()
                    .filter(node -> !node.equals(leader))
                    .toList();
            String damaged = followers.getFirst();
            String late = followers.getLast();
            try (RedisSocket redis = new RedisSocket(cluster.resp(leader))) {
                // If the founder has not raised the level, this does. That needs an answer from every node.
                HttpCluster.until(
                        "the level rises",
                        () -> call(redis, "SADD", "level", "a").startsWith(":"));
                cluster.stop(late);
                fill(redis, "small", 3);
                fill(redis, "large", LARGE);
                for (int i = 0; i < 70; i++) { // More log than is kept, so that the late node needs a checkpoint.
                    redis.call("SET", "padding", "x".repeat(60_000));
                }
            }
            cluster.start(late);
            // The node is ready before it learns that it is behind. While it catches up, the leader needs the other
            // one.
            HttpCluster.until(
                    "the late node has caught up",
                    () -> cluster.status(late, "GET /v1/key?key=padding", null, "") == 200);

            cluster.stop(damaged);
            assertThat(damageTables(directory.resolve(damaged))).isPositive();
            cluster.start(damaged); // It cannot read its users, and so serves no scrub before it has repaired them.
            HttpCluster.until("the tables are repaired", () -> {
                String page = text(cluster, damaged, "GET /v1/admin/damage");
                boolean idle = page.contains("\"running\":false");
                if (idle && page.contains("\"passes\":0")) {
                    text(cluster, damaged, "POST /v1/admin/scrub");
                    return false;
                }
                return idle && page.contains("\"damages\":[]");
            });
            assertThat(text(cluster, damaged, "GET /v1/admin/damage")).doesNotContain("\"repaired\":0");

            for (String node : followers) {
                cluster.awaitReady(node);
                try (RedisSocket redis = new RedisSocket(cluster.resp(node))) {
                    assertThat(check(redis, "small")).isEqualTo(3);
                    assertThat(check(redis, "large")).isEqualTo(LARGE);
                }
            }
            HttpCluster.until(
                    "the replicas are compared",
                    () -> text(cluster, leader, "POST /v1/cluster/compare").contains("\"equal\":true"));
        }
    }

    private static String text(HttpCluster cluster, String node, String line) {
        try {
            return cluster.call(node, line, null, "").text();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Damages the first block of each table, which has the heads, and a later one. Returns the number of tables. */
    private static int damageTables(Path data) throws IOException {
        List<Path> tables;
        try (Stream<Path> files = Files.list(data)) {
            tables = files.filter(file -> file.toString().endsWith(".table")).toList();
        }
        for (Path table : tables) {
            byte[] bytes = Files.readAllBytes(table);
            bytes[70] ^= 1;
            bytes[bytes.length / 2] ^= 1;
            Files.write(table, bytes);
        }
        return tables.size();
    }
}
