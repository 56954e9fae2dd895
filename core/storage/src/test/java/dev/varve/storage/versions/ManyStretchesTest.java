package dev.varve.storage.versions;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.index.DeletedStretches;
import dev.varve.storage.index.EntryKind;
import dev.varve.storage.io.ScanGuard;
import dev.varve.storage.memory.Account;
import dev.varve.storage.memory.Allocator;
import dev.varve.storage.memory.Purpose;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The work and the memory for the deleted keys at the heads of many queues. */
class ManyStretchesTest {

    private static final long HEAP_BYTES = 64 << 20;

    private final Allocator allocator = new Allocator(HEAP_BYTES, 0, Runnable::run);
    private long bytesMax = HEAP_BYTES;
    private final VersionSet versions = new VersionSet(
            32 << 20,
            Levels.of(List.of(), Map.of()),
            () -> false,
            new DeletedStretches.Memory(allocator, () -> bytesMax));

    private long revision;
    private long steps;

    private final ScanGuard guard = new ScanGuard() {
        @Override
        public boolean avoidsDisk() {
            return false;
        }

        @Override
        public void beforeDisk() {}

        @Override
        public void spend(int more) {
            steps += more;
        }
    };

    @BeforeEach
    void writeOnce() {
        delete(key(0, 0));
    }

    private static byte[] key(int queue, int place) {
        return ByteBuffer.allocate(2 * Integer.BYTES)
                .putInt(queue)
                .putInt(place)
                .array();
    }

    private void delete(byte[] key) {
        assertThat(versions.current()
                        .active()
                        .add(key, key.length, EntryKind.TOMBSTONE, ++revision, 0, 0, 0, null, 0, 0, 0, 0))
                .isTrue();
    }

    private void reportHeads(int queues) {
        for (int queue = 0; queue < queues; queue++) {
            var _ = versions.deletedStretches().skip(key(queue, 1), key(queue, 33), true, revision, 2, guard);
        }
    }

    private boolean skipsHead(int queue) {
        return versions.deletedStretches().skip(null, key(queue, 1), true, revision, 1, guard) != null;
    }

    private long knownHeads(int queues) {
        return IntStream.range(0, queues).filter(this::skipsHead).count();
    }

    private long usedBytes() {
        return allocator.usedBytes(Purpose.OBJECT);
    }

    @ParameterizedTest
    @ValueSource(ints = {12, 24, 1000, 100_000})
    void aTurnCostsTheSameWithAnyNumberOfQueues(int queues) {
        reportHeads(queues);
        for (int turn = 0; turn < 2 * queues; turn++) {
            if (!skipsHead(turn % queues)) {
                throw new AssertionError("turn " + turn + " has to pass the deleted keys");
            }
            delete(key(turn % queues, 34 + turn / queues));
        }

        assertThat(steps).isLessThanOrEqualTo(queues);
    }

    @Test
    void tooManyQueuesKeepTheirLimitAndSomeOfTheirStretches() {
        bytesMax = 1 << 20;
        reportHeads(20_000);

        assertThat(usedBytes()).isBetween(bytesMax / 3, bytesMax);
        assertThat(knownHeads(20_000)).isBetween(2000L, 6000L);
    }

    @Test
    void aFullNodeGrantsNoMemory() {
        try (Account others = allocator.open(Purpose.OBJECT)) {
            others.charge(allocator.clientBytes());
            reportHeads(20_000);

            assertThat(usedBytes()).isEqualTo(others.heldBytes());
            assertThat(knownHeads(20_000)).isBetween(100L, 400L);
        }
    }

    @Test
    void workThatWaitsGetsTheMemory() {
        reportHeads(20_000);
        versions.deletedStretches().giveWay();
        assertThat(knownHeads(20_000)).isEqualTo(20_000);

        try (Account work = allocator.open(Purpose.WORK)) {
            work.await(allocator.clientBytes(), () -> {});
            assertThat(work.heldBytes()).isZero();
            versions.deletedStretches().giveWay();

            assertThat(work.heldBytes()).isEqualTo(allocator.clientBytes());
        }
    }
}
