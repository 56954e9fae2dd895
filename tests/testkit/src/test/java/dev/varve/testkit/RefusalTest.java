package dev.varve.testkit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import dev.varve.storage.Durability;
import dev.varve.storage.Health;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Order;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreException.Kind;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.io.Environment;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.locks.LockSupport;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A store that cannot write says why, goes on reading, and takes writes again when it can. */
@Timeout(180)
class RefusalTest {

    private static final StoreOptions OPTIONS = Scenario.OPTIONS;
    private static final int VALUE_BYTES = 8_000;
    private static final Duration PATIENCE = Duration.ofSeconds(30);

    private final SimulatedEnvironment machine = SimulatedEnvironment.create(1);

    private static byte[] key(int i) {
        return ByteBuffer.allocate(4).putInt(i).array();
    }

    private static byte[] value(int i) {
        byte[] value = new byte[VALUE_BYTES];
        Arrays.fill(value, (byte) i);
        return value;
    }

    /**
     * Puts keys from {@code first} on until one is refused for good, and gives that one. A flush or a merge takes space
     * for a moment, and then frees some.
     */
    private static int fill(Store store, int first) {
        int refused = fillOnce(store, first);
        for (int same = 0; same < 3; ) {
            try {
                store.compact();
            } catch (StoreException e) {
                // There is no space for that either.
            }
            LockSupport.parkNanos(Duration.ofMillis(100).toNanos());
            int next = fillOnce(store, refused);
            same = next == refused ? same + 1 : 0;
            refused = next;
        }
        return refused;
    }

    private static int fillOnce(Store store, int first) {
        for (int i = first; i < first + 10_000; i++) {
            try {
                store.put(key(i), value(i));
            } catch (StoreException e) {
                assertThat(e.kind()).as(e.toString()).isEqualTo(Kind.DISK_FULL);
                assertThat(e.outcomeUnknown()).isFalse();
                assertThat(e.getMessage()).isNotBlank();
                return i;
            }
        }
        throw new AssertionError("the disk never became full");
    }

    private static void assertHolds(Store store, int keys) {
        for (int i = 0; i < keys; i++) {
            assertThat(store.get(key(i))).as("key " + i).isEqualTo(value(i));
        }
        assertThat(CheckedStore.contents(store, Order.ASCENDING)).hasSize(keys);
        assertThat(CheckedStore.contents(store, Order.DESCENDING)).hasSize(keys);
    }

    @Test
    void aFullDiskRefusesWritesByNameAndTakesThemAgainWhenSpaceReturns() {
        machine.files().setCapacityBytes(3 << 20);
        int written;
        try (CheckedStore checked = CheckedStore.open(machine, OPTIONS)) {
            Store store = checked.store();
            int refused = fill(store, 0);
            assertThat(refused).isGreaterThan(50);
            assertThat(store.health().state()).isEqualTo(Health.State.DISK_FULL);
            assertHolds(store, refused);
            assertThatThrownBy(() -> store.put(key(refused), value(refused)))
                    .as("still")
                    .isInstanceOf(StoreException.class);

            machine.files().setCapacityBytes(6 << 20);
            awaitWrite(store, refused, PATIENCE);

            assertThat(store.health().state()).isEqualTo(Health.State.OK);
            written = fill(store, refused + 1);
            assertHolds(store, written);
            machine.files().setCapacityBytes(SimulatedFileSystem.UNBOUNDED);
            awaitWrite(store, written, PATIENCE);
        }
        SimulatedDisk disk = machine.files().disk().afterPowerCut(Seeds.random(1), CrashMode.FORGET_UNSYNCED);
        try (CheckedStore again = CheckedStore.open(machine.with(new SimulatedFileSystem(disk)), OPTIONS)) {
            assertHolds(again.store(), written + 1);
        }
    }

    /** Else each attempt would take some of the space that is missing. */
    @Test
    void aManifestForWhichThereIsNoSpaceLeavesNothing() {
        for (int capacity = 0; capacity <= 16 << 10; capacity += 1 << 10) {
            SimulatedEnvironment full = SimulatedEnvironment.create(1);
            full.files().setCapacityBytes(capacity);
            assertThatThrownBy(() -> Store.open(CheckedStore.DIRECTORY, OPTIONS, full.environment()))
                    .isInstanceOf(StoreException.class);
            assertThat(full.files().disk().paths())
                    .noneMatch(file -> file.toString().endsWith("manifest.tmp"));
        }
    }

    private static void awaitWrite(Store store, int i, Duration atMost) {
        await(() -> store.put(key(i), value(i)), atMost);
    }

    /** Writes as soon as there is space. */
    private static void await(Runnable write, Duration atMost) {
        long deadline = System.nanoTime() + atMost.toNanos();
        while (true) {
            try {
                write.run();
                return;
            } catch (StoreException e) {
                assertThat(e.kind()).isEqualTo(Kind.DISK_FULL);
                assertThat(System.nanoTime()).as("writing resumes by itself").isLessThan(deadline);
                Thread.onSpinWait();
            }
        }
    }

    @Test
    void deletesGiveSpaceBackOnAFullDisk() {
        machine.files().setCapacityBytes(6 << 20);
        try (CheckedStore checked = CheckedStore.open(machine, OPTIONS)) {
            Store store = checked.store();
            int refused = fill(store, 0);
            assertThat(refused).isGreaterThan(400);
            for (int i = 0; i < refused; i++) {
                int key = i;
                if (i % 4 < 3) { // There is room for some, and they make room for more.
                    await(() -> store.delete(key(key)), PATIENCE);
                }
            }
            awaitWrite(store, 100_000, PATIENCE);
            for (int i = 1; i < refused / 2; i++) {
                awaitWrite(store, 100_000 + i, PATIENCE);
            }
            for (int i = 0; i < refused; i++) {
                assertThat(store.get(key(i))).as("key " + i).isEqualTo(i % 4 < 3 ? null : value(i));
            }
            assertThat(store.get(key(100_000))).isEqualTo(value(100_000));
            machine.files().setCapacityBytes(SimulatedFileSystem.UNBOUNDED);
        }
    }

    @Test
    void deletesThatComeAtOnceGiveSpaceBackThoughNoWriteFollows() {
        machine.files().setCapacityBytes(6 << 20);
        try (CheckedStore checked = CheckedStore.open(machine, OPTIONS)) {
            Store store = checked.store();
            byte[] large = new byte[OPTIONS.segmentBytes() / 4 - 100];
            int refused = 0;
            while (store.health().state() == Health.State.OK) {
                try {
                    store.put(key(refused), large);
                    refused++;
                } catch (StoreException e) {
                    assertThat(e.kind()).isEqualTo(Kind.DISK_FULL);
                    assertThat(store.health().state()).isEqualTo(Health.State.DISK_FULL);
                }
            }
            for (int i = 0; i < refused; i++) {
                store.delete(key(i));
            }
            await(() -> store.put(key(0), large), PATIENCE);
        }
    }

    @Test
    void whatWasLoggedBecauseThereWasASpareLeavesRoomForDeletesAfterARestartToo() {
        try (CheckedStore checked = CheckedStore.open(machine, OPTIONS)) {
            Store store = checked.store();
            store.put(key(0), new byte[OPTIONS.segmentBytes() - 10_000]);
            while (remainingBytes(store) >= 150) {
                store.put(key(1), new byte[Math.max(0, remainingBytes(store) - 200)]);
            }
        }
        machine.files().setCapacityBytes(machine.files().disk().usedBytes() + OPTIONS.segmentBytes() / 4);
        try (CheckedStore checked = CheckedStore.open(machine, OPTIONS)) {
            for (int i = 0; i < 10; i++) {
                await(() -> checked.store().delete(key(0)), PATIENCE);
            }
        }
    }

    private static int remainingBytes(Store store) {
        return store.state().log().space().remainingBytes();
    }

    @Test
    void theRoomForMoreLogShrinksWithWhatIsLoggedAndGrowsWithTheDisk() {
        int capacity = 3 << 20;
        machine.files().setCapacityBytes(capacity);
        try (CheckedStore checked = CheckedStore.open(machine, OPTIONS)) {
            Store store = checked.store();
            assertThat(store.logRoom()).isBetween(1L << 20, (long) capacity);
            int refused = fill(store, 0);
            assertThat(store.logRoom()).as("what is kept for deletes").isBetween(128L << 10, 140L << 10);
            machine.files().setCapacityBytes(2L * capacity);
            awaitWrite(store, refused, PATIENCE);
            assertThat(store.logRoom()).isBetween(2L << 20, 4L << 20);
        }
    }

    @Test
    void aDiskThatHasRoomForWhatIsLiveStaysWritable() {
        machine.files().setCapacityBytes(4 << 20);
        Environment inTime = new Environment(
                machine.files(),
                Environment.system().ticker(),
                machine.clock(),
                new Random(1)); // Who is slowed waits in truth.
        try (Store store = Store.open(CheckedStore.DIRECTORY, OPTIONS, inTime)) {
            RandomGenerator random = Seeds.random(3);
            for (int i = 0; i < 100; i++) {
                awaitWrite(store, i, PATIENCE);
            }
            for (int i = 0; i < 3_000; i++) {
                awaitWrite(store, random.nextInt(100), PATIENCE);
            }
            assertHolds(store, 100);
        }
    }

    @Test
    void aStoreOpensOnAFullDiskAndAnswersReads() {
        machine.files().setCapacityBytes(3 << 20);
        int written;
        try (CheckedStore checked = CheckedStore.open(machine, OPTIONS)) {
            written = fill(checked.store(), 0);
        }
        machine.files().setCapacityBytes(machine.files().disk().usedBytes());
        try (Store store = Store.open(CheckedStore.DIRECTORY, OPTIONS, machine.environment())) {
            assertHolds(store, written);
            machine.files().setCapacityBytes(SimulatedFileSystem.UNBOUNDED);
            awaitWrite(store, written, PATIENCE);
        }
    }

    @Test
    void nothingIsAcknowledgedAfterASyncOfTheLogHasFailedUntilReopened() {
        int acknowledged;
        try (Store store = Store.open(CheckedStore.DIRECTORY, OPTIONS, machine.environment())) {
            acknowledged = 20;
            for (int i = 0; i < acknowledged; i++) {
                store.put(key(i), value(i));
            }
            machine.files().faults().failOnce(FaultPlan.ofRecords(CallKind.SYNC), 1, FaultPlan::inputOutputError);
            StoreException first =
                    catchThrowableOfType(StoreException.class, () -> store.put(key(acknowledged), value(acknowledged)));
            assertThat(first.kind()).isEqualTo(Kind.OUTCOME_UNKNOWN);
            assertThat(first.outcomeUnknown()).isTrue();
            for (Durability durability : Durability.values()) {
                assertThatThrownBy(() -> store.put(key(1_000), value(0), durability))
                        .isInstanceOfSatisfying(
                                StoreException.class, e -> assertThat(e.kind()).isEqualTo(Kind.LOG_FAILED));
            }
            assertThat(store.health().state()).isEqualTo(Health.State.LOG_FAILED);
            assertThat(store.health().detail()).isNotBlank();
            assertHolds(store, acknowledged);
        }
        assertThat(machine.files().openFiles()).isEmpty();
        SimulatedDisk disk = machine.files().disk().afterPowerCut(Seeds.random(1), CrashMode.FORGET_UNSYNCED);
        SimulatedEnvironment next = machine.with(new SimulatedFileSystem(disk));
        try (CheckedStore again = CheckedStore.open(next, OPTIONS)) {
            assertHolds(again.store(), acknowledged);
            again.store().put(key(acknowledged), value(acknowledged));
            assertThat(again.store().health().state()).isEqualTo(Health.State.OK);
        }
    }

    @Test
    void whatIsAcknowledgedAfterReopeningSurvivesAlthoughAnEarlierSyncHadFailed() {
        try (Store store = Store.open(CheckedStore.DIRECTORY, OPTIONS, machine.environment())) {
            store.put(key(0), value(0));
            machine.files().faults().failOnce(FaultPlan.ofRecords(CallKind.SYNC), 1, FaultPlan::inputOutputError);
            assertThatThrownBy(() -> store.put(key(1), value(1))).isInstanceOf(StoreException.class);
        }
        int found;
        try (Store store = Store.open(CheckedStore.DIRECTORY, OPTIONS, machine.environment())) {
            found = store.get(key(1)) == null ? 1 : 2;
            store.put(key(found), value(found));
        }
        SimulatedDisk disk = machine.files().disk().afterPowerCut(Seeds.random(1), CrashMode.FORGET_UNSYNCED);
        try (CheckedStore again = CheckedStore.open(machine.with(new SimulatedFileSystem(disk)), OPTIONS)) {
            assertHolds(again.store(), found + 1);
        }
    }

    /**
     * The edit that closing makes takes 30 bytes. It is lost only where it begins in a sector that the next edit does
     * not touch, so the key, which stands twice in an edit before it, moves it by 28 bytes at a time through a whole
     * sector.
     */
    @Test
    void aStoreOpensAfterAPowerCutAlthoughAnEarlierOneFailedToSyncItsLastEdit() {
        for (int keyBytes = 1; keyBytes < 270; keyBytes += 14) {
            SimulatedEnvironment fresh = SimulatedEnvironment.create(keyBytes);
            Store first = Store.open(CheckedStore.DIRECTORY, OPTIONS, fresh.environment());
            first.put(new byte[keyBytes], value(1));
            first.flush();
            String closing = Thread.currentThread().getName();
            fresh.files()
                    .faults()
                    .failOnce(
                            FaultPlan.kinds(Set.of(CallKind.SYNC), ".manifest")
                                    .and(call -> call.thread().equals(closing)),
                            1,
                            FaultPlan::inputOutputError);
            assertThatThrownBy(first::close).isInstanceOf(StoreException.class);
            try (Store second = Store.open(CheckedStore.DIRECTORY, OPTIONS, fresh.environment())) {
                second.put(key(2), value(2));
            }
            SimulatedDisk disk = fresh.files().disk().afterPowerCut(Seeds.random(1), CrashMode.FORGET_UNSYNCED);
            try (CheckedStore again = CheckedStore.open(fresh.with(new SimulatedFileSystem(disk)), OPTIONS)) {
                assertThat(again.store().get(new byte[keyBytes])).isEqualTo(value(1));
                assertThat(again.store().get(key(2))).isEqualTo(value(2));
            }
        }
    }

    @Test
    void aStoreOpensAfterAPowerCutAlthoughAnEarlierOneFailedToSyncTheNameOfItsManifest() throws Exception {
        Store.open(CheckedStore.DIRECTORY, OPTIONS, machine.environment()).close();
        SimulatedDisk disk = machine.files().disk();
        Path manifest = disk.paths().stream()
                .filter(path -> path.toString().endsWith(".manifest"))
                .findFirst()
                .orElseThrow();
        byte[] bytes = disk.bytes(manifest);
        disk.replace(manifest, Arrays.copyOf(bytes, bytes.length + 10)); // A torn edit: the manifest is written anew.
        AtomicBoolean renamed = new AtomicBoolean();
        machine.files()
                .faults()
                .failOnce(
                        call -> {
                            renamed.compareAndSet(false, call.kind() == CallKind.RENAME);
                            return renamed.get() && call.kind() == CallKind.SYNC_DIRECTORY;
                        },
                        1,
                        FaultPlan::inputOutputError);
        assertThatThrownBy(() -> Store.open(CheckedStore.DIRECTORY, OPTIONS, machine.environment()))
                .isInstanceOf(StoreException.class);
        machine.files().faults().failFrom(FaultPlan.kinds(Set.of(CallKind.CREATE), ".log"), 1, FaultPlan::diskFull);
        try (Store store = Store.open(CheckedStore.DIRECTORY, OPTIONS, machine.environment())) {
            store.put(key(1), value(1)); // Before a new segment has the directory synced.
            for (int seed = 0; seed < 20; seed++) {
                SimulatedDisk left = disk.afterPowerCut(Seeds.random(seed), CrashMode.HALF_LOST);
                try (CheckedStore again = CheckedStore.open(machine.with(new SimulatedFileSystem(left)), OPTIONS)) {
                    assertThat(again.store().get(key(1))).isEqualTo(value(1));
                }
            }
        }
    }

    /** A timeout in a thread of its own, since nothing ends a writer that waits for a flusher that is gone. */
    @Test
    @Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
    void anErrorThatEndsAFlushBlocksWritersByNameUntilAFlushSucceeds() {
        AtomicBoolean lacking = new AtomicBoolean(true);
        machine.files().watch(call -> {
            boolean flushes = call.thread().equals("varve-flusher") && call.kind() == CallKind.SYNC;
            if (lacking.get() && flushes && call.path().toString().endsWith(".table")) {
                throw new OutOfMemoryError("Cannot reserve direct buffer memory");
            }
        });
        try (CheckedStore checked = CheckedStore.open(machine, OPTIONS)) {
            Store store = checked.store();
            int written = 0;
            StoreException refusal = null;
            while (refusal == null) {
                try {
                    store.put(key(written), value(written));
                    written++;
                } catch (StoreException e) {
                    refusal = e;
                }
            }
            assertThat(refusal.kind()).isEqualTo(Kind.BLOCKED);
            assertThat(refusal).hasMessageContaining("Cannot reserve direct buffer memory");
            assertThat(store.health().state()).isEqualTo(Health.State.BLOCKED);
            lacking.set(false);
            while (store.health().state() != Health.State.OK) {
                Thread.onSpinWait();
            }
            store.put(key(written), value(written));
            assertHolds(store, written + 1);
        }
    }

    @Test
    void asynchronousWritesAreToldOfAFailedLog() {
        try (Store store = Store.open(CheckedStore.DIRECTORY, OPTIONS, machine.environment())) {
            machine.files().faults().failFrom(FaultPlan.ofRecords(CallKind.WRITE), 1, FaultPlan::inputOutputError);
            for (int i = 0; i < 10; i++) {
                var future = store.writeAsync(new WriteBatch().put(key(i), value(i)), Durability.MAJORITY);
                assertThatThrownBy(future::join)
                        .hasCauseInstanceOf(StoreException.class)
                        .hasMessageContaining("log");
            }
            try (var cursor = store.range(KeyRange.all())) {
                assertThat(cursor.next()).isFalse();
            }
        }
    }

    @Test
    void aSecondStoreOnTheSameDirectoryIsRefused() {
        try (CheckedStore checked = CheckedStore.open(machine, OPTIONS)) {
            assertThat(checked.store().revision()).isZero();
            assertThatThrownBy(() -> Store.open(CheckedStore.DIRECTORY, OPTIONS, machine.environment()))
                    .isInstanceOfSatisfying(
                            StoreException.class, e -> assertThat(e.kind()).isEqualTo(Kind.LOCKED));
        }
    }
}
