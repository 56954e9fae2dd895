package dev.varve.commands.operations;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.commands.operations.Result.Failure;
import java.math.BigDecimal;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class EvaluationTest {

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

    private Evaluation.Outcome run(Operation... operations) {
        return Evaluation.run(
                List.of(operations),
                key -> store.get(text(key)),
                NOW,
                new ValueLimits(VALUE_BYTES_MAX, 4 * VALUE_BYTES_MAX));
    }

    /** Returns the changes as text: {@code value@deadline}, or {@code deleted}. */
    private static Map<String, String> changes(Evaluation.Outcome outcome) {
        Map<String, String> changes = new TreeMap<>();
        for (Evaluation.Change change : outcome.changes()) {
            StoredValue now = change.now();
            changes.put(
                    String.valueOf(text(change.key())),
                    now == null ? "deleted" : text(now.bytes()) + "@" + now.deadlineMicros());
        }
        return changes;
    }

    private static Operation.Set set(String key, String value) {
        return new Operation.Set(bytes(key), bytes(value));
    }

    @Test
    void aTimeLongPastDeletesTheKey() {
        given("k", "v", 0);
        Expiry past = Expiry.at(-Long.MAX_VALUE);

        Evaluation.Outcome outcome =
                run(new Operation.Expire(bytes("k"), past, Operation.Expire.Deadlines.ALWAYS, null));

        assertThat(changes(outcome)).containsExactly(Map.entry("k", "deleted"));
    }

    @Test
    void eachOperationSeesWhatTheOnesBeforeDid() {
        given("n", "41", 7_000_000_000L);

        Evaluation.Outcome outcome = run(
                new Operation.Add(bytes("n"), 1),
                new Operation.Get(bytes("n")),
                new Operation.Append(bytes("n"), bytes("0")),
                new Operation.Copy(bytes("n"), bytes("m"), true, false));

        assertThat(outcome.results()).extracting(Result::number).containsExactly(42L, 7_000_000_000L, 3L, 1L);
        assertThat(text(outcome.results().get(1).value())).isEqualTo("42");
        assertThat(changes(outcome)).isEqualTo(Map.of("m", "420@7000000000", "n", "deleted"));
    }

    /** Otherwise a write would end the key, without the event for that, and a read beside it would still find it. */
    @Test
    void aKeyWhoseDeadlineHasPassedIsThereUntilTheLeaderEndsIt() {
        given("n", "41", 999_999_999);

        Evaluation.Outcome outcome =
                run(new Operation.Add(bytes("n"), 1), new Operation.Append(bytes("n"), bytes("0")));

        assertThat(outcome.results()).extracting(Result::number).containsExactly(42L, 3L);
        assertThat(changes(outcome)).isEqualTo(Map.of("n", "420@999999999"));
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

        Evaluation.Outcome outcome = run(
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
    void aDeadlineThatHasPassedDeletesTheKey() {
        given("a", "1", 0);
        for (Expiry past : List.of(Expiry.in(0), Expiry.in(-Long.MAX_VALUE), Expiry.at(1))) {
            Evaluation.Outcome outcome =
                    run(new Operation.Expire(bytes("a"), past, Operation.Expire.Deadlines.ALWAYS, null));
            assertThat(outcome.results().getFirst().number()).isEqualTo(1);
            assertThat(changes(outcome)).isEqualTo(Map.of("a", "deleted"));
        }
    }

    @Test
    void allKeysAreDeletedBeforeWhatFollowsIsWritten() {
        given("a", "1", 0);
        given("b", "1", 0);

        Evaluation.Outcome outcome = run(set("a", "2"), new Operation.DeleteAll(), set("b", "1"));

        assertThat(outcome.deletesAll()).isTrue();
        assertThat(changes(outcome)).isEqualTo(Map.of("b", "1@0"));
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
