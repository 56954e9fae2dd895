package dev.varve.server;

import static dev.varve.server.RawClient.head;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ServerOptions;
import dev.varve.storage.Snapshot;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class OldestReaderMetricTest {

    private static final String NAME = "varve_oldest_reader_age_seconds";

    @Test
    void aSnapshotHasAnAgeFromTheNextWriteUntilItIsClosed(@TempDir Path directory) throws IOException {
        try (VarveServer server = VarveServer.start(
                        ServerOptions.builder(directory).http("127.0.0.1", 0).build());
                RawClient client = new RawClient(server.httpAddress())) {
            server.store().put(new byte[] {'a'}, new byte[] {1});
            try (Snapshot _ = server.store().snapshot()) {
                server.store().put(new byte[] {'a'}, new byte[] {2});
                assertThat(client.exchange(head("GET /metrics")).text()).containsPattern("\n" + NAME + " [0-9.]*[1-9]");
            }
            SlowClientTest.awaitMetric(server.httpAddress(), NAME, 0);
        }
    }
}
