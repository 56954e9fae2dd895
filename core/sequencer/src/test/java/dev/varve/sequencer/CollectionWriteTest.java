package dev.varve.sequencer;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sequencer.collections.Head;
import dev.varve.sequencer.operations.Expiry;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.sequencer.operations.Rows;
import dev.varve.sequencer.operations.ValueLimits;
import dev.varve.sequencer.users.Right;
import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.SpaceClaim;
import java.math.BigDecimal;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.Consumer;
import java.util.function.ToLongFunction;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** What writes of collections read, wait for, write and are refused for. */
final class CollectionWriteTest {

    private static final byte[] A = bytes("a");
    private static final byte[] B = bytes("b");
    private static final byte[] C = bytes("c");
    private static final byte[] ONE = bytes("1");

    /** Only encodes. */
    @SuppressWarnings("NullAway.Init")
    private static Store encoding;

    private final FakeLog log = new FakeLog();
    private final ManualExecutor pool = new ManualExecutor();
    private final WriteSequencer sequencer = new WriteSequencer(log, log, pool, SequencerLimits.defaults());

    /** Names no key. */
    private record Script(ToLongFunction<KeyView> body) implements Operation {
        @Override
        public List<byte[]> keys() {
            return List.of();
        }

        @Override
        public Result apply(KeyView view) {
            return Result.of(body.applyAsLong(view));
        }
    }

    @BeforeAll
    static void open(@TempDir Path directory) {
        encoding = Store.open(directory, StoreOptions.defaults());
    }

    @AfterAll
    static void close() {
        encoding.close();
    }

    @BeforeEach
    void encodeRows() {
        log.encoder = encoding.writer()::encode;
        log.timeMicros = 1;
    }

    @AfterEach
    void nothingIsLeftInFlight() {
        settle();
        SequencerStats stats = sequencer.stats();
        assertThat(stats).isEqualTo(new SequencerStats(0, 0, 0, 0, stats.coldReads(), stats.expiry(), 0));
    }

    private void settle() {
        while (pool.size() > 0 || log.apply() || log.report()) {
            pool.runAll();
        }
    }

    private static byte[] bytes(String text) {
        return text.getBytes(US_ASCII);
    }

    private static byte[] row(int number) {
        return ByteBuffer.allocate(Integer.BYTES).putInt(number).array();
    }

    private static Rows rows(KeyView view, byte[] key) {
        return requireNonNull(view.rows(key));
    }

    private Answer submit(Command command) {
        Answer answer = new Answer();
        sequencer.submit(command, Durability.MAJORITY, answer);
        return answer;
    }

    private Answer ask(ToLongFunction<KeyView> body) {
        return submit(Commands.transact(new Script(body)));
    }

    private Answer done(Command command) {
        Answer answer = submit(command);
        settle();
        return answer;
    }

    private Answer change(Consumer<KeyView> body) {
        return done(Commands.transact(new Script(view -> {
            body.accept(view);
            return 0;
        })));
    }

    private Result result(Operation operation) {
        return done(Commands.transact(operation)).results.getFirst();
    }

    private void fill(byte[] key, int count, int valueBytes) {
        Answer answer = change(view -> {
            Rows rows = view.create(key, KeyType.LIST);
            for (int i = 0; i < count; i++) {
                rows.add(row(i), new byte[valueBytes]);
            }
        });
        assertThat(answer.committed).isPositive();
        log.rowReads = 0;
    }

    private FrameEncoder frames() {
        return requireNonNull(log.lastFrames);
    }

    private Head head(byte[] key) {
        return requireNonNull(Head.of(log.stored(key)));
    }

    private void assertRefused(Answer answer, String words) {
        assertThat(answer.failure).hasMessageContaining(words);
        assertThat(answer.failure).extracting(StoreException::kind).isEqualTo(StoreException.Kind.TOO_LARGE);
    }

    // ---- Chunked strings ----

    @Test
    void anEditOfAChunkedStringReadsAndWritesOneChunk() {
        change(view -> view.createChunked(A).write(0, bytes("x".repeat(1 << 20))));
        log.rowReads = 0;

        Answer edit = submit(Commands.transact(new Operation.WriteAt(A, 500_000, ONE)));

        assertThat(pool.size()).isZero();
        settle();
        assertThat(edit.results.getFirst().number()).isEqualTo(1 << 20);
        assertThat(log.rowReads).isOne();
        assertThat(frames().payload().remaining()).isLessThan(10 << 10);
    }

    @Test
    void manyEditsOfASparseStringScanItOnceAndWriteOnlyTheirBytes() {
        change(view -> view.createChunked(A).extend(100_000_000));
        change(view -> IntStream.range(0, 1000).forEach(i -> view.write(A, 100_000 * i, ONE)));
        log.rowReads = 0;

        change(view -> IntStream.range(0, 1000).forEach(i -> view.write(A, 100_000 * i + 1, B)));

        assertThat(log.rowReads).isLessThan(200);
        assertThat(frames().payload().remaining()).isLessThan(100_000);
        assertThat(change(view -> assertThat(requireNonNull(view.chunks(A)).read(99_900_000, 3))
                                .isEqualTo(bytes("1b\0")))
                        .failure)
                .isNull();
    }

    @Test
    void eachAssemblyOfASparseStringCountsAsWork() {
        change(view -> view.createChunked(A).extend(200_000));

        ask(view -> {
            for (int i = 0; i < 3; i++) {
                view.write(A, i, new byte[1]);
                var _ = view.get(A);
            }
            return 0;
        });

        assertThat(pool.size()).isOne();
    }

    @Test
    void aConditionComparesTheZerosOfAChunkedStringToo() {
        byte[] value = new byte[30_000];
        value[10_000] = 1;
        change(view -> view.createChunked(A).write(0, value));
        ToLongFunction<byte[]> failed = expected -> done(Commands.transact(
                        List.of(new Condition.ValueIs(A, expected)), List.of(new Operation.Set(B, ONE))))
                .failedCondition;

        assertThat(log.rows).hasSize(1);
        assertThat(failed.applyAsLong(value)).isNegative();
        assertThat(failed.applyAsLong(Arrays.copyOf(value, 29_999))).isZero();
        for (int offset : new int[] {0, 9_999, 10_000, 10_001, 29_999}) {
            byte[] other = value.clone();
            other[offset] ^= 1;
            assertThat(failed.applyAsLong(other)).as("offset %d", offset).isZero();
        }
    }

    // ---- Reads and waits ----

    @Test
    void singleRowsNeedNeitherAThreadNorACommit() {
        fill(A, 100, 1);
        Answer put = ask(view -> rows(view, A).put(row(500), ONE) ? 1 : 0);
        Answer popped = ask(view -> rows(view, A).delete(row(0)) ? 1 : 0);
        Answer again =
                ask(view -> rows(view, A).put(row(500), ONE) || rows(view, A).delete(row(0)) ? 1 : 0);

        assertThat(pool.size()).isZero();
        assertThat(log.pending()).isEqualTo(3);
        settle();
        assertThat(List.of(put.counters[0], popped.counters[0], again.counters[0]))
                .containsExactly(1L, 1L, 0L);
    }

    @Test
    void aScanSeesAPendingRowThatIsCommittedMeanwhile() {
        fill(A, 100, 1);
        ask(view -> rows(view, A).put(row(500), ONE) ? 1 : 0);
        ask(view -> rows(view, A).delete(row(99)) ? 1 : 0);
        log.whileReading = log::commitAll;
        List<Integer> last = new ArrayList<>();
        ask(view -> {
            rows(view, A)
                    .scan(
                            row(98),
                            row(501),
                            false,
                            row -> last.add(ByteBuffer.wrap(row.suffix()).getInt()));
            return 0;
        });
        settle();
        assertThat(last).containsExactly(98, 500);
    }

    /** Otherwise each pop of a queue with priorities would walk over the tombstones of the next priority. */
    @Test
    void aScanThatEndsAtAPendingRowReadsNothingBehindIt() {
        fill(A, 100, 1);
        ask(view -> rows(view, A).put(row(200), ONE) ? 1 : 0);
        ask(view -> {
            rows(view, A).scan(row(150), row(900), false, row -> false);
            return 0;
        });
        settle();
        assertThat(log.scannedTo).endsWith(row(200));
    }

    @Test
    void deletingALargeCollectionReadsNoRowAndWritesOneTombstone() {
        fill(A, 5000, 1);
        Answer deleted = submit(Commands.transact(new Operation.Delete(A, null)));
        assertThat(pool.size()).isZero();
        settle();

        assertThat(deleted.results.getFirst().type()).isEqualTo(KeyType.LIST);
        assertThat(log.rowReads).isZero();
        assertThat(frames().frames()).isEqualTo(2);
        assertThat(log.rows).isEmpty();
    }

    @Test
    void aTrimTakesOneTombstoneAndOnlyReadersOfRowsWaitForIt() {
        fill(A, 1500, 1);
        ask(view -> rows(view, A).deleteRange(row(0), row(1001)));
        pool.runAll();
        ask(view -> {
            rows(view, A).add(row(2000), ONE);
            return 0;
        });
        Answer reader = ask(view -> rows(view, A).length(row(5)));
        pool.runAll();
        assertThat(log.pending()).isEqualTo(2);
        assertThat(sequencer.stats().waitingCommands()).isEqualTo(1);

        log.apply();
        assertThat(frames().frames()).isEqualTo(2);
        settle();
        assertThat(reader.counters).containsExactly(-1);
        assertThat(head(A).count()).isEqualTo(500).isEqualTo(log.rows.size());
    }

    @Test
    void theTimeOfColdReadsIsReported() {
        fill(A, 100, 1);
        log.setCold(A, true);
        Answer answer = ask(view -> {
            Rows rows = rows(view, A);
            long before = view.diskNanos();
            rows.get(row(1));
            return before > 0 ? view.diskNanos() - before : -1;
        });
        settle();
        assertThat(answer.counters).containsExactly(1000);
    }

    // ---- Operations ----

    @Test
    void operationsOnStringsFailOnACollection() {
        fill(A, 1, 1);
        long revision = log.revision();
        for (Operation operation : List.of(
                new Operation.Get(A),
                new Operation.Set(A, ONE, Expiry.NEVER, Operation.Set.Only.ALWAYS, null, true),
                new Operation.Set(A, ONE, Expiry.NEVER, Operation.Set.Only.EQUAL, new byte[0], false),
                new Operation.Append(A, ONE),
                new Operation.WriteAt(A, 0, new byte[0]),
                new Operation.Add(A, 1),
                new Operation.AddDecimal(A, BigDecimal.ONE),
                new Operation.Delete(A, null, true),
                new Operation.Delete(A, new byte[0]),
                new Operation.Expire(A, Expiry.in(5), Operation.Expire.Deadlines.ALWAYS, new byte[0]))) {
            assertThat(result(operation)).as("%s", operation).isEqualTo(Result.wrongType(KeyType.LIST));
        }
        assertThat(done(Commands.increment(A, 1)).failure).matches(StoreException::isWrongType);
        assertThat(done(new Write().ifValue(A, ONE).delete(A).command(Sender.ANONYMOUS)).failure)
                .hasMessageContaining("holds a list");
        assertThat(result(Operation.Get.withoutValue(A)).type()).isEqualTo(KeyType.LIST);
        assertThat(log.revision()).isEqualTo(revision);
    }

    @Test
    void aRenamedCollectionHasANewGenerationAndKeepsItsDeadline() {
        fill(A, 100, 200);
        long generation = head(A).generation();
        result(new Operation.Expire(A, Expiry.in(50), Operation.Expire.Deadlines.ALWAYS, null));
        assertThat(log.rowReads).isZero();
        assertThat(head(A).generation()).isEqualTo(generation);

        result(new Operation.Copy(A, B, true, true));
        assertThat(log.stored(A)).isNull();
        assertThat(head(B).generation()).isNotEqualTo(generation);
        assertThat(log.deadline(B)).isEqualTo(51);
        assertThat(log.rows).hasSize(100);
    }

    @Test
    void expiryDeletesTheRowsAndStopsAtHalfAWrite() {
        List<byte[]> keys = List.of(A, B, C);
        for (byte[] key : keys) {
            fill(key, 20, 200);
            result(new Operation.Expire(key, Expiry.in(5), Operation.Expire.Deadlines.ALWAYS, null));
        }
        log.timeMicros += 5;
        log.limits = new ValueLimits(2000, 2000);

        assertThat(done(requireNonNull(log.expireDue())).counters).containsExactly(1);
        assertThat(log.rows).hasSize(20);
        assertThat(done(requireNonNull(log.expireDue())).counters).containsExactly(0);
        assertThat(log.rows).isEmpty();
        assertThat(log.ended).hasSize(3);
        assertThat(log.rowReads).isZero();
    }

    @Test
    void aKeyScanShowsCommittedKeysAndOwnChanges() {
        fill(B, 1, 1);
        for (String key : List.of("c", "d", "hidden", "x1", "x2")) {
            log.preload(bytes(key), ONE);
        }
        result(new Operation.Set(bytes("overdue"), ONE, Expiry.in(5)));
        log.timeMicros += 5;
        log.readable = all -> List.of(new KeyRange(null, bytes("h")), new KeyRange(bytes("i"), null));
        List<String> seen = new ArrayList<>();
        change(view -> {
            view.deleteKeys(KeyRange.prefix(bytes("x")));
            view.put(A, ONE, 0);
            view.delete(C);
            view.create(bytes("d"), KeyType.SET).add(ONE, ONE);
            view.create(bytes("empty"), KeyType.SET);
            view.put(bytes("x2"), ONE, 0);
            view.scanKeys(
                    List.of(KeyRange.all()), (key, type) -> seen.add(new String(key, US_ASCII) + " " + type.get()));
        });
        assertThat(seen).containsExactly("a STRING", "b LIST", "d SET", "x2 STRING");
        assertThat(log.passedMicros())
                .as("the log has decided that a key is overdue")
                .isEqualTo(6);
    }

    @Test
    void aRangeThatWasNotNamedWaitsForTheCommandsInIt() {
        log.setCold(A, true);
        Answer earlier = submit(Commands.increment(A, 1));
        Answer flush = ask(view -> {
            view.deleteAll();
            return 0;
        });
        assertThat(log.pending()).isZero();
        settle();
        assertThat(flush.committed).isGreaterThan(earlier.committed);
        assertThat(log.entries()).isEmpty();
    }

    // ---- Refusals ----

    @Test
    void aWriteAboveTheLimitWritesNothing() {
        fill(A, 100, 200);
        long revision = log.revision();
        log.limits = new ValueLimits(10_000, 10_000);

        assertRefused(
                change(view -> {
                    rows(view, A).put(ONE, new byte[2000]);
                    view.publish(B, new byte[9000], false, 0);
                }),
                "--max-batch-bytes");
        assertRefused(change(view -> view.create(new byte[4097], KeyType.SET)), "the limit is 4096");
        assertThat(log.revision()).isEqualTo(revision);
    }

    @Test
    void whatARunKeepsIsLimitedButNotWhatItVisits() {
        fill(A, 500, 200);
        log.limits = new ValueLimits(10_000, 10_000);
        int[] visited = {0};

        Answer counted = change(view -> rows(view, A).forEach(row -> row.value().length > 0));
        Answer kept = change(view -> rows(view, A).forEach(row -> {
            view.hold(row.length());
            return ++visited[0] > 0;
        }));
        assertThat(counted.committed).isZero();
        assertRefused(kept, "--max-batch-bytes");
        assertThat(visited[0]).as("twice the limit, with its margin of a 64th").isEqualTo(101);
        assertRefused(change(view -> view.hold(Long.MAX_VALUE)), "--max-batch-bytes");
        assertRefused(
                change(view -> {
                    for (int i = 0; i < 2000; i++) {
                        view.find(row(i));
                    }
                }),
                "keys that it does not name");
    }

    @Test
    void aRunThatOnlyReadsEndsToo() {
        int[] seconds = {0};
        Answer answer = change(view -> {
            PriorState prior = ((WriteView) view).prior();
            for (; seconds[0] < 1000; seconds[0]++) {
                view.spend(1_000_000);
                prior.beforeDisk();
                log.nanos += 1_000_000_000;
                prior.afterDisk();
            }
        });
        assertRefused(answer, "90 s for reads");
        assertThat(seconds[0]).isEqualTo(121);
    }

    @Test
    void aRunMayComputeForThirtySeconds() {
        int[] seconds = {0};
        Answer answer = change(view -> {
            view.put(A, ONE, 0);
            for (; seconds[0] < 100; seconds[0]++) {
                view.spend(1_000_000);
                log.nanos += 1_000_000_000;
            }
        });
        assertRefused(answer, "more than 30 s");
        assertThat(seconds[0]).isEqualTo(31);
        assertThat(log.revision()).isZero();
    }

    @Test
    void rowsMessagesAndRangesNeedRights() {
        fill(A, 100, 1);
        long revision = log.revision();
        log.forbidden = (right, key) -> right == Right.Kind.WRITE;
        log.forbiddenRanges = range -> true;

        assertThat(change(view -> rows(view, A).get(row(1))).committed).isZero();
        for (Consumer<KeyView> write : List.<Consumer<KeyView>>of(
                view -> rows(view, A).put(ONE, ONE),
                view -> rows(view, A).delete(row(1)),
                view -> rows(view, A).deleteRange(row(1), row(9)),
                view -> rows(view, A).setFields(ONE),
                view -> view.setDeadline(A, 100),
                view -> view.copyKey(A, B),
                view -> view.create(B, KeyType.STREAM),
                view -> view.publish(B, ONE, false, 0),
                KeyView::deleteAll)) {
            assertThat(change(write).failure).hasMessageStartingWith("may not");
        }
        log.forbidden = (right, key) -> true;
        assertThat(change(view -> view.rows(A)).failure).hasMessage("may not READ");
        assertThat(log.revision()).isEqualTo(revision);
    }

    @Test
    void onlyAWriteThatRemovesAndAddsNothingMayUseTheReserve() {
        fill(A, 100, 1);
        List<Consumer<KeyView>> additions = List.of(
                view -> rows(view, A).put(ONE, ONE),
                view -> rows(view, A).put(row(99), new byte[2]),
                view -> view.put(B, ONE, 0),
                view -> view.create(C, KeyType.STREAM),
                view -> view.publish(B, ONE, false, 0));
        for (int i = 0; i < additions.size(); i++) {
            byte[] popped = row(i);
            change(additions.get(i).andThen(view -> rows(view, A).delete(popped)));
            assertThat(frames().claim()).as("addition %d", i).isEqualTo(SpaceClaim.DATA);
        }
        change(view -> {
            rows(view, A).delete(row(50));
            rows(view, A).put(row(51), ONE);
        });
        assertThat(frames().claim()).isEqualTo(SpaceClaim.SHRINKING);
        change(view -> view.delete(A));
        assertThat(frames().claim()).isEqualTo(SpaceClaim.DELETES);
    }
}
