package dev.varve.testkit.history;

import static dev.varve.testkit.history.Outcome.Kind.DONE;
import static dev.varve.testkit.history.Outcome.Kind.REFUSED;
import static dev.varve.testkit.history.Outcome.Kind.UNKNOWN;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Map;
import java.util.Set;
import org.junit.jupiter.api.Test;

class SerializabilityCheckerTest {

    private static Transaction write(String id, long begin, long end, Outcome.Kind outcome, String... keys) {
        return new Transaction(id, begin, end, outcome, Map.of(), Set.of(keys));
    }

    private static Transaction read(String id, long begin, long end, List<String> a, List<String> b) {
        return new Transaction(id, begin, end, DONE, Map.of("a", a, "b", b), Set.of());
    }

    private static List<String> check(Transaction... history) {
        return SerializabilityChecker.check(List.of(history));
    }

    @Test
    void overlappingTransactionsMayTakeEffectInAnyOrder() {
        assertThat(check(
                        write("v", 1, 9, DONE, "a", "b"),
                        write("w", 2, 8, DONE, "a"),
                        write("lost", 2, 3, UNKNOWN, "a", "b"),
                        write("late", 2, 3, UNKNOWN, "b"),
                        read("r", 4, 5, List.of("w"), List.of()),
                        read("s", 10, 11, List.of("w", "v"), List.of("v", "late"))))
                .isEmpty();
    }

    @Test
    void halfOfAWriteIsFound() {
        assertThat(check(write("w", 1, 9, UNKNOWN, "a", "b"), read("r", 2, 3, List.of("w"), List.of())))
                .singleElement()
                .asString()
                .contains("w (a) is read by r", "r (b) misses w");
    }

    @Test
    void aStaleReadOrALostWriteIsFound() {
        assertThat(check(write("w", 1, 2, DONE, "a"), read("r", 3, 4, List.of(), List.of())))
                .singleElement()
                .asString()
                .contains("w ends before r", "r (a) misses w");
    }

    @Test
    void writeSkewIsFound() {
        assertThat(check(
                        new Transaction("v", 1, 9, DONE, Map.of("a", List.of()), Set.of("b")),
                        new Transaction("w", 1, 9, DONE, Map.of("b", List.of()), Set.of("a"))))
                .hasSize(1);
    }

    @Test
    void aLostUpdateIsFound() {
        assertThat(check(
                        new Transaction("v", 1, 9, DONE, Map.of("a", List.of()), Set.of("a")),
                        new Transaction("w", 1, 9, DONE, Map.of("a", List.of()), Set.of("a"))))
                .containsExactly("a has two histories: [v], and [w] in w");
    }

    @Test
    void wrongWritersAreFound() {
        assertThat(check(
                        write("v", 1, 2, REFUSED, "a"),
                        write("w", 1, 2, DONE, "b"),
                        read("r", 3, 4, List.of("v", "w"), List.of("w", "w"))))
                .containsExactly(
                        "a has the writer v, which was refused",
                        "a has the writer w, which has not written it",
                        "b has the writer w twice");
    }
}
