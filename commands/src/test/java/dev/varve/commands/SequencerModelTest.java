package dev.varve.commands;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.commands.RandomInterleaving.Ending;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.testkit.Seeds;
import java.nio.file.Path;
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

    @Test
    void everyAnswerIsThatOfASequentialExecution(@TempDir Path directory) {
        Long onlySeed = Long.getLong("sequencer.seed");
        long first = onlySeed != null ? onlySeed : Long.getLong("varve.sample", 0) + 1;
        long runs = onlySeed != null ? 1 : Long.getLong("sequencer.runs", Seeds.count(3000));
        Map<Ending, Integer> endings = new EnumMap<>(Ending.class);
        try (ExecutorService committer = Executors.newSingleThreadExecutor();
                Store encoding = Store.open(directory, StoreOptions.defaults())) {
            for (long seed = first; seed < first + runs; seed++) {
                run(seed, committer, encoding).forEach((ending, count) -> endings.merge(ending, count, Integer::sum));
            }
        }
        if (onlySeed == null) {
            assertThat(endings.values().stream().mapToInt(count -> count).min().orElseThrow())
                    .as("the runs must meet every ending often: " + endings)
                    .isGreaterThan((int) runs);
            assertThat(endings).containsOnlyKeys(Ending.values());
        }
    }

    private static Map<Ending, Integer> run(long seed, ExecutorService committer, Store encoding) {
        try {
            return new RandomInterleaving(seed, committer, encoding.writer()::encode).run();
        } catch (AssertionError | RuntimeException e) {
            throw new AssertionError(
                    "repeat with: mvn test -pl commands -am -Dtest=SequencerModelTest"
                            + " -Dsurefire.failIfNoSpecifiedTests=false -DargLine=-Dsequencer.seed=" + seed,
                    e);
        }
    }
}
