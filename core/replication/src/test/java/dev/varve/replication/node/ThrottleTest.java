package dev.varve.replication.node;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.replication.messages.Commands;
import dev.varve.sequencer.Write;
import dev.varve.storage.StoreStats;
import java.util.ArrayList;
import java.util.List;
import java.util.LongSummaryStatistics;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Clients overwrite values faster than merges and garbage collection can follow. No write may fail. */
@Timeout(600)
@Tag("proof")
class ThrottleTest {

    private static final int KEYS = 24 << 10;
    private static final int VALUE_BYTES = 1 << 10;
    private static final int BATCH = 32;
    private static final int CLIENTS = 12;

    /** A quarter of the data. */
    private static final long RETENTION_BYTES = (long) KEYS * VALUE_BYTES / 4;

    private final AtomicInteger batches = new AtomicInteger();

    /** Lets clients on all nodes write each key, and then random ones, until a condition holds. */
    private void writeUntil(InProcessCluster cluster, BooleanSupplier done) throws Exception {
        try (ExecutorService threads = Executors.newFixedThreadPool(CLIENTS)) {
            List<Future<?>> clients = new ArrayList<>();
            for (int i = 0; i < CLIENTS; i++) {
                ClusterNode node = cluster.node(InProcessCluster.NAMES.get(i % 3));
                Random random = new Random(i);
                clients.add(threads.submit(() -> {
                    while (!done.getAsBoolean()) {
                        InProcessCluster.until("no follower lags", () -> lagInBatches(cluster) <= 2 * CLIENTS);
                        InProcessCluster.write(node, Commands.of(nextBatch(random)));
                    }
                    return null;
                }));
            }
            for (Future<?> client : clients) {
                client.get();
            }
        }
    }

    /** The log is short. A follower that lacked more would fetch a checkpoint, and refuse its clients meanwhile. */
    private static long lagInBatches(InProcessCluster cluster) {
        LongSummaryStatistics revisions = InProcessCluster.NAMES.stream()
                .mapToLong(node -> cluster.node(node).replica().store().revision())
                .summaryStatistics();
        return revisions.getMax() - revisions.getMin();
    }

    private Write nextBatch(Random random) {
        Write batch = new Write();
        int first = batches.getAndIncrement() * BATCH;
        for (int i = first; i < first + BATCH; i++) {
            byte[] value = new byte[VALUE_BYTES];
            random.nextBytes(value);
            batch.put(("key " + (i < KEYS ? i : random.nextInt(KEYS))).getBytes(UTF_8), value);
        }
        return batch;
    }

    private static StoreStats stats(InProcessCluster cluster, String node) {
        return cluster.node(node).replica().store().stats();
    }

    @Test
    void theFilesOfAMajorityStayNearTheLiveData() throws Exception {
        Map<String, Long> largest = new ConcurrentHashMap<>();
        try (InProcessCluster cluster = InProcessCluster.calm(RETENTION_BYTES, null)) {
            cluster.beforeMergeFile = _ -> LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(20));
            writeUntil(cluster, () -> {
                for (String node : InProcessCluster.NAMES) {
                    largest.merge(node, stats(cluster, node).fileBytes(), Math::max);
                }
                return batches.get() >= 5 * KEYS / BATCH;
            });
        }
        double data = KEYS * (VALUE_BYTES + 40.0);
        largest.forEach((node, bytes) -> System.out.printf("%s had %.2f times the data%n", node, bytes / data));
        // On top come the segments that do not grow with the store: the slack of the debt, and the unflushed ones.
        double most = 2.2 * data + 12.0 * InProcessCluster.SIZES.segmentBytes();
        assertThat(largest.values()).filteredOn(bytes -> bytes < most).hasSizeGreaterThanOrEqualTo(2);
    }

    @Test
    void aLeaderThatKeepsUpSlowsItsWritersForItsFollowers() throws Exception {
        CompletableFuture<Boolean> merges = new CompletableFuture<>();
        try (InProcessCluster cluster = InProcessCluster.calm(RETENTION_BYTES, null)) {
            String leader = cluster.awaitLeader(null);
            Replica leading = cluster.node(leader).replica();
            cluster.beforeMergeFile = node -> {
                if (!node.equals(leader)) {
                    merges.join();
                }
            };
            try {
                writeUntil(cluster, () -> leading.replicaDelayNanos() > 0 || batches.get() >= 8 * KEYS / BATCH);
            } finally {
                merges.complete(true);
            }
            assertThat(leading.replicaDelayNanos()).isPositive();
        }
    }
}
