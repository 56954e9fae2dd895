package dev.varve.systemtests;

import static dev.varve.systemtests.ReleasedArchive.NEW;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import dev.varve.client.ClientOptions;
import dev.varve.client.KeyValue;
import dev.varve.client.RangeQuery;
import dev.varve.client.RangeReader;
import dev.varve.client.VarveClient;
import dev.varve.embedded.EmbeddedStore;
import dev.varve.embedded.Update;
import dev.varve.embedded.UpdateResult;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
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
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Stores that version 0.2.0 wrote, and whose processes were killed under load. Every later version has their keys,
 * deadlines, counters, users, secrets and remembered requests. Each store is opened twice.
 *
 * <p>The tests pass on any date. A store ignores a wall clock that is more than three years ahead of its last write, so
 * each deadline is either seconds behind the kill, and is waited for, or at least ten years behind it.
 */
@Timeout(300)
class SecondReleasedStoresTest {

    private final HttpClient http =
            HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();

    @TempDir
    private Path directory;

    @Test
    void theStoreOfASingleServerIsWhole() throws Exception {
        ReleasedArchive archive = ReleasedArchive.unpack("0.2.0/server", directory);
        int redisPort = FreePort.find();
        for (boolean again : new boolean[] {false, true}) {
            try (ServerProcess server = new ServerProcess(
                    directory.resolve("server"),
                    List.of("-Xmx160m", "-XX:TieredStopAtLevel=1"),
                    "--memory=40MiB",
                    "--resp=127.0.0.1:" + redisPort)) {
                check(server.start(), redisPort, archive, again);
            }
        }
        try (Store store = Store.open(directory.resolve("server/data"), StoreOptions.defaults())) {
            archive.deadlines()
                    .forEach((key, millis) -> assertThat(
                                    store.find(HexFormat.of().parseHex(key)).deadlineMicros() / 1000)
                            .as("stored deadline of %s", key)
                            .isCloseTo(millis, within(1000L))); // The list has what a Redis port reported.
        }
    }

    @Test
    @Tag("proof")
    void theStoresOfAClusterAreWhole() throws Exception {
        ReleasedArchive archive = ReleasedArchive.unpack("0.2.0/cluster", directory);
        Map<String, Integer> redisPorts = Map.of("n1", FreePort.find(), "n2", FreePort.find(), "n3", FreePort.find());
        ClusterProcesses.Starter withRedis = (name, jvmOptions, arguments) -> Program.command(
                jvmOptions,
                Stream.concat(arguments.stream(), Stream.of("--resp=127.0.0.1:" + redisPorts.get(name)))
                        .toList());
        try (ClusterProcesses cluster = new ClusterProcesses(
                directory, ClusterProcesses.NAMES, List.of("--memory=40MiB"), (from, to, port) -> port, withRedis)) {
            for (boolean again : new boolean[] {false, true}) {
                cluster.start();
                for (String name : cluster.names()) {
                    check(cluster.node(name), Objects.requireNonNull(redisPorts.get(name)), archive, again);
                }
                cluster.names().forEach(name -> cluster.node(name).kill());
            }
        }
    }

    /** Checks one server through its ports, and writes something new. */
    private void check(ServerProcess server, int redisPort, ReleasedArchive archive, boolean again) throws Exception {
        String admin = archive.list("admin", " ").getFirst()[0];
        try (VarveClient client = VarveClient.connect(
                        server.url(), ClientOptions.defaults().withSecret(admin));
                RedisConnection redis = new RedisConnection(redisPort)) {
            for (byte[] key : archive.overdue()) {
                server.await("overdue keys have ended", Duration.ofMillis(50), () -> client.get(key) == null);
            }
            for (String[] request : archive.list("requests", "\t")) {
                repeat(server, request);
            }
            Map<String, byte[]> entries = new HashMap<>();
            try (RangeReader range = client.entries(RangeQuery.prefix(new byte[0]))) {
                for (KeyValue entry = range.next(); entry != null; entry = range.next()) {
                    entries.put(HexFormat.of().formatHex(entry.key()), entry.value());
                }
            }
            archive.checkContents(entries, again);
            assertThat(redis.call("AUTH", admin)).isEqualTo("+OK");
            checkDeadlines(redis, archive);
            String added = new String(NEW, ISO_8859_1);
            assertThat(redis.call("SETRANGE", added, "0", added)).isEqualTo(":" + NEW.length); // Needs level 3.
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
        assertThat(offsetsMillis.getMax()).isCloseTo(offsetsMillis.getMin(), within(TimeUnit.MINUTES.toMillis(5)));
    }

    /** Sends a request of the list, and compares the answer. */
    private void repeat(ServerProcess server, String[] fields) throws IOException, InterruptedException {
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

    @Test
    @Tag("proof")
    void theStoreOfAProgramIsWhole() throws Exception {
        ReleasedArchive archive = ReleasedArchive.unpack("0.2.0/embedded", directory);
        Path data = directory.resolve("embedded");
        for (boolean again : new boolean[] {false, true}) {
            try (EmbeddedStore store = EmbeddedStore.open(data, StoreOptions.defaults())) {
                for (byte[] key : archive.overdue()) {
                    while (store.get(key) != null) {
                        Thread.sleep(10);
                    }
                }
                for (String[] fields : archive.list("requests", " ")) {
                    Update update =
                            new Update().increment(fields[1].getBytes(UTF_8), 1).once(fields[0].getBytes(UTF_8));
                    assertThat(store.update(update))
                            .as(fields[0])
                            .isEqualTo(new UpdateResult(
                                    Long.parseLong(fields[2]), List.of(Long.valueOf(fields[3])), -1, 0));
                }
                check(store, archive, again);
                store.put(NEW, NEW, Duration.ofDays(1));
                store.compact();
            }
        }
        try (Store store = Store.open(data, StoreOptions.defaults())) {
            check(store, archive, true);
        }
    }

    /** Keys that got their deadline from a {@code WriteBatch} must be there, also if it has passed. */
    private static void check(Store store, ReleasedArchive archive, boolean again) throws IOException {
        archive.checkContents(store, again);
        archive.deadlines()
                .forEach((key, deadline) -> assertThat(
                                store.find(HexFormat.of().parseHex(key)).deadlineMicros())
                        .as(() -> "deadline of " + new String(HexFormat.of().parseHex(key), UTF_8))
                        .isEqualTo(deadline));
    }
}
