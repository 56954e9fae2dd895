package dev.varve.testkit;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.Durability;
import dev.varve.storage.Health;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.io.Environment;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A store from which nearly everything was deleted gives its large log segments back when nobody writes. */
@Timeout(120)
@Tag("proof")
class IdleShrinkTest {

    private static final StoreOptions OPTIONS =
            StoreOptions.defaults().withSegmentBytes(4 << 20).withMemtableBytes(64 << 10);
    private static final byte[] KEPT = {1};
    private static final byte[] LATER = {2};
    private static final int VALUES = 600;
    private static final long SMALL_BYTES = 1 << 20;

    private final SimulatedEnvironment machine = SimulatedEnvironment.create(1);
    private volatile Runnable onClock = () -> {};

    private long nanos() {
        onClock.run();
        return machine.clock().nanos();
    }

    private static boolean isSyncer() {
        return Thread.currentThread().getName().equals("varve-syncer");
    }

    private Store open(SimulatedFileSystem files) {
        return Store.open(
                CheckedStore.DIRECTORY,
                OPTIONS,
                SimulatedEnvironment.on(files, 1).environment());
    }

    /** A store with one key, in which there were many. */
    private Store emptied() {
        Environment environment = new Environment(machine.files(), this::nanos, machine.clock(), new Random(1));
        Store store = Store.open(CheckedStore.DIRECTORY, OPTIONS, environment);
        store.put(KEPT, new byte[100], Durability.LEADER);
        for (int i = 0; i < VALUES; i++) {
            store.put(key(i), new byte[64 << 10], Durability.ACCEPTED);
        }
        for (int i = 0; i < VALUES; i++) {
            store.delete(key(i), Durability.ACCEPTED);
        }
        store.put(KEPT, new byte[200], Durability.LEADER);
        return store;
    }

    private static byte[] key(int i) {
        return ByteBuffer.allocate(4).putInt(i + 100).array();
    }

    private long bytes() {
        SimulatedDisk disk = machine.files().disk();
        return disk.paths().stream().mapToLong(disk::sizeBytes).sum();
    }

    private void rest() {
        machine.clock().advance(Duration.ofSeconds(11));
        LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(20));
    }

    private void awaitSmall() {
        while (bytes() > SMALL_BYTES) {
            assertThat(Thread.currentThread().isInterrupted()).as("timed out").isFalse();
            rest();
        }
    }

    private static void assertWhole(Store store) {
        assertThat(store.get(KEPT)).isEqualTo(new byte[200]);
        assertThat(store.get(key(VALUES / 2))).isNull();
        store.put(LATER, new byte[100]);
    }

    @Test
    void anEmptiedStoreTakesLittleSpaceWhenNobodyWrites() {
        try (Store store = emptied()) {
            assertThat(bytes()).isGreaterThan(2L * OPTIONS.segmentBytes());
            awaitSmall();
            assertWhole(store);
            for (int i = 0; i < 20; i++) {
                store.put(key(i), new byte[64 << 10]);
            }
            assertThat(store.get(key(19))).hasSize(64 << 10);
        }
        try (Store store = open(machine.files())) {
            assertWhole(store);
        }
    }

    @Test
    void aCommitThatOnlyLogsTheTimeDelaysItAndDoesNotEndIt() {
        try (Store store = emptied()) {
            store.compact();
            CompletableFuture<Boolean> commits = new CompletableFuture<>();
            CompletableFuture<Boolean> mayEnd = new CompletableFuture<>();
            machine.files().watch(call -> {
                if (isSyncer()) {
                    commits.complete(true);
                }
            });
            onClock = () -> { // The syncer reads the clock after its fsync.
                if (isSyncer() && commits.isDone()) {
                    mayEnd.join();
                }
            };
            store.writer()
                    .prepare(new WriteBatch(), new FrameEncoder(0), Durability.MAJORITY, (_, _) -> {})
                    .submit();
            commits.join();
            for (int i = 0; i < 100; i++) {
                rest();
            }
            mayEnd.complete(true);

            awaitSmall();
            assertWhole(store);
        }
    }

    @Test
    void onADiskThatIsNearlyFullItKeepsTheSpaceThatItHas() {
        machine.files().setCapacityBytes(200 << 20);
        try (Store store = emptied()) {
            long flushes = store.stats().flushes();
            for (int i = 0; i < 200 && store.stats().flushes() <= flushes + 1; i++) {
                rest();
            }
            assertThat(bytes()).isGreaterThan(2L * OPTIONS.segmentBytes());
            assertWhole(store);
        }
    }

    @Test
    void whereverShrinkingIsCutOffTheStoreIsWhole() throws IOException {
        List<SimulatedDisk> images = new ArrayList<>();
        try (Store store = emptied()) {
            machine.files().watch(call -> {
                if (CallKind.CHANGES.contains(call.kind())) {
                    images.add(machine.files().disk().copy());
                }
            });
            awaitSmall();
            machine.files().watch(call -> {});
            assertWhole(store);
        }
        assertThat(images).hasSizeGreaterThan(15);
        RandomGenerator random = Seeds.random(1);
        List<CrashMode> modes = List.of(CrashMode.values());
        for (SimulatedDisk image : images) {
            CrashMode mode = modes.get(random.nextInt(modes.size()));
            try (Store store = open(new SimulatedFileSystem(image.afterPowerCut(random, mode)))) {
                assertWhole(store);
            }
        }
    }

    @Test
    void whicheverCallFailsTheStoreIsWhole() throws IOException {
        for (int call = 1; call <= 24; call += 3) {
            IdleShrinkTest attempt = new IdleShrinkTest();
            boolean full = call % 2 == 0;
            try (Store store = attempt.emptied()) {
                attempt.machine
                        .files()
                        .faults()
                        .failOnce(
                                FaultPlan.kinds(CallKind.CHANGES),
                                call,
                                full ? FaultPlan::diskFull : FaultPlan::inputOutputError);
                for (int i = 0; i < 25 && attempt.bytes() > SMALL_BYTES; i++) {
                    attempt.rest();
                }
                attempt.machine.files().faults().heal();
                write(store);
            }
            try (Store store = attempt.open(attempt.machine.files())) {
                assertWhole(store);
            }
        }
    }

    /** Writes, unless the store has failed because of the call. */
    private static void write(Store store) {
        try {
            assertWhole(store);
        } catch (StoreException e) {
            assertThat(store.health().state()).isNotEqualTo(Health.State.OK);
        }
    }
}
