package dev.varve.systemtests;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.replication.members.ClusterOptions;
import dev.varve.replication.members.NodeCredentials;
import dev.varve.replication.node.ClusterNode;
import dev.varve.replication.node.ServedStore;
import dev.varve.replication.node.StandaloneStore;
import dev.varve.sequencer.Command;
import dev.varve.sequencer.Consistency;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.RequestId;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.Write;
import dev.varve.storage.Durability;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.io.Environment;
import dev.varve.testkit.Eventually;
import dev.varve.testkit.network.FreePort;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/**
 * Stores that version 0.1.0 wrote, and whose processes were killed under load: every later version has all
 * that was acknowledged. {@code released/write-stores} made them and the lists of what must be in them.
 */
@Timeout(300)
class ReleasedStoresTest {

    private static final List<String> NODES = List.of("n1", "n2", "n3");
    private static final long PATIENCE_NANOS = TimeUnit.SECONDS.toNanos(Program.PATIENCE_SECONDS);

    @TempDir
    private Path directory;

    private final ExecutorService threads = Executors.newCachedThreadPool();

    @AfterEach
    void end() {
        threads.shutdownNow();
    }

    @Test
    void theStoreOfASingleServerIsWhole() throws Exception {
        ReleasedArchive archive = ReleasedArchive.unpack("0.1.0/server", directory);
        for (boolean again : new boolean[] {false, true}) {
            Store store = Store.open(directory.resolve("server/data"), StoreOptions.defaults());
            try (ServedStore served = new StandaloneStore(store, "server", threads)) {
                check(served, archive, again);
                assertThat(served.replica().level()).isEqualTo(ClusterLevel.HIGHEST);
            }
        }
    }

    @Test
    @Tag("proof")
    void aServerTakesTheNewestFormatsAndKeepsThemAfterAKill() throws Exception {
        ReleasedServers.checkTwice(directory.resolve("server"), ReleasedArchive.unpack("0.1.0/server", directory));
    }

    /** At first only two nodes run. They must serve their data, at the level that needs no answer of the third. */
    @Test
    @Tag("proof")
    void theStoresOfAClusterAreWhole() throws Exception {
        ReleasedArchive archive = ReleasedArchive.unpack("0.1.0/cluster", directory);
        Map<String, InetSocketAddress> addresses = new TreeMap<>();
        for (String node : NODES) {
            addresses.put(node, new InetSocketAddress(InetAddress.getLoopbackAddress(), FreePort.find()));
        }
        for (boolean again : new boolean[] {false, true}) {
            Map<String, Future<ClusterNode>> nodes = new HashMap<>();
            for (String node : again ? NODES : NODES.subList(1, 3)) {
                nodes.put(node, threads.submit(() -> start(node, addresses)));
            }
            try {
                for (Future<ClusterNode> node : nodes.values()) {
                    int level = again ? ClusterLevel.HIGHEST : 9;
                    Eventually.until(
                            "level " + level, () -> node.get().replica().level() == level);
                    check(node.get(), archive, again);
                }
            } finally {
                for (Future<ClusterNode> node : nodes.values()) {
                    node.get().close();
                }
            }
        }
    }

    private ClusterNode start(String node, Map<String, InetSocketAddress> addresses) throws IOException {
        return new ClusterNode(
                new ClusterOptions(
                        node,
                        Objects.requireNonNull(addresses.get(node)),
                        addresses,
                        false,
                        null,
                        NodeCredentials.NONE,
                        ClusterOptions.ELECTION_MILLIS_DEFAULT,
                        64 << 20,
                        ClusterOptions.CATCH_UP_BYTES_PER_SECOND_DEFAULT,
                        false,
                        false),
                directory.resolve(node + "/data"),
                StoreOptions.defaults(),
                Environment.system(),
                threads,
                words -> {});
    }

    /**
     * Compares all that is there with the lists, repeats the requests, which must not take effect again, and writes
     * something new.
     */
    private static void check(ServedStore served, ReleasedArchive archive, boolean again) throws Exception {
        CompletableFuture<@Nullable StoreException> current = new CompletableFuture<>();
        served.replica().awaitCurrent(Consistency.LINEARIZABLE, System.nanoTime() + PATIENCE_NANOS, current::complete);
        assertThat(current.get()).isNull();
        for (String[] fields : archive.list("requests", " ")) {
            Command put = new Write()
                    .put(fields[1].getBytes(UTF_8), fields[2].getBytes(UTF_8))
                    .command(Sender.ANONYMOUS);
            assertThat(submit(served, put.named(RequestId.ofClient(fields[0].getBytes(UTF_8), put))))
                    .as("revision of %s", fields[0])
                    .isEqualTo(Long.parseLong(fields[3]));
        }
        archive.checkContents(served.replica().store(), again);
        submit(served, new Write().put(ReleasedArchive.NEW, ReleasedArchive.NEW).command(Sender.ANONYMOUS));
    }

    private static long submit(ServedStore served, Command command) throws Exception {
        CompletableFuture<Long> revision = new CompletableFuture<>();
        served.replica().submit(command, Durability.MAJORITY, System.nanoTime() + PATIENCE_NANOS, answered -> {
            switch (answered) {
                case Outcome.Committed(long committed, var _) -> {
                    revision.complete(committed);
                }
                case Outcome.ConditionFailed(int condition, var _) -> {
                    revision.completeExceptionally(new AssertionError("condition " + condition));
                }
                case Outcome.Failed(StoreException failure) -> {
                    revision.completeExceptionally(failure);
                }
            }
        });
        return revision.get();
    }
}
