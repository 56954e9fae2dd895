package dev.varve.systemtests;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.backup.encryption.EncryptionKey;
import dev.varve.backup.repository.DirectoryRepository;
import dev.varve.backup.repository.OpenRepository;
import dev.varve.backup.restore.Moment;
import dev.varve.backup.restore.Restore;
import dev.varve.backup.restore.RestoreResult;
import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.server.VarveServer;
import dev.varve.storage.format.ClusterLevel;
import dev.varve.storage.io.Environment;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/**
 * The stores of version 0.3.0, and its encrypted repository. They also have every Redis type in several databases, and
 * consumer groups with pending entries. The embedded store has data at rest.
 */
class ReleasedStores030Test extends ReleasedStoresContract {

    ReleasedStores030Test() {
        super("0.3.0");
    }

    /** {@code WriteRanks030} describes the set. */
    @Test
    @Tag("proof")
    void aLargeSortedSetGetsItsRanksFromCounts() throws Exception {
        ReleasedArchive.unpack("0.3.0/ranks", directory);
        List<Integer> members = new ArrayList<>(IntStream.rangeClosed(1, 3000)
                .filter(i -> i != 7 && i != 500 && (i <= 1000 || i > 2100))
                .boxed()
                .toList());
        members.add(members.indexOf(2501), 500);
        ServerOptions options = ServerOptions.builder(directory.resolve("server/data"))
                .http("127.0.0.1", 0)
                .resp(new ClusterSettings.Address("127.0.0.1", 0))
                .build();
        try (VarveServer server = VarveServer.start(options);
                RedisConnection redis = new RedisConnection(
                        Objects.requireNonNull(server.respAddress()).getPort())) {
            checkRanks(redis, members);
            assertThat(redis.call("ZREM", "board", "m300")).isEqualTo(":1");
            members.remove(Integer.valueOf(300));
            checkRanks(redis, members);

            long before = server.store().state().passedEntries();
            assertThat(redis.call("ZRANK", "board", "m900")).isEqualTo(":" + members.indexOf(900));
            assertThat(server.store().state().passedEntries() - before).isLessThan(400);
            assertThat(server.store().state().clusterLevel()).isEqualTo(ClusterLevel.HIGHEST);
        }
    }

    private static void checkRanks(RedisConnection redis, List<Integer> members) throws IOException {
        for (int rank = 0; rank < members.size(); rank += 37) {
            String member = "m" + members.get(rank);
            assertThat(redis.call("ZRANK", "board", member)).isEqualTo(":" + rank);
            assertThat(redis.call("ZRANGE", "board", "" + rank, "" + rank)).isEqualTo("[\"" + member + "\"]");
        }
        assertThat(redis.call("ZCOUNT", "board", "(400", "2600")).isEqualTo(":1100");
    }

    @Test
    @Tag("proof")
    void theRepositoryIsRestoredToItsNewestMoment() throws Exception {
        ReleasedArchive archive = ReleasedArchive.unpack("0.3.0/repository", directory);
        ReleasedServers.checkTwice(restore(archive, archive, Moment.LATEST, "newest"), archive);
    }

    @Test
    @Tag("proof")
    void theRepositoryIsRestoredToAnEarlierMoment() throws Exception {
        ReleasedArchive archive = ReleasedArchive.unpack("0.3.0/repository", directory);
        ReleasedArchive earlier = new ReleasedArchive(directory.resolve("earlier"));
        String[] moment = earlier.list("moment", " ").getFirst();
        restore(archive, earlier, Moment.parse(moment[0]), "by-revision");
        ReleasedServers.checkTwice(restore(archive, earlier, Moment.parse(moment[1]), "by-time"), earlier);
    }

    /** Restores a moment that only the log archive has. Returns the directory whose folder {@code data} has it. */
    private Path restore(ReleasedArchive archive, ReleasedArchive expected, Moment moment, String name)
            throws Exception {
        String[] listed = expected.list("moment", " ").getFirst();
        Environment environment = ReleasedArchive.aDayAfter(Instant.parse(listed[1]));
        OpenRepository repository = OpenRepository.open(
                new DirectoryRepository(environment, archive.directory().resolve("repository")),
                Objects.requireNonNull(
                        EncryptionKey.parse(archive.list("key", " ").getFirst()[0], new Random())));
        Path home = directory.resolve(name);

        RestoreResult result = Restore.run(repository, environment, home.resolve("data"), moment);

        assertThat(repository.isEncrypted()).isTrue();
        assertThat(Moment.parse(result.moment().revisionText())).isEqualTo(Moment.parse(listed[0]));
        assertThat(result.moment().revision())
                .isGreaterThan(result.moment().backup().revision());
        expected.expectIncarnation(result.incarnation());
        return home;
    }
}
