package dev.varve.testkit;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.Changes;
import dev.varve.storage.Durability;
import dev.varve.storage.Event;
import dev.varve.storage.Snapshot;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.StoredKeys;
import dev.varve.storage.WriteBatch;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.random.RandomGenerator;
import org.junit.jupiter.api.Test;

/** Heads, rows, origins and messages against their model: through merges, collection, power cuts, copies and repair. */
class RowsModelTest {

    private static final int LIVES = 4;
    private static final int STEPS = 60;

    /** What a power cut has left, and the last revision that must have survived it. */
    private record Cut(SimulatedDisk disk, long durable) {}

    private static Store open(SimulatedEnvironment machine, StoreOptions options) {
        return Store.open(CheckedStore.DIRECTORY, options, machine.environment());
    }

    @Test
    void collectionsBehaveAsTheirModelThroughPowerCuts() {
        Seeds.forEach(RowsModelTest.class, "collectionsBehaveAsTheirModelThroughPowerCuts", Seeds.count(5), seed -> {
            RandomGenerator random = Seeds.random(seed);
            OperationGenerator generator = new OperationGenerator(random, 5 + random.nextInt(30), 16 << 10);
            RowsModel model = new RowsModel(random, generator);
            Cut cut = new Cut(new SimulatedDisk(), 0);
            for (int life = 0; life < LIVES; life++) {
                SimulatedEnvironment machine = SimulatedEnvironment.on(new SimulatedFileSystem(cut.disk), seed + life);
                machine.files().setResidentReads(random.nextBoolean());
                StoreOptions options = generator.options();
                // The second life has two buckets for hot keys.
                try (Store store = open(machine, life == 1 ? options.withCacheBytes(16 << 10) : options)) {
                    assertThat(store.revision()).isBetween(cut.durable, model.revision());
                    model.truncate(store.revision());
                    model.checkAll(store.reader().newest(), model.revision());
                    work(store, model, random);
                    cut = cutDuringWork(machine, store, model, random, generator.one(CrashMode.values()));
                }
            }
        });
    }

    private static void work(Store store, RowsModel model, RandomGenerator random) {
        List<Snapshot> held = new ArrayList<>();
        for (int step = 0; step < STEPS; step++) {
            write(store, model);
            model.checkSome(store.reader().newest(), model.revision());
            held.forEach(snapshot -> model.checkSome(StoredKeys.of(snapshot), snapshot.revision()));
            switch (random.nextInt(25)) {
                case 0, 1 -> store.flush();
                case 2 -> store.compact();
                case 3 -> held.add(store.snapshot());
                default -> {}
            }
        }
        for (Snapshot snapshot : held) {
            model.checkAll(StoredKeys.of(snapshot), snapshot.revision());
            snapshot.close();
        }
    }

    /** Writes, and finds the messages in the log. */
    private static void write(Store store, RowsModel model) {
        try (Changes changes = store.reader().changes(store.revision(), key -> false, channel -> true)) {
            assertThat(store.write(model.next(), Durability.LEADER)).isEqualTo(model.revision());
            List<Event> events = changes.next() ? changes.events() : List.of();
            assertThat(events.stream()
                            .filter(Event.Message.class::isInstance)
                            .map(Event.Message.class::cast)
                            .map(each -> RowsModel.message(each.channel(), each.sharded(), each.message())))
                    .isEqualTo(model.messages(model.revision()));
        }
    }

    private static Cut cutDuringWork(
            SimulatedEnvironment machine, Store store, RowsModel model, RandomGenerator random, CrashMode mode) {
        AtomicLong durable = new AtomicLong(store.revision());
        AtomicInteger calls = new AtomicInteger(1 + random.nextInt(40));
        AtomicReference<Cut> cut = new AtomicReference<>();
        long seed = random.nextLong();
        machine.files().watch(call -> {
            if (CallKind.CHANGES.contains(call.kind()) && calls.decrementAndGet() == 0) {
                long revision = durable.get(); // Before the copy: what is acknowledged meanwhile may not be in it.
                cut.set(new Cut(machine.files().disk().afterPowerCut(Seeds.random(seed), mode), revision));
            }
        });
        for (int i = 0; i < 40; i++) { // Each write makes a call, so the cut falls into this loop.
            durable.set(store.write(model.next(), Durability.LEADER));
            if (i % 4 == 0) {
                store.flush();
            }
        }
        return Objects.requireNonNull(cut.get());
    }

    @Test
    void headsAndRowsAreMovedCopiedAndRepaired() throws IOException {
        RandomGenerator random = Seeds.random(1);
        RowsModel model = new RowsModel(random, new OperationGenerator(random, 25, 16 << 10));
        SimulatedEnvironment machine = SimulatedEnvironment.create(1);
        machine.files().setResidentReads(false);
        try (Store replica = open(SimulatedEnvironment.create(2), Scenario.OPTIONS)) {
            try (Store store = open(machine, Scenario.OPTIONS)) {
                for (int i = 1; i <= 300; i++) {
                    WriteBatch batch = model.next();
                    store.write(batch, Durability.ACCEPTED);
                    replica.write(batch, Durability.ACCEPTED);
                    if (i % 20 == 0) {
                        store.compact();
                    }
                }
                assertThat(store.stats().movedBytes()).isPositive();
                model.checkAll(store.reader().newest(), model.revision());
                store.checkpoint(Path.of("/copy"));
            }
            try (Store copy = Store.open(Path.of("/copy"), Scenario.OPTIONS, machine.environment())) {
                model.checkAll(copy.reader().newest(), model.revision());
            }
            SimulatedDisk disk = machine.files().disk();
            for (Path path : disk.paths()) {
                if (path.startsWith(CheckedStore.DIRECTORY) && path.toString().endsWith(".table")) {
                    disk.flipBit(path, 8 * (disk.sizeBytes(path) - 1)); // Without its footer, all of a table is lost.
                }
            }
            try (Store store = open(machine, Scenario.OPTIONS)) {
                assertThat(store.scrub().damages()).isNotEmpty();
                store.state().repairer().repair(least -> new ReplicaOfTest(replica));
                assertThat(store.scrub().damages()).isEmpty();
                model.checkAll(store.reader().newest(), model.revision());
            }
        }
    }
}
