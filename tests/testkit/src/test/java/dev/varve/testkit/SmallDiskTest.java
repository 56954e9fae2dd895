package dev.varve.testkit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.storage.Health;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreException.Kind;
import dev.varve.storage.StoreOptions;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The log on small disks, and on those whose space is not what it seems, with the usual options. */
@Timeout(60)
class SmallDiskTest {

    private static final StoreOptions OPTIONS = StoreOptions.defaults().withCacheBytes(64 << 10);
    private static final Duration PATIENCE = Duration.ofSeconds(20);

    private final SimulatedEnvironment machine = SimulatedEnvironment.create(1);

    private Store open() {
        return CheckedStore.openUnchecked(machine, OPTIONS);
    }

    private static byte[] key(int i) {
        return ByteBuffer.allocate(4).putInt(i).array();
    }

    private static void await(BooleanSupplier condition) {
        long deadline = System.nanoTime() + PATIENCE.toNanos();
        while (!condition.getAsBoolean()) {
            assertThat(System.nanoTime()).isLessThan(deadline);
            Thread.onSpinWait();
        }
    }

    private static boolean isPut(Store store, int key, int valueBytes) {
        try {
            store.put(key(key), new byte[valueBytes]);
            return true;
        } catch (StoreException e) {
            assertThat(e.kind()).as(e.toString()).isEqualTo(Kind.DISK_FULL);
            return false;
        }
    }

    @Test
    void aStoreWithOneKeyIsSmall() {
        try (Store store = open()) {
            store.put(key(1), new byte[1]);
            assertThat(machine.files().disk().usedBytes()).isLessThan(1 << 20);
        }
        assertThat(machine.files().disk().usedBytes()).isLessThan(1 << 19);
        try (Store store = open()) {
            assertThat(store.get(key(1))).hasSize(1);
        }
    }

    @Test
    void aSmallDiskIsFilledAndTakesMoreAfterDeletes() {
        int megabytes = 32;
        machine.files().setCapacityBytes((long) megabytes << 20);
        try (Store store = open()) {
            int keys = 0;
            while (isPut(store, keys, 1 << 20)) {
                keys++;
            }
            assertThat(keys).isGreaterThan(megabytes * 3 / 4);
            assertThatThrownBy(() -> store.put(key(1_000), new byte[2 << 20]))
                    .as("it says what is needed and what is there")
                    .hasMessageMatching(".*\\b\\d{7}\\b.* bytes.*");
            for (int i = 0; i < keys; i++) {
                store.delete(key(i));
            }
            await(() -> isPut(store, 0, 1));
            for (int i = 0; i < keys / 2; i++) {
                int key = i;
                await(() -> isPut(store, key, 1 << 20));
            }
        }
    }

    @Test
    void theFirstPutsAfterAFullDiskWasEnlargedSucceed() {
        try (Store store = open()) {
            store.put(key(0), new byte[1]);
        }
        machine.files().setCapacityBytes(machine.files().disk().usedBytes() + (8 << 10));
        try (Store store = open()) {
            int keys = 1;
            while (isPut(store, keys, 10_000)) {
                keys++;
            }
            assertThat(store.health().state()).isEqualTo(Health.State.DISK_FULL);

            machine.files().setCapacityBytes(64 << 20);
            assertThat(store.health().state()).isEqualTo(Health.State.OK);
            for (int i = 0; i < 100; i++) {
                store.put(key(keys + i), new byte[10_000]);
            }
        }
    }

    @Test
    void aFullDiskIsKnownBeforeTheAllocatorHasLookedAtIt() {
        try (Store store = open()) {
            store.put(key(0), new byte[1]);
        }
        machine.files().setCapacityBytes(machine.files().disk().usedBytes() + (8 << 10));
        machine.files().faults().failFrom(call -> call.thread().equals("varve-allocator"), 1, FaultPlan::diskFull);
        try (Store store = open()) {
            int keys = 1;
            while (isPut(store, keys, 10_000)) {
                keys++;
            }
            assertThat(store.health().state()).isEqualTo(Health.State.DISK_FULL);
        }
    }

    /** As on a file system that never overwrites in place: there preallocating reserves nothing. */
    @Test
    void aWriteOfTheLogThatLacksSpaceIsRepeatedWhenThereIsSome() {
        try (Store store = open()) {
            store.put(key(0), new byte[10]);
            machine.files()
                    .faults()
                    .tearOnce(FaultPlan.ofRecords(CallKind.WRITE), 1, 0.5, FaultPlan::diskFull)
                    .failFrom(FaultPlan.ofRecords(CallKind.WRITE), 2, FaultPlan::diskFull);
            CompletableFuture<Long> first = CompletableFuture.supplyAsync(() -> store.put(key(1), new byte[1_000]));
            await(() -> store.health().state() == Health.State.DISK_FULL);
            CompletableFuture<Long> delete = CompletableFuture.supplyAsync(() -> store.delete(key(0)));
            assertThatThrownBy(() -> store.put(key(2), new byte[1]))
                    .as("more data are refused at once")
                    .isInstanceOf(StoreException.class);
            assertThat(first).isNotDone();
            assertThat(delete).isNotDone();
            assertThat(store.get(key(1))).isNull();
            machine.files().faults().heal();
            assertThat(first.join()).isEqualTo(2);
            assertThat(delete.join()).isEqualTo(3);
            assertThat(store.health().state()).isEqualTo(Health.State.OK);
        }
        SimulatedDisk disk = machine.files().disk().afterPowerCut(Seeds.random(1), CrashMode.FORGET_UNSYNCED);
        try (CheckedStore again = CheckedStore.open(machine.with(new SimulatedFileSystem(disk)), OPTIONS)) {
            assertThat(again.store().get(key(0))).isNull();
            assertThat(again.store().get(key(1))).hasSize(1_000);
        }
    }

    @Test
    void aStoreClosesThoughAWriteWaitsForSpace() {
        Store store = open();
        machine.files().faults().failFrom(FaultPlan.ofRecords(CallKind.WRITE), 1, FaultPlan::diskFull);
        CompletableFuture<Long> write = CompletableFuture.supplyAsync(() -> store.put(key(1), new byte[10]));
        await(() -> store.health().state() == Health.State.DISK_FULL);
        store.close();
        assertThatThrownBy(write::join)
                .isInstanceOf(CompletionException.class)
                .cause()
                .isInstanceOfSatisfying(
                        StoreException.class,
                        e -> assertThat(e.outcomeUnknown()).isTrue());
        assertThat(machine.files().openFiles()).isEmpty();
    }

    @Test
    void whateverKeepsTheLogFromItsNextSegmentIsToldByHealthAndBlocksWritesByName() {
        try (Store store = open()) {
            machine.files()
                    .faults()
                    .failFrom(
                            FaultPlan.kinds(Set.of(CallKind.USABLE_BYTES)), 1, () -> new IOException("no such mount"));
            int written = 0;
            StoreException refusal = null;
            while (refusal == null) {
                try {
                    store.put(key(written), new byte[10_000]);
                    written++;
                } catch (StoreException e) {
                    refusal = e;
                }
            }
            assertThat(refusal.kind()).isEqualTo(Kind.BLOCKED);
            assertThat(refusal).hasMessageContaining("no such mount");
            assertThat(store.health().state()).isEqualTo(Health.State.BLOCKED);
            machine.files().faults().heal();
            await(() -> store.health().state() == Health.State.OK);
            store.put(key(written), new byte[10_000]);
        }
    }
}
