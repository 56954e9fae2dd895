package dev.varve.sequencer;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sequencer.operations.Expiry;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Numbers;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import dev.varve.storage.StoreException;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.format.DeadlineRow;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** Keys with a deadline, as the sequencer sees them. */
final class ExpiryTest {

    private static final byte[] A = "a".getBytes(UTF_8);
    private static final byte[] B = "b".getBytes(UTF_8);
    private static final byte[] ONE = "1".getBytes(UTF_8);

    private final FakeLog log = new FakeLog();
    private final ManualExecutor pool = new ManualExecutor();
    private final WriteSequencer sequencer = new WriteSequencer(log, log, pool, SequencerLimits.defaults());

    @AfterEach
    void nothingIsLeftInFlight() {
        finish();
        SequencerStats stats = sequencer.stats();
        assertThat(stats).isEqualTo(new SequencerStats(0, 0, 0, 0, stats.coldReads(), stats.expiry(), 0));
    }

    private void finish() {
        while (pool.size() > 0 || log.reportFailure() || log.apply() || log.report()) {
            pool.runAll();
        }
    }

    private Answer submit(Command command) {
        Answer answer = new Answer();
        sequencer.submit(command, Durability.MAJORITY, answer);
        return answer;
    }

    private Answer finish(Command command) {
        Answer answer = submit(command);
        finish();
        return answer;
    }

    private static Command expiring(byte[] key, long lifetimeMicros) {
        return Commands.of(List.of(new Operation.Set(key, ONE, Expiry.in(lifetimeMicros))));
    }

    /** Stores a string as older versions did: its deadline has a row. */
    private void storeOld(byte[] key, long lifetimeMicros) {
        log.preloadWithRow(key, ONE, log.timeMicros + lifetimeMicros);
    }

    private static Command renew(byte[] key) {
        return Commands.transact(new Operation.Expire(key, Expiry.in(1000), Operation.Expire.Deadlines.ALWAYS, null));
    }

    private Command due() {
        return Objects.requireNonNull(log.expireDue());
    }

    private List<byte[]> rows() {
        return log.noteKeys(DeadlineRow.of(0), DeadlineRow.end(), 10_000);
    }

    @Test
    void aKeyIsDeletedAtItsDeadlineAndNotBefore() {
        log.timeMicros = 100;
        storeOld(A, 50);
        log.timeMicros = 149;
        assertThat(finish(Commands.of(List.of(new EndKeys(rows(), false)))).counters)
                .containsExactly(1);
        log.timeMicros = 150;
        assertThat(sequencer.stats().expiry().expired()).isZero();
        finish(due());

        assertThat(log.applied(A)).isNull();
        assertThat(log.ended).extracting(FakeLog.Ended::deadlineMicros).containsExactly(150L);
        assertThat(rows()).isEmpty();
        assertThat(sequencer.stats().expiry().expired()).isEqualTo(1);
    }

    @Test
    void aRowWhoseKeyCannotBeReadIsSetAsideWithItsDeadline() {
        storeOld(A, 50);
        storeOld(B, 60);
        DueKeys due = DueKeys.read(log, DeadlineRow.of(0), 100, 10, true)
                .withReadableRows(row -> DeadlineRow.deadlineMicros(row) != 50);
        assertThat(due.rows()).containsExactly(DeadlineRow.of(60, B));
        assertThat(due.unreadMicros()).isEqualTo(50);
    }

    /** Such a key has no row that the next attempt would find. */
    @Test
    void theEndOfAnIndexedKeyFailsWithTheRenewalThatHasSparedIt() {
        finish(expiring(A, 50));
        submit(expiring(A, 1000));
        log.timeMicros = 50;
        Answer end = submit(Commands.of(List.of(new EndKeys(log.indexedUntil(50), false, log.revision()))));
        log.fail(new StoreException(StoreException.Kind.OVERLOADED, "too many writes"), false);
        finish();
        assertThat(end.failure).isNotNull();
    }

    @Test
    void anOperationDeletesTheRowOfAnOldStringAndIndexesItsNewDeadline() {
        storeOld(A, 50);
        storeOld(B, 50);
        submit(renew(A));
        finish(Commands.transact(new Operation.Expire(A, Expiry.in(70), Operation.Expire.Deadlines.ALWAYS, null)));
        assertThat(rows()).containsExactly(DeadlineRow.of(50, B));

        finish(Commands.transact(new Operation.Copy(A, B, true, true)));
        assertThat(rows()).isEmpty();
        assertThat(log.indexedUntil(Long.MAX_VALUE)).containsExactly(DeadlineRow.of(70, B));
    }

    @Test
    void anIncrementKeepsTheDeadlineAndAPutRemovesIt() {
        storeOld(A, 50);
        storeOld(B, 50);
        finish(Commands.increment(A, 1));
        submit(Commands.increment(A, 1));
        finish(Commands.put(B, ONE));
        log.timeMicros = 50;
        finish(due());

        assertThat(log.applied(A)).isNull();
        assertThat(log.applied(B)).isNotNull();
        assertThat(rows()).isEmpty();
    }

    @Test
    void noRunSeesAnOverdueKey() {
        submit(expiring(A, 50));
        finish(expiring(B, 50));
        log.timeMicros = 50;

        Answer renewal = submit(renew(A));
        Answer exists = submit(Commands.deleteExisting(A));
        assertThat(List.of(renewal.given, exists.given))
                .as("the log does not say so yet")
                .containsOnly(false);
        assertThat(log.pending()).as("they share one write").isEqualTo(1);
        finish();

        assertThat(log.passedMicros()).isEqualTo(50);
        assertThat(renewal.counters).containsExactly(0);
        assertThat(exists.failedCondition).isZero();
        assertThat(finish(Commands.increment(B, 5)).counters).containsExactly(5);
        assertThat(log.deadline(B)).isZero();
    }

    @Test
    void anOverdueKeyExpiresBeforeAnOperationReplacesIt() {
        submit(expiring(A, 50));
        finish(expiring(B, 500));
        log.timeMicros = 50;

        finish(Commands.transact(new Operation.Copy(B, A, true, true)));

        assertThat(log.ended).extracting(FakeLog.Ended::deadlineMicros).containsExactly(50L);
        assertThat(sequencer.stats().expiry().expired()).isEqualTo(1);
        assertThat(log.indexedUntil(Long.MAX_VALUE)).containsExactly(DeadlineRow.of(500, A));
    }

    @Test
    void anOverdueKeyExpiresBeforeAPlainWriteReplacesIt() {
        sequencer.expiry().close(); // First, so that the thread never runs. It would delete the key itself.
        sequencer.expiry().start();
        List<Command> writes = List.of(
                Commands.put(A, ONE),
                Commands.write(new WriteBatch().delete(A)),
                Commands.write(new WriteBatch().deleteRange(KeyRange.prefix(A))));
        for (Command write : writes) {
            storeOld(A, 50);
            log.timeMicros += 50;
            finish(Commands.put(B, ONE));
            assertThat(rows()).hasSize(1);

            finish(write);

            assertThat(rows()).isEmpty();
        }
        assertThat(log.ended).extracting(FakeLog.Ended::deadlineMicros).containsExactly(50L, 100L, 150L);
    }

    @Test
    void aKeyWithoutARowNeverExpires() {
        submit(Commands.write(new WriteBatch().put(A, ONE, 50)));
        log.timeMicros = 60;

        assertThat(finish(Commands.increment(A, 1)).counters).containsExactly(2);
        assertThat(log.deadline(A)).isEqualTo(50);
        assertThat(rows()).isEmpty();
    }

    /** Otherwise a reader could find the key absent, and later find it again. */
    @Test
    void aSlowRunDoesNotRenewAKeyThatHasExpiredMeanwhile() {
        finish(expiring(A, 50));
        log.setCold(A, true);
        log.whilePreparing = () -> {
            log.whilePreparing = () -> {};
            log.timeMicros = 50;
            submit(Command.logTime(50));
        };

        assertThat(finish(renew(A)).counters).containsExactly(0);
        assertThat(log.deadline(A)).isEqualTo(50);
    }

    /** The second run of a command keeps the time out of the log, so that no further key expires under it. */
    @Test
    void aLongRunKeepsAnotherUsersKeysFromExpiringOnlyForAMoment() {
        finish(expiring(A, 50));
        finish(expiring(B, 60));
        List<Answer> others = new ArrayList<>();
        List<Integer> proposed = new ArrayList<>();
        Operation slow = new Operation() {
            @Override
            public List<byte[]> keys() {
                return List.of(A);
            }

            @Override
            public List<byte[]> keysWithValue() {
                return List.of();
            }

            @Override
            public Result apply(KeyView view) {
                view.spend(Integer.MAX_VALUE);
                var _ = view.get(A);
                if (log.timeMicros < 50) {
                    log.timeMicros = 50;
                    submit(Command.logTime(50));
                } else if (others.isEmpty()) {
                    log.commitAll();
                    log.timeMicros = 60;
                    others.add(submit(Commands.putIfAbsent(B, ONE).by(new Sender("other", 0, 0))));
                    proposed.add(log.pending());
                    log.nanos += TimeUnit.SECONDS.toNanos(1);
                    view.spend(Integer.MAX_VALUE);
                    proposed.add(log.pending());
                }
                return Result.of(true);
            }
        };
        finish(Commands.transact(slow));

        assertThat(proposed)
                .satisfiesExactly(
                        atFirst -> assertThat(atFirst).isZero(),
                        later -> assertThat(later).isPositive());
        assertThat(others.getFirst().committed).isPositive();
    }

    @Test
    void aCommandFailsIfTheLogRefusesTheTime() {
        finish(expiring(A, 50));
        log.timeMicros = 50;
        log.refuseNext = new StoreException(StoreException.Kind.DISK_FULL, "no space");

        assertThat(finish(Commands.putIfAbsent(A, ONE)).failure).hasMessage("no space");
        assertThat(finish(Commands.putIfAbsent(A, ONE)).committed).isPositive();
        assertThat(log.passedMicros()).isEqualTo(50);
    }

    @Test
    void aPendingRenewalWins() {
        submit(expiring(A, 50));
        finish(expiring(B, 50));
        log.timeMicros = 49;
        submit(renew(B));
        log.timeMicros = 50;
        finish(due());

        assertThat(log.ended).extracting(FakeLog.Ended::key).containsExactly(A);
        assertThat(log.applied(B)).isNotNull();
    }

    @Test
    void theEndOfKeysWaitsForNothingUnlessItIsToldTo() {
        storeOld(A, 50);
        storeOld(B, 50);
        log.timeMicros = 50;
        log.setCold(A, true);
        Answer first = submit(due());
        log.commitAll();
        assertThat(first.counters).containsExactly(1);
        assertThat(log.ended).extracting(FakeLog.Ended::key).containsExactly(B);

        submit(Commands.putIfPresent(A, ONE));
        log.setCold(A, false);
        assertThat(submit(due()).counters).as("a command is queued on the key").containsExactly(1);
        finish();

        log.setCold(A, true);
        assertThat(finish(Commands.of(List.of(new EndKeys(rows(), true)))).counters)
                .containsExactly(0);
        assertThat(log.applied(A)).isNull();
    }

    @Test
    void theSweepFindsTheRowsOfDeletedAndOverwrittenKeys() {
        log.timeMicros = 1;
        IntStream.range(0, 25).forEach(i -> storeOld(new byte[] {(byte) i}, 1L << 50));
        submit(Commands.put(new byte[] {3}, ONE));
        finish(Commands.write(new WriteBatch().deleteRange(KeyRange.atLeast(new byte[] {10}))));
        DeadlineSweep sweep = new DeadlineSweep(log);

        for (int i = 0; i < 10; i++) {
            log.timeMicros = Math.max(log.timeMicros, sweep.dueMicros());
            finish(Commands.of(List.of(new EndKeys(sweep.step(10), false))));
        }

        assertThat(rows()).hasSize(9);
        assertThat(sweep.keys()).isEqualTo(9);
        assertThat(log.ended).isEmpty();
        log.readFailure = new StoreException(StoreException.Kind.IO, "a store that nobody writes is not swept again");
        sweep.step(10);
        assertThat(sweep.keys()).isEqualTo(9);
    }

    @Test
    void afterAPassWithoutStaleRowsTheSweepRestsWhileTheStoreIsInUse() {
        log.timeMicros = 1L << 40;
        IntStream.range(0, 10).forEach(i -> storeOld(Numbers.text(i), 1L << 50));
        log.peekMicros = 9_000; // A pass takes 90 ms, and the rest after it 45 s.
        DeadlineSweep sweep = new DeadlineSweep(log);
        sweep.step(100);
        assertThat(stepsUntilStale(sweep, null)).isEqualTo(-1);

        assertThat(stepsUntilStale(sweep, Numbers.text(0))).isEqualTo(5);
        assertThat(stepsUntilStale(sweep, Numbers.text(1))).isEqualTo(1);
        finish(Commands.put(A, ONE));
        assertThat(stepsUntilStale(sweep, null)).isEqualTo(-1);
        log.unused = true;
        assertThat(stepsUntilStale(sweep, Numbers.text(2))).isEqualTo(1);
    }

    /** Overwrites a key, and returns the number of the step that finds its row. Without a key, makes one step. */
    private int stepsUntilStale(DeadlineSweep sweep, byte @Nullable [] key) {
        if (key != null) {
            finish(Commands.put(key, ONE));
        }
        for (int step = 1; step <= (key == null ? 1 : 10); step++) {
            log.timeMicros = sweep.dueMicros();
            List<byte[]> stale = sweep.step(100);
            if (!stale.isEmpty()) {
                finish(Commands.of(List.of(new EndKeys(stale, false))));
                return step;
            }
        }
        return -1;
    }

    @Test
    void theSweepLeavesOutARowThatAClientHasReplacedMeanwhile() {
        log.timeMicros = 1L << 40;
        storeOld(A, 1L << 50);
        DeadlineSweep sweep = new DeadlineSweep(log);
        sweep.step(10);
        log.beforePeek = () -> finish(renew(A));

        assertThat(sweep.step(10)).isEmpty();
        assertThat(sweep.keys()).isEqualTo(1);
    }

    @Test
    void inABusyStoreTheSweepPausesLongerUntilItFindsAStaleRow() {
        log.timeMicros = 1L << 40;
        IntStream.range(10, 99).forEach(i -> storeOld(Numbers.text(i), 1L << 50));
        finish(Commands.put(Numbers.text(35), ONE));
        log.peekMicros = 100; // A step takes 2 ms.
        DeadlineSweep sweep = new DeadlineSweep(log);
        sweep.step(20);
        List<Long> pauses = new ArrayList<>();

        for (int i = 0; i < 3; i++) {
            log.timeMicros = sweep.dueMicros();
            sweep.step(20);
            pauses.add(sweep.dueMicros() - log.timeMicros);
        }

        assertThat(pauses).containsExactly(500_000L, 100_000L, 100_000L);
    }

    @Test
    void inAQuietStoreTheSweepHurriesUntilItsSavingsAreSpent() {
        log.timeMicros = 1L << 40;
        IntStream.range(0, 900).forEach(i -> storeOld(Numbers.text(i), 1L << 50));
        log.peekMicros = 12_500;
        DeadlineSweep sweep = new DeadlineSweep(log);
        sweep.step(8);
        List<Long> pauses = new ArrayList<>();

        for (int i = 0; i < 110; i++) {
            log.unused = i > 0;
            log.timeMicros = sweep.dueMicros();
            sweep.step(8);
            pauses.add(sweep.dueMicros() - log.timeMicros);
        }

        assertThat(pauses.getFirst()).isEqualTo(5_000_000);
        assertThat(pauses.subList(1, 101)).containsOnly(100_000L);
        assertThat(pauses.subList(101, 110)).contains(5_000_000L);
    }

    @Test
    void aLongRunEndsAlthoughItsKeysKeepExpiring() {
        log.timeMicros = 1;
        Write delete = new Write().continueOnFailure(1 << 20);
        for (int i = 1; i <= 2000; i++) {
            submit(expiring(Numbers.text(i), i * 1000L));
            delete.add(new Operation.Delete(Numbers.text(i), null));
        }
        log.commitAll();
        List<Answer> readers = new ArrayList<>();
        delete.add(new Operation() {
            @Override
            public List<byte[]> keys() {
                return List.of();
            }

            @Override
            public Result apply(KeyView view) { // Each run takes 2 ms, and a reader meets an overdue key meanwhile.
                log.timeMicros += 2000;
                readers.add(submit(Command.logTime(Long.MAX_VALUE)));
                log.commitAll();
                return Result.of(true);
            }
        });

        Answer answer = finish(delete.command(Sender.SYSTEM));
        assertThat(answer.failure).isNull();
        assertThat(readers).allMatch(reader -> reader.given && reader.failure == null);
    }
}
