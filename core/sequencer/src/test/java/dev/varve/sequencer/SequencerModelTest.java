package dev.varve.sequencer;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.sequencer.RandomInterleaving.Ending;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.testkit.Seeds;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.EnumMap;
import java.util.Map;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Compares random interleavings with a sequential execution. {@code -Dsequencer.seed=N} repeats one of them, and
 * {@code -Dsequencer.runs=N} sets their number.
 */
final class SequencerModelTest {

    private static final int ALL_RUNS = 3000;

    @Test
    void everyAnswerIsThatOfASequentialExecution(@TempDir Path directory) {
        Long onlySeed = Long.getLong("sequencer.seed");
        long first = onlySeed != null ? onlySeed : Long.getLong("varve.sample", 0) + 1;
        long runs = onlySeed != null ? 1 : Long.getLong("sequencer.runs", Seeds.count(ALL_RUNS));
        Map<Ending, Integer> endings = new EnumMap<>(Ending.class);
        int done = 0;
        try (ExecutorService committer = Executors.newSingleThreadExecutor();
                Store encoding = Store.open(directory, StoreOptions.defaults())) {
            // A few runs may meet an ending too seldom. Then the next seeds follow.
            for (; done < runs || (onlySeed == null && done < ALL_RUNS && rarest(endings) <= done); done++) {
                run(first + done, committer, encoding)
                        .forEach((ending, count) -> endings.merge(ending, count, Integer::sum));
            }
        }
        if (onlySeed == null) {
            assertThat(rarest(endings))
                    .as("the runs must meet every ending often: " + endings)
                    .isGreaterThan(done);
            assertThat(endings).containsOnlyKeys(Ending.values());
        }
    }

    /** Returns how often the rarest ending was met. */
    private static int rarest(Map<Ending, Integer> endings) {
        return Arrays.stream(Ending.values())
                .mapToInt(ending -> endings.getOrDefault(ending, 0))
                .min()
                .orElseThrow();
    }

    private static Map<Ending, Integer> run(long seed, ExecutorService committer, Store encoding) {
        try {
            return new RandomInterleaving(seed, committer, encoding.writer()::encode).run();
        } catch (AssertionError | RuntimeException e) {
            throw new AssertionError(
                    "repeat with: mvn test -pl core/sequencer -am -Dtest=SequencerModelTest"
                            + " -Dsurefire.failIfNoSpecifiedTests=false -DargLine=-Dsequencer.seed=" + seed,
                    e);
        }
    }
}
