package dev.varve.server;

import static dev.varve.server.RawClient.head;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.redisserver.resp.RedisSocket;
import dev.varve.server.RawClient.Answer;
import dev.varve.storage.StoreOptions;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Keys above 4 KiB, and the request lines that they need. */
class LongKeysTest {

    private static final int KEY_BYTES = 16 << 10;

    private static ServerOptions.Builder options(Path directory) {
        return ServerOptions.builder(directory)
                .http("127.0.0.1", 0)
                .resp(new ClusterSettings.Address("127.0.0.1", 0))
                .store(StoreOptions.defaults()
                        .withMaxKeyBytes(KEY_BYTES)
                        .withMaxValueBytes(64 << 10)
                        .withMaxBatchBytes(128 << 10))
                .maxStringBytes(1 << 20)
                .requestMemoryBytes(4 << 20);
    }

    @Test
    void onlyPlainStringsHaveLongKeys(@TempDir Path directory) throws IOException {
        String key = "k".repeat(KEY_BYTES);
        String large = "v".repeat(100_000);
        try (VarveServer server = VarveServer.start(options(directory).build());
                RedisSocket redis = new RedisSocket(
                        Objects.requireNonNull(server.respAddress()).getPort());
                RawClient http = new RawClient(server.httpAddress())) {
            assertThat(redis.call("SET", key, "rows", "PX", "600000")).isEqualTo("+OK");
            assertThat(http.exchange(head("GET /read?key=" + key)).text()).isEqualTo("rows");
            assertThat(redis.call("SET", key + "k", "rows")).contains("16385", "16384", "--max-key-bytes");
            assertThat(redis.call("HSET", key.substring(1), "f", "1")).contains("4096", "Only a string");
            assertThat(redis.call("APPEND", key, large)).contains("4096", "--max-value-bytes");
            assertThat(redis.call("SET", key, large)).contains("4096", "--max-value-bytes");
            assertThat(http.exchange(RawClient.put(key, large)).text()).contains("4096", "--max-value-bytes");
            assertThat(redis.call("GET", key)).isEqualTo("$4 rows");
        }
    }

    /** A slow client stops within its line, or between the line and the headers. */
    @ParameterizedTest
    @ValueSource(strings = {"", " HTTP/1.1\r\n"})
    void longRequestLinesCountAgainstTheMemory(String end, @TempDir Path directory) throws IOException {
        String key = "%41".repeat(KEY_BYTES);
        String line = "GET /v1/keys?start=" + key + "&end=" + key + "&after=" + key;
        List<RawClient> slow = new ArrayList<>();
        try (VarveServer server = VarveServer.start(options(directory).build())) {
            try (RawClient client = new RawClient(server.httpAddress())) {
                client.send(line);
                HttpCluster.until("the line is counted", () -> usedBytes(server) >= line.length());
                Answer answer = client.exchange(head(""));
                assertThat(answer.status()).as(answer.text()).isEqualTo(200);
                assertThat(client.isClosed()).isTrue();
            }
            HttpCluster.until("the memory is free", () -> usedBytes(server) < KEY_BYTES);

            for (int i = 0; i < 50; i++) {
                slow.add(new RawClient(server.httpAddress()).send(line + end));
            }
            HttpCluster.until("a line is refused", () -> slow.stream().anyMatch(LongKeysTest::hasAnswer));
            RawClient refused =
                    slow.stream().filter(LongKeysTest::hasAnswer).findFirst().orElseThrow();
            assertThat(refused.answer().text()).contains("overloaded", "long request line");
            for (RawClient client : slow) {
                client.close();
            }
            HttpCluster.until("the memory is free", () -> usedBytes(server) < KEY_BYTES);
        }
    }

    private static boolean hasAnswer(RawClient client) {
        try {
            return client.input().available() > 0;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static double usedBytes(VarveServer server) {
        String name = "varve_request_memory_bytes ";
        try (RawClient client = new RawClient(server.httpAddress())) {
            return client.exchange(head("GET /metrics"))
                    .text()
                    .lines()
                    .filter(line -> line.startsWith(name))
                    .mapToDouble(line -> Double.parseDouble(line.substring(name.length())))
                    .sum();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
