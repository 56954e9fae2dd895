package dev.varve.systemtests;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.storage.Store;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.engine.StateMachine;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.format.Frames;
import dev.varve.storage.index.IndexKey;
import dev.varve.storage.versions.RangeItem;
import dev.varve.storage.versions.RangeReader;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/**
 * The stores of version 0.5.0 without shards. They also have chunked strings, and two unfinished uploads that must stay
 * invisible. {@link ReleasedShards050Test} has the shards.
 */
@Tag("proof")
class ReleasedStores050Test extends ReleasedStoresContract {

    /** The first key has no value, and the second one is a chunked string. */
    private static final List<String> UPLOADS = List.of("absent", "long/first/dense");

    ReleasedStores050Test() {
        super("0.5.0");
    }

    @ParameterizedTest
    @CsvSource({"server, server/data", "embedded, embedded"})
    void theFilesHaveChunksAndUnfinishedUploads(String name, String folder) throws Exception {
        ReleasedArchive archive = ReleasedArchive.unpack("0.5.0/" + name, directory);
        try (Store store = Store.open(directory.resolve(folder), StoreOptions.defaults())) {
            assertThat(store.state().clusterLevel()).isEqualTo(ClusterLevel.VERSION_0_5);
            List<byte[]> rows = rowKeys(store.state());
            assertThat(rows.stream().map(ReleasedLog::owner).distinct())
                    .containsAll(archive.chunked().keySet());
            assertThat(rows.stream().filter(ReleasedLog::isLease).map(ReleasedLog::owner))
                    .isEqualTo(UPLOADS);
        }
    }

    @Test
    void theLogsOfTheClusterHaveUnfinishedUploads() throws Exception {
        ReleasedArchive.unpack("0.5.0/cluster", directory);
        for (String name : ClusterProcesses.NAMES) {
            assertThat(ReleasedLog.read(directory.resolve(name + "/data")).uploads())
                    .as(name)
                    .isEqualTo(UPLOADS);
        }
    }

    private static List<byte[]> rowKeys(StateMachine state) throws IOException {
        List<byte[]> keys = new ArrayList<>();
        long revision = state.openSnapshot();
        try (RangeReader rows = state.index(
                IndexKey.of(Frames.ROWS, new byte[0]), IndexKey.of(Frames.ROWS, new byte[] {-1}), true, revision)) {
            for (RangeItem row = rows.next(); row != null; row = rows.next()) {
                keys.add(row.key());
            }
        } finally {
            state.releaseSnapshot(revision);
        }
        return keys;
    }
}
