package dev.varve.systemtests;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.embedded.EmbeddedStore;
import dev.varve.storage.Change;
import dev.varve.storage.Changes;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.format.ClusterLevel;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Strings that got their deadline at a low level, and reach it after the level has risen. Below level 8, each has a row
 * for its deadline. That row must end the string, but only if the string still has that deadline.
 */
class ReleasedDeadlinesTest {

    /** The strings of the first phase are in tables, and those of the second one in the log. */
    private static final List<String> PREFIXES = List.of("first/soon/", "second/soon/");

    private static final byte[] VALUE = bytes("changed");

    @ParameterizedTest
    @ValueSource(ints = {2, 4, 8})
    void oldStringsEndUnlessTheyHaveGotAnotherDeadline(int level, @TempDir Path directory) throws Exception {
        ReleasedArchive archive = ReleasedArchive.unpack("0.6.0/level-" + level, directory);
        Path data = directory.resolve("server/data");
        Instant killed = Instant.parse(archive.list("killed", " ").getFirst()[0]);
        long revision = 0;
        try (EmbeddedStore store = open(data, killed)) {
            for (String prefix : PREFIXES) {
                store.put(bytes(prefix + 0), VALUE, Duration.ofDays(10));
                revision = store.put(bytes(prefix + 1), VALUE);
                assertThat(store.get(bytes(prefix + 2))).isNotNull();
            }
            assertThat(store.state().clusterLevel()).isEqualTo(ClusterLevel.HIGHEST);
        }
        try (EmbeddedStore store = open(data, killed.plus(Duration.ofDays(2)))) {
            revision = awaitExpiry(store, revision, 2);
            for (String prefix : PREFIXES) {
                assertThat(store.get(bytes(prefix + 0))).isEqualTo(VALUE);
            }
        }
        try (EmbeddedStore store = open(data, killed.plus(Duration.ofDays(11)))) {
            awaitExpiry(store, revision, 0);
            for (String prefix : PREFIXES) {
                assertThat(store.get(bytes(prefix + 1))).isEqualTo(VALUE);
            }
        }
    }

    private static EmbeddedStore open(Path data, Instant aDayAgo) {
        StoreOptions options = StoreOptions.defaults().withLogRetentionBytes(1 << 30);
        return EmbeddedStore.open(data, options, ReleasedArchive.aDayAfter(aDayAgo));
    }

    /** Waits until the log has the expiry of the strings with this number, and of no other. Returns its revision. */
    private static long awaitExpiry(EmbeddedStore store, long after, int number) throws InterruptedException {
        Set<String> expired = new HashSet<>();
        try (Changes changes = store.changes(after)) {
            while (expired.size() < PREFIXES.size()) {
                assertThat(changes.next(Duration.ofSeconds(Program.PATIENCE_SECONDS)))
                        .as("a further expiry after %s", expired)
                        .isTrue();
                for (Change change : changes.changes()) {
                    if (change instanceof Change.Expire(byte[] key) && new String(key, UTF_8).contains("/soon/")) {
                        expired.add(new String(key, UTF_8));
                    }
                }
            }
            assertThat(expired).allMatch(key -> key.endsWith("/" + number) && store.get(bytes(key)) == null);
            return changes.position();
        }
    }

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }
}
