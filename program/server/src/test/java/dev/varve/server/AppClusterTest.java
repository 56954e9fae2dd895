package dev.varve.server;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.server.RawClient.Answer;
import dev.varve.storage.StoreOptions;
import dev.varve.storage.format.ClusterLevel;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The {@link AppCases} on three nodes, which take the requests in turn. */
@Tag("proof")
class AppClusterTest extends AppCases {

    private final AtomicInteger turn = new AtomicInteger();
    private HttpCluster cluster;

    @BeforeAll
    void start(@TempDir Path directory) throws IOException {
        cluster = new HttpCluster(directory, options -> options);
        cluster.startAll();
        for (String node : HttpCluster.NODES) {
            HttpCluster.until(
                    "level 10", () -> cluster.server(node).served().replica().level() == ClusterLevel.HIGHEST);
        }
    }

    @AfterAll
    void stop() {
        cluster.close();
    }

    @Override
    InetSocketAddress node() {
        return cluster.http(HttpCluster.NODES.get(turn.incrementAndGet() % 3));
    }

    @Test
    void watchesAndConditionsOverARestartOfAllNodes(@TempDir Path directory) throws IOException {
        try (HttpCluster restarted = new HttpCluster(directory, options -> options)) {
            restarted.startAll();
            for (String node : HttpCluster.NODES) {
                HttpCluster.until(
                        "level 10",
                        () -> restarted.server(node).served().replica().level() == ClusterLevel.HIGHEST);
            }
            String revision =
                    restarted.call("a", "PUT /v1/key?key=a", null, "1").header("varve-revision");
            restarted.stop("b");
            restarted.stop("c");

            String watch = "GET /v1/watch?timeout=200ms";
            assertThat(restarted.status("a", watch, null, "")).isEqualTo(503);
            try (RawClient client = new RawClient(restarted.http("a"))) {
                Answer events = client.exchange(RawClient.head(watch, "Accept: text/event-stream\r\n"));
                assertThat(events.status())
                        .as("EventSource retries only after this")
                        .isEqualTo(200);
                assertThat(events.header("content-type")).isEqualTo("text/event-stream");
                assertThat(text(events)).matches("data: \\{'end':\\{'code':'[a-z-]+'}}");
                assertThat(events.text()).endsWith("}\n\n");
            }

            restarted.stop("a");
            restarted.startAll();
            assertThat(restarted
                            .call("a", "POST /v1/batch", null, checkBeyond(revision))
                            .text())
                    .as("the files may be old copies")
                    .contains("revision-too-old");
        }
    }

    @Test
    void belowLevelTenNoNodeIsSentWhatVersion060Lacks(@TempDir Path directory) throws IOException {
        StoreOptions store = StoreOptions.defaults().withMaxLevel(ClusterLevel.BASE);
        try (HttpCluster older = new HttpCluster(directory, options -> options.store(store))) {
            older.startAll();
            for (List<String> step : List.of(
                    List.of("/v1/batch", "{'do':[{'put':{'key':'a','value':'1','ttl':'1h'}}]}", "results"),
                    List.of("/v1/batch", "{'do':[{'delete':{'key':'a'}},{'delete':{'key':'a'}}]}", "repeated-key"),
                    List.of("/v1/batch", "{'if':[{'key':'a','exists':true}]}", "upgrade"),
                    List.of(
                            "/v1/batch",
                            "{'if':[{'key':'a','unchangedSince':'1-1'}],'do':[{'delete':{'key':'a'}}]}",
                            "upgrade"),
                    List.of("/v1/batch", "{'do':[{'expire':{'key':'a','ttl':null}}]}", "upgrade"),
                    List.of("/v1/batch", "{'do':[{'put':{'key':'a','value':'2','ttl':'keep'}}]}", "upgrade"),
                    List.of("/v1/increment?key=a&ttl=1h", "", "upgrade"),
                    List.of("/v1/read", "{'keys':['a']}", "\"value\":\"1\""))) {
                assertThat(older.call(
                                        "a",
                                        "POST " + step.getFirst(),
                                        null,
                                        step.get(1).replace('\'', '"'))
                                .text())
                        .contains(step.getLast());
            }
        }
    }
}
