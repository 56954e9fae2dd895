package dev.varve.replication.repair;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.replication.node.InProcessCluster;
import dev.varve.replication.rpc.Calls;
import dev.varve.replication.transport.Peers;
import dev.varve.replication.transport.RaftTransport;
import dev.varve.storage.Store;
import dev.varve.storage.io.Ticker;
import dev.varve.testkit.SimulatedEnvironment;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.LongSupplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Three nodes that serve the same store, and so always have the same revision. */
class ComparisonTest {

    private final Store store = Store.open(
            InProcessCluster.DATA,
            InProcessCluster.SIZES,
            SimulatedEnvironment.create(1).environment());
    private final Peers peers = new Peers();
    private final ExecutorService threads = Executors.newCachedThreadPool();

    @AfterEach
    void close() throws IOException {
        peers.close();
        threads.shutdownNow();
        store.close();
    }

    /** @param revision returns the revision that the node has reached when others wait for one */
    private void serve(String node, LongSupplier revision) throws IOException {
        RaftTransport transport = peers.start(node);
        RevisionWaits waits = new RevisionWaits(revision, Ticker.system(), transport::schedule);
        var _ = new SharedSnapshots(store, waits, transport, threads, Ticker.system());
        transport.repeat(threads::isShutdown, 1, waits::advanced);
    }

    private void assertAllAreCompared() throws IOException {
        ReplicaDigests digests =
                new Comparison(store, Calls.of(peers.start("n1")), threads::isShutdown).run(List.of("n2", "n3"));
        assertThat(digests.equal()).as(digests.toString()).isTrue();
        assertThat(digests.nodes()).hasSize(3);
    }

    private void put(int i) {
        store.put(("key " + i % 100).getBytes(UTF_8), new byte[] {1});
    }

    @Test
    void theNodesAgreeOnARevisionHoweverFastWritesFollowEachOther() throws Exception {
        serve("n2", store::revision);
        serve("n3", store::revision);
        AtomicBoolean compared = new AtomicBoolean();
        CompletableFuture<Void> written = CompletableFuture.runAsync(
                () -> {
                    for (int i = 0; !compared.get(); i++) {
                        put(i);
                    }
                },
                threads);
        try {
            assertAllAreCompared();
        } finally {
            compared.set(true);
        }
        written.join();
    }

    @Test
    void aNodeThatIsSlowOnceIsNotLeftOut() throws Exception {
        put(1);
        long end = System.nanoTime() + 2_500_000_000L; // Longer than a comparison waits at a time.
        serve("n2", () -> System.nanoTime() - end < 0 ? 0 : store.revision());
        serve("n3", store::revision);

        assertAllAreCompared();
    }
}
