package dev.varve.server;

import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The {@link AppCases} on three shards. Four nodes take the requests in turn, so some lack a replica. */
@Tag("proof")
class AppShardsTest extends AppCases {

    private final AtomicInteger turn = new AtomicInteger();
    private ShardedCluster cluster;

    @BeforeAll
    void start(@TempDir Path directory) throws IOException {
        cluster = ShardedCluster.start(directory, 4, "m", "m/5");
    }

    @AfterAll
    void stop() {
        cluster.close();
    }

    @Override
    InetSocketAddress node() {
        return cluster.http(cluster.nodes().get(turn.incrementAndGet() % 4));
    }

    @Test
    void theRevisionOfKeysInOneShardServesOnEachNode() throws IOException {
        for (int i = 0; i < 4; i++) {
            put("a");
            String revision = read("{'keys':['a','b']}").header("varve-revision");
            assertThat(check("'key':'a'", revision).status()).isEqualTo(200);
            put("b");
            assertThat(check("'key':'b'", revision).status()).isEqualTo(412);
        }
    }

    @Test
    void anotherShardSaysThatARevisionIsTooOld() throws IOException {
        String revision = read("{'keys':['a','z/none']}").header("varve-revision");
        change(IntStream.range(0, 20_000)
                .mapToObj(i -> "{'delete':{'key':'z/" + Integer.toHexString(i * 0x9e3779b9) + "'}}")
                .collect(joining(",")));

        String answer = text(call(
                "POST /v1/batch",
                "{'if':[{'key':'a','exists':false},{'prefix':'z/','unchangedSince':'" + revision + "'}]}"));

        assertThat(answer).contains("'condition':1", "'reason':'revision-too-old'");
    }
}
