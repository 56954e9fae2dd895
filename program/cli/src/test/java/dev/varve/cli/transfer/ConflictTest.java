package dev.varve.cli.transfer;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.transfer.redis.RedisAddress;
import java.io.IOException;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.function.Executable;

/** No copy replaces a value that it has not written, unless it is told to. */
@Tag("proof")
@Timeout(600)
class ConflictTest extends AdviceFixture {

    private static final String OTHER_LIBRARY = LIBRARY.replace("7", "8");

    /** A list in three parts, between two strings. */
    private static final String PARTS = """
            {"key":"a","value":"1"}
            {"key":"jobs","type":"list","part":0,"items":["first"]}
            {"key":"jobs","type":"list","part":1,"items":["second"]}
            {"key":"jobs","type":"list","part":2,"items":["third"]}
            {"key":"z","value":"1"}
            """;

    private Tripwire beforeVarve(String text, Executable action) throws IOException {
        return new Tripwire(server.httpAddress().getPort(), text, action);
    }

    private List<String> jobs() throws Exception {
        try (var redis = connect(varve())) {
            return reply(redis, "LRANGE jobs 0 -1");
        }
    }

    @Test
    @Follows("has other values or deadlines for ... add --overwrite.")
    void aRepeatedImportFromRedisKeepsNewerValuesOfEachType() throws Exception {
        RedisAddress redis = startRedis();
        send(redis, "SET string 1", "HSET hash f 1", "SADD set a b", "RPUSH list a", "ZADD zset 1.5 a", "SET type 1");
        send(redis, "XADD stream 1-0 f 1", "XGROUP CREATE stream g 0", "SET same 1 EX 9000", "SET lasting 1");
        send(redis, "SET renewed 1 EX 9000", "SET persisted 1 EX 9000");
        eval(redis, "for i = 1, 30000 do redis.call('RPUSH', 'large', 'element of a list ' .. i) end");
        send(redis, "SAVE");
        List<String> sources = List.of(as("", redis), "./redis-" + redis.port() + "/dump.rdb");
        for (String source : sources) {
            works("import " + source);
        }
        assertThat(said()).contains("Imported 12 entries", "12 of them unchanged");

        send(varve(), "INCR string", "HSET hash f 2", "SREM set b", "RPUSH list b", "ZADD zset 2 a", "RPOP large");
        send(varve(), "DEL type", "SADD type 1", "XREADGROUP GROUP g ann STREAMS stream >", "EXPIRE lasting 9000");
        send(varve(), "EXPIRE renewed 90000", "PERSIST persisted");
        send(redis, "SET new 1");
        for (String source : sources) {
            fails("import " + source + " -o json");
            assertThat(shell.out()).contains("\"conflicts\":{\"count\":11,\"keys\":[{\"key\":\"hash\"},");
            assertThat(said())
                    .contains("'hash', 'large', 'lasting', 'list', 'persisted', 'renewed', 'set', 'stream', 'string',"
                            + " 'type', 'zset'.")
                    .doesNotContain("--mirror");
        }
        assertThat(call(varve(), "GET string") + call(varve(), "HGET hash f") + call(varve(), "GET new"))
                .isEqualTo("221");
        assertThat(call(varve(), "LLEN large")).isEqualTo("29999");
        assertThat(call(varve(), "TTL persisted")).isEqualTo("-1");

        works("import " + sources.getFirst() + " --overwrite");
        works("import " + sources.getFirst() + " --verify");
    }

    @Test
    void filesKeepNewerValuesAndTheListOfConflictsIsBounded() throws Exception {
        write("tree/file", "1");
        write("table.csv", "key,value\nrow,1\n");
        write(
                "many.ndjson",
                IntStream.range(0, 1500)
                        .mapToObj("{\"key\":\"k%d\",\"value\":\"1\"}\n"::formatted)
                        .collect(Collectors.joining()));
        List<String> sources = List.of("./tree", "./table.csv", "./many.ndjson");
        sources.forEach(source -> works("import " + source));
        sources.forEach(source -> works("import " + source));
        eval(varve(), "for _, key in ipairs(redis.call('KEYS', '*')) do redis.call('INCR', key) end");
        sources.forEach(source -> fails("import " + source + " -o json --restart --keep-going"));
        assertThat(shell.out()).contains("\"count\":1500");
        assertThat(shell.out().split("\"key\"", -1)).hasSize(1001);
        assertThat(shell.err()).contains("1,500 keys").hasSizeLessThan(1500);
        assertThat(stored().values()).hasSize(1502).allMatch(entry -> new String(entry.value(), UTF_8).equals("2"));
    }

    @Test
    void aRepeatedImportComparesManyKeysARequestInAnyOrder() throws Exception {
        List<String> lines = IntStream.range(0, 20_000)
                .mapToObj(i -> switch (i % 3) {
                    case 0 -> "{'key':'k%05d','value':'1'}".formatted(i);
                    case 1 -> "{'key':'k%05d','value':'1','expires':'2999-01-01T00:00:00Z'}".formatted(i);
                    default -> "{'key':'k%05d','type':'set','items':['a']}".formatted(i);
                })
                .map(line -> line.replace('\'', '"'))
                .collect(Collectors.toCollection(ArrayList::new));
        write("sorted.ndjson", String.join("\n", lines));
        Collections.shuffle(lines, new Random(1));
        write("shuffled.ndjson", String.join("\n", lines));
        works("import ./sorted.ndjson");
        for (String file : List.of("./sorted.ndjson", "./shuffled.ndjson")) {
            eval(varve(), "for i = 0, 19999, 10 do redis.call('DEL', string.format('k%05d', i)) end");
            AtomicInteger requests = new AtomicInteger();
            try (Tripwire wire =
                    beforeVarve(" HTTP/1.1\r", requests::incrementAndGet).repeating()) {
                works("import " + file + " --url " + wire.url());
            }
            assertThat(said()).contains("18000 of them unchanged");
            assertThat(requests).as(file).hasValueBetween(20, 2000);
        }
        send(varve(), "INCR k00003", "EXPIRE k00006 9000", "PERSIST k00007", "SADD k00008 b");
        fails("import ./shuffled.ndjson");
        assertThat(said()).contains("4 keys, and keeps them: 'k00003', 'k00006', 'k00007', 'k00008'.");
    }

    /** The first entries make the import read the key before it replaces its value. */
    @Test
    void aRepeatedKeyIsComparedWithItsPresentValue() throws Exception {
        String others = IntStream.range(0, 3000)
                .mapToObj(i -> "%s%d,1\n".formatted(i % 2 == 0 ? "a" : "z", i))
                .collect(Collectors.joining());
        write("table.csv", "key,value\nm,1\n" + others);
        works("import ./table.csv");
        write("table.csv", "key,value\n" + others + "m,1\n" + others + "m,2\n" + others + "m,1\n" + others);
        works("import ./table.csv --leave-out repeats");
        assertThat(call(varve(), "GET m")).isEqualTo("1");
    }

    @Test
    void aLongStringIsComparedAndKept() throws Exception {
        Files.write(write("tree/long", ""), new byte[65 << 20]);
        works("import ./tree");
        works("import ./tree");
        works("export ./long.ndjson");
        works("import ./long.ndjson");
        call(varve(), "SETRANGE long 40000000 x");
        for (String source : List.of("./tree", "./long.ndjson")) {
            fails("import " + source);
            assertThat(said()).contains("keeps them: 'long'.");
        }
        assertThat(call(varve(), "GETRANGE long 40000000 40000000")).isEqualTo("x");
    }

    @Test
    void aWriteThatOvertakesTheImportStays() throws Exception {
        write("string.ndjson", "{\"key\":\"a\",\"value\":\"older\"}");
        try (Tripwire wire = beforeVarve("PUT /", () -> call(varve(), "SET a newer"))) {
            fails("import ./string.ndjson --url " + wire.url());
        }
        assertThat(call(varve(), "GET a")).isEqualTo("newer");

        write("parts.ndjson", PARTS);
        for (String part : List.of("first", "second", "third")) {
            call(varve(), "FLUSHALL");
            try (Tripwire wire = beforeVarve(part, () -> call(varve(), "RPUSH jobs newer"))) {
                fails("import ./parts.ndjson --restart --url " + wire.url());
            }
            fails("import ./parts.ndjson");
            assertThat(said()).contains("keeps them: 'jobs'.");
            assertThat(jobs()).endsWith("newer");
            assertThat(stored()).containsOnlyKeys("a", "z");
        }
    }

    @Test
    void anInterruptedCollectionIsReplacedUnlessAProgramHasChangedIt() throws Exception {
        write("parts.ndjson", PARTS);
        for (String part : List.of("first", "second", "third")) {
            call(varve(), "FLUSHALL");
            interruptAt(part);
            works("import ./parts.ndjson --restart"); // As for an RDB file, no journal helps.
            assertThat(jobs()).containsExactly("first", "second", "third");
            assertThat(stored()).containsOnlyKeys("a", "z");
        }
        call(varve(), "FLUSHALL");
        interruptAt("third");
        call(varve(), "RPOP jobs");
        fails("import ./parts.ndjson");
        assertThat(jobs()).containsExactly("first");

        call(varve(), "FLUSHALL");
        interruptAt("third");
        works("import ./parts.ndjson --overwrite");
        assertThat(stored()).containsOnlyKeys("a", "z");
    }

    private void interruptAt(String part) throws IOException {
        try (Tripwire wire = beforeVarve(part, () -> {
                    throw new Tripwire.Cut();
                })
                .repeating()) {
            fails("import ./parts.ndjson --restart --wait 1ms --url " + wire.url());
        }
    }

    @Test
    void aResumedImportStillNamesItsConflicts() throws Exception {
        write("parts.ndjson", PARTS);
        call(varve(), "SET a newer");
        interruptAt("third");
        fails("import ./parts.ndjson");
        assertThat(said()).contains("keeps them: 'a'.");
        assertThat(jobs()).containsExactly("first", "second", "third");
    }

    /** An export of version 0.6.0 has this form after an outage. */
    @Test
    void aCollectionThatBeginsAgainReplacesItsOwnParts() throws Exception {
        write("parts.ndjson", PARTS.replace("\"part\":2", "\"part\":0"));
        for (int run = 0; run < 2; run++) {
            works("import ./parts.ndjson");
            assertThat(jobs()).containsExactly("third");
            assertThat(stored()).containsOnlyKeys("a", "z");
        }
    }

    @Test
    @Follows("The target keeps its own code for ... add --overwrite.")
    void aLibraryWithOtherCodeStays() throws Exception {
        RedisAddress redis = startRedis(NO_DELAY);
        loadLibrary(redis, LIBRARY);
        String line = "import " + as("", redis);
        works(line);
        works(line);
        loadLibrary(varve(), OTHER_LIBRARY);
        fails(line + " -o json");
        assertThat(shell.out()).contains("\"libraries\":[\"shop\"]");
        assertThat(new Import(as("", redis)).ends(1)).contains("keeps its own code", "'shop'");
        fails("export " + as("", redis));
        assertThat(call(varve(), "FCALL seven 0") + call(redis, "FCALL seven 0"))
                .isEqualTo("87");
        works(line + " --overwrite");
        assertThat(call(varve(), "FCALL seven 0")).isEqualTo("7");
    }

    @Test
    void commandsChangeOnlyTheLibrariesOfTheirSource() throws Exception {
        loadLibrary(varve(), "#!lua name=live\nredis.register_function('nine', function() return 9 end)");
        String load = command("FUNCTION", "LOAD", "REPLACE", LIBRARY);
        write(
                "own.aof",
                command("FUNCTION", "DELETE", "live")
                        + load
                        + command("FUNCTION", "FLUSH")
                        + load
                        + command("FUNCTION", "LOAD", "REPLACE", OTHER_LIBRARY));
        works("import ./own.aof");
        assertThat(call(varve(), "FCALL seven 0") + call(varve(), "FCALL nine 0"))
                .isEqualTo("89");

        write("older.aof", load);
        fails("import ./older.aof");
        assertThat(call(varve(), "FCALL seven 0")).isEqualTo("8");
        works("import ./older.aof --overwrite");
        assertThat(call(varve(), "FCALL seven 0")).isEqualTo("7");
    }

    private static String command(String... words) {
        return "*" + words.length + "\r\n"
                + Stream.of(words)
                        .map(word -> "$" + word.length() + "\r\n" + word + "\r\n")
                        .collect(Collectors.joining());
    }

    @Test
    void aMoveDeletesNoKeyThatWasWrittenBeforeItsSnapshotCame() throws Exception {
        RedisAddress redis = startRedis(NO_DELAY);
        call(redis, "SET a older");
        try (Tripwire wire = new Tripwire(redis.port(), "PSYNC", () -> call(varve(), "SET a newer"))) {
            assertThat(new Import("redis://:s3cret@127.0.0.1:" + wire.port()).ends(1))
                    .contains("The target has 1 key");
        }
        assertThat(call(varve(), "GET a")).isEqualTo("newer");
    }

    @Test
    @Follows("stop that program, or switch it back to Redis, and add --restart ... add --finish")
    void aNewCopyOfAnUnfinishedMoveDeletesNoWriteOfAProgram() throws Exception {
        RedisAddress redis = startRedis(NO_DELAY, "repl-backlog-size 16kb");
        send(redis, "MSET a 1 b 1");
        for (String advice : List.of("--finish", "--restart")) {
            String prefix = advice.substring(2) + "/";
            String line = "import " + as("", redis) + " --follow --prefix " + prefix;
            for (int run = 0; run < 2; run++) { // The second run copies again, since only other keys were written.
                Process killed = launch(line + " --url " + url(server));
                awaitOutput(killed, "Following: ");
                killed.destroyForcibly().waitFor();
                eval(redis, "for i = 1, 20 do redis.call('SET', 'b', string.rep('x', 50000)) end");
                call(varve(), "INCR elsewhere");
            }
            send(varve(), "INCR " + prefix + "a", "RPUSH " + prefix + "orders new");
            fails(line);
            assertThat(said()).contains("such as '" + prefix + "a', '" + prefix + "orders'");
            if (advice.equals("--finish")) {
                fails(line.replace("--follow", advice));
            } else {
                new Import(as("", redis), "--prefix", prefix, advice)
                        .following()
                        .finish();
            }
        }
        assertThat(call(varve(), "GET finish/a") + call(varve(), "GET restart/a"))
                .isEqualTo("21");
    }

    @Test
    void anExportKeepsWhatRedisGetsMeanwhile() throws Exception {
        send(varve(), "SET a older", "RPUSH b older", "SADD c 1", "EXPIRE b 9000");
        RedisAddress redis = startRedis();
        try (Tripwire wire = new Tripwire(redis.port(), "older", () -> send(redis, "SET a newer", "RPUSH b newer"))) {
            fails("export redis://:s3cret@127.0.0.1:" + wire.port());
        }
        assertThat(said()).contains("Redis has other values or deadlines for 2 keys, and keeps them: 'a', 'b'.");
        assertThat(call(redis, "GET a") + call(redis, "LINDEX b -1") + call(redis, "TTL b") + call(redis, "DBSIZE"))
                .isEqualTo("newernewer-13");
        fails("export " + as("", redis));
        assertThat(said()).contains("is not empty", "'b'");
    }

    @Test
    void anExportKeepsTheFilesOfOthers() throws Exception {
        send(varve(), "MSET a 1 b 2 c 3");
        write("out/b", "2");
        works("export ./out --after a");
        write("out/c", "newer");
        fails("export ./out --after a");
        assertThat(directory.resolve("out/c")).hasContent("newer");

        try (Tripwire wire = beforeVarve("items=true", () -> write("out.ndjson", "newer"))) {
            fails("export ./out.ndjson --url " + wire.url());
        }
        assertThat(directory.resolve("out.ndjson")).hasContent("newer");
    }
}
