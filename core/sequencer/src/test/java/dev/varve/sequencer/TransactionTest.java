package dev.varve.sequencer;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sequencer.operations.Expiry;
import dev.varve.sequencer.operations.Operation;
import dev.varve.storage.Durability;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class TransactionTest {

    private static final byte[] A = "a".getBytes(UTF_8);
    private static final byte[] B = "b".getBytes(UTF_8);
    private static final byte[] ONE = "1".getBytes(UTF_8);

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

    @Test
    void aTransactionSeesWritesThatAreNotCommittedYet() {
        submit(Commands.put(A, "41".getBytes(UTF_8)));
        Answer first = submit(Commands.transact(new Operation.Add(A, 1), new Operation.Copy(A, B, false, true)));
        Answer second = submit(Commands.transact(new Operation.Append(B, ONE), new Operation.Delete(A, null)));
        assertThat(log.pending()).isEqualTo(3);
        log.commitAll();

        assertThat(first.counters).containsExactly(42L, 1L);
        assertThat(second.counters).containsExactly(3L, 1L);
        assertThat(log.applied(A)).isNull();
        assertThat(Objects.requireNonNull(log.applied(B)).value())
                .asString(UTF_8)
                .isEqualTo("421");
    }

    /** Otherwise it would reveal a write that may still fail. */
    @Test
    void oneThatChangesNothingIsAnsweredAfterTheWriteThatItHasSeen() {
        submit(Commands.put(A, ONE));
        Answer answer = submit(
                Commands.transact(new Operation.Set(A, ONE, Expiry.NEVER, Operation.Set.Only.ABSENT, null, true)));

        assertThat(answer.given).isFalse();
        assertThat(log.pending()).isEqualTo(1);
        log.commitAll();

        assertThat(answer.given).isTrue();
        assertThat(answer.committed)
                .as("no revision, since nothing was written")
                .isZero();
        assertThat(answer.counters).containsExactly(0L);
    }

    @Test
    void coldKeysAreReadFirst() {
        log.preload(A, "5".getBytes(UTF_8));
        log.setCold(A, true);
        Answer transaction = submit(Commands.transact(new Operation.Add(A, 1)));
        assertThat(log.pending()).isZero();
        coldReads.runAll();
        log.commitAll();
        assertThat(transaction.counters).containsExactly(6L);
    }

    @Test
    void aChangedKeyStopsATransactionThatWatchesIt() {
        submit(Commands.put(A, ONE));
        log.commitAll();
        long revision = Objects.requireNonNull(log.applied(A)).revision();
        submit(Commands.put(A, ONE));
        log.commitAll();

        Answer answer = submit(
                Commands.transact(List.of(new Condition.RevisionIs(A, revision)), List.of(new Operation.Set(B, ONE))));

        assertThat(answer.failedCondition).isZero();
        assertThat(log.applied(B)).isNull();
    }
}
