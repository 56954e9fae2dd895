package dev.varve.testkit;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.storage.CollectionChanges;
import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Lookup;
import dev.varve.storage.MomentKeys;
import dev.varve.storage.Snapshot;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.Stored;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.files.HeldFiles;
import dev.varve.storage.files.IncomingState;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.RecordType;
import dev.varve.storage.format.RowKeys;
import dev.varve.storage.log.LogEntry;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** The cache of hot keys answers reads, and never with anything but what a search would find. */
@Timeout(180)
class HotKeysTest {

    private static final StoreOptions OPTIONS = Scenario.OPTIONS.withCacheBytes(1 << 20);
    private static final Path LEADER = Path.of("/machines/leader");
    private static final Path FOLLOWER = Path.of("/machines/follower");
    private static final byte[] KEY = bytes("key");
    private static final byte[] OTHER = bytes("other");

    private final SimulatedEnvironment machine = SimulatedEnvironment.create(1);

    private Store open() {
        return Store.open(CheckedStore.DIRECTORY, OPTIONS, machine.environment());
    }

    private static byte[] bytes(String text) {
        return text.getBytes(US_ASCII);
    }

    private static byte[] filled(int length, int with) {
        byte[] value = new byte[length];
        Arrays.fill(value, (byte) with);
        return value;
    }

    private static long hits(Store store) {
        return store.state().keyCache().hits();
    }

    /** Asserts that the cache answers a read. */
    private static <T extends @Nullable Object> T hit(Store store, Supplier<T> read) {
        long before = hits(store);
        T result = read.get();
        assertThat(hits(store)).as("hits").isEqualTo(before + 1);
        return result;
    }

    /** Reads until the cache answers. It adds only a sample of the absent keys. */
    private static <T extends @Nullable Object> T heat(Store store, Supplier<T> read) {
        for (int i = 0; i < 10; i++) {
            var _ = read.get();
        }
        return hit(store, read);
    }

    private static byte @Nullable [] heat(Store store, byte[] key) {
        return heat(store, () -> store.get(key));
    }

    @Test
    void aWriteUpdatesTheCachedKey() {
        try (Store store = open()) {
            store.put(KEY, bytes("first"));
            heat(store, KEY);
            long revision =
                    store.write(new WriteBatch().put(KEY, bytes("x")).put(KEY, bytes("next")), Durability.LEADER);
            assertThat(hit(store, () -> store.get(KEY))).isEqualTo(bytes("next"));
            assertThat(hit(store, () -> store.keyRevision(KEY))).isEqualTo(revision);
            store.delete(KEY);
            assertThat(hit(store, () -> store.get(KEY))).isNull();
            for (int length : new int[] {0, 90, 5_000, 7}) {
                store.put(KEY, filled(length, 1));
                assertThat(hit(store, () -> store.valueLength(KEY))).isEqualTo(length);
                assertThat(store.get(KEY)).isEqualTo(filled(length, 1));
                assertThat(hit(store, () -> store.get(KEY))).isEqualTo(filled(length, 1));
            }
        }
    }

    @Test
    void anIdleStoreEmptiesItsCacheAndFillsItAgain() throws InterruptedException {
        try (Store store = open()) {
            store.put(KEY, bytes("first"));
            heat(store, KEY);
            while (store.state().keyCache().bytes() > 0) {
                machine.clock().advance(Duration.ofMinutes(1));
                Thread.sleep(20);
            }
            store.put(KEY, bytes("next"));
            assertThat(heat(store, KEY)).isEqualTo(bytes("next"));
        }
    }

    /** Returns how many of 1,000 hot keys miss the cache after a pause. */
    private long missesAfter(Store store, Duration pause) {
        WriteBatch batch = new WriteBatch();
        for (int i = 0; i < 1_000; i++) {
            batch.put(bytes("key" + i), KEY);
        }
        store.write(batch, Durability.MAJORITY);
        store.compact();
        for (int i = 0; i < 1_000; i++) {
            heat(store, bytes("key" + i));
        }
        store.state().resources().look();
        for (long second = 0; second < pause.toSeconds(); second++) {
            machine.clock().advance(Duration.ofSeconds(1));
            store.state().resources().look();
        }
        long before = store.state().keyCache().misses();
        for (int i = 0; i < 1_000; i++) {
            assertThat(store.get(bytes("key" + i))).isEqualTo(KEY);
        }
        return store.state().keyCache().misses() - before;
    }

    @Test
    void theCacheOutlastsFiveIdleMinutesButNotSixteen() {
        try (Store store = open()) {
            assertThat(missesAfter(store, Duration.ofMinutes(5))).isZero();
            assertThat(missesAfter(store, Duration.ofMinutes(16))).isEqualTo(1_000);
        }
    }

    @Test
    void aNodeThatWasGrantedItsMemoryKeepsItsCacheForHours() {
        try (Store store = open()) {
            store.state().resources().keepCache();
            assertThat(missesAfter(store, Duration.ofHours(3))).isZero();
        }
    }

    @Test
    void keysBecomeHotAfterAnEntryThatOnlyLogsTheTime() {
        try (Store store = open()) {
            store.put(KEY, bytes("first"));
            CompletableFuture<Boolean> logged = new CompletableFuture<>();
            store.writer()
                    .prepare(
                            new WriteBatch(),
                            new FrameEncoder(0),
                            Durability.MAJORITY,
                            (revision, failure) -> logged.complete(failure == null))
                    .submit();
            assertThat(logged.join()).isTrue();

            assertThat(heat(store, KEY)).isEqualTo(bytes("first"));
        }
    }

    @Test
    void writesAloneTakeNoMemoryAndKeepAHotKey() {
        try (Store store = open()) {
            store.put(KEY, filled(1, 0));
            assertThat(store.state().keyCache().bytes()).isZero();
            heat(store, KEY);
            for (int i = 1; i <= 4; i++) {
                store.put(KEY, filled(1, i));
            }
            assertThat(hit(store, () -> store.get(KEY))).containsExactly(4);
        }
    }

    @Test
    void peeksMakeNoKeyHotAndLeaveTheStoreQuiet() throws IOException {
        try (Store store = open()) {
            long revision = store.put(KEY, bytes("first"));
            store.compact();
            assertThat(store.state().isQuiet()).isFalse();
            for (int second = 0; second < 12; second++) {
                for (int i = 0; i < 2_000; i++) {
                    assertThat(requireNonNull(store.state().peek(Frames.USER, KEY))
                                    .revision())
                            .isEqualTo(revision);
                }
                machine.clock().advance(Duration.ofSeconds(1));
            }
            assertThat(store.state().isQuiet()).isTrue();
            assertThat(store.state().peek(Frames.USER, OTHER)).isNull();
            assertThat(store.state().keyCache().bytes()).isZero();
        }
    }

    /** The cache has room for the keys or for their blocks, but not for both. */
    @Test
    void hotKeysTakeThePlaceOfTheirBlocks() {
        int keys = 2_400;
        StoreOptions options = StoreOptions.defaults().withCacheBytes(1 << 20);
        try (Store store = Store.open(CheckedStore.DIRECTORY, options, machine.environment())) {
            WriteBatch batch = new WriteBatch();
            for (int i = 0; i < keys; i++) {
                batch.put(bytes("key:" + i), filled(256, i));
            }
            store.write(batch, Durability.LEADER);
            store.compact();
            RandomGenerator random = Seeds.random(1);
            long before = 0;
            for (int round = 0; round < 8; round++) {
                before = hits(store);
                for (int i = 0; i < keys; i++) {
                    assertThat(store.get(bytes("key:" + random.nextInt(keys)))).hasSize(256);
                }
            }
            assertThat(hits(store) - before).isGreaterThan(keys * 9L / 10);
        }
    }

    @Test
    void aSnapshotNeitherUsesNewerEntriesNorAddsOlderOnes() {
        try (Store store = open()) {
            store.put(KEY, bytes("old"));
            store.put(OTHER, bytes("old"));
            try (Snapshot snapshot = store.snapshot()) {
                assertThat(heat(store, () -> snapshot.get(KEY))).isEqualTo(bytes("old"));
                store.put(KEY, bytes("new"));
                store.delete(OTHER);
                assertThat(heat(store, OTHER)).isNull();
                assertThat(snapshot.get(KEY)).isEqualTo(bytes("old"));
                assertThat(snapshot.get(OTHER)).isEqualTo(bytes("old"));
                assertThat(store.get(KEY)).isEqualTo(bytes("new"));
                assertThat(store.get(OTHER)).isNull();
            }
        }
    }

    @Test
    void theReadsOfAMomentSeeOneRevision() {
        try (Store store = open()) {
            store.put(KEY, bytes("old"));
            long revision = store.put(OTHER, filled(5_000, 1));
            heat(store, KEY);
            try (MomentKeys moment = store.reader().moment()) {
                assertThat(value(hit(store, () -> moment.key(KEY, 100, true)))).isEqualTo(bytes("old"));
                store.put(KEY, bytes("new"));
                store.delete(OTHER);
                store.compact();
                assertThat(moment.revision()).isEqualTo(revision);
                assertThat(value(moment.key(KEY, 100, true))).isEqualTo(bytes("old"));
                assertThat(value(moment.key(OTHER, 5_000, false))).isEqualTo(filled(5_000, 1));
                assertThat(value(moment.find(OTHER, true))).isNull();
            }
            assertThat(store.get(KEY)).isEqualTo(bytes("new"));
            assertThat(store.get(OTHER)).isNull();
        }
    }

    private static byte @Nullable [] value(@Nullable Stored stored) {
        return requireNonNull(stored).value();
    }

    private static LogEntry nextEntry(MemberStore member, WriteBatch batch) {
        long index = member.state().log().lastIndex() + 1;
        ByteBuffer payload = member.store().writer().encode(batch).payload();
        return new LogEntry(RecordType.WRITES, index, 1, index, member.store().revision() + 1, payload);
    }

    @Test
    void aWriteCountsFromItsPublicationAndAReadBeforeThatAddsNothing() throws IOException {
        try (MemberStore member = MemberStore.open(machine.environment(), FOLLOWER)) {
            Store store = member.store();
            StateMachine state = member.state();
            member.write(new WriteBatch().put(KEY, bytes("old")).put(OTHER, bytes("old")), 1);
            heat(store, KEY);
            LogEntry entry =
                    nextEntry(member, new WriteBatch().put(KEY, bytes("new")).put(OTHER, bytes("new")));
            state.apply(entry, state.log().append(List.of(entry))[0]);
            assertThat(store.get(KEY)).isEqualTo(bytes("old"));
            assertThat(store.get(OTHER)).isEqualTo(bytes("old"));
            state.publish();
            assertThat(hit(store, () -> store.get(KEY))).isEqualTo(bytes("new"));
            assertThat(store.get(OTHER)).isEqualTo(bytes("new"));
        }
    }

    @Test
    void aTruncatedEntryLeavesNoTrace() throws IOException {
        try (MemberStore member = MemberStore.open(machine.environment(), FOLLOWER)) {
            member.write(new WriteBatch().put(KEY, bytes("old")), 1);
            long kept = member.state().log().lastIndex();
            member.state().log().append(List.of(nextEntry(member, new WriteBatch().put(KEY, bytes("lost")))));
            assertThat(heat(member.store(), KEY)).isEqualTo(bytes("old"));
            member.state().log().truncateSuffix(kept);
            member.write(new WriteBatch().put(OTHER, bytes("new")), 2);
            assertThat(heat(member.store(), KEY)).isEqualTo(bytes("old"));
        }
    }

    @Test
    void anInstalledSnapshotReplacesTheCachedKeys() throws IOException {
        try (MemberStore follower = MemberStore.open(machine.environment(), FOLLOWER)) {
            follower.write(new WriteBatch().put(KEY, bytes("old")), 1);
            heat(follower.store(), KEY);
            heat(follower.store(), OTHER);
        }
        try (MemberStore leader = MemberStore.open(machine.environment(), LEADER)) {
            leader.write(new WriteBatch().put(KEY, bytes("old")), 1);
            leader.write(new WriteBatch().delete(KEY).put(OTHER, bytes("new")), 1);
            leader.state().flush();
            try (HeldFiles files = leader.state().hold("transfer", false);
                    IncomingState incoming = new IncomingState(machine.files(), FOLLOWER, files.contents())) {
                ShippedCheckpointTest.fetch(files, incoming);
                incoming.install();
            }
        }
        try (MemberStore follower = MemberStore.open(machine.environment(), FOLLOWER)) {
            assertThat(heat(follower.store(), KEY)).isNull();
            assertThat(heat(follower.store(), OTHER)).isEqualTo(bytes("new"));
        }
    }

    @Test
    void aReopenedStoreStartsWithAnEmptyCache() {
        Store closed = open();
        try (closed) {
            closed.put(KEY, bytes("old"));
            heat(closed, KEY);
        }
        assertThatThrownBy(() -> closed.get(KEY)).isInstanceOf(StoreException.class);
        try (Store store = open()) {
            assertThat(store.state().keyCache().bytes()).isZero();
            assertThat(heat(store, KEY)).isEqualTo(bytes("old"));
        }
    }

    @Test
    void aRangeDeleteHidesACachedKeyAlsoAfterMergesHaveDroppedTheTombstone() {
        try (Store store = open()) {
            store.put(KEY, bytes("old"));
            store.put(OTHER, bytes("old"));
            heat(store, KEY);
            heat(store, OTHER);
            store.write(new WriteBatch().deleteRange(KeyRange.all()).put(OTHER, bytes("new")), Durability.LEADER);
            for (int i = 0; i < 10; i++) {
                store.put(bytes("filler"), filled(1, i));
                store.compact();
            }
            assertThat(store.get(KEY)).isNull();
            assertThat(hit(store, () -> store.get(OTHER))).isEqualTo(bytes("new"));
        }
    }

    private static byte[] row(byte[] key, int member) {
        byte[] prefix = RowKeys.prefix(key);
        byte[] row = Arrays.copyOf(prefix, prefix.length + 1);
        row[prefix.length] = (byte) member;
        return row;
    }

    private static void deleteRows(Store store, byte[] from, byte[] to) {
        WriteBatch batch = new WriteBatch();
        CollectionChanges.of(batch).deleteRows(from, to);
        store.write(batch, Durability.LEADER);
    }

    private static @Nullable Stored readRow(Store store, byte[] row) {
        return store.reader().newest().row(row, 100, false);
    }

    @Test
    void deletingRowsHidesThemAndLeavesOtherCollectionsCached() {
        try (Store store = open()) {
            List<byte[]> rows = List.of(row(KEY, 1), row(KEY, 5), row(OTHER, 1), row(OTHER, 5));
            WriteBatch batch = new WriteBatch();
            rows.forEach(row -> CollectionChanges.of(batch).putRow(row, bytes("member")));
            store.write(batch, Durability.LEADER);
            rows.forEach(row -> heat(store, () -> readRow(store, row)));

            deleteRows(store, row(KEY, 0), row(KEY, 2));
            assertThat(readRow(store, row(KEY, 1))).isNull();
            assertThat(hit(store, () -> readRow(store, row(OTHER, 1)))).isNotNull();

            deleteRows(store, row(KEY, 9), row(OTHER, 2));
            assertThat(readRow(store, row(OTHER, 1))).isNull();

            assertThat(heat(store, () -> readRow(store, row(OTHER, 5)))).isNotNull();
            store.deleteRange(KeyRange.closed(OTHER, OTHER));
            assertThat(readRow(store, row(OTHER, 5))).isNull();
            assertThat(readRow(store, row(KEY, 5))).isNotNull();
        }
    }

    @Test
    void aValueIsFoundAfterCollectionHasMovedIt() {
        try (Store store = open()) {
            store.put(KEY, filled(5_000, 1));
            Path first = files(".log").getFirst();
            heat(store, KEY);
            for (int i = 0; machine.files().disk().paths().contains(first); i++) {
                store.put(OTHER, filled(60_000, i), Durability.LEADER);
                store.compact();
            }
            assertThat(store.get(KEY)).isEqualTo(filled(5_000, 1));
        }
    }

    private List<Path> files(String suffix) {
        return machine.files().disk().paths().stream()
                .filter(path -> path.toString().endsWith(suffix))
                .sorted()
                .toList();
    }

    @Test
    void aLargeValueIsVerifiedByEveryRead() throws IOException {
        try (Store store = open()) {
            store.put(KEY, filled(5_000, 1));
            heat(store, KEY);
            machine.files().disk().flipBit(files(".log").getFirst(), 8 * 4_900L);
            assertThatThrownBy(() -> store.get(KEY))
                    .isInstanceOfSatisfying(
                            StoreException.class, e -> assertThat(e.kind()).isEqualTo(StoreException.Kind.CORRUPTION));
        }
    }

    @Test
    void coldAndFailedReadsAreNotCachedAndRepairEndsThem() throws IOException {
        try (Store store = open()) {
            store.put(KEY, bytes("value"));
            store.flush();
        }
        Path table = files(".table").getFirst();
        SimulatedEnvironment other = SimulatedEnvironment.on(
                new SimulatedFileSystem(machine.files().disk().copy()), 2);
        machine.files().disk().flipBit(table, 8 * (machine.files().disk().sizeBytes(table) - 10));
        try (Store store = open();
                Store replica = Store.open(CheckedStore.DIRECTORY, OPTIONS, other.environment())) {
            store.put(OTHER, bytes("hot"));
            replica.put(OTHER, bytes("hot"));
            for (int i = 0; i < 10; i++) {
                assertThat(store.lookup(KEY)).isEqualTo(Lookup.COLD);
                assertThatThrownBy(() -> store.get(KEY)).isInstanceOf(StoreException.class);
            }
            assertThat(store.state().keyCache().bytes()).isZero();
            heat(store, OTHER);
            assertThat(store.state().repairer().repair(least -> new ReplicaOfTest(replica)))
                    .isEqualTo(1);
            assertThat(heat(store, KEY)).isEqualTo(bytes("value"));
            assertThat(store.get(OTHER)).isEqualTo(bytes("hot"));
        }
    }

    @Test
    void aScrubFindsTheDamageOfACachedKey() throws IOException {
        try (Store store = open()) {
            store.put(KEY, bytes("value"));
            store.flush();
            heat(store, KEY);
            Path table = files(".table").getFirst();
            machine.files().disk().flipBit(table, 8 * (machine.files().disk().sizeBytes(table) - 10));
            assertThat(store.scrub().damages()).hasSize(1);
        }
    }

    /**
     * Write n deletes all keys if n is a multiple of 7, and else sets all keys to a value made from n. So a revision
     * tells what each key holds.
     */
    @Test
    void readersNeverSeeAStaleValue() {
        for (long cacheBytes : new long[] {12 << 10, 1 << 20}) {
            StoreOptions options = OPTIONS.withCacheBytes(cacheBytes);
            try (Store store = Store.open(
                    CheckedStore.DIRECTORY,
                    options,
                    SimulatedEnvironment.create(3).environment())) {
                AtomicBoolean done = new AtomicBoolean();
                AtomicLong reads = new AtomicLong();
                List<CompletableFuture<Void>> readers = new ArrayList<>();
                for (int i = 0; i < 2; i++) {
                    readers.add(CompletableFuture.runAsync(
                            () -> readUntil(done, store, reads), task -> new Thread(task).start()));
                }
                try {
                    for (long revision = 1; revision <= Seeds.count(4_000); revision++) {
                        assertThat(store.write(write(revision), Durability.LEADER))
                                .isEqualTo(revision);
                        readAll(store, reads);
                    }
                } finally {
                    done.set(true);
                }
                readers.forEach(CompletableFuture::join);
                assertThat(hits(store)).isPositive();
            }
        }
    }

    private static final int RACED_KEYS = 20;

    private static WriteBatch write(long revision) {
        WriteBatch batch = new WriteBatch();
        for (int key = 0; key < RACED_KEYS && revision % 7 != 0; key++) {
            batch.put(new byte[] {(byte) key}, valueAt(revision, key));
        }
        return revision % 7 == 0 ? batch.deleteRange(KeyRange.all()) : batch;
    }

    /** Some values are inline and some are not. */
    private static byte[] valueAt(long revision, int key) {
        return filled((int) (revision * 31 + key) % 130, (int) revision + key);
    }

    private static void readUntil(AtomicBoolean done, Store store, AtomicLong reads) {
        while (!done.get()) {
            readAll(store, reads);
        }
    }

    private static void readAll(Store store, AtomicLong reads) {
        for (int i = 0; i < RACED_KEYS; i++) {
            int key = (int) (reads.getAndIncrement() / 2 % RACED_KEYS);
            long before = store.revision();
            Stored found = store.reader().newest().key(new byte[] {(byte) key}, 1_000, false);
            long after = store.revision();
            if (found == null) {
                assertThat(after / 7 * 7).as("the last range delete").isGreaterThanOrEqualTo(before);
            } else {
                assertThat(found.revision()).isBetween(before, after);
                assertThat(found.value()).isEqualTo(valueAt(found.revision(), key));
            }
        }
    }
}
