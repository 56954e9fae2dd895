package dev.varve.testkit;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Order;
import dev.varve.storage.Snapshot;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.format.FileKind;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Removing a range as one change, against removing its keys one by one. */
class DeleteRangeTest {

    private static final StoreOptions OPTIONS = StoreOptions.defaults()
            .withSegmentBytes(256 << 10)
            .withMemtableBytes(64 << 10)
            .withCheckpoint(64 << 10, 100)
            .withInlineValueBytes(100);

    private static byte[] key(int i) {
        return "key%06d".formatted(i).getBytes(StandardCharsets.US_ASCII);
    }

    @Test
    void aRangeThatIsRemovedAsOneLeavesWhatRemovingEachOfItsKeysLeaves() throws Exception {
        Seeds.forEach(
                DeleteRangeTest.class, "aRangeThatIsRemovedAsOneLeavesWhatRemovingEachOfItsKeysLeaves", 5, seed -> {
                    RandomGenerator random = Seeds.random(seed);
                    OperationGenerator generator = new OperationGenerator(random, 200, 2_000);
                    SimulatedEnvironment one = SimulatedEnvironment.create(seed);
                    SimulatedEnvironment other = SimulatedEnvironment.create(seed + 1000);
                    ModelStore model = new ModelStore();
                    CheckedStore ranges = CheckedStore.open(one, generator.options());
                    CheckedStore keys = CheckedStore.open(other, generator.options());
                    for (int i = 0; i < Integer.getInteger("varve.operations", 400); i++) {
                        if (random.nextInt(6) == 0) {
                            KeyRange range = generator.range();
                            WriteBatch deletes = new WriteBatch().delete(generator.key()); // A batch is not empty.
                            WriteBatch removal = new WriteBatch()
                                    .add(deletes.mutations().getFirst())
                                    .deleteRange(range);
                            model.range(range, Order.ASCENDING).forEach(entry -> deletes.delete(entry.key()));
                            ranges.store().write(removal, Durability.ACCEPTED);
                            keys.store().write(deletes, Durability.ACCEPTED);
                            model.write(removal);
                        } else {
                            WriteBatch batch = new WriteBatch().put(generator.key(), generator.value());
                            ranges.store().write(batch, Durability.ACCEPTED);
                            keys.store().write(batch, Durability.ACCEPTED);
                            model.write(batch);
                        }
                        if (random.nextInt(50) == 0) {
                            ranges.close();
                            one = one.with(one.files());
                            ranges = CheckedStore.open(one, generator.options());
                            model.skipLike(ranges.store());
                        }
                        if (random.nextInt(50) == 0) {
                            keys.store().compact();
                            ranges.store().compact();
                        }
                        if (i % 20 == 0) {
                            assertSame(ranges.store(), keys.store(), model, generator);
                        }
                    }
                    assertSame(ranges.store(), keys.store(), model, generator);
                    ranges.close();
                    keys.close();
                });
    }

    /** Only the first store is reopened, so the other one skips no revisions. */
    private static void assertSame(Store ranges, Store keys, ModelStore model, OperationGenerator generator) {
        for (Order order : Order.values()) {
            List<StoredEntry> found = CheckedStore.contents(ranges, order);
            assertThat(CheckedStore.texts(found)).isEqualTo(CheckedStore.texts(model.range(KeyRange.all(), order)));
            assertThat(withoutRevisions(CheckedStore.contents(keys, order))).isEqualTo(withoutRevisions(found));
        }
        for (byte[] key : generator.keys()) {
            StoredEntry expected = model.get(key);
            assertThat(ranges.keyRevision(key)).isEqualTo(expected == null ? 0 : expected.revision());
            assertThat(keys.keyRevision(key) == 0).isEqualTo(expected == null);
        }
    }

    private static List<String> withoutRevisions(List<StoredEntry> entries) {
        return entries.stream()
                .map(entry -> new StoredEntry(entry.key(), entry.value(), 0, entry.deadlineMicros()).text())
                .toList();
    }

    @Test
    void itsCostDoesNotDependOnTheNumberOfKeys() {
        assertThat(bytesToRemove(5_000)).isEqualTo(bytesToRemove(5));
    }

    /** Bytes of log that the removal of so many keys takes. */
    private static long bytesToRemove(int keys) {
        SimulatedEnvironment machine = SimulatedEnvironment.create(7);
        try (CheckedStore checked = CheckedStore.open(machine, StoreOptions.defaults())) {
            Store store = checked.store();
            WriteBatch batch = new WriteBatch();
            for (int i = 0; i < keys; i++) {
                batch.put(key(i), new byte[50]);
            }
            store.write(batch, Durability.LEADER);
            long logBytes = store.stats().logBytes();
            long entries = store.stats().entries();
            store.deleteRange(KeyRange.all());
            assertThat(CheckedStore.contents(store, Order.ASCENDING)).isEmpty();
            assertThat(store.stats().entries()).as("entries of the index").isEqualTo(entries);
            return store.stats().logBytes() - logBytes;
        }
    }

    @Test
    void aSnapshotGoesOnSeeingWhatWasRemovedWhateverIsMerged() {
        SimulatedEnvironment machine = SimulatedEnvironment.create(8);
        try (CheckedStore checked = CheckedStore.open(machine, OPTIONS)) {
            Store store = checked.store();
            fill(store, 600);
            List<StoredEntry> before = CheckedStore.contents(store, Order.ASCENDING);
            try (Snapshot snapshot = store.snapshot()) {
                store.deleteRange(KeyRange.closedOpen(key(100), key(500)));
                for (int i = 0; i < 3; i++) {
                    fill(store, 50);
                    store.compact();
                    assertThat(store.get(key(300))).isNull();
                    assertThat(snapshot.get(key(300))).hasSize(300);
                }
                try (var cursor = snapshot.range(KeyRange.all(), Order.DESCENDING)) {
                    for (StoredEntry entry : before.reversed()) {
                        assertThat(cursor.next()).isTrue();
                        assertThat(cursor.key()).isEqualTo(entry.key());
                        assertThat(cursor.value()).isEqualTo(entry.value());
                    }
                    assertThat(cursor.next()).isFalse();
                }
            }
        }
    }

    private static void fill(Store store, int keys) {
        for (int i = 0; i < keys; i++) {
            store.put(key(i), new byte[300], Durability.ACCEPTED);
        }
    }

    @Test
    void whatIsPutInTheSameBatchStaysIfItComesLater() {
        SimulatedEnvironment machine = SimulatedEnvironment.create(9);
        try (CheckedStore checked = CheckedStore.open(machine, OPTIONS)) {
            Store store = checked.store();
            fill(store, 10);
            store.write(
                    new WriteBatch()
                            .put(key(2), new byte[] {2})
                            .deleteRange(KeyRange.all())
                            .put(key(5), new byte[] {5}),
                    Durability.MAJORITY);
            for (int i = 0; i < 2; i++) {
                assertThat(store.get(key(2))).isNull();
                assertThat(store.get(key(5))).isEqualTo(new byte[] {5});
                store.compact();
            }
        }
    }

    @Test
    @Tag("proof")
    void trimmingALogFromItsStartTakesAsFewFlushesAsDisjointRanges() {
        assertThat(flushesToTrim(true)).isEqualTo(flushesToTrim(false)).isEqualTo(2);
    }

    private static long flushesToTrim(boolean fromStart) {
        try (CheckedStore checked = CheckedStore.open(SimulatedEnvironment.create(10), StoreOptions.defaults())) {
            Store store = checked.store();
            for (int i = 1; i <= 10_000; i++) {
                store.put(key(i), new byte[10], Durability.ACCEPTED);
                KeyRange range = KeyRange.closedOpen(key(fromStart ? 0 : i - 1), key(i));
                store.write(new WriteBatch().deleteRange(range), Durability.ACCEPTED);
            }
            assertThat(CheckedStore.contents(store, Order.ASCENDING)).hasSize(1);
            store.compact();
            assertThat(CheckedStore.contents(store, Order.DESCENDING)).hasSize(1);
            return store.stats().flushes();
        }
    }

    @Test
    void aBatchWhoseRangesFillSeveralMemtablesSurvivesAKillAsAWhole() {
        SimulatedEnvironment machine = SimulatedEnvironment.create(11);
        List<SimulatedFileSystem> killed = new CopyOnWriteArrayList<>();
        try (CheckedStore checked = CheckedStore.open(machine, OPTIONS)) {
            Store store = checked.store();
            fill(store, 1_200);
            store.compact();
            WriteBatch batch = new WriteBatch();
            for (int i = 0; i < 1_200; i += 2) {
                batch.deleteRange(KeyRange.closedOpen(key(i), key(i + 1)));
            }
            machine.files().watch(call -> {
                if (FaultPlan.kinds(Set.of(CallKind.CREATE), FileKind.TABLE.suffix())
                        .test(call)) {
                    killed.add(new SimulatedFileSystem(machine.files().disk().copy()));
                }
            });
            store.write(batch, Durability.LEADER);
            store.compact();
        }
        assertThat(killed).hasSizeGreaterThan(5);
        for (SimulatedFileSystem files : killed) {
            try (CheckedStore again = CheckedStore.open(machine.with(files), OPTIONS)) {
                assertThat(CheckedStore.contents(again.store(), Order.ASCENDING).size())
                        .isIn(600, 1_200);
            }
        }
    }
}
