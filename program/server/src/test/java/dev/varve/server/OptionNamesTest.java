package dev.varve.server;

import static dev.varve.server.RawClient.head;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.redisserver.resp.RedisSocket;
import dev.varve.storage.StoreOptions;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** An error about a limit names the option that the operator of the server can set. */
class OptionNamesTest {

    private static final String JAVA_NAME = "max[A-Z]";

    @Test
    void bothProtocolsNameTheOptionsOfTheServer(@TempDir Path directory) throws IOException {
        String key = "k".repeat(200);
        String value = "v".repeat(900);
        ServerOptions options = ServerOptions.builder(directory)
                .http("127.0.0.1", 0)
                .resp(new ClusterSettings.Address("127.0.0.1", 0))
                .store(StoreOptions.defaults()
                        .withMaxKeyBytes(100)
                        .withMaxValueBytes(1000)
                        .withMaxBatchBytes(1500))
                .build();
        try (VarveServer server = VarveServer.start(options);
                RawClient client = new RawClient(server.httpAddress());
                RedisSocket redis = new RedisSocket(
                        Objects.requireNonNull(server.respAddress()).getPort())) {
            assertNames(redis.call("SET", key, "1"), "--max-key-bytes");
            assertNames(redis.call("INCR", key), "--max-key-bytes");
            assertNames(redis.call("GETSET", "a", "v".repeat(1200)), "--max-value-bytes");
            assertNames(redis.call("HSET", "a", "f", value.repeat(3)), "--max-value-bytes");
            assertNames(redis.call("PUBLISH", "a", value + value), "--max-batch-bytes");
            assertThat(redis.call("MSET", "a", value, "b", value))
                    .as("it may exceed a batch")
                    .isEqualTo("+OK");
            assertThat(redis.call("MSETNX", "c", value, "d", value)).isEqualTo(":1");
            assertNames(client.exchange(head("DELETE /v1/keys?prefix=" + key)).text(), "--max-key-bytes");
        }
    }

    private static void assertNames(String error, String option) {
        assertThat(error).contains(option).doesNotContainPattern(JAVA_NAME);
    }
}
