package dev.varve.server;

import static dev.varve.server.RandomKeyDraws.IN_READ;
import static dev.varve.server.RandomKeyDraws.IN_WRITE;
import static dev.varve.server.RandomKeyDraws.PLAIN;
import static dev.varve.server.RandomKeyDraws.assertFair;
import static dev.varve.server.RandomKeyDraws.awaitCount;
import static dev.varve.server.RandomKeyDraws.fill;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.redisserver.resp.RedisSocket;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** {@code RANDOMKEY} on a single server. */
@Tag("proof")
@Timeout(120)
class RandomKeyTest {

    private VarveServer server;
    private RedisSocket redis;

    @BeforeEach
    void start(@TempDir Path directory) throws IOException {
        server = VarveServer.start(ServerOptions.builder(directory)
                .http("127.0.0.1", 0)
                .resp(new ClusterSettings.Address("127.0.0.1", 0))
                .build());
        redis = new RedisSocket(requireNonNull(server.respAddress()).getPort());
    }

    @AfterEach
    void stop() throws IOException {
        redis.close();
        server.close();
    }

    @Test
    void prefixesAreDrawnAsOftenAsTheyHaveKeys() throws IOException {
        fill(redis, Map.of("other", 5000));
        assertThat(redis.call("SELECT", "3")).isEqualTo("+OK");
        Map<String, Integer> keys = Map.of("a", 11_000, "m", 4000, "z", 15_000);
        fill(redis, keys);
        awaitCount(redis, "z");
        for (String[] command : List.of(PLAIN, IN_READ, IN_WRITE)) {
            assertFair(redis, command, keys);
        }
    }

    @Test
    void aDatabaseWhoseKeysAreEstimatedIsDrawnFromByShortReads() throws IOException {
        Map<String, Integer> keys = Map.of("a", 90_000, "m", 30_000, "z", 60_000);
        fill(redis, keys);
        server.served().replica().store().flush();
        awaitCount(redis, "z");
        long before = server.served().replica().store().state().passedEntries();
        assertFair(redis, PLAIN, keys);
        assertThat(server.served().replica().store().state().passedEntries() - before)
                .isLessThan(300 * 1000);
    }

    @Test
    void aKeyIsFoundAlthoughTheCountedOnesAreGone() throws IOException {
        fill(redis, Map.of("a", 3000));
        awaitCount(redis, "a");
        redis.sendAll(List.of(List.of("FLUSHDB"), List.of("SET", "z:1", "v"), List.of(PLAIN), List.of(PLAIN)));
        assertThat(List.of(redis.reply(), redis.reply(), redis.reply(), redis.reply()))
                .containsExactly("+OK", "+OK", "$3 z:1", "$3 z:1");
        redis.call("DEL", "z:1");
        assertThat(redis.call(PLAIN)).isEqualTo("$-1");
    }
}
