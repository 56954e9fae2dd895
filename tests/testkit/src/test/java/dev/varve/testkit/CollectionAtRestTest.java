package dev.varve.testkit;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.Changes;
import dev.varve.storage.Cursor;
import dev.varve.storage.Durability;
import dev.varve.storage.Health;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.files.HeldFiles;
import dev.varve.storage.format.Codec;
import dev.varve.storage.io.Environment;
import dev.varve.storage.log.SegmentShrinker;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Random;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** A quiet store compresses its cold log and puts it in key order, once, and only where that is worth it. */
@Timeout(120)
class CollectionAtRestTest {

    private static final StoreOptions OPTIONS = StoreOptions.defaults()
            .withSegmentBytes(2 << 20)
            .withMemtableBytes(1 << 20)
            .withCacheBytes(1 << 20)
            .withCheckpoint(8 << 20, 100_000);
    private static final int KEYS = 3_000;
    private static final int VALUE_BYTES = 8 << 10;
    private static final long DATA_BYTES = (long) KEYS * VALUE_BYTES;

    /** The flusher reads the clock much less often for one check of an idle store. */
    private static final int CLOCK_READS = 40;

    private final SimulatedEnvironment machine = SimulatedEnvironment.create(1);
    private final SimulatedFileSystem files = machine.files();
    private final AtomicLong clockReads = new AtomicLong();
    private volatile Runnable onClockOfMerger = () -> {};

    /** The number of random bytes in a value. The others are equal. */
    private int noiseBytes = VALUE_BYTES / 16;

    /** The order in which keys are written. */
    enum Order {
        SORTED,
        SCATTERED,
        /** A hundred ascending series take turns. */
        INTERLEAVED
    }

    private Store open(SimulatedFileSystem on, StoreOptions options) {
        Environment environment = new Environment(on, this::nanos, machine.clock(), new Random(1));
        return Store.open(CheckedStore.DIRECTORY, options, environment);
    }

    private long nanos() {
        if (Thread.currentThread().getName().equals("varve-flusher")) {
            clockReads.incrementAndGet();
        } else if (Thread.currentThread().getName().contains("compactor")) {
            onClockOfMerger.run();
        }
        return machine.clock().nanos();
    }

    private static byte[] key(int i) {
        return ByteBuffer.allocate(4).putInt(i).array();
    }

    private byte[] value(int key) {
        byte[] noise = new byte[noiseBytes];
        Seeds.random(key).nextBytes(noise);
        return Arrays.copyOf(noise, VALUE_BYTES);
    }

    private void put(Store store, int from, int count, Order order) {
        List<Integer> keys =
                new ArrayList<>(IntStream.range(from, from + count).boxed().toList());
        if (order == Order.SCATTERED) {
            Collections.shuffle(keys, new Random(1));
        } else if (order == Order.INTERLEAVED) {
            keys.sort(Comparator.comparingInt(key -> key % (count / 100)));
        }
        for (int key : keys) {
            store.put(key(key), value(key), Durability.ACCEPTED);
        }
        store.compact();
    }

    private Store filled(StoreOptions options) {
        Store store = open(files, options);
        put(store, 0, KEYS, Order.SCATTERED);
        return store;
    }

    private void assertHolds(Store store, int keys) {
        for (int i = 0; i < keys; i++) {
            assertThat(Arrays.equals(store.get(key(i)), value(i)))
                    .as("key %d", i)
                    .isTrue();
        }
    }

    /** Lets time pass without clients, and waits for the work that the store then starts. */
    private void pass(Store store, Duration time) {
        awaitChecks(store);
        machine.clock().advance(time);
        awaitChecks(store);
        store.compact();
        awaitChecks(store); // A check that overlaps the last merge keeps the replaced files until it ends.
    }

    private void rest(Store store) {
        pass(store, Duration.ofSeconds(11));
    }

    /** Waits until the flusher has checked the store several times. An empty flush wakes it for that. */
    private void awaitChecks(Store store) {
        long end = clockReads.get() + CLOCK_READS;
        while (clockReads.get() < end && !Thread.currentThread().isInterrupted()) {
            try {
                store.state().flush(); // Store.flush would take the lock that a seal needs.
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
            LockSupport.parkNanos(200_000);
        }
    }

    private static void read(Store store, int times) {
        for (int i = 0; i < times; i++) {
            assertThat(store.get(key(-1))).isNull();
        }
    }

    private List<Path> tablesAndValues() {
        return files.disk().paths().stream()
                .filter(path -> isTableOrValues(path.toString()))
                .toList();
    }

    private static boolean isTableOrValues(String name) {
        return name.endsWith(".table") || name.endsWith(".values");
    }

    private List<Long> sizes() {
        return files.disk().paths().stream().map(files.disk()::sizeBytes).toList();
    }

    private long diskBytes() {
        return sizes().stream().mapToLong(Long::longValue).sum();
    }

    /** The allocator deletes a replaced spare segment in the background. The store's clock stands still meanwhile. */
    private void assertDiskShrinksBelow(long bytes) {
        await(() -> diskBytes() < bytes);
        assertThat(diskBytes()).as("%s", sizes()).isLessThan(bytes);
    }

    /** Waits until the allocator has created the spare segment of a store that was just opened. */
    private static void awaitLargeSpare(Store store) {
        SegmentShrinker segments = new SegmentShrinker(store.state().log());
        await(() -> segments.isSpareOversized(4 << 20));
        assertThat(segments.isSpareOversized(4 << 20)).isTrue();
    }

    /** Returns when the condition holds, or after half a minute. */
    private static void await(BooleanSupplier condition) {
        long end = System.nanoTime() + Duration.ofSeconds(30).toNanos();
        while (!condition.getAsBoolean() && System.nanoTime() - end < 0) {
            LockSupport.parkNanos(1_000_000);
        }
    }

    @Test
    void textIsSmallerAtRestThanACollectionUnderLoadMakesIt() {
        Random random = new Random(1);
        byte[] target = new byte[Codec.LZ4.maxCompressedBytes(VALUE_BYTES)];
        List<byte[]> texts = new ArrayList<>();
        long quickBytes = 0;
        try (Store store = open(files, OPTIONS)) {
            for (int i = 0; i < 2 * KEYS; i++) {
                StringBuilder words = new StringBuilder();
                while (words.length() < VALUE_BYTES) {
                    words.append("{\"customer\":").append(random.nextInt(50)).append("},");
                }
                texts.add(words.substring(0, VALUE_BYTES).getBytes(StandardCharsets.US_ASCII));
                quickBytes += Codec.LZ4.compress(texts.get(i), 0, VALUE_BYTES, target, 0);
                store.put(key(i), texts.get(i), Durability.ACCEPTED);
            }
            store.compact();
            rest(store);
            double movedPart = store.stats().movedBytes() / (2.0 * DATA_BYTES);
            long bytes = tablesAndValues().stream()
                    .mapToLong(files.disk()::sizeBytes)
                    .sum();
            assertThat(movedPart).isBetween(0.9, 1.01);
            assertThat(bytes).isLessThan((long) (0.9 * movedPart * quickBytes));
            for (int i = 0; i < texts.size(); i++) {
                assertThat(Arrays.equals(store.get(key(i)), texts.get(i)))
                        .as("key %d", i)
                        .isTrue();
            }
        }
    }

    @Test
    void coldLogIsCompressedOnceAndAFewNewKeysChangeNoFile() {
        List<Path> rested;
        try (Store store = filled(OPTIONS)) {
            pass(store, Duration.ofSeconds(9));
            assertThat(store.stats().movedBytes()).isZero();
            rest(store);
            assertThat(store.stats().fileBytes()).isLessThan(DATA_BYTES / 5);
            assertThat(store.stats().movedBytes()).isLessThan(DATA_BYTES * 101 / 100);
            assertHolds(store, KEYS);
            rested = tablesAndValues();
        }
        try (Store store = open(files, OPTIONS)) {
            put(store, KEYS, KEYS / 100, Order.SORTED);
            rest(store);
            assertThat(store.stats().compactions()).isZero();
            assertThat(tablesAndValues()).containsAll(rested);
            assertHolds(store, KEYS + KEYS / 100);
        }
    }

    @Test
    @Tag("proof")
    void valuesThatAreTooLargeToCompressStayInTheLog() {
        byte[] zeros = new byte[17 << 20];
        try (Store store = open(files, OPTIONS.withMaxValueBytes(zeros.length))) {
            for (int i = 0; i < 4; i++) {
                store.put(key(i), zeros, Durability.ACCEPTED);
            }
            store.compact();
            rest(store);
            assertThat(store.stats().movedBytes()).isZero();
        }
    }

    @Test
    void readersDelayItAndEndItWithoutLosingItsWork() {
        try (Store store = filled(OPTIONS)) {
            for (int i = 0; i < 3; i++) {
                read(store, 2_000);
                pass(store, Duration.ofSeconds(6));
            }
            assertThat(store.stats().movedBytes()).isZero();
            AtomicBoolean returned = new AtomicBoolean();
            files.watch(call -> {
                if (call.path().toString().endsWith(".values") && !returned.getAndSet(true)) {
                    read(store, 2_000);
                }
            });
            rest(store);
            assertThat(store.stats().movedBytes()).isPositive().isLessThan(DATA_BYTES / 2);
            assertThat(store.stats().victims()).isZero();
            rest(store);
            assertThat(store.stats().fileBytes()).isLessThan(DATA_BYTES / 5);
            assertThat(store.stats().movedBytes()).isLessThan(DATA_BYTES * 101 / 100);
            assertHolds(store, KEYS);
        }
    }

    /** Reads that need few blocks of tables. */
    enum Reads {
        HOT_KEY,
        LARGE_VALUE,
        SCAN
    }

    @ParameterizedTest
    @EnumSource
    void everyKindOfReadDelaysIt(Reads reads) {
        try (Store store = filled(OPTIONS)) {
            store.put(key(KEYS), new byte[512 << 10]);
            for (int i = 0; i < 3; i++) {
                switch (reads) {
                    case HOT_KEY -> IntStream.range(0, 2_000).forEach(_ -> lookUp(store, key(0)));
                    case LARGE_VALUE ->
                        IntStream.range(0, 20)
                                .forEach(_ -> assertThat(store.get(key(KEYS))).isNotEmpty());
                    case SCAN -> scan(store);
                }
                pass(store, Duration.ofSeconds(6));
            }
            assertThat(store.stats().movedBytes()).isZero();
        }
    }

    /** Reads an entry as commands do, which does not count as a get. */
    private static void lookUp(Store store, byte[] key) {
        try {
            assertThat(store.state().read(0, key, Long.MAX_VALUE, false, _ -> false))
                    .isNotNull();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static void scan(Store store) {
        try (Cursor cursor = store.range(KeyRange.all())) {
            while (cursor.next()) {
                assertThat(cursor.value()).isNotEmpty();
            }
        }
    }

    @Test
    @Tag("proof")
    void holdsAndRecentBackupsKeepTheFiles() throws IOException {
        try (Store store = filled(OPTIONS)) {
            try (HeldFiles _ = store.state().hold("transfer", false)) {
                pass(store, Duration.ofHours(1));
                store.state().hold("backup", true).close();
            }
            pass(store, Duration.ofMinutes(9));
            assertThat(store.stats().movedBytes()).isZero();
            pass(store, Duration.ofMinutes(2));
            assertThat(store.stats().fileBytes()).isLessThan(DATA_BYTES / 5);
        }
    }

    @Test
    @Tag("proof")
    void logThatIsKeptForChangesStays() {
        try (Store store = filled(OPTIONS.withLogRetentionBytes(64 << 20))) {
            rest(store);
            assertThat(store.stats().movedBytes()).isZero();
            try (Changes changes = store.changes(0)) {
                assertThat(changes.next()).isTrue();
            }
        }
    }

    @ParameterizedTest
    @EnumSource
    @Tag("proof")
    void valuesThatCannotBeCompressedAreMovedOnlyIfTheyAreOutOfOrder(Order order) {
        noiseBytes = VALUE_BYTES;
        try (Store store = open(files, OPTIONS)) {
            put(store, 0, 3 * KEYS, order);
            rest(store);
            if (order == Order.SORTED) {
                assertThat(store.stats().movedBytes()).isZero();
            } else {
                assertThat(store.stats().movedBytes()).isBetween(2 * DATA_BYTES, 3 * DATA_BYTES * 101 / 100);
            }
        }
        try (Store store = open(files, OPTIONS)) {
            rest(store);
            assertThat(store.stats().compactions()).isZero();
            assertHolds(store, 3 * KEYS);
        }
    }

    @Test
    @Tag("proof")
    void deadValuesGoAlthoughTheFilesAreBelowTheirBound() {
        noiseBytes = VALUE_BYTES;
        try (Store store = open(files, OPTIONS)) {
            put(store, 0, 5 * KEYS, Order.SORTED);
            for (int key = 0; key < 5 * KEYS; key += 6) {
                store.delete(key(key), Durability.ACCEPTED);
            }
            store.compact();
            assertThat(store.stats().movedBytes()).isZero();
            rest(store);
            assertThat(store.stats().fileBytes()).isLessThan(5 * DATA_BYTES * 89 / 100);
        }
    }

    @Test
    @Tag("proof")
    void theLastAndTheSpareSegmentShrinkTooAlsoAfterARestart() {
        noiseBytes = VALUE_BYTES / 2;
        StoreOptions large = OPTIONS.withSegmentBytes(32 << 20);
        try (Store store = open(files, large)) {
            put(store, 0, 4 * KEYS, Order.SCATTERED);
            for (int i = 0; i < 2; i++) { // Readers delay the rewrite, but not the seal.
                read(store, 2_000);
                pass(store, Duration.ofSeconds(6));
            }
            rest(store);
            assertDiskShrinksBelow(4 * DATA_BYTES * 57 / 100 + (9 << 20));
        }
        try (Store store = open(files, large)) {
            awaitLargeSpare(store);
            rest(store);
            assertDiskShrinksBelow(store.stats().fileBytes() + (9 << 20));
        }
    }

    @Test
    @Tag("proof")
    void itWaitsWhileTheDiskHasLittleSpace() {
        files.setCapacityBytes(250 << 20);
        try (Store store = filled(OPTIONS)) {
            rest(store);
            assertThat(store.stats().movedBytes()).isZero();
            files.setCapacityBytes(400 << 20);
            while (store.stats().movedBytes() == 0) {
                rest(store);
            }
            rest(store); // The last checks of the loop may have started the pass.
            assertThat(store.stats().fileBytes()).isLessThan(DATA_BYTES / 5);
        }
    }

    @Test
    @Tag("proof")
    void nothingIsLostWhereverTheProcessIsKilledOrThePowerIsCut() {
        List<SimulatedDisk> images = new ArrayList<>();
        try (Store store = filled(OPTIONS)) {
            files.watch(call -> {
                if (CallKind.CHANGES.contains(call.kind())) {
                    images.add(files.disk().copy());
                }
            });
            rest(store);
            assertThat(store.stats().fileBytes()).isLessThan(DATA_BYTES / 5);
            files.watch(call -> {});
        }
        assertThat(images).hasSizeGreaterThan(15);
        RandomGenerator random = Seeds.random(1);
        CrashMode[] modes = CrashMode.values();
        for (int i = Seeds.offset(Seeds.stride()); i < images.size(); i += Seeds.stride()) {
            SimulatedDisk cut = images.get(i).afterPowerCut(random, modes[i % modes.length]);
            for (SimulatedDisk disk : List.of(images.get(i).copy(), cut)) {
                try (Store store = open(new SimulatedFileSystem(disk), OPTIONS)) {
                    assertHolds(store, KEYS);
                }
            }
        }
    }

    @Test
    @Tag("proof")
    void nothingIsLostWhicheverCallFailsOrFindsTheDiskFull() {
        filled(OPTIONS).close();
        AtomicBoolean failed = new AtomicBoolean(true);
        for (int call = 1 + Seeds.offset(Seeds.stride()); failed.getAndSet(false); call += Seeds.stride()) {
            SimulatedFileSystem attempt = new SimulatedFileSystem(files.disk().copy());
            boolean full = call % 2 == 0;
            try (Store store = open(attempt, OPTIONS)) {
                attempt.faults()
                        .failOnce(
                                FaultPlan.kinds(CallKind.CHANGES)
                                        .and(one -> one.thread().contains("compactor")),
                                call,
                                () -> {
                                    failed.set(true);
                                    return full ? FaultPlan.diskFull() : FaultPlan.inputOutputError();
                                });
                restDespiteFailure(store);
                attempt.faults().heal();
                assertHolds(store, KEYS);
                if (store.health().state() == Health.State.OK) {
                    store.put(key(0), value(0));
                }
            }
            try (Store store = open(attempt, OPTIONS)) {
                assertHolds(store, KEYS);
            }
            assertThat(failed.get() || call > 10).as("call %d was made", call).isTrue();
        }
    }

    private void restDespiteFailure(Store store) {
        try {
            rest(store);
        } catch (StoreException e) {
            assertThat(e).hasMessageMatching("(?s).*(No space left|Input/output error).*");
        }
    }

    @Test
    void aFlushThatEndsWhileAMergerChoosesItsWorkMovesNoValue() throws IOException {
        try (Store store = open(files, OPTIONS.withCheckpoint(64 << 20, 100_000))) {
            put(store, 1, 1, Order.SORTED); // With the next keys, this makes a table in level 1.
            put(store, 0, KEYS / 11, Order.SORTED); // The last segment has few of them, so it would be a victim.
            for (int key = 1; key < KEYS; key++) {
                store.put(key(KEYS + key), value(key));
            }
            long tables = store.stats().tables();
            AtomicBoolean choosing = new AtomicBoolean();
            onClockOfMerger = () -> {
                if (isCalledBy("Idleness") && !choosing.getAndSet(true)) {
                    await(() -> store.stats().tables() > tables);
                }
            };
            store.state().awaitMerged(); // Wakes the mergers.
            await(choosing::get);
            store.compact();
            assertThat(choosing).isTrue();
            assertThat(store.stats().movedBytes()).isZero();
        }
    }

    /** A merger asks whether the store is idle after it has read the tables, and before it reads the segments. */
    private static boolean isCalledBy(String className) {
        return StackWalker.getInstance()
                .walk(frames -> frames.anyMatch(frame -> frame.getClassName().endsWith(className)));
    }
}
