package dev.varve.sequencer;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sequencer.operations.Expiry;
import dev.varve.sequencer.operations.KeyView;
import dev.varve.sequencer.operations.Numbers;
import dev.varve.sequencer.operations.Operation;
import dev.varve.sequencer.operations.Result;
import dev.varve.sequencer.operations.Result.Failure;
import dev.varve.sequencer.operations.StoredValue;
import dev.varve.sequencer.operations.Times;
import dev.varve.sequencer.operations.ValueLimits;
import dev.varve.sequencer.users.User;
import dev.varve.storage.Durability;
import dev.varve.storage.Entry;
import dev.varve.storage.KeyRange;
import dev.varve.storage.WriteBatch;
import java.math.BigDecimal;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/** What each operation does, through a sequencer. Each run begins with the keys that were given. */
class OperationTest {

    /** The wall clock is five seconds ahead of cluster time. */
    private static final Times NOW = new Times(1_000_000_000, 1_005_000_000);

    private static final int VALUE_BYTES_MAX = 100;

    private final Map<String, StoredValue> store = new HashMap<>();

    private static byte[] bytes(String text) {
        return text.getBytes(ISO_8859_1);
    }

    private static @Nullable String text(byte @Nullable [] bytes) {
        return bytes == null ? null : new String(bytes, ISO_8859_1);
    }

    private void given(String key, String value, long deadline) {
        store.put(key, new StoredValue(bytes(value), deadline));
    }

    /** @param changes as text: {@code value@deadline}, or {@code deleted} */
    private record Ran(List<Result> results, Map<String, String> changes) {}

    private Ran run(Operation... operations) {
        FakeLog log = new FakeLog();
        WriteSequencer sequencer = new WriteSequencer(log, log, Runnable::run, SequencerLimits.defaults());
        store.forEach((key, value) -> sequencer.submit(
                Commands.write(
                        value.deadlineMicros() == 0
                                ? new WriteBatch().put(bytes(key), value.bytes())
                                : new WriteBatch().put(bytes(key), value.bytes(), value.deadlineMicros())),
                Durability.MAJORITY,
                new Answer()));
        log.commitAll();
        log.limits = new ValueLimits(VALUE_BYTES_MAX, 4 * VALUE_BYTES_MAX);
        log.timeMicros = NOW.clusterMicros();
        log.wallAheadMicros = NOW.wallMicros() - NOW.clusterMicros();
        Answer answer = new Answer();
        sequencer.submit(Commands.transact(operations), Durability.MAJORITY, answer);
        log.commitAll();
        Map<String, String> changes = new TreeMap<>();
        store.keySet().stream()
                .filter(key -> log.applied(bytes(key)) == null)
                .forEach(key -> changes.put(key, "deleted"));
        for (Entry entry : log.entries()) {
            if (entry.revision() == answer.committed) {
                changes.put(String.valueOf(text(entry.key())), text(entry.value()) + "@" + log.deadline(entry.key()));
            }
        }
        return new Ran(answer.results, changes);
    }

    private static Map<String, String> changes(Ran outcome) {
        return outcome.changes();
    }

    private static Operation.Set set(String key, String value) {
        return new Operation.Set(bytes(key), bytes(value));
    }

    /** Some operations build these lists at each call. */
    @Test
    void theKeysAndRangesOfAnOperationAreNotListedAgainForEachOne() {
        assertThat(listings(100)).isEqualTo(listings(1));
    }

    private static int listings(int count) {
        AtomicInteger calls = new AtomicInteger();
        Command command = Commands.transact(new Operation() {
            @Override
            public List<byte[]> keys() {
                calls.incrementAndGet();
                return Collections.nCopies(count, bytes("k"));
            }

            @Override
            public List<KeyRange> deletedRanges() {
                calls.incrementAndGet();
                return Collections.nCopies(count, KeyRange.all());
            }

            @Override
            public Result apply(KeyView view) {
                return Result.of(true);
            }
        });
        assertThat(command.sizeBytes()).isPositive();
        assertThat(CommandRights.refusal(User.administrator("ann"), command)).isNull();
        return calls.get();
    }

    @Test
    void aTimeLongPastDeletesTheKey() {
        given("k", "v", 0);
        Expiry past = Expiry.at(-Long.MAX_VALUE);

        Ran outcome = run(new Operation.Expire(bytes("k"), past, Operation.Expire.Deadlines.ALWAYS, null));

        assertThat(changes(outcome)).containsExactly(Map.entry("k", "deleted"));
    }

    @Test
    void eachOperationSeesWhatTheOnesBeforeDid() {
        given("n", "41", 7_000_000_000L);

        Ran outcome = run(
                new Operation.Add(bytes("n"), 1),
                new Operation.Get(bytes("n")),
                new Operation.Append(bytes("n"), bytes("0")),
                new Operation.Copy(bytes("n"), bytes("m"), true, false));

        assertThat(outcome.results()).extracting(Result::number).containsExactly(42L, 7_000_000_000L, 3L, 1L);
        assertThat(text(outcome.results().get(1).value())).isEqualTo("42");
        assertThat(changes(outcome)).isEqualTo(Map.of("m", "420@7000000000", "n", "deleted"));
    }

    @Test
    void whatEndsAsItWasIsNoChange() {
        assertThat(changes(run(set("a", "1"), new Operation.Delete(bytes("a"), null))))
                .isEmpty();
        assertThat(changes(run(new Operation.Delete(bytes("a"), null)))).isEmpty();
    }

    @Test
    void anOperationThatFailsChangesNothing() {
        given("text", "x", 0);
        given("large", Long.toString(Long.MAX_VALUE), 0);

        Ran outcome = run(
                new Operation.Add(bytes("text"), 1),
                new Operation.Add(bytes("large"), 1),
                new Operation.AddDecimal(bytes("text"), BigDecimal.ONE),
                new Operation.Copy(bytes("none"), bytes("b"), true, true),
                new Operation.WriteAt(bytes("text"), 99, bytes("ab")),
                set("b", "2"));

        assertThat(outcome.results())
                .extracting(Result::failure)
                .containsExactly(
                        Failure.NOT_A_NUMBER,
                        Failure.OUT_OF_RANGE,
                        Failure.NOT_A_DECIMAL,
                        Failure.NO_SUCH_KEY,
                        Failure.TOO_LARGE,
                        null);
        assertThat(changes(outcome)).isEqualTo(Map.of("b", "2@0"));
    }

    @Test
    void aSetDependsOnTheKey() {
        given("a", "1", 2_000_000_000L);
        assertThat(changes(run(new Operation.Set(
                        bytes("a"), bytes("2"), Expiry.KEEP, Operation.Set.Only.PRESENT, null, false))))
                .isEqualTo(Map.of("a", "2@2000000000"));
        assertThat(changes(run(new Operation.Set(
                        bytes("a"), bytes("2"), Expiry.NEVER, Operation.Set.Only.ABSENT, null, false))))
                .isEmpty();
        assertThat(changes(run(new Operation.Set(
                        bytes("a"), bytes("2"), Expiry.NEVER, Operation.Set.Only.EQUAL, bytes("0"), false))))
                .isEmpty();
        assertThat(changes(run(new Operation.Set(
                        bytes("a"), bytes("2"), Expiry.in(5), Operation.Set.Only.EQUAL, bytes("1"), false))))
                .isEqualTo(Map.of("a", "2@1000000005"));
    }

    @Test
    void aTimeOfTheWallClockLeavesAsMuchTimeInClusterTime() {
        given("a", "1", 0);
        assertThat(changes(run(new Operation.Expire(
                        bytes("a"), Expiry.at(1_015_000_000), Operation.Expire.Deadlines.ALWAYS, null))))
                .isEqualTo(Map.of("a", "1@1010000000"));
    }

    @Test
    void deadlinesAreComparedInMilliseconds() {
        given("a", "1", 1_010_000_000);
        Map.of(
                        Operation.Expire.Deadlines.LATER,
                        1,
                        Operation.Expire.Deadlines.EARLIER,
                        -1,
                        Operation.Expire.Deadlines.PRESENT_AND_EARLIER,
                        -1)
                .forEach((only, sign) -> {
                    Expiry same = Expiry.at(1_015_000_000 + sign * 400); // Converting a time has such errors.
                    Expiry next = Expiry.at(1_015_000_000 + sign * 600);
                    assertThat(changes(run(new Operation.Expire(bytes("a"), same, only, null))))
                            .isEmpty();
                    assertThat(changes(run(new Operation.Expire(bytes("a"), next, only, null))))
                            .hasSize(1);
                });
    }

    @Test
    void aDeadlineThatHasPassedDeletesTheKey() {
        given("a", "1", 0);
        for (Expiry past : List.of(Expiry.in(0), Expiry.in(-Long.MAX_VALUE), Expiry.at(1))) {
            Ran outcome = run(new Operation.Expire(bytes("a"), past, Operation.Expire.Deadlines.ALWAYS, null));
            assertThat(outcome.results().getFirst().number()).isEqualTo(1);
            assertThat(changes(outcome)).isEqualTo(Map.of("a", "deleted"));
        }
    }

    @Test
    void allKeysAreDeletedBeforeWhatFollowsIsWritten() {
        given("a", "1", 0);
        given("b", "1", 0);

        Ran outcome = run(set("a", "2"), new Operation.DeleteAll(), set("b", "1"));

        assertThat(changes(outcome)).isEqualTo(Map.of("a", "deleted", "b", "1@0"));
    }

    @Test
    void fractionsAreExactAndShort() {
        given("a", "3.0e3", 0);
        assertThat(text(run(new Operation.AddDecimal(bytes("a"), new BigDecimal("200")))
                        .results()
                        .getFirst()
                        .value()))
                .isEqualTo("3200");
        assertThat(text(run(
                                new Operation.AddDecimal(bytes("b"), new BigDecimal("0.1")),
                                new Operation.AddDecimal(bytes("b"), new BigDecimal("0.2")))
                        .results()
                        .getLast()
                        .value()))
                .isEqualTo("0.3");
        assertThat(Numbers.parseDecimal(bytes("1e999999999"))).isNull();
        assertThat(Numbers.parseDecimal(bytes("1e-999999999"))).isNull();
    }

    @Test
    void numbersHaveOneForm() {
        for (long number : new long[] {0, -1, 10, Long.MIN_VALUE, Long.MAX_VALUE}) {
            assertThat(Numbers.parse(Numbers.text(number))).isEqualTo(number);
        }
        for (String text : List.of(
                "", "-", "+1", "01", "-0", " 1", "1 ", "1.0", "9223372036854775808", "-9223372036854775809", "٣")) {
            assertThat(Numbers.parse(text.getBytes(java.nio.charset.StandardCharsets.UTF_8)))
                    .as(text)
                    .isNull();
        }
    }
}
