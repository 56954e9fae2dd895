package dev.varve.cli.transfer;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.cli.ExitCode;
import dev.varve.cli.Shell;
import dev.varve.client.Listed;
import dev.varve.client.PutOptions;
import dev.varve.client.RangeQuery;
import dev.varve.client.RangeReader;
import dev.varve.client.VarveClient;
import dev.varve.client.WriteBatch;
import dev.varve.http.options.ClusterSettings;
import dev.varve.http.options.ServerOptions;
import dev.varve.protocol.KeysJson;
import dev.varve.server.VarveServer;
import dev.varve.transfer.redis.RedisAddress;
import dev.varve.transfer.redis.RedisConnection;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** A key expires at the same time, however long its file has waited for the import. */
class FileDeadlinesTest {

    private static final Pattern POINT_IN_TIME = Pattern.compile("\\d{4}-\\d\\d-\\d\\dT[0-9:.]+Z");

    @TempDir
    private Path directory;

    private final Shell shell = new Shell();
    private VarveServer server;
    private VarveClient client;

    @BeforeEach
    void start() {
        server = VarveServer.start(ServerOptions.builder(directory.resolve("data"))
                .http("127.0.0.1", 0)
                .resp(new ClusterSettings.Address("127.0.0.1", 0))
                .build());
        String url = "http://127.0.0.1:" + server.httpAddress().getPort();
        client = VarveClient.connect(url);
        shell.environment.put("VARVE_URL", url);
        shell.environment.put("XDG_STATE_HOME", directory.resolve("state").toString());
    }

    @AfterEach
    void stop() {
        client.close();
        server.close();
    }

    private void run(int exitCode, String... line) {
        assertThat(shell.run(line)).as(shell::err).isEqualTo(exitCode);
    }

    private void imports(int exitCode, String name, String text) throws IOException {
        run(exitCode, "import", Files.writeString(directory.resolve(name), text).toString());
    }

    /** Returns the hours that each key has left, rounded; -1 if it does not expire. */
    private Map<String, Long> hoursLeft() {
        Map<String, Long> hours = new TreeMap<>();
        try (RangeReader reader = client.entriesWithTypes(RangeQuery.prefix(new byte[0]))) {
            for (Listed listed = reader.nextListed(); listed != null; listed = reader.nextListed()) {
                Duration ttl = listed.ttl();
                hours.put(
                        new String(listed.key(), UTF_8),
                        ttl == null ? -1 : ttl.plusMinutes(30).toHours());
            }
        }
        return hours;
    }

    /** Empties the store, and imports an export as if it had been written two hours ago. */
    private void importTwoHoursLater(String name) throws IOException {
        Path file = directory.resolve(name);
        run(ExitCode.OK, "export", file.toString());
        client.deletePrefix(new byte[0]);
        imports(
                ExitCode.OK,
                name,
                POINT_IN_TIME
                        .matcher(Files.readString(file))
                        .replaceAll(time -> Instant.parse(time.group())
                                .minus(Duration.ofHours(2))
                                .toString()));
    }

    @ParameterizedTest
    @ValueSource(strings = {"keys.ndjson", "keys.csv"})
    void anExportedStringKeepsItsDeadline(String name) throws IOException {
        imports(ExitCode.OK, "0.6.0.csv", """
                key,value,ttl,key64,value64
                binary,,18000000ms,,AQIDBAUG
                far,1,9000000000000000ms,,
                stays,1,,,
                token,1,3600000ms,,
                """);
        assertThat(hoursLeft()).isEqualTo(Map.of("binary", 5L, "far", 2_500_000_000L, "stays", -1L, "token", 1L));
        importTwoHoursLater(name);
        assertThat(shell.err()).contains("Imported 3 entries", "Left out 1 key that has expired.");
        assertThat(hoursLeft()).containsOnlyKeys("binary", "far", "stays").containsEntry("binary", 3L);
        assertThat(directory.resolve(name)).content().doesNotContain("ttl", ",+");
    }

    @ParameterizedTest
    @ValueSource(strings = {"keys.ndjson", "keys.csv"})
    void anExportHasTheDeadlinesThatTheServerHasStored(String name) throws IOException {
        long millis = 4_000_000_000_499L;
        String url = "redis://127.0.0.1:" + requireNonNull(server.respAddress()).getPort();
        try (RedisConnection redis = RedisConnection.open(RedisAddress.parse(url, null), null, Duration.ofMinutes(1))) {
            for (int i = 0; i < 100; i++) {
                redis.call("SET", "string" + i, "1", "PXAT", "" + millis);
            }
            if (name.endsWith("json")) {
                redis.call("RPUSH", "list", "1");
                redis.call("PEXPIREAT", "list", "" + millis);
            }
        }
        run(ExitCode.OK, "export", directory.resolve(name).toString());

        assertThat(Files.readAllLines(directory.resolve(name)))
                .filteredOn(line -> !line.startsWith("key,"))
                .hasSizeGreaterThanOrEqualTo(100)
                .allMatch(line -> line.contains(Instant.ofEpochMilli(millis).toString()));
    }

    @Test
    void anImportStoresTheVeryPointInTimeOfItsFile() throws IOException {
        Instant time = Instant.parse("2100-01-01T00:00:00.499Z");
        String lines = """
                {"key":"a","value":"1","expires":"@"}
                {"key":"fields","type":"hash","part":0,"items":[["a","1","4200000000000"]],"expires":"@"}
                {"key":"fields","type":"hash","part":1,"items":[["b","1"]],"expires":"@"}
                {"key":"list","type":"list","part":0,"items":["a"],"expires":"@"}
                {"key":"list","type":"list","part":1,"items":["b"],"expires":"@"}
                {"key":"set","type":"set","part":0,"items":["a"],"expires":"@"}
                """.replace("@", time.toString());
        imports(ExitCode.OK, "first.ndjson", lines);
        imports(ExitCode.OK, "again.ndjson", lines);
        for (int bytes : new int[] {1, 1_100_000, 5_000_000}) {
            imports(ExitCode.OK, bytes + ".csv", "key,value,expires\n" + bytes + "," + "x".repeat(bytes) + "," + time);
            assertThat(client.get(("" + bytes).getBytes(UTF_8))).hasSize(bytes);
        }

        Map<String, Instant> stored = new TreeMap<>();
        try (RangeReader reader = client.entriesWithItems(RangeQuery.prefix(new byte[0]))) {
            for (Listed listed = reader.nextListed(); listed != null; listed = reader.nextListed()) {
                stored.put(new String(listed.key(), UTF_8), reader.expires());
            }
        }
        assertThat(stored)
                .hasSize(7)
                .allSatisfy((_, expires) -> assertThat(expires).isEqualTo(time));
    }

    @Test
    void aBatchDeletesAKeyWhosePointInTimeHasPassed() {
        byte[] key = {'k'};
        client.put(key, key);
        client.write(
                new WriteBatch().putUntil(key, key, Instant.ofEpochSecond(1)).put(new byte[] {'l'}, key));

        assertThat(hoursLeft()).isEqualTo(Map.of("l", -1L));
    }

    @Test
    void anExportedCollectionKeepsItsDeadline() throws IOException {
        imports(ExitCode.OK, "0.6.0.ndjson", """
                {"key":"jobs","type":"list","part":0,"items":["a"],"ttl":"18000000ms"}
                {"key":"jobs","type":"list","part":1,"items":["b"],"ttl":"17999999ms"}
                {"key":"session","type":"hash","part":0,"items":[["user","ann"]],"ttl":"3600000ms"}
                """);
        importTwoHoursLater("keys.ndjson");
        assertThat(hoursLeft()).isEqualTo(Map.of("jobs", 3L));
    }

    @Test
    void noPartOfAnExpiredKeyIsWrittenAndAnInterruptedImportContinuesBehindIt() throws IOException {
        String lines = """
                {"key":"list","type":"list","part":0,"items":["a"],"expires":"2020-01-01T00:00:00Z"}
                {"key":"list","type":"list","part":1,"items":["b"],"expires":"2020-01-01T00:00:00Z"}
                {"key":"long","type":"string","part":0,"items":[["0","a","2"]],"expires":"2020-01-01T00:00:00Z"}
                {"key":"long","type":"string","part":1,"items":[["1","b","2"]],"expires":"2020-01-01T00:00:00Z"}
                {"key":"renewed","value":"old","expires":"2020-01-01 02:00:00+0200"}
                {"key":"valid","value":"1","expires":"2999-01-01T00:00:00+00"}
                """;
        run(ExitCode.OK, "put", "renewed", "new");
        imports(ExitCode.FAILED, "in.ndjson", lines + "?");
        imports(ExitCode.OK, "in.ndjson", lines);
        assertThat(shell.err()).contains("1 was there from an earlier run", "Left out 3 keys that have expired.");
        assertThat(hoursLeft()).containsOnlyKeys("renewed", "valid").containsEntry("renewed", -1L);
    }

    /** Lets at least this time pass on the server. */
    private void awaitExpiry(Duration ttl) {
        byte[] key = "timer".getBytes(UTF_8);
        client.put(key, key, PutOptions.defaults().withTtl(ttl));
        while (client.get(key) != null) {
            // Each request takes a moment.
        }
    }

    @Test
    void theTimeThatAnEntryWaitsForASlowExportIsNotAddedToItsLife() {
        Duration ttl = Duration.ofHours(1);
        Duration pause = Duration.ofMillis(300);
        WriteBatch batch = new WriteBatch();
        for (int i = 0; i < 2; i++) {
            batch.put(("k" + i).getBytes(UTF_8), new byte[0], ttl);
        }
        client.write(batch);
        try (RangeReader reader = client.entriesWithItems(RangeQuery.prefix(new byte[] {'k'}))) {
            Duration before = requireNonNull(requireNonNull(reader.nextListed()).ttl());
            awaitExpiry(pause);
            assertThat(requireNonNull(reader.nextListed()).ttl()).isLessThan(before.minus(pause.dividedBy(2)));
        }
    }

    @Test
    void theServerCanCountEachTimeToLiveFromTheStartOfItsAnswer() throws Exception {
        WriteBatch batch = new WriteBatch();
        for (int i = 0; i < 5000; i++) {
            batch.put(("k" + i).getBytes(UTF_8), new byte[100], Duration.ofHours(1));
        }
        client.write(batch);
        HttpRequest request = HttpRequest.newBuilder(URI.create(shell.environment.get("VARVE_URL") + "/v1/keys"))
                .header("Accept", KeysJson.TTL_FROM_START)
                .build();
        try (HttpClient http = HttpClient.newHttpClient()) {
            HttpResponse<String> answer = http.send(request, HttpResponse.BodyHandlers.ofString());
            assertThat(answer.headers().firstValue("Content-Type")).hasValue(KeysJson.TTL_FROM_START);
            assertThat(Pattern.compile("[0-9]+ms")
                            .matcher(answer.body())
                            .results()
                            .map(MatchResult::group)
                            .distinct())
                    .hasSize(1);
        }
    }

    @Test
    void anUnclearDeadlineIsRefused() throws IOException {
        for (String time : new String[] {"2999-01-01T00:00:00", "1/2/2999", "1800000000", "+999999-01-01T00:00:00Z"}) {
            imports(ExitCode.FAILED, "in.csv", "key,value,expires\na,1," + time + "\n");
            assertThat(shell.err()).contains("line 2", time, "with its zone");
            imports(ExitCode.FAILED, "in.json", "{\"key\":\"a\",\"value\":\"1\",\"expires\":\"" + time + "\"}");
            assertThat(shell.err()).contains("line 1", time, "with its zone");
        }
        imports(ExitCode.FAILED, "in.csv", "key,value,ttl,expires\na,1,1h,2999-01-01T00:00:00Z\n");
        assertThat(shell.err()).contains("Both ttl and expires");
        imports(
                ExitCode.FAILED,
                "in.json",
                "{\"key\":\"a\",\"value\":\"1\",\"ttl\":\"1h\",\"expires\":\"2999-01-01T00:00:00Z\"}");
        assertThat(shell.err()).contains("both \"ttl\" and \"expires\"");
        assertThat(hoursLeft()).isEmpty();
    }
}
