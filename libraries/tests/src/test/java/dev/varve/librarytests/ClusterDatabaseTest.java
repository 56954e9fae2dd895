package dev.varve.librarytests;

import dev.varve.server.ShardedCluster;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;

@Tag("proof")
class ClusterDatabaseTest extends DatabaseContract {

    @Override
    TestStore start(Path directory) throws IOException {
        ShardedCluster cluster = new ShardedCluster(directory, 3, options -> options);
        cluster.startAll();
        return TestStore.of(cluster);
    }
}
