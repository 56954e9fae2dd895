package dev.varve.replication.repair;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.replication.messages.Commands;
import dev.varve.replication.node.InProcessCluster;
import dev.varve.replication.node.Replica;
import dev.varve.replication.node.ServedStore;
import dev.varve.replication.node.ShardReplica;
import dev.varve.sequencer.operations.Expiry;
import dev.varve.sequencer.operations.Operation;
import dev.varve.storage.KeyVersion;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.format.Frames;
import dev.varve.testkit.SimulatedDisk;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Damage to the files of one node is repaired from the others by itself, and the replicas hold the same. */
@Tag("proof")
class ReplicaRepairTest {

    private static final int KEYS = 400;

    private static byte[] key(int i) {
        return ("key " + i).getBytes(UTF_8);
    }

    /** Values that stand in tables, and such that stand in the log. */
    private static byte[] value(int i, int round) {
        byte[] value = new byte[i % 3 == 0 ? 40 : 9_000];
        new Random(31L * i + round).nextBytes(value);
        return value;
    }

    private static void put(ServedStore node, byte[] key, byte[] value) throws Exception {
        InProcessCluster.write(node, Commands.put(key, value));
    }

    private static ReplicaDigests compare(ServedStore node) throws Exception {
        CompletableFuture<ReplicaDigests> compared = new CompletableFuture<>();
        node.replica().compare((digests, trouble) -> {
            if (digests != null) {
                compared.complete(digests);
            } else {
                compared.completeExceptionally(Objects.requireNonNull(trouble));
            }
        });
        return compared.get(90, TimeUnit.SECONDS);
    }

    /** Every fifth key gets a deadline. */
    private static void fill(InProcessCluster cluster, int round) throws Exception {
        for (int i = 0; i < KEYS; i++) {
            ServedStore node = cluster.node(InProcessCluster.NAMES.get(i % 3));
            if (i % 5 == 0) {
                Operation put = new Operation.Set(key(i), value(i, round), Expiry.in(TimeUnit.DAYS.toMicros(1) + i));
                InProcessCluster.write(node, Commands.of(List.of(put)));
            } else {
                put(node, key(i), value(i, round));
            }
        }
    }

    /** Flips a bit in the middle of every file of a kind that holds something. */
    private static int flip(SimulatedDisk disk, String suffix) throws Exception {
        int flipped = 0;
        for (Path path : disk.paths()) {
            if (path.toString().endsWith(suffix) && disk.sizeBytes(path) > 8192) {
                disk.flipBit(path, 8 * 5000L);
                flipped++;
            }
        }
        return flipped;
    }

    /** Lets the store find its damage, and waits until it is repaired. */
    private static void awaitRepair(Store store) {
        assertThat(store.scrub().found()).isPositive();
        InProcessCluster.until(
                "it is repaired", () -> store.scrubStatus().damages().isEmpty());
        assertThat(store.scrub().damages()).isEmpty();
    }

    private static void assertHasRound(int round, Store store) {
        for (int i = 0; i < KEYS; i++) {
            assertThat(store.get(key(i))).as(store.nodeId() + ", key " + i).isEqualTo(value(i, round));
        }
    }

    @Test
    void damagedTablesAndValuesAreRepairedFromTheOtherNodes() throws Exception {
        try (InProcessCluster cluster = InProcessCluster.calm()) {
            fill(cluster, 1);
            fill(cluster, 2);
            String leader = cluster.awaitLeader(null);
            for (String hurt : List.of(cluster.other(leader), leader)) {
                Store store = cluster.node(hurt).replica().store();
                InProcessCluster.until(
                        "something is in tables", () -> store.stats().tables() > 0);
                SimulatedDisk disk = cluster.disk(hurt).disk();
                assertThat(flip(disk, ".table")).as("tables of " + hurt).isPositive();
                flip(disk, ".values");
                awaitRepair(store);
                assertThat(store.scrubStatus().repaired()).isPositive();
                assertHasRound(2, store);
                for (int i = 0; i < KEYS; i++) {
                    long deadline = store.keyVersion(key(i)).deadlineMicros();
                    assertThat(deadline > 0).as("key " + i).isEqualTo(i % 5 == 0);
                }
            }
            ReplicaDigests digests = compare(cluster.node(leader));
            assertThat(digests.equal()).as(digests.toString()).isTrue();
            assertThat(digests.nodes())
                    .hasSize(3)
                    .allSatisfy(node -> assertThat(node.entries()).isGreaterThanOrEqualTo(KEYS));
        }
    }

    @Test
    void copiedValuesKeepTheirOriginsInARepair() throws Exception {
        try (InProcessCluster cluster = InProcessCluster.calm()) {
            String leader = cluster.awaitLeader(null);
            ShardReplica leading = (ShardReplica) cluster.node(leader).replica();
            for (int i = 0; i < KEYS; i++) {
                copy(leading, i);
            }
            Replica hurt = cluster.node(cluster.other(leader)).replica();
            long revision = leading.store().revision();
            InProcessCluster.until("it has all copies", () -> hurt.store().revision() >= revision);
            hurt.store().state().flush();
            SimulatedDisk disk = cluster.disk(cluster.other(leader)).disk();
            hurt.store().state().awaitMerged();
            for (Path path : disk.paths()) {
                if (path.toString().endsWith(".table")) {
                    disk.flipBit(path, 8 * 100L);
                }
            }
            awaitRepair(hurt.store());
            assertHasRound(1, hurt.store());
            for (int i = 0; i < KEYS; i++) {
                assertThat(hurt.store().keyVersion(key(i))).isEqualTo(copied(i));
            }
            assertThat(compare(cluster.node(leader)).equal()).isTrue();
        }
    }

    private static KeyVersion copied(int i) {
        return new KeyVersion(1_000_000 + i, i % 5 == 0 ? Long.MAX_VALUE / 2 : 0);
    }

    private static void copy(ShardReplica leader, int i) throws Exception {
        CompletableFuture<@Nullable StoreException> written = new CompletableFuture<>();
        leader.writeRows(
                leader.leadingTerm(),
                frames -> frames.put(
                        frames.frames() == 0,
                        Frames.USER,
                        key(i),
                        value(i, 1),
                        copied(i).deadlineMicros(),
                        0,
                        copied(i).revision()),
                written::complete);
        assertThat(written.get(60, TimeUnit.SECONDS)).isNull();
    }

    /** Also where nobody writes any more: the log goes on in another segment, and the damaged ones go. */
    @Test
    void aDamagedLogIsLeftBehindAndTheNodeCanBeStartedAgain() throws Exception {
        try (InProcessCluster cluster = new InProcessCluster()) {
            fill(cluster, 1);
            fill(cluster, 2);
            String leader = cluster.awaitLeader(null);
            for (String hurt : List.of(cluster.other(leader), leader)) {
                Store store = cluster.node(hurt).replica().store();
                SimulatedDisk disk = cluster.disk(hurt).disk();
                assertThat(flip(disk, ".log")).as("segments of " + hurt).isPositive();
                awaitRepair(store);
                assertHasRound(2, store);
                cluster.stop(hurt);
                cluster.start(hurt);
                put(cluster.node(hurt), key(KEYS), value(KEYS, 1));
            }
            for (String name : InProcessCluster.NAMES) {
                ReplicaDigests digests = compare(cluster.node(name));
                assertThat(digests.equal()).as(digests.toString()).isTrue();
            }
        }
    }

    @Test
    void aDamagedVoteIsWrittenAgainWhileItIsStillKnown() throws Exception {
        try (InProcessCluster cluster = InProcessCluster.calm()) {
            put(cluster.node("n1"), key(1), value(1, 1));
            String hurt = cluster.other(cluster.awaitLeader(null));
            SimulatedDisk disk = cluster.disk(hurt).disk();
            Path vote = disk.paths().stream()
                    .filter(path -> path.toString().endsWith(".vote"))
                    .findFirst()
                    .orElseThrow();
            disk.flipBit(vote, 8 * 4100L);
            disk.flipBit(vote, 8 * 4620L);
            Store store = cluster.node(hurt).replica().store();
            assertThat(store.scrub().found()).isPositive();
            assertThat(store.scrubStatus().damages()).isEmpty();
            assertThat(store.scrubStatus().repaired()).isPositive();
            cluster.stop(hurt);
            cluster.start(hurt);
            put(cluster.node(hurt), key(2), value(2, 1));
        }
    }

    @Test
    void replicasAreComparedWhileTheyAreWrittenTo() throws Exception {
        try (InProcessCluster cluster = InProcessCluster.calm()) {
            fill(cluster, 1);
            CompletableFuture<Void> written = CompletableFuture.runAsync(() -> {
                try {
                    fill(cluster, 2);
                } catch (Exception e) {
                    throw new AssertionError(e);
                }
            });
            int compared = 0;
            while (!written.isDone() || compared == 0) {
                for (String name : InProcessCluster.NAMES) {
                    ReplicaDigests digests = compare(cluster.node(name));
                    assertThat(digests.equal()).as(digests.toString()).isTrue();
                    assertThat(digests.nodes()).hasSize(3);
                    compared++;
                }
            }
            written.get(60, TimeUnit.SECONDS);
            for (String name : InProcessCluster.NAMES) {
                InProcessCluster.until(
                        "nothing is kept for others",
                        () -> cluster.node(name).replica().store().stats().openSnapshots() == 0);
            }
        }
    }

    @Test
    void aNodeThatIsDownIsNamed() throws Exception {
        try (InProcessCluster cluster = InProcessCluster.calm()) {
            put(cluster.node("n1"), key(1), value(1, 1));
            String leader = cluster.awaitLeader(null);
            String down = cluster.other(leader);
            cluster.stop(down);
            ReplicaDigests digests = compare(cluster.node(leader));
            assertThat(digests.equal()).isFalse();
            assertThat(digests.nodes())
                    .filteredOn(node -> node.trouble() != null)
                    .extracting(ReplicaDigests.NodeDigest::node)
                    .containsExactly(down);
        }
    }
}
