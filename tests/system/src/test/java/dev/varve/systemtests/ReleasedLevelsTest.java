package dev.varve.systemtests;

import static dev.varve.systemtests.ClusterProcesses.NAMES;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.backup.catalog.ClusterCatalog;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.backup.restore.Moment;
import dev.varve.backup.restore.Restore;
import dev.varve.protocol.ShownKey;
import dev.varve.storage.io.Environment;
import dev.varve.testkit.network.FreePort;
import java.nio.file.Path;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** The stores that version 0.6.0 wrote at the levels below 9. {@code WriteLevels060} describes them. */
@Tag("proof")
class ReleasedLevelsTest extends ReleasedShardsFixture {

    @ParameterizedTest
    @ValueSource(ints = {0, 1, 2, 3, 4, 5, 6, 7, 8})
    void theStoreOfEachLevelIsWhole(int level) throws Exception {
        ReleasedArchive archive = ReleasedArchive.unpack("0.6.0/level-" + level, directory);
        assertThat(ReleasedArchive.level(directory.resolve("server/data"))).isEqualTo(level);
        int redisPort = FreePort.find();
        try (ServerProcess server = ReleasedServers.server(directory.resolve("server"), redisPort)) {
            ReleasedServers.checkTwice(server, redisPort, archive);
            if (level >= 2) {
                changeOldDeadlines(server, redisPort, archive);
            }
        }
    }

    /** The strings of the first phase are in tables, and those of the second one in the log. */
    private static void changeOldDeadlines(ServerProcess server, int redisPort, ReleasedArchive archive)
            throws Exception {
        try (RedisConnection redis = new RedisConnection(redisPort)) {
            assertThat(redis.call("AUTH", archive.admin())).isEqualTo("+OK");
            for (String prefix : List.of("first/until/", "second/until/")) {
                assertThat(redis.call("PERSIST", prefix + "renewed")).isEqualTo(":1");
                assertThat(redis.call("PEXPIRE", prefix + "far", "50")).isEqualTo(":1");
                ReleasedAdditions.await(server, redis, ":0", "EXISTS", prefix + "far");
                assertThat(redis.call("TTL", prefix + "renewed")).isEqualTo(":-1");
            }
        }
    }

    @Test
    void shardsBelowTheLevelOfTheirRootAreWhole() throws Exception {
        ReleasedArchive archive = ReleasedArchive.unpack("0.6.0/lower-shards", directory);
        for (String name : NAMES) {
            assertThat(ReleasedArchive.level(directory.resolve(name + "/data"))).isEqualTo(9);
            assertThat(ReleasedArchive.level(shard(name, 1))).isEqualTo(8);
            assertThat(ReleasedArchive.level(shard(name, 2))).isEqualTo(8);
        }
        startAndCheck(archive, List.of(ShownKey.of("first/m")), 2, (_, _) -> {});
    }

    @ParameterizedTest
    @CsvSource({"earlier, 0", "'', 9"})
    void aRepositoryIsRestoredBeforeAndAfterTheRisesInItsLog(String folder, int level) throws Exception {
        ReleasedArchive archive = ReleasedArchive.unpack("0.6.0/rising-repository", directory);
        ReleasedArchive expected = new ReleasedArchive(directory.resolve(folder));
        String[] moment = expected.list("moment", " ").getFirst();
        Environment environment = ReleasedArchive.aDayAfter(Instant.parse(moment[1]));
        OpenRepository repository = repository(archive, environment);
        assertThat(ClusterCatalog.read(repository).starts()).as("backups").hasSize(1);
        Path home = directory.resolve("restored");

        expected.expectIncarnation(Restore.run(repository, environment, home.resolve("data"), Moment.parse(moment[0]))
                .incarnation());

        assertThat(ReleasedArchive.level(home.resolve("data"))).isEqualTo(level);
        ReleasedServers.checkTwice(home, expected);
    }
}
