package dev.varve.systemtests;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.Durability;
import dev.varve.storage.KeyRange;
import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.format.ClusterLevel;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.Set;
import java.util.SplittableRandom;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Garbage collection moves values out of the segments of each released version, and the store stays whole. */
@Tag("proof")
@Timeout(300)
class ReleasedCollectionTest {

    private static final StoreOptions OPTIONS =
            StoreOptions.defaults().withSegmentBytes(1 << 20).withLogRetentionBytes(1);
    private static final String PREFIX = "collected/";
    private static final int OVERWRITTEN = 17_000;
    private static final int STAYING = 8_000;
    private static final int VALUE_BYTES = 4_000;

    @TempDir
    Path directory;

    @ParameterizedTest
    @ValueSource(strings = {"0.1.0", "0.2.0", "0.3.0", "0.4.0", "0.5.0", "0.6.0"})
    void aStoreIsWholeAfterItsValuesWereMoved(String version) throws Exception {
        ReleasedArchive archive = ReleasedArchive.unpack(version + "/server", directory);
        try (Store store = Store.open(directory.resolve("server/data"), OPTIONS)) {
            store.compact();
            Set<Long> released = liveSegments(store);

            makeAPassDue(store);
            store.compact();

            assertThat(store.state().clusterLevel()).isEqualTo(ClusterLevel.HIGHEST);
            assertThat(store.stats().movedBytes()).isPositive();
            released.removeAll(liveSegments(store));
            assertThat(released).as("the emptied segments").isNotEmpty();
            assertThat(store.state().manifestState().segments()).doesNotContainAnyElementsOf(released);
            store.deleteRange(KeyRange.prefix(PREFIX.getBytes(UTF_8)));
        }
        ReleasedServers.checkTwice(directory.resolve("server"), archive);
    }

    private static Set<Long> liveSegments(Store store) {
        return new HashSet<>(
                store.state().manifestState().liveBytes().bySegment().keySet());
    }

    /**
     * Fills the last released segment, which can have 64 MiB, with values of which few stay. The last values all stay,
     * so that a pass may move much.
     */
    private static void makeAPassDue(Store store) {
        SplittableRandom random = new SplittableRandom(1);
        for (int i = 0; i < OVERWRITTEN + STAYING; i++) {
            byte[] value = new byte[VALUE_BYTES];
            random.nextBytes(value);
            int key = i >= OVERWRITTEN || i % 100 == 0 ? i : 1;
            store.put((PREFIX + key).getBytes(UTF_8), value, Durability.ACCEPTED);
        }
    }
}
