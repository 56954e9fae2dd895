package dev.varve.redisserver.resp;

import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.server.VarveServer;
import dev.varve.testkit.network.FreePort;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Functions give the same replies in Varve and in {@code redis-server}. Skipped if that program is missing. */
@Tag("proof")
class FunctionComparisonTest {

    /** Bars separate the arguments. {@link #words} has the abbreviations. */
    private static final String COMMANDS = """
            LOAD|return 1
            LOAD|#!lua name=a
            LOAD|#!lua ; return 1
            LOAD|#!js name=a ; return 1
            LOAD|#! name=a ; return 1
            LOAD|#!lua name=a b=c ; return 1
            LOAD|#!lua name=a name=b ; return 1
            LOAD|#!lua name=a-b ; return 1
            LOAD|#!lua name= ; return 1
            LOAD|#!LUA NAME="a" ; return 1
            LOAD|x|#!lua name=a ; return 1
            LOAD|#!lua name=a ; return +
            LOAD|#!lua name=a ; local x = y
            LOAD|#!lua name=a ; x = 1
            LOAD|#!lua name=a ; local x = math
            LOAD|#!lua name=a ; local x = _G
            LOAD|#!lua name=a ; redis.call('ping')
            LOAD|#!lua name=a ; redis.log(redis.LOG_DEBUG, ('x'):upper())
            LOAD|#!lua name=a ; R()
            LOAD|#!lua name=a ; R('f')
            LOAD|#!lua name=a ; R('f', 1)
            LOAD|#!lua name=a ; R({}, function() end)
            LOAD|#!lua name=a ; R('f', function() end, 1)
            LOAD|#!lua name=a ; R('f-', function() end)
            LOAD|#!lua name=a ; R('f', function() end) R('f', function() end)
            FUNCTION|FLUSH
            LOAD|#!lua name=a ; R{function_name='f'}
            LOAD|#!lua name=a ; R{callback=function() end}
            LOAD|#!lua name=a ; R{function_name={}}
            LOAD|#!lua name=a ; R{callback=1}
            LOAD|#!lua name=a ; R{description={}}
            LOAD|#!lua name=a ; R{flags=1}
            LOAD|#!lua name=a ; R{flags={'x'}}
            LOAD|#!lua name=a ; R{x=1}
            LOAD|#!lua name=a ; R{1}
            LOAD|#!lua name=a ; R{function_name='get', description='Reads.', flags={'allow-stale', 'no-writes'}, callback=function(keys, args) return redis.call(args[1] or 'get', keys[1]) end}
            LOAD|#!lua name=a ; R('f', function() end)
            LOAD|#!lua name=b ; R('get', function() end)
            LOAD|#!lua name=b ; R('GET', function() end)
            FUNCTION|LIST|WITHCODE
            FUNCTION|LIST|LIBRARYNAME|A*
            FUNCTION|LIST|LIBRARYNAME
            FUNCTION|LIST|WITHCODE|WITHCODE
            FUNCTION|LIST|x
            FUNCTION|STATS
            FUNCTION|KILL
            FCALL|GET|1|k
            FCALL|get|1|k|del
            FCALL|get|x
            FCALL|get|2|k
            FCALL|get|-1
            LOAD|#!lua name=c ; local f = {error=function() error('no') end, keys=function() return KEYS end, register=function() R('x', 1) end} ; R('do', function(keys, args) return f[args[1]]() end)
            FCALL|do|0|error
            FCALL|do|0|keys
            FCALL|do|0|register
            FCALL_RO|do|0
            FUNCTION|DELETE|C
            FUNCTION|DELETE|c
            FUNCTION|DELETE|c
            FUNCTION|FLUSH|x
            FUNCTION|FLUSH|sync|x
            FUNCTION|RESTORE|x|y
            FUNCTION|RESTORE|x|append|y
            EVAL|return R|0
            LOAD|REPLACE|#!lua name=a ; R('set', function(keys, args) return {redis.call('set', keys[1], args[1]), keys, args} end)
            FCALL|get|1|k
            FCALL|set|1|k|v|w
            FUNCTION|LIST
            """;

    private static List<String> words(String line) {
        return List.of(line.replaceFirst("^LOAD", "FUNCTION|LOAD")
                .replaceAll("\\bR\\b", "redis.register_function")
                .replace(" ; ", "\n")
                .split("\\|", -1));
    }

    @Test
    void repliesAndDumpsAreThoseOfRedis(@TempDir Path directory) throws Exception {
        int port = FreePort.find();
        Process process = RedisComparisonTest.redis(port, directory);
        try (VarveServer server = WaitingFixture.start(directory.resolve("varve"));
                RedisSocket redis = RedisComparisonTest.connect(port);
                RedisSocket varve = new RedisSocket(
                        Objects.requireNonNull(server.respAddress()).getPort())) {
            List<String> differences = new ArrayList<>();
            for (String version : List.of("2", "3")) {
                for (RedisSocket client : List.of(redis, varve)) {
                    client.call("HELLO", version);
                    client.call("FLUSHALL");
                }
                for (String line : ("FUNCTION|FLUSH\n" + COMMANDS).lines().toList()) {
                    String wanted = redis.call(words(line).toArray(String[]::new));
                    String found = varve.call(words(line).toArray(String[]::new));
                    if (!found.equals(wanted)) {
                        differences.add(line + "\nRedis: " + wanted + "\nVarve: " + found + "\n");
                    }
                }
            }
            assertThat(differences).isEmpty();

            move(redis, varve, "fromRedis");
            move(varve, redis, "fromVarve");
        } finally {
            process.destroy();
            process.waitFor();
        }
    }

    /** Redis compresses such a library in its dump. */
    private static void move(RedisSocket from, RedisSocket to, String name) throws IOException {
        String text = name.repeat(3000);
        from.call("FUNCTION", "LOAD", FunctionsTest.returning(name, name, "'" + text + "'"));
        from.send(List.of("FUNCTION", "DUMP"));
        String payload = from.read().text().split(" ", 2)[1];

        assertThat(to.call("FUNCTION", "RESTORE", payload, "FLUSH")).isEqualTo("+OK");
        assertThat(to.call("FCALL", name, "0")).endsWith(" " + text);
        assertThat(to.call("FUNCTION", "STATS")).isEqualTo(from.call("FUNCTION", "STATS"));
    }
}
