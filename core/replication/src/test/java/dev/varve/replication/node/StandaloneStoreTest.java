package dev.varve.replication.node;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.within;

import dev.varve.replication.messages.Commands;
import dev.varve.sequencer.Command;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.RequestId;
import dev.varve.sequencer.operations.Expiry;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.storage.Durability;
import dev.varve.storage.Store;
import dev.varve.storage.StoreException;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.engine.ClusterTime;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.FrameEncoder;
import dev.varve.storage.format.FrameKind;
import dev.varve.storage.format.Frames;
import dev.varve.storage.format.TimeJumps;
import dev.varve.storage.index.IndexKey;
import dev.varve.storage.io.Environment;
import dev.varve.storage.io.Ticker;
import dev.varve.storage.versions.RangeReader;
import dev.varve.testkit.SimulatedEnvironment;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class StandaloneStoreTest {

    private static final byte[] KEY = "key".getBytes(UTF_8);

    private final SimulatedEnvironment machine = SimulatedEnvironment.create(1);

    private Store open() {
        return Store.open(InProcessCluster.DATA, InProcessCluster.SIZES, machine.environment());
    }

    @Test
    void aNewServerStartsAtTheHighestLevel() {
        try (ServedStore served = serve()) {
            assertThat(put(served, "first")).isPositive();
            assertThat(served.replica().store().state().clusterLevel()).isEqualTo(ClusterLevel.HIGHEST);
        }
    }

    @Test
    void aRequestThatIsRepeatedAcrossTheRiseTakesEffectOnce() {
        long revision;
        Store limited = Store.open(
                InProcessCluster.DATA, InProcessCluster.SIZES.withMaxLevel(ClusterLevel.BASE), machine.environment());
        try (ServedStore served = new StandaloneStore(limited, "a", Runnable::run)) {
            revision = put(served, "once");
            assertThat(served.view().level()).isEqualTo(ClusterLevel.BASE);
        }
        try (ServedStore served = serve()) {
            assertThat(served.replica().level()).as("for the first write").isEqualTo(ClusterLevel.HIGHEST);
            assertThat(put(served, "later")).isGreaterThan(revision);
            assertThat(served.view().level()).isEqualTo(ClusterLevel.HIGHEST);

            assertThat(put(served, "once")).isEqualTo(revision);
            assertThat(served.replica().store().get(KEY)).asString(UTF_8).isEqualTo("later");
        }
    }

    /** Sends a command with computed changes. Returns its counters. */
    private static long[] compute(ServedStore served, Operation... changes) {
        CompletableFuture<long[]> ended = new CompletableFuture<>();
        Command command = Commands.of(List.of(changes));
        served.replica().submit(command, Durability.MAJORITY, Long.MAX_VALUE, answered -> {
            switch (answered) {
                case Outcome.Committed(var _, List<Result> results) -> {
                    ended.complete(command.counters(results));
                }
                case Outcome.ConditionFailed(int condition, var _) -> {
                    ended.completeExceptionally(new AssertionError("condition " + condition));
                }
                case Outcome.Failed(StoreException failure) -> {
                    ended.completeExceptionally(failure);
                }
            }
        });
        return ended.join();
    }

    private static Operation expiring(String key, Duration lifetime) {
        return new Operation.Set(key.getBytes(UTF_8), KEY, Expiry.in(lifetime.toNanos() / 1000));
    }

    private static void awaitEnd(ServedStore served, String key) {
        InProcessCluster.until(
                key + " has ended", () -> served.replica().store().get(key.getBytes(UTF_8)) == null);
    }

    @Test
    void keysEndAtTheirDeadlineAlsoWhileTheMachineSleepsOrTheServerIsDown() {
        Duration hour = Duration.ofHours(1);
        try (ServedStore served = serve()) {
            compute(
                    served,
                    expiring("a", hour),
                    expiring("b", hour.multipliedBy(3)),
                    expiring("c", hour.multipliedBy(9)));
            machine.clock().advance(hour.minusSeconds(1));
            compute(served, expiring("soon", Duration.ofMillis(1)));
            machine.clock().advance(Duration.ofMillis(2));
            awaitEnd(served, "soon");
            assertThat(served.replica().store().get("a".getBytes(UTF_8))).isNotNull();

            machine.clock().sleep(hour);
            awaitEnd(served, "a");
            assertThat(served.replica().store().get("b".getBytes(UTF_8))).isNotNull();
        }
        machine.clock().setForward(hour.multipliedBy(3));
        try (ServedStore served = serve()) {
            awaitEnd(served, "b");
            assertThat(served.replica().store().get("c".getBytes(UTF_8))).isNotNull();
        }
    }

    /** The monotonic clock of a paused virtual machine stands still, so the pause is a step of the wall clock. */
    @ParameterizedTest
    @ValueSource(ints = {8, 2, -2})
    void aKeyOfAnHourSurvivesARestartAfterTheWallClockWasSet(int hours) {
        Duration hour = Duration.ofHours(1);
        try (ServedStore served = serve()) {
            put(served, "first");
            machine.clock().setForward(hour.multipliedBy(hours));
            compute(served, expiring("hour", hour), expiring("day", hour.multipliedBy(24)));
        }
        try (ServedStore served = serve()) {
            compute(served, expiring("soon", Duration.ofMillis(1)));
            machine.clock().advance(hour.minusMinutes(1));
            awaitEnd(served, "soon");
            assertThat(served.replica().store().get("hour".getBytes(UTF_8))).isNotNull();
        }
        machine.clock().advance(hour.multipliedBy(3));
        try (ServedStore served = serve()) {
            awaitEnd(served, "hour");
            assertThat(served.replica().store().get("day".getBytes(UTF_8))).isNotNull();
        }
    }

    @Test
    void thousandsOfKeysThatEndAtOnceLeaveNoRows() {
        try (ServedStore served = serve()) {
            for (int i = 0; i < 25; i++) {
                Operation[] changes = new Operation[100];
                for (int k = 0; k < changes.length; k++) {
                    changes[k] = expiring(i + "/" + k, Duration.ofMinutes(1));
                }
                compute(served, changes);
            }
            assertThat(served.replica().store().state().clusterLevel()).isEqualTo(ClusterLevel.HIGHEST);
            long revision = served.replica().store().revision();

            machine.clock().advance(Duration.ofMinutes(2));

            StateMachine state = served.replica().store().state();
            InProcessCluster.until(
                    "all have ended", () -> isEmpty(state, Frames.USER, 0) && isEmpty(state, Frames.SYSTEM, 4));
            assertThat(served.replica().store().revision() - revision)
                    .as("writes of at most 250 keys")
                    .isBetween(10L, 40L);
        }
    }

    private static boolean isEmpty(StateMachine state, int keyspace, int kind) {
        long revision = state.openSnapshot();
        try (RangeReader rows = state.index(
                IndexKey.of(keyspace, kind == 0 ? new byte[0] : new byte[] {(byte) kind}),
                kind == 0
                        ? IndexKey.of(keyspace + 1, new byte[0])
                        : IndexKey.of(keyspace, new byte[] {(byte) (kind + 1)}),
                true,
                revision)) {
            return rows.next() == null;
        } catch (IOException e) {
            throw new AssertionError(e);
        } finally {
            state.releaseSnapshot(revision);
        }
    }

    private StandaloneStore serve() {
        return new StandaloneStore(open(), "a", Runnable::run);
    }

    /** Puts a value once, under the name of the value. Returns the revision. */
    private static long put(ServedStore served, String value) {
        byte[] name = value.getBytes(UTF_8);
        Command put = Commands.put(KEY, name);
        CompletableFuture<Long> revision = new CompletableFuture<>();
        served.replica()
                .submit(put.named(RequestId.ofClient(name, put)), Durability.MAJORITY, Long.MAX_VALUE, answered -> {
                    switch (answered) {
                        case Outcome.Committed(long committed, var _) -> {
                            revision.complete(committed);
                        }
                        case Outcome.ConditionFailed(int condition, var _) -> {
                            revision.completeExceptionally(new AssertionError("condition " + condition));
                        }
                        case Outcome.Failed(StoreException failure) -> {
                            revision.completeExceptionally(failure);
                        }
                    }
                });
        return revision.join();
    }

    private void assertThatItIs(ServedStore served, Instant expected) {
        assertThat(Instant.EPOCH.plus(served.replica().timeMicros(), ChronoUnit.MICROS))
                .isCloseTo(expected, within(1, ChronoUnit.SECONDS));
    }

    @Test
    void timeGoesOnWhileTheMachineSleepsAndIgnoresTheWallClock() {
        try (ServedStore served = serve()) {
            put(served, "before");
            Instant begin = machine.clock().instant();

            machine.clock().sleep(Duration.ofHours(10));
            assertThatItIs(served, begin.plus(Duration.ofHours(10)));

            machine.clock().setForward(Duration.ofHours(3));
            assertThatItIs(served, begin.plus(Duration.ofHours(10)));
        }
    }

    @Test
    void afterTenHoursTimeHasJumpedAndRequestsAreStillRemembered() {
        long revision;
        try (ServedStore served = serve()) {
            revision = put(served, "once");
        }
        for (int restart = 0; restart < 3; restart++) { // The second jump follows one that no entry has.
            machine.clock().setForward(Duration.ofHours(10));
            try (ServedStore served = serve()) {
                assertThatItIs(served, machine.clock().instant());
                if (restart != 0) {
                    assertThat(put(served, "once")).isEqualTo(revision);
                    put(served, "after restart " + restart);
                }
            }
        }
        Instant latest = machine.clock().instant();
        machine.clock().setForward(Duration.ofHours(-5));
        try (ServedStore served = serve()) {
            assertThatItIs(served, latest);
            assertThat(put(served, "once")).isEqualTo(revision);
        }
    }

    @Test
    void aWallClockThatIsYearsAheadDoesNotMoveTheTime() {
        Instant begin = machine.clock().instant();
        try (ServedStore served = serve()) {
            put(served, "first");
        }
        machine.clock().setForward(Duration.ofDays(5 * 365));
        try (ServedStore served = serve()) {
            assertThatItIs(served, begin);
            put(served, "second");
        }
        machine.clock().setForward(Duration.ofDays(-5 * 365 + 10));
        try (ServedStore served = serve()) {
            assertThatItIs(served, begin.plus(Duration.ofDays(10)));
        }
    }

    @Test
    void theTimeOfAStoreAtLevelZeroJumpsBeforeItsFirstWrite() {
        try (Store store = open()) {
            store.put(KEY, KEY);
        }
        Instant begin = machine.clock().instant();
        machine.clock().setForward(Duration.ofDays(10));
        try (ServedStore served = serve()) {

            assertThatItIs(served, begin.plus(Duration.ofDays(10)));
        }
    }

    /** The row goes with the first write that has the new time, and not with one that got its time just before. */
    @Test
    void aJumpWhileAnotherWriteIsBeingLoggedIsNotLost() throws Exception {
        AtomicReference<@Nullable Runnable> meanwhile = new AtomicReference<>();
        Environment real = machine.environment();
        Ticker ticker = new Ticker() {
            @Override
            public long nanos() {
                return real.ticker().nanos();
            }

            @Override
            public long elapsedNanos() {
                Runnable task = meanwhile.getAndSet(null);
                if (task != null) {
                    task.run();
                }
                return real.ticker().elapsedNanos();
            }
        };
        Environment environment = new Environment(real.files(), ticker, real.wallClock(), real.random());
        try (Store store = Store.open(InProcessCluster.DATA, InProcessCluster.SIZES, environment)) {
            machine.clock().setForward(Duration.ofDays(10));
            meanwhile.set(() -> ClusterTime.jumpFirst(store.state(), environment.wallMicros()));

            store.put(KEY, KEY);
            store.put(KEY, KEY);

            assertThat(store.state().get(Frames.SYSTEM, TimeJumps.key(), Long.MAX_VALUE, false))
                    .isNotNull();
        }
    }

    @Test
    void aFailureDoesNotEndTheThreadThatLogsTheTime() {
        StandaloneStore served = serve();
        write(served, new FrameEncoder(32).add(FrameKind.PUT, true, Frames.SYSTEM, new byte[] {3, 'u'}, KEY));
        machine.clock().advance(Duration.ofMinutes(2));
        served.store().close();
        assertThatCode(served::logTime).doesNotThrowAnyException();
        served.close();
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void anIdleStoreLogsTheTimeOnlyWhileSomethingMayExpire(boolean key) {
        try (ServedStore served = serve()) {
            put(served, "last");
            StateMachine state = served.replica().store().state();
            machine.clock().advance(Duration.ofMinutes(2));
            assertThat(ClusterTime.isDue(state)).isFalse();

            if (key) {
                compute(served, expiring("k", Duration.ofDays(1)));
            } else {
                write(served, new FrameEncoder(32).add(FrameKind.PUT, true, Frames.SYSTEM, new byte[] {3, 'u'}, KEY));
            }
            assertThat(ClusterTime.isDue(state)).isFalse();
            machine.clock().advance(Duration.ofMinutes(2));
            assertThat(ClusterTime.isDue(state)).isTrue();

            long revision = served.replica().store().revision();
            write(served, new FrameEncoder(0));
            assertThat(ClusterTime.isDue(state)).isFalse();
            assertThat(served.replica().store().revision()).isEqualTo(revision);
        }
        try (ServedStore served = serve()) {
            assertThat(served.replica().store().get(KEY)).isEqualTo("last".getBytes(UTF_8));
        }
    }

    private static void write(ServedStore served, FrameEncoder frames) {
        CompletableFuture<@Nullable StoreException> done = new CompletableFuture<>();
        served.replica()
                .store()
                .writer()
                .prepare(new WriteBatch(), frames, Durability.MAJORITY, (revision, failure) -> done.complete(failure))
                .submit();
        assertThat(done.join()).isNull();
    }
}
