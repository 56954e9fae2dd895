package dev.varve.systemtests.steps;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sharding.catalogue.Job;
import dev.varve.systemtests.steps.Disturbance.Kind;
import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumSet;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Disturbs each procedure at each of its steps. No list of steps is kept: a run without a disturbance finds them.
 *
 * <p>A step is a request or an answer. The test fails if no procedure reaches some step of {@code Job.Step}. Clients
 * use all nodes from the disturbance on, and the test then checks this:
 *
 * <ul>
 *   <li>All reads and writes are linearizable, and no acknowledged write is lost. A recovery keeps what the survivors
 *       had.
 *   <li>While only one node is away, the others serve all keys. That also holds with slow disks.
 *   <li>A node is not ready while it is cut off alone, or lacks a replica for which it votes.
 *   <li>After the fault, the job ends, all replicas return and are equal, and no key stays locked.
 *   <li>Retired shards can be deleted, and the shards of a cancelled merge can still be merged.
 *   <li>A backup that has reported success restores. A user whose removal was confirmed is refused everywhere.
 * </ul>
 *
 * <p>A <em>row</em> is a procedure, a step and a disturbance. There are thousands, so the seed draws them. Each run
 * also has the rows that have found faults.
 *
 * <ul>
 *   <li>{@code -Dvarve.steps.rows=N} sets their number.
 *   <li>{@code "-Dvarve.steps.only=ROW;ROW"} runs the rows that a failure has named.
 *   <li>{@code -Dvarve.steps.procedures=REGEX} draws rows only for the procedures whose names contain a match.
 *   <li>{@code -Dvarve.steps.log=true} shows the steps, and the logs of the nodes.
 * </ul>
 */
@Tag("proof")
@Timeout(value = 1, unit = TimeUnit.HOURS)
class EveryStepTest extends Trials {

    private static final Pattern PROCEDURES = Pattern.compile(System.getProperty("varve.steps.procedures", ""));

    /** These rows have found faults, and are part of each run. */
    private static final List<String> KNOWN_ROWS = List.of(
            "move | SWAP: configuration 1 of shard 1 | partition with resets of ac",
            "split | WRITE: answer to entry 1 of shard 1 | loss of ab",
            "change of users | users 1 of the root | partition with resets of ab",
            "spanning write | prepare 1 of shard 2 | wipe of c",
            "transfer of a shard | timeout-now 1 of shard 1 | slow disks and kill of b");

    private record Row(Procedure procedure, String step, Disturbance disturbance) {

        static Row parse(String text) {
            String[] parts = text.strip().split(" \\| ", 3);
            Procedure procedure = named(List.of(Procedure.values()), parts[0]);
            return new Row(procedure, parts[1], named(Disturbance.all(procedure), parts[2]));
        }

        private static <T> T named(List<T> all, String name) {
            return all.stream()
                    .filter(each -> each.toString().equals(name))
                    .findFirst()
                    .orElseThrow(() -> new IllegalArgumentException("'" + name + "' is none of " + all));
        }

        @Override
        public String toString() {
            return procedure + " | " + step + " | " + disturbance;
        }
    }

    @Test
    void eachProcedureSurvivesADisturbanceAtEachStep() throws Exception {
        String only = System.getProperty("varve.steps.only", "");
        List<Row> rows = only.isEmpty()
                ? draw(findSteps())
                : Stream.of(only.split(";", -1)).map(Row::parse).toList();
        System.out.printf("%d rows%n", rows.size());
        List<String> outcomes = inParallel(
                rows,
                row -> () -> outcome(row, () -> inTrial(row.procedure, trial -> trial.run(row.step, row.disturbance))));
        assertThat(outcomes.stream().filter(outcome -> outcome.contains(FAILED)))
                .as("the failed rows, with seed " + seed)
                .isEmpty();
        assertThat(outcomes).as("how the rows have ended").contains(Trial.End.HELD.name());
    }

    /** Returns the steps of all procedures. Each step of a job must be among them. */
    private Map<Procedure, List<String>> findSteps() throws Exception {
        Map<Procedure, List<String>> steps = new ConcurrentSkipListMap<>();
        List<Procedure> procedures =
                Stream.of(Procedure.values()).filter(EveryStepTest::isWanted).toList();
        var _ = inParallel(procedures, procedure -> () -> {
            List<String> found = inTrial(procedure, Trial::findSteps);
            System.out.printf("%s has %d steps%s%n", procedure, found.size(), LOGS ? ": " + found : "");
            assertThat(found).as("the steps of " + procedure).isNotEmpty();
            return steps.put(procedure, found);
        });
        if (procedures.size() < Procedure.values().length) {
            return steps;
        }
        List<String> all = steps.values().stream().flatMap(List::stream).toList();
        for (Job.Step step : EnumSet.complementOf(EnumSet.of(Job.Step.DONE, Job.Step.CANCELLED))) {
            assertThat(all)
                    .as("no procedure reaches the step %s: add one to Procedure", step)
                    .anyMatch(name -> name.startsWith(step + ": "));
        }
        return steps;
    }

    private static boolean isWanted(Procedure procedure) {
        return PROCEDURES.matcher(procedure.toString()).find();
    }

    /** Draws rows. The procedures take turns, and no step comes twice before all have come. */
    private List<Row> draw(Map<Procedure, List<String>> steps) {
        Random random = new Random(seed);
        List<Procedure> procedures = new ArrayList<>(steps.keySet());
        Collections.shuffle(procedures, random);
        List<Row> rows = new ArrayList<>(KNOWN_ROWS.stream()
                .map(Row::parse)
                .filter(row -> isWanted(row.procedure))
                .toList());
        List<Kind> kinds = List.of(Kind.values());
        Map<Procedure, List<String>> left = new HashMap<>();
        int count = Integer.getInteger("varve.steps.rows", 8);
        for (int turn = 0; rows.size() < count; turn++) {
            if (left.values().stream().allMatch(List::isEmpty)) {
                steps.forEach((procedure, all) -> left.put(procedure, new ArrayList<>(all)));
            }
            Procedure procedure = procedures.get(turn % procedures.size());
            List<String> open = left.getOrDefault(procedure, List.of());
            List<Disturbance> ways = Disturbance.of(kinds.get(random.nextInt(kinds.size())), procedure);
            if (!open.isEmpty() && !ways.isEmpty()) {
                String step = open.remove(random.nextInt(open.size()));
                rows.add(new Row(procedure, step, ways.get(random.nextInt(ways.size()))));
            }
        }
        return rows;
    }

    private <T> T inTrial(Procedure procedure, Function<Trial, T> work) throws Exception {
        return onLayout(layout -> {
            try (Trial trial = new Trial(layout, procedure, newDirectory(), seed)) {
                return work.apply(trial);
            }
        });
    }
}
