package dev.varve.testkit;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.withinPercentage;

import dev.varve.storage.CollectionChanges;
import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.engine.DeadlineIndex;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.DeadlineRow;
import dev.varve.storage.format.FileKind;
import dev.varve.storage.format.FileName;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.TableFooter;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.atomic.DoubleAdder;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The index lists each key with an indexed deadline once and in order, wherever its entry is. */
@Timeout(120)
class DeadlineIndexTest {

    private static final StoreOptions OPTIONS = StoreOptions.defaults()
            .withSegmentBytes(256 << 10)
            .withMemtableBytes(64 << 10)
            .withCheckpoint(256 << 10, 1_000)
            .withInlineValueBytes(100);

    /** In the year 2096, so that no put is late. */
    private static final long BEGIN = 4_000_000_000_000_000L;

    private SimulatedEnvironment machine = SimulatedEnvironment.create(1);

    /** The indexed deadline of each key that has one. */
    private final NavigableMap<Integer, Long> model = new TreeMap<>();

    private static byte[] key(int i) {
        return ByteBuffer.allocate(4).putInt(i).array();
    }

    private Store open() {
        return open(OPTIONS);
    }

    private Store open(StoreOptions options) {
        return Store.open(CheckedStore.DIRECTORY, options, machine.environment());
    }

    private void put(Store store, int key, long deadline, int valueBytes, Durability durability) {
        WriteBatch batch = new WriteBatch();
        CollectionChanges.of(batch).putIndexed(key(key), new byte[valueBytes], deadline);
        store.write(batch, durability);
        model.put(key, deadline);
    }

    private void put(Store store, int key, long deadline) {
        put(store, key, deadline, 8, Durability.ACCEPTED);
    }

    private List<String> expected(long fromMicros, long toMicros) {
        return model.entrySet().stream()
                .filter(key -> key.getValue() >= fromMicros && key.getValue() < toMicros)
                .map(key -> HexFormat.of().formatHex(DeadlineRow.of(key.getValue(), key(key.getKey()))))
                .sorted()
                .toList();
    }

    /** Reads page by page. Checks that the last one does not point behind a key. */
    private List<String> read(Store store, long fromMicros, long toMicros, int limit) {
        List<String> keys = new ArrayList<>();
        byte[] from = DeadlineRow.of(fromMicros);
        do {
            DeadlineIndex.Page page = store.state().deadlineIndex().read(from, toMicros, limit, true);
            assertThat(page.passed()).isLessThanOrEqualTo(limit);
            assertThat(page.unreadMicros()).isEqualTo(Long.MAX_VALUE);
            page.keys().forEach(key -> keys.add(HexFormat.of().formatHex(key)));
            from = page.next();
        } while (from != null && DeadlineRow.deadlineMicros(from) < toMicros);
        assertThat(expected(toMicros, from == null ? Long.MAX_VALUE : DeadlineRow.deadlineMicros(from)))
                .isEmpty();
        return keys;
    }

    /** Reads the keys between pairs of bounds page by page. Returns how many keys the pages had, others included. */
    private int assertReadWithin(Store store, int limit, int... bounds) {
        List<DeadlineIndex.Range> ranges = IntStream.range(0, bounds.length / 2)
                .mapToObj(i -> new DeadlineIndex.Range(key(bounds[2 * i]), key(bounds[2 * i + 1])))
                .toList();
        List<String> keys = new ArrayList<>();
        byte[] from = DeadlineRow.of(0);
        do {
            DeadlineIndex.Page page = store.state().deadlineIndex().readWithin(ranges, from, limit);
            page.keys().forEach(key -> keys.add(HexFormat.of().formatHex(key)));
            from = page.next();
        } while (from != null && DeadlineRow.deadlineMicros(from) < Long.MAX_VALUE);
        assertThat(keys).isSorted().doesNotHaveDuplicates();
        Set<String> found = Set.copyOf(keys);
        for (int i = 0; i < bounds.length; i += 2) {
            assertThat(model.subMap(bounds[i], bounds[i + 1]).entrySet())
                    .filteredOn(key -> key.getValue() < Long.MAX_VALUE)
                    .map(key -> HexFormat.of().formatHex(DeadlineRow.of(key.getValue(), key(key.getKey()))))
                    .allMatch(found::contains);
        }
        return keys.size();
    }

    private static double count(Store store) {
        DoubleAdder count = new DoubleAdder();
        store.state().deadlineIndex().sample(8192, (key, deadline, weight) -> count.add(weight));
        return count.sum();
    }

    private void change(Store store, RandomGenerator random, int deadlines) {
        int key = random.nextInt(600);
        int kind = random.nextInt(200);
        long deadline = kind == 199 ? Long.MAX_VALUE : BEGIN + random.nextInt(deadlines);
        if (kind == 0) {
            store.deleteRange(new KeyRange(key(key), key(key + 20)), Durability.ACCEPTED);
            model.subMap(key, key + 20).clear();
        } else if (kind < 30) {
            WriteBatch batch = new WriteBatch();
            switch (kind % 3) {
                case 0 -> batch.delete(key(key));
                case 1 -> batch.put(key(key), new byte[1]);
                default -> batch.put(key(key), new byte[1], model.getOrDefault(key, deadline)); // As a program does.
            }
            store.write(batch, Durability.ACCEPTED);
            model.remove(key);
        } else {
            long kept = kind < 60 ? model.getOrDefault(key, deadline) : deadline;
            put(store, key, kept, kind % 4 == 0 ? 700 : 20, Durability.ACCEPTED);
        }
    }

    @Test
    @Tag("proof")
    void itAgreesWithAModelThroughFlushesMergesCollectionAndRestarts() {
        Seeds.forEach(getClass(), "itAgreesWithAModelThroughFlushesMergesCollectionAndRestarts", 4, seed -> {
            machine = SimulatedEnvironment.create(seed);
            model.clear();
            RandomGenerator random = Seeds.random(seed);
            int deadlines = List.of(3, 100, 1_000_000).get(Math.floorMod(seed, 3));
            for (int life = 0; life < 3; life++) {
                try (Store store = open()) {
                    for (int round = 0; round < 12; round++) {
                        for (int i = random.nextInt(300); i > 0; i--) {
                            change(store, random, deadlines);
                        }
                        assertReadWithin(
                                store,
                                1 + random.nextInt(20),
                                random.ints(4, 0, 700).sorted().toArray());
                        long from = BEGIN + random.nextInt(deadlines);
                        long to = from + 1 + random.nextInt(deadlines);
                        assertThat(read(store, from, to, 1 + random.nextInt(50)))
                                .isEqualTo(expected(from, to));
                    }
                    if (life == 1) {
                        store.compact();
                    }
                    assertThat(read(store, 0, Long.MAX_VALUE, 97)).isEqualTo(expected(0, Long.MAX_VALUE));
                    assertThat(store.scrub().damages()).isEmpty();
                }
            }
        });
    }

    @Test
    void manyKeysWithOneDeadlineAndManyDeadlinesFillSeveralBlocks() {
        try (Store store = open(StoreOptions.defaults().withSegmentBytes(8 << 20))) {
            for (int i = 0; i < 30_000; i++) {
                put(store, i, i % 2 == 0 ? BEGIN + 5 : BEGIN + 31L * i % 30_000);
            }
            assertThat(count(store)).isCloseTo(30_000, withinPercentage(0.01));
            store.flush();
            for (int limit : new int[] {1, 7, 1000}) {
                assertThat(assertReadWithin(store, limit, 0, 1, 9000, 9900, 9900, 10_000, 29_999, 40_000))
                        .as("only the blocks of the ranges are read")
                        .isLessThan(3000);
            }
            assertThat(assertReadWithin(store, 1, 30_000, 40_000)).isZero();
            DeadlineIndex.Page skipped = store.state()
                    .deadlineIndex()
                    .readWithin(List.of(new DeadlineIndex.Range(key(30_000), null)), DeadlineRow.of(0), 1);
            assertThat(skipped.next())
                    .as("a page ends after it has skipped many keys")
                    .isNotNull();
            assertThat(read(store, 0, Long.MAX_VALUE, 1000)).isEqualTo(expected(0, Long.MAX_VALUE));
            assertThat(count(store)).isCloseTo(30_000, withinPercentage(0.01));

            store.deleteRange(new KeyRange(key(0), key(10_000)));
            assertThat(count(store)).isCloseTo(20_000, withinPercentage(5));
        }
    }

    @Test
    void renewalsLeaveNoRowsAndMergesDropTheirDeadlines() throws IOException {
        try (Store store = open()) {
            for (int i = 0; i < 20_000; i++) {
                put(store, 7, BEGIN + i);
            }
            assertThat(store.state().clusterLevel()).isEqualTo(ClusterLevel.MORE_REDIS);
            assertThat(store.state().entry(Frames.SYSTEM, DeadlineRow.of(BEGIN + 19_999, key(7)), false))
                    .isNull();
            assertThat(count(store)).isEqualTo(1);
            store.compact();
            assertThat(store.state()
                            .deadlineIndex()
                            .read(DeadlineRow.of(0), Long.MAX_VALUE, 100, false)
                            .passed())
                    .isBetween(1, 2);
        }
    }

    @Test
    void aPutThatIsLoggedAfterItsDeadlineGetsARowAlsoInAReplay() throws IOException {
        byte[] row = DeadlineRow.of(5, key(1));
        try (Store store = open()) {
            put(store, 1, 5, 8, Durability.MAJORITY);
            assertThat(store.state().entry(Frames.SYSTEM, row, false)).isNotNull();
            machine =
                    machine.with(new SimulatedFileSystem(machine.files().disk().copy()));
        }
        try (Store store = open()) {
            assertThat(store.state().entry(Frames.SYSTEM, row, false)).isNotNull();
        }
    }

    @Test
    void aPowerCutAtAnyTimeKeepsTheDurableDeadlines() {
        RandomGenerator random = Seeds.random(Seeds.first());
        Map<SimulatedFileSystem, Map<Integer, Long>> cuts = new LinkedHashMap<>();
        try (Store store = open()) {
            for (int i = 0; i < 4_000; i++) {
                put(store, random.nextInt(1_500), BEGIN + random.nextInt(1_000), 60, Durability.MAJORITY);
                if (i % 331 == 0) {
                    CrashMode mode = List.of(CrashMode.values()).get(cuts.size() % CrashMode.values().length);
                    cuts.put(
                            new SimulatedFileSystem(machine.files().disk().afterPowerCut(random, mode)),
                            Map.copyOf(model));
                }
            }
        }
        cuts.forEach((files, durable) -> {
            machine = machine.with(files);
            model.clear();
            model.putAll(durable);
            try (Store store = open()) {
                assertThat(read(store, 0, Long.MAX_VALUE, 500)).isEqualTo(expected(0, Long.MAX_VALUE));
            }
        });
    }

    private Path table() {
        return machine.files().disk().paths().stream()
                .filter(file -> file.toString().endsWith("." + FileKind.TABLE.suffix()))
                .findFirst()
                .orElseThrow();
    }

    @Test
    void aDamagedIndexBlockAtTheBoundOfARangeHidesNoKey() throws IOException {
        try (Store store =
                open(StoreOptions.defaults().withSegmentBytes(8 << 20).withInlineValueBytes(100))) {
            for (int i = 0; i < 20_000; i++) {
                put(store, i, BEGIN + i, 100, Durability.ACCEPTED);
            }
            store.flush();
        }
        SimulatedDisk disk = machine.files().disk().copy();
        byte[] bytes = disk.bytes(table());
        TableFooter footer = TableFooter.decode(
                ByteBuffer.wrap(bytes).slice(bytes.length - TableFooter.BYTES, TableFooter.BYTES),
                FileName.parse(table().getFileName().toString()).orElseThrow(),
                bytes.length);
        assertThat(footer.indexLevels()).isEqualTo(2);
        disk.flipBit(table(), 8 * (footer.root().offset() - 10)); // The index block of the last keys.
        machine = machine.with(new SimulatedFileSystem(disk));
        try (Store store = open()) {
            assertReadWithin(store, 30_000, 10, 20, 19_990, 19_999);
        }
    }

    @Test
    void damageAnywhereInATableIsNamedAndHidesOnlyTheKeysOfItsBlock() throws IOException {
        try (Store store = open()) {
            for (int i = 0; i < 900; i++) {
                put(store, 1_000 + i, BEGIN + 2L * i);
            }
            store.flush();
        }
        Path table = table();
        try (Store store = open()) {
            put(store, 1, BEGIN + 501);
        }
        SimulatedDisk whole = machine.files().disk();
        int unread = 0;
        for (long at = 64; at < whole.sizeBytes(table); at += 797) {
            SimulatedDisk disk = whole.copy();
            disk.flipBit(table, 8 * at);
            machine = machine.with(new SimulatedFileSystem(disk));
            try (Store store = open()) {
                DeadlineIndex.Page page =
                        store.state().deadlineIndex().read(DeadlineRow.of(0), Long.MAX_VALUE, 1000, true);
                List<String> keys =
                        page.keys().stream().map(HexFormat.of()::formatHex).toList();
                assertThat(keys)
                        .as("byte %d", at)
                        .containsAll(expected(0, page.unreadMicros()))
                        .containsAll(expected(BEGIN + 501, BEGIN + 502))
                        .isSubsetOf(expected(0, Long.MAX_VALUE));
                if (at < whole.sizeBytes(table) * 9 / 10) { // The end has what every read of the table needs.
                    assertThat(keys).as("byte %d", at).hasSizeGreaterThan(500);
                }
                DeadlineIndex.Page part = store.state()
                        .deadlineIndex()
                        .readWithin(List.of(new DeadlineIndex.Range(key(1_600), null)), DeadlineRow.of(0), 1000);
                assertThat(part.keys().stream().map(HexFormat.of()::formatHex))
                        .as("byte %d", at)
                        .containsAll(expected(BEGIN + 1200, part.unreadMicros()))
                        .isSubsetOf(expected(0, Long.MAX_VALUE));
                unread += page.unreadMicros() == Long.MAX_VALUE ? 0 : 1;
                assertThat(store.scrub().damages()).as("byte %d", at).isNotEmpty();
            }
        }
        assertThat(unread).isPositive();
    }
}
