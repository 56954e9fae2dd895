package dev.varve.systemtests.steps;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sharding.catalogue.Job;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Loses all nodes but one during each kind of job, and during a spanning write. One {@code varve shards recover --all}
 * must then bring back each key that the survivor has.
 *
 * <p>A <em>row</em> is a {@link SurvivorState}. There are tens of thousands, so the seed draws them.
 *
 * <ul>
 *   <li>{@code -Dvarve.survivors.rows=N} draws N rows for each recording. Without it, only the known rows run.
 *   <li>{@code -Dvarve.survivors.recordings=REGEX} draws only from the recordings whose names contain a match.
 *   <li>{@code "-Dvarve.survivors.only=ROW;ROW"} runs the rows that a failure has named.
 *   <li>{@code -Dvarve.steps.log=true} shows the logs of the nodes.
 * </ul>
 */
@Tag("proof")
@Timeout(value = 1, unit = TimeUnit.HOURS)
class SurvivorStatesTest extends Trials {

    /** These rows have found faults. The start of a name is enough. */
    private static final List<String> KNOWN_ROWS = List.of(
            "merge | c | 0: job 3 / job 3, 1: intake 2 / intake 2, 2: finish 1 / prepare 1",
            "merge | c | 0: job 3 / job 3, 1: split 1 / intake 2, 2: finish 1 / prepare 1",
            "merge | c | 0: job 6 / job 3, 1: intake 1 / before, 2: prepare 1 / before",
            "merge | c | 0: before / before, 1: writes / before, 2: writes / before",
            "merge | c | 0: job 4 / job 1, 1: forget 1 / forget 1, 2: none, 3: members 1 / before",
            "merge | d | 0: job 6 / job 2, 2: prepare 1 / prepare 1",
            "merge | d | 0: job 6 / job 6, 2: prepare 1 / prepare 1",
            "write, merge and split at f | c | 0: job 11 / job 11, 1: forget 1 / before, 2: finish 1 / before",
            "write, merge and split at f | c | 0: job 6 / job 6, 1: decide 1 / before, 2: prepare 1 / before",
            "write, merge and split at f | c | 0: rows 3 / rows 3, 1: decide 1 / decide 1, 2: prepare 1 / prepare 1",
            "write, merge and split at f | c | 0: before / before, 1: split 1 / before, 2: prepare 1 / before, 4: moved in",
            "write, merge and split at f | c | 0: job 1 / before, 1: split 1 / split 1, 2: before / before, 3: members 1 / before, 4: moved in",
            "write, merge and split at f | a | 0: before / before, 1: writes / before, 3: moved in",
            "write, merge and split at t | a | 0: before / before, 1: before / before, 4: moved in",
            "enabling | c | 0: split 1 / split 1, 1: before / before",
            "move | b | 0: before / before, 1: before / before, 2: before / before",
            "split | c | 0: job 2 / job 2, 1: trim 1 / before",
            "split | c | 0: job 3 / job 3, 1: writes / before",
            "split | c | 0: before / before, 1: writes / before");

    /** @param survivor the role of each node stands in {@link Layout} */
    private record Loss(Procedure procedure, @Nullable String laterSplit, String survivor) {

        boolean has(String row) {
            return row.startsWith(this + " | ");
        }

        @Override
        public String toString() {
            return Recording.name(procedure, laterSplit) + " | " + survivor;
        }
    }

    /**
     * A merge has by far the most states, so it is recorded several times. The child of a later split at "f" has keys
     * of both partners, and the child of one at "t" only some keys of the source.
     */
    private static Stream<Loss> losses(Job.Kind kind) {
        return switch (kind) {
            case ENABLE -> losses(Procedure.ENABLING, "c");
            case SPLIT -> losses(Procedure.SPLIT, "c", "c");
            case MERGE ->
                Stream.concat(
                        losses(Procedure.MERGE, "c", "c", "c", "a", "d"),
                        Stream.of("f", "t")
                                .flatMap(key -> Stream.of("c", "a").map(node -> new Loss(Procedure.MERGE, key, node))));
            case MOVE -> losses(Procedure.MOVE, "b", "c", "d");
            case REFILL -> losses(Procedure.REFILL, "b", "c");
        };
    }

    private static Stream<Loss> losses(Procedure procedure, String... survivors) {
        return Stream.of(survivors).map(node -> new Loss(procedure, null, node));
    }

    @Test
    void oneRecoveryKeepsEachKeyOfTheSurvivor() throws Exception {
        int drawn = Integer.getInteger("varve.survivors.rows", 0);
        String only = System.getProperty("varve.survivors.only");
        List<String> named = only != null ? List.of(only.split(";", -1)) : drawn > 0 ? List.of() : KNOWN_ROWS;
        List<Loss> all = Stream.concat(
                        Stream.of(Job.Kind.values()).flatMap(SurvivorStatesTest::losses),
                        losses(Procedure.SPANNING_WRITE, "c"))
                .toList();
        Pattern wanted = Pattern.compile(System.getProperty("varve.survivors.recordings", ""));
        List<Loss> losses = drawn > 0
                ? all.stream()
                        .filter(loss -> wanted.matcher(loss.toString()).find())
                        .toList()
                : all.stream()
                        .distinct()
                        .filter(loss -> named.stream().anyMatch(loss::has))
                        .toList();

        List<String> outcomes = inParallel(
                        IntStream.range(0, losses.size()).boxed().toList(),
                        number -> () -> onLayout(layout -> {
                            Loss loss = losses.get(number);
                            SurvivorChoice choice = new SurvivorChoice(
                                    named.stream().filter(loss::has).toList(), drawn, seed + number);
                            SurvivorState.all(
                                            Recording.of(layout, loss.procedure, loss.laterSplit, newDirectory()),
                                            loss.survivor)
                                    .forEach(choice::offer);
                            System.out.printf("%s has %d states%n", loss, choice.offered());
                            return choice.chosen()
                                    .map(state -> outcome(state, () -> SurvivorTrial.run(state)))
                                    .toList();
                        }))
                .stream()
                .flatMap(List::stream)
                .toList();

        assertThat(outcomes)
                .as("the rows with seed " + seed)
                .isNotEmpty()
                .hasSizeGreaterThanOrEqualTo(named.size())
                .filteredOn(outcome -> outcome.contains(FAILED))
                .isEmpty();
    }
}
