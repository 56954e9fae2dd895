package dev.varve.sequencer;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sequencer.operations.EncodedOperation;
import dev.varve.sequencer.operations.Expiry;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.sequencer.operations.ValueLimits;
import dev.varve.storage.Durability;
import dev.varve.storage.StoreException;
import dev.varve.storage.WriteBatch;
import java.util.ArrayList;
import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.IntFunction;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Short commands that name large values. One write may use 10,000 bytes here, and all together 20,000. */
class LargeValuesTest {

    private static final int KEYS = 20;

    private final FakeLog log = new FakeLog();
    private final ManualExecutor coldReads = new ManualExecutor();
    private WriteSequencer sequencer;

    LargeValuesTest() {
        log.limits = new ValueLimits(5000, 10_000);
        sequencer = new WriteSequencer(log, log, coldReads, new SequencerLimits(1000, 20_000, 1000, 1000));
        for (int i = 0; i < KEYS; i++) {
            log.preload(key(i), new byte[4000]);
        }
    }

    private static byte[] key(int number) {
        return ("k" + number).getBytes(UTF_8);
    }

    private void makeCold(boolean cold) {
        IntStream.range(0, KEYS).forEach(i -> log.setCold(key(i), cold));
    }

    private static List<Operation> onAllKeys(IntFunction<Operation> operation) {
        return IntStream.range(0, KEYS).mapToObj(operation).toList();
    }

    private Answer submit(Command command) {
        Answer answer = new Answer();
        sequencer.submit(command, Durability.MAJORITY, answer);
        return answer;
    }

    private Answer finish(List<Operation> transaction) {
        Answer answer = submit(Commands.transact(List.of(), transaction));
        nothingIsLeftInFlight();
        return answer;
    }

    @AfterEach
    void nothingIsLeftInFlight() {
        while (coldReads.size() > 0 || log.apply() || log.report()) {
            coldReads.runAll();
        }
        SequencerStats stats = sequencer.stats();
        assertThat(stats).isEqualTo(new SequencerStats(0, 0, 0, 0, stats.coldReads(), stats.expiry(), 0));
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void operationsThatNeedNoValueReadNone(boolean cold) {
        makeCold(cold);
        List<Operation> transaction = onAllKeys(i -> switch (i % 4) {
            case 0 -> new Operation.Delete(key(i), null);
            case 1 -> Operation.Get.withoutValue(key(i));
            case 2 -> new Operation.Set(key(i), key(i), Expiry.KEEP, Operation.Set.Only.PRESENT, null, false);
            default -> new Operation.SetAllIfAbsent(List.of(key(i)), List.of(key(i)));
        });

        assertThat(finish(transaction).committed).isPositive();
        assertThat(log.valueReads).isZero();
        assertThat(log.applied(key(0))).isNull();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aDeadlineThatStaysNeedsNoValue(boolean cold) {
        makeCold(cold);
        Answer unchanged = finish(onAllKeys(i -> i % 2 == 0
                ? new Operation.Expire(key(i), Expiry.NEVER, Operation.Expire.Deadlines.ALWAYS, null)
                : new Operation.Expire(key(i), Expiry.in(1000), Operation.Expire.Deadlines.PRESENT, null)));
        assertThat(unchanged.results).hasSize(KEYS).allMatch(result -> result.number() == 0);
        assertThat(log.valueReads).isZero();

        finish(List.of(new Operation.Expire(key(0), Expiry.in(1000), Operation.Expire.Deadlines.NONE, null)));
        assertThat(log.deadline(key(0))).isPositive();
        finish(List.of(new Operation.Expire(key(0), Expiry.NEVER, Operation.Expire.Deadlines.ALWAYS, null)));
        assertThat(log.deadline(key(0))).isZero();
        assertThat(Objects.requireNonNull(log.applied(key(0))).value()).hasSize(4000);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aDeadlineThatHasPassedNeedsNoValue(boolean cold) {
        log.timeMicros = 1_000_000;
        makeCold(cold);
        Answer deleted = finish(onAllKeys(i -> new Operation.Expire(
                key(i), i % 2 == 0 ? Expiry.in(0) : Expiry.at(0), Operation.Expire.Deadlines.ALWAYS, null)));
        assertThat(log.valueReads).isZero();
        assertThat(deleted.results).hasSize(KEYS).allMatch(result -> result.number() == 1);
        assertThat(log.applied(key(0))).isNull();
        assertThat(log.applied(key(1))).isNull();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aRefusedCopyNeedsNoValue(boolean cold) {
        makeCold(cold);
        Answer refused = finish(List.of(new Operation.Copy(key(0), key(1), false, false)));
        assertThat(refused.results).singleElement().extracting(Result::number).isEqualTo(0L);
        assertThat(log.valueReads).isZero();

        finish(List.of(new Operation.Copy(key(0), key(KEYS), false, false)));
        assertThat(Objects.requireNonNull(log.applied(key(KEYS))).value()).hasSize(4000);
    }

    @Test
    void aLengthDecidesAConditionOrACounterWithoutTheValue() {
        makeCold(true);
        Answer compared = submit(
                Commands.writeIf(List.of(new Condition.ValueIs(key(0), key(0))), new WriteBatch().delete(key(0))));
        Answer counted = submit(Commands.increment(key(1), 1));
        int lookups = log.valueReads;
        nothingIsLeftInFlight();

        assertThat(compared.failedCondition).isZero();
        assertThat(counted.failure).extracting(StoreException::kind).isEqualTo(StoreException.Kind.NOT_A_NUMBER);
        assertThat(log.valueReads).isEqualTo(lookups);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aWriteThatUsesTooManyBytesIsRefused(boolean cold) {
        makeCold(cold);
        long revision = log.revision();
        byte[] one = new byte[1];

        assertThat(finish(onAllKeys(i -> new Operation.Delete(key(i), null, true))).failure)
                .hasMessageContainingAll("would read", "10000", "--max-batch-bytes");
        assertThat(finish(onAllKeys(i -> new Operation.Get(key(0)))).failure).hasMessageContaining("would return");
        assertThat(finish(onAllKeys(i -> new Operation.WriteAt(key(KEYS + i), 4000, one))).failure)
                .hasMessageContaining("would store");
        assertThat(log.revision()).isEqualTo(revision);
    }

    /** Returns the value of a key with so many further bytes, as the reply of a pop has its key. */
    private static Operation framing(byte[] key, int frameBytes) {
        return new EncodedOperation() {
            @Override
            public List<byte[]> keys() {
                return List.of(key);
            }

            @Override
            public Result apply(KeyView view) {
                int length = Objects.requireNonNull(view.get(key)).length() + frameBytes;
                view.hold(length);
                view.delete(key);
                return new Result(null, 0, new byte[length]);
            }

            @Override
            public byte[] encode() {
                throw new UnsupportedOperationException();
            }
        };
    }

    @Test
    void aValueOfTheLargestSizeFitsIntoAReplyWithItsKey() {
        log.limits = new ValueLimits(10_000, 10_000);
        log.preload(key(0), new byte[10_000]);

        assertThat(finish(List.of(framing(key(0), 1000))).failure).hasMessageContaining("would return");
        assertThat(finish(List.of(framing(key(0), 100))).failure).isNull();
    }

    /** Notes the array in which the view holds a key. */
    private static Operation noting(byte[] key, Set<byte[]> arrays) {
        return new Operation() {
            @Override
            public List<byte[]> keys() {
                return List.of(key);
            }

            @Override
            public Result apply(KeyView view) {
                return Result.of(
                        arrays.add(Objects.requireNonNull(view.borrow(key)).bytes()));
            }
        };
    }

    @Test
    void aStringIsCopiedOnlyWhenItOutgrowsItsArray() {
        sequencer = new WriteSequencer(log, log, coldReads, new SequencerLimits(1000, 10 << 20, 1000, 1 << 20));
        Set<byte[]> arrays = Collections.newSetFromMap(new IdentityHashMap<>());
        List<Operation> transaction = new ArrayList<>();
        for (int i = 0; i < 200; i++) {
            transaction.add(new Operation.WriteAt(key(0), i, new byte[] {1}));
            transaction.add(new Operation.Append(key(0), new byte[] {2}));
            transaction.add(new Operation.Expire(key(0), Expiry.in(1000), Operation.Expire.Deadlines.ALWAYS, null));
            transaction.add(noting(key(0), arrays));
        }
        assertThat(finish(transaction).committed).isPositive();
        assertThat(arrays.size()).isEqualTo(1);
        assertThat(Objects.requireNonNull(log.applied(key(0))).value())
                .hasSize(4200)
                .startsWith(1)
                .endsWith(2);
    }

    @Test
    void aChangeInPlaceReachesNoArrayThatOthersHave() {
        byte[] argument = {0, 0};
        Answer pending = submit(Commands.transact(
                List.of(),
                List.of(
                        new Operation.Set(key(0), argument),
                        new Operation.WriteAt(key(0), 0, new byte[] {1}),
                        new Operation.Get(key(0)),
                        new Operation.WriteAt(key(0), 0, new byte[] {2}),
                        new Operation.Copy(key(0), key(1), false, true),
                        new Operation.WriteAt(key(0), 0, new byte[] {3}),
                        new Operation.WriteAt(key(1), 1, new byte[] {4}))));
        Answer refused = finish(onAllKeys(i -> new Operation.WriteAt(key(i), 0, new byte[] {5})));

        assertThat(refused.failure).isNotNull();
        assertThat(argument).containsExactly(0, 0);
        assertThat(pending.results.get(2).value()).containsExactly(1, 0);
        assertThat(Objects.requireNonNull(log.applied(key(0))).value()).containsExactly(3, 0);
        assertThat(Objects.requireNonNull(log.applied(key(1))).value()).containsExactly(2, 4);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void writesWaitForMemoryAndKeepTheirOrder(boolean cold) {
        makeCold(cold);
        List<Answer> answers = new ArrayList<>();
        for (int i = 0; i < 2 * KEYS; i++) {
            answers.add(submit(Commands.transact(List.of(), List.of(new Operation.Append(key(i % KEYS), new byte[] {
                (byte) (i / KEYS + 1)
            })))));
            coldReads.runAll();
        }

        assertThat(log.pending())
                .as("it has the old value, and the new one with its copies")
                .isEqualTo(1);
        nothingIsLeftInFlight();
        assertThat(answers).allMatch(answer -> answer.committed > 0);
        for (int i = 0; i < KEYS; i++) {
            assertThat(Objects.requireNonNull(log.applied(key(i))).value())
                    .hasSize(4002)
                    .endsWith(1, 2);
        }
    }

    @Test
    void largePutsAreEncodedOnlyWhenThereIsMemory() {
        log.limits = new ValueLimits(2 << 20, 2 << 20);
        sequencer = new WriteSequencer(log, log, coldReads, new SequencerLimits(1000, 5 << 20, 1000, 1000));
        int[] encoded = new int[1];
        log.whilePreparing = () -> encoded[0]++;
        List<Answer> answers = IntStream.range(0, 4)
                .mapToObj(i -> submit(Commands.put(key(i), new byte[1 << 20])))
                .toList();
        Answer small = submit(Commands.put(key(5), key(5)));

        assertThat(encoded[0]).as("the first two and the small one").isEqualTo(3);
        nothingIsLeftInFlight();
        assertThat(small.committed).isPositive().isLessThan(answers.get(2).committed);
    }

    @Test
    void writesThatWaitForMemoryFailWhenLeadershipIsLost() {
        List<Answer> answers = IntStream.range(0, KEYS)
                .mapToObj(i -> submit(Commands.transact(List.of(), List.of(new Operation.Append(key(i), key(i))))))
                .toList();

        sequencer.suspend(new StoreException(StoreException.Kind.NO_LEADER, "another node leads"));

        assertThat(answers.getLast().failure).hasMessage("another node leads");
    }

    @Test
    void nothingIsWrittenIfTheSenderHasNoMemoryForTheResults() {
        Answer answer = submit(new Write()
                .add(new Operation.Delete(key(0), null, true))
                .add(new Operation.DeleteAll())
                .continueOnFailure(3999)
                .command(Sender.ANONYMOUS));
        nothingIsLeftInFlight();
        assertThat(answer.results).containsExactly(new Result(Result.Failure.RESULTS_TOO_LARGE, 4000, null));
        assertThat(log.applied(key(0))).isNotNull();
    }
}
