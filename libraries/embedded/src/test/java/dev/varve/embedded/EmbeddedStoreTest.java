package dev.varve.embedded;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import dev.varve.sequencer.LocalSequencer;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.SequencerLimits;
import dev.varve.sequencer.Write;
import dev.varve.sequencer.operations.Expiry;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.storage.Change;
import dev.varve.storage.Changes;
import dev.varve.storage.CompactedException;
import dev.varve.storage.Cursor;
import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Lookup;
import dev.varve.storage.Order;
import dev.varve.storage.Snapshot;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.StoredCursor;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.format.DeadlineRow;
import dev.varve.storage.format.Frames;
import dev.varve.storage.index.IndexKey;
import dev.varve.storage.versions.RangeReader;
import dev.varve.testkit.CallKind;
import dev.varve.testkit.CheckedStore;
import dev.varve.testkit.FaultPlan;
import dev.varve.testkit.SimulatedEnvironment;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Function;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

@Timeout(60)
class EmbeddedStoreTest {

    private static final StoreOptions OPTIONS = StoreOptions.defaults()
            .withSegmentBytes(1 << 20)
            .withMaxBatchBytes(1 << 19)
            .withLogRetentionBytes(64 << 20);
    private static final byte[] KEY = bytes("key");
    private static final byte[] OTHER = bytes("other");
    private static final byte[] LARGE = bytes("large");

    private final SimulatedEnvironment machine = SimulatedEnvironment.create(1);

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }

    private EmbeddedStore open() {
        return EmbeddedStore.open(CheckedStore.DIRECTORY, OPTIONS, machine.environment());
    }

    private static StoreException.Kind kindOf(Runnable write) {
        try {
            write.run();
            throw new AssertionError("the write was made");
        } catch (StoreException e) {
            return e.kind();
        }
    }

    /** Stores sets with one member as a server would. The second one expires after a minute. */
    private void storeSets() {
        Write write = new Write();
        for (byte[] key : List.of(KEY, OTHER)) {
            write.add(new NewCollection(key, KeyType.SET));
        }
        write.add(new Operation.Expire(OTHER, Expiry.in(60_000_000), Operation.Expire.Deadlines.ALWAYS, null));
        storeAsServer(write);
    }

    private void storeAsServer(Write write) {
        try (Store store = Store.open(CheckedStore.DIRECTORY, OPTIONS, machine.environment());
                LocalSequencer sequencer = new LocalSequencer(store, Thread::startVirtualThread)) {
            CompletableFuture<Outcome> outcome = new CompletableFuture<>();
            sequencer.submit(write.command(Sender.SYSTEM), Durability.MAJORITY, outcome::complete);
            assertThat(outcome.join()).isInstanceOf(Outcome.Committed.class);
        }
    }

    @SuppressWarnings("ArrayRecordComponent") // Never compared.
    private record NewCollection(byte[] key, KeyType type) implements Operation.OnKey {
        @Override
        public Result apply(KeyView view) {
            view.create(key, type).add(bytes("member"), new byte[0]);
            return Result.of(true);
        }
    }

    @Test
    void cursorsAndChangesShowEachCollectionWithItsType() {
        List<String> types = List.of("hash", "list", "set", "stream", "zset");
        Write write = new Write();
        types.forEach(
                type -> write.add(new NewCollection(bytes(type), KeyType.valueOf(type.toUpperCase(Locale.ROOT)))));
        storeAsServer(write);
        try (EmbeddedStore store = open();
                Changes changes = store.changes(0);
                Snapshot now = store.snapshot();
                Cursor entries = store.range(KeyRange.all());
                Cursor keys = now.keys(KeyRange.all(), Order.ASCENDING)) {
            for (Cursor cursor : List.of(entries, keys)) {
                for (String type : types) {
                    assertThat(cursor.next()).isTrue();
                    assertThat(cursor.key()).isEqualTo(bytes(type));
                    assertThat(cursor.type()).isEqualTo(type);
                    assertThatThrownBy(cursor::value).hasMessageStartingWith("wrong-type: the key holds a " + type);
                }
            }
            assertThat(changes.next()).isTrue();
            assertThat(changes.changes()).isEmpty();
            assertThat(changes.collections())
                    .extracting(Changes.ChangedCollection::type)
                    .isEqualTo(types);
        }
    }

    @Test
    void aCollectionHasNoValueButCanBeListedAndReplaced() {
        storeSets();
        try (EmbeddedStore store = open()) {
            store.stopSweeps();
            for (Runnable use : List.<Runnable>of(
                    () -> store.get(KEY),
                    () -> store.get(OTHER),
                    () -> store.getAll(List.of(LARGE, KEY)),
                    () -> store.valueLength(KEY),
                    () -> store.increment(KEY, 1),
                    () -> store.update(new Update().ifValue(KEY, KEY).delete(KEY)))) {
                assertThatThrownBy(use::run).hasMessageMatching("wrong-type: .* holds a set, not a string");
            }
            assertThat(store.collections(KeyRange.all(), 10))
                    .extracting(set -> new String(set.key(), UTF_8) + " " + set.type() + " " + set.size())
                    .containsExactly("key set 1", "other set 1");

            machine.clock().advance(Duration.ofSeconds(61));
            assertThat(store.get(OTHER)).isNull();
            assertThat(store.collection(OTHER)).isNull();
            long revision = Objects.requireNonNull(store.collection(KEY)).revision();
            assertThat(store.update(new Update().ifRevision(KEY, revision).put(KEY, OTHER))
                            .applied())
                    .isTrue();
            assertThat(store.get(KEY)).isEqualTo(OTHER);
        }
    }

    /** Stores a chunked string of zeros that ends with its key, and returns it. */
    private byte[] storeChunked(String key, int length) {
        storeAsServer(new Write().add(new Operation.WriteAt(bytes(key), length - key.length(), bytes(key))));
        return bytes("\0".repeat(length - key.length()) + key);
    }

    @Test
    void aChunkedStringIsReadWholeAsOfEachSnapshot() {
        byte[] key = bytes("large");
        byte[] value = storeChunked("large", 300_000);
        try (EmbeddedStore store = open()) {
            store.put(bytes("z"), KEY);
            assertThat(store.reader().newest().find(key, false).isHead()).isTrue();
            assertThat(store.get(key)).isEqualTo(value);
            assertThat(store.valueLength(key)).isEqualTo(value.length);
            assertThat(store.lookup(key)).isSameAs(Lookup.COLD);
            assertThat(store.collection(key)).isNull();
            Cursor all;
            try (Snapshot before = store.snapshot()) {
                store.deleteRange(KeyRange.all());
                assertThat(before.get(key)).isEqualTo(value);
                all = before.range(KeyRange.all(), Order.ASCENDING);
                try (Cursor keys = before.keys(KeyRange.all(), Order.DESCENDING)) {
                    assertThat(keys.next()).isTrue();
                    assertThat(keys.next()).isTrue();
                    assertThat(keys.key()).isEqualTo(key);
                    assertThatThrownBy(keys::value).isInstanceOf(IllegalStateException.class);
                    assertThat(keys.next()).isFalse();
                }
            }
            store.compact();
            try (all) {
                assertThat(all.longValueAhead()).isEqualTo(value.length);
                assertThat(all.hasBuffered()).isFalse();
                assertThat(all.next()).isTrue();
                assertThat(all.value()).isEqualTo(value);
                assertThat(all.next()).isTrue();
                assertThat(all.value()).isEqualTo(KEY);
                assertThat(all.next()).isFalse();
            }
        }
    }

    @Test
    void aCursorRepeatsAChunkedStringThatItCouldNotRead() {
        storeSets();
        byte[] value = bytes("x".repeat(300_000));
        storeAsServer(new Write().add(new Operation.WriteAt(LARGE, 0, value)));
        try (EmbeddedStore store = open();
                Cursor all = store.range(KeyRange.all())) {
            assertThat(all.longValueAhead()).as("a set is ahead").isZero();
            assertThat(all.next()).isTrue();
            assertThat(all.longValueAhead()).isEqualTo(value.length);
            machine.files().faults().failFrom(FaultPlan.kinds(Set.of(CallKind.READ)), 1, FaultPlan::inputOutputError);
            assertThatThrownBy(all::next).isInstanceOf(StoreException.class);
            machine.files().faults().heal();
            assertThat(all.next()).isTrue();
            assertThat(all.value()).isEqualTo(value);
        }
    }

    /** The clock stands still, so the sweeper makes no pass. */
    @Test
    void aPutOrDeleteOfAChunkedStringDeletesItsChunks() {
        storeChunked("large", 100_000);
        storeChunked("larger", 100_000);
        try (EmbeddedStore store = open()) {
            assertThat(hasRows(store)).isTrue();
            store.put(LARGE, KEY);
            store.delete(bytes("larger"));
            while (hasRows(store)) {
                LockSupport.parkNanos(1_000_000);
            }
            assertThat(store.get(LARGE)).isEqualTo(KEY);
        }
    }

    private static boolean hasRows(Store store) {
        try (StoredCursor rows = store.reader().newest().rows(bytes("l"), bytes("m"), Order.ASCENDING, false)) {
            return rows.next();
        }
    }

    @Test
    void aChunkedStringExpires() {
        storeChunked("large", 100_000);
        storeAsServer(new Write()
                .add(new Operation.Expire(LARGE, Expiry.in(60_000_000), Operation.Expire.Deadlines.ALWAYS, null)));
        try (EmbeddedStore store = open()) {
            store.stopSweeps();
            assertThat(store.find(LARGE).deadlineMicros()).isPositive();
            machine.clock().advance(Duration.ofSeconds(61));
            assertThat(store.get(LARGE)).isNull();
        }
    }

    @Test
    void changesHaveEachValueOfAnEditedString() {
        List<String> written = new ArrayList<>();
        storeSets();
        for (int i = 0; i < 5; i++) {
            storeAsServer(new Write().add(new Operation.WriteAt(LARGE, 100_000 - 20_000 * i, bytes("x"))));
            written.add("100001 " + (i + 1));
        }
        try (EmbeddedStore store = open();
                Changes changes = store.changes(0, key -> key[0] == 'l')) {
            store.delete(LARGE);
            store.compact();
            List<String> seen = new ArrayList<>();
            while (changes.next() && changes.changes().getFirst() instanceof Change.Put(var _, byte[] value)) {
                seen.add(value.length + " "
                        + new String(value, UTF_8).replace("\0", "").length());
            }
            assertThat(seen).isEqualTo(written);
        }
    }

    @Test
    void getAllReturnsWhatGetWouldInTheOrderOfTheKeys() {
        storeChunked("large", 100_000);
        try (EmbeddedStore store = open()) {
            store.stopSweeps();
            store.put(KEY, bytes("kept"));
            store.put(OTHER, bytes("brief"), Duration.ofSeconds(1));
            List<byte[]> keys = List.of(OTHER, LARGE, bytes("missing"), KEY, KEY);
            byte[] large = store.get(LARGE);
            assertThat(large).hasSize(100_000);
            assertThat(store.getAll(keys)).containsExactly(bytes("brief"), large, null, bytes("kept"), bytes("kept"));
            machine.clock().advance(Duration.ofSeconds(2));
            assertThat(store.getAll(keys)).containsExactly(null, large, null, bytes("kept"), bytes("kept"));
            assertThat(store.getAll(List.of())).isEmpty();
        }
    }

    @Test
    void aPlainStoreShowsTheKeyOfAChunkedStringAndSaysWhoReadsIt() {
        storeChunked("large", 100_000);
        try (Store store = Store.open(CheckedStore.DIRECTORY, OPTIONS, machine.environment());
                Changes changes = store.changes(0, key -> key[0] == 'l');
                Cursor all = store.range(KeyRange.all())) {
            assertThat(all.longValueAhead()).isZero();
            assertThat(all.next()).isTrue();
            assertThat(all.key()).isEqualTo(LARGE);
            assertThat(changes.next()).isTrue();
            for (Runnable read : List.<Runnable>of(
                    all::value, changes::changes, () -> store.get(LARGE), () -> store.valueLength(LARGE))) {
                assertThatThrownBy(read::run).hasMessageMatching("wrong-type: .* as an EmbeddedStore");
            }
            assertThat(all.isString()).isTrue();
            store.delete(LARGE);
            assertThat(changes.next()).isTrue();
            assertThat(changes.changes()).singleElement().isInstanceOf(Change.Delete.class);
        }
    }

    @Test
    void changesEndAtAChunkedStringThatIsNoLongerKeptOrExceedsTheValueLimit() {
        storeChunked("large", 90_000);
        byte[] value = storeChunked("large", 100_000);
        System.arraycopy(LARGE, 0, value, 90_000 - LARGE.length, LARGE.length);
        storeChunked("larger", 300_000);
        try (EmbeddedStore store = open()) {
            store.flush();
        }
        try (EmbeddedStore store = EmbeddedStore.open(
                        CheckedStore.DIRECTORY, OPTIONS.withMaxValueBytes(200_000), machine.environment());
                Changes overtaken = store.changes(0, key -> key[0] == 'l')) {
            long oldest = catchThrowableOfType(CompactedException.class, overtaken::next)
                    .oldest();
            assertThatThrownBy(overtaken::next).isInstanceOf(CompactedException.class);
            assertThat(overtaken.position()).isEqualTo(oldest - 1);
            try (Changes later = store.changes(oldest, key -> key[0] == 'l')) {
                assertThat(later.next()).isTrue();
                assertThat(((Change.Put) later.changes().getFirst()).value()).isEqualTo(value);
                assertThatThrownBy(later::next).hasMessageContaining("maxValueBytes");
            }
            assertThat(store.get(bytes("larger"))).hasSize(300_000);
        }
    }

    @Test
    void countersAreTextAndSurvive() {
        try (EmbeddedStore store = open()) {
            assertThat(store.increment(KEY, 5)).isEqualTo(5);
            assertThat(store.increment(KEY, -7)).isEqualTo(-2);
            assertThat(store.get(KEY)).isEqualTo(bytes("-2"));
        }
        try (EmbeddedStore store = open()) {
            assertThat(store.increment(KEY, 1)).isEqualTo(-1);

            store.put(KEY, bytes("one"));
            assertThat(kindOf(() -> store.increment(KEY, 1))).isEqualTo(StoreException.Kind.NOT_A_NUMBER);
            store.put(KEY, bytes(Long.toString(Long.MAX_VALUE)));
            assertThat(kindOf(() -> store.increment(KEY, 1))).isEqualTo(StoreException.Kind.OUT_OF_RANGE);
        }
    }

    @Test
    void keysEndWhileTheStoreIsOpenAndWhenItIsOpenedAgain() throws Exception {
        try (EmbeddedStore store = open()) {
            store.put(KEY, KEY, Duration.ofMinutes(1));
            store.put(OTHER, OTHER, Duration.ofMinutes(2));
            long last = store.put(bytes("stays"), KEY);
            try (Changes changes = store.changes(last)) {
                machine.clock().advance(Duration.ofSeconds(61));
                assertThat(changes.next(Duration.ofSeconds(50))).isTrue();
                assertThat(changes.changes())
                        .singleElement()
                        .isInstanceOfSatisfying(
                                Change.Expire.class,
                                end -> assertThat(end.key()).isEqualTo(KEY));
            }
            assertThat(store.get(KEY)).isNull();
            assertThat(store.get(OTHER)).isEqualTo(OTHER);
        }
        machine.clock().advance(Duration.ofMinutes(1));
        try (EmbeddedStore store = open();
                Changes changes = store.changes(store.revision())) {
            while (store.get(OTHER) != null) {
                changes.next(Duration.ofSeconds(50));
            }
            assertThat(store.get(bytes("stays"))).isEqualTo(KEY);
        }
    }

    @Test
    void anUpdateIsMadeAsAWholeOrNotAtAll() {
        try (EmbeddedStore store = open()) {
            long first = store.put(KEY, KEY);
            UpdateResult made = store.update(new Update()
                    .ifRevision(KEY, first)
                    .ifValue(KEY, KEY)
                    .ifAbsent(OTHER)
                    .put(OTHER, OTHER)
                    .increment(bytes("a"), 1)
                    .increment(bytes("b"), 2)
                    .deleteRange(KeyRange.prefix(KEY)));
            assertThat(made).isEqualTo(new UpdateResult(first + 1, List.of(1L, 2L), -1, 0));
            assertThat(made.applied()).isTrue();

            UpdateResult refused = store.update(
                    new Update().ifExists(OTHER).ifAbsent(OTHER).put(KEY, KEY).increment(bytes("a"), 1));
            assertThat(refused).isEqualTo(new UpdateResult(0, List.of(), 1, first + 1));
            assertThat(refused.applied()).isFalse();
            assertThat(store.get(KEY)).isNull();
            assertThat(store.get(bytes("a"))).isEqualTo(bytes("1"));
        }
    }

    @Test
    void aKeyMayNotOccurTwice() {
        try (EmbeddedStore store = open()) {
            Update twice = new Update().increment(KEY, 1).deleteRange(KeyRange.all());
            assertThat(kindOf(() -> store.update(twice))).isEqualTo(StoreException.Kind.INVALID_ARGUMENT);
            assertThatThrownBy(() -> store.updateAsync(twice, Durability.LEADER).join())
                    .isInstanceOf(CompletionException.class)
                    .hasRootCauseInstanceOf(StoreException.class);
        }
    }

    @Test
    void aRepeatedUpdateGetsTheFirstResult() {
        UpdateResult first;
        try (EmbeddedStore store = open()) {
            first = store.update(new Update().increment(KEY, 1).once(bytes("job 1")));
        }
        try (EmbeddedStore store = open()) {
            store.increment(KEY, 1);
            assertThat(store.update(new Update().increment(KEY, 1).once(bytes("job 1"))))
                    .isEqualTo(first);
            assertThat(store.get(KEY)).isEqualTo(bytes("2"));
            assertThat(kindOf(() -> store.update(new Update().increment(KEY, 2).once(bytes("job 1")))))
                    .isEqualTo(StoreException.Kind.REQUEST_REUSED);
        }
    }

    /** The thread that commits cannot wait for a commit, so callbacks have another one. */
    @Test
    void aCallbackMayWriteAndWait() {
        try (EmbeddedStore store = open()) {
            CompletableFuture<Long> counted = store.updateAsync(new Update().increment(KEY, 1), Durability.LEADER)
                    .thenApply(result -> store.increment(KEY, result.counters().getFirst()));
            CompletableFuture<Long> put = store.writeAsync(new WriteBatch().put(OTHER, OTHER), Durability.LEADER)
                    .thenApply(revision -> store.put(OTHER, KEY));
            assertThat(counted.join()).isEqualTo(2);
            assertThat(put.join()).isEqualTo(store.revision());
        }
    }

    @Test
    void manyThreadsCountRight() throws Exception {
        try (EmbeddedStore store = open();
                ExecutorService threads = Executors.newFixedThreadPool(8)) {
            List<Future<?>> writers = new ArrayList<>();
            for (int t = 0; t < 8; t++) {
                writers.add(threads.submit(() -> {
                    for (int i = 0; i < 200; i++) {
                        store.increment(KEY, 1);
                        store.write(new WriteBatch().put(OTHER, KEY), Durability.ACCEPTED);
                    }
                }));
            }
            for (Future<?> writer : writers) {
                writer.get();
            }
            assertThat(store.get(KEY)).isEqualTo(bytes("1600"));
        }
    }

    /** As in every store: asynchronous writes are refused, and blocking ones wait. */
    @Test
    void blockingWritersWaitForTheDisk() throws Exception {
        StoreOptions narrow = OPTIONS.withMaxPendingBytes(64 << 10);
        try (EmbeddedStore store = EmbeddedStore.open(CheckedStore.DIRECTORY, narrow, machine.environment());
                ExecutorService threads = Executors.newFixedThreadPool(8)) {
            List<Future<Long>> writers = new ArrayList<>();
            for (int i = 0; i < 200; i++) {
                byte[] key = bytes("key " + i);
                writers.add(threads.submit(() -> store.put(key, new byte[60 << 10])));
            }
            for (Future<Long> writer : writers) {
                assertThat(writer.get()).isPositive();
            }
        }
    }

    @Test
    void anOrdinaryStoreHasTheSameData() {
        try (Store store = Store.open(CheckedStore.DIRECTORY, OPTIONS, machine.environment())) {
            store.put(KEY, bytes("41"));
        }
        try (EmbeddedStore store = open()) {
            assertThat(store.increment(KEY, 1)).isEqualTo(42);
            store.put(OTHER, OTHER, Duration.ofMinutes(1));
        }
        try (Store store = Store.open(CheckedStore.DIRECTORY, OPTIONS, machine.environment())) {
            assertThat(store.get(KEY)).isEqualTo(bytes("42"));
            assertThat(store.keyVersion(OTHER).deadlineMicros()).isPositive();
        }
    }

    @Test
    void closingWaitsForCommandsThatReadTheDisk() {
        for (int round = 0; round < 5; round++) {
            try (EmbeddedStore store = open()) {
                store.put(KEY, new byte[10_000]);
            }
            machine.files().setResidentReads(false);
            EmbeddedStore store = open();
            List<CompletableFuture<UpdateResult>> updates = new ArrayList<>();
            for (int i = 0; i < 20; i++) {
                Update update = new Update().ifValue(KEY, new byte[10_000]).put(bytes("key " + i), OTHER);
                updates.add(store.updateAsync(update, Durability.LEADER));
            }
            store.close();
            assertThat(updates)
                    .allSatisfy(update -> assertThat(update).isCompletedWithValueMatching(UpdateResult::applied));
            machine.files().setResidentReads(true);
        }
    }

    @Test
    void aClosedStoreSaysSo() {
        EmbeddedStore store = open();
        CompletableFuture<Long> last = store.writeAsync(new WriteBatch().put(KEY, KEY), Durability.LEADER);
        store.close();
        store.close();
        assertThat(last).isCompletedWithValue(1L);
        assertThat(kindOf(() -> store.increment(KEY, 1))).isEqualTo(StoreException.Kind.CLOSED);
        assertThat(kindOf(() -> store.put(KEY, KEY))).isEqualTo(StoreException.Kind.CLOSED);
        assertThat(store.writeAsync(new WriteBatch().put(KEY, KEY), Durability.LEADER))
                .isCompletedExceptionally();
    }

    @Test
    void noReadSeesAKeyAfterItsDeadline() {
        List<Function<EmbeddedStore, Object>> reads = List.of(
                store -> store.get(KEY) == null,
                store -> store.keyRevision(KEY) == 0,
                store -> store.valueLength(KEY) == 0,
                store -> store.lookup(KEY).entry() == null,
                store -> store.lookupKeyRevision(KEY).orElse(0) == 0,
                store -> store.update(new Update().ifExists(KEY).delete(KEY)).failedCondition() == 0,
                store -> {
                    try (Cursor keys = store.range(KeyRange.all())) {
                        return !keys.next();
                    }
                },
                store -> {
                    try (Snapshot now = store.snapshot()) {
                        return now.get(KEY) == null;
                    }
                });
        try (EmbeddedStore store = open()) {
            for (int i = 0; i < reads.size(); i++) {
                store.put(KEY, KEY, Duration.ofHours(1));
                try (Snapshot before = store.snapshot()) {
                    machine.clock().advance(Duration.ofHours(1));
                    assertThat(reads.get(i).apply(store)).as("read %d", i).isEqualTo(true);
                    assertThat(before.get(KEY)).as("a snapshot keeps its keys").isEqualTo(KEY);
                }
            }
        }
    }

    private Store openPlain(Path directory) {
        return Store.openPlain(directory, OPTIONS, machine.environment());
    }

    @Test
    void aPlainStoreAndItsCheckpointServeNoExpiredKey() {
        try (EmbeddedStore store = open()) {
            store.put(KEY, KEY, Duration.ofMinutes(1));
            store.put(LARGE, LARGE, Duration.ofHours(1));
            store.write(new WriteBatch().put(OTHER, OTHER, 1), Durability.MAJORITY);
        }
        Path copy = CheckedStore.DIRECTORY.resolveSibling("copy");
        try (Store store = openPlain(CheckedStore.DIRECTORY);
                Snapshot before = store.snapshot()) {
            assertThat(store.get(KEY)).isEqualTo(KEY);
            store.checkpoint(copy);
            machine.clock().advance(Duration.ofMinutes(2));

            assertOnlyKeyHasExpired(store);
            assertThat(before.get(KEY)).isEqualTo(KEY);
            store.put(KEY, OTHER);
            assertThat(store.get(KEY)).isEqualTo(OTHER);
        }
        try (Store store = openPlain(copy)) {
            assertOnlyKeyHasExpired(store);
        }
    }

    private static void assertOnlyKeyHasExpired(Store store) {
        assertThat(store.get(KEY)).isNull();
        assertThat(store.find(KEY)).isEqualTo(Lookup.ABSENT);
        assertThat(store.lookup(KEY).entry()).isNull();
        assertThat(store.keyRevision(KEY)).isZero();
        assertThat(store.lookupKeyRevision(KEY).orElse(0)).isZero();
        assertThat(store.valueLength(KEY)).isZero();
        assertThat(store.get(OTHER)).as("the program's own deadline").isEqualTo(OTHER);
        assertThat(store.keyRevision(OTHER)).isEqualTo(3);
        try (Snapshot now = store.snapshot();
                Cursor all = store.range(KeyRange.all())) {
            assertThat(now.get(KEY)).isNull();
            List<byte[]> keys = new ArrayList<>();
            while (all.next()) {
                keys.add(all.key());
            }
            assertThat(keys).containsExactly(LARGE, OTHER);
        }
    }

    @Test
    void aPlainStoreHidesAnExpiredCollectionAndReportsItsExpiry() {
        storeSets();
        machine.clock().advance(Duration.ofMinutes(2));
        try (Store store = openPlain(CheckedStore.DIRECTORY);
                Changes changes = store.changes(0)) {
            assertThat(store.get(OTHER)).isNull();
            assertThat(store.lookup(OTHER).entry()).isNull();
            assertThatThrownBy(() -> store.get(KEY)).hasMessageContaining("collection");
            assertThat(changes.next()).isTrue();
            assertThat(changes.changes()).hasExactlyElementsOfTypes(Change.Expire.class);
            assertThat(changes.collections()).hasSize(1);
        }
    }

    @Test
    void theChangesOfAPlainStoreEndWithTheExpiryOfAKey() {
        try (EmbeddedStore store = open()) {
            store.put(KEY, KEY, Duration.ofMinutes(1));
            store.put(KEY, OTHER, Duration.ofMinutes(2));
        }
        machine.clock().advance(Duration.ofMinutes(3));
        try (Store store = openPlain(CheckedStore.DIRECTORY);
                Changes changes = store.changes(0)) {
            List<Change> all = new ArrayList<>();
            while (changes.next()) {
                all.addAll(changes.changes());
            }
            assertThat(all).hasExactlyElementsOfTypes(Change.Put.class, Change.Expire.class);
        }
    }

    @Test
    void aKeyWhoseDeadlineAProgramHasSetItselfNeverExpires() {
        try (EmbeddedStore store = open()) {
            store.write(new WriteBatch().put(KEY, bytes("41"), 1), Durability.MAJORITY);
            store.put(OTHER, OTHER, Duration.ofHours(1));
            machine.clock().advance(Duration.ofHours(1));

            assertThat(store.get(OTHER)).isNull();
            assertThat(store.increment(KEY, 1)).isEqualTo(42);
            assertThat(store.find(KEY).deadlineMicros()).isEqualTo(1);
        }
    }

    @Test
    void aProgramMayReuseItsArraysWhileTheNextWriteOfTheKeyIsPending() {
        try (EmbeddedStore store = open()) {
            byte[] reused = KEY.clone();
            CompletableFuture<Long> answered = new CompletableFuture<>();
            CompletableFuture<UpdateResult> conditional = new CompletableFuture<>();
            AtomicInteger syncs = new AtomicInteger();
            machine.files().watch(call -> {
                int sync = FaultPlan.ofRecords(CallKind.SYNC).test(call) ? syncs.incrementAndGet() : 0;
                if (sync == 1) {
                    var _ = store.updateAsync(
                            new Update().ifExists(KEY).put(KEY, bytes("second")), Durability.MAJORITY);
                } else if (sync == 2) {
                    answered.join();
                    reused[0]++;
                    var _ = store.updateAsync(
                                    new Update().ifValue(KEY, bytes("second")).put(OTHER, OTHER), Durability.MAJORITY)
                            .thenAccept(conditional::complete);
                }
            });
            store.submit(
                    new WriteBatch().put(reused, bytes("first")),
                    Durability.MAJORITY,
                    (revision, _) -> answered.complete(revision));

            assertThat(conditional.join().applied()).isTrue();
        }
    }

    @Test
    void aBatchThatIsLargerThanTheHeapIsRefusedWithoutACopy() {
        try (EmbeddedStore store = open()) {
            byte[] shared = new byte[1 << 18];
            WriteBatch batch = new WriteBatch();
            IntStream.range(0, 200_000).forEach(i -> batch.put(bytes("k" + i), shared));

            assertThat(kindOf(() -> store.write(batch, Durability.MAJORITY))).isEqualTo(StoreException.Kind.TOO_LARGE);
        }
    }

    @Test
    void aStoreThatCannotWriteGoesByItsClock() {
        try (EmbeddedStore store = open()) {
            store.put(KEY, KEY, Duration.ofHours(1));
            machine.files().faults().failOnce(FaultPlan.ofRecords(CallKind.SYNC), 1, FaultPlan::inputOutputError);
            assertThat(kindOf(() -> store.put(OTHER, OTHER))).isEqualTo(StoreException.Kind.OUTCOME_UNKNOWN);
            try (Snapshot before = store.snapshot()) {
                machine.clock().advance(Duration.ofHours(1));

                assertThat(store.get(KEY)).isNull();
                assertThat(before.get(KEY)).isEqualTo(KEY);
            }
        }
    }

    @Test
    void theRowsOfDeletedKeysAreSweptAway() throws IOException {
        try (EmbeddedStore store = open()) {
            Update update = new Update();
            IntStream.range(0, 3000).forEach(i -> update.put(bytes("s/" + i), KEY, ChronoUnit.FOREVER.getDuration()));
            store.update(update);
            store.deleteRange(KeyRange.prefix(bytes("s/")));
            for (int i = 0; i < 4000 && hasDeadlineRows(store); i++) {
                machine.clock().advance(Duration.ofSeconds(10));
                store.checkDeadlines();
                LockSupport.parkNanos(Duration.ofMillis(10).toNanos());
            }
            assertThat(hasDeadlineRows(store)).isFalse();
        }
    }

    private static boolean hasDeadlineRows(Store store) throws IOException {
        long revision = store.state().openSnapshot();
        try (RangeReader rows = store.state()
                .index(
                        IndexKey.of(Frames.SYSTEM, DeadlineRow.of(0)),
                        IndexKey.of(Frames.SYSTEM, DeadlineRow.end()),
                        true,
                        revision)) {
            return rows.next() != null;
        } finally {
            store.state().releaseSnapshot(revision);
        }
    }

    @Test
    void aCursorAnnouncesOnlyTheLongValuesOfKeysThatHaveNotExpired() {
        try (EmbeddedStore store = open()) {
            store.put(bytes("a"), KEY, Duration.ofHours(1));
            store.put(bytes("b"), new byte[300_000]);
            store.put(bytes("c"), new byte[300_000], Duration.ofHours(1));
            machine.clock().advance(Duration.ofHours(1));
            try (Cursor cursor = store.range(KeyRange.all())) {
                assertThat(cursor.longValueAhead()).isEqualTo(300_000);
                assertThat(cursor.next()).isTrue();
                assertThat(cursor.longValueAhead()).isZero();
                assertThat(cursor.next()).isFalse();
            }
        }
    }

    /** Holds the committing thread, as a slow fsync does, until the returned task is run. */
    private static Runnable stall(Store store) {
        CompletableFuture<Boolean> stalled = new CompletableFuture<>();
        CompletableFuture<Boolean> released = new CompletableFuture<>();
        store.writer()
                .prepare(new WriteBatch().put(OTHER, OTHER), Durability.MAJORITY, (revision, failure) -> {
                    stalled.complete(true);
                    released.join();
                })
                .submit();
        stalled.join();
        return () -> released.complete(true);
    }

    /** A value that changes while its writers wait shows how many of them have made their copy. */
    @Test
    void writersThatWaitForASlowDiskHoldALimitedNumberOfCopies() throws InterruptedException {
        try (EmbeddedStore store = open()) {
            byte[] shared = new byte[1 << 18];
            long fitting = SequencerLimits.defaults().maxBytes() / shared.length;
            Runnable release = stall(store);
            List<Thread> writers = LongStream.range(0, fitting + 20)
                    .mapToObj(i -> Thread.ofVirtual().start(() -> store.put(bytes("k" + i), shared)))
                    .toList();
            for (Thread writer : writers) {
                while (writer.getState() == Thread.State.RUNNABLE) {
                    LockSupport.parkNanos(100_000);
                }
            }
            shared[0] = 1;
            release.run();
            for (Thread writer : writers) {
                writer.join();
            }

            assertThat(IntStream.range(0, writers.size())
                            .filter(i -> Objects.requireNonNull(store.get(bytes("k" + i)))[0] == 0)
                            .count())
                    .isBetween(1L, fitting);
        }
    }

    @Test
    void aReadOfAnOverloadedStoreWaitsForARenewalInFlight() {
        try (EmbeddedStore store = EmbeddedStore.open(
                CheckedStore.DIRECTORY, OPTIONS.withMaxPendingBytes(1 << 20), machine.environment())) {
            store.put(KEY, KEY, Duration.ofHours(1));
            Runnable release = stall(store);
            List<CompletableFuture<?>> writes = new ArrayList<>();
            writes.add(store.updateAsync(
                    new Update().ifExists(KEY).put(KEY, KEY, Duration.ofHours(5)), Durability.MAJORITY));
            for (int size = 8 << 18; size >= 8; size = size * 15 / 16) {
                writes.add(store.writeAsync(new WriteBatch().put(OTHER, new byte[size / 8]), Durability.MAJORITY));
            }
            machine.clock().advance(Duration.ofHours(1));
            CompletableFuture<byte @Nullable []> read = CompletableFuture.supplyAsync(() -> store.get(KEY));
            LockSupport.parkNanos(Duration.ofMillis(200).toNanos());
            release.run();

            assertThat(read.join()).isEqualTo(KEY);
            assertThat(writes.getFirst().join())
                    .isInstanceOfSatisfying(
                            UpdateResult.class,
                            renewal -> assertThat(renewal.applied()).isTrue());
        }
    }

    @Test
    void readersShareTheWriteOfTheTime() {
        try (Store store = Store.open(CheckedStore.DIRECTORY, OPTIONS, machine.environment());
                LocalSequencer sequencer = new LocalSequencer(store, Runnable::run)) {
            Runnable release = stall(store);
            long revision = store.revision();
            List<CompletableFuture<Boolean>> readers = new ArrayList<>();
            for (int i = 0; i < 100; i++) {
                CompletableFuture<Boolean> logged = new CompletableFuture<>();
                machine.clock().advance(Duration.ofMillis(1));
                sequencer.passTime(failure -> logged.complete(failure == null));
                readers.add(logged);
            }
            release.run();

            assertThat(readers).allMatch(CompletableFuture::join);
            assertThat(store.revision() - revision).isEqualTo(2);
        }
    }
}
