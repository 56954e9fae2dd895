package dev.varve.embedded;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.embedded.CommandModel.Deadline;
import dev.varve.embedded.CommandModel.Value;
import dev.varve.embedded.RandomUpdate.Expected;
import dev.varve.storage.Change;
import dev.varve.storage.Changes;
import dev.varve.storage.CompactedException;
import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Order;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.format.RevisionGap;
import dev.varve.testkit.CallKind;
import dev.varve.testkit.CheckedStore;
import dev.varve.testkit.CrashMode;
import dev.varve.testkit.OperationGenerator;
import dev.varve.testkit.Seeds;
import dev.varve.testkit.SimulatedDisk;
import dev.varve.testkit.SimulatedEnvironment;
import dev.varve.testkit.SimulatedFileSystem;
import dev.varve.testkit.StoredEntry;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/**
 * One random life of an embedded store beside its model: all commands, many of them at once, named updates that are
 * repeated, a clock that moves, kills, power cuts and reopening. A copy that follows the changes must have the same
 * keys.
 */
final class CommandRun {

    private static final int MOST_AT_ONCE = 40;

    /** No key ends by itself within this time, so that the test alone decides when keys end. */
    private static final long MARGIN_MICROS = 2_000_000;

    private static final byte[] LAST = "the last key that ends".getBytes(US_ASCII);

    /** Names are remembered for at least an hour. */
    private static final long REMEMBERED_MICROS = 3_500_000_000L;

    private final RandomGenerator random;
    private final OperationGenerator generator;
    private final CommandModel model = new CommandModel(this::following);
    private final List<Named> named = new ArrayList<>();
    private final NavigableMap<byte[], byte[]> copy = new TreeMap<>(Arrays::compareUnsigned);
    private SimulatedEnvironment machine;
    private EmbeddedStore store;
    private Changes changes;

    /** Whether reads find the data of files in memory, so that no command waits for them. */
    private boolean resident;

    /** The last revisions that were acknowledged; read by the thread at which the power is cut. */
    private volatile long durable;

    private volatile long accepted;
    private int names;
    private int commands;
    private int ended;
    private int repeated;
    private int crashes;
    private int lost;
    private int gaps;

    /**
     * An update that was answered, and can be repeated.
     *
     * @param revision the write that remembers it, or a later one
     */
    private record Named(RandomUpdate update, byte[] name, UpdateResult answer, long revision, long micros) {}

    private record Image(SimulatedDisk disk, long mustSurvive) {}

    /** An update on its way. */
    private record Sent(
            RandomUpdate update,
            byte @Nullable [] name,
            Expected expected,
            long micros,
            Durability durability,
            CompletableFuture<UpdateResult> answer,
            @Nullable CompletableFuture<UpdateResult> repetition) {

        /** Returns whether the store writes something, if only the name. */
        boolean isWrite() {
            return expected.applies() || (name != null && expected.failure() == null);
        }
    }

    CommandRun(long seed) {
        random = Seeds.random(seed);
        generator = new OperationGenerator(random, 20 + random.nextInt(200), 1 << (8 + random.nextInt(7)));
        machine = SimulatedEnvironment.create(seed);
        store = open();
        changes = store.changes(0);
        writeFirst();
    }

    private long following(long revision) {
        RevisionGap gap = store.state().gaps().around(revision + 1);
        return (gap == null ? revision : gap.end()) + 1;
    }

    /** The first write after an opening raises the level or skips revisions, which the model cannot predict. */
    private void writeFirst() {
        store.write(new WriteBatch().delete(LAST), Durability.LEADER);
        acknowledged(model.begin(), Durability.LEADER);
    }

    void run(int number) {
        while (commands < number) {
            endKeys();
            step();
        }
        compareAll();
        changes.close();
        store.close();
        CheckedStore.checkLeftOvers(machine);
        CheckedStore.checkClosedInOrder(machine);
    }

    private EmbeddedStore open() {
        StoreOptions options =
                generator.options().withLogRetentionBytes(1L << 30).withMaxPendingBytes(16 << 20);
        resident = random.nextInt(4) != 0;
        machine.files().setResidentReads(resident);
        EmbeddedStore opened = EmbeddedStore.open(
                CheckedStore.DIRECTORY, resident ? options : options.withCacheBytes(4 << 20), machine.environment());
        opened.stopSweeps();
        return opened;
    }

    private void step() {
        int dice = random.nextInt(1_000);
        if (dice < 300) {
            updateAtOnce(1);
        } else if (dice < 750) {
            updateAtOnce(1 + random.nextInt(MOST_AT_ONCE));
        } else if (dice < 850) {
            writeBatch();
        } else if (dice < 920) {
            repeat();
        } else if (dice < 960) {
            follow();
        } else if (dice < 980) {
            machine.clock().advance(Duration.ofSeconds(random.nextInt(600)));
        } else if (dice < 984) {
            compareAll();
        } else if (dice < 988) {
            store.flush();
        } else if (dice < 990) {
            store.compact();
        } else if (dice < 995) {
            reopen();
        } else {
            crash();
        }
    }

    private long micros() {
        return store.state().log().clock().micros();
    }

    // ---- Commands

    /**
     * Sends updates without waiting for each other. Those that name a common key take effect in their order. Others may
     * overtake each other, so the store tells which revision each one got.
     */
    private void updateAtOnce(int number) {
        long known = model.revision();
        List<Sent> sent = new ArrayList<>();
        for (int i = 0; i < number; i++) {
            RandomUpdate update = new RandomUpdate(random, generator, model, known);
            byte[] name = random.nextInt(5) == 0 ? name() : null;
            Durability durability = generator.durability();
            long micros = micros();
            Expected expected = update.expected(model);
            CompletableFuture<UpdateResult> answer = send(update, name, durability);
            boolean repeats = name != null && expected.failure() == null && random.nextInt(4) == 0;
            CompletableFuture<UpdateResult> repetition = repeats ? send(update, name, durability) : null;
            Sent one = new Sent(update, name, expected, micros, durability, answer, repetition);
            sent.add(one);
            if (expected.applies()) {
                update.apply(model, micros);
            } else if (one.isWrite()) {
                model.begin();
            }
            commands++;
        }
        check(sent, known);
    }

    private CompletableFuture<UpdateResult> send(RandomUpdate update, byte @Nullable [] name, Durability durability) {
        Update built = update.build();
        return store.updateAsync(name == null ? built : built.once(name), durability);
    }

    /** Compares the answers, and brings the writes of the model behind a revision into the order of the store. */
    private void check(List<Sent> sent, long known) {
        long last = model.revision();
        Map<Long, Long> revisions = new HashMap<>(); // Those of the store by those that the model expected.
        NavigableMap<Long, Sent> order = new TreeMap<>();
        long expectedRevision = known;
        for (Sent one : sent) {
            expectedRevision += one.isWrite() ? 1 : 0;
            if (one.expected.applies()) {
                long revision = one.answer.join().revision();
                assertThat(revision).as("revision").isBetween(known + 1, last);
                assertThat(order.put(revision, one))
                        .as("another write with this revision")
                        .isNull();
                revisions.put(expectedRevision, revision);
            }
        }
        for (Sent one : sent) {
            check(one, revisions);
            if (one.name != null && one.expected.failure() == null) {
                UpdateResult answer = one.answer.join();
                long revision = one.expected.applies() ? answer.revision() : last;
                named.add(new Named(one.update, one.name, answer, revision, micros()));
            }
        }
        model.truncate(known);
        for (long revision = known + 1; revision <= last; revision++) {
            Sent one = order.get(revision);
            if (one == null) {
                model.begin(); // It only remembers a refusal.
            } else {
                one.update.apply(model, one.micros).forEach(deadline -> deadline.ended(micros()));
            }
        }
    }

    private void check(Sent one, Map<Long, Long> revisions) {
        Expected expected = one.expected;
        UpdateResult result;
        try {
            result = one.answer.join();
        } catch (CompletionException e) {
            if (!(e.getCause() instanceof StoreException failure) || expected.failure() == null) {
                throw e;
            }
            assertThat(failure.kind()).isEqualTo(expected.failure());
            return;
        }
        long current = revisions.getOrDefault(expected.currentRevision(), expected.currentRevision());
        assertThat(expected.failure()).isNull();
        assertThat(result)
                .isEqualTo(new UpdateResult(
                        expected.applies() ? result.revision() : 0,
                        expected.counters(),
                        expected.failedCondition(),
                        current));
        if (one.repetition != null) {
            assertThat(one.repetition.join()).isEqualTo(result);
            repeated++;
        }
        acknowledged(result.revision(), one.durability);
    }

    private byte[] name() {
        return ("request " + names++).getBytes(US_ASCII);
    }

    private void acknowledged(long revision, Durability durability) {
        accepted = Math.max(accepted, revision);
        if (durability != Durability.ACCEPTED) {
            durable = Math.max(durable, revision);
        }
    }

    /** An ordinary batch, in which a key may occur more than once. */
    private void writeBatch() {
        WriteBatch batch = new WriteBatch();
        long revision = model.begin();
        for (int i = random.nextInt(6); i >= 0; i--) {
            byte[] key = generator.key();
            switch (random.nextInt(12)) {
                case 0 -> {
                    KeyRange range = random.nextInt(4) == 0 ? generator.range() : KeyRange.closed(key, key);
                    batch.deleteRange(range);
                    model.deleteRange(range);
                }
                case 1, 2 -> {
                    batch.delete(key);
                    model.delete(key);
                }
                default -> {
                    byte[] value = generator.value();
                    batch.put(key, value);
                    model.put(key, value, null);
                }
            }
        }
        Durability durability = generator.durability();
        assertThat(store.write(batch, durability)).isEqualTo(revision);
        acknowledged(revision, durability);
        commands++;
    }

    private void repeat() {
        named.removeIf(one -> micros() - one.micros > REMEMBERED_MICROS);
        if (named.isEmpty()) {
            return;
        }
        Named one = named.get(random.nextInt(named.size()));
        if (random.nextInt(10) == 0) {
            Update other = new Update()
                    .put(generator.key(), new byte[1])
                    .ifAbsent(new byte[3])
                    .once(one.name);
            assertThat(store.updateAsync(other, Durability.LEADER))
                    .failsWithin(Duration.ofMinutes(1))
                    .withThrowableThat()
                    .havingCause()
                    .isInstanceOfSatisfying(
                            StoreException.class,
                            e -> assertThat(e.kind()).isEqualTo(StoreException.Kind.REQUEST_REUSED));
        } else {
            assertThat(store.update(one.update.build().once(one.name), Durability.LEADER))
                    .isEqualTo(one.answer);
        }
        assertThat(store.revision()).as("a repetition changes nothing").isEqualTo(model.revision());
        repeated++;
        commands++;
    }

    // ---- Time and changes

    /**
     * Moves the clock past all deadlines that are near, and waits until the store has ended these keys: it does so in
     * the order of their deadlines, and the last one is that of a key for this purpose.
     */
    private void endKeys() {
        follow();
        long now = micros();
        long last = now;
        List<Deadline> due = new ArrayList<>();
        for (Deadline deadline : model.deadlines()) {
            if (deadline.earliest() > last + MARGIN_MICROS) {
                break;
            }
            due.add(deadline);
            last = Math.max(last, deadline.latest());
        }
        if (due.isEmpty()) {
            return;
        }
        Duration timeToLive = Duration.ofNanos((last - now + MARGIN_MICROS / 4) * 1_000);
        Deadline end = new Deadline(random.nextLong(), now, timeToLive);
        store.put(LAST, LAST, timeToLive);
        end.ended(micros());
        machine.files().setResidentReads(true); // The store ends only keys that it finds in memory.
        machine.clock().advance(timeToLive);
        store.checkDeadlines();
        long limit = System.nanoTime() + TimeUnit.MINUTES.toNanos(5);
        while (store.hasDueKeys() || changes.position() < store.revision() || model.get(LAST) != null) {
            followEnds(end);
            assertThat(System.nanoTime()).as("time until all keys have ended").isLessThan(limit);
        }
        machine.files().setResidentReads(resident);
        due.forEach(model::forget);
        model.forget(end);
        acknowledged(model.revision(), Durability.LEADER);
    }

    /** Follows a write that the model does not know yet. */
    private void followEnds(Deadline last) {
        if (!next()) {
            LockSupport.parkNanos(TimeUnit.MICROSECONDS.toNanos(100));
            return;
        }
        while (model.revision() < changes.position()) {
            model.begin(); // Some writes only forget deadlines.
        }
        for (Change change : changes.changes()) {
            if (change instanceof Change.Put put) {
                assertThat(put.key()).isEqualTo(LAST);
                model.put(LAST, LAST, last);
            } else {
                assertThat(change).isInstanceOf(Change.Expire.class);
                byte[] key = ((Change.Expire) change).key();
                Value value = model.get(key);
                Deadline deadline = value == null ? null : value.deadline();
                assertThat(deadline).as("deadline of a key that has ended").isNotNull();
                assertThat(deadline == null ? 0 : deadline.earliest())
                        .as("deadline of a key that has ended")
                        .isLessThanOrEqualTo(micros());
                model.delete(key);
                ended++;
            }
        }
    }

    /** Applies all changes so far to the copy, and compares it with the model. */
    private void follow() {
        while (changes.position() < model.revision() && next()) {
            // Goes on with the next write.
        }
        assertThat(changes.position()).isEqualTo(model.revision());
        assertThat(copy.size()).isEqualTo(model.keys().size());
        copy.forEach((key, value) -> {
            Value expected = model.get(key);
            assertThat(expected != null && Arrays.equals(expected.bytes(), value))
                    .as("the copy has the value of the key")
                    .isTrue();
        });
    }

    /** Applies the next write to the copy. Returns false if there is none. */
    private boolean next() {
        try {
            if (!changes.next()) {
                return false;
            }
        } catch (CompactedException e) {
            gaps++;
            startCopy();
            return false;
        }
        List<Change> all = changes.changes();
        for (Change change : all) { // Ranges first: the keys that the same write puts are not deleted.
            if (change instanceof Change.DeleteRange delete) {
                copy.keySet().removeIf(delete.range()::contains);
            }
        }
        for (Change change : all) {
            switch (change) {
                case Change.Put put -> copy.put(put.key(), put.value());
                case Change.Delete delete -> copy.remove(delete.key());
                case Change.Expire end -> copy.remove(end.key());
                case Change.DeleteRange _ -> {}
            }
        }
        return true;
    }

    /** Lists the keys again, as a program does that cannot continue from its position. */
    private void startCopy() {
        changes.close();
        changes = store.changes(model.revision());
        copy.clear();
        model.keys().forEach((key, value) -> copy.put(key, value.bytes()));
    }

    private void compareAll() {
        follow();
        model.compare(CheckedStore.contents(store, Order.ASCENDING));
        for (int i = 0; i < 10; i++) {
            byte[] key = generator.key();
            CommandModel.compare(StoredEntry.of(store.find(key)), model.get(key));
        }
    }

    // ---- Reopening

    private void reopen() {
        follow(); // Keys may end before the next look.
        changes.close();
        store.close();
        CheckedStore.checkLeftOvers(machine);
        CheckedStore.checkClosedInOrder(machine);
        machine = machine.with(machine.files());
        if (random.nextBoolean()) {
            machine.clock().setForward(Duration.ofMinutes(random.nextInt(10)));
        }
        store = open();
        changes = store.changes(model.revision());
        endKeys();
        writeFirst();
        compareAll();
    }

    /** A crash at once, or at some call of the work that follows. */
    private void crash() {
        boolean killed = random.nextInt(3) == 0;
        CrashMode mode = generator.one(CrashMode.values());
        Image image = random.nextBoolean() ? image(killed, mode) : imageDuringWork(killed, mode);
        changes.close();
        store.close();
        machine = machine.with(new SimulatedFileSystem(image.disk));
        long survived = revision(machine);
        assertThat(survived).as("revision after a crash").isBetween(image.mustSurvive, model.revision());
        crashes++;
        int writes = model.writes();
        model.truncate(survived);
        lost += writes - model.writes();
        named.removeIf(one -> one.revision > survived);
        durable = survived;
        accepted = survived;
        store = open();
        startCopy();
        endKeys();
        writeFirst();
        compareAll();
    }

    private Image image(boolean killed, CrashMode mode) {
        SimulatedDisk disk = machine.files().disk();
        synchronized (disk) {
            return killed ? new Image(disk.copy(), accepted) : new Image(disk.afterPowerCut(random, mode), durable);
        }
    }

    private Image imageDuringWork(boolean killed, CrashMode mode) {
        Image[] taken = new Image[1];
        int[] calls = {1 + random.nextInt(40)};
        machine.files().watch(call -> {
            if (CallKind.CHANGES.contains(call.kind()) && --calls[0] == 0) {
                taken[0] = image(killed, mode);
            }
        });
        for (int i = 0; i < 20; i++) {
            updateAtOnce(1 + random.nextInt(3));
        }
        machine.files().watch(call -> {});
        Image image = taken[0];
        return image == null ? image(killed, mode) : image;
    }

    /** Returns the revision of the store on a disk. Opens a copy, since keys may end as soon as the store is open. */
    private static long revision(SimulatedEnvironment machine) {
        SimulatedEnvironment other =
                machine.with(new SimulatedFileSystem(machine.files().disk().copy()));
        try (Store plain = Store.open(CheckedStore.DIRECTORY, StoreOptions.defaults(), other.environment())) {
            return plain.revision();
        }
    }

    /** How much of the store this life has seen. */
    @Override
    public String toString() {
        return commands + " commands, revision " + model.revision() + ", " + ended + " keys ended, " + repeated
                + " repetitions, " + crashes + " crashes, " + lost + " writes lost that were not durable, " + gaps
                + " gaps in the changes";
    }
}
