package dev.varve.testkit.history;

import static dev.varve.testkit.history.Outcome.Kind.DONE;
import static dev.varve.testkit.history.Outcome.Kind.REFUSED;
import static dev.varve.testkit.history.Outcome.Kind.UNKNOWN;
import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class WriteSequenceTest {

    private final WriteSequence sequence = new WriteSequence();

    @BeforeEach
    void write() {
        sequence.add("a", 0, DONE);
        sequence.add("z", 0, DONE);
        sequence.add("a", 1, UNKNOWN);
        sequence.add("a", 2, REFUSED);
        sequence.add("a", 3, DONE);
        sequence.add("z", 4, DONE);
    }

    /** Reports each write in a line of its own. */
    private List<String> watch(Integer... numbers) {
        return Stream.of(numbers)
                .flatMap(number -> sequence.checkLine(List.of(number)).stream())
                .toList();
    }

    private List<String> snapshot(Map<String, Integer> values) {
        return sequence.checkSnapshot(List.of("a", "z"), values);
    }

    @Test
    void aWatchMayReportAWriteWithAnUnknownOutcomeLateOrNever() {
        assertThat(watch(0, 1, 4)).isEmpty();
        assertThat(sequence.isReported()).isFalse();
        assertThat(sequence.checkLine(List.of(2, 5))).isEmpty();
        assertThat(sequence.isReported()).isTrue();
    }

    @Test
    void aWatchThatSwapsTwoWritesIsFound() {
        assertThat(watch(0, 1, 5, 4))
                .containsExactly(
                        "a watch reports write 5 of z before write 4 of a, which was acknowledged before it began");
    }

    @Test
    void aWatchThatSkipsACommandOfAPipelineIsFound() {
        assertThat(watch(1, 4, 5))
                .containsExactly("a watch reports write 1 of z before write 0 of a, which precedes it in a pipeline");
    }

    @Test
    void aWatchThatJoinsTheCommandsOfAPipelineIsFound() {
        assertThat(sequence.checkLine(List.of(0, 1))).singleElement().asString().contains("in one line with write 0");
    }

    @Test
    void aWatchThatRepeatsAWriteOrReportsARefusedOneIsFound() {
        assertThat(watch(0, 1, 1, 3))
                .containsExactly(
                        "a watch reports write 1 of z twice", "a watch reports write 3 of a, which was refused");
    }

    @Test
    void aNewWatchOwesOnlyTheWritesAfterItsStart() {
        assertThat(watch(0)).isEmpty();
        sequence.watchFrom(4);

        assertThat(watch(5)).singleElement().asString().contains("before write 4");
    }

    @Test
    void aSnapshotMayShowAnyMoment() {
        assertThat(snapshot(Map.of())).isEmpty();
        assertThat(snapshot(Map.of("a", 0))).isEmpty();
        assertThat(snapshot(Map.of("a", 4, "z", 1))).isEmpty();
        assertThat(snapshot(Map.of("a", 2, "z", 5))).isEmpty();
        assertThat(snapshot(Map.of("a", 6, "z", 5))).isEmpty();
    }

    @Test
    void aSnapshotThatLacksAnEarlierWriteOrHasARefusedOneIsFound() {
        assertThat(snapshot(Map.of("z", 1))).containsExactly("it has write 1, but not the earlier write 0 of a");
        assertThat(snapshot(Map.of("a", 0, "z", 5)))
                .containsExactly("it has write 5, but not the earlier write 4 of a");
        assertThat(snapshot(Map.of("a", 3, "z", 1))).containsExactly("it has write 3 of a, which was refused");
    }
}
