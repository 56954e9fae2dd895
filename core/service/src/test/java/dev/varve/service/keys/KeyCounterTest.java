package dev.varve.service.keys;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.withinPercentage;

import dev.varve.replication.node.ServedStore;
import dev.varve.replication.node.StandaloneStore;
import dev.varve.sequencer.Consistency;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.Write;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.service.AccessControl;
import dev.varve.service.AuditLog;
import dev.varve.service.Caller;
import dev.varve.service.CountsReader;
import dev.varve.service.KeysReader;
import dev.varve.service.ReadPool;
import dev.varve.service.ReadRequest;
import dev.varve.service.ReadTerms;
import dev.varve.service.Reading;
import dev.varve.service.ServiceException;
import dev.varve.service.counts.KeyCount;
import dev.varve.service.counts.Tally;
import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreOptions;
import dev.varve.testkit.Seeds;
import dev.varve.testkit.SimulatedEnvironment;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Deque;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.IntFunction;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Timeout(900)
class KeyCounterTest {

    private static final Duration SOON = Duration.ofDays(1);
    private static final Duration LATE = Duration.ofDays(10_000);

    /** The keys with other numbers lie between the two ranges. */
    private static final int GAP_START = 3000;

    private static final int GAP_END = 3500;
    private static final List<KeyRange> RANGES =
            List.of(new KeyRange(null, key(GAP_START)), new KeyRange(key(GAP_END), null));

    private enum Action {
        NONE,
        PUT,
        PUT_SOON,
        PUT_LATE,
        DELETE
    }

    private final SimulatedEnvironment simulated = SimulatedEnvironment.create(1);
    private final Deque<Runnable> disk = new ArrayDeque<>();
    private final Random random = new Random(Seeds.first());

    /** The model: the keys that exist, those with a deadline, and those that {@link #expire} ends. */
    private final BitSet live = new BitSet();

    private final BitSet expiring = new BitSet();
    private final BitSet soon = new BitSet();

    private Store store;
    private ServedStore served;
    private KeyValueService service;
    private Caller caller;
    private Tally tally;

    /** The steps of the last {@link #count}. Each reads about 500 entries. */
    private int steps;

    @BeforeEach
    void open() {
        store = Store.open(Path.of("/data"), StoreOptions.defaults(), simulated.environment());
        served = new StandaloneStore(store, "a", Runnable::run);
        service = new KeyValueService(served, new ReadPool(disk::add, 100));
        AuditLog audit = new AuditLog(() -> "a", InstantSource.system());
        caller = new AccessControl(served, audit, null, false, false).caller(null, "127.0.0.1", true, Tenant.ANONYMOUS);
        tally = tally(Tally.FEW_KEYS);
    }

    @AfterEach
    void close() {
        served.close();
    }

    private Tally tally(long exactKeys) {
        return new Tally(store, served.replica().overdue(), RANGES, exactKeys);
    }

    private static byte[] key(int number) {
        return ("k" + (10_000_000 + number)).getBytes(US_ASCII);
    }

    private void submit(Write write) {
        CompletableFuture<Outcome> ended = new CompletableFuture<>();
        served.replica().submit(write.command(caller.sender()), Durability.ACCEPTED, Long.MAX_VALUE, ended::complete);
        assertThat(ended.join()).isInstanceOf(Outcome.Committed.class);
    }

    private void change(int from, int to, IntFunction<Action> actions) {
        byte[] value = new byte[100];
        Write write = new Write();
        for (int i = from; i < to; i++) {
            Action action = actions.apply(i);
            switch (action) {
                case NONE -> {}
                case PUT -> write.put(key(i), value);
                case PUT_SOON -> write.put(key(i), value, SOON);
                case PUT_LATE -> write.put(key(i), value, LATE);
                case DELETE -> write.delete(key(i));
            }
            if (action != Action.NONE && (i < GAP_START || i >= GAP_END)) {
                live.set(i, action != Action.DELETE);
                expiring.set(i, action == Action.PUT_SOON || action == Action.PUT_LATE);
                soon.set(i, action == Action.PUT_SOON);
            }
            if (write.size() == 2000 || (i == to - 1 && write.size() > 0)) {
                submit(write);
                write = new Write();
            }
        }
    }

    private void deleteRange(int from, int to) {
        submit(new Write().deleteRange(new KeyRange(key(from), key(to))));
        List.of(live, expiring, soon).forEach(keys -> keys.clear(from, to));
    }

    private void expire() {
        simulated.clock().advance(SOON.multipliedBy(2));
        live.andNot(soon);
        expiring.andNot(soon);
        soon.clear();
    }

    private KeyCount truth() {
        return new KeyCount(live.cardinality(), expiring.cardinality());
    }

    private KeyCount count() {
        tally.begin(tally.now());
        for (steps = 1; ; steps++) {
            KeyCount count = tally.step();
            if (count != null) {
                return count;
            }
        }
    }

    private void assertClose() {
        KeyCount count = count();
        assertThat(count.keys()).isCloseTo(truth().keys(), withinPercentage(5));
        assertThat(count.expires()).isCloseTo(truth().expires(), withinPercentage(5));
    }

    @ParameterizedTest
    @ValueSource(longs = {Tally.SMALL_BYTES, 1500})
    void smallCountsAreExactAfterEveryKindOfChange(long bytesMax) {
        tally.limitTo(bytesMax);
        change(0, 10_000, _ -> Action.PUT);
        for (int round = 0; round < Seeds.count(500); round++) {
            int from = random.nextInt(10_000);
            int to = from + 1 + random.nextInt(1 << random.nextInt(12));
            switch (random.nextInt(20)) {
                case 0 -> expire();
                case 1 -> store.flush();
                case 2, 3 -> deleteRange(from, to);
                default -> change(from, to, _ -> Action.values()[random.nextInt(Action.values().length)]);
            }
            if (random.nextBoolean()) {
                assertThat(count()).as("round %d", round).isEqualTo(truth());
                assertThat(tally.sizeBytes()).isBetween(1L, bytesMax);
            }
        }
    }

    @Test
    void aCountGivesUpMemoryBetweenAnyTwoSteps() {
        change(0, 10_000, _ -> Action.PUT);
        for (int round = 0; round < Seeds.count(300); round++) {
            for (int i = 0; i < 8; i++) {
                int from = random.nextInt(10_000);
                change(
                        from,
                        from + 1 + random.nextInt(200),
                        _ -> Action.values()[random.nextInt(Action.values().length)]);
            }
            tally.begin(tally.now());
            KeyCount count = null;
            while (count == null) {
                tally.limitTo(random.nextInt(12) == 0 ? 500 + random.nextInt(4000) : Tally.SMALL_BYTES);
                count = tally.step();
            }
            assertThat(count).as("round %d", round).isEqualTo(truth());
        }
    }

    @Test
    @Tag("proof")
    void aLargeCountIsExactUpToItsLimitAndReadsOnlyTheKeysNearAChange() {
        tally = tally(300_000);
        tally.limitTo(1 << 20);
        change(0, 300_500, i -> i % 7 == 0 ? Action.PUT_LATE : Action.PUT);
        store.flush();
        assertThat(count()).isEqualTo(truth());

        change(0, 300_500, i -> i % 30_000 == 1 ? Action.DELETE : Action.NONE);
        assertThat(count()).isEqualTo(truth());
        assertThat(steps).isLessThan(12);

        change(300_500, 400_000, _ -> Action.PUT);
        assertClose();
        assertThat(tally.sizeBytes()).as("an estimate has no stretches").isZero();

        deleteRange(1000, 101_000);
        assertThat(count()).isEqualTo(truth());
    }

    @Test
    void aCountOfACertainMomentMissesLaterWrites() {
        ReadPool pool = new ReadPool(disk::add, 100);
        KeyCounter counter = new KeyCounter(pool, served::nanos);
        ReadTerms terms = new ReadTerms(Consistency.STALE, null, null, served.nanos() + SOON.toNanos());
        Reading reading = new Reading(caller, served.replica(), pool, terms, new Reader(true));
        List<CompletableFuture<KeyCount>> counts = new ArrayList<>();
        for (int keys = 1000; keys <= 3000; keys += 1000) {
            change(0, keys, _ -> Action.PUT);
            counts.add(counter.countNow(reading, RANGES, 0));
        }
        deleteRange(0, 3000);

        while (!disk.isEmpty()) {
            disk.remove().run();
        }

        assertThat(counts).map(count -> count.resultNow().keys()).containsExactly(1000L, 2000L, 3000L);
    }

    @Test
    void theKeysOfSeveralRangesAreOfOneMoment() {
        change(0, 1, _ -> Action.PUT);
        List<byte[]> found = new ArrayList<>();
        class Keys extends Request implements KeysReader {
            @Override
            public List<KeyRange> ranges() {
                return RANGES;
            }

            @Override
            public boolean key(byte[] key, Supplier<KeyType> type) {
                submit(new Write().delete(key).put(KeyCounterTest.key(GAP_END), key));
                return found.add(key);
            }

            @Override
            public void restart() {
                found.clear();
            }

            @Override
            public Runnable end() {
                return () -> answer = "done";
            }
        }
        Keys keys = new Keys();

        service.keys(caller, 0, new ReadTerms(Consistency.STALE, null, null, served.nanos() + SOON.toNanos()), keys);
        while (!disk.isEmpty()) {
            disk.remove().run();
        }

        assertThat(keys.answer).isEqualTo("done");
        assertThat(found).containsExactly(key(0));
    }

    @Test
    void aSmallCountReadsOnlyTheKeysNearAChange() {
        change(0, 20_000, i -> i == 7 ? Action.PUT_SOON : Action.PUT);
        count();
        assertThat(steps).isGreaterThan(35);
        count();
        assertThat(steps).isEqualTo(1);

        change(15_000, 15_001, _ -> Action.DELETE);
        deleteRange(9000, 9010);
        expire();
        assertThat(count()).isEqualTo(new KeyCount(19_488, 0));
        assertThat(steps).isLessThan(8);
    }

    @Test
    @Tag("proof")
    void aCountIsExactAgainAtOneHundredThousandKeys() {
        change(0, 100_500, _ -> Action.PUT);
        assertThat(count()).isEqualTo(new KeyCount(100_000, 0));
        change(100_500, 120_000, i -> i < 100_600 ? Action.PUT_LATE : Action.PUT);
        assertClose();
        change(0, 120_000, i -> i < 101 || i >= 100_600 ? Action.DELETE : Action.NONE);
        assertThat(count()).isEqualTo(new KeyCount(99_999, 100));
        change(0, 1, _ -> Action.PUT);
        assertThat(count()).isEqualTo(new KeyCount(100_000, 100));
    }

    @Test
    @Tag("proof")
    void largeCountsAreWithinFivePercentAndAreKeptWhileFewKeysChange() {
        int keys = 1_000_000;
        change(0, keys, i -> i % 50_000 == 0 ? Action.PUT_LATE : Action.PUT);
        store.flush();
        assertClose();
        count();
        assertThat(steps).isEqualTo(1);
        change(keys, keys + 1000, i -> i % 100 == 0 ? Action.PUT_LATE : Action.PUT);
        assertClose();
        assertThat(steps).isLessThan(8);
        tally = tally(Tally.FEW_KEYS);
        count();
        assertThat(steps).as("a first count skips blocks").isLessThan(keys / 512);

        change(0, keys, _ -> random.nextInt(10) == 0 ? Action.PUT_SOON : Action.NONE);
        assertClose();
        change(0, keys, _ -> random.nextInt(5) == 0 ? Action.PUT : Action.NONE); // Leaves stale deadline rows.
        assertClose();
        for (int from = 0; from < keys; from += 1000) {
            deleteRange(from, from + 1 + random.nextInt(600));
        }
        assertClose();
        expire();
        assertClose();
        change(0, keys / 2, i -> i / 300 % 2 == 0 ? Action.DELETE : Action.NONE);
        store.flush();
        assertClose();

        deleteRange(0, keys);
        change(0, 150_000, i -> i % 4 == 0 ? Action.PUT : Action.PUT_SOON);
        assertClose();
        expire();
        assertThat(count()).isEqualTo(truth());
    }

    @Test
    @Tag("proof")
    void aFewDeadlinesAreCountedAmongManyThatWereRemoved() {
        int keys = 900_000;
        change(0, keys, _ -> Action.PUT_LATE);
        store.flush();
        change(0, keys, i -> i % 150_000 == 100_000 ? Action.NONE : Action.PUT);
        assertThat(count().expires()).isEqualTo(6);
        change(1, 2, _ -> Action.PUT_LATE);
        simulated.clock().advance(Duration.ofMinutes(1)); // A costly count is kept for so long.
        assertThat(count().expires()).isEqualTo(7);
    }

    /** Writes keys between the two ranges. Their deadlines are in another order than the keys. */
    private void putForeignDeadlines(int keys) {
        String prefix = new String(key(GAP_START), US_ASCII);
        for (int from = 0; from < keys; from += 2000) {
            Write write = new Write();
            for (int i = from; i < from + 2000; i++) {
                write.put(
                        (prefix + i).getBytes(US_ASCII), new byte[1], LATE.plusMillis(random.nextInt(keys) - keys / 2));
            }
            submit(write);
        }
    }

    @Test
    @Tag("proof")
    void aFewDeadlinesAreCountedBesideMillionsInOtherRanges() {
        int foreign = 2_000_000;
        change(0, 120_000, i -> i % 1000 == 0 || i == GAP_START - 1 || i == GAP_END ? Action.PUT_LATE : Action.PUT);
        putForeignDeadlines(foreign);
        store.flush();
        assertThat(count().expires()).isEqualTo(truth().expires());
        assertThat(steps).as("the other keys are not read").isLessThan(foreign / 512 / 4);
    }

    @Test
    @Tag("proof")
    void keysThatAreRenewedDuringACountAreCountedOnce() {
        change(0, 120_000, i -> i < 1000 ? Action.PUT_LATE : Action.PUT);
        putForeignDeadlines(20_000);
        KeyCount count = null;
        tally.begin(tally.now());
        for (steps = 0; count == null; steps++) {
            simulated.clock().advance(Duration.ofSeconds(1));
            change(steps % 10 * 100, steps % 10 * 100 + 100, _ -> Action.PUT_LATE);
            count = tally.step();
        }
        assertThat(count.expires()).isEqualTo(1000);
    }

    @Test
    @Tag("proof")
    void aCountEndsAndIsCloseAlthoughAnotherRangeGetsDeadlinesFasterThanItReadsThem() {
        change(0, 120_000, i -> i < 20_000 ? Action.PUT_LATE : Action.PUT);
        String prefix = new String(key(GAP_START), US_ASCII);
        KeyCount count = null;
        tally.begin(tally.now());
        for (steps = 0; count == null; steps++) {
            assertThat(steps).isLessThan(3000);
            simulated.clock().advance(Duration.ofMillis(1));
            Write write = new Write();
            for (int i = 0; i < 520; i++) {
                write.put((prefix + steps + "/" + i).getBytes(US_ASCII), new byte[1], SOON);
            }
            submit(write);
            count = tally.step();
        }
        assertThat(count.expires()).isCloseTo(truth().expires(), withinPercentage(5));
    }

    @Test
    void aFailedCountIsNotKept() {
        change(0, 2000, _ -> Action.PUT);
        tally.begin(tally.now());
        assertThat(tally.step()).isNull();
        store.close();
        assertThatThrownBy(tally::step).isInstanceOf(StoreException.class);
        assertThatThrownBy(this::count).isInstanceOf(StoreException.class);
    }

    private class Reader extends Request implements CountsReader {
        final boolean needsNew;
        boolean isOld;

        Reader(boolean needsNew) {
            this.needsNew = needsNew;
            long deadline = served.nanos() + SOON.toNanos();
            service.count(caller, new ReadTerms(Consistency.STALE, null, null, deadline), this);
        }

        @Override
        public List<List<KeyRange>> ranges() {
            return List.of(RANGES);
        }

        @Override
        public boolean needsNew() {
            return needsNew;
        }

        @Override
        public void getsOldCount() {
            isOld = true;
        }

        @Override
        public void counts(List<KeyCount> counts) {
            answer = Long.toString(counts.getFirst().keys());
        }
    }

    private abstract static class Request implements ReadRequest {
        String answer = "";

        @Override
        public void failed(ServiceException failure) {
            answer = String.valueOf(failure.getMessage());
        }

        @Override
        public Executor suspend() {
            return Runnable::run;
        }

        @Override
        public long memoryFor(int valueBytes) {
            return 0;
        }

        @Override
        public void withMemory(long bytes, Runnable then) {
            then.run();
        }
    }

    @Test
    void requestsShareOneCount() {
        change(0, 1000, _ -> Action.PUT);
        List<Reader> readers = new ArrayList<>();
        for (int i = 0; i < 50; i++) {
            readers.add(new Reader(true));
        }
        assertThat(disk).hasSize(1);
        while (!disk.isEmpty()) {
            disk.remove().run();
        }
        assertThat(readers).allMatch(reader -> reader.answer.equals("1000"));
    }

    @Test
    void onlyALimitedNumberOfCountsOutlastTheirRequests() {
        long[] nanos = {served.nanos()};
        Deque<Runnable> turns = new ArrayDeque<>();
        ReadPool pool = new ReadPool(turns::add, 1000);
        KeyCounter counter = new KeyCounter(pool, () -> nanos[0] += 10_000_000);
        change(0, 3000, _ -> Action.PUT);
        for (int i = 0; i < 200; i++) {
            KeyRange range = new KeyRange(key(i), null);
            Reader reader = new Reader(true) {
                @Override
                public List<List<KeyRange>> ranges() {
                    return List.of(List.of(range));
                }
            };
            ReadTerms terms = new ReadTerms(Consistency.STALE, null, null, nanos[0]);
            counter.count(new Reading(caller, served.replica(), pool, terms, reader), reader);
        }

        for (int i = turns.size(); i > 0; i--) {
            turns.remove().run();
        }

        assertThat(turns).hasSize(64);
        while (!turns.isEmpty() || !disk.isEmpty()) {
            (turns.isEmpty() ? disk : turns).remove().run();
        }
    }

    @Test
    void aCountOutlastsItsRequestsAndLaterOnesSeeLaterWrites() {
        // Each look at this clock takes a turn's time, so that a turn has one step.
        long[] nanos = {served.nanos()};
        ReadPool pool = new ReadPool(disk::add, 100);
        KeyCounter counter = new KeyCounter(pool, () -> nanos[0] += 10_000_000);
        change(0, 2000, _ -> Action.PUT);
        Reader patient = new Reader(true);
        Reader hasty = new Reader(false);
        Reader late = new Reader(true);
        Reader later = new Reader(true);
        disk.clear();
        for (Reader reader : List.of(patient, hasty, late, later)) {
            if (reader == later) {
                disk.remove().run();
                change(2000, 2001, _ -> Action.PUT);
            }
            long deadline = nanos[0] + (reader == hasty || reader == late ? 0 : SOON.toNanos());
            ReadTerms terms = new ReadTerms(Consistency.STALE, null, null, deadline);
            counter.count(new Reading(caller, served.replica(), pool, terms, reader), reader);
        }
        assertThat(hasty.answer).isEqualTo("0");
        assertThat(late.answer).contains("the count goes on");
        while (!disk.isEmpty()) {
            disk.remove().run();
        }
        assertThat(patient.answer).isEqualTo("2000");
        assertThat(later.answer).isEqualTo("2001");
        assertThat(List.of(patient, hasty, later))
                .filteredOn(reader -> reader.isOld)
                .containsExactly(hasty);
    }
}
