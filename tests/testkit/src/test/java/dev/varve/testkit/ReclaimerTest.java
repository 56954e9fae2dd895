package dev.varve.testkit;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.files.HeldFiles;
import dev.varve.storage.files.ShippedState;
import dev.varve.storage.files.ShippedState.ShippedFile;
import dev.varve.storage.io.StoreFile;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** A running store frees its large files in steps. The simulated clock stands still, so its log is never idle. */
@Timeout(120)
class ReclaimerTest {

    private static final int MIB = 1 << 20;
    private static final Path DATA = CheckedStore.DIRECTORY;
    private static final Path COPY = Path.of("/copy");
    private static final String THREAD = "varve-reclaimer";

    /** Values of this size stand in the log alone. */
    private static final int LARGE_VALUE_BYTES = 16_000;

    private static final StoreOptions OPTIONS =
            StoreOptions.defaults().withSegmentBytes(3 * MIB).withInlineValueBytes(4 << 10);

    private final SimulatedEnvironment machine = SimulatedEnvironment.create(1);
    private final SimulatedFileSystem files = machine.files();

    @BeforeEach
    void countReferences() {
        files.setCountsReferences(true);
    }

    private Store open() {
        return Store.open(DATA, OPTIONS, machine.environment());
    }

    private static byte[] key(int number) {
        return ("key" + number).getBytes(UTF_8);
    }

    private static byte[] value(int number, int round, int bytes) {
        byte[] value = new byte[bytes];
        new Random(1_000L * number + round).nextBytes(value);
        return value;
    }

    /** Writes 5 MiB. */
    private static void write(Store store, int round, int valueBytes) {
        for (int from = 0; from < 5 * MIB / valueBytes; from += 10) {
            WriteBatch batch = new WriteBatch();
            for (int i = from; i < from + 10; i++) {
                batch.put(key(i), value(i, round, valueBytes));
            }
            store.write(batch, Durability.MAJORITY);
        }
    }

    private static void overwrite(Store store, int round) {
        write(store, round, LARGE_VALUE_BYTES);
        store.compact();
    }

    private static void assertHas(Store store, int round) {
        for (int i = 0; i < 5 * MIB / LARGE_VALUE_BYTES; i++) {
            assertThat(Arrays.equals(store.get(key(i)), value(i, round, LARGE_VALUE_BYTES)))
                    .as("key %d", i)
                    .isTrue();
        }
    }

    private void awaitFreed() {
        Eventually.until("all deleted files are freed", () -> files.namelessBytes() == 0);
    }

    private long mostFreedByOneCall(Store store) {
        write(store, 0, LARGE_VALUE_BYTES);
        overwrite(store, 1);
        write(store, 2, 4_000); // These values stand in tables.
        store.compact();
        write(store, 3, 4_000);
        store.compact();
        store.deleteRange(KeyRange.all());
        store.compact();
        awaitFreed();
        return files.takeFreedBytesMax();
    }

    @Test
    void noCallFreesMoreThanTwoMebibytes() {
        Set<String> truncated = ConcurrentHashMap.newKeySet();
        files.watch(call -> {
            String suffix = call.path().toString().replaceFirst(".*\\.", "");
            if (call.kind() == CallKind.TRUNCATE && call.thread().equals(THREAD)) {
                truncated.add(suffix);
            }
        });
        try (Store store = open()) {
            assertThat(mostFreedByOneCall(store)).isEqualTo(2 * MIB);
        }
        assertThat(truncated).contains("log", "table");
        CheckedStore.checkOpenFiles(machine);
    }

    @Test
    @Tag("proof")
    void aValueSegmentIsFreedInStepsToo() {
        try (Store store = open()) {
            for (int i = 0; i < 24 * MIB / LARGE_VALUE_BYTES; i++) {
                byte[] value = value(i, 0, LARGE_VALUE_BYTES); // The one that stays moves to a value segment.
                store.put(key(i), value);
                store.put(key(i), value);
            }
            Eventually.until("there is a large value segment", () -> {
                store.compact();
                return files.disk().paths().stream()
                        .anyMatch(path -> isValueSegment(path) && files.disk().sizeBytes(path) > 2 * MIB);
            });
            List<IoCall> steps = new CopyOnWriteArrayList<>();
            files.watch(call -> {
                if (call.kind() == CallKind.TRUNCATE && isValueSegment(call.path())) {
                    steps.add(call);
                }
            });

            store.deleteRange(KeyRange.all());
            Eventually.until("the value segments are deleted", () -> {
                store.compact();
                return files.disk().paths().stream().noneMatch(ReclaimerTest::isValueSegment);
            });
            awaitFreed();

            assertThat(steps).anyMatch(call -> call.thread().equals(THREAD));
            assertThat(files.takeFreedBytesMax()).isEqualTo(2 * MIB);
        }
    }

    private static boolean isValueSegment(Path path) {
        return path.toString().endsWith(".values");
    }

    @Test
    @Tag("proof")
    void aSystemThatCountsNoReferencesFreesWholeFiles() {
        files.setCountsReferences(false);
        try (Store store = open()) {
            assertThat(mostFreedByOneCall(store)).isGreaterThanOrEqualTo(3 * MIB);
        }
    }

    @Test
    @Tag("proof")
    void onASmallDiskNoFileWaits() {
        files.setCapacityBytes(1_000 * MIB);
        List<IoCall> calls = new CopyOnWriteArrayList<>();
        files.watch(call -> {
            if (call.kind() == CallKind.REFERENCES) {
                calls.add(call);
            }
        });
        try (Store store = open()) {
            overwrite(store, 0);
            overwrite(store, 1);
            overwrite(store, 2);
            assertThat(files.takeFreedBytesMax()).isGreaterThan(2 * MIB);
        }
        assertThat(calls).isEmpty();
    }

    @Test
    @Tag("proof")
    void aHoldKeepsEveryByteAndIsFreedInStepsAtItsEnd() throws IOException {
        try (Store store = open()) {
            overwrite(store, 0);
            overwrite(store, 1);
            HeldFiles first = store.state().hold("first", true);
            HeldFiles second = first.linkAgain("second");
            overwrite(store, 2);
            overwrite(store, 3);
            first.close();
            awaitFreed();

            List<ShippedFile> held = second.contents().files();
            assertThat(held)
                    .anyMatch(file -> file.sizeBytes() > 2 * MIB
                            && !files.disk()
                                    .paths()
                                    .contains(DATA.resolve(file.name().toString())));
            for (ShippedFile file : held) {
                Path directory = DATA.resolve("held/second");
                assertThat(files.sizeBytes(directory.resolve(file.name().toString())))
                        .isEqualTo(file.sizeBytes());
                ShippedState.verify(files, directory, second.contents().state(), file.name());
            }

            files.takeFreedBytesMax();
            second.close();
            awaitFreed();
            assertThat(files.takeFreedBytesMax()).isEqualTo(2 * MIB);
        }
    }

    @Test
    @Tag("proof")
    void aCopyAndItsOriginalKeepEveryByteWhenTheOtherDropsTheirFiles() {
        Path second = Path.of("/second");
        try (Store store = open()) {
            overwrite(store, 0);
            overwrite(store, 1);
            store.checkpoint(COPY);
            store.checkpoint(second);
            try (Store copy = Store.open(second, OPTIONS, machine.environment())) {
                overwrite(copy, 2);
                overwrite(copy, 3);
                awaitFreed();
            }
            assertHas(store, 1);
            overwrite(store, 4);
            overwrite(store, 5);
            awaitFreed();
        }
        try (Store copy = Store.open(COPY, OPTIONS, machine.environment())) {
            assertHas(copy, 1);
        }
    }

    @Test
    @Tag("proof")
    void aReaderThatHasOpenedAFileKeepsEveryByte() throws IOException {
        try (Store store = open()) {
            overwrite(store, 0);
            overwrite(store, 1);
            store.checkpoint(COPY); // Its files are complete.
            Path linked = files.disk().paths().stream()
                    .filter(path -> path.startsWith(COPY) && files.disk().sizeBytes(path) > 2 * MIB)
                    .findFirst()
                    .orElseThrow();
            Path original = DATA.resolve(linked.getFileName());
            try (StoreFile reader = files.openForRead(original)) {
                long sizeBytes = reader.size();
                files.delete(linked);
                overwrite(store, 2);
                overwrite(store, 3);

                assertThat(files.exists(original)).isFalse();
                Eventually.until("the other files are freed", () -> files.namelessBytes() <= sizeBytes);
                assertThat(reader.size()).isEqualTo(sizeBytes);
            }
        }
    }

    @Test
    @Tag("proof")
    void aStoreGoesOnWhenEveryTruncationFails() {
        files.faults()
                .failFrom(
                        call -> call.kind() == CallKind.TRUNCATE
                                && call.thread().equals(THREAD),
                        1,
                        FaultPlan::inputOutputError);
        try (Store store = open()) {
            for (int round = 0; round < 3; round++) {
                overwrite(store, round);
            }
            awaitFreed();
            assertHas(store, 2);
            assertThat(files.takeFreedBytesMax()).isGreaterThan(2 * MIB);
        }
        CheckedStore.checkOpenFiles(machine);
    }

    @Test
    @Tag("proof")
    void aStoreHasAllItsDataAfterAPowerCutAtEachCallOfTheThread() {
        List<SimulatedDisk> disks = new CopyOnWriteArrayList<>();
        try (Store store = open()) {
            overwrite(store, 0);
            overwrite(store, 1);
            awaitFreed();
            write(store, 2, LARGE_VALUE_BYTES);
            files.watch(call -> {
                if (call.thread().equals(THREAD) && call.kind() != CallKind.USABLE_BYTES) {
                    disks.add(files.disk().copy());
                }
            });
            store.compact();
            awaitFreed();
        }
        assertThat(disks).hasSizeGreaterThanOrEqualTo(4);
        int stride = Seeds.stride();
        for (int i = Seeds.offset(stride) % disks.size(); i < disks.size(); i += stride) {
            for (CrashMode mode : List.of(CrashMode.BYTES_WITHOUT_NAMES, CrashMode.HALF_LOST)) {
                SimulatedDisk after = disks.get(i).afterPowerCut(new Random(i), mode);
                try (Store store = Store.open(
                        DATA,
                        OPTIONS,
                        machine.with(new SimulatedFileSystem(after)).environment())) {
                    assertHas(store, 2);
                }
            }
        }
    }
}
