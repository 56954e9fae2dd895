package dev.varve.sequencer;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.Durability;
import dev.varve.storage.Entry;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import dev.varve.storage.WriteBatch;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Named commands take effect once. */
final class OnceTest {

    private static final byte[] A = "a".getBytes(UTF_8);
    private static final byte[] ONE = "1".getBytes(UTF_8);
    private static final byte[] TWO = "2".getBytes(UTF_8);
    private static final long HOUR = RequestRecord.GENERATION_MICROS;
    private static final int LIMIT = 3;

    private final StoreException lost = new StoreException(StoreException.Kind.OUTCOME_UNKNOWN, "the term ended");
    private final FakeLog log = new FakeLog();
    private final ManualExecutor coldReads = new ManualExecutor();
    private final WriteSequencer sequencer =
            new WriteSequencer(log, log, coldReads, new SequencerLimits(1000, 1 << 20, LIMIT, 1000));

    @BeforeEach
    void timeGoesOn() {
        log.timeMicros = 400_000 * HOUR;
    }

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

    private static Command named(String key, Command command) {
        return command.named(RequestId.ofClient(key.getBytes(UTF_8), command));
    }

    private static StoreException.Kind kind(Answer answer) {
        return Objects.requireNonNull(answer.failure).kind();
    }

    private String value() {
        return new String(Objects.requireNonNull(log.applied(A)).value(), UTF_8);
    }

    @Test
    void aRepetitionGetsTheAnswerOfTheFirstAndChangesNothing() {
        Answer first = submit(named("k", Commands.put(A, ONE)));
        log.commitAll();
        submit(Commands.put(A, TWO));
        log.commitAll();

        Answer again = submit(named("k", Commands.put(A, ONE)));

        assertThat(again.committed).isEqualTo(first.committed);
        assertThat(value()).isEqualTo("2");
    }

    @Test
    void aRepetitionOfWhatIsOnItsWayWaitsForItAndGetsItsAnswer() {
        Answer first = submit(named("k", Commands.put(A, ONE)));
        Answer again = submit(named("k", Commands.put(A, ONE)));
        Answer later = submit(Commands.put(A, TWO));
        assertThat(again.given).isFalse();
        log.commitAll();

        assertThat(again.committed).isEqualTo(first.committed);
        assertThat(later.committed).isEqualTo(first.committed + 1);
        assertThat(value()).isEqualTo("2");
    }

    @Test
    void aRepetitionOfWhatFailedIsDecidedAfresh() {
        Answer first = submit(named("k", Commands.put(A, ONE)));
        log.fail(lost, false);
        log.reportFailures();
        Answer again = submit(named("k", Commands.put(A, ONE)));
        log.commitAll();

        assertThat(first.failure).isSameAs(lost);
        assertThat(again.committed).isPositive();
    }

    @Test
    void aRepetitionIsKnownInALaterEpoch() {
        Answer first = submit(named("k", Commands.put(A, ONE)));
        log.commitAll();
        sequencer.suspend(new StoreException(StoreException.Kind.NO_LEADER, "not I"));
        sequencer.resume(log);

        assertThat(submit(named("k", Commands.put(A, ONE))).committed).isEqualTo(first.committed);
        assertThat(log.pending()).isZero();
    }

    /**
     * The second command is decided in the next generation, while the first is still being encoded in the previous one.
     */
    @Test
    void requestsThatMeetAtTheTurnOfTheHourTakeEffectOnce() {
        Answer[] second = new Answer[1];
        log.whilePreparing = () -> {
            log.whilePreparing = () -> {};
            log.timeMicros += HOUR;
            second[0] = submit(named("k", Commands.put(A, ONE)));
            log.commitAll();
        };

        Answer first = submit(named("k", Commands.put(A, ONE)));

        assertThat(log.pending()).isZero();
        assertThat(first.committed).isPositive().isEqualTo(second[0].committed);
    }

    /**
     * A leader's clock may be ahead of its log. When the node loses leadership, only the time of the log is left, and
     * the sequencer does not know that yet.
     */
    @Test
    @Timeout(value = 60, threadMode = Timeout.ThreadMode.SEPARATE_THREAD)
    void aRequestIsTakenThoughTimeFallsBackBehindTheTurnOfTheHour() {
        submit(named("k", Commands.put(A, ONE)));
        log.commitAll();
        log.timeMicros -= HOUR;

        Answer next = submit(named("next", Commands.put(A, TWO)));
        log.commitAll();

        assertThat(next.committed).isPositive();
    }

    @Test
    void aRefusalIsRememberedWhateverHappensAfterwards() {
        Answer first = submit(named("k", Commands.deleteExisting(A)));
        log.commitAll();
        assertThat(first.failedCondition).isZero();
        submit(Commands.put(A, ONE));
        log.commitAll();

        Answer again = submit(named("k", Commands.deleteExisting(A)));

        assertThat(again.failedCondition).isZero();
        assertThat(again.currentRevision).isZero();
        assertThat(value()).isEqualTo("1");
    }

    @Test
    void aRefusalThatIsRememberedRestsOnWhatIsCommitted() {
        Answer put = submit(Commands.put(A, ONE));
        Answer refused = submit(named("k", Commands.putIfAbsent(A, TWO)));
        assertThat(refused.given).isFalse();
        log.commitAll();

        assertThat(refused.currentRevision).isEqualTo(put.committed);
        assertThat(submit(named("k", Commands.putIfAbsent(A, TWO))).currentRevision)
                .isEqualTo(put.committed);
    }

    @Test
    void anotherRequestUnderTheSameKeyIsRefused() {
        submit(named("k", Commands.put(A, ONE)));
        Answer pending = submit(named("k", Commands.put(A, TWO)));
        log.commitAll();
        Answer committed = submit(named("k", Commands.deleteExisting(A)));

        assertThat(kind(pending)).isEqualTo(StoreException.Kind.REQUEST_REUSED);
        assertThat(kind(committed)).isEqualTo(StoreException.Kind.REQUEST_REUSED);
        assertThat(value()).isEqualTo("1");
    }

    @Test
    void whatIsRememberedMayHaveToBeReadFromTheDisk() {
        Answer first = submit(named("k", Commands.put(A, ONE)));
        log.commitAll();
        log.coldNotes = true;

        Answer again = submit(named("k", Commands.put(A, ONE)));
        Answer fresh = submit(named("new", Commands.put(A, TWO)));
        assertThat(again.given).isFalse();
        coldReads.runAll();
        log.commitAll();

        assertThat(again.committed).isEqualTo(first.committed);
        assertThat(fresh.committed).isEqualTo(first.committed + 1);
    }

    @Test
    void aRequestIsRememberedForAnHourAndForgottenAfterTwo() {
        Answer first = submit(named("k", Commands.put(A, ONE)));
        log.commitAll();
        log.timeMicros += HOUR;
        assertThat(submit(named("k", Commands.put(A, ONE))).committed).isEqualTo(first.committed);

        log.timeMicros += HOUR;
        submit(named("other", Commands.put(A, TWO)));
        log.commitAll();

        assertThat(log.countNotes(RequestRecord.bound(0, 0), RequestRecord.bound(Integer.MAX_VALUE, 0)))
                .as("rows that are left")
                .isEqualTo(1);
    }

    @Test
    void aFullTableRefusesAndForgetsNothing() {
        for (int i = 0; i < LIMIT; i++) {
            submit(named("k" + i, Commands.put(A, ONE)));
        }
        Answer refused = submit(named("one more", Commands.put(A, TWO)));
        log.commitAll();

        assertThat(kind(refused)).isEqualTo(StoreException.Kind.REQUEST_TABLE_FULL);
        assertThat(submit(named("k0", Commands.put(A, ONE))).committed).isEqualTo(1);
        Answer unnamed = submit(Commands.put(A, TWO));
        log.commitAll();
        assertThat(unnamed.committed).isEqualTo(LIMIT + 1);
    }

    private Answer put(String user, String key) {
        Answer answer = submit(named(key, Commands.put(A, ONE).by(new Sender(user, 0, 0))));
        coldReads.runAll();
        log.commitAll();
        coldReads.runAll();
        return answer;
    }

    /** A new session for each write takes a row each, as a plain key does. */
    @ParameterizedTest
    @ValueSource(strings = {"key-%d", "@%022d/0/1", "@ssssssssssssssssssssss/%d/1"})
    void eachUserHasALimitOfItsOwnAlsoUnderAnotherLeader(String form) {
        put("first", "k"); // Starts the count of the rows, which misses a row in flight.
        for (String user : List.of("ann", "anonymous", "an")) {
            for (int i = 0; i < LIMIT; i++) {
                assertThat(put(user, form.formatted(i)).committed).as(user).isPositive();
            }
            assertThat(put(user, form.formatted(LIMIT)).failure)
                    .hasMessageContaining("user '" + user + "' has " + LIMIT);
        }
        sequencer.suspend(new StoreException(StoreException.Kind.NO_LEADER, "not I"));
        sequencer.resume(log);
        log.timeMicros += HOUR;

        assertThat(put("bob", form.formatted(0)).committed).isPositive();
        assertThat(put("bob", form.formatted(1)).committed).isPositive();
        assertThat(kind(put("ann", form.formatted(LIMIT)))).isEqualTo(StoreException.Kind.REQUEST_TABLE_FULL);
        assertThat(kind(put("anonymous", form.formatted(LIMIT)))).isEqualTo(StoreException.Kind.REQUEST_TABLE_FULL);
        log.timeMicros += HOUR;
        assertThat(put("ann", form.formatted(LIMIT)).committed).isPositive();
    }

    @Test
    void aUserAtTheLimitKeepsItsSlots() {
        put("ann", SLOT + 1);
        for (int i = 0; i < LIMIT; i++) {
            put("ann", "k" + i);
        }
        assertThat(put("ann", SLOT + 2).committed).isPositive();
    }

    @Test
    void theRowsOfEarlierEpochsCount() {
        for (int i = 0; i < LIMIT; i++) {
            submit(named("k" + i, Commands.put(A, ONE)));
        }
        coldReads.runAll();
        log.commitAll();
        sequencer.suspend(new StoreException(StoreException.Kind.NO_LEADER, "not I"));
        sequencer.resume(log);
        submit(named("before they are counted", Commands.put(A, ONE)));
        coldReads.runAll();

        assertThat(submit(named("one more", Commands.put(A, TWO))).failure).isNotNull();
    }

    @Test
    void aCountThatFailsIsRepeated() {
        for (int i = 0; i < LIMIT - 1; i++) {
            submit(named("k" + i, Commands.put(A, ONE)));
        }
        log.commitAll();
        sequencer.suspend(new StoreException(StoreException.Kind.NO_LEADER, "not I"));
        sequencer.resume(log);
        log.countFailure = new StoreException(StoreException.Kind.CORRUPTION, "damaged");
        submit(named("the last one", Commands.put(A, ONE)));
        log.commitAll();
        coldReads.runAll();

        log.countFailure = null;
        log.timeMicros += TimeUnit.MINUTES.toMicros(1);
        assertThat(submit(named("not counted yet", Commands.put(A, ONE))).failure)
                .isNull();
        coldReads.runAll();

        assertThat(submit(named("one more", Commands.put(A, TWO))).failure)
                .extracting(StoreException::kind)
                .isEqualTo(StoreException.Kind.REQUEST_TABLE_FULL);
    }

    @Test
    void aSlotOfANodeRemembersItsLastCommandOnly() {
        Command put = Commands.put(A, ONE);
        Answer first = submit(put.named(RequestId.ofNode(7, 0, 1)));
        Answer next = submit(Commands.put(A, TWO).named(RequestId.ofNode(7, 0, 2)));
        log.commitAll();

        Answer delayed = submit(put.named(RequestId.ofNode(7, 0, 1)));
        Answer again = submit(Commands.put(A, TWO).named(RequestId.ofNode(7, 0, 2)));

        assertThat(first.committed).isEqualTo(1);
        assertThat(kind(delayed)).isEqualTo(StoreException.Kind.OUTCOME_UNKNOWN);
        assertThat(again.committed).isEqualTo(next.committed);
        assertThat(value()).isEqualTo("2");
    }

    @Test
    void aNodesCommandThatWasRefusedChangesNothingWhenItComesAgain() {
        Command delete = Commands.deleteExisting(A).named(RequestId.ofNode(7, 0, 1));
        Answer refused = submit(delete);
        log.commitAll();
        submit(Commands.put(A, ONE));
        log.commitAll();

        Answer again = submit(delete);
        log.commitAll();

        assertThat(refused.failedCondition).isZero();
        assertThat(again.failedCondition).isZero();
        assertThat(value()).isEqualTo("1");
    }

    @Test
    void aNamedCommandMayRestOnAPutThatIsOnItsWay() {
        submit(Commands.put(A, ONE));
        submit(named("k", Commands.deleteExisting(A)));
        assertThat(log.pending()).isEqualTo(2);
        log.commitAll();

        assertThat(log.applied(A)).isNull();
    }

    @Test
    void aNamedCommandMayRemoveARange() {
        submit(Commands.put(A, ONE));
        Command all =
                Commands.write(new WriteBatch().deleteRange(KeyRange.all()).put(A, TWO));
        Answer first = submit(named("k", all));
        Answer again = submit(named("k", all));
        log.commitAll();
        Entry left = log.applied(A);

        assertThat(again.committed).isEqualTo(first.committed);
        assertThat(left).isNotNull();
    }

    @Test
    void whatIsRefusedTakesNoRoomAmongThoseThatAreRemembered() {
        for (int i = 0; i <= LIMIT; i++) {
            log.refuseNext = new StoreException(StoreException.Kind.DISK_FULL, "the disk is full");
            assertThat(kind(submit(named("k", Commands.put(A, ONE))))).isEqualTo(StoreException.Kind.DISK_FULL);
        }

        Answer answer = submit(named("k", Commands.put(A, ONE)));
        log.commitAll();
        assertThat(answer.committed).isPositive();
    }

    private static final String SLOT = "@" + "s".repeat(22) + "/7/";

    private long rows() {
        return log.countNotes(RequestRecord.bound(0, 0), RequestRecord.bound(Integer.MAX_VALUE, 0));
    }

    @Test
    void aSlotOfAClientTakesOneRowHoweverManyRequestsItHas() {
        for (int i = 1; i <= 10 * LIMIT; i++) {
            Answer answer = submit(named(SLOT + i, Commands.put(A, ONE)));
            coldReads.runAll();
            log.commitAll();
            assertThat(answer.committed).isEqualTo(i);
            log.timeMicros += HOUR / 10;
        }

        assertThat(rows()).isEqualTo(1);
    }

    @Test
    void aRepetitionInASlotIsAnsweredAndALateRequestIsRefused() {
        submit(named(SLOT + 8, Commands.put(A, ONE)));
        coldReads.runAll();
        Answer first = submit(named(SLOT + 9, Commands.put(A, TWO)));
        Answer whileOnItsWay = submit(named(SLOT + 9, Commands.put(A, TWO)));
        log.commitAll();

        Answer again = submit(named(SLOT + 9, Commands.put(A, TWO)));
        Answer another = submit(named(SLOT + 9, Commands.put(A, ONE)));
        Answer late = submit(named(SLOT + 8, Commands.put(A, ONE)));

        assertThat(first.committed).isEqualTo(2);
        assertThat(again.committed).isEqualTo(2);
        assertThat(whileOnItsWay.committed).isEqualTo(2);
        assertThat(kind(another)).isEqualTo(StoreException.Kind.REQUEST_REUSED);
        assertThat(kind(late)).isEqualTo(StoreException.Kind.REQUEST_REUSED);
        assertThat(value()).isEqualTo("2");
    }

    @Test
    void anotherLeaderKnowsTheNewestRequestOfASlot() {
        submit(named(SLOT + 10, Commands.put(A, TWO)));
        coldReads.runAll();
        log.commitAll();
        sequencer.suspend(new StoreException(StoreException.Kind.NO_LEADER, "not I"));
        sequencer.resume(log);
        log.timeMicros += HOUR;

        Answer again = submit(named(SLOT + 10, Commands.put(A, TWO)));
        Answer late = submit(named(SLOT + 9, Commands.put(A, ONE)));
        coldReads.runAll();
        Answer next = submit(named(SLOT + 11, Commands.deleteExisting(A)));
        coldReads.runAll();
        log.commitAll();

        assertThat(again.committed).isEqualTo(1);
        assertThat(kind(late)).isEqualTo(StoreException.Kind.REQUEST_REUSED);
        assertThat(next.committed).isEqualTo(2);
        assertThat(rows()).isEqualTo(1);
    }

    @Test
    void aRequestInASlotThatFailedIsDecidedAfreshAndKeepsTheRowOfBefore() {
        submit(named(SLOT + 1, Commands.put(A, ONE)));
        coldReads.runAll();
        log.commitAll();
        Answer failed = submit(named(SLOT + 2, Commands.put(A, TWO)));
        log.fail(lost, false);
        log.reportFailures();

        assertThat(failed.failure).isSameAs(lost);
        assertThat(submit(named(SLOT + 1, Commands.put(A, ONE))).committed).isEqualTo(1);
        Answer again = submit(named(SLOT + 2, Commands.put(A, TWO)));
        log.commitAll();
        assertThat(again.committed).isEqualTo(2);
    }

    @Test
    void namesOfAnotherFormAreNoSlots() {
        String session = "@" + "s".repeat(22);
        for (String name : List.of(
                session,
                session + "/1",
                session + "/1/0",
                session + "/1/01",
                session + "/65536/1",
                "@s/1/1",
                session + "/1/9999999999999999999",
                session + "/1/1/1")) {
            submit(named(name, Commands.put(A, ONE)));
            log.commitAll();
            assertThat(rows()).as(name).isEqualTo(1);
            log.timeMicros += 3 * HOUR;
        }
    }
}
