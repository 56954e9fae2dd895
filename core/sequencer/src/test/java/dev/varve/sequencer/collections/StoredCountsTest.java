package dev.varve.sequencer.collections;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.sharing.Tenant;
import dev.varve.storage.CollectionChanges;
import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Snapshot;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.StoredKeys;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.Ticker;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Counts of rows that the tests write themselves, without heads. A filled key has the even numbers as rows. */
@Timeout(300)
final class StoredCountsTest {

    private static final int ROWS = 5000;
    private static final int BUCKET_ROWS = 8;

    /** The steps of a question whose rows are counted: two buckets, and the path between them. */
    private static final int FEW_STEPS = 100;

    private static final Tenant ANN = Tenant.user("ann");
    private static final Tenant BO = Tenant.user("bo");
    private static final byte[] EMPTY = {};

    private final AtomicLong skippedNanos = new AtomicLong();
    private Store store;
    private StoredCounts counts;

    /** A command that counts the rows of a key at a snapshot. */
    private final class Question implements ReadCosts, KeyRows.Owner, AutoCloseable {
        final Snapshot snapshot = store.snapshot();
        final String key;
        final Tenant tenant;
        LongConsumer onStep = _ -> {};
        Runnable onWait = () -> {};
        long steps;
        boolean wasTooOld;

        Question(String key, Tenant tenant) {
            this.key = key;
            this.tenant = tenant;
        }

        long rowsBelow(int number) {
            Head head = Head.decode(Head.encode(KeyType.LIST, 1, ROWS, 5L * ROWS, EMPTY, null, 0));
            RowSource stored = new StoredRows(StoredKeys.of(snapshot), this);
            Thresholds thresholds = Thresholds.DEFAULTS.withBuckets(BUCKET_ROWS);
            return KeyRows.open(key.getBytes(ISO_8859_1), head, stored, thresholds, this, this)
                    .count(suffix(0), suffix(number), Long.MAX_VALUE);
        }

        @Override
        public @Nullable Buckets counts(CountRequest request) {
            return counts.ofSnapshot(request, snapshot, tenant, this, () -> wasTooOld = true);
        }

        @Override
        public void spend(int more, long bytes) {
            steps += more;
            onStep.accept(steps);
        }

        @Override
        public void beforeDisk() {
            onWait.run();
        }

        @Override
        public void beforeChange() {}

        @Override
        public void afterChange() {}

        @Override
        public void close() {
            snapshot.close();
        }
    }

    @BeforeEach
    void open(@TempDir Path directory) {
        Environment system = Environment.system();
        Ticker ticker = new Ticker() {
            @Override
            public long nanos() {
                return skippedNanos.get();
            }

            @Override
            public long elapsedNanos() {
                return skippedNanos.get();
            }
        };
        store = Store.open(
                directory,
                StoreOptions.defaults(),
                new Environment(system.files(), ticker, system.wallClock(), system.random()));
        counts = new StoredCounts(store);
        fill("a");
    }

    @AfterEach
    void close() {
        store.close();
    }

    private static byte[] suffix(int number) {
        return ByteBuffer.allocate(1 + Integer.BYTES)
                .put((byte) 1)
                .putInt(number)
                .array();
    }

    private static byte[] row(String key, int number) {
        return new Generation(key.getBytes(ISO_8859_1), 1).rowKey(suffix(number));
    }

    private void write(Consumer<CollectionChanges> changes) {
        WriteBatch batch = new WriteBatch();
        changes.accept(CollectionChanges.of(batch));
        store.write(batch, Durability.ACCEPTED);
    }

    private void fill(String key) {
        put(key, 0, ROWS);
    }

    /** Puts every second row, from a number on. */
    private void put(String key, int first, int count) {
        write(changes -> {
            for (int i = 0; i < count; i++) {
                changes.putRow(row(key, first + 2 * i), EMPTY);
            }
        });
    }

    /** Checks the number of all rows, and returns the steps that this took. */
    private long steps(String key, Tenant tenant, long rows) {
        try (Question question = new Question(key, tenant)) {
            assertThat(question.rowsBelow(Integer.MAX_VALUE)).isEqualTo(rows);
            return question.steps;
        }
    }

    @Test
    void aQuestionAboutFewRowsCreatesNoCounts() {
        try (Question question = new Question("a", ANN)) {
            assertThat(question.rowsBelow(20)).isEqualTo(10);
        }
        assertThat(counts.usedBytes()).isZero();
    }

    @Test
    void theFirstQuestionReadsOnlyItsOwnRows() {
        try (Question question = new Question("a", ANN)) {
            assertThat(question.rowsBelow(1000)).isEqualTo(500);
            assertThat(question.steps).isLessThan(500 + FEW_STEPS);
        }
        assertThat(steps("a", BO, ROWS)).isLessThan(ROWS - 500 + 2 * FEW_STEPS);
        assertThat(steps("a", ANN, ROWS)).isLessThan(FEW_STEPS);
    }

    @Test
    void replacedRowsAndDeletesOfAbsentRowsChangeNoCount() {
        steps("a", ANN, ROWS);
        put("a", 100, 50);
        write(changes -> changes.deleteRow(row("a", 777)));
        write(changes -> changes.deleteRow(row("a", 778)));
        put("a", 1001, 3);
        assertThat(steps("a", ANN, ROWS + 2)).isLessThan(FEW_STEPS);
    }

    @Test
    void aDeletedRangeIsCountedAgainOnlyAtItsEnds() {
        steps("a", ANN, ROWS);
        write(changes -> {
            changes.deleteRows(row("a", 1001), row("a", 3001));
            changes.putRow(row("a", 2000), EMPTY);
        });
        assertThat(steps("a", ANN, ROWS - 999)).isLessThan(FEW_STEPS);
    }

    @Test
    void deletingTheRowsOrTheirKeyFreesTheCounts() {
        fill("b");
        steps("a", ANN, ROWS);
        steps("b", ANN, ROWS);
        long both = counts.usedBytes();
        Generation first = new Generation(new byte[] {'a'}, 1);
        write(changes -> changes.deleteRows(first.start(), first.end()));
        assertThat(counts.usedBytes()).isEqualTo(both / 2);
        store.deleteRange(KeyRange.all());
        assertThat(counts.usedBytes()).isZero();
        steps("b", ANN, 0);
    }

    @Test
    void aSnapshotKeepsItsCountsWhileRowsChange() {
        steps("a", ANN, ROWS);
        try (Question old = new Question("a", ANN)) {
            for (int i = 0; i < 100; i++) {
                put("a", 1 + 50 * i, 1);
            }
            assertThat(old.rowsBelow(2 * ROWS - 100)).isEqualTo(ROWS - 50);
            assertThat(old.steps).isLessThan(100 + FEW_STEPS);
        }
        assertThat(steps("a", ANN, ROWS + 100)).isLessThan(FEW_STEPS);
    }

    @Test
    void aSnapshotThatIsOlderThanTheCountsScansAndSaysSo() {
        try (Question old = new Question("a", ANN)) {
            put("a", 1, 1);
            assertThat(old.rowsBelow(2 * ROWS)).isEqualTo(ROWS);
            assertThat(old.wasTooOld).isTrue();
        }
        steps("a", ANN, ROWS + 1);
    }

    @Test
    void writesAndOtherKeysGoOnWhileTwoFirstQuestionsCountOnce() {
        fill("b");
        CompletableFuture<Void> counting = new CompletableFuture<>();
        CompletableFuture<Void> waiting = new CompletableFuture<>();
        CompletableFuture<Void> goOn = new CompletableFuture<>();
        try (Question first = new Question("a", ANN)) {
            first.onStep = step -> {
                if (step >= 500 && counting.complete(null)) {
                    goOn.join();
                }
            };
            var firstRows = CompletableFuture.supplyAsync(() -> first.rowsBelow(2 * ROWS), Thread::startVirtualThread);
            counting.join();
            put("a", 1, 1);
            put("a", 9001, 1);
            steps("b", BO, ROWS);
            try (Question second = new Question("a", BO)) {
                second.onWait = () -> waiting.complete(null);
                var secondRows =
                        CompletableFuture.supplyAsync(() -> second.rowsBelow(2 * ROWS), Thread::startVirtualThread);
                waiting.join();
                goOn.complete(null);

                assertThat(firstRows.join()).isEqualTo(ROWS);
                assertThat(secondRows.join()).isEqualTo(ROWS + 2);
                assertThat(first.steps + second.steps).isLessThan(ROWS + 4 * FEW_STEPS);
            }
        }
    }

    @Test
    void aQuestionThatRunsOutOfTimeLeavesItsCountsToTheNext() {
        try (Question question = new Question("a", ANN)) {
            question.onStep = step -> assertThat(step).isLessThan(ROWS - 500);
            assertThatThrownBy(() -> question.rowsBelow(2 * ROWS)).isInstanceOf(AssertionError.class);
        }
        assertThat(steps("a", ANN, ROWS)).isLessThan(ROWS / 4);
    }

    @Test
    void aWriteWithMoreRowsThanAreLookedUpLeavesExactCounts() {
        put("a", 0, 20_000);
        steps("a", ANN, 20_000);
        put("a", 1, 20_000);
        assertThat(steps("a", ANN, 40_000)).isBetween(3000L, 10_000L);
    }

    @Test
    void aGreedyUserLosesItsOwnCountsUntilThoseOfOthersAreIdle() {
        long capacity = 256 << 10;
        counts = new StoredCounts(store, capacity);
        steps("a", ANN, ROWS);
        for (int i = 0; i < 6; i++) {
            fill("b" + i);
            steps("b" + i, BO, ROWS);
            assertThat(counts.usedBytes()).isLessThanOrEqualTo(capacity);
        }
        assertThat(steps("a", ANN, ROWS)).isLessThan(FEW_STEPS);
        assertThat(steps("b5", BO, ROWS)).isLessThan(FEW_STEPS);

        skippedNanos.addAndGet(TimeUnit.MINUTES.toNanos(2));
        for (int i = 0; i < 3; i++) {
            assertThat(steps("b" + i, BO, ROWS)).isGreaterThan(ROWS);
        }
        assertThat(steps("b0", BO, ROWS)).isLessThan(FEW_STEPS);
    }

    @Test
    void theStoresOfANodeShareTheMemoryButNotTheCounts(@TempDir Path shard) {
        steps("a", ANN, ROWS);
        long ofOne = counts.usedBytes();
        Store root = store;
        StoredCounts ofRoot = counts;
        try (Store other = Store.open(
                shard, root.options(), root.state().environment(), root.state().resources())) {
            store = other;
            counts = new StoredCounts(other);
            fill("a");
            put("a", 1, 1);
            assertThat(steps("a", ANN, ROWS + 1)).isGreaterThan(ROWS);
            assertThat(ofRoot.usedBytes()).isGreaterThan(ofOne);

            counts.clear();
        } finally {
            store = root;
            counts = ofRoot;
        }
        assertThat(counts.usedBytes()).isEqualTo(ofOne);
        assertThat(steps("a", ANN, ROWS)).isLessThan(FEW_STEPS);
    }

    @Test
    void littleMemoryMeansLargerBuckets() {
        counts = new StoredCounts(store, 16 << 10);
        steps("a", ANN, ROWS);
        try (Question question = new Question("a", ANN)) {
            assertThat(question.rowsBelow(ROWS)).isEqualTo(ROWS / 2);
            assertThat(question.steps).isLessThan(2 * FEW_STEPS);
        }
        assertThat(counts.usedBytes()).isBetween(1L, 16L << 10);
    }

    @Test
    void anOpenSnapshotDoesNotLetTheChangesOutgrowTheirShare() {
        long capacity = 256 << 10;
        counts = new StoredCounts(store, capacity);
        steps("a", ANN, ROWS);
        long before = counts.usedBytes();
        try (Question old = new Question("a", ANN)) {
            for (int i = 0; i < 20; i++) {
                put("a", 1 + 200 * i, 100);
                assertThat(counts.usedBytes()).isLessThan(before + capacity / 7);
            }
            assertThat(steps("a", ANN, ROWS + 2000)).isLessThan(FEW_STEPS);
            assertThat(old.rowsBelow(2 * ROWS)).isEqualTo(ROWS);
        }
    }
}
