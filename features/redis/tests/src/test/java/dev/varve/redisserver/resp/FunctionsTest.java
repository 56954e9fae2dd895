package dev.varve.redisserver.resp;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.redis.script.FunctionDump;
import dev.varve.sequencer.functions.Libraries;
import dev.varve.server.VarveServer;
import dev.varve.storage.Store;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Objects;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;

/** What functions do differently from Redis, or beyond it. {@link FunctionComparisonTest} has the replies. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class FunctionsTest extends WaitingFixture {

    private static final String COUNTER = """
            #!lua name=counter
            local calls = 0
            redis.register_function('add', function(keys) return redis.call('incr', keys[1]) end)
            redis.register_function('calls', function() calls = calls + 1 return calls end)
            redis.register_function('spin', function(keys) redis.call('del', keys[1]) while true do end end)
            redis.register_function{function_name='get', flags={'no-writes'},
                callback=function(keys, args) return redis.call('get', keys[1] or args[1]) end}
            """;

    /** Returns a library with one function. */
    static String returning(String library, String function, String expression) {
        return "#!lua name=%s\nredis.register_function('%s', function() return %s end)"
                .formatted(library, function, expression);
    }

    @BeforeEach
    void load() throws IOException {
        assertThat(call(other, "FUNCTION FLUSH")).isEqualTo("+OK");
        assertThat(other.call("FUNCTION", "LOAD", COUNTER)).isEqualTo("$7 counter");
    }

    @Test
    void callsRunInPipelinesAndTransactionsAndKeepNoState() throws Exception {
        send(other, "FCALL add 1 n", "FCALL_RO get 1 n", "FCALL calls 0", "FCALL calls 0", "SELECT 2", "FCALL add 1 n");
        for (String reply : List.of(":1", "1", ":1", ":1", "+OK", ":1")) {
            assertThat(next(other)).isEqualTo(reply);
        }
        for (String line : List.of("FLUSHALL", "SCRIPT FLUSH", "MULTI", "FCALL add 1 n", "FUNCTION STATS")) {
            call(other, line);
        }
        call(other, "FUNCTION DELETE counter");

        assertThat(call(other, "EXEC"))
                .startsWith("*3 :1 ")
                .contains("functions_count :4 -ERR FUNCTION DELETE cannot be part of a transaction");
        assertThat(call(other, "INFO memory")).contains("number_of_functions:4", "number_of_libraries:1");
    }

    @Test
    void aLibraryForValkeyUsesTheNameServer() throws Exception {
        String library = returning("shop", "visit", "server.call('incr', 'visits')")
                .replace("redis.register_function", "server.register_function");
        assertThat(other.call("FUNCTION", "LOAD", library)).isEqualTo("$4 shop");
        assertThat(call(other, "FCALL visit 0")).isEqualTo(":1");
    }

    @Test
    void changesAndCodeNeedAdminAndCallsTheRightsOfTheirUser() throws Exception {
        RedisSocket app = connectAs("app", "{'write':'app/'}");
        RedisSocket reader = connectAs("reader", "{'read':'app/'}");
        call(other, "SET secret 1");

        assertThat(call(app, "FCALL add 1 app/n")).isEqualTo(":1");
        assertThat(call(reader, "FCALL get 1 app/n")).isEqualTo("1");
        assertThat(call(reader, "FCALL add 1 app/n")).startsWith("-NOPERM");
        assertThat(call(app, "FUNCTION LIST")).contains("counter").doesNotContain("redis.call");
        for (String line : List.of(
                "FCALL add 1 secret",
                "FCALL get 0 secret",
                "FUNCTION LOAD x",
                "FUNCTION DELETE counter",
                "FUNCTION FLUSH",
                "FUNCTION RESTORE x",
                "FUNCTION DUMP",
                "FUNCTION LIST WITHCODE")) {
            assertThat(call(app, line)).as(line).startsWith("-NOPERM");
        }
        call(other, "FUNCTION FLUSH");
        assertThat(call(app, "FUNCTION FLUSH")).isEqualTo("+OK");
    }

    @Test
    void aRefusedChangeLeavesAllLibrariesAsTheyWere() throws Exception {
        String before = call(other, "FUNCTION LIST WITHCODE");
        String dump = new String(
                FunctionDump.encode(Stream.of(returning("a", "a", "1"), returning("b", "add", "1"))
                        .map(code -> code.getBytes(ISO_8859_1))
                        .toList()),
                ISO_8859_1);

        assertThat(other.call("FUNCTION", "RESTORE", dump)).isEqualTo("-ERR Function add already exists");
        assertThat(other.call("FUNCTION", "LOAD", "REPLACE", COUNTER + "redis.call('set', 'k', 1)"))
                .contains("nonexistent global variable 'call'");
        assertThat(other.call("FUNCTION", "LOAD", returning("a", "f".repeat(129), "1")))
                .contains("the limit is 128");
        assertThat(other.call(
                        "FUNCTION",
                        "LOAD",
                        "#!lua name=a\nfor i = 1, 17000 do redis.register_function('f' .. i, redis.log) end"))
                .contains("the limit is 4194304");

        assertThat(call(other, "FUNCTION LIST WITHCODE")).isEqualTo(before);
        assertThat(other.call("FUNCTION", "RESTORE", dump, "FLUSH")).isEqualTo("+OK");
        assertThat(call(other, "FUNCTION STATS")).endsWith("libraries_count :2 functions_count :2");
    }

    @Test
    void allLibrariesShareOneLimit() throws Exception {
        String comment = "\n--" + "x".repeat(Libraries.BYTES_MAX / 2);

        assertThat(other.call("FUNCTION", "LOAD", returning("a", "a", "1") + comment))
                .isEqualTo("$1 a");
        assertThat(other.call("FUNCTION", "LOAD", returning("b", "b", "1") + comment))
                .contains("the limit is");
        assertThat(other.call("FUNCTION", "LOAD", "REPLACE", returning("a", "b", "2") + comment))
                .isEqualTo("$1 a");
        assertThat(call(other, "FCALL b 0")).isEqualTo(":2");
        assertThat(call(other, "FUNCTION LIST WITHCODE")).contains(comment);
    }

    @Test
    void anEndlessLoadEndsAtTheTimeLimit() throws Exception {
        call(other, "CONFIG SET busy-reply-threshold 10");
        String reply = other.call("FUNCTION", "LOAD", "#!lua name=a\nwhile true do end");
        call(other, "CONFIG SET busy-reply-threshold 0");

        assertThat(reply).startsWith("-ERR FUNCTION LOAD timeout");
    }

    @Test
    void aKilledFunctionWritesNothing() throws Exception {
        RedisSocket caller = connect();
        call(other, "SET n 1");

        send(caller, "FCALL spin 1 n");
        until("it is killed", () -> call(other, "FUNCTION KILL").equals("+OK"));

        assertThat(next(caller)).startsWith("-ERR Script killed");
        assertThat(call(other, "GET n")).isEqualTo("1");
    }

    private static RedisSocket connect(VarveServer node) throws IOException {
        return new RedisSocket(Objects.requireNonNull(node.respAddress()).getPort());
    }

    @Test
    void librariesSurviveARestart(@TempDir Path directory) throws Exception {
        try (VarveServer node = start(directory);
                RedisSocket client = connect(node)) {
            call(client, "SET n 1");
            assertThat(call(client, "FCALL add 1 n")).isEqualTo("-ERR Function not found");
            assertThat(call(client, "FUNCTION DELETE counter")).isEqualTo("-ERR Library not found");
            assertThat(call(client, "FUNCTION FLUSH")).isEqualTo("+OK");
            client.call("FUNCTION", "LOAD", COUNTER);
            client.call("FUNCTION", "LOAD", returning("gone", "gone", "1"));
            call(client, "FUNCTION DELETE gone");
        }
        try (VarveServer node = start(directory);
                RedisSocket client = connect(node)) {
            assertThat(call(client, "FCALL add 1 n")).isEqualTo(":2");
            assertThat(call(client, "FCALL gone 0")).isEqualTo("-ERR Function not found");
        }
    }

    @Test
    void aDamagedLibraryStopsOnlyTheFunctionsUntilTheyAreLoadedAgain(@TempDir Path directory) throws Exception {
        String marker = "damaged".repeat(100);
        try (VarveServer node = start(directory);
                RedisSocket client = connect(node)) {
            client.call("FUNCTION", "LOAD", COUNTER + "--" + marker);
            damage(node.store(), marker);
            client.call("FUNCTION", "LOAD", returning("a", "a", "1")); // The node reads all libraries again.

            assertThat(call(client, "FCALL add 1 n")).startsWith("-LOADING the libraries cannot be read");
            assertThat(call(client, "FUNCTION LIST")).startsWith("-LOADING").contains("FUNCTION FLUSH");
            assertThat(client.call("FUNCTION", "LOAD", returning("b", "add", "1")))
                    .contains("cannot be read");
            assertThat(call(client, "INCR n")).isEqualTo(":1");
            call(client, "MULTI");
            call(client, "INCR other");
            call(client, "FUNCTION LIST");
            assertThat(call(client, "EXEC")).startsWith("*2 :1 -REFUSED the libraries cannot be read");

            assertThat(call(client, "FUNCTION FLUSH")).isEqualTo("+OK");
            client.call("FUNCTION", "LOAD", COUNTER);
            assertThat(call(client, "FCALL add 1 n")).isEqualTo(":2");
        }
    }

    /** Changes a value that was just written. It lists no files, since those of a running server come and go. */
    static void damage(Store store, String value) throws IOException {
        Path file = store.directory()
                .resolve(store.state().log().activeSegment().name().toString());
        int at = Files.readString(file, ISO_8859_1).indexOf(value);
        try (FileChannel channel = FileChannel.open(file, StandardOpenOption.WRITE)) {
            channel.write(ByteBuffer.allocate(1), at);
        }
    }
}
