package dev.varve.replication.repair;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.replication.node.InProcessCluster;
import dev.varve.replication.node.Replica;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.Write;
import dev.varve.sequencer.operations.Expiry;
import dev.varve.sequencer.operations.Operation;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Order;
import dev.varve.storage.Snapshot;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoredCursor;
import dev.varve.storage.StoredKeys;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Reads of a follower whose table is damaged. The open snapshot keeps the table from being repaired. */
@Tag("proof")
@Timeout(120)
class FallbackKeysTest {

    private static final int KEYS = 600;

    private InProcessCluster cluster;
    private String leader;
    private String hurt;
    private Snapshot snapshot;
    private StoredKeys keys;

    /** The keys in the damaged block, in order. */
    private List<Integer> damaged;

    private static byte[] key(int i) {
        return "key-%04d".formatted(i).getBytes(UTF_8);
    }

    private static String value(int i) {
        return Integer.toHexString(i * 0x9E3779B1).repeat(5);
    }

    /** The snapshot hides every tenth key, as if it had expired. */
    private static boolean isHidden(int i) {
        return i % 10 == 0;
    }

    private void write(Write write) throws Exception {
        InProcessCluster.write(cluster.node(leader), write.command(Sender.SYSTEM));
    }

    @BeforeEach
    void damage() throws Exception {
        cluster = InProcessCluster.calm();
        leader = cluster.awaitLeader(null);
        hurt = cluster.other(leader);
        Write all = new Write();
        for (int i = 0; i < KEYS; i++) {
            Expiry expiry = isHidden(i) ? Expiry.in(TimeUnit.DAYS.toMicros(1)) : Expiry.NEVER;
            all.add(new Operation.Set(key(i), value(i).getBytes(UTF_8), expiry));
        }
        write(all);
        Replica replica = cluster.node(hurt).replica();
        awaitAll();
        replica.store().state().flush();
        replica.store().state().awaitMerged();
        snapshot = replica.store().reader().snapshot((_, _) -> true);
        keys = replica.keys(snapshot);
        write(new Write().put("other".getBytes(UTF_8), key(0)).delete("gone".getBytes(UTF_8)));
        awaitAll();
        var disk = cluster.disk(hurt).disk();
        for (Path path : disk.paths()) {
            if (path.toString().endsWith(".table") && disk.sizeBytes(path) > 8192) {
                disk.flipBit(path, 8 * (disk.sizeBytes(path) / 2));
            }
        }
        damaged = IntStream.range(0, KEYS).filter(this::isDamaged).boxed().toList();
        assertThat(damaged).hasSizeGreaterThan(10).doesNotContain(0, KEYS - 1);
    }

    private boolean isDamaged(int i) {
        try {
            var _ = StoredKeys.of(snapshot).find(key(i), false);
            return false;
        } catch (StoreException e) {
            return true;
        }
    }

    @AfterEach
    void close() {
        snapshot.close();
        cluster.close();
    }

    private List<String> walk(Order order, boolean readAhead) {
        List<String> values = new ArrayList<>();
        try (StoredCursor cursor = keys.keys(KeyRange.all(), order, readAhead).pausing()) {
            while (cursor.longValueAhead() == 0 && cursor.next()) {
                values.add(new String(cursor.value(), UTF_8));
            }
        }
        return values;
    }

    private static void assertFails(StoreException.Kind kind, ThrowingCallable read) {
        assertThatThrownBy(read)
                .isInstanceOfSatisfying(
                        StoreException.class, e -> assertThat(e.kind()).isEqualTo(kind));
    }

    @Test
    void keysAndRangesAreCompleteAsLongAsAnotherReplicaAnswers() {
        List<String> expected = IntStream.range(0, KEYS)
                .filter(i -> !isHidden(i))
                .mapToObj(FallbackKeysTest::value)
                .toList();
        for (int i : damaged) {
            if (isHidden(i)) {
                assertThat(keys.find(key(i), false)).isNull();
            } else {
                assertThat(requireNonNull(keys.key(key(i), 100, false)).value())
                        .asString(UTF_8)
                        .isEqualTo(value(i));
            }
        }
        assertThat(walk(Order.ASCENDING, true)).isEqualTo(expected);
        assertThat(walk(Order.DESCENDING, true)).isEqualTo(expected.reversed());
        cluster.stop(cluster.other(leader, hurt));
        assertThat(walk(Order.ASCENDING, false)).isEqualTo(expected);
        cluster.stop(leader);
        assertFails(StoreException.Kind.CORRUPTION, () -> keys.find(key(damaged.get(1)), false));
        assertFails(StoreException.Kind.CORRUPTION, () -> walk(Order.ASCENDING, false));
    }

    @Test
    void aLaterWriteNeverShowsInTheSnapshot() throws Exception {
        List<Integer> shown = damaged.stream().filter(i -> !isHidden(i)).toList();
        byte[] deleted = key(shown.get(2));
        write(new Write().delete(deleted));
        awaitAll();
        assertFails(StoreException.Kind.SNAPSHOT_EXPIRED, () -> keys.find(deleted, false));
        assertFails(StoreException.Kind.SNAPSHOT_EXPIRED, () -> walk(Order.ASCENDING, false));
        assertFails(StoreException.Kind.SNAPSHOT_EXPIRED, () -> walk(Order.DESCENDING, false));
        write(new Write().put(key(shown.get(4)), deleted));
        awaitAll();
        assertFails(StoreException.Kind.SNAPSHOT_EXPIRED, () -> keys.find(key(shown.get(4)), false));
        assertThat(keys.find(key(shown.get(3)), false)).isNotNull();
    }

    private void awaitAll() {
        long revision = cluster.node(leader).replica().store().revision();
        for (String name : InProcessCluster.NAMES) {
            InProcessCluster.until(
                    name + " has the write",
                    () -> cluster.node(name).replica().store().revision() >= revision);
        }
    }
}
