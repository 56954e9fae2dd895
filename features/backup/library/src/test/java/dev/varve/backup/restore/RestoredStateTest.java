package dev.varve.backup.restore;

import static dev.varve.backup.restore.ArchivedStore.bytes;
import static java.nio.charset.StandardCharsets.UTF_8;
import static java.time.Duration.ofDays;
import static java.time.Duration.ofHours;
import static java.time.Duration.ofMinutes;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.backup.format.Times;
import dev.varve.backup.progress.ProgressListener;
import dev.varve.backup.restore.ArchivedStore.Restored;
import dev.varve.sequencer.Command;
import dev.varve.sequencer.LocalSequencer;
import dev.varve.sequencer.Outcome;
import dev.varve.sequencer.Sender;
import dev.varve.sequencer.Write;
import dev.varve.sequencer.collections.HashRows;
import dev.varve.sequencer.operations.KeyType;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.sequencer.users.User;
import dev.varve.sequencer.users.UserRow;
import dev.varve.storage.Durability;
import dev.varve.storage.Stored;
import dev.varve.storage.StoredKeys;
import dev.varve.storage.WriteBatch;
import dev.varve.storage.engine.ClusterTime;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.DeadlineRow;
import dev.varve.testkit.CheckedStore;
import dev.varve.testkit.SimulatedEnvironment;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** What a restore does with system rows, users and deadlines. */
@Timeout(300)
class RestoredStateTest {

    private static final byte[] REQUEST = {1, 0, 0, 0, 9, 1, 'r'};
    private static final byte[] NOTHING = {};

    private final ArchivedStore source = new ArchivedStore();

    RestoredStateTest() throws IOException {}

    @AfterEach
    void close() {
        source.close();
    }

    private Restored restore(DeadlinePolicy policy) throws IOException {
        return source.restore(
                source.newMachine(), new RestoreOptions(Moment.LATEST, policy, UserPolicy.APPLY_REMOVALS));
    }

    @Test
    void nodesAndAddressesGoWhileRequestsUsersAndUnknownRowsStay() throws IOException {
        byte[] unknown = {100, 1};
        source.putRow(new byte[] {2, 'a'}, new byte[] {1});
        source.putRow(UserRow.key(User.ANONYMOUS), NOTHING);
        source.putRow(unknown, NOTHING);
        source.start();
        source.putRow(new byte[] {2, 'b'}, new byte[] {3});
        source.putRow(new byte[] {7}, bytes("a=a:7080"));
        source.putRow(REQUEST, new byte[] {1});
        source.putRow(UserRow.key("app"), NOTHING);
        source.archive();

        try (Restored restored = source.restore(Moment.LATEST)) {
            assertThat(restored.rows())
                    .containsExactly(REQUEST, UserRow.key(User.ANONYMOUS), UserRow.key("app"), unknown);
            assertThat(restored.result().users()).isEqualTo(1);
            assertThat(restored.store().incarnation())
                    .isEqualTo(restored.result().incarnation())
                    .isNotEqualTo(source.store.incarnation());
            assertThat(restored.store().revision()).isEqualTo(source.store.revision() + 1);
        }
        RestoreOptions dropUsers = new RestoreOptions(Moment.LATEST, DeadlinePolicy.KEEP, UserPolicy.DROP);
        try (Restored restored = source.restore(source.newMachine(), dropUsers)) {
            assertThat(restored.rows()).containsExactly(REQUEST, unknown);
        }
    }

    @Test
    void aJobThatWasAboutToEnableShardsIsNotRestored() throws IOException {
        source.start();
        source.put("a", "");
        for (byte kind = 12; kind <= 16; kind++) {
            source.putRow(new byte[] {kind, 1}, NOTHING);
        }
        source.archive();

        try (Restored restored = source.restore(Moment.LATEST)) {
            assertThat(restored.rows()).containsExactly(new byte[] {16, 1});
            assertThat(restored.keys()).containsExactly("a");
        }
    }

    @Test
    void theLevelIsThatOfTheMoment() throws IOException {
        source.start();
        long before = source.put("a", "");
        long after = source.write(ClusterLevel.row(ClusterLevel.REDIS));
        source.archive();
        try (Restored old = source.restore(source.revision(before));
                Restored raised = source.restore(source.revision(after))) {
            assertThat(old.store().state().clusterLevel()).isZero();
            assertThat(raised.store().state().clusterLevel()).isEqualTo(ClusterLevel.REDIS);
        }
    }

    /** The archive ends ten minutes after these writes, and the restore runs a day after its end. */
    private void writeKeysWithDeadlines() throws IOException {
        source.putFor("hour", ofHours(1));
        source.start();
        source.putFor("week", ofDays(7));
        source.putFor("overdue", ofMinutes(1));
        source.putFor("plain", ofHours(1));
        source.put("plain", "its row is stale");
        source.putFor("deleted", ofHours(1));
        source.store.delete(bytes("deleted"));
        // This stale row is the one that the key gets when it is extended.
        long week = source.store.keyVersion(bytes("week")).deadlineMicros();
        source.putRow(DeadlineRow.of(week + ofDays(1).toNanos() / 1_000, bytes("week")), NOTHING);
        source.store.write(new WriteBatch().put(bytes("rowless"), NOTHING, 1), Durability.LEADER);
        source.pass(ofMinutes(10));
        source.archive();
        source.pass(ofDays(1));
    }

    private static @Nullable Duration left(Restored restored, String key) throws IOException {
        long deadline = restored.store().keyVersion(bytes(key)).deadlineMicros();
        assertThat(restored.rows()).contains(DeadlineRow.of(deadline, bytes(key)));
        assertThat(restored.store().get(bytes(key))).isEqualTo(bytes(key.repeat(100)));
        return rounded(
                Duration.of(deadline - restored.store().state().log().clock().micros(), ChronoUnit.MICROS));
    }

    /** The simulated clock advances a little whenever a thread reads it. */
    private static @Nullable Duration rounded(@Nullable Duration time) {
        return time == null ? null : ofMinutes(Math.round(time.toSeconds() / 60.0));
    }

    @Test
    void keepDeletesTheKeysWhoseTimeHasPassed() throws IOException {
        writeKeysWithDeadlines();
        try (Restored restored = restore(DeadlinePolicy.KEEP)) {
            assertThat(restored.keys()).containsExactly("plain", "rowless", "week");
            assertThat(restored.result().deletedKeys()).isEqualTo(1);
            assertThat(restored.result().expiringKeys()).isEqualTo(1);
            assertThat(left(restored, "week")).isEqualTo(ofDays(6).minusMinutes(10));
        }
    }

    @Test
    void indexedDeadlinesFollowEachPolicyAndStayIndexed() throws IOException {
        source.putIndexedFor("hour", ofHours(1));
        source.start();
        source.putIndexedFor("week", ofDays(7));
        source.putFor("renewed", ofHours(1));
        source.putIndexedFor("renewed", ofDays(7));
        source.putIndexedFor("overdue", ofMinutes(1));
        source.putIndexedFor("late", ofMinutes(-1));
        source.pass(ofMinutes(10));
        source.archive();
        source.pass(ofDays(1));
        for (DeadlinePolicy policy : DeadlinePolicy.values()) {
            try (Restored restored = restore(policy)) {
                List<String> expected = switch (policy) {
                    case KEEP -> List.of("renewed", "week");
                    case EXTEND -> List.of("hour", "renewed", "week");
                    default -> List.of();
                };
                assertThat(restored.keys()).as("%s", policy).isEqualTo(expected);
                assertThat(restored.result().expiringKeys()).isEqualTo(expected.size());
                assertThat(restored.result().deletedKeys()).isEqualTo(3 - expected.size());
                StateMachine state = restored.store().state();
                assertThat(state.deadlineIndex()
                                .read(DeadlineRow.of(state.log().clock().micros()), Long.MAX_VALUE, 10, true)
                                .keys())
                        .hasSameSizeAs(expected);
            }
        }
    }

    @Test
    void aCollectionStaysOneWhenItIsExtendedAndTakesItsRowsAlongWhenItIsDeleted() throws IOException {
        source.start();
        byte[] row = source.putSetFor("set", ofHours(1));
        source.archive();
        source.pass(ofDays(1));
        for (DeadlinePolicy policy : DeadlinePolicy.values()) {
            try (Restored restored = restore(policy)) {
                StoredKeys keys = restored.store().reader().newest();
                Stored key = keys.find(bytes("set"), false);
                assertThat(key == null ? "absent" : "head " + key.isHead())
                        .isEqualTo(policy == DeadlinePolicy.EXTEND ? "head true" : "absent");
                assertThat(keys.row(row, 0, false) != null).isEqualTo(policy == DeadlinePolicy.EXTEND);
            }
        }
    }

    /** Creates a hash whose only field expires in an hour. The result is that deadline. */
    private record PutExpiringField() implements Operation {
        @Override
        public List<byte[]> keys() {
            return List.of(bytes("hash"));
        }

        @Override
        public Result apply(KeyView view) {
            HashRows hash = HashRows.of(view.create(bytes("hash"), KeyType.HASH), view.times());
            HashRows.Deadline deadline = hash.deadlineAt(view.times().wallMicros() / 1000 + 3_600_000);
            hash.put(new byte[] {1, 'f'}, NOTHING);
            hash.setDeadline(new byte[] {1, 'f'}, deadline);
            return Result.of(deadline.micros());
        }
    }

    @Test
    void theFieldsOfAHashKeepTheirDeadlinesWithEveryPolicy() throws IOException {
        source.start();
        CompletableFuture<Outcome> outcome = new CompletableFuture<>();
        long deadline;
        try (LocalSequencer sequencer = new LocalSequencer(source.store, Thread::startVirtualThread)) {
            Command command = new Write().add(new PutExpiringField()).command(Sender.SYSTEM);
            sequencer.submit(command, Durability.MAJORITY, Long.MAX_VALUE, outcome::complete);
            deadline = ((Outcome.Committed) outcome.join()).results().getFirst().number();
        }
        source.archive();
        assertThat(read(DeadlinePolicy.KEEP, "")).containsExactly("hash null");
        source.pass(ofDays(1));
        assertThat(read(DeadlinePolicy.KEEP, "")).containsExactly("hash PT0S");
        for (DeadlinePolicy policy : DeadlinePolicy.values()) {
            try (Restored restored = restore(policy)) { // The row lets a server delete the field.
                assertThat(restored.rows()).contains(DeadlineRow.of(deadline, bytes("hash")));
            }
        }
    }

    @Test
    void extendGivesEachKeyTheTimeThatItHadLeft() throws IOException {
        writeKeysWithDeadlines();
        try (Restored restored = restore(DeadlinePolicy.EXTEND)) {
            assertThat(restored.keys()).containsExactly("hour", "plain", "rowless", "week");
            assertThat(restored.result().deletedKeys()).isZero();
            assertThat(restored.result().expiringKeys()).isEqualTo(2);
            assertThat(left(restored, "hour")).isEqualTo(ofMinutes(50));
            assertThat(left(restored, "week")).isEqualTo(ofDays(7).minusMinutes(10));
            assertThat(restored.rows()).filteredOn(row -> row[0] == 4).hasSize(2);
        }
    }

    @Test
    void dropDeletesEveryKeyThatWouldExpire() throws IOException {
        writeKeysWithDeadlines();
        try (Restored restored = restore(DeadlinePolicy.DROP)) {
            assertThat(restored.keys()).containsExactly("plain", "rowless");
            assertThat(restored.result().deletedKeys()).isEqualTo(2);
            assertThat(restored.rows()).noneMatch(row -> row[0] == 4);
        }
    }

    @Test
    void aKeyThatTheTimeOfExpiryHidesComesBackUnderNoRule() throws IOException {
        byte[] expiryRow = {8};
        source.start();
        source.putFor("hidden", ofMinutes(1));
        source.putFor("week", ofDays(7));
        source.pass(ofMinutes(10));
        source.putRow(
                expiryRow,
                ByteBuffer.allocate(Long.BYTES)
                        .putLong(source.store.state().log().clock().micros())
                        .array());
        source.archive();
        source.pass(ofDays(1));
        for (DeadlinePolicy policy : DeadlinePolicy.values()) {
            boolean drop = policy == DeadlinePolicy.DROP;
            try (Restored restored = restore(policy)) {
                assertThat(restored.keys()).as("%s", policy).isEqualTo(drop ? List.of() : List.of("week"));
                assertThat(restored.result().deletedKeys()).isEqualTo(drop ? 1 : 0);
                assertThat(restored.rows())
                        .contains(expiryRow)
                        .filteredOn(row -> row[0] == 4)
                        .hasSize(drop ? 0 : 1);
                if (!drop) {
                    assertThat(left(restored, "week"))
                            .isEqualTo(ofDays(policy == DeadlinePolicy.KEEP ? 6 : 7)
                                    .minusMinutes(10));
                }
            }
            assertThat(read(policy, "hidden")).isEmpty();
        }
    }

    @Test
    void theTimeUntilTheRestoreDoesNotAgeRememberedRequests() throws IOException {
        writeKeysWithDeadlines();
        long then = source.store.state().log().state().timeMicros();
        try (Restored restored = restore(DeadlinePolicy.KEEP)) {
            assertThat(restored.store().state().log().clock().steadyMicros()).isBetween(then, then + 60_000_000);
        }
    }

    @Test
    void timesAndDeadlinesAreRightWithClusterTimeTwoHoursAhead() throws IOException {
        ClusterTime.jumpFirst(source.store.state(), Times.micros(source.now().plus(ofHours(2))));
        source.putFor("short", ofHours(1));
        source.start();
        source.pass(ofMinutes(1));
        source.putFor("long", ofHours(4));
        Instant between = source.now().plusSeconds(30);
        source.pass(ofMinutes(1));
        source.put("later", "");
        source.archive();
        source.pass(ofMinutes(89));

        try (Restored restored = source.restore(new Moment.AtTime(between))) {
            assertThat(restored.keys()).containsExactly("long");
            assertThat(restored.result().moment().time()).isBetween(between.minusSeconds(40), between);
            assertThat(left(restored, "long")).isEqualTo(ofMinutes(150));
        }
    }

    @ParameterizedTest
    @EnumSource(names = {"KEEP", "EXTEND"})
    void aKeyFromAfterAPauseOfTheMachineKeepsItsTime(DeadlinePolicy policy) throws IOException {
        source.write(ClusterLevel.row(ClusterLevel.DEADLINES));
        source.machine.clock().setForward(ofHours(8));
        source.putFor("session", ofHours(1));
        source.start();
        source.pass(ofMinutes(10));

        try (Restored restored = restore(policy)) {
            assertThat(left(restored, "session")).isEqualTo(ofMinutes(policy == DeadlinePolicy.KEEP ? 50 : 60));
        }
    }

    @Test
    void manyKeysWithDeadlinesAreChangedInSeveralWrites() throws IOException {
        for (int i = 0; i < 600; i++) {
            source.putFor("key-%04d".formatted(i), ofHours(1));
        }
        source.start();
        source.pass(ofDays(1));
        try (Restored restored = restore(DeadlinePolicy.EXTEND)) {
            assertThat(restored.result().expiringKeys()).isEqualTo(600);
            assertThat(restored.store().revision()).isGreaterThan(602);
            assertThat(left(restored, "key-0000")).isEqualTo(ofHours(1));
            assertThat(left(restored, "key-0599")).isEqualTo(ofHours(1));
        }
    }

    @Test
    void keysToPutBackHaveTheTimeThatThePolicyGives() throws IOException {
        writeKeysWithDeadlines();
        assertThat(read(DeadlinePolicy.KEEP, ""))
                .containsExactly("hour PT-23H-10M", "plain null", "rowless null", "week PT143H50M");
        assertThat(read(DeadlinePolicy.EXTEND, "h")).containsExactly("hour PT50M");
        assertThat(read(DeadlinePolicy.DROP, "week")).containsExactly("week PT0S");
    }

    private List<String> read(DeadlinePolicy policy, String prefix) throws IOException {
        List<String> found = new ArrayList<>();
        SimulatedEnvironment target = source.newMachine();
        try (RestoredKeys keys = RestoredKeys.open(
                source.repository(),
                target.environment(),
                ArchivedStore.DATA,
                new RestoreOptions(Moment.LATEST, policy, UserPolicy.APPLY_REMOVALS),
                bytes(prefix),
                ProgressListener.NONE)) {
            for (RestoredKey key = keys.next(); key != null; key = keys.next()) {
                found.add(new String(key.key(), UTF_8) + " " + rounded(keys.timeLeft(key)));
            }
        }
        CheckedStore.checkOpenFiles(target);
        return found;
    }
}
