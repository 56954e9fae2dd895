package dev.varve.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.testkit.Eventually;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Tag("proof")
@Timeout(120)
class LongElectionWatchTest {

    @Test
    void aWatchOutlastsTheElectionAfterAFrozenLeader(@TempDir Path directory) throws IOException {
        try (ShardedCluster cluster =
                new ShardedCluster(directory, 3, options -> options.electionTimeout(Duration.ofSeconds(5)))) {
            cluster.connectThroughProxies();
            cluster.startAll();
            cluster.transfer(0, "a");
            try (WatchClient watch = new WatchClient(cluster.http("b"), "")) {
                cluster.freeze("a");
                Eventually.until(
                        "a write succeeds",
                        () -> cluster.call("b", "PUT /v1/key?key=later", null, "v")
                                        .status()
                                < 300);

                assertThat(watch.write()).contains("later");
            } finally {
                cluster.thaw();
            }
        }
    }
}
