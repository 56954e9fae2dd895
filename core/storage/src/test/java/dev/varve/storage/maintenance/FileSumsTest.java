package dev.varve.storage.maintenance;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.LogStats;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.StoreStats;
import dev.varve.storage.manifest.ManifestState;
import dev.varve.storage.versions.Levels;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class FileSumsTest {

    private final FileSums sums = new FileSums();
    private long computations;

    /** Returns the number of the computation from which the sums are. */
    private long computation(ManifestState state, Levels tables, int oldestEntrySegment) {
        return sums.of(state, tables, oldestEntrySegment, () -> ++computations).deadBytes();
    }

    @Test
    void theFilesAreSummedOnceForEachChange(@TempDir Path directory) {
        try (Store store = Store.open(directory, StoreOptions.defaults())) {
            ManifestState first = store.state().manifestState();
            store.put(new byte[] {1}, new byte[1]);
            store.flush();
            ManifestState second = store.state().manifestState();
            Levels tables = Levels.of(List.of(), Map.of());

            assertThat(computation(first, tables, 0)).isEqualTo(1);
            assertThat(computation(first, tables, 0)).isEqualTo(1);
            assertThat(computation(second, tables, 0)).isEqualTo(2);
            assertThat(computation(second, tables, 1)).isEqualTo(3);
            assertThat(computation(second, Levels.of(List.of(), Map.of()), 1)).isEqualTo(4);
        }
    }

    @Test
    void theSizesFollowALogThatOnlyGrows(@TempDir Path directory) {
        try (Store store = Store.open(directory, StoreOptions.defaults())) {
            store.put(new byte[] {1}, new byte[1]);
            StoreStats before = store.stats();
            store.put(new byte[] {2}, new byte[1_000]);
            StoreStats after = store.stats();

            assertThat(after.logBytes()).isGreaterThan(before.logBytes() + 1_000);
            assertThat(after.fileBytes()).isGreaterThan(before.fileBytes() + 1_000);
            assertThat(after.liveBytes()).isGreaterThan(before.liveBytes() + 1_000);
            LogStats log = store.logStats();
            assertThat(log.writes()).isEqualTo(2);
            assertThat(log.logBytes()).isGreaterThanOrEqualTo(after.logBytes());
        }
    }
}
