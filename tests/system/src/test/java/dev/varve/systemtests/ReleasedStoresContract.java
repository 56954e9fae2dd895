package dev.varve.systemtests;

import static dev.varve.systemtests.ReleasedArchive.NEW;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.within;

import dev.varve.client.PutOptions;
import dev.varve.client.VarveClient;
import dev.varve.embedded.EmbeddedStore;
import dev.varve.embedded.Update;
import dev.varve.embedded.UpdateResult;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.testkit.QuietStore;
import dev.varve.testkit.network.FreePort;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Stores that a version from 0.2.0 on wrote, and whose processes were killed under load. Every later version has their
 * keys, deadlines, counters, users, secrets and remembered requests. Each store is opened twice, and reaches
 * the highest level.
 *
 * <p>The tests pass on any date. A store ignores a wall clock that is more than three years ahead of its last write, so
 * each deadline is either seconds behind the kill, and is waited for, or at least ten years behind it.
 */
@Timeout(300)
abstract class ReleasedStoresContract {

    private final String version;

    @TempDir
    Path directory;

    ReleasedStoresContract(String version) {
        this.version = version;
    }

    @Test
    void theStoreOfASingleServerIsWhole() throws Exception {
        ReleasedArchive archive = ReleasedArchive.unpack(version + "/server", directory);
        ReleasedServers.checkTwice(directory.resolve("server"), archive);
        try (Store store = Store.open(directory.resolve("server/data"), StoreOptions.defaults())) {
            archive.deadlines()
                    .forEach((key, millis) -> assertThat(
                                    store.keyVersion(HexFormat.of().parseHex(key))
                                                    .deadlineMicros()
                                            / 1000)
                            .as("stored deadline of %s", key)
                            .isCloseTo(millis, within(1000L))); // The list has what a Redis port reported.
        }
    }

    @Test
    @Tag("proof")
    void theStoresOfAClusterAreWhole() throws Exception {
        ReleasedArchive archive = ReleasedArchive.unpack(version + "/cluster", directory);
        Map<String, Integer> redisPorts = Map.of("n1", FreePort.find(), "n2", FreePort.find(), "n3", FreePort.find());
        try (ClusterProcesses cluster =
                ReleasedServers.cluster(directory, redisPorts).connectWith(archive.clientOptions())) {
            for (boolean again : new boolean[] {false, true}) {
                if (again) {
                    cluster.start();
                } else {
                    startTwoAndThenTheThird(cluster);
                }
                for (String name : cluster.names()) {
                    ReleasedServers.check(
                            cluster.node(name), Objects.requireNonNull(redisPorts.get(name)), archive, again);
                }
                ReleasedServers.checkReplicas(cluster);
                if (again && archive.hasAdditions()) {
                    ReleasedMove.finish(cluster.node("n2"), Objects.requireNonNull(redisPorts.get("n2")), archive);
                }
                cluster.names().forEach(name -> cluster.node(name).kill());
            }
        }
    }

    /** Two survivors must serve their data. A level above 9 needs an answer of every member. */
    private static void startTwoAndThenTheThird(ClusterProcesses cluster) throws IOException {
        cluster.node("n2").launch();
        cluster.node("n3").start();
        cluster.node("n2").awaitReady();
        try (VarveClient client = cluster.node("n2").client()) {
            client.put(NEW, NEW, PutOptions.defaults().withTtl(Duration.ofDays(1)));
            client.delete(NEW);
            assertThat(NewestFormats.level(client)).isEqualTo(9);
        }
        cluster.node("n1").start();
    }

    @Test
    @Tag("proof")
    void theStoreOfAProgramIsWhole() throws Exception {
        ReleasedArchive archive = ReleasedArchive.unpack(version + "/embedded", directory);
        Path data = directory.resolve("embedded");
        for (boolean again : new boolean[] {false, true}) {
            Path killed = directory.resolve("killed-" + again);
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
                store.compact();
                store.put(NEW, NEW, Duration.ofDays(1));
                assertThat(store.state().clusterLevel()).isEqualTo(ClusterLevel.HIGHEST);
                copyAsAfterAKill(store, killed);
            }
            data = killed;
        }
        try (Store store = Store.open(data, StoreOptions.defaults())) {
            check(store, archive, true);
        }
    }

    private static void copyAsAfterAKill(Store store, Path copy) throws IOException {
        QuietStore.await(store);
        try (Stream<Path> files = Files.walk(store.directory())) {
            for (Path file : files.toList()) {
                Files.copy(file, copy.resolve(store.directory().relativize(file)));
            }
        }
    }

    /** Keys that got their deadline from a {@code WriteBatch} must be there, also if it has passed. */
    private static void check(Store store, ReleasedArchive archive, boolean again) throws IOException {
        archive.checkContents(store, again);
        Map<String, Long> deadlines = archive.deadlines();
        deadlines.keySet().removeAll(archive.hiddenBy(store));
        deadlines.forEach((key, deadline) -> assertThat(
                        store.find(HexFormat.of().parseHex(key)).deadlineMicros())
                .as(() -> "deadline of " + new String(HexFormat.of().parseHex(key), UTF_8))
                .isEqualTo(deadline));
    }
}
