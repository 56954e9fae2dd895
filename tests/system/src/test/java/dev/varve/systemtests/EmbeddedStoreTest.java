package dev.varve.systemtests;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.client.PutOptions;
import dev.varve.client.VarveClient;
import dev.varve.embedded.EmbeddedStore;
import dev.varve.embedded.Update;
import dev.varve.storage.Changes;
import dev.varve.storage.StoreOptions;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** A program and a server can take turns with one directory. */
@Timeout(120)
@Tag("proof")
class EmbeddedStoreTest {

    private static final byte[] HITS = "hits".getBytes(UTF_8);
    private static final byte[] OF_PROGRAM = "of the program".getBytes(UTF_8);
    private static final byte[] OF_SERVER = "of the server".getBytes(UTF_8);

    @TempDir
    private Path directory;

    private EmbeddedStore open() {
        return EmbeddedStore.open(
                directory.resolve("data"), StoreOptions.defaults().withLogRetentionBytes(1 << 20));
    }

    @Test
    void countersAndDeadlinesOutliveTheChange() throws Exception {
        try (EmbeddedStore store = open()) {
            assertThat(store.increment(HITS, 5)).isEqualTo(5);
            store.update(new Update().put(OF_PROGRAM, HITS, Duration.ofSeconds(1)));
        }
        try (ServerProcess server = new ServerProcess(directory, List.of())) {
            server.start();
            try (VarveClient client = server.client()) {
                assertThat(client.increment(HITS, 2)).isEqualTo(7);
                server.await("the key of the program has ended", () -> client.get(OF_PROGRAM) == null);
                client.put(OF_SERVER, HITS, PutOptions.defaults().withTtl(Duration.ofSeconds(1)));
            }
            assertThat(server.stop()).isZero();
        }
        try (EmbeddedStore store = open();
                Changes changes = store.changes(store.revision())) {
            assertThat(store.increment(HITS, 1)).isEqualTo(8);
            while (store.get(OF_SERVER) != null) {
                changes.next(Duration.ofSeconds(Program.PATIENCE_SECONDS));
            }
        }
    }
}
