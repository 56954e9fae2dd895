package dev.varve.server;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.redisserver.resp.RedisSocket;
import dev.varve.storage.Snapshot;
import dev.varve.storage.Store;
import dev.varve.testkit.Eventually;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Each kind of read gets a value that is damaged on its node from another node. */
@Tag("proof")
@Timeout(180)
class DamagedReadsTest {

    private static final String NEEDLE = "needle-in-a-value";

    /** The keys of one shard, and of the other. */
    private static final List<String> KEYS = List.of("a", "z");

    private static final List<List<String>> COMMANDS = List.of(
            List.of("GET", "a"),
            List.of("GETRANGE", "z", "0", "99"),
            List.of("MGET", "a", "a-missing"),
            List.of("MGET", "a", "z"),
            List.of("GET", "long"),
            List.of("HGET", "hash", "field"),
            List.of("HGETALL", "hash"),
            List.of("LRANGE", "list", "0", "-1"),
            List.of("XREVRANGE", "stream", "+", "-"),
            List.of("EVAL_RO", "return {redis.call('GET', 'z'), redis.call('LINDEX', 'list', 0)}", "0"));

    private static final List<String> PATHS =
            List.of("/v1/key?key=a", "/v1/key?key=long", "/v1/items?key=hash", "/range?start=a&end=zz");

    private final Random random = new Random(1);

    /** Returns a text that is too long for a table, and does not compress. */
    private String value(int length) {
        return NEEDLE
                + random.ints(length, 'A', 'Z').mapToObj(Character::toString).collect(Collectors.joining());
    }

    @ParameterizedTest(name = "with shards: {0}")
    @ValueSource(booleans = {false, true})
    void everyReadIsAnswered(boolean hasShards, @TempDir Path directory) throws Exception {
        try (ShardedCluster cluster = new ShardedCluster(directory, 3, options -> options)) {
            if (hasShards) {
                cluster.startSharded("m");
            } else {
                cluster.startAll();
            }
            String hurt = cluster.nodes().getFirst();
            String healthy = cluster.nodes().getLast();
            call(cluster, healthy, "MSET", "a", value(1000), "z", value(1000));
            call(cluster, healthy, "SET", "long", value(300_000));
            call(cluster, healthy, "HSET", "hash", "field", value(1000), "other", "short");
            call(cluster, healthy, "RPUSH", "list", value(1000), "last");
            call(cluster, healthy, "XADD", "stream", "*", "field", value(1000));
            List<Snapshot> held = delayRepairs(cluster, hurt, hasShards);
            try {
                List<String> expected = readAll(cluster, healthy);
                expected.forEach(answer -> assertThat(answer).contains(NEEDLE));
                assertThat(damage(directory.resolve(hurt))).isGreaterThanOrEqualTo(6);
                List<String> answers = readAll(cluster, hurt);
                for (int i = 0; i < expected.size(); i++) {
                    assertThat(answers.get(i)).as("read " + i).isEqualTo(expected.get(i));
                }
            } finally {
                held.forEach(Snapshot::close);
            }
        }
    }

    /** A repair waits for the readers of revisions that the other replicas have passed. */
    private static List<Snapshot> delayRepairs(ShardedCluster cluster, String node, boolean hasShards) {
        List<Snapshot> held = new ArrayList<>();
        for (String key : KEYS) {
            int shard = hasShards ? cluster.shardOf(key) : 0;
            held.add(store(cluster, node, shard).snapshot());
            call(cluster, node, "SET", key + "-later", "1");
            call(cluster, node, "EXISTS", key);
            long revision = store(cluster, node, shard).revision();
            ShardedCluster.until(
                    "no node needs the log that will be damaged",
                    () -> cluster.nodes().stream()
                            .allMatch(each -> store(cluster, each, shard).revision() >= revision));
        }
        return held;
    }

    private static Store store(ShardedCluster cluster, String node, int shard) {
        return requireNonNull(cluster.host(node).replica(shard)).store();
    }

    /** Repeats a command, since an election can make it fail. */
    private static String call(ShardedCluster cluster, String node, String... command) {
        String[] reply = {""};
        Eventually.until("an answer to " + command[0], () -> {
            try (RedisSocket redis = cluster.redis(node)) {
                reply[0] = redis.call(command);
                return !reply[0].startsWith("-") || reply[0].startsWith("-ERR");
            }
        });
        return reply[0];
    }

    /** Changes a byte after each needle in the log, and returns their number. */
    private static int damage(Path directory) throws IOException {
        int count = 0;
        try (Stream<Path> files = Files.walk(directory)) {
            for (Path file :
                    files.filter(each -> each.toString().endsWith(".log")).toList()) {
                String bytes = Files.readString(file, ISO_8859_1);
                for (int at = bytes.indexOf(NEEDLE); at >= 0; at = bytes.indexOf(NEEDLE, at + 1), count++) {
                    try (FileChannel channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
                        channel.write(ByteBuffer.wrap(new byte[1]), at + NEEDLE.length());
                    }
                }
            }
        }
        return count;
    }

    private static List<String> readAll(ShardedCluster cluster, String node) {
        List<String> answers = new ArrayList<>();
        COMMANDS.forEach(command -> answers.add(call(cluster, node, command.toArray(String[]::new))));
        try (HttpClient http = HttpClient.newHttpClient()) {
            for (String path : PATHS) {
                URI uri = URI.create("http://127.0.0.1:" + cluster.http(node).getPort() + path);
                Eventually.until("an answer to " + path, () -> {
                    var answer = http.send(HttpRequest.newBuilder(uri).build(), HttpResponse.BodyHandlers.ofString());
                    return answer.statusCode() != 503 && answers.add(answer.body());
                });
            }
        }
        return answers;
    }
}
