package dev.varve.server;

import static dev.varve.server.QuotaClient.MIB;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.redisserver.resp.RedisSocket;
import dev.varve.testkit.MissingTool;
import dev.varve.testkit.network.FreePort;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.DoubleSummaryStatistics;
import java.util.List;
import java.util.SplittableRandom;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Assumptions;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/**
 * Reads keys of five times the limit by Zipf's law, and sets those that are missing. Redis's {@code allkeys-lru} then
 * gets the same reads, with room for as many keys as Varve has had on average. {@code -Dvarve.redis.program} names
 * another server, such as Valkey, and {@code -Dvarve.cache.mib=50} is a longer form.
 */
@Tag("proof")
@Timeout(900)
class HitRateTest {

    private static final String PROGRAM = System.getProperty("varve.redis.program", "redis-server");
    private static final long LIMIT = (long) MIB * Integer.getInteger("varve.cache.mib", 4);
    private static final String VALUE = "v".repeat(1000);
    private static final int KEYS = (int) (5 * LIMIT / (VALUE.length() + key(0).length()));
    private static final int PIPELINE = 100;

    /** Half of the reads warm the cache up. */
    private static final int PIPELINES = 6 * KEYS / PIPELINE;

    private record Score(double hitRate, double keys) {}

    /** The order of the keys says nothing about their ranks. */
    private static String key(int rank) {
        return "cache/%08x".formatted(rank * 0x9e3779b1);
    }

    @ParameterizedTest
    @ValueSource(doubles = {0.8, 0.99})
    void theHitRateIsNearThatOfRedis(double exponent, @TempDir Path directory) throws Exception {
        int port = FreePort.find();
        Process process = startRedis(port, directory);
        try (VarveServer server = VarveServer.start(
                        QuotaClient.options(directory.resolve("data")).build());
                QuotaClient varve = new QuotaClient(server);
                RedisSocket redis = connect(port)) {
            varve.set("cache/", LIMIT, "evict");
            Score own = play(varve.redis, exponent);
            limit(redis, (int) own.keys);
            Score other = play(redis, exponent);

            System.out.printf("Zipf %s over %d keys: Varve %s, %s %s%n", exponent, KEYS, own, PROGRAM, other);
            assertThat(other.keys).isGreaterThan(0.9 * own.keys);
            assertThat(own.hitRate).isGreaterThan(0.9 * other.hitRate);
        } finally {
            process.destroyForcibly().waitFor();
        }
    }

    private static Process startRedis(int port, Path directory) {
        try {
            return new ProcessBuilder(PROGRAM, "--port", "" + port, "--bind", "127.0.0.1", "--save", "")
                    .directory(directory.toFile())
                    .redirectErrorStream(true)
                    .redirectOutput(directory.resolve("redis.log").toFile())
                    .start();
        } catch (IOException e) {
            return Assumptions.abort(MissingTool.skip(PROGRAM + " is not installed"));
        }
    }

    private static RedisSocket connect(int port) {
        List<RedisSocket> connected = new ArrayList<>();
        ShardedCluster.until("Redis listens", () -> {
            try {
                return connected.add(new RedisSocket(port));
            } catch (IOException e) {
                return false;
            }
        });
        return connected.getFirst();
    }

    /** Gives Redis the memory that it takes for so many keys. */
    private static void limit(RedisSocket redis, int keys) throws IOException {
        for (int from = 0; from < keys; from += PIPELINE) {
            setAll(
                    redis,
                    IntStream.range(from, Math.min(keys, from + PIPELINE))
                            .mapToObj(HitRateTest::key)
                            .toList());
        }
        String bytes = redis.call("INFO", "memory").replaceAll("(?s).*\nused_memory:(\\d+).*", "$1");
        assertThat(redis.call("FLUSHALL")).isEqualTo("+OK");
        assertThat(redis.call("CONFIG", "SET", "maxmemory", bytes, "maxmemory-policy", "allkeys-lru"))
                .isEqualTo("+OK");
    }

    private static void setAll(RedisSocket redis, List<String> keys) throws IOException {
        redis.sendAll(keys.stream().map(key -> List.of("SET", key, VALUE)).toList());
        for (int i = 0; i < keys.size(); i++) {
            assertThat(redis.reply()).isEqualTo("+OK");
        }
    }

    private static Score play(RedisSocket redis, double exponent) throws IOException {
        double[] sums = new double[KEYS];
        for (int i = 0; i < KEYS; i++) {
            sums[i] = (i == 0 ? 0 : sums[i - 1]) + Math.pow(i + 1, -exponent);
        }
        SplittableRandom random = new SplittableRandom(1);
        DoubleSummaryStatistics hits = new DoubleSummaryStatistics();
        DoubleSummaryStatistics sizes = new DoubleSummaryStatistics();
        for (int i = 0; i < PIPELINES; i++) {
            List<String> keys = random.doubles(PIPELINE, 0, sums[KEYS - 1])
                    .mapToObj(sum -> key(Math.abs(Arrays.binarySearch(sums, sum) + 1)))
                    .toList();
            redis.sendAll(keys.stream().map(key -> List.of("GET", key)).toList());
            List<String> missed = new ArrayList<>();
            for (String key : keys) {
                if (redis.reply().equals("$-1")) {
                    missed.add(key);
                }
            }
            setAll(redis, missed);
            if (i >= PIPELINES / 2) {
                hits.accept(1 - (double) missed.size() / PIPELINE);
                if (i % (PIPELINES / 100) == 0) {
                    sizes.accept(Double.parseDouble(redis.call("DBSIZE").substring(1)));
                }
            }
        }
        return new Score(hits.getAverage(), sizes.getAverage());
    }
}
