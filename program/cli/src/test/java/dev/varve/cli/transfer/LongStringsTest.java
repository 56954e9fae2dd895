package dev.varve.cli.transfer;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import dev.varve.cli.ExitCode;
import dev.varve.client.RangeQuery;
import dev.varve.client.VarveClient;
import dev.varve.http.options.ServerOptions;
import dev.varve.redis.StringItem;
import dev.varve.transfer.Meter;
import dev.varve.transfer.Outage;
import dev.varve.transfer.PartFile;
import dev.varve.transfer.exporter.Exporter;
import dev.varve.transfer.exporter.Sink;
import dev.varve.transfer.files.ZipSink;
import dev.varve.transfer.json.NdjsonSink;
import dev.varve.transfer.redis.RedisAddress;
import dev.varve.transfer.redis.RedisConnection;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Imports and exports strings that no tool holds whole. Most of their bytes are zeros, which keeps this quick. */
@Tag("proof")
@Timeout(600)
class LongStringsTest extends FollowFixture {

    private static final int WHOLE = StringItem.WHOLE_BYTES_MAX;
    private static final int LENGTH = WHOLE + 300_000;

    /** The string begins and ends with zeros, and one word crosses the border of two parts. It has four parts. */
    private static final Map<Integer, String> WORDS =
            Map.of(2 * StringItem.BYTES - 3, "border", 40_000_000, "middle", LENGTH - 1, "\0");

    /** The limit for values is the default of {@code --memory 512MiB}. */
    @Override
    ServerOptions.Builder options(String name) {
        return super.options(name).maxValueBytes(24 << 20);
    }

    @BeforeEach
    void keepJournalsHere() {
        shell.environment.put("XDG_STATE_HOME", file("state"));
    }

    private static void fill(RedisAddress port) throws Exception {
        for (Map.Entry<Integer, String> word : WORDS.entrySet()) {
            send(port, "SETRANGE long " + word.getKey() + " " + word.getValue());
        }
        send(port, "SET a 1", "SETRANGE medium 100000 x", "SET z 2");
    }

    /** The count of bits shows that all other bytes are zeros. */
    private static void assertWhole(RedisAddress port, String key) throws Exception {
        assertThat(call(port, "STRLEN " + key)).isEqualTo("" + LENGTH);
        int bits = 0;
        for (Map.Entry<Integer, String> word : WORDS.entrySet()) {
            int last = word.getKey() + word.getValue().length() - 1;
            assertThat(call(port, "GETRANGE " + key + " " + word.getKey() + " " + last))
                    .isEqualTo(word.getValue());
            bits += word.getValue().chars().map(Integer::bitCount).sum();
        }
        assertThat(call(port, "BITCOUNT " + key)).isEqualTo("" + bits);
    }

    private String file(String name) {
        return directory + "/" + name;
    }

    private String exported(String name) throws Exception {
        fill(varve());
        run(ExitCode.OK, "export", file(name));
        assertThat(shell.err()).contains("Exported 4 entries, 64.4 MiB");
        send(varve(), "FLUSHALL");
        return file(name);
    }

    // ---- Files ----

    @ParameterizedTest
    @ValueSource(strings = {"all.ndjson", "all.zip", "all/"})
    void aStringSurvivesExportAndImport(String name) throws Exception {
        run(ExitCode.OK, "import", exported(name));
        assertThat(shell.err()).contains("4 entries, 64.4 MiB");
        assertWhole(varve(), "long");
        assertThat(call(varve(), "STRLEN medium")).isEqualTo("100001");
    }

    @Test
    void csvAndRangeNameTheStringThatTheyCannotShow() throws Exception {
        fill(varve());
        run(ExitCode.FAILED, "export", file("all.csv"));
        assertThat(shell.err()).containsOnlyOnce("Skipping the key 'long'").contains("3 entries", "1 skipped");
        run(ExitCode.OK, "range", "--prefix", "l", "-o", "table");
        assertThat(shell.out()).contains("(string, " + LENGTH + " bytes)");
    }

    @Test
    void aFileThatLacksAnyPartFails() throws Exception {
        List<String> lines = Files.readAllLines(Path.of(exported("all.ndjson")));
        assertThat(lines.size()).isEqualTo(7);
        for (int lost = 1; lost <= 4; lost++) {
            List<String> others = new ArrayList<>(lines);
            others.remove(lost);
            assertRefused(others);
            if (lost > 1) {
                assertRefused(lines.subList(0, lost));
            }
        }
        Files.write(Path.of(file("cut.ndjson")), lines);
        run(ExitCode.OK, "import", file("cut.ndjson"), "--resume", file("journal"));
        assertWhole(varve(), "long");
    }

    private void assertRefused(List<String> lines) throws IOException {
        Files.write(Path.of(file("cut.ndjson")), lines);
        run(ExitCode.FAILED, "import", file("cut.ndjson"), "--resume", file("journal"), "--keep-going");
        assertThat(shell.err()).containsAnyOf("lacks the parts before", "does not follow part", "break off");
    }

    @Test
    void anImportThatIsCutAtAnyPartIsCompletedByTheNextRun() throws Exception {
        String file = exported("all.ndjson");
        for (int part = 0; part < 4; part++) {
            String journal = file("journal" + part);
            try (Tripwire wire = cutting("\"part\":" + part)) {
                assertThat(shell.run("import", file, "--url", wire.url(), "--wait", "1ms", "--resume", journal))
                        .isNotEqualTo(ExitCode.OK);
                assertThat(shell.err()).contains("run the same command again").doesNotContain("--restart");
            }
            assertThat(call(varve(), "STRLEN long"))
                    .isEqualTo("" + List.of(0, 2, 3, 153).get(part) * StringItem.BYTES);
            run(ExitCode.OK, "import", file, "--resume", journal);
            assertWhole(varve(), "long");
            send(varve(), "FLUSHALL");
        }
    }

    @Test
    void aDeleteBetweenTwoPartsFailsTheImport() throws Exception {
        String file = exported("all.ndjson");
        try (Tripwire wire =
                new Tripwire(server.httpAddress().getPort(), "\"part\":2", () -> send(varve(), "DEL long"))) {
            assertThat(shell.run("import", file, "--url", wire.url())).isEqualTo(ExitCode.FAILED);
        }
        assertThat(shell.err()).contains("Another client has changed the string 'long'");
        assertThat(call(varve(), "EXISTS long")).isEqualTo("0");
    }

    @Test
    void aZipEntryWithAWrongChecksumLeavesTheOldValue() throws Exception {
        Path zip = Path.of(exported("all.zip"));
        byte[] bytes = Files.readAllBytes(zip);
        bytes[new String(bytes, ISO_8859_1).lastIndexOf("long") - 30] ^= 1; // The checksum in the directory.
        Files.write(zip, bytes);
        send(varve(), "SET long old");
        run(ExitCode.FAILED, "import", zip.toString(), "--keep-going", "--overwrite");
        assertThat(shell.err()).contains("'long'", "is damaged");
        assertThat(call(varve(), "STRLEN long") + call(varve(), "GET z")).isEqualTo("32");
    }

    @ParameterizedTest
    @ValueSource(strings = {"all.ndjson", "all.zip"})
    void anExportThatBreaksOffWithinAStringTakesItFromOneSnapshot(String name) throws Exception {
        fill(varve());
        send(varve(), "SETRANGE long 0 former");
        PartFile file = PartFile.create(Path.of(file(name)));
        try (VarveClient client = VarveClient.connect(url(server));
                Sink sink = name.endsWith("zip") ? new ZipSink(file) : NdjsonSink.file(file)) {
            Meter breaking = new Meter() {
                private int calls;

                @Override
                public void step(long steps) {
                    if (++calls == 3) {
                        assertThatCode(() -> send(varve(), "SETRANGE long 0 " + "\0".repeat(6)))
                                .doesNotThrowAnyException();
                        failAsUnreachable();
                    }
                }

                @Override
                public void say(String line) {}
            };
            Exporter exporter = new Exporter(
                    client, new Outage(TIMEOUT, System::nanoTime, _ -> {}), breaking, new byte[0], false, _ -> true);
            exporter.run(RangeQuery.prefix(new byte[0]), sink);
            sink.finish();
            assertThat(exporter.written()).isEqualTo(4);
        }
        run(ExitCode.OK, "import", file(name), "--prefix", "copy/");
        assertWhole(varve(), "copy/long");
    }

    /** Throws a real failure of the client, from a proxy that drops its request. */
    private void failAsUnreachable() {
        try (Tripwire wire = cutting("GET");
                VarveClient client = VarveClient.connect(wire.url(), Outage.clientOptions(Duration.ZERO))) {
            var _ = client.get(bytes("a"));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private Tripwire cutting(String text) throws IOException {
        return new Tripwire(server.httpAddress().getPort(), text, () -> {
                    throw new Tripwire.Cut();
                })
                .repeating();
    }

    // ---- Redis ----

    @Test
    void redisGetsAndGivesAStringWithItsDeadline() throws Exception {
        RedisAddress redis = startRedis();
        fill(varve());
        send(varve(), "EXPIRE long 5000");
        run(ExitCode.OK, "export", as("", redis));
        assertWhole(redis, "long");
        run(ExitCode.OK, "import", as("", redis), "--check");
        assertThat(shell.out().replaceAll("\\s+", " "))
                .contains("'long' (string, 64.3 MiB)")
                .doesNotContain("large-value");

        send(varve(), "FLUSHALL");
        run(ExitCode.OK, "import", as("", redis));
        assertWhole(varve(), "long");
        assertThat(Integer.parseInt(call(varve(), "TTL long"))).isBetween(4000, 5060);
        run(ExitCode.OK, "import", as("", redis), "--verify");
        send(varve(), "SETBIT long 100000000 1");
        run(ExitCode.FAILED, "import", as("", redis), "--verify");
        assertThat(shell.out()).contains("long");
        send(varve(), "SETBIT long 100000000 0");
        run(ExitCode.OK, "import", as("", redis), "--verify");
    }

    @ParameterizedTest
    @ValueSource(strings = {"SETRANGE long 0 x", "SET long short"})
    @Follows("Stop the writers, and import them again with --overwrite.")
    void aStringThatChangesWhileItIsReadFailsTheImport(String change) throws Exception {
        RedisAddress redis = startRedis();
        fill(redis);
        try (Tripwire wire = new Tripwire(redis.port(), "\n" + 5 * StringItem.BYTES, () -> send(redis, change))) {
            run(ExitCode.FAILED, "import", "redis://:s3cret@127.0.0.1:" + wire.port(), "--leave-out", "writes");
        }
        assertThat(shell.err()).contains("changed while they were read: 1 key, such as 'long'");
        run(ExitCode.OK, "import", as("", redis), "--overwrite");
        run(ExitCode.OK, "import", as("", redis), "--verify");
    }

    @ParameterizedTest
    @ValueSource(strings = {"yes", "no"})
    void aSnapshotIsReadInPieces(String compression) throws Exception {
        RedisAddress redis = startRedis("rdbcompression " + compression);
        fill(redis);
        send(redis, "SAVE");
        String dump = file("redis-" + redis.port() + "/dump.rdb");
        run(ExitCode.OK, "import", dump);
        assertWhole(varve(), "long");
        run(ExitCode.OK, "import", dump, "--verify");
    }

    @Test
    void followAppliesEditsAndCommandsWithWholeStrings() throws Exception {
        RedisAddress redis = startRedis(NO_DELAY, "client-output-buffer-limit replica 0 0 0");
        fill(redis);
        Import move = new Import(as("", redis)).following();
        try (RedisConnection connection = connect(redis)) {
            byte[] dump = (byte[]) Objects.requireNonNull(connection.call("DUMP", "long"));
            connection.send(bytes("RESTORE"), bytes("restored"), bytes("5000000"), dump);
            byte[] value = new byte[WHOLE + 1];
            value[7] = 7;
            connection.send(bytes("MSET"), bytes("a"), bytes("3"), bytes("set"), value, bytes("z"), bytes("4"));
            connection.flush();
            assertThat(connection.receive() + " " + connection.receive()).isEqualTo("OK OK");
        }
        send(redis, "SETBIT long 9 1", "APPEND set more", "EXPIRE long 5000", "RENAME long renamed");
        move.finish();
        assertWhole(varve(), "restored");
        run(ExitCode.OK, "import", as("", redis), "--verify");
    }

    /** Both are above the limit of a batch. The field has neighbours, from which the import must part it. */
    @Test
    void aWideFieldAndAWholeStringGoAllTheWayRound() throws Exception {
        RedisAddress redis = startRedis();
        byte[] value = new byte[12 << 20];
        new Random(1).nextBytes(value);
        try (RedisConnection connection = connect(redis)) {
            connection.send(bytes("HSET"), bytes("h"), bytes("a"), value, bytes("b"), value, bytes("c"), bytes("1"));
            connection.send(bytes("SET"), bytes("s"), value);
            connection.flush();
            assertThat(connection.receive() + " " + connection.receive()).isEqualTo("3 OK");
        }
        run(ExitCode.OK, "import", as("", redis));
        run(ExitCode.OK, "export", file("all.ndjson"));
        send(varve(), "FLUSHALL");
        run(ExitCode.OK, "import", file("all.ndjson"));
        run(ExitCode.OK, "import", as("", redis), "--verify");
    }

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }
}
