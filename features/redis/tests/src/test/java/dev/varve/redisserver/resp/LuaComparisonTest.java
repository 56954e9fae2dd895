package dev.varve.redisserver.resp;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.RespOptions;
import dev.varve.http.options.ServerOptions;
import dev.varve.server.VarveServer;
import dev.varve.testkit.Seeds;
import dev.varve.testkit.network.FreePort;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Generated programs, syntax errors, patterns, formats and encodings give the same replies in Varve and in
 * {@code redis-server}. Skipped if that program is missing.
 *
 * <p>{@code -Dvarve.redis.scripts} sets the number of scripts; the long form has 100000. Seed and program are chosen as
 * in {@link RedisComparisonTest}.
 */
@Tag("proof")
class LuaComparisonTest {

    private static final int SCRIPTS = Integer.getInteger("varve.redis.scripts", 2_000);
    private static final long SEED = Long.getLong("varve.redis.seed", Seeds.first());
    private static final int PIPELINE = 50;
    private static final int DIFFERENCES_MAX = 20;

    @TempDir
    private Path directory;

    @Test
    void scriptsReplyAsInRedis() throws Exception {
        RandomLua scripts = new RandomLua(new Random(SEED));
        List<String> differences = new ArrayList<>();
        ServerOptions options = ServerOptions.builder(directory.resolve("varve"))
                .http("127.0.0.1", 0)
                .resp(new ClusterSettings.Address("127.0.0.1", 0))
                .respOptions(new RespOptions(null, "varve", 1, Duration.ofMinutes(1), 64 << 20))
                .build();
        int redisPort = FreePort.find();
        Process redis = RedisComparisonTest.redis(redisPort, directory);
        try (VarveServer server = VarveServer.start(options);
                RedisSocket expected = RedisComparisonTest.connect(redisPort);
                RedisSocket actual = new RedisSocket(
                        Objects.requireNonNull(server.respAddress()).getPort())) {
            for (int done = 0; done < SCRIPTS && differences.size() < DIFFERENCES_MAX; done += PIPELINE) {
                List<List<String>> commands =
                        Stream.generate(scripts::next).limit(PIPELINE).toList();
                List<RedisSocket.Reply> wanted = expected.callAll(commands);
                List<RedisSocket.Reply> found = actual.callAll(commands);
                for (int i = 0; i < PIPELINE; i++) {
                    String redisReply = wanted.get(i).flat();
                    String varveReply = found.get(i).flat();
                    if (!normal(redisReply).equals(normal(varveReply))) {
                        differences.add(commands.get(i) + "\nRedis: " + redisReply + "\nVarve: " + varveReply + "\n");
                    }
                }
            }
        } finally {
            redis.destroy();
            redis.waitFor();
        }
        assertThat(differences).as("seed " + SEED).isEmpty();
    }

    /**
     * Drops the quoted source from a syntax error in a string: Lua shows the string after its escapes, and Varve shows
     * it as it was written.
     */
    private static String normal(String reply) {
        return reply.replaceFirst("(?s)^(-ERR Error compiling .*? near ')[\"'\\[].*", "$1");
    }
}
