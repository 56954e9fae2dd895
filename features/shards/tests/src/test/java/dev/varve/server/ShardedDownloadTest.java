package dev.varve.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.Timeouts;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Reads of chunked strings through a node that has no replica of their shard. The boundary is {@code l}. */
@Tag("proof")
class ShardedDownloadTest extends DownloadCases {

    private ShardedCluster cluster;
    private String node = "a";

    /** The end of a download that began in the cluster without shards, and went on after the split. */
    private String early = "";

    @BeforeAll
    void start(@TempDir Path directory) throws IOException {
        cluster = new ShardedCluster(
                directory, 4, options -> options.timeouts(Timeouts.defaults().withWrite(Duration.ofHours(1))));
        cluster.startAll();
        sparse("k", LONG);
        try (RawClient http = beginHttp()) {
            cluster.enable();
            cluster.split("l");
            early = end(http, LONG);
        }
        node = cluster.without(cluster.shardOf("k"));
    }

    @AfterAll
    void stop() {
        cluster.close();
    }

    @Override
    VarveServer server() {
        return cluster.server(node);
    }

    @Test
    void aDownloadOutlastsEnablingShards() {
        assertThat(early).isEqualTo("old");
    }

    @Test
    void aNodeWithAReplicaReadsItsOwnSnapshot() throws IOException {
        String usual = node;
        node = cluster.nodesOf(cluster.shardOf("k")).getLast();
        try {
            assertThat(endsAfter("DEL", "k")).containsExactly("old", "old");
        } finally {
            node = usual;
        }
    }
}
