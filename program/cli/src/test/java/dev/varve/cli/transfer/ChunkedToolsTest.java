package dev.varve.cli.transfer;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.varve.cli.ExitCode;
import dev.varve.client.VarveClient;
import dev.varve.client.Watch;
import dev.varve.sequencer.collections.Thresholds;
import dev.varve.transfer.redis.RedisAddress;
import dev.varve.transfer.redis.RedisConnection;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/**
 * Each tool treats a chunked string as it treats a plain one with the same bytes. The strings are just long enough to
 * be chunked, so they have a few bytes with {@code -Dvarve.test.chunk-bytes=4}.
 */
@Tag("proof")
@Timeout(300)
class ChunkedToolsTest extends RedisFixture {

    private static final int PLAIN_BYTES = Thresholds.DEFAULTS.plainBytesMax();

    /** Characters of the text cross the borders of chunks. Gaps, and the zeros at an end, are not stored. */
    private static final Map<String, byte[]> VALUES = new TreeMap<>(Map.of(
            "text", bytes("\"€\n𝄞,".repeat(PLAIN_BYTES / 4 + 1)),
            "formula", bytes("=1" + "+1".repeat(PLAIN_BYTES)),
            "binary", random(2 * PLAIN_BYTES + 1),
            "cut-character", ("x".repeat(2 * PLAIN_BYTES) + "\303").getBytes(ISO_8859_1),
            "gaps", bytes(("\0".repeat(PLAIN_BYTES + 1) + "x").repeat(2) + "\0".repeat(PLAIN_BYTES)),
            "zeros", new byte[2 * PLAIN_BYTES]));

    @BeforeEach
    void storePlainStrings() throws Exception {
        shell.environment.putAll(Map.of("XDG_STATE_HOME", file("state"), "TMPDIR", directory.toString()));
        try (VarveClient client = VarveClient.connect(url(server))) {
            VALUES.forEach((key, value) -> client.put(bytes(key), value));
        }
        send(varve(), "SET a first", "SET zz last");
    }

    /** A watch proves the form: it has a size only for a chunked string. */
    private void chunkStrings() throws Exception {
        try (RedisConnection redis = connect(varve());
                VarveClient client = VarveClient.connect(url(server))) {
            for (Map.Entry<String, byte[]> entry : VALUES.entrySet()) {
                byte[] key = bytes(entry.getKey());
                client.delete(key);
                try (Watch watch = client.watchWithSizes(key, null)) {
                    redis.send(bytes("SETRANGE"), key, bytes("0"), entry.getValue());
                    redis.flush();
                    assertThat(redis.receive()).isEqualTo((long) entry.getValue().length);
                    var _ = watch.next();
                    assertThat(watch.collections().getFirst().size()).isEqualTo(entry.getValue().length);
                }
            }
        }
    }

    @Test
    void getRangeAndExportPrintTheSame() throws Exception {
        Map<String, String> plain = outputs("plain");
        chunkStrings();
        outputs("chunked")
                .forEach((command, output) -> assertThat(output).as(command).isEqualTo(plain.get(command)));
    }

    private Map<String, String> outputs(String form) throws IOException {
        Map<String, String> outputs = new TreeMap<>();
        for (String format : new String[] {" -o raw", " -o json", " -o table"}) {
            VALUES.keySet().forEach(key -> outputs.put("get " + key + format, ""));
            for (String option : new String[] {"", " --reverse", " --limit 3", " --keys-only", " --count-only"}) {
                outputs.put("range" + option + format, "");
            }
        }
        outputs.replaceAll((command, _) -> {
            run(ExitCode.OK, command.split(" ", -1));
            return new String(shell.outBytes(), ISO_8859_1);
        });
        for (String ending : new String[] {".ndjson", ".json", ".csv"}) {
            run(ExitCode.OK, "export", file(form + ending));
            outputs.put("export " + ending, Files.readString(Path.of(file(form + ending)), ISO_8859_1));
        }
        return outputs;
    }

    @Test
    void directoriesAndZipFilesKeepTheBytes() throws Exception {
        for (String name : new String[] {"all/", "all.zip"}) {
            chunkStrings();
            run(ExitCode.OK, "export", file(name));
            send(varve(), "FLUSHALL");
            run(ExitCode.OK, "import", file(name));
            assertValues(varve());
        }
    }

    @Test
    void redisGetsTheBytesAndAComparisonFindsOneChangedBit() throws Exception {
        RedisAddress redis = startRedis();
        chunkStrings();
        run(ExitCode.OK, "export", as("", redis));
        assertValues(redis);
        run(ExitCode.OK, "import", as("", redis), "--verify");

        send(varve(), "SETBIT zeros " + 8 * PLAIN_BYTES + " 1");
        run(ExitCode.FAILED, "import", as("", redis), "--verify");
        assertThat(shell.out()).contains("zeros").doesNotContain("gaps");
    }

    @Test
    void aBackupOfOneFormEqualsTheOtherAndRestoresTheBytes() throws Exception {
        run(ExitCode.OK, "backup", "create", file("plain"));
        chunkStrings();
        run(ExitCode.OK, "backup", "create", file("chunked"));
        assertThat(undo("plain")).containsPattern("same +8 ");

        send(varve(), "FLUSHALL");
        assertThat(undo("chunked")).containsPattern("missing +8 ");
        assertValues(varve());
    }

    private String undo(String repository) {
        assertThat(shell.run("restore", file(repository), "--into", url(server), "--all", "--yes"))
                .as(shell::err)
                .isEqualTo(ExitCode.OK);
        return shell.out();
    }

    private static void assertValues(RedisAddress port) throws Exception {
        try (RedisConnection redis = connect(port)) {
            for (Map.Entry<String, byte[]> entry : VALUES.entrySet()) {
                assertThat(redis.call("GET", entry.getKey())).as(entry.getKey()).isEqualTo(entry.getValue());
            }
        }
    }

    private String file(String name) {
        return directory + "/" + name;
    }

    private static byte[] random(int length) {
        byte[] bytes = new byte[length];
        new Random(1).nextBytes(bytes);
        return bytes;
    }

    private static byte[] bytes(String text) {
        return text.getBytes(UTF_8);
    }
}
