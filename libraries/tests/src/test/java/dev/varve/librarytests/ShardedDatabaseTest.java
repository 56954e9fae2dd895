package dev.varve.librarytests;

import dev.varve.server.ShardedCluster;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Tag;

@Tag("proof")
class ShardedDatabaseTest extends DatabaseContract {

    @Override
    TestStore start(Path directory) throws IOException {
        return TestStore.of(ShardedCluster.start(directory, 3, SHARD_BOUNDARIES));
    }
}
