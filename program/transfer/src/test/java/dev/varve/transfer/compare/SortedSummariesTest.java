package dev.varve.transfer.compare;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import dev.varve.transfer.TransferException;
import dev.varve.transfer.summary.KeySummary;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Objects;
import java.util.SplittableRandom;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class SortedSummariesTest {

    @TempDir
    private Path directory;

    @Test
    void eachKeyComesOnceAndInOrderWhateverTheSizeOfTheRuns() throws IOException {
        for (int runBytes : new int[] {5_000, 100_000, SortedSummaries.RUN_BYTES}) {
            SplittableRandom random = new SplittableRandom(runBytes);
            TreeMap<byte[], KeySummary> model = new TreeMap<>(Arrays::compareUnsigned);
            try (SortedSummaries sorted = new SortedSummaries(directory, runBytes)) {
                for (int i = 0; i < 3000; i++) {
                    byte[] key = new byte[random.nextInt(1, 4)];
                    random.nextBytes(key);
                    KeySummary summary =
                            key[0] % 2 == 0 ? KeySummary.of(key) : new KeySummary(key, "set", i, 1, 2, 3, 4, 5);
                    sorted.add(model.computeIfAbsent(key, _ -> summary));
                }
                for (KeySummary expected : model.values()) {
                    KeySummary taken = Objects.requireNonNull(sorted.take());
                    assertThat(taken.key()).isEqualTo(expected.key());
                    assertThat(afterKey(taken)).isEqualTo(afterKey(expected));
                }
                assertThat(sorted.take()).isNull();
            }
            assertThat(directory).isEmptyDirectory();
        }
    }

    private static String afterKey(KeySummary summary) {
        return summary.toString().substring(summary.toString().indexOf("type="));
    }

    @Test
    void aDirectoryThatTakesNoFileIsNamed() throws IOException {
        try (SortedSummaries sorted = new SortedSummaries(directory.resolve("none"), 1)) {
            assertThatThrownBy(() -> sorted.add(KeySummary.of(new byte[1])))
                    .isInstanceOf(TransferException.class)
                    .hasMessageContainingAll("none", "TMPDIR");
        }
    }
}
