package dev.varve.testkit;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.storage.Cursor;
import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Order;
import dev.varve.storage.ReadBatch;
import dev.varve.storage.Snapshot;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.StoredKeys;
import dev.varve.storage.WriteBatch;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.IntFunction;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Reads of several keys give the device their blocks together, and then their values. */
@Timeout(120)
class ReadBatchTest {

    private static final StoreOptions OPTIONS = StoreOptions.defaults();
    private static final Set<CallKind> READS = Set.of(CallKind.READ, CallKind.READ_RESIDENT, CallKind.READ_AHEAD);

    private final SimulatedEnvironment machine = SimulatedEnvironment.create(1);
    private final SimulatedFileSystem files = machine.files();
    private final String thread = Thread.currentThread().getName();

    /** The reads and hints of the test's thread. */
    private final List<IoCall> calls = new ArrayList<>();

    private Store store = open();
    private int valueBytes;

    private Store open() {
        return Store.open(CheckedStore.DIRECTORY, OPTIONS, machine.environment());
    }

    @AfterEach
    void close() {
        files.faults().heal();
        store.close();
    }

    /** A block holds only a few such keys. */
    private static byte[] key(int number) {
        byte[] key = random(-1 - number, 200);
        System.arraycopy("%06d".formatted(number).getBytes(US_ASCII), 0, key, 0, 6);
        return key;
    }

    private byte[] value(int number) {
        return random(number, valueBytes);
    }

    private static byte[] random(int seed, int length) {
        byte[] bytes = new byte[length];
        new Random(seed).nextBytes(bytes);
        return bytes;
    }

    private static List<Integer> shuffled(int count) {
        List<Integer> numbers =
                new ArrayList<>(IntStream.range(0, count).boxed().toList());
        Collections.shuffle(numbers, new Random(count));
        return numbers;
    }

    private static List<byte[]> all(List<Integer> numbers, IntFunction<byte[]> bytes) {
        return numbers.stream().map(bytes::apply).toList();
    }

    /** Writes keys in a random order, and returns a sample in another one. Nothing is in memory afterwards. */
    private List<Integer> fill(int count, int bytes, int sample) {
        valueBytes = bytes;
        for (int number : shuffled(count + 1)) {
            store.write(new WriteBatch().put(key(number), value(number)), Durability.ACCEPTED);
        }
        store.flush();
        restart();
        files.watch(call -> {
            if (READS.contains(call.kind()) && call.thread().equals(thread)) {
                calls.add(call);
            }
        });
        return shuffled(count).subList(0, sample);
    }

    private void restart() {
        store.close();
        store = open();
        store.get(key(0)); // Opens the table.
        files.dropPageCache();
        calls.clear();
    }

    private void assertGetsAll(List<Integer> numbers) {
        assertThat(store.getAll(all(numbers, ReadBatchTest::key))).containsExactlyElementsOf(all(numbers, this::value));
    }

    private List<IoCall> hints(String suffix) {
        return calls.stream()
                .filter(FaultPlan.kinds(Set.of(CallKind.READ_AHEAD), suffix))
                .toList();
    }

    private Predicate<IoCall> own(CallKind kind) {
        return call -> call.kind() == kind && call.thread().equals(thread);
    }

    @ParameterizedTest
    @ValueSource(ints = {20, 1000})
    void aHundredColdKeysWaitAFewTimes(int bytes) {
        assertGetsAll(fill(2000, bytes, 100));
        assertThat(files.deviceWaits()).isBetween(1L, 15L);
        assertThat(hints(".table")).hasSizeGreaterThan(40);
    }

    @Test
    void aLongBatchGoesOnInWindows() {
        assertGetsAll(fill(2000, 1000, 2000));
        assertThat(files.deviceWaits()).isLessThan(100);
    }

    @Test
    void hintsStayABoundedWayAheadOfTheReads() {
        assertGetsAll(fill(60, 100_000, 60));
        long aheadBytes = 0;
        for (IoCall call : calls) {
            if (call.path().toString().endsWith(".log")) {
                aheadBytes = call.kind() == CallKind.READ_AHEAD ? aheadBytes + call.length() : 0;
                assertThat(aheadBytes).isLessThan((2 << 20) + 110_000);
            }
        }
        assertThat(files.deviceWaits()).isLessThan(20);
    }

    @Test
    void coldKeysAreFoundBehindManyHotOnes() {
        List<Integer> numbers = new ArrayList<>(Collections.nCopies(3000, 0));
        numbers.addAll(fill(2000, 1000, 100));
        assertGetsAll(numbers);
        assertThat(files.deviceWaits()).isLessThan(25);
    }

    @Test
    void keysInMemoryNeedOneCallForEachValueAndNoHint() {
        List<Integer> numbers = fill(300, 1000, 100);
        assertGetsAll(numbers);
        calls.clear();
        assertGetsAll(numbers);
        assertThat(calls).hasSize(100).allMatch(own(CallKind.READ_RESIDENT));
    }

    @Test
    void aSingleKeyGetsNoHint() {
        int number = fill(300, 1000, 1).getFirst();
        assertThat(store.get(key(number))).isEqualTo(value(number));
        assertThat(calls).isNotEmpty().allMatch(own(CallKind.READ));
    }

    @Test
    void lookupsWithoutValuesHintOnlyBlocks() {
        List<byte[]> keys = all(fill(2000, 1000, 100), ReadBatchTest::key);
        try (Snapshot now = store.snapshot()) {
            StoredKeys stored = StoredKeys.of(now);
            stored.reportMisses(ReadBatch.withValues(keys));
            assertThat(keys).allMatch(key -> stored.find(key, false) != null);
        }
        assertThat(files.deviceWaits()).isLessThan(15);
        assertThat(hints(".log")).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aCursorReadsItsValuesTogether(boolean readAhead) {
        fill(1000, 5000, 0);
        try (Snapshot now = store.snapshot();
                Cursor cursor = StoredKeys.of(now).keys(KeyRange.all(), Order.ASCENDING, readAhead)) {
            for (int number = 0; number < 200; number++) {
                assertThat(cursor.next()).isTrue();
                assertThat(cursor.value()).isEqualTo(value(number));
            }
        }
        assertThat(files.deviceWaits()).isLessThan(40);
        assertThat(hints(".log").stream().mapToLong(IoCall::length).sum()).isBetween(190 * 5000L, 300 * 5000L);
    }

    @Test
    void allKeysAreOfOneRevision() {
        List<Integer> numbers = fill(300, 1000, 100);
        byte[] last = key(numbers.getLast());
        try (Snapshot now = store.snapshot()) {
            store.delete(last);
            StoredKeys stored = StoredKeys.of(now);
            List<byte[]> keys = all(numbers, ReadBatchTest::key);
            stored.reportMisses(ReadBatch.withValues(keys));
            assertThat(keys).allMatch(key -> stored.key(key, Integer.MAX_VALUE, false) != null);
        }
        assertThat(files.deviceWaits()).isLessThan(15);
        assertThat(store.getAll(List.of(last, key(numbers.getFirst()), last)))
                .containsExactly(null, value(numbers.getFirst()), null);
    }

    // ---- Faults ----

    @Test
    void refusedHintsOnlyCostTimeAndAreNotRepeatedForEachKey() {
        List<Integer> numbers = fill(2000, 1000, 100);
        files.faults().failFrom(own(CallKind.READ_AHEAD), 1, FaultPlan::inputOutputError);
        assertGetsAll(numbers);
        assertThat(files.deviceWaits()).isGreaterThan(80);
        assertThat(hints("")).hasSizeBetween(100, 1000);
    }

    @Test
    void aFailureOfAnyHintOrProbeOrWaitIsHarmless() {
        List<Integer> numbers = fill(100, 1000, 8);
        Predicate<IoCall> ofPrefetch = own(CallKind.READ_AHEAD)
                .or(own(CallKind.READ_RESIDENT))
                .or(own(CallKind.READ).and(call -> call.length() == 1));
        AtomicBoolean failed = new AtomicBoolean(true);
        int nth = 0;
        while (failed.getAndSet(false)) {
            files.faults().failOnce(ofPrefetch, ++nth, () -> {
                failed.set(true);
                return FaultPlan.inputOutputError();
            });
            assertGetsAll(numbers);
            files.faults().heal();
            restart();
        }
        assertThat(nth).isGreaterThan(3 * numbers.size());
    }

    @Test
    void anUnreadableValueFailsOnlyTheReadsThatNeedIt() {
        List<Integer> numbers = fill(300, 5000, 20);
        store.get(key(numbers.getLast()));
        IoCall read = calls.getLast();
        files.dropPageCache();
        files.faults()
                .failFrom(
                        call -> call.path().equals(read.path()) && call.position() == read.position(),
                        1,
                        FaultPlan::inputOutputError);

        List<byte[]> keys = all(numbers, ReadBatchTest::key);
        try (Snapshot now = store.snapshot()) {
            StoredKeys stored = StoredKeys.of(now);
            stored.reportMisses(ReadBatch.withValues(keys));
            assertThat(keys.subList(0, 19)).allMatch(key -> stored.key(key, Integer.MAX_VALUE, false) != null);
        }
        assertThatThrownBy(() -> store.getAll(keys))
                .isInstanceOfSatisfying(
                        StoreException.class, e -> assertThat(e.kind()).isEqualTo(StoreException.Kind.CORRUPTION));
    }

    @Test
    void aSystemWithoutHintsIsAskedOnce() {
        valueBytes = 1000;
        List<Integer> numbers = shuffled(300);
        numbers.forEach(number -> store.put(key(number), value(number)));
        files.setResidentReads(false);
        long before = files.calls(Set.of(CallKind.READ_RESIDENT));
        assertGetsAll(numbers);
        assertThat(files.calls(Set.of(CallKind.READ_RESIDENT)) - before).isEqualTo(1);
    }
}
