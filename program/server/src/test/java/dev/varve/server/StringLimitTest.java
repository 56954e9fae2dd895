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

/** The limit of strings does not depend on the value limit. */
class StringLimitTest {

    private static ServerOptions.Builder options(Path directory, int valueBytes) {
        return ServerOptions.builder(directory)
                .http("127.0.0.1", 0)
                .resp(new ClusterSettings.Address("127.0.0.1", 0))
                .store(StoreOptions.defaults().withMaxValueBytes(valueBytes));
    }

    private static RedisSocket redis(VarveServer server) throws IOException {
        return new RedisSocket(Objects.requireNonNull(server.respAddress()).getPort());
    }

    @Test
    void stringsMayExceedEvenATinyValueLimit(@TempDir Path directory) throws IOException {
        try (VarveServer server = VarveServer.start(options(directory, 100).build());
                RedisSocket redis = redis(server);
                RawClient http = new RawClient(server.httpAddress())) {
            for (int length : new int[] {101, 100_000}) {
                String value = "v".repeat(length);
                assertThat(redis.call("SET", "set", value)).isEqualTo("+OK");
                assertThat(http.exchange(head("GET /v1/key?key=set")).text()).isEqualTo(value);
                http.exchange(RawClient.put("put", value));
                assertThat(redis.call("GET", "put")).isEqualTo("$" + length + " " + value);
                assertThat(redis.call("APPEND", "edited" + length, value)).isEqualTo(":" + length);
                assertThat(redis.call("GETRANGE", "edited" + length, "0", "-1")).endsWith(" " + value);
            }
            assertThat(redis.call("SETBIT", "bits", "4294967295", "1")).isEqualTo(":0");
            assertThat(redis.call("SETBIT", "bits", "4294967296", "1")).startsWith("-ERR");
        }
    }

    @Test
    void aRefusalNamesTheLimitOfStringsAlsoIfBothLimitsAreEqual(@TempDir Path directory) throws IOException {
        try (VarveServer server = VarveServer.start(
                        options(directory, 100).maxStringBytes(100).build());
                RedisSocket redis = redis(server);
                RawClient http = new RawClient(server.httpAddress())) {
            assertThat(redis.call("SET", "k", "v".repeat(101))).contains("--max-string-bytes");
            assertThat(http.exchange(RawClient.put("k", "v".repeat(101))).text())
                    .contains("--max-string-bytes");
        }
    }
}
