package dev.varve.librarytests;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.database.Codec;
import dev.varve.database.Database;
import dev.varve.database.DatabaseException;
import dev.varve.database.DatabaseException.Kind;
import dev.varve.database.Key;
import dev.varve.database.Lock;
import dev.varve.database.Locks;
import dev.varve.database.Page;
import dev.varve.database.Range;
import dev.varve.database.Row;
import dev.varve.database.RowChange;
import dev.varve.database.Table;
import dev.varve.database.TableWatch;
import dev.varve.database.Tables;
import dev.varve.database.Transaction;
import dev.varve.storage.StoreOptions;
import dev.varve.testkit.Eventually;
import dev.varve.testkit.Seeds;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import java.util.random.RandomGenerator;
import java.util.stream.IntStream;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** What a database does on every kind of store. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(300)
abstract class DatabaseContract {

    /** Divides the table {@code left}, and parts it from {@code right}. */
    static final String[] SHARD_BOUNDARIES = {"t/left/!i=a5!", "t/m"};

    static final Duration HOUR = Duration.ofHours(1);
    static final Key ONE = Key.of(1);
    static final Key NINE = Key.of(9);

    TestStore store;
    Database db;
    Table<Long> left;
    Table<Long> right;
    Locks locks;

    abstract TestStore start(Path directory) throws IOException;

    @BeforeAll
    void open(@TempDir Path directory) throws IOException {
        store = start(directory);
        db = store.db();
        left = db.table("t/left", Codec.LONG);
        right = db.table("t/right", Codec.LONG);
        locks = db.locks("t/locks");
    }

    @AfterAll
    void close() {
        store.close();
    }

    @BeforeEach
    void clear() {
        store.deletePrefix("t/");
    }

    static void assertFails(Kind kind, Runnable call) {
        assertThatThrownBy(call::run)
                .isInstanceOfSatisfying(
                        DatabaseException.class,
                        e -> assertThat(e.kind()).as(e.getMessage()).isEqualTo(kind));
    }

    /** Stores each number from 0 on under itself. */
    void fill(int count) {
        db.transact(tx -> LongStream.range(0, count).forEach(number -> tx.put(left, Key.of(number), number)));
    }

    private List<Long> values(Range range) {
        return db.stream(left, range).map(Row::value).toList();
    }

    // ---- Reads ----

    @Test
    void eachCodecReturnsWhatItHasStored() {
        Table<String> texts = db.table("t/texts", Codec.STRING);
        Table<byte[]> bytes = db.table("t/bytes", Codec.BYTES);
        Table<Double> doubles = db.table("t/doubles", Codec.DOUBLE);
        Key odd = Key.of("a \"b\"\\\0/é\ud83d\ude00", new byte[] {-1});
        db.put(texts, odd, "");
        db.put(bytes, Key.of(), new byte[] {0, -1});
        db.put(doubles, ONE, 0.1);

        assertThat(db.getAll(texts, List.of(ONE, odd, odd))).containsExactly(null, "", "");
        assertThat(db.stream(texts, Range.all())).containsExactly(new Row<>(odd, "", null));
        assertThat(db.get(bytes, Key.of())).containsExactly(0, -1);
        assertThat(db.get(doubles, ONE)).isEqualTo(0.1);
        assertThat(db.getAll(texts, List.of())).isEmpty();
    }

    @Test
    void aRangeHasOnlyItsOwnRows() {
        List.of(Key.of("a"), Key.of("a", 1), Key.of("a b"), Key.of("ab")).forEach(key -> db.put(left, key, 1L));
        db.put(db.table("t/left/inner", Codec.LONG), ONE, 1L);
        store.put("t/left/plain", "x");

        assertThat(db.stream(left, Range.prefix(Key.of("a"))).map(Row::key))
                .containsExactly(Key.of("a"), Key.of("a", 1));
        assertThat(values(Range.all())).hasSize(4);
        assertThat(values(Range.between(Key.of("b"), Key.of("a")))).isEmpty();
    }

    @Test
    void pagesAndStreamsGoInBothDirections() {
        fill(400);
        Range some = Range.between(Key.of(2), Key.of(8));

        Page<Long> first = db.page(left, some, 4);
        assertThat(first.values()).containsExactly(2L, 3L, 4L, 5L);
        Page<Long> last = db.page(left, some.after(first.next()), 4);
        assertThat(last.values()).containsExactly(6L, 7L);
        assertThat(last.next()).isNull();
        assertThat(db.page(left, some.reversed().after(Key.of(6)), 3).values()).containsExactly(5L, 4L, 3L);
        List<Long> all = LongStream.range(0, 400).boxed().toList();
        assertThat(values(Range.all())).isEqualTo(all);
        assertThat(values(Range.all().reversed())).isEqualTo(all.reversed());
    }

    @Test
    void getAllTakesMoreKeysThanOneRequest() {
        fill(2);
        List<Key> many = IntStream.range(0, 10_001).mapToObj(Key::of).toList().reversed();
        List<Key> longKeys = IntStream.range(0, 300)
                .mapToObj(number -> Key.of(number, "x".repeat(4_000)))
                .toList();

        assertThat(db.getAll(left, many)).hasSize(many.size()).endsWith(null, 1L, 0L);
        assertThat(db.getAll(left, longKeys)).hasSize(300).containsOnlyNulls();
    }

    @Test
    void aPageMayEndAtTheLongestKey() {
        Key longest = Key.of("x".repeat(StoreOptions.defaults().maxKeyBytes() - left.storedKey(Key.of("")).length));
        db.put(left, longest, 1L);
        db.put(left, Key.of("y"), 2L);

        db.transact(tx -> {
            Key next = tx.page(left, Range.all(), 1).next();
            tx.put(
                    right,
                    ONE,
                    tx.page(left, Range.all().after(next), 1).values().getFirst() + tx.get(left, next));
        });

        assertThat(db.get(right, ONE)).isEqualTo(3);
    }

    @Test
    void badInputChangesNothing() {
        assertThatIllegalArgumentException().isThrownBy(() -> db.table("a!", Codec.LONG));
        assertThatIllegalArgumentException().isThrownBy(() -> db.put(left, ONE, 1L, Duration.ZERO));
        assertThatIllegalArgumentException().isThrownBy(() -> db.page(left, Range.all(), 0));
        assertThatIllegalArgumentException().isThrownBy(() -> locks.lock(ONE, Duration.ofMillis(1)));
        assertFails(
                Kind.REFUSED,
                () -> db.transact(tx -> {
                    tx.put(left, ONE, 1L);
                    tx.put(right, Key.of("x".repeat(100_000)), 1L);
                }));
        assertThat(values(Range.all())).isEmpty();
    }

    @Test
    void whatOtherClientsHaveSpoiltIsNamed() {
        store.put("t/left/!i=a1!", "one");
        store.put("t/right/!junk", "1");

        assertFails(Kind.UNREADABLE, () -> db.get(left, ONE));
        assertFails(Kind.REFUSED, () -> db.increment(left, ONE, 1));
        assertThatThrownBy(() -> db.page(right, Range.all(), 1)).hasMessageContaining("t/right/!junk");
    }

    // ---- Transactions ----

    @Test
    void aTransactionSeesItsOwnWritesAsAMapDoes() {
        NavigableMap<Key, Row<Long>> model = new TreeMap<>();
        Seeds.forEach(getClass(), "aTransactionSeesItsOwnWritesAsAMapDoes", Seeds.count(60), seed -> {
            Map<Key, Row<Long>> after = db.transactAndGet(tx -> {
                NavigableMap<Key, Row<Long>> changed = new TreeMap<>(model);
                RandomGenerator random = Seeds.random(seed);
                for (int step = 0; step < 20; step++) {
                    step(tx, changed, random);
                }
                return changed;
            });
            model.clear();
            model.putAll(after);
            step(db, model, Seeds.random(-seed));
            assertThat(db.stream(left, Range.all()).map(DatabaseContract::inDays))
                    .containsExactlyElementsOf(model.values());
        });
    }

    /** Rounds the time to live up to the days that the test has given. */
    private static Row<Long> inDays(Row<Long> row) {
        return row == null || row.ttl() == null
                ? row
                : new Row<>(
                        row.key(),
                        row.value(),
                        Duration.ofDays(row.ttl().plus(HOUR).toDays()));
    }

    private void step(Tables tables, NavigableMap<Key, Row<Long>> model, RandomGenerator random) {
        Key key = Key.of(random.nextInt(10));
        long value = random.nextInt(1000);
        Duration ttl = random.nextBoolean() ? null : Duration.ofDays(random.nextInt(1, 9));
        Row<Long> old = model.get(key);
        switch (random.nextInt(6)) {
            case 0 -> {
                tables.put(left, key, value, ttl);
                model.put(key, new Row<>(key, value, ttl));
            }
            case 1 -> {
                tables.putKeepingTtl(left, key, value);
                model.put(key, new Row<>(key, value, old == null ? null : old.ttl()));
            }
            case 2 -> {
                assertThat(tables.expire(left, key, ttl)).isEqualTo(old != null);
                model.computeIfPresent(key, (_, row) -> new Row<>(key, row.value(), ttl));
            }
            case 3 -> {
                tables.delete(left, key);
                model.remove(key);
            }
            case 4 -> assertThat(inDays(tables.getRow(left, key))).isEqualTo(old);
            default -> {
                boolean reverse = random.nextBoolean();
                int limit = random.nextInt(1, 5);
                Page<Long> page = tables.page(left, (reverse ? Range.all().reversed() : Range.all()).after(key), limit);
                Map<Key, Row<Long>> rest = (reverse ? model.descendingMap() : model).tailMap(key, false);
                assertThat(page.rows().stream().map(DatabaseContract::inDays))
                        .containsExactlyElementsOf(
                                rest.values().stream().limit(limit).toList());
                if (rest.size() > limit) {
                    assertThat(page.next()).isEqualTo(page.rows().getLast().key());
                }
            }
        }
    }

    /** Copies the result of a read into another table. Another write comes between the first read and its commit. */
    long copyDisturbed(Function<Transaction, Long> read, Runnable otherWrite) {
        AtomicBoolean first = new AtomicBoolean(true);
        db.transact(tx -> {
            tx.put(right, ONE, read.apply(tx));
            if (first.getAndSet(false)) {
                otherWrite.run();
            }
        });
        return db.get(right, ONE);
    }

    @Test
    void aTransactionRunsAgainIfARowThatItHasReadChanges() {
        Function<Transaction, Long> read = tx -> Objects.requireNonNullElse(tx.get(left, ONE), -1L);

        assertThat(copyDisturbed(read, () -> db.put(left, ONE, 1L))).isEqualTo(1);
        assertThat(copyDisturbed(read, () -> db.put(left, ONE, 2L))).isEqualTo(2);
        assertThat(copyDisturbed(read, () -> db.delete(left, ONE))).isEqualTo(-1);
    }

    @Test
    void aTransactionRunsAgainAfterAPhantom() {
        Function<Transaction, Long> count = tx -> tx.stream(left, Range.all()).count();
        Function<Transaction, Long> highest =
                tx -> tx.page(left, Range.all().reversed(), 1).values().getFirst();
        Function<Transaction, Long> lowest =
                tx -> tx.page(left, Range.all(), 1).values().getFirst();
        db.put(left, Key.of(4), 4L);

        assertThat(copyDisturbed(count, () -> db.put(left, Key.of(6), 6L))).isEqualTo(2);
        assertThat(copyDisturbed(highest, () -> db.put(left, NINE, 9L))).isEqualTo(9);
        assertThat(copyDisturbed(lowest, () -> db.put(left, ONE, 1L))).isEqualTo(1);
        assertThat(copyDisturbed(highest, () -> db.delete(left, NINE))).isEqualTo(6);
        assertThat(copyDisturbed(lowest, () -> db.delete(left, ONE))).isEqualTo(4);
        assertThat(copyDisturbed(count, () -> db.expire(left, Key.of(4), Duration.ofDays(1))))
                .isEqualTo(2);
        assertThat(copyDisturbed(count, () -> store.deletePrefix("t/left/"))).isZero();
    }

    /** Reads two rows that are always equal. Both change between the reads of the first attempt. */
    private List<Long> readPair(Transaction tx, AtomicBoolean first) {
        long one = tx.get(left, ONE);
        if (first.getAndSet(false)) {
            putPair(one + 1);
        }
        return List.of(one, tx.get(right, ONE));
    }

    private void putPair(long value) {
        db.transact(tx -> Stream.of(left, right).forEach(table -> tx.put(table, ONE, value)));
    }

    @Test
    void aTransactionThatOnlyReadsShowsOneMoment() {
        putPair(0);
        AtomicBoolean first = new AtomicBoolean(true);

        assertThat(db.<List<Long>>transactAndGet(tx -> readPair(tx, first))).containsExactly(1L, 1L);
    }

    @Test
    void aFunctionThatThrowsHasWrittenNothingAndHasReadOneMoment() {
        putPair(0);
        AtomicBoolean first = new AtomicBoolean(true);

        assertThatIllegalStateException()
                .isThrownBy(() -> db.transact(tx -> {
                    tx.put(left, NINE, 9L);
                    throw new IllegalStateException(readPair(tx, first).toString());
                }))
                .withMessage("[1, 1]");
        assertThat(db.get(left, NINE)).isNull();
    }

    @Test
    void aRefusalThatFollowsFromReadsOfTwoMomentsIsNotReported() {
        putPair(0);
        store.put("t/left/!i=a9!", "nine");
        AtomicBoolean first = new AtomicBoolean(true);

        List<Long> seen = db.transactAndGet(tx -> {
            List<Long> pair = readPair(tx, first);
            if (!pair.getFirst().equals(pair.getLast())) {
                db.increment(left, NINE, 1); // Every store refuses this.
            }
            return pair;
        });

        assertThat(seen).containsExactly(1L, 1L);
    }

    @Test
    void conflictsEndAtTheTimeout() {
        assertFails(
                Kind.CONFLICT,
                () -> db.withTimeout(Duration.ofMillis(20)).transact(tx -> {
                    tx.put(right, ONE, tx.stream(left, Range.all()).count());
                    db.increment(left, ONE, 1);
                }));
        assertThat(db.get(right, ONE)).isNull();
    }

    @Test
    void aTransactionCannotBeUsedAfterItsEnd() {
        Transaction ended = db.transactAndGet(tx -> tx);
        Stream<Row<Long>> rows = db.transactAndGet(tx -> tx.stream(left, Range.all()));

        assertThatIllegalStateException().isThrownBy(() -> ended.put(left, ONE, 1L));
        assertThatIllegalStateException().isThrownBy(rows::findFirst);
    }

    // ---- Expiry ----

    @Test
    void aCounterGetsItsExpiryOnlyWhenItIsCreated() {
        assertThat(db.increment(left, ONE, 2, HOUR)).isEqualTo(2);
        assertThat(db.increment(left, ONE, 3, Duration.ofDays(9))).isEqualTo(5);
        db.increment(left, NINE, 1);
        db.increment(left, NINE, 1, HOUR);

        assertThat(inDays(db.getRow(left, ONE))).isEqualTo(new Row<>(ONE, 5L, Duration.ZERO));
        assertThat(db.getRow(left, NINE)).isEqualTo(new Row<>(NINE, 2L, null));
    }

    @Test
    void aRowThatExpiresDuringATransactionDoesNotComeBack() {
        db.put(left, ONE, 1L, HOUR);
        AtomicBoolean first = new AtomicBoolean(true);

        db.transact(tx -> {
            if (tx.get(left, ONE) != null) {
                tx.putKeepingTtl(left, ONE, 2L);
            }
            if (first.getAndSet(false)) {
                db.expire(left, ONE, Duration.ofMillis(1));
                Eventually.until("the row has expired", () -> db.get(left, ONE) == null);
            }
        });

        assertThat(values(Range.all())).isEmpty();
    }

    // ---- Watches ----

    @Test
    void aWatchReportsTypedChangesAndResumes() {
        String revision;
        try (TableWatch<Long> watch = db.watch(left)) {
            db.put(right, ONE, 0L);
            putPair(1);
            assertThat(watch.next()).containsExactly(new RowChange.Put<>(ONE, 1L));
            revision = watch.revision();
        }
        db.delete(left, ONE);
        db.put(left, NINE, 9L, Duration.ofMillis(100));

        try (TableWatch<Long> watch = db.watch(left, Key.of(), revision)) {
            assertThat(watch.next()).containsExactly(new RowChange.Delete<>(ONE, false));
            assertThat(watch.next()).containsExactly(new RowChange.Put<>(NINE, 9L));
            assertThat(watch.next()).containsExactly(new RowChange.Delete<>(NINE, true));
        }
        assertFails(Kind.POSITION_LOST, () -> db.watch(left, Key.of(), "1-1"));
    }

    @Test
    @Tag("proof")
    void onlyATransactionThatWritesIsLimitedInItsReads() {
        List<Key> keys = IntStream.range(0, 80_000).mapToObj(Key::of).toList();
        Key middle = keys.get(40_000);
        db.put(right, middle, 1L);
        AtomicInteger runs = new AtomicInteger();

        List<Long> read = db.transactAndGet(tx -> {
            List<Long> values = tx.getAll(right, keys);
            if (runs.incrementAndGet() == 1) {
                db.put(right, middle, 2L);
            }
            return values;
        });

        assertThat(read).hasSize(keys.size()).filteredOn(Objects::nonNull).containsExactly(2L);
        assertThatThrownBy(() -> db.transact(
                        tx -> tx.put(left, ONE, (long) tx.getAll(right, keys).size())))
                .hasMessageContaining("has read 80000 keys");
        assertThat(db.get(left, ONE)).isNull();
    }

    @Test
    void aWatchReportsTheDeletedRangesOfItsRows() {
        Map<Key, Long> copy = new TreeMap<>(Map.of(Key.of("a", 1), 1L, Key.of("a", 9), 9L, Key.of("b"), 0L));
        try (TableWatch<Long> watch = db.watch(right, Key.of("a"), null)) {
            store.deletePrefix("t/left/");
            store.deletePrefix("t/right/!s=a!i=a1!");
            watch.next().forEach(change -> change.applyTo(copy));
            assertThat(copy).containsOnlyKeys(Key.of("a", 9), Key.of("b"));

            store.deletePrefix("t/");
            watch.next().forEach(change -> change.applyTo(copy));
            assertThat(copy).containsOnlyKeys(Key.of("b"));
        }
    }

    @Test
    void aWatchSkipsNoWriteThatItCannotDecode() {
        String revision;
        try (TableWatch<Long> watch = db.watch(right)) {
            store.put("t/right/!i=a1!", "one");
            db.put(right, NINE, 9L);
            assertFails(Kind.UNREADABLE, watch::next);
            assertFails(Kind.UNREADABLE, watch::next);
            revision = watch.revision();
        }
        try (TableWatch<String> watch = db.watch(db.table("t/right", Codec.STRING), Key.of(), revision)) {
            assertThat(watch.next()).containsExactly(new RowChange.Put<>(ONE, "one"));
        }
    }

    @Test
    void anotherThreadCanCloseAWatch() {
        TableWatch<Long> watch = db.watch(left);
        List<RowChange<Long>> seen = new CopyOnWriteArrayList<>();
        CompletableFuture<List<RowChange<Long>>> last = Threads.start(() -> {
            seen.addAll(watch.next());
            return watch.next();
        });
        db.put(left, ONE, 1L);
        Eventually.until("the watch runs", () -> !seen.isEmpty());

        watch.close();

        assertThat(last.join()).isNull();
    }

    // ---- Locks ----

    @Test
    void holdersTakeTurnsAndEachHasAHigherToken() {
        List<Long> tokens = new ArrayList<>();
        AtomicInteger holders = new AtomicInteger();

        Threads.startAll(4, client -> {
                    for (int turn = 0; turn < 4; turn++) {
                        try (Lock lock = locks.lock(ONE, "client " + client, HOUR)) {
                            assertThat(holders.incrementAndGet()).isOne();
                            tokens.add(lock.token());
                            assertThat(db.get(locks.holders(), ONE)).isEqualTo("client " + client);
                            holders.decrementAndGet();
                        }
                    }
                })
                .join();

        assertThat(tokens).hasSize(16).isSorted().doesNotHaveDuplicates();
        assertThat(db.get(locks.holders(), ONE)).isNull();
    }

    @Test
    void tryLockGivesUp() {
        try (Lock _ = locks.lock(ONE, HOUR);
                Lock other = locks.tryLock(ONE.append(1), "", HOUR, Duration.ZERO)) {
            assertThat(other).isNotNull();
            assertThat(locks.tryLock(ONE, "", HOUR, Duration.ZERO)).isNull();
            assertThat(locks.tryLock(ONE, "", HOUR, Duration.ofMillis(200))).isNull();
        }
    }

    @Test
    void aFormerHolderCanNeitherWriteNorReleaseTheLock() {
        Lock first = locks.lock(ONE, "same", HOUR);
        CompletableFuture<Boolean> told = new CompletableFuture<>();
        first.whenLost(() -> told.complete(true));
        CompletableFuture<Lock> waiter = Threads.start(() -> locks.lock(ONE, "same", HOUR));
        putUnder(first, 1);

        db.expire(locks.holders(), ONE, Duration.ofMillis(1)); // As if the holder had paused for an hour.

        try (Lock second = waiter.join()) {
            assertThat(second.token()).isGreaterThan(first.token());
            putUnder(second, 2);
            assertFails(Kind.LOCK_LOST, () -> putUnder(first, 3));
            assertThat(db.get(right, ONE)).isEqualTo(2);
            assertThat(told.join()).isTrue();
            assertThat(first.isHeld()).isFalse();
            first.close();
            putUnder(second, 4);
        }
    }

    private void putUnder(Lock lock, long value) {
        db.transact(tx -> {
            tx.require(lock);
            tx.put(right, ONE, value);
        });
    }

    @Test
    void anInterruptedHolderReleasesItsLock() {
        try (Lock _ = locks.lock(ONE, HOUR)) {
            Thread.currentThread().interrupt();
        }
        assertThat(Thread.interrupted()).isTrue();
        assertThat(db.get(locks.holders(), ONE)).isNull();
    }
}
