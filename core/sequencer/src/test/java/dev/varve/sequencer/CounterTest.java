package dev.varve.sequencer;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sequencer.operations.Operation;
import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import dev.varve.storage.WriteBatch;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Increments. */
final class CounterTest {

    private static final byte[] A = "a".getBytes(UTF_8);
    private static final byte[] B = "b".getBytes(UTF_8);
    private static final byte[] ONE = "1".getBytes(UTF_8);

    private final StoreException full = new StoreException(StoreException.Kind.DISK_FULL, "no space");
    private final FakeLog log = new FakeLog();
    private final ManualExecutor coldReads = new ManualExecutor();
    private final WriteSequencer sequencer = new WriteSequencer(log, log, coldReads, SequencerLimits.defaults());

    @AfterEach
    void nothingIsLeftInFlight() {
        while (coldReads.size() > 0 || log.reportFailure() || log.apply() || log.report()) {
            coldReads.runAll();
        }
        SequencerStats stats = sequencer.stats();
        assertThat(stats).isEqualTo(new SequencerStats(0, 0, 0, 0, stats.coldReads(), stats.expiry(), 0));
    }

    private Answer submit(Command command) {
        Answer answer = new Answer();
        sequencer.submit(command, Durability.MAJORITY, answer);
        return answer;
    }

    private static StoreException.Kind kind(Answer answer) {
        return Objects.requireNonNull(answer.failure).kind();
    }

    private String value(byte[] key) {
        return new String(Objects.requireNonNull(log.applied(key)).value(), UTF_8);
    }

    @Test
    void incrementsOfOneKeyDoNotWaitForEachOther() {
        List<Answer> answers = new ArrayList<>();
        for (int i = 0; i < 100; i++) {
            answers.add(submit(Commands.increment(A, 2)));
        }
        assertThat(log.pending()).isEqualTo(100);
        log.commitAll();
        for (int i = 0; i < 100; i++) {
            assertThat(answers.get(i).counters).containsExactly(2L * (i + 1));
        }
        assertThat(value(A)).isEqualTo("200");
    }

    @Test
    void anIncrementIsBasedOnEveryKindOfPendingChange() {
        submit(Commands.put(A, "-7".getBytes(UTF_8)));
        Answer put = submit(Commands.increment(A, 1));
        submit(Commands.delete(A));
        Answer deleted = submit(Commands.increment(A, 5));
        submit(Commands.write(new WriteBatch().deleteRange(KeyRange.all())));
        Answer removed = submit(Commands.increment(A, Long.MIN_VALUE));
        log.commitAll();
        assertThat(List.of(put.counters[0], deleted.counters[0], removed.counters[0]))
                .containsExactly(-6L, 5L, Long.MIN_VALUE);
        assertThat(value(A)).isEqualTo("-9223372036854775808");
    }

    @Test
    void aColdCounterIsReadOnce() {
        log.preload(A, "41".getBytes(UTF_8));
        log.setCold(A, true);
        Answer first = submit(Commands.increment(A, 1));
        Answer second = submit(Commands.increment(A, 1));
        coldReads.runAll();
        log.commitAll();
        assertThat(List.of(first.counters[0], second.counters[0])).containsExactly(42L, 43L);
        assertThat(sequencer.stats().coldReads()).isEqualTo(1);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {"", "x", "1 ", " 1", "+1", "01", "-0", "1.0", "9223372036854775808", "000000000000000000001"})
    void onlyWholeNumbersInTheirShortestFormAreCounters(String value) {
        log.preload(A, value.getBytes(UTF_8));
        assertThat(kind(submit(Commands.increment(A, 1)))).isEqualTo(StoreException.Kind.NOT_A_NUMBER);
        assertThat(value(A)).isEqualTo(value);
    }

    @Test
    void countersNeverWrap() {
        log.preload(A, "9223372036854775806".getBytes(UTF_8));
        log.preload(B, "-9223372036854775807".getBytes(UTF_8));
        Answer last = submit(Commands.increment(A, 1));
        Answer up = submit(Commands.increment(A, 1));
        Answer down = submit(Commands.increment(B, -2));
        assertThat(up.given).as("it rests on what is not committed").isFalse();
        log.commitAll();
        assertThat(last.counters).containsExactly(Long.MAX_VALUE);
        assertThat(List.of(kind(up), kind(down))).containsOnly(StoreException.Kind.OUT_OF_RANGE);
    }

    @Test
    void aFailedWriteFailsTheIncrementsThatRestOnIt() {
        submit(Commands.put(A, "x".getBytes(UTF_8)));
        Answer refused = submit(Commands.increment(A, 1));
        log.fail(full, false);
        log.reportFailures();
        assertThat(refused.failure).isSameAs(full);
        Answer next = submit(Commands.increment(A, 1));
        log.commitAll();
        assertThat(next.counters).containsExactly(1);
    }

    @Test
    void aCommandMakesAllItsChangesOrNone() {
        log.preload(B, "x".getBytes(UTF_8));
        Command both = Commands.of(
                List.of(),
                new WriteBatch().put("c".getBytes(UTF_8), ONE),
                List.of(new Operation.Add(A, 1), new Operation.Add(B, 1)));
        assertThat(kind(submit(both))).isEqualTo(StoreException.Kind.NOT_A_NUMBER);
        submit(Commands.delete(B));
        Answer answer = submit(both);
        log.commitAll();
        assertThat(answer.counters).containsExactly(1, 1);
        assertThat(value("c".getBytes(UTF_8))).isEqualTo("1");
    }

    @Test
    void aRepetitionGetsTheFirstCounters() {
        log.timeMicros = RequestRecord.GENERATION_MICROS * 400_000;
        for (String key : List.of("k", "@abcdefghijklmnopqrstuv/3/1")) {
            Command increment = Commands.increment(A, 1);
            Command named = increment.named(RequestId.ofClient(key.getBytes(UTF_8), increment));
            Answer first = submit(named);
            coldReads.runAll();
            Answer during = submit(named);
            log.commitAll();
            submit(Commands.increment(A, 1));
            Answer after = submit(named);
            coldReads.runAll();
            log.commitAll();
            assertThat(first.counters).hasSize(1).isEqualTo(during.counters).isEqualTo(after.counters);
            assertThat(after.committed).isEqualTo(first.committed);
        }
        assertThat(value(A)).isEqualTo("4");
    }

    @Test
    void aFailedIncrementIsNotRemembered() {
        log.preload(A, "x".getBytes(UTF_8));
        Command increment = Commands.increment(A, 1);
        Command named = increment.named(RequestId.ofClient(ONE, increment));
        assertThat(kind(submit(named))).isEqualTo(StoreException.Kind.NOT_A_NUMBER);
        submit(Commands.delete(A));
        Answer again = submit(named);
        log.commitAll();
        assertThat(again.counters).containsExactly(1);
    }

    @Test
    void aNameHasRoomForSixteenCounters() {
        List<Operation> changes = new ArrayList<>();
        for (int i = 0; i < 17; i++) {
            changes.add(new Operation.Add(new byte[] {(byte) i}, 1));
        }
        Command command = Commands.of(changes);
        assertThat(kind(submit(command.named(RequestId.ofClient(ONE, command)))))
                .isEqualTo(StoreException.Kind.INVALID_ARGUMENT);
        Answer forwarded = submit(command.named(RequestId.ofNode(1, 2, 3)));
        log.commitAll();
        assertThat(forwarded.counters).hasSize(17).containsOnly(1);
    }
}
