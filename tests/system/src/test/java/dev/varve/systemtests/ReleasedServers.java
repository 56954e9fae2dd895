package dev.varve.systemtests;

import static dev.varve.systemtests.ReleasedArchive.NEW;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import dev.varve.client.KeyValue;
import dev.varve.client.RangeQuery;
import dev.varve.client.RangeReader;
import dev.varve.client.ToolClient;
import dev.varve.client.VarveClient;
import dev.varve.testkit.network.FreePort;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.LongSummaryStatistics;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;

/** Checks servers that run on the data of a {@link ReleasedArchive}. */
final class ReleasedServers {

    private ReleasedServers() {}

    /** Starts a server on the folder {@code data} of a directory, and checks it. Then kills it, and does so again. */
    static void checkTwice(Path home, ReleasedArchive archive) throws Exception {
        int redisPort = FreePort.find();
        try (ServerProcess server = server(home, redisPort)) {
            checkTwice(server, redisPort, archive);
        }
    }

    /** The same for a server that is not started yet. It runs afterwards. */
    static void checkTwice(ServerProcess server, int redisPort, ReleasedArchive archive) throws Exception {
        check(server.start(), redisPort, archive, false);
        server.kill();
        check(server.start(), redisPort, archive, true);
    }

    /** Returns a server for the folder {@code data} of a directory. It is not started yet. */
    static ServerProcess server(Path home, int redisPort) throws IOException {
        return new ServerProcess(
                home,
                List.of("-Xmx160m", "-XX:TieredStopAtLevel=1"),
                "--memory=40MiB",
                "--resp=127.0.0.1:" + redisPort);
    }

    /** Returns nodes for the folders of a directory, with the given Redis ports. They are not started yet. */
    static ClusterProcesses cluster(Path directory, Map<String, Integer> redisPorts) throws IOException {
        ClusterProcesses.Starter withRedis = (name, jvmOptions, arguments) -> Program.command(
                jvmOptions,
                Stream.concat(arguments.stream(), Stream.of("--resp=127.0.0.1:" + redisPorts.get(name)))
                        .toList());
        List<String> names = redisPorts.keySet().stream().sorted().toList();
        return new ClusterProcesses(directory, names, List.of("--memory=40MiB"), (from, to, port) -> port, withRedis);
    }

    /** Compares the replicas of all nodes, as {@code varve cluster verify} does. */
    static void checkReplicas(ClusterProcesses cluster) {
        try (VarveClient admin = cluster.node("n1").client()) {
            checkReplicas(admin);
        }
    }

    static void checkReplicas(VarveClient admin) {
        assertThat(ToolClient.of(admin)
                        .document("POST", "/v1/cluster/compare", null, null)
                        .text())
                .startsWith("{\"equal\":true");
    }

    /**
     * Checks one server through its ports. It must reach the highest level, and take the {@link NewestFormats}.
     *
     * @param again whether an earlier check has written to its store
     */
    static void check(ServerProcess server, int redisPort, ReleasedArchive archive, boolean again) throws Exception {
        try (VarveClient client = VarveClient.connect(server.url(), archive.clientOptions());
                HttpClient http = HttpClient.newBuilder()
                        .version(HttpClient.Version.HTTP_1_1)
                        .build();
                RedisConnection redis = new RedisConnection(redisPort)) {
            for (byte[] key : archive.overdue()) {
                server.await("overdue keys have ended", Duration.ofMillis(50), () -> client.get(key) == null);
            }
            if (archive.hasUsers()) {
                assertThat(redis.call("AUTH", archive.admin())).isEqualTo("+OK");
                for (String[] request : archive.list("requests", "\t")) {
                    repeat(http, server, request);
                }
            }
            Map<String, byte[]> entries = new HashMap<>();
            try (RangeReader range = client.entries(RangeQuery.prefix(new byte[0]))) {
                for (KeyValue entry = range.next(); entry != null; entry = range.next()) {
                    entries.put(HexFormat.of().formatHex(entry.key()), entry.value());
                }
            }
            archive.checkContents(entries, again);
            checkDeadlines(redis, archive);
            if (archive.hasRedisKeys()) {
                archive.checkRedisKeys(RedisContents.read(redis, "types/*"));
                assertThat(redis.call("KEYS", "overdue/*")).isEqualTo("[\"overdue/revived\"]");
                if (!again) {
                    changeCollections(redis, archive);
                }
            }
            if (archive.hasAdditions()) {
                ReleasedAdditions.check(server, client, redis, archive);
            }
            String added = new String(NEW, ISO_8859_1);
            assertThat(redis.call("SETRANGE", added, "0", added)).isEqualTo(":" + NEW.length);
            if (!again) {
                NewestFormats.write(redis);
            }
            NewestFormats.awaitHighestLevel(server, client);
            NewestFormats.check(redis);
        }
    }

    /** Changes each hash, set, list and sorted set, and takes the change back. The next check must see no trace. */
    private static void changeCollections(RedisConnection redis, ReleasedArchive archive) throws IOException {
        for (String[] fields : archive.list("redis", " ")) {
            String key = new String(RedisContents.storeKey(fields[0]), ISO_8859_1);
            List<String> replies = switch (redis.call("TYPE", key)) {
                case "+hash" -> List.of(redis.call("HSET", key, "new", ""), redis.call("HDEL", key, "new"));
                case "+set" -> List.of(redis.call("SADD", key, "new"), redis.call("SREM", key, "new"));
                case "+zset" -> List.of(redis.call("ZADD", key, "3", "new"), redis.call("ZREM", key, "new"));
                case "+list" -> {
                    RedisContents.call(redis, "LPUSH", key, "new");
                    yield List.of(redis.call("LREM", key, "1", "new"));
                }
                default -> List.of();
            };
            assertThat(replies).as(key).allMatch(":1"::equals);
        }
    }

    /** A Redis port reports deadlines by the wall clock, so all of them may be off by the same time. */
    private static void checkDeadlines(RedisConnection redis, ReleasedArchive archive) throws IOException {
        LongSummaryStatistics offsetsMillis = new LongSummaryStatistics();
        for (Map.Entry<String, Long> listed : archive.deadlines().entrySet()) {
            String key = new String(HexFormat.of().parseHex(listed.getKey()), ISO_8859_1);
            long found = Long.parseLong(redis.call("PEXPIRETIME", key).substring(1));
            if (listed.getValue() == 0) {
                assertThat(found).as("deadline of %s", key).isEqualTo(-1);
            } else {
                assertThat(found).as("deadline of %s", key).isPositive();
                offsetsMillis.accept(found - listed.getValue());
            }
        }
        if (archive.hasDeadlines()) {
            assertThat(offsetsMillis.getMax()).isCloseTo(offsetsMillis.getMin(), within(TimeUnit.MINUTES.toMillis(5)));
        }
    }

    /** Sends a request of the list, and compares the answer. */
    private static void repeat(HttpClient http, ServerProcess server, String[] fields)
            throws IOException, InterruptedException {
        HttpRequest.Builder request = HttpRequest.newBuilder(URI.create(server.url() + fields[3]))
                .method(fields[2], fields[4].isEmpty() ? BodyPublishers.noBody() : BodyPublishers.ofString(fields[4]));
        if (!fields[0].isEmpty()) {
            request.header("Authorization", "Bearer " + fields[0]);
        }
        if (!fields[1].isEmpty()) {
            request.header("Idempotency-Key", fields[1]);
        }
        HttpResponse<String> answer = http.send(request.build(), BodyHandlers.ofString());
        List<String> expected = List.of(fields).subList(5, fields.length);
        List<String> found = List.of(
                Integer.toString(answer.statusCode()),
                answer.headers().firstValue("Varve-Revision").orElse(""),
                answer.body().strip());
        assertThat(found).as(String.join(" ", fields)).startsWith(expected.toArray(String[]::new));
    }
}
