package dev.varve.redisserver.resp;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.RespOptions;
import dev.varve.http.options.ServerOptions;
import dev.varve.server.VarveServer;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ClusterProtocolTest {

    /** The slots are those of Redis. */
    @ParameterizedTest
    @CsvSource({
        "123456789,12739",
        "foo,12182",
        "a{foo}b{c},12182",
        "{}foo,9500",
        "foo{,7673",
        "}{foo},12182",
        "'',0",
        "\u00ff,7920"
    })
    void aKeyHasItsSlot(String key, int slot) {
        assertThat(ClusterProtocol.slot(key.getBytes(ISO_8859_1))).isEqualTo(slot);
    }

    @Test
    void oneServerIsTheMasterOfAllSlots(@TempDir Path directory) throws Exception {
        ServerOptions options = ServerOptions.builder(directory)
                .http("127.0.0.1", 0)
                .resp(new ClusterSettings.Address("127.0.0.1", 0))
                .respOptions(new RespOptions("cache.example:7000", "varve", 16, Duration.ofSeconds(30), 0, true))
                .build();
        try (VarveServer server = VarveServer.start(options);
                RedisSocket client = new RedisSocket(
                        Objects.requireNonNull(server.respAddress()).getPort())) {
            String id = WaitingFixture.call(client, "CLUSTER MYID");

            assertThat(id).matches("[0-9a-f]{40}");
            assertThat(WaitingFixture.call(client, "CLUSTER MYSHARDID"))
                    .matches("[0-9a-f]{40}")
                    .isNotEqualTo(id);
            assertThat(WaitingFixture.call(client, "CLUSTER SLOTS"))
                    .isEqualTo("*1 *3 :0 :16383 *4 cache.example :7000 " + id + " *0");
            assertThat(WaitingFixture.call(client, "CLUSTER NODES"))
                    .matches(id + " cache.example:7000@0 myself,master - 0 0 \\d+ connected 0-16383");
            assertThat(WaitingFixture.call(client, "CLUSTER SHARDS"))
                    .isEqualTo("*1 *4 slots *2 :0 :16383 nodes *1 *14 id " + id + " port :7000 ip cache.example"
                            + " endpoint cache.example role master replication-offset :0 health online");
            assertThat(client.call("CLUSTER", "INFO")).contains("cluster_state:ok", "cluster_known_nodes:1");
            assertThat(client.call("INFO")).contains("redis_mode:cluster", "cluster_enabled:1");
            assertThat(client.call("HELLO")).contains("mode $7 cluster");
            assertThat(client.call("ASKING")).isEqualTo("+OK");
            assertThat(client.call("MSET", "a", "1", "b", "2")).isEqualTo("+OK");
        }
    }
}
