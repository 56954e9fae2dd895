package dev.varve.cli;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.client.Entry;
import dev.varve.client.RangeQuery;
import dev.varve.client.RangeReader;
import dev.varve.client.VarveClient;
import dev.varve.http.options.ServerOptions;
import dev.varve.server.VarveServer;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** The commands that need routes below {@code /v1}, against a server in this process. */
class ServerCommandsTest {

    @TempDir
    private static Path data;

    private static VarveServer server;
    private static VarveClient client;

    private final Shell shell = new Shell();

    @TempDir
    private Path directory;

    @BeforeAll
    static void start() {
        server = VarveServer.start(
                ServerOptions.builder(data).http("127.0.0.1", 0).build());
        client = VarveClient.connect(url());
    }

    @AfterAll
    static void stop() {
        client.close();
        server.close();
    }

    @BeforeEach
    void clear() {
        client.deletePrefix(new byte[0]);
        shell.environment.put("VARVE_URL", url());
        shell.environment.put("XDG_STATE_HOME", directory.resolve("state").toString());
    }

    private static String url() {
        return "http://127.0.0.1:" + server.httpAddress().getPort();
    }

    private int varve(String command, String... arguments) {
        String[] line = new String[arguments.length + 3];
        line[0] = command;
        line[1] = "--url";
        line[2] = url();
        System.arraycopy(arguments, 0, line, 3, arguments.length);
        return shell.run(line);
    }

    private static void store(String... keys) {
        for (String key : keys) {
            client.put(key.getBytes(UTF_8), "1".getBytes(UTF_8));
        }
    }

    /** The keys, and the time that each has left; zero if it does not end. */
    private static Map<String, Duration> stored() {
        Map<String, Duration> stored = new TreeMap<>();
        try (RangeReader reader = client.entries(RangeQuery.prefix(new byte[0]))) {
            for (Entry entry = reader.nextEntry(); entry != null; entry = reader.nextEntry()) {
                stored.put(new String(entry.key(), UTF_8), entry.ttl() == null ? Duration.ZERO : entry.ttl());
            }
        }
        return stored;
    }

    @Test
    void incrPrintsTheNewValue() {
        assertThat(varve("incr", "hits")).as(shell.err()).isEqualTo(ExitCode.OK);
        assertThat(shell.out()).isEqualTo("1\n");
        assertThat(varve("incr", "hits", "41")).isEqualTo(ExitCode.OK);
        assertThat(shell.out()).isEqualTo("42\n");
        assertThat(varve("incr", "hits", "-50")).as(shell.err()).isEqualTo(ExitCode.OK);
        assertThat(shell.out()).isEqualTo("-8\n");
        assertThat(varve("incr", "hits", "many")).isEqualTo(ExitCode.USAGE);
        assertThat(varve("put", "name", "ann")).isEqualTo(ExitCode.OK);
        assertThat(varve("incr", "name")).isEqualTo(ExitCode.FAILED);
    }

    @Test
    void putWithATimeStoresAKeyThatEnds() {
        assertThat(varve("put", "s", "v", "--ttl", "2d")).as(shell.err()).isEqualTo(ExitCode.OK);
        assertThat(stored().get("s")).isBetween(Duration.ofHours(47), Duration.ofDays(2));
        assertThat(varve("put", "s", "v", "--ttl", "999999999d")).isEqualTo(ExitCode.FAILED);
        assertThat(varve("put", "s", "v")).isEqualTo(ExitCode.OK);
        assertThat(stored()).containsEntry("s", Duration.ZERO);
    }

    @Test
    void putUnderAConditionStoresNothingIfItDoesNotHold() {
        assertThat(varve("put", "k", "first", "--if-match", "*")).isEqualTo(ExitCode.CONDITION);
        assertThat(shell.err()).isEqualTo("varve: The key 'k' does not exist. Nothing was stored.\n");
        assertThat(varve("put", "k", "first", "--if-absent")).as(shell.err()).isEqualTo(ExitCode.OK);
        assertThat(varve("put", "k", "second", "--if-absent")).isEqualTo(ExitCode.CONDITION);
        assertThat(shell.err()).startsWith("varve: The key 'k' exists and has the revision ");
        String revision = shell.err().replaceFirst("(?s).* revision ([0-9a-f]+-[0-9]+)\\. .*", "$1");
        assertThat(varve("put", "k", "third", "--if-match", revision))
                .as(shell.err())
                .isEqualTo(ExitCode.OK);
        assertThat(varve("put", "k", "fourth", "--if-match", '"' + revision + '"'))
                .isEqualTo(ExitCode.CONDITION);
        assertThat(varve("put", "k", "fifth", "--if-match", "*")).isEqualTo(ExitCode.OK);
        assertThat(client.get("k".getBytes(UTF_8))).isEqualTo("fifth".getBytes(UTF_8));
        assertThat(varve("put", "k", "v", "--if-absent", "--if-match", "*")).isEqualTo(ExitCode.USAGE);
        assertThat(varve("put", "k", "v", "--if-match", "")).isEqualTo(ExitCode.USAGE);
    }

    @Test
    void rangeListsBackwardsAndCounts() {
        store("a", "b", "c", "d");
        assertThat(varve("range", "a", "c", "--reverse", "--keys-only", "-o", "raw"))
                .as(shell.err())
                .isEqualTo(ExitCode.OK);
        assertThat(shell.out()).isEqualTo("c\nb\na\n");
        assertThat(varve("range", "--reverse", "--after", "c", "--limit", "1", "-o", "json"))
                .isEqualTo(ExitCode.OK);
        assertThat(shell.out()).isEqualTo("[{\"key\":\"b\",\"value\":\"1\"}]\n");
        assertThat(varve("range", "b", "--count-only")).isEqualTo(ExitCode.OK);
        assertThat(shell.out()).isEqualTo("3\n");
        assertThat(varve("range", "--count-only", "--limit", "0", "-o", "json")).isEqualTo(ExitCode.OK);
        assertThat(shell.out()).isEqualTo("{\"count\":0}\n");
        assertThat(varve("range", "c", "a", "-o", "json")).as(shell.err()).isEqualTo(ExitCode.OK);
        assertThat(shell.out()).isEqualTo("[]\n");
    }

    @Test
    void delOfAPrefixShowsKeysAndAsks() {
        store("tmp/1", "tmp/2", "tmp/3", "tmp/4", "tmq");
        shell.typed = "";
        shell.input("\n".getBytes(UTF_8));
        assertThat(varve("del", "--prefix", "tmp/")).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err())
                .startsWith("tmp/1\ntmp/2\ntmp/3\nDelete all")
                .endsWith("\nDelete all keys that begin with \"tmp/\", such as these? [y/N] Nothing was deleted.\n");
        assertThat(stored()).hasSize(5);
        shell.input("y\n".getBytes(UTF_8));
        assertThat(varve("del", "--prefix", "tmp/")).as(shell.err()).isEqualTo(ExitCode.OK);
        assertThat(stored()).containsOnlyKeys("tmq");
    }

    @Test
    void delOfAPrefixWithoutATerminalNeedsYes() {
        store("tmp/1", "a");
        shell.input("y\n".getBytes(UTF_8));
        assertThat(varve("del", "--prefix", "tmp/")).isEqualTo(ExitCode.USAGE);
        assertThat(varve("del", "--prefix", "", "--yes")).isEqualTo(ExitCode.USAGE);
        assertThat(varve("del", "--prefix", "tmp/", "--yes", "a")).isEqualTo(ExitCode.USAGE);
        assertThat(varve("del", "--all", "--yes")).isEqualTo(ExitCode.USAGE);
        assertThat(stored()).hasSize(2);
        assertThat(varve("del", "--prefix", "tmp/", "--yes")).as(shell.err()).isEqualTo(ExitCode.OK);
        assertThat(stored()).containsOnlyKeys("a");
        assertThat(varve("del", "--prefix", "", "--all", "--yes"))
                .as(shell.err())
                .isEqualTo(ExitCode.OK);
        assertThat(stored()).isEmpty();
    }

    @Test
    void batchTakesConditionsAndAllKindsOfChanges() {
        store("old");
        shell.input("{\"if\":[{\"key\":\"a\",\"exists\":false}],\"do\":[{\"delete\":{\"key\":\"old\"}},"
                .concat("{\"put\":{\"key\":\"a\",\"value\":\"1\"}},{\"increment\":{\"key\":\"n\",\"by\":7}}]}")
                .getBytes(UTF_8));
        assertThat(varve("batch")).as(shell.err()).isEqualTo(ExitCode.OK);
        assertThat(shell.out()).startsWith("{\"revision\":\"").endsWith("\"results\":[{},{},{\"value\":\"7\"}]}\n");
        assertThat(stored()).containsOnlyKeys("a", "n");
        assertThat(varve("batch")).isEqualTo(ExitCode.CONDITION);
        assertThat(shell.err())
                .startsWith("varve: Condition 0 of \"if\" (counted from 0) does not hold: its key has the revision ");
        assertThat(stored()).containsOnlyKeys("a", "n");
    }

    @Test
    void batchStillStoresKeysWithTheNamesOfItsOtherForm() {
        shell.input("{\"do\":\"1\",\"if\":\"2\"}".getBytes(UTF_8));
        assertThat(varve("batch")).as(shell.err()).isEqualTo(ExitCode.OK);
        assertThat(shell.out()).isEmpty();
        assertThat(stored()).containsOnlyKeys("do", "if");
    }

    @Test
    void exportAndImportKeepTheTimeThatKeysHaveLeft() throws IOException {
        store("stays", "stays2");
        for (String key : new String[] {"ends", "ends2", "ends\u0001\u0002\u0003\u0004"}) {
            assertThat(varve("put", key, "\u0001\u0002\u0003\u0004\u0005", "--ttl", "5h"))
                    .isEqualTo(ExitCode.OK);
        }
        client.batch("{\"do\":[{\"put\":{\"key64\":\"/w==\",\"value\":\"\",\"ttl\":\"5h\"}}]}".getBytes(UTF_8));
        Map<String, Duration> before = stored();
        assertThat(before).hasSize(6);
        Path file = directory.resolve("all.ndjson");
        assertThat(varve("export", file.toString())).as(shell.err()).isEqualTo(ExitCode.OK);
        client.deletePrefix(new byte[0]);
        assertThat(varve("import", file.toString())).as(shell.err()).isEqualTo(ExitCode.OK);
        Map<String, Duration> after = stored();
        assertThat(after).containsOnlyKeys(before.keySet());
        before.forEach((key, ttl) ->
                assertThat(after.get(key)).as(key).isBetween(ttl.isZero() ? ttl : Duration.ofHours(4), ttl));
        assertThat(Files.readString(file)).contains("{\"key\":\"stays\",\"value\":\"1\"}\n");
    }

    @Test
    void anImportGoesOnAlthoughAKeyHasEndedMeanwhile() throws IOException {
        Path file = directory.resolve("two.ndjson");
        Files.writeString(file, "{\"key\":\"a\",\"value\":\"1\",\"ttl\":\"30s\"}\n{\"key\":\"b\"}\n");
        assertThat(varve("import", file.toString())).isEqualTo(ExitCode.FAILED);
        assertThat(stored()).containsOnlyKeys("a");
        client.delete("a".getBytes(UTF_8)); // A key with so little time may have ended by itself.
        Files.writeString(file, "{\"key\":\"a\",\"value\":\"1\",\"ttl\":\"30s\"}\n{\"key\":\"b\",\"value\":\"2\"}\n");
        assertThat(varve("import", file.toString())).as(shell.err()).isEqualTo(ExitCode.OK);
        assertThat(stored()).containsOnlyKeys("b");
    }

    @Test
    void anExportToADirectorySaysThatItsKeysWillStay() {
        store("a");
        assertThat(varve("put", "b", "2", "--ttl", "5h")).isEqualTo(ExitCode.OK);
        assertThat(varve("export", directory.resolve("out") + "/")).isEqualTo(ExitCode.FAILED);
        assertThat(shell.err()).contains("\n1 of these keys expire", "--leave-out deadlines");
    }

    @Test
    void foldersAreListedLevelByLevel() {
        store("app/conf", "app/logs/1", "app/logs/2", "app/\033[2J\u009b/x", "city", "user:1:name", "user:1:town");
        assertThat(varve("ls", "app/", "--folders")).as(shell.err()).isEqualTo(ExitCode.OK);
        assertThat(shell.out()).isEqualTo("""
                 BYTES  KEY
                folder  app/\\x1b[2J\\x9b/
                     1  app/conf
                folder  app/logs/
            """);
        varve("ls", "--folders", "--prefix", "app/", "-o", "json");
        assertThat(shell.out())
                .contains(",\n{\"key\":\"app/conf\",\"bytes\":1,\"revision\":\"")
                .endsWith(",\n{\"prefix\":\"app/logs/\"}]\n")
                .doesNotContain("\033", "\u009b");
        varve("ls", "user:", "--folders", "--keys-only");
        assertThat(shell.out()).isEqualTo("user:1:\n");
        varve("ls", "--folders", "--after", "app/", "--limit", "1", "--keys-only", "-o", "json");
        assertThat(shell.out()).isEqualTo("[{\"key\":\"city\"}]\n");
        varve("ls", "--folders", "--separator", ":", "--reverse", "--limit", "2", "-o", "raw");
        assertThat(shell.out()).isEqualTo("user:\ncity\n");
        varve("ls", "", "--folders", "--count-only");
        assertThat(shell.out()).isEqualTo("4\n");
        varve("ls", "--folders", "--limit", "0", "-o", "json");
        assertThat(shell.out()).isEqualTo("[]\n");
        assertThat(varve("ls", "a", "b", "--folders")).isEqualTo(ExitCode.USAGE);
        assertThat(varve("ls", "--separator", ":")).isEqualTo(ExitCode.USAGE);
    }
}
