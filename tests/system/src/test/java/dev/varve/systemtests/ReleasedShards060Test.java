package dev.varve.systemtests;

import dev.varve.backup.restore.Moment;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** The shards and the repository of version 0.6.0: like those of {@link ReleasedShards050Test}, with long keys. */
@Tag("proof")
class ReleasedShards060Test extends ReleasedShardsFixture {

    @Test
    void theKilledClusterIsWhole() throws Exception {
        ReleasedArchive archive = ReleasedArchive.unpack("0.6.0/shards", directory);
        startAndCheck(archive, ReleasedShards050Test.BOUNDARIES.subList(1, 2), 10, (_, _) -> {});
    }

    @Test
    void theRepositoryIsRestoredWhole() throws Exception {
        ReleasedArchive archive = ReleasedArchive.unpack("0.6.0/repository", directory);
        restoreAndCheck(archive, archive, Moment.LATEST, List.of("n1"), ReleasedShards050Test.BOUNDARIES.subList(1, 3));
    }
}
