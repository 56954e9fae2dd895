package dev.varve.testkit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assertions.assertTimeout;

import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Order;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreException.Kind;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.WriteBatch;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tables are merged while others write and read, and around a table that is damaged. */
@Timeout(120)
class BackgroundMergeTest {

    private static final StoreOptions OPTIONS = StoreOptions.defaults()
            .withSegmentBytes(1 << 20)
            .withMemtableBytes(64 << 10)
            .withInlineValueBytes(100);

    /** Much less than the pauses after eight failures in a row would be. */
    private static final Duration PAUSES = Duration.ofSeconds(30);

    private final SimulatedEnvironment machine = SimulatedEnvironment.create(1);

    private static byte[] key(int i) {
        return ByteBuffer.allocate(4).putInt(i).array();
    }

    /** Notes when both threads that merge have a table that they write. */
    private static final class BothAtWork {

        private final Set<String> writing = new HashSet<>();
        private final AtomicBoolean seen = new AtomicBoolean();

        synchronized void accept(IoCall call) {
            String thread = call.thread();
            if (!thread.startsWith("varve-compactor")) {
                return;
            }
            if (call.kind() == CallKind.CREATE) {
                writing.add(thread);
            } else if (call.kind() == CallKind.SYNC_DIRECTORY) {
                writing.remove(thread);
            }
            if (writing.size() > 1) {
                seen.set(true);
            }
        }
    }

    @Test
    void mergesThatRunAtOnceLoseNothingAndBringNothingBack() {
        BothAtWork both = new BothAtWork();
        machine.files().watch(both::accept);
        ModelStore model = new ModelStore();
        RandomGenerator random = Seeds.random(7);
        try (CheckedStore checked = CheckedStore.open(machine, OPTIONS)) {
            Store store = checked.store();
            for (int batches = 0; batches < 2_000 || (!both.seen.get() && batches < 20_000); batches++) {
                WriteBatch batch = new WriteBatch();
                for (int i = 0; i < 40; i++) {
                    byte[] key = key(random.nextInt(20_000));
                    if (random.nextInt(4) == 0) {
                        batch.delete(key);
                    } else {
                        batch.put(
                                key,
                                ByteBuffer.allocate(40)
                                        .putLong(random.nextLong())
                                        .array());
                    }
                }
                assertThat(store.write(batch, Durability.ACCEPTED)).isEqualTo(model.write(batch));
            }
            assertThat(both.seen).as("two merges at once").isTrue();
            assertThat(store.stats().compactions())
                    .as("a busy machine makes fewer, larger ones")
                    .isGreaterThan(10);
            assertSame(store, model);
            store.compact();
            assertSame(store, model);
        }
        try (CheckedStore checked = CheckedStore.open(machine, OPTIONS)) {
            assertSame(checked.store(), model);
        }
    }

    private static void assertSame(Store store, ModelStore model) {
        List<StoredEntry> expected = model.range(KeyRange.all(), Order.ASCENDING);
        assertThat(CheckedStore.texts(CheckedStore.contents(store, Order.ASCENDING)))
                .isEqualTo(CheckedStore.texts(expected));
    }

    private static void fill(Store store, int round) {
        for (int i = 0; i < 300; i++) {
            store.put(key(i), ByteBuffer.allocate(60).putInt(round).array(), Durability.ACCEPTED);
        }
        store.flush();
    }

    @Test
    void aDamagedTableIsReadOnceAndLeftAloneWhileOthersAreMerged() throws IOException {
        try (Store store = CheckedStore.openUnchecked(machine, OPTIONS)) {
            Set<Path> before = tables();
            fill(store, 1);
            fill(store, 2);
            Set<Path> since = tables();
            since.removeAll(before);
            Path damaged = since.stream().max(Path::compareTo).orElseThrow();
            fill(store, 3);
            AtomicInteger reads = new AtomicInteger();
            machine.files().disk().flipBit(damaged, 8L * machine.files().disk().sizeBytes(damaged) / 3);
            machine.files().watch(call -> {
                if (call.path().endsWith(damaged.getFileName()) && call.kind() != CallKind.DELETE) {
                    reads.incrementAndGet();
                }
            });
            assertDamage(store, damaged);
            assertThat(store.stats().damagedTables()).isEqualTo(1);
            assertThat(reads).hasPositiveValue();

            reads.set(0);
            for (int round = 4; round < 30; round++) {
                fill(store, round);
            }
            assertThat(reads).as("calls on the damaged table").hasValue(0);
            assertThat(store.get(key(7)))
                    .isEqualTo(ByteBuffer.allocate(60).putInt(29).array());
            assertThat(store.stats().damagedTables()).isEqualTo(1);

            assertDamage(store, damaged);
            assertThat(reads).as("who asks for a merge is told again").hasPositiveValue();
            assertThat(store.stats().damagedTables()).isEqualTo(1);
        }
    }

    private static byte[] round(int round) {
        return ByteBuffer.allocate(60).putInt(round).array();
    }

    /**
     * The first half of the keys is newest in round 2, the others in the last; returns how many keys cannot be read.
     */
    private static int readRounds(Store store, int last) {
        int failed = 0;
        for (int i = 0; i < 300; i++) {
            try {
                assertThat(store.get(key(i))).isEqualTo(round(i < 150 ? 2 : last));
            } catch (StoreException e) {
                assertThat(e.kind()).isEqualTo(Kind.CORRUPTION);
                assertThat(i).as("a key that was written again can be read").isLessThan(150);
                failed++;
            }
        }
        return failed;
    }

    /** Below the damaged table stand old values of the same keys. */
    @Test
    void newerTablesAreMergedAboveADamagedOneAndNoOldValueReappears() throws IOException {
        int last = 40;
        Path damaged;
        long bit;
        try (Store store = CheckedStore.openUnchecked(machine, OPTIONS)) {
            fill(store, 1);
            store.compact();
            Set<Path> before = tables();
            fill(store, 2);
            Set<Path> since = tables();
            since.removeAll(before);
            damaged = since.iterator().next();
            fill(store, 2);
            bit = 8L * machine.files().disk().sizeBytes(damaged) / 3;
        }
        machine.files().disk().flipBit(damaged, bit);
        try (Store store = CheckedStore.openUnchecked(machine, OPTIONS)) {
            assertDamage(store, damaged);
            for (int round = 3; round <= last; round++) {
                for (int i = 150; i < 300; i++) {
                    store.put(key(i), round(round), Durability.ACCEPTED);
                }
                store.flush();
            }
            long deadline = System.nanoTime() + PAUSES.toNanos();
            while (store.stats().tables() > 10 && System.nanoTime() < deadline) {
                LockSupport.parkNanos(1_000_000);
            }
            assertThat(store.stats().tables()).isLessThanOrEqualTo(10);
            assertThat(store.stats().damagedTables()).isEqualTo(1);
            readRounds(store, last);
        }
        try (Store store = CheckedStore.openUnchecked(machine, OPTIONS)) {
            readRounds(store, last);
        }
        machine.files().disk().flipBit(damaged, bit);
        try (CheckedStore checked = CheckedStore.open(machine, OPTIONS)) {
            assertThat(readRounds(checked.store(), last)).isZero();
            checked.store().compact();
            assertThat(readRounds(checked.store(), last)).isZero();
        }
    }

    /** Each time it is found unreadable only after much else was merged in vain. */
    @Test
    void aTableThatTheDeviceDoesNotGiveBackIsTriedAgainLessAndLess() throws IOException {
        machine.files().setResidentReads(false);
        try (Store store = CheckedStore.openUnchecked(machine, OPTIONS)) {
            fill(store, 1);
            fill(store, 2);
            Path damaged = tables().stream().max(Path::compareTo).orElseThrow();
            AtomicInteger reads = new AtomicInteger();
            Predicate<IoCall> sector =
                    FaultPlan.sector(damaged, machine.files().disk().sizeBytes(damaged) / 3);
            machine.files().faults().failFrom(sector, 1, FaultPlan::inputOutputError);
            machine.files().watch(call -> reads.addAndGet(sector.test(call) ? 1 : 0));
            assertDamage(store, damaged);

            int round = 3;
            for (int minutes : List.of(1, 2, 4)) {
                machine.clock().advance(Duration.ofSeconds(60L * minutes - 10));
                reads.set(0);
                for (int end = round + 20; round < end; round++) {
                    fill(store, round);
                }
                assertThat(reads).as("%d minutes are not over", minutes).hasValue(0);
                assertThat(store.stats().damagedTables()).isEqualTo(1);
                machine.clock().advance(Duration.ofSeconds(11));
                for (int end = round + 1000;
                        round < end && (reads.get() == 0 || store.stats().damagedTables() == 0);
                        round++) {
                    fill(store, round);
                }
                assertThat(reads).as("%d minutes are over", minutes).hasPositiveValue();
            }
            machine.files().faults().heal();
            machine.clock().advance(Duration.ofMinutes(9));
            for (int end = round + 1000; round < end && tables().contains(damaged); round++) {
                fill(store, round);
            }
            assertThat(tables()).doesNotContain(damaged);
            assertThat(store.stats().damagedTables()).isZero();
        }
    }

    @Test
    void whoAsksForAMergeDoesNotWaitForThePauseAfterAFailure() {
        try (Store store = CheckedStore.openUnchecked(machine, OPTIONS)) {
            for (int round = 1; round <= 3; round++) {
                fill(store, round);
            }
            machine.files()
                    .faults()
                    .failFrom(
                            call -> call.thread().startsWith("varve-compactor"),
                            1,
                            () -> new IOException("the disk is away"));
            assertTimeout(PAUSES, () -> {
                for (int failures = 0; failures < 8; failures++) {
                    assertThatThrownBy(store::compact)
                            .isInstanceOf(StoreException.class)
                            .hasMessageContaining("the disk is away");
                }
                machine.files().faults().heal();
                store.compact();
            });
            assertThat(store.stats().compactions()).isPositive();
        }
    }

    /** A timeout in a thread of its own, since nothing ends who waits for threads that are gone. */
    @Test
    @Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
    void anErrorEndsAMergeAndNotTheThreadsThatMerge() {
        try (CheckedStore checked = CheckedStore.open(machine, OPTIONS)) {
            Store store = checked.store();
            for (int round = 1; round <= 3; round++) {
                fill(store, round);
            }
            AtomicBoolean lacking = new AtomicBoolean(true);
            machine.files().watch(call -> {
                if (lacking.get() && call.thread().startsWith("varve-compactor") && call.kind() == CallKind.SYNC) {
                    throw new OutOfMemoryError("Cannot reserve direct buffer memory");
                }
            });
            for (int failures = 0; failures < 3; failures++) {
                assertThatThrownBy(store::compact).hasMessageContaining("Cannot reserve direct buffer memory");
            }
            lacking.set(false);
            store.compact();
            assertThat(store.stats().compactions()).isPositive();
        }
    }

    private Set<Path> tables() {
        Set<Path> tables = new HashSet<>(machine.files().disk().paths());
        tables.removeIf(path -> !path.toString().endsWith(".table"));
        return tables;
    }

    private static void assertDamage(Store store, Path damaged) {
        assertThatThrownBy(store::compact)
                .isInstanceOfSatisfying(
                        StoreException.class, e -> assertThat(e.kind()).isEqualTo(Kind.CORRUPTION))
                .hasMessageContaining(damaged.getFileName().toString());
    }
}
