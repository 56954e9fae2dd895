package dev.varve.sequencer;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sequencer.operations.Expiry;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Numbers;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.sequencer.users.Right;
import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import java.lang.ref.WeakReference;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Quick and slow runs of operations that, like scripts, use keys which they have not named. */
final class RunTest {

    private static final byte[] A = "a".getBytes(UTF_8);
    private static final byte[] B = "b".getBytes(UTF_8);
    private static final byte[] ONE = "1".getBytes(UTF_8);

    private final FakeLog log = new FakeLog();
    private final ManualExecutor pool = new ManualExecutor();
    private final WriteSequencer sequencer = new WriteSequencer(log, log, pool, SequencerLimits.defaults());

    private record Script(List<byte[]> keys, Function<KeyView, Result> body) implements Operation {
        @Override
        public Result apply(KeyView view) {
            return body.apply(view);
        }
    }

    @AfterEach
    void nothingIsLeftInFlight() {
        while (pool.size() > 0 || log.reportFailure() || log.apply() || log.report()) {
            pool.runAll();
        }
        SequencerStats stats = sequencer.stats();
        assertThat(stats).isEqualTo(new SequencerStats(0, 0, 0, 0, stats.coldReads(), stats.expiry(), 0));
    }

    private Answer submit(Command command) {
        Answer answer = new Answer();
        sequencer.submit(command, Durability.MAJORITY, answer);
        return answer;
    }

    private Answer script(byte[] key, Function<KeyView, Result> body) {
        return submit(Commands.transact(new Script(List.of(key), body)));
    }

    @Test
    void aRunOnDataInMemoryNeedsNoThread() {
        script(A, new Operation.Add(B, 1)::apply);

        assertThat(pool.size()).isZero();
        assertThat(log.pending()).isEqualTo(1);
    }

    @Test
    void aRunThatSpendsItsBudgetGoesOnWithoutTheLock() {
        log.whilePreparing = () ->
                assertThat(CompletableFuture.supplyAsync(sequencer::stats)).succeedsWithin(Duration.ofSeconds(30));
        Answer large = submit(Commands.transact(
                new Operation.Set(A, new byte[1 << 20], Expiry.in(60), Operation.Set.Only.ABSENT, null, false)));
        Answer many = script(
                B,
                view -> Result.of(IntStream.range(0, 2000)
                        .filter(i -> view.find(Numbers.text(i)) == null)
                        .count()));
        assertThat(log.pending()).isZero();

        nothingIsLeftInFlight();
        assertThat(large.committed).isPositive();
        assertThat(many.counters).containsExactly(2000);
    }

    @Test
    void theQueueOfAHotKeyDrainsOnOneThread() {
        log.setCold(A, true);
        List<Answer> answers = IntStream.range(0, 100)
                .mapToObj(i -> submit(Commands.increment(A, 1)))
                .toList();

        pool.run(0);
        assertThat(log.pending()).isEqualTo(100);
        log.commitAll();
        assertThat(answers.getLast().counters).containsExactly(100);
    }

    /** Nothing is charged for a run that has ended. */
    @Test
    void aThreadKeepsNothingOfItsEarlierRuns() {
        submit(Commands.put(A, ONE));
        log.commitAll();
        log.setCold(A, true);
        List<WeakReference<Object>> earlier = new ArrayList<>();
        List<Boolean> freed = new ArrayList<>();
        for (int i = 0; i < 3; i++) {
            script(A, view -> {
                byte[] value = view.get(A).bytes();
                System.gc();
                earlier.forEach(reference -> freed.add(reference.refersTo(null)));
                earlier.add(new WeakReference<>(value));
                return Result.of(true);
            });
        }

        pool.run(0);
        assertThat(freed).containsExactly(true, true, true);
    }

    @Test
    void theCommittingThreadAppliesNoOperation() {
        submit(Commands.put(A, ONE));
        Answer waiting =
                submit(Commands.transact(List.of(new Condition.RevisionIs(A, 1)), List.of(new Operation.Add(B, 1))));

        log.commitAll();
        assertThat(waiting.given).isFalse();
        assertThat(pool.size()).isEqualTo(1);
    }

    @Test
    void commandsThatNeedEachOthersKeysBothEnd() {
        log.setCold(A, true);
        log.setCold(B, true);
        Answer first = script(A, view -> new Operation.Add(view.get(A) == null ? B : A, 1).apply(view));
        Answer second = script(B, view -> new Operation.Add(view.get(B) == null ? A : B, 1).apply(view));

        nothingIsLeftInFlight();
        assertThat(List.of(first.committed, second.committed)).containsExactlyInAnyOrder(1L, 2L);
        assertThat(List.of(first.counters[0], second.counters[0])).containsExactlyInAnyOrder(1L, 2L);
    }

    @Test
    void aSlowRunThatHasReadAFailedWriteIsRepeated() {
        submit(Commands.put(A, "41".getBytes(UTF_8)));
        log.setCold(B, true);
        log.whileReading = () -> {
            log.whileReading = () -> {};
            log.fail(new StoreException(StoreException.Kind.DISK_FULL, "no space"), false);
            log.reportFailures();
        };
        Answer answer = submit(Commands.transact(new Operation.Add(A, 1), new Operation.Get(B)));

        pool.run(0);
        nothingIsLeftInFlight();
        assertThat(answer.counters).containsExactly(1, 0);
    }

    @Test
    void aCommandThatNeverGetsItsKeysFails() {
        int[] runs = {0};
        log.setCold(B, true);
        Answer answer = script(A, view -> {
            view.find(B);
            byte[] key = Numbers.text(runs[0]++);
            log.setCold(key, true);
            submit(Commands.putIfAbsent(key, ONE));
            return Result.of(view.find(key) == null);
        });

        nothingIsLeftInFlight();
        assertThat(answer.failure).extracting(StoreException::kind).isEqualTo(StoreException.Kind.OVERLOADED);
        assertThat(runs[0]).isEqualTo(WriteSequencer.RUNS_MAX - 1);
    }

    @Test
    void rightsAreCheckedAtEachKey() {
        log.forbidden = (right, key) -> Arrays.equals(key, B) && right == Right.Kind.WRITE;
        assertThat(script(A, new Operation.Get(B)::apply).committed).isZero();
        assertThat(script(A, new Operation.Add(B, 1)::apply).failure).hasMessage("may not WRITE");

        log.forbidden = (right, key) -> Arrays.equals(key, B);
        assertThat(script(A, new Operation.Get(B)::apply).failure).hasMessage("may not READ");

        log.forbiddenRanges = KeyRange.all()::equals;
        assertThat(script(A, new Operation.DeleteAll()::apply).failure).hasMessage("may not delete the range");
        assertThat(log.pending()).isZero();
    }

    @Test
    void aRunThatDeletesAllKeysWithoutAnnouncingItKeepsItsPlaceInTheOrder() {
        submit(Commands.put(B, ONE));
        Answer deleting = script(A, new Operation.DeleteAll()::apply);
        Answer next = submit(Commands.increment(B, 1));

        nothingIsLeftInFlight();
        assertThat(deleting.committed).isEqualTo(2);
        assertThat(next.counters).containsExactly(1);
    }

    @Test
    void whateverARunThrowsFailsOnlyItsCommand() {
        log.setCold(B, true);
        Function<KeyView, Result> overflow = view -> {
            view.put(A, ONE, 0);
            throw new StackOverflowError();
        };
        Answer quick = script(A, overflow);
        Answer slow = script(B, view -> view.find(B) == null ? overflow.apply(view) : Result.of(0));
        Answer next = submit(Commands.increment(B, 1));

        nothingIsLeftInFlight();
        assertThat(List.of(quick, slow))
                .allSatisfy(each -> assertThat(each.failure).hasMessageContaining("StackOverflowError"));
        assertThat(next.committed).isEqualTo(1);
    }

    @Test
    void anOperationCannotSwallowItsStop() {
        log.preload(A, ONE);
        log.setCold(A, true);
        Answer answer = script(A, view -> {
            try {
                return Result.of(view.find(A) != null);
            } catch (Error e) {
                return Result.of(-1);
            }
        });

        nothingIsLeftInFlight();
        assertThat(answer.counters).containsExactly(1);
    }
}
