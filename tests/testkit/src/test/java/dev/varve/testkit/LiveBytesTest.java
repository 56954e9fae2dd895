package dev.varve.testkit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.storage.Durability;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.files.HeldFiles;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.FileHeader;
import dev.varve.storage.format.FileKind;
import dev.varve.storage.format.FileName;
import dev.varve.storage.index.SegmentBytes;
import dev.varve.storage.io.StoreFile;
import dev.varve.storage.manifest.Manifest;
import dev.varve.storage.manifest.ManifestEdit;
import dev.varve.storage.manifest.ManifestState;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.UnaryOperator;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The manifest counts the live bytes of each segment, and no value is lost if a counter is wrong. */
@Timeout(120)
class LiveBytesTest {

    private static final StoreOptions OPTIONS = StoreOptions.defaults()
            .withSegmentBytes(256 << 10)
            .withMemtableBytes(64 << 10)
            .withCheckpoint(256 << 10, 1_000);
    private static final int KEYS = 1_500;

    private final SimulatedEnvironment machine = SimulatedEnvironment.create(1);
    private final RandomGenerator random = Seeds.random(1);
    private final int[] versions = new int[KEYS];

    @AfterEach
    void theCountersAreRight() {
        CheckedStore.checkLeftOvers(machine);
        CheckedStore.checkClosedInOrder(machine);
    }

    private Store open(int maxLevel) {
        return CheckedStore.openUnchecked(machine, OPTIONS.withMaxLevel(maxLevel));
    }

    private static byte[] key(int i) {
        return ByteBuffer.allocate(4).putInt(i).array();
    }

    private byte[] value(int key) {
        byte[] value = new byte[1_000];
        Seeds.random(31L * key + versions[key]).nextBytes(value);
        return value;
    }

    private void put(Store store, int key) {
        versions[key]++;
        store.put(key(key), value(key), Durability.ACCEPTED);
    }

    private void overwrite(Store store, int writes) {
        for (int i = 0; i < writes; i++) {
            put(store, random.nextInt(KEYS));
        }
        store.flush();
        store.compact();
    }

    private void fill(int maxLevel, int overwrites) {
        try (Store store = open(maxLevel)) {
            for (int i = 0; i < KEYS; i++) {
                put(store, i);
            }
            overwrite(store, overwrites);
        }
    }

    private void assertWhole(Store store) {
        for (int i = 0; i < KEYS; i++) {
            assertThat(store.get(key(i))).as("key " + i).isEqualTo(value(i));
        }
    }

    /** Replaces the counters of the closed store. */
    private void plant(UnaryOperator<SegmentBytes> wrong) throws IOException {
        List<FileName> there = FileName.parseAll(machine.files().list(CheckedStore.DIRECTORY));
        try (Manifest manifest = Manifest.open(
                machine.files(), CheckedStore.DIRECTORY, Manifest.find(there).orElseThrow(), there)) {
            SegmentBytes right = manifest.state().liveBytes().bySegment();
            manifest.append(
                    List.of(new ManifestEdit.LiveBytesChanged(wrong.apply(right).minus(right))));
        }
        assertThatThrownBy(() -> LiveBytesCheck.check(machine.files().disk()))
                .hasMessageContaining("the counters of live bytes are off");
    }

    @ParameterizedTest
    @ValueSource(ints = {0, 2 * KEYS}) // Without and with value segments.
    void countersOfZeroLoseNoValue(int overwrites) throws IOException {
        fill(ClusterLevel.HIGHEST, overwrites);
        plant(_ -> SegmentBytes.NONE);

        try (Store store = open(ClusterLevel.HIGHEST)) {
            overwrite(store, 1);
            assertWhole(store);
        }
    }

    @Test
    void countersThatAreTooLowLoseNoValueWhenMergesTakeThemToZero() throws IOException {
        fill(ClusterLevel.HIGHEST, 0);
        plant(right -> {
            long[] pairs = right.pairs();
            for (int i = 1; i < pairs.length; i += 2) {
                pairs[i] = pairs[i] * 9 / 10;
            }
            return SegmentBytes.of(pairs);
        });

        try (Store store = open(ClusterLevel.HIGHEST)) {
            overwrite(store, 2 * KEYS);
            assertWhole(store);
            store.scrub();
        }
    }

    @Test
    void aScrubCorrectsACounterThatIsTooHigh() throws IOException {
        fill(ClusterLevel.HIGHEST, 0);
        plant(right -> right.plus(SegmentBytes.copyOf(Map.of(right.pairs()[0], 5L))));

        try (Store store = open(ClusterLevel.HIGHEST)) {
            store.scrub();
        }
    }

    @Test
    void aCheckpointForAnotherNodeLacksNoSegment() throws IOException {
        List<Long> shipped;
        try (Store store = open(ClusterLevel.HIGHEST)) {
            put(store, 0); // Its segment is the last one, and so cannot be dropped.
            store.flush();
            shipped = store.state().manifestState().shipped().segments();
        }
        plant(_ -> SegmentBytes.NONE);

        try (Store store = open(ClusterLevel.HIGHEST)) {
            assertThatThrownBy(() -> store.state().hold("transfer", false)).hasMessageContaining("now corrected");
            try (HeldFiles held = store.state().hold("transfer", false)) {
                assertThat(held.contents().state().segments()).hasSize(1).isEqualTo(shipped);
            }
        }
    }

    private Set<Integer> tableVersions(ManifestState state) throws IOException {
        Set<Integer> found = new TreeSet<>();
        for (var table : state.tables()) {
            FileName name = new FileName(FileKind.TABLE, table.id());
            try (StoreFile file = machine.files().openForRead(CheckedStore.DIRECTORY.resolve(name.toString()))) {
                ByteBuffer header = ByteBuffer.allocate(FileHeader.BYTES);
                file.read(header, 0);
                found.add(FileHeader.oldestVersion(header.flip()));
            }
        }
        return found;
    }

    @Test
    void aStoreListsTheSegmentsOfEachTableUntilItReachesLevelTen() throws IOException {
        fill(ClusterLevel.BASE, 2 * KEYS);
        LiveBytesCheck.check(machine.files().disk());
        List<Long> oldSegments = new ArrayList<>();
        try (Store store = open(ClusterLevel.BASE)) {
            store.compact();
            ManifestState state = store.state().manifestState();
            assertThat(state.liveBytes().byTable()).hasSameSizeAs(state.tables());
            assertThat(tableVersions(state)).containsExactly(2);
            oldSegments.addAll(state.liveBytes().bySegment().keySet());
        }

        try (Store store = open(ClusterLevel.HIGHEST)) {
            put(store, 0);
            assertThat(store.state().manifestState().liveBytes().byTable()).isEmpty();
            LiveBytesCheck.check(machine.files().disk());
            overwrite(store, 4 * KEYS);

            ManifestState state = store.state().manifestState();
            assertThat(tableVersions(state)).containsExactly(7);
            assertThat(state.liveBytes().bySegment().keySet()).doesNotContainAnyElementsOf(oldSegments);
            assertWhole(store);
        }
    }
}
