package dev.varve.testkit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.storage.Durability;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.engine.NodeResources;
import dev.varve.storage.format.FileKind;
import dev.varve.storage.format.FileName;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.FileSystem;
import dev.varve.storage.io.Ticker;
import dev.varve.storage.memory.Account;
import dev.varve.storage.memory.Allocator;
import dev.varve.storage.memory.Purpose;
import java.io.IOException;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Proxy;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Several stores share the memory, the background work and the disk of one node. */
@Timeout(value = 120, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
class NodeResourcesTest {

    private static final Path ROOT = Path.of("/data");
    private static final int MEMTABLE_BYTES = 256 << 10;
    private static final StoreOptions OPTIONS = StoreOptions.defaults()
            .withSegmentBytes(256 << 10)
            .withMemtableBytes(MEMTABLE_BYTES)
            .withCacheBytes(1 << 20);

    private final SimulatedFileSystem files = new SimulatedFileSystem();
    private final AtomicLong skippedNanos = new AtomicLong();
    private final Ticker ticker = () -> System.nanoTime() + skippedNanos.get();
    private final List<Store> opened = new ArrayList<>();

    /** Threads whose name begins like this wait before they create or open a file, other than a scrub's position. */
    private volatile String heldThreads = "none";

    private final CompletableFuture<Void> released = new CompletableFuture<>();
    private final AtomicInteger held = new AtomicInteger();
    private final FileSystem gated = gated();
    private final NodeResources resources = Store.resources(ROOT, OPTIONS, environment(1L << 30));

    private FileSystem gated() {
        Class<?>[] type = {FileSystem.class};
        return (FileSystem) Proxy.newProxyInstance(getClass().getClassLoader(), type, (_, method, arguments) -> {
            if (Thread.currentThread().getName().startsWith(heldThreads)
                    && List.of("create", "openForRead").contains(method.getName())
                    && !arguments[0].toString().contains(FileName.SCRUB)) {
                held.incrementAndGet();
                released.join();
            }
            try {
                return method.invoke(files, arguments);
            } catch (InvocationTargetException e) {
                throw e.getCause();
            }
        });
    }

    /** All stores draw the same numbers, so their files have the same ids, as those of a linked child have. */
    private Environment environment(long heapBytes) {
        return new Environment(gated, ticker, InstantSource.system(), new Random(1), heapBytes);
    }

    private Store open(int shard) {
        Path directory = shard == 0 ? ROOT : ROOT.resolve("shards/" + shard);
        Store store = Store.open(directory, OPTIONS, environment(1L << 30), resources);
        opened.add(store);
        return store;
    }

    private List<Store> openFirst(int count) {
        return IntStream.range(0, count).mapToObj(this::open).toList();
    }

    @AfterEach
    void close() {
        released.complete(null);
        opened.forEach(Store::close);
        assertThat(resources.isShared()).isFalse();
        assertThat(resources.waitingWork()).isZero();
    }

    private static byte[] key(int number) {
        return ByteBuffer.allocate(4).putInt(number).array();
    }

    private static byte[] value(int filling) {
        byte[] value = new byte[200];
        Arrays.fill(value, (byte) filling);
        return value;
    }

    /** A thousand keys fill a memtable. */
    private static void put(Store store, int from, int to, int filling) {
        for (int i = from; i < to; i++) {
            store.put(key(i), value(filling), Durability.ACCEPTED);
        }
    }

    private static void assertHas(Store store, int keys, int filling) {
        for (int i = 0; i < 2 * keys; i++) {
            assertThat(store.get(key(i / 2))).isEqualTo(value(filling));
        }
    }

    private static void await(String words, BooleanSupplier condition) {
        long deadline = System.nanoTime() + TimeUnit.SECONDS.toNanos(60);
        while (!condition.getAsBoolean()) {
            assertThat(System.nanoTime() - deadline).as(words).isNegative();
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(1));
        }
    }

    private static CompletableFuture<Void> start(Runnable task) {
        return CompletableFuture.runAsync(task, each -> new Thread(each).start());
    }

    private static long memtableBytes(List<Store> stores) {
        return stores.stream().mapToLong(store -> store.stats().memtableBytes()).sum();
    }

    @Test
    void theAllocatorLeavesRoomForEachOpenStoreOfAShard() {
        Allocator allocator = new Allocator(96 << 20, 0, Runnable::run);
        Environment environment = environment(96 << 20).with(allocator);
        NodeResources node = Store.resources(ROOT, OPTIONS, environment);
        allocator.open(Purpose.WORK).charge(allocator.clientBytes() - (1 << 20));
        opened.add(Store.open(ROOT, OPTIONS, environment, node));
        try (Account work = allocator.open(Purpose.WORK)) {
            assertThat(work.tryCharge(1)).isTrue();
            try (Store _ = Store.open(ROOT.resolve("shards/1"), OPTIONS, environment, node)) {
                assertThat(work.tryCharge(1)).isFalse();
            }
            assertThat(work.tryCharge(1)).isTrue();
        }
    }

    @Test
    void theHeapDecidesHowManyReplicasANodeHolds() {
        assertThat(resources.replicaLimit()).isEqualTo(64);
        assertThat(resources.splitLimit()).isEqualTo(48);
        assertThat(Store.resources(ROOT, OPTIONS, environment(384 << 20)).replicaLimit())
                .isEqualTo(32);
    }

    @Test
    void objectsOfTheNodeLastUntilItsLastStoreIsClosed() {
        List<Store> stores = openFirst(2);
        AtomicLong object = resources.shared(AtomicLong.class, AtomicLong::new);

        stores.getFirst().close();
        assertThat(resources.shared(AtomicLong.class, AtomicLong::new)).isSameAs(object);

        stores.getLast().close();
        assertThat(resources.shared(AtomicLong.class, AtomicLong::new)).isNotSameAs(object);
    }

    @Test
    void storesWithTheSameFilesAndKeysNeverSeeEachOthersEntries() throws IOException {
        Store root = open(0);
        put(root, 0, 200, 1);
        QuietStore.await(root); // The spare segment takes its number before the table.
        root.flush();
        assertHas(root, 200, 1);
        assertThat(resources.isShared()).isFalse();
        long rootBytes = root.state().cache().bytes();

        Store shard = open(1);
        put(shard, 0, 200, 2);
        QuietStore.await(shard);
        shard.flush();
        assertThat(files.list(shard.directory()))
                .contains(files.list(ROOT).stream()
                        .filter(name -> name.endsWith("." + FileKind.TABLE.suffix()))
                        .findFirst()
                        .orElseThrow());
        assertHas(shard, 200, 2);
        assertHas(root, 200, 1);
        assertThat(shard.state().keyCache().hits()).isPositive();
        assertThat(root.state().cache().bytes()).isGreaterThan(rootBytes);

        shard.close();
        assertThat(root.state().cache().bytes()).isEqualTo(rootBytes);
        try (Store alone = Store.open(shard.directory(), OPTIONS, environment(1L << 30))) {
            put(alone, 0, 200, 3);
        }
        assertHas(open(1), 200, 3);
        assertHas(root, 200, 1);
    }

    @Test
    void aStoreThatCannotBeOpenedTakesNothing() {
        open(0);
        files.faults().failFrom(call -> call.kind() == CallKind.PREALLOCATE, 1, FaultPlan::diskFull);

        assertThatThrownBy(() -> open(1)).isInstanceOf(StoreException.class);

        files.faults().heal();
        assertThat(resources.shardStores()).isZero();
    }

    @Test
    void theLargestMemtableIsFlushedFirst() {
        List<Store> stores = openFirst(6);
        put(stores.get(1), 0, 450, 1);
        for (int i = 2; i < 6; i++) {
            put(stores.get(i), 0, 300, 1);
        }

        await("a flush", () -> stores.get(1).stats().flushes() > 0);

        assertThat(stores.stream().map(store -> store.stats().flushes())).containsExactly(0L, 1L, 0L, 0L, 0L, 0L);
    }

    @Test
    void aBusyStoreAmongIdleOnesFillsWholeMemtables() {
        List<Store> stores = openFirst(8);
        stores.forEach(store -> put(store, 0, 100, 1));
        await("the old memtables are flushed", () -> {
            skippedNanos.addAndGet(TimeUnit.SECONDS.toNanos(1));
            return memtableBytes(stores) <= MEMTABLE_BYTES / 2;
        });
        Store busy = stores.getLast();
        long before = busy.stats().flushes();

        put(busy, 0, 3200, 2);
        await("its flushes", () -> busy.stats().memtables() == 1 && busy.stats().flushes() - before >= 3);

        assertThat(busy.stats().flushes() - before).isBetween(3L, 4L);
    }

    @Test
    void writersWaitWhileTheNodesMemtablesAreFullButTheRootDoesNot() {
        List<Store> stores = openFirst(6);
        heldThreads = "varve-flusher";
        stores.stream()
                .skip(1)
                .forEach(store -> put(store, 0, 450, 1)); // So no writer can end before the others begin.
        List<Thread> writers = stores.stream()
                .skip(1)
                .map(store -> Thread.ofPlatform().daemon().start(() -> put(store, 450, 1500, 1)))
                .toList();

        await("two flushes run", () -> held.get() == 2);
        await("all writers wait", () -> writers.stream().allMatch(NodeResourcesTest::waitsForMemory));
        assertThat(memtableBytes(stores)).isBetween(3L * MEMTABLE_BYTES, 3L * MEMTABLE_BYTES + MEMTABLE_BYTES / 8);
        stores.getFirst().put(key(0), value(1));
        assertThat(held).hasValue(2);

        released.complete(null);
        await("all writers end", () -> writers.stream().noneMatch(Thread::isAlive));
        stores.stream().skip(1).forEach(store -> assertHas(store, 1500, 1));
    }

    private static boolean waitsForMemory(Thread writer) {
        assertThat(writer.isAlive()).isTrue();
        return Arrays.stream(writer.getStackTrace())
                .anyMatch(frame -> frame.getMethodName().equals("awaitFlush"));
    }

    @Test
    void twoFlushesRunAtOnceAndAStoreThatWaitsCanBeClosed() {
        List<Store> stores = openFirst(4);
        stores.forEach(store -> put(store, 0, 10, 1));
        heldThreads = "varve-flusher";
        List<CompletableFuture<Void>> flushes = List.of(start(stores.get(0)::flush), start(stores.get(1)::flush));
        await("two flushes run", () -> held.get() == 2);
        CompletableFuture<Void> third = start(stores.get(2)::flush);
        put(stores.get(3), 10, 1100, 1);
        await("two flushes wait", () -> resources.waitingWork() == 2);

        stores.get(3).close();

        assertThat(held).hasValue(2);
        released.complete(null);
        flushes.forEach(CompletableFuture::join);
        third.join();
        assertHas(open(3), 1100, 1);
    }

    @Test
    void twoMergesRunAtOnce() {
        List<Store> stores = openFirst(4);
        heldThreads = "varve-compactor";
        List<CompletableFuture<Void>> merges = new ArrayList<>();
        for (Store store : stores) {
            for (int round = 0; round < 8; round++) {
                put(store, 0, 10, round);
                store.flush();
            }
            merges.add(start(store::compact));
        }

        await("two merges run and two wait", () -> held.get() == 2 && resources.waitingWork() == 2);

        released.complete(null);
        merges.forEach(CompletableFuture::join);
        stores.forEach(store -> assertHas(store, 10, 7));
    }

    @Test
    void oneScrubRunsAtOnce() {
        List<Store> stores = openFirst(3);
        for (Store store : stores) {
            put(store, 0, 10, 1);
            store.flush();
        }
        heldThreads = "varve-scrub";
        List<CompletableFuture<Void>> scrubs =
                stores.stream().map(store -> start(store::scrub)).toList();

        await("one scrub runs and two wait", () -> held.get() == 1 && resources.waitingWork() == 2);

        released.complete(null);
        scrubs.forEach(CompletableFuture::join);
    }

    @Test
    void allStoresCollectWhileAllOverwrite() {
        List<Store> stores = openFirst(4);
        stores.stream()
                .map(store -> start(() -> {
                    for (int i = 0; i < 800; i++) {
                        store.put(key(i % 4 == 0 ? i : 1), new byte[4000], Durability.ACCEPTED);
                    }
                    store.compact();
                }))
                .toList()
                .forEach(CompletableFuture::join);

        for (Store store : stores) {
            assertThat(store.stats().movedBytes()).isPositive();
            assertThat(store.get(key(400))).hasSize(4000);
        }
    }

    private static int fill(Store store, int from) {
        for (int next = from; ; next++) {
            try {
                store.put(key(next), new byte[8000], Durability.ACCEPTED);
            } catch (StoreException e) {
                assertThat(e.kind()).as(e.toString()).isEqualTo(StoreException.Kind.DISK_FULL);
                return next;
            }
        }
    }

    @Test
    void aSmallSharedDiskHoldsFilesForABackupUntilItIsNearlyFull() throws IOException {
        files.setCapacityBytes(16 << 20);
        Store root = open(0);
        assertThatThrownBy(() -> root.state().hold("backup", true)).hasMessageContaining("less than 128 MiB");

        Store shard = open(1);
        open(2);
        shard.state().hold("backup", true).close();

        fill(shard, 0);
        assertThatThrownBy(() -> shard.state().hold("backup", true)).hasMessageContaining("less than 1 MiB");
    }

    @Test
    void aGreedyStoreLeavesTheOthersTheirDeletesAndTheRootItsRows() throws IOException {
        int capacityBytes = 16 << 20;
        files.setCapacityBytes(capacityBytes);
        List<Store> stores = openFirst(4);
        Store greedy = stores.get(1);
        Store modest = stores.get(2);
        int modestKeys = 100;
        for (int i = 0; i < modestKeys; i++) {
            modest.put(key(i), new byte[8000]);
        }
        assertThat(stores.stream().mapToLong(Store::logRoom).sum()).isLessThan(capacityBytes);

        int keys = fill(greedy, 0);
        assertThat(keys * 8000L).isGreaterThan(capacityBytes * 2L / 3);
        fill(modest, modestKeys);
        fill(stores.get(3), 0);
        assertThat(resources.roomBytes()).isLessThan(64 << 10);

        assertThat(fill(stores.getFirst(), 0) * 8000L).as("nearly a sixteenth").isGreaterThan(capacityBytes / 20);
        for (Store store : List.of(modest, stores.get(3), stores.getFirst())) {
            for (int i = 0; i < 1000; i++) {
                store.delete(key(-1 - i), Durability.ACCEPTED);
            }
        }
        for (int i = 0; i < keys; i++) {
            if (i % 8 != 0) {
                greedy.delete(key(i), Durability.ACCEPTED);
            }
        }
        AtomicInteger next = new AtomicInteger(1000);
        await("the space returns to all stores", () -> next.updateAndGet(from -> fill(modest, from)) > 1300);
    }
}
