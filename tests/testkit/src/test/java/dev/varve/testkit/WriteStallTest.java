package dev.varve.testkit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.FileSystem;
import dev.varve.storage.io.WriteStalls;
import dev.varve.storage.io.WriteStalls.Reason;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicLong;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Writes do not wait for merges, and each wait that remains is counted with its reason. */
@Timeout(120)
class WriteStallTest {

    private static final StoreOptions OPTIONS = StoreOptions.defaults()
            .withSegmentBytes(256 << 10)
            .withMemtableBytes(64 << 10)
            .withCheckpoint(128 << 10, 1_000);
    private static final int VALUE_BYTES = 8 << 10;

    private final SimulatedEnvironment machine = SimulatedEnvironment.create(1);

    /** Holds the threads with a name at one call of the file system. Other threads can still use the disk. */
    private final class Hold implements AutoCloseable {

        private final CompletableFuture<Void> reached = new CompletableFuture<>();
        private final CompletableFuture<Void> released = new CompletableFuture<>();
        private final Store store;

        Hold(String thread, String call) {
            FileSystem files = (FileSystem) Proxy.newProxyInstance(
                    getClass().getClassLoader(), new Class<?>[] {FileSystem.class}, (_, method, arguments) -> {
                        if (method.getName().equals(call)
                                && Thread.currentThread().getName().startsWith(thread)) {
                            reached.complete(null);
                            released.join();
                        }
                        try {
                            return method.invoke(machine.files(), arguments);
                        } catch (InvocationTargetException e) {
                            throw e.getCause();
                        }
                    });
            store = Store.open(
                    CheckedStore.DIRECTORY,
                    OPTIONS,
                    new Environment(files, machine.clock(), machine.clock(), new Random(2)));
        }

        @Override
        public void close() {
            released.complete(null);
            store.close();
        }
    }

    private static byte[] key(int i) {
        return ByteBuffer.allocate(4).putInt(i).array();
    }

    private static void put(Store store, int from, int to) {
        for (int i = from; i < to; i++) {
            store.put(key(i), new byte[VALUE_BYTES], Durability.ACCEPTED);
        }
    }

    private Store open() {
        return Store.open(CheckedStore.DIRECTORY, OPTIONS, machine.environment());
    }

    @Test
    void flushesGoOnWhileAMergeThreadWaitsForTheDiskInTheChoiceOfItsWork() {
        try (Store store = open()) {
            put(store, 0, 10);
            store.flush();
            store.deleteRange(KeyRange.closedOpen(key(3), key(5)), Durability.ACCEPTED);
            store.flush();
        }
        // The thread measures what the range tombstone covers, and holds the locks of compactor and collector.
        try (Hold hold = new Hold("varve-compactor", "openForRead")) {
            Eventually.until("a merge thread opens a table", hold.reached::isDone);
            CompletableFuture<Void> writer = CompletableFuture.runAsync(() -> {
                put(hold.store, 100, 260);
                hold.store.flush();
            });
            Eventually.until("ten memtables are flushed", writer::isDone);
            writer.join();
            hold.released.complete(null);
            Eventually.until(
                    "the merge threads learn of the flushes",
                    () -> hold.store.state().manifestState().levels().size() > 0);
        }
    }

    @Test
    void theSegmentsThatAMergeFreesAtOnceAreDeletedByAMergeThread() {
        try (Store store = open()) {
            put(store, 0, 400);
            store.flush();
            store.compact();
            List<String> deleting = new CopyOnWriteArrayList<>();
            machine.files().watch(call -> {
                if (call.kind() == CallKind.DELETE && call.path().toString().endsWith(".log")) {
                    deleting.add(call.thread());
                }
            });
            store.deleteRange(KeyRange.all(), Durability.ACCEPTED);
            // This read ends last, as one on an event loop may, or as a flush.
            try (StateMachine.Moment _ = store.state().moment()) {
                store.flush();
                store.compact();
            }
            Eventually.until("the segments are deleted", () -> deleting.size() >= 10);
            assertThat(deleting).doesNotContain(Thread.currentThread().getName());
        }
    }

    @Test
    void onAFullDiskTheLastReaderDeletesTheseSegments() {
        machine.files().setCapacityBytes(8 << 20);
        try (Store store = open()) {
            assertThatThrownBy(() -> put(store, 0, 2_000)).isInstanceOf(StoreException.class);
            store.deleteRange(KeyRange.all(), Durability.ACCEPTED);
            List<String> deleting = new CopyOnWriteArrayList<>();
            try (StateMachine.Moment _ = store.state().moment()) {
                store.flush();
                store.compact();
                machine.files().watch(call -> {
                    if (call.kind() == CallKind.DELETE && call.path().toString().endsWith(".log")) {
                        deleting.add(call.thread());
                    }
                });
            }
            assertThat(deleting)
                    .filteredOn(Thread.currentThread().getName()::equals)
                    .hasSizeGreaterThan(4);
        }
    }

    @Test
    void writersAreSlowedBeforeTheyStallForAFlush() {
        try (Hold hold = new Hold("varve-flusher", "create")) {
            assertStallCounts(hold, Reason.FLUSH);
            assertThat(hold.store.stats().flushDelayNanos()).isPositive();
        }
    }

    @Test
    void aWaitForTheNextSegmentIsAStall() {
        try (Hold hold = new Hold("varve-allocator", "create")) {
            assertStallCounts(hold, Reason.SEGMENT);
        }
    }

    private void assertStallCounts(Hold hold, Reason reason) {
        WriteStalls stalls = hold.store.state().log().stalls();
        CompletableFuture<Void> writer = CompletableFuture.runAsync(() -> put(hold.store, 0, 56));
        Eventually.until("the writer stalls", () -> stalls.count(reason) > 0);
        machine.clock().advance(Duration.ofSeconds(5));
        assertThat(writer).isNotDone();
        assertThat(stalls.nanos(reason)).isGreaterThan(Duration.ofSeconds(5).toNanos());
        hold.released.complete(null);
        writer.join();
        assertThat(hold.store.get(key(55))).hasSize(VALUE_BYTES);
    }

    @Test
    void aSlowFsyncOfTheLogIsAStall() {
        try (Store store = open()) {
            WriteStalls stalls = store.state().log().stalls();
            store.put(key(0), key(0));
            assertThat(stalls.count(Reason.DISK)).isZero();
            AtomicLong meanwhile = new AtomicLong();
            machine.files().watch(call -> {
                if (FaultPlan.ofRecords(CallKind.SYNC).test(call)) {
                    machine.clock().advance(Duration.ofSeconds(2));
                    meanwhile.set(stalls.count(Reason.DISK));
                }
            });
            store.put(key(1), key(1));
            assertThat(meanwhile).hasValue(1);
            assertThat(stalls.count(Reason.DISK)).isOne();
        }
    }

    @Test
    void aStartReadsOnlyTheHeaderOfEachOldSegment() {
        long few = bytesReadByAStartAfter(0, 64);
        long many = bytesReadByAStartAfter(64, 64 + 640);
        assertThat(many - few).as("beside " + few).isLessThan(2L * OPTIONS.segmentBytes());
    }

    private long bytesReadByAStartAfter(int from, int to) {
        SimulatedFileSystem killed;
        try (Store store = open()) {
            for (int i = from; i < to; i += 16) {
                put(store, i, i + 16);
                store.flush();
            }
            QuietStore.await(store);
            killed = new SimulatedFileSystem(machine.files().disk().copy()); // As after a kill.
        }
        AtomicLong bytes = new AtomicLong();
        killed.watch(call -> bytes.addAndGet(call.kind() == CallKind.READ ? call.length() : 0));
        try (Store store =
                Store.open(CheckedStore.DIRECTORY, OPTIONS, machine.with(killed).environment())) {
            assertThat(store.get(key(0))).hasSize(VALUE_BYTES);
            return bytes.get();
        }
    }
}
